// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Asks the application's hooks (protocol §18).
extension Participant {
    /// Asks the application whether to accept a member (memberlist's `NotifyAlive`).
    ///
    /// Messages about this node are not asked about: if one was refused, the node could not refute
    /// it.
    mutating func applicationAccepts(_ message: Alive, at now: Instant) -> Bool {
        guard let refusesMember = hooks.refusesMember, message.node != name else { return true }
        guard message.versions.isComplete else {
            statistics.droppedUnusableAlive += 1
            return false
        }
        let member = Member(
            Announcement(message),
            incarnation: message.incarnation,
            state: .alive,
            since: now
        )
        guard let reason = refusesMember(member) else { return true }
        refusedMembers.add(reason)
        statistics.droppedRefusedMembers += 1
        return false
    }

    /// Asks the application whether to merge the table of a join (memberlist's `NotifyMerge`).
    func screenMerge(_ remote: PushPull, at now: Instant) throws(MergeRefusal) {
        guard remote.join, let refusesMerge = hooks.refusesMerge else { return }
        let members = remote.nodes.compactMap { member($0, at: now) }
        if let reason = refusesMerge(members) { throw .application(reason) }
    }

    /// The entry of another node's table as a member; `nil` if its state is unknown.
    private func member(_ node: PushNodeState, at now: Instant) -> Member? {
        guard let state = UInt8(exactly: node.state).flatMap(MemberState.init) else { return nil }
        let alive = Alive(
            incarnation: node.incarnation,
            node: node.name,
            endpoint: resolved(node.endpoint),
            metadata: node.metadata,
            versions: node.versions
        )
        return Member(
            Announcement(alive),
            incarnation: node.incarnation,
            state: state,
            since: now
        )
    }

    /// The application's payload for an ack, if both fit into one packet.
    mutating func ackPayload() -> [UInt8] {
        guard let payload = hooks.ackPayload?(), !payload.isEmpty else { return [] }
        guard payload.count <= longestBroadcast - Self.ackBytes else {
            statistics.droppedOversizeAckPayloads += 1
            return []
        }
        return payload
    }

    /// Bytes of an ack without payload, with the head of the longest payload (protocol §4).
    private static let ackBytes = 32
}

/// The decisions of a `Participant` that an application can make (protocol §18).
///
/// A hook is called in the middle of a decision: it must answer at once, and only depend on its
/// arguments, or a run cannot be replayed.
package struct ParticipantHooks: Sendable {
    /// Says why to refuse a member; `nil` accepts it.
    package var refusesMember: (@Sendable (Member) -> String?)?
    /// Says why to refuse the table of a join, on either side; `nil` merges it.
    package var refusesMerge: (@Sendable ([Member]) -> String?)?
    /// Makes the payload of an ack to a ping that came in a packet.
    package var ackPayload: (@Sendable () -> [UInt8])?
    /// Says whether a member has lanes, so that its crash can be seen; without the hook all have.
    package var hasLanes: (@Sendable (Member) -> Bool)?
    /// Says whether a member that leaves is expected back, as after a restart.
    ///
    /// Without this hook, every leave is for good.
    package var hasStopped: (@Sendable (Member) -> Bool)?

    package init() {}
}

/// Counts refusals by the application's reasons.
package struct ReasonCounts: Equatable, Sendable {
    /// Reasons counted apart; further ones count as `other`.
    static let limit = 64

    package private(set) var counts: [String: Int] = [:]

    mutating func add(_ reason: String) {
        let isKnown = counts[reason] != nil || counts.count < Self.limit
        counts[isKnown ? reason : "other", default: 0] += 1
    }
}
