// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import Reactor

/// Holds a request while its password or login is checked, then passes the client's calls on.
final class PendingLogin: ClientListener {
    enum Verdict: Sendable {
        case password(PasswordGate.Verdict)
        case server(LoginQuestion.Verdict)
    }

    /// Begins the check, and returns its verdict or gives it to `conclude(_:at:)` later.
    typealias Check = (EventLoop, LoopAddress) -> Verdict?

    private let check: Check
    /// The verdict when the request's time is over.
    private let overdue: Verdict
    private let proceed: (Verdict) -> StreamedReply
    /// `nil` once the check is over.
    private var waiting: (client: any Client, address: LoopAddress)?
    private var next: (any ClientListener)?
    /// The end of the request, if it has come unasked.
    private var trailers: HeaderFields?
    /// What a visitor has sent before it left during the check; `nil` if that is too much.
    private var body: KeptBody? = KeptBody(held: 0)
    private var departure: ClientDeparture?
    private var ticket: OpenRequests.Ticket?

    init(
        holding ticket: consuming OpenRequests.Ticket,
        overdue: Verdict,
        check: @escaping Check,
        then proceed: @escaping (Verdict) -> StreamedReply
    ) {
        self.ticket = consume ticket
        self.overdue = overdue
        self.check = check
        self.proceed = proceed
    }

    var requestSocket: Int32? { next?.requestSocket }
    var outlivesClient: Bool { next?.outlivesClient ?? true }

    func begin(with client: any Client) {
        let address: LoopAddress = client.loop.admit(self)
        waiting = (client, address)
        if let verdict = check(client.loop, address) { conclude(verdict) }
    }

    /// Any thread may call this.
    static func conclude(_ verdict: Verdict, at address: LoopAddress) {
        address.post { ($0 as? PendingLogin)?.conclude(verdict) }
    }

    func clientSent(_ content: [UInt8]) {
        if let next { return next.clientSent(content) }
        if body?.add(content) == false { body = nil }
    }

    func clientPassed(_ count: Int) { next?.clientPassed(count) }
    func clientTook(_ count: Int) { next?.clientTook(count) }

    func clientEnded(trailers: HeaderFields) {
        if let next { next.clientEnded(trailers: trailers) } else { self.trailers = trailers }
    }

    func clientIsOverdue() { if let next { next.clientIsOverdue() } else { conclude(overdue) } }

    func clientLeft(_ departure: ClientDeparture) {
        guard let (client, address) = waiting else { return next?.clientLeft(departure) ?? () }
        self.departure = departure
        waiting = (DepartedClient(departure.end, on: client.loop), address)
        guard body == nil || !departure.end.sparesRequest else { return }
        waiting = nil
        client.loop.dismiss(address)
    }

    private func conclude(_ verdict: Verdict) {
        guard let (client, address) = waiting.take() else { return }
        defer {
            client.loop.dismiss(address)
            ticket = nil
        }
        switch proceed(verdict) {
        case .now(let response): client.respond(response)
        case .attach(_, let listener):
            next = listener
            listener.begin(with: client)
            if let content = body.take()?.content, !content.isEmpty { listener.clientSent(content) }
            if let trailers { listener.clientEnded(trailers: trailers) }
            if let departure = departure.take() { listener.clientLeft(departure) }
        }
    }
}

/// Stands for a visitor that has left.
private final class DepartedClient: ClientWrapper {
    let loop: EventLoop
    let departure: ClientEnd?
    var client: (any Client)?

    init(_ departure: ClientEnd, on loop: EventLoop) {
        self.departure = departure
        self.loop = loop
    }
}
