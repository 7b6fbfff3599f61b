// SPDX-License-Identifier: Apache-2.0

import Membership

/// Functions with which an application takes part in its node's decisions (memberlist's delegates,
/// protocol §18).
///
/// To only observe a node, use ``Node/events``, ``Node/messages`` and ``Node/probes`` instead.
///
/// Hooks run on the gossip thread, one at a time, and must return at once. While one runs, the node
/// does not answer its peers, and they may declare it dead. A hook may read ``Node/snapshot`` and
/// start a task, but not wait for one. Some hooks run before ``Node/start(_:logger:)`` returns.
public struct NodeHooks: Sendable {
    /// Decides whether to accept what another member announces about itself (memberlist's
    /// `NotifyAlive`).
    ///
    /// The argument is the member as announced. Return `nil` to accept it. A refused announcement
    /// is ignored, and counted by its reason. A member whose first announcement is refused does not
    /// join. A known member that is refused later keeps its former data, and is probably declared
    /// dead in the end, because it cannot refute a suspicion any more. This hook is not called for
    /// the node itself.
    public var refusesMember: (@Sendable (Member) -> Refusal?)?

    /// Decides whether to merge the members of another node, on both sides of a join (memberlist's
    /// `NotifyMerge`).
    ///
    /// The argument is all members that the other node knows, including itself. The versions have
    /// been checked already. Return `nil` to accept the merge. After a refusal this node takes over
    /// nothing; the other node may have merged already.
    public var refusesMerge: (@Sendable ([Member]) -> Refusal?)?

    /// Returns the payload for the ack to a ping; empty for none (memberlist's `AckPayload`).
    ///
    /// The node that pinged finds it in ``ProbeReply/payload``. A payload that does not fit into
    /// one packet is left out. Serf agents accept nothing but their own coordinates here.
    public var ackPayload: (@Sendable () -> [UInt8])?

    /// Returns the application's state, which the node sends with the members in every push/pull
    /// (memberlist's `LocalState`).
    ///
    /// The state and the members may have 20 MiB together. A state that is too large is left out,
    /// and logged. In a cluster with Serf agents, return an empty state unless it has Serf's form.
    public var localState: (@Sendable (_ isJoin: Bool) -> [UInt8])?

    /// Receives the application's state of another node, after its members have been merged
    /// (memberlist's `MergeRemoteState`).
    ///
    /// Not called for an empty state.
    public var mergeRemoteState: (@Sendable (_ state: [UInt8], _ isJoin: Bool) -> Void)?

    /// Hooks that accept every member and every merge, and exchange no state.
    public init() {}
}

/// The application's refusal of a member or a merge.
///
/// ```swift
/// settings.hooks.refusesMember = { member in
///     member.metadata.isEmpty ? Refusal("no-metadata") : nil
/// }
/// ```
public struct Refusal: Sendable, Equatable {
    /// The reason, by which refusals are counted.
    ///
    /// Use a few fixed texts in kebab-case: a node counts the first 64 different reasons apart.
    public let reason: String

    /// Creates a refusal for `reason`.
    public init(_ reason: String) { self.reason = reason }
}

extension ParticipantHooks {
    /// Converts the members of the table for the application's hooks.
    init(_ hooks: NodeHooks, clock: WallClockOffset) {
        self.init()
        if let refusesMember = hooks.refusesMember {
            self.refusesMember = { refusesMember(Member($0, clock: clock))?.reason }
        }
        if let refusesMerge = hooks.refusesMerge {
            self.refusesMerge = { members in
                refusesMerge(members.map { Member($0, clock: clock) })?.reason
            }
        }
        ackPayload = hooks.ackPayload
    }
}
