// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor

/// Clients that leave before they have their response.
///
/// A connection that the client has closed looks like one that is only half-closed, until something
/// is written. Both count as left, as in nginx and Go's net/http: a request that waits ends at
/// once. A response that is being made anyway is still sent (`HTTPLimits.halfClosed`).
extension Session {
    /// Whether the current request ends when its client leaves.
    ///
    /// The client of another protocol may close its sending side and read on.
    var endsWithClient: Bool {
        (exchange != nil && !connection.isUpgraded) || stream != nil
            || pending?.endsWithClient == true
    }

    /// Whether the handler gets the rest of a body that its client has sent before it left.
    var finishesBody: Bool {
        exchange?.listener.outlivesClient == true && connection.isTakingPieces
            && !connection.isUpgraded
    }

    /// Keeps the action of a response until the client has the response.
    ///
    /// Runs the action now if the client has closed its sending side: it may still read the
    /// response, but the server cannot learn whether it has.
    func expectDelivery(orElse whenLost: @escaping @Sendable () -> Void) {
        if connection.peerHasEnded { whenLost() } else { undelivered.append(whenLost) }
    }

    /// Runs the actions in `undelivered` if the client left before it had the responses.
    ///
    /// A client that closes in order has acknowledged all that it got. After a reset this is
    /// unknown, and whatever was written counts as delivered: some clients end every connection so.
    func takeBack(isReset: Bool) {
        guard !undelivered.isEmpty else { return }
        let isLost = connection.unsentCount > 0 || !(isReset || isAcknowledged)
        let actions = undelivered
        undelivered = []
        if isLost { for action in actions { action() } }
    }

    /// Drops the actions of responses that the client has; call this when a request begins.
    func forgetDelivered() {
        guard !undelivered.isEmpty, connection.unsentCount == 0, isAcknowledged else { return }
        undelivered = []
    }

    private var isAcknowledged: Bool {
        do throws(Errno) {
            return try socket.stream.everythingIsAcknowledged()
        } catch {
            // The client answered the response with a reset.
            return false
        }
    }
}
