// SPDX-License-Identifier: Apache-2.0

import Glibc
import HTTP1
import HTTPClient
import Synchronization
import TestSupport
import Testing
import TextForms

/// One call of a `RemoteListener`.
enum UpstreamEvent: Equatable, Sendable {
    case taken(Int)
    case interim(HTTPStatus, HeaderFields)
    case head(Head, body: BodyLength?)
    case body([UInt8])
    case end(trailers: HeaderFields)
    case failed(UpstreamError)
}

/// One request of a test, with its events.
final class Asked: RemoteListener {
    private let events = Mutex<[UpstreamEvent]>([])
    private let own = Mutex<UpstreamRequest?>(nil)
    private let consumes: Bool

    /// With `consumes`, the body is consumed at once.
    init(_ client: UpstreamClient, _ request: Head, consumes: Bool = true) {
        self.consumes = consumes
        // Under the lock, so that no event is handled before `own` is set.
        own.withLock { own in own = client.request(request, for: self) }
    }

    convenience init(_ client: UpstreamClient, get target: String) {
        self.init(client, Head(.get, target, fields: [:]))
    }

    private func hear(_ event: UpstreamEvent) { events.withLock { $0.append(event) } }

    func upstreamTook(_ count: Int) { hear(.taken(count)) }
    func upstreamSent(interim head: Head) { hear(.interim(head.status, head.fields)) }
    func upstreamSent(_ head: Head, body: BodyLength?) { hear(.head(head, body: body)) }
    func upstreamEnded(trailers: HeaderFields) { hear(.end(trailers: trailers)) }
    func upstreamFailed(_ error: UpstreamError) { hear(.failed(error)) }

    func upstreamSent(_ content: borrowing Span<UInt8>) {
        hear(.body(Array(content)))
        if consumes { own.withLock { $0 }?.consume(content.count) }
    }

    var exchange: UpstreamRequest {
        get throws { try #require(own.withLock { $0 }) }
    }

    var all: [UpstreamEvent] { events.withLock { $0 } }

    /// The body so far.
    var content: [UInt8] {
        events.withLock { events in
            var content: [UInt8] = []
            for case .body(let piece) in events { content += piece }
            return content
        }
    }

    var text: String { String(decoding: content, as: UTF8.self) }

    var contentCount: Int {
        events.withLock { events in
            events.reduce(0) { sum, event in
                if case .body(let content) = event { sum + content.count } else { sum }
            }
        }
    }

    var taken: Int {
        events.withLock { events in
            events.reduce(0) { sum, event in
                if case .taken(let count) = event { sum + count } else { sum }
            }
        }
    }

    var status: Int? {
        events.withLock { events in
            for case .head(let head, _) in events { return Int(head.status.code) }
            return nil
        }
    }

    var fields: HeaderFields? {
        events.withLock { events in
            for case .head(let head, _) in events { return head.fields }
            return nil
        }
    }

    /// Waits for the end, and returns the failure; `nil` for a complete response.
    func failure() async throws -> UpstreamError? {
        try eventually { self.isOver }
        guard case .failed(let error) = all.last else { return nil }
        return error
    }

    /// Waits for the end, which must be this failure, or a complete response.
    func ends(
        with failure: UpstreamError? = nil,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let found = try await self.failure()
        #expect(found == failure, sourceLocation: sourceLocation)
    }

    var isOver: Bool {
        events.withLock { events in
            switch events.last {
            case .end, .failed: true
            default: false
            }
        }
    }
}

/// Runs a client until `body` returns.
func withClient<Result>(
    of address: String,
    _ change: (inout UpstreamSettings) -> Void = { _ in },
    _ body: (UpstreamClient) async throws -> Result
) async throws -> Result {
    var settings = UpstreamSettings(try UpstreamAddress(address))
    change(&settings)
    let client = try UpstreamThread().client(settings)
    defer { client.stop() }
    return try await body(client)
}
