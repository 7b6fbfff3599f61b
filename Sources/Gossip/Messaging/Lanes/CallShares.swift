// SPDX-License-Identifier: Apache-2.0

/// Admits the calls on one lane that may last for days, so that no call has to wait behind them.
package struct CallShares: Sendable {
    private var calls = FairShares<String>()
    /// The calls whose own body is streamed.
    private var bodies = FairShares<String>()

    package init() {}

    /// Counts a call of `share`; returns `false` if it has all that it may have.
    package mutating func take(_ share: String, isStreamed: Bool, on lane: borrowing Lane) -> Bool {
        let own: LaneWindow = lane.settings.grants
        // Until the peer has said what it grants, calls wait for the connection.
        let peer: LaneWindow = lane.peerGrants == LaneLimits.least ? own : lane.peerGrants
        // Each reply may become a body, and the peer's calls need as many.
        guard calls.take(share, of: min(peer.calls / 8 * 7, own.bodies / 8 * 3)) else {
            return false
        }
        guard isStreamed, !bodies.take(share, of: peer.bodies / 2) else { return true }
        calls.release(share)
        return false
    }

    package mutating func release(_ share: String, isStreamed: Bool) {
        calls.release(share)
        if isStreamed { bodies.release(share) }
    }
}
