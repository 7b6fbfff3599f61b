// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient
import HTTPServer

/// The exchange for another member's request: one attempt at an application on this host.
final class EgressExchange: Exchange {
    /// The same object as the client; `nil` between two requests.
    private var egress: ProxyEgress?

    func open(_ head: Head, of egress: ProxyEgress, _ use: consuming ApplicationUse) {
        self.egress = egress
        state.body = RequestBody(of: head, wanted: 0, limit: nil)
        state.head = head
        state.client = egress
        state.reply = .awaited
        state.use = consume use
        do throws(ProxyRefusal) { try sendHere() } catch { fail(.refused(error)) }
    }

    /// Bytes of the request's body that have not left this node.
    var held: Int { state.transport?.held ?? 0 }

    func clientEnded(trailers: HeaderFields) {
        if state.body.end() { state.finishBody(with: trailers) }
    }

    func clientLeft(_ departure: ClientDeparture) {
        // The member may have moved a safe request to the next instance.
        let isSafe: Bool = state.head.map { !$0.hasBody && $0.method.isIdempotent } == true
        leave(departure, isWithdrawn: isSafe)
    }

    /// Tells the member why, so that it can decide about another attempt.
    override func fail(_ failure: TransportFailure) {
        endAttempt()
        if state.client.take() != nil { egress?.fail(failure) }
        finish()
    }

    override func forget() {
        egress = nil
        super.forget()
        pool.egresses.takeBack(number)
    }
}
