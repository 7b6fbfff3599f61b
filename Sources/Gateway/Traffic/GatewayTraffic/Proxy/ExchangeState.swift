// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient
import HTTPServer

/// All that belongs to one request of an `Exchange`, so that nothing of it can reach the next.
struct ExchangeState: ~Copyable {
    enum Reply {
        /// Can go to any other.
        case awaited
        /// This and the next two can go to over.
        case begun
        /// An event stream whose client connects again after an orderly end.
        case events
        /// The connection carries another protocol.
        case upgraded
        case over
    }

    /// `nil` between two requests.
    var head: Head?
    var body = RequestBody()
    var reply: Reply = .over
    /// `nil` for the request of another member, whose node does that part.
    var ingress: Ingress?
    /// `nil` after the last call to it, and once it has left.
    var client: (any Client)?
    /// The client after its last call, until its bytes are flushed.
    var answered: (any Client)?
    @Rare var departure: ClientDeparture?
    var transport: (any Transport)?
    /// `nil` unless the present attempt is at an application on this host.
    var use: ApplicationUse?
    /// `nil` unless the response is a WebSocket.
    var closeFrame: WebSocketClose?
    var download: DownloadClient?

    /// Gives a new attempt all of the body that earlier ones have had.
    mutating func repeatBody() {
        body.isRefused = false
        guard let kept = ingress?.body else { return }
        if !kept.content.isEmpty { transport?.write(kept.content) }
        if let trailers = kept.trailers { finishBody(with: trailers) }
    }

    func finishBody(with trailers: HeaderFields) {
        guard !body.isRefused, let head else { return }
        transport?.finish(trailers: use == nil ? trailers : trailers.trailers(after: head.fields))
    }

    /// Notes that the client has gone; returns whether the application should still get the rest.
    mutating func leave(_ departure: ClientDeparture) -> Bool {
        guard let head else { return false }
        client = nil
        self.departure = departure
        ingress?.leave(departure.end, isFailure: reply != .upgraded)
        let isSafe: Bool = !head.hasBody && head.method.isIdempotent
        // Another member may have moved a safe request to the next instance.
        let isWithdrawn: Bool =
            ingress == nil ? isSafe : departure.end == .cancelled && !head.hasBody
        // Only a visitor's request has a host.
        return reply == .awaited && head.fields.contains(.host) && departure.end.sparesRequest
            && !isWithdrawn
    }
}
