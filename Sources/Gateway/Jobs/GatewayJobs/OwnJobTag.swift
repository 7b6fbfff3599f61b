// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import MemberTraits
import Synchronization

/// Says in this node's tag `pingd.jobs` what the operator wants, unless the node cannot do that.
final class OwnJobTag: Sendable {
    struct State: Sendable {
        var wanted: JobTag.HolderState
        var run: UInt64
        /// What the tag says instead while the disk is sick.
        var failing: JobTag.HolderState?
    }

    /// How long a change waits for the gossip.
    static let timeout: Duration = .seconds(1)

    private let editor: MetadataEditor
    private let state: Mutex<State>

    init(_ tag: JobTag, editor: MetadataEditor) {
        self.editor = editor
        state = Mutex(State(wanted: tag.holderState, run: tag.run))
    }

    var wanted: JobTag.HolderState { state.withLock(\.wanted) }

    /// Whether the node should hold queues, and cannot tell the other members.
    var lacksRoom: Bool { wanted == .holding && !editor.present.announcesJobs }

    /// Returns when the members have been told, or after the timeout.
    func announce(_ wanted: JobTag.HolderState) async throws(Problem) {
        try change { $0.wanted = wanted }
        await editor.awaitGossip(within: Self.timeout)
    }

    func change(_ body: (inout State) -> Void) throws(Problem) {
        // The lock keeps the changes in their order.
        try state.withLock { state throws(Problem) in
            body(&state)
            let tag = JobTag(
                state.wanted == .stopped ? .stopped : state.failing ?? state.wanted,
                run: state.run
            )
            // The only holder serves until its calls have ended, and only then says what it keeps.
            try editor.change(timeout: Self.timeout, untilLeft: true) { present in
                var next = present
                next[.jobs] = tag.value
                return next
            }
        }
    }
}
