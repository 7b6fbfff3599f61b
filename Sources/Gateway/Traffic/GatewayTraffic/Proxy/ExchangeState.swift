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
    /// Bytes of the response's content that the client was given.
    var bytesOut: Int = 0

    func finishBody(with trailers: HeaderFields) {
        guard !body.isRefused, let head else { return }
        transport?.finish(trailers: use == nil ? trailers : trailers.trailers(after: head.fields))
    }
}
