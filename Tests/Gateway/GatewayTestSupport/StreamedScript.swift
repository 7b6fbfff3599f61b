// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer

/// The calls to a listener, as values that a test can keep and compare.
enum StreamedEvent: Equatable, Sendable {
    case content([UInt8])
    case end(trailers: HeaderFields)
    case taken(Int)
    case overdue
    case left
}

final class EventListener: ClientListener {
    private let hear: (StreamedEvent) -> Void
    private let whenBegun: (any Client) -> Void

    init(
        whenBegun: @escaping (any Client) -> Void = { _ in },
        _ hear: @escaping (StreamedEvent) -> Void
    ) {
        self.hear = hear
        self.whenBegun = whenBegun
    }

    func begin(with client: any Client) { whenBegun(client) }
    func clientSent(_ content: [UInt8]) { hear(.content(content)) }
    func clientEnded(trailers: HeaderFields) { hear(.end(trailers: trailers)) }
    func clientTook(_ count: Int) { hear(.taken(count)) }
    func clientIsOverdue() { hear(.overdue) }
    func clientLeft(_ departure: ClientDeparture) { hear(.left) }
}

extension StreamedReply {
    static func open(timeout: Duration, _ hear: @escaping (StreamedEvent) -> Void) -> Self {
        .attach(timeout: timeout, EventListener(hear))
    }
}

extension RemoteClient {
    enum Action {
        case want(Int)
        case begin(Response, length: Int?)
        case write(ArraySlice<UInt8>)
        case end(trailers: HeaderFields)
        case upgrade(Response, idle: Duration)
        case fail
    }

    func perform(_ action: Action) { perform([action]) }

    /// Makes the calls with one write to the socket.
    func perform(_ actions: [Action]) {
        perform { client in
            for action in actions {
                switch action {
                case .want(let count): client.want(count)
                case .begin(let head, let length):
                    _ = client.begin(Head(head.status, fields: head.fields, length: length))
                case .write(let content): client.write(content.span)
                case .end(let trailers): client.end(trailers: trailers)
                case .upgrade(let head, let idle):
                    client.upgrade(Head(head.status, fields: head.fields), idle: idle)
                case .fail: client.fail()
                }
            }
        }
    }
}
