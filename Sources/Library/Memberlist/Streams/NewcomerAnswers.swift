// SPDX-License-Identifier: Apache-2.0

import Membership
import Reactor
import Wire

/// Answers the nodes that join a large cluster in the same turn with one frame (protocol §13.4).
///
/// When hundreds of nodes start at once, all wait for the one that they join, and most of its time
/// goes into compressing its table. The frame lists the newcomers too, so they need not ask again
/// to confirm their joins.
final class NewcomerAnswers {
    /// Well below `WireLimits.concurrentPushPulls`, towards which the waiting streams count.
    private static let waitingLimit: Int = 64

    private unowned let node: NodeLoop
    private var waiting: [([UInt8]) -> Void] = []

    init(_ node: NodeLoop) { self.node = node }

    /// Whether the request is the join of a lone node that the table lacks, or has just as it is.
    ///
    /// A node that has moved must see its former entry. An application's state is asked for once
    /// for each peer, and before that peer's is merged.
    func takes(_ request: PushPull) -> Bool {
        guard request.join, request.nodes.count == 1, let sender = request.nodes.first,
            node.participant.memberCount > TableGrowth.smallCluster,
            node.settings.hooks.localState == nil
        else { return false }
        guard let known = node.participant[sender.name] else { return true }
        return known.endpoint == sender.endpoint && known.incarnation == sender.incarnation
    }

    /// Calls `reply` with the frame, at the end of the turn at the latest.
    func answer(_ reply: @escaping ([UInt8]) -> Void) {
        if waiting.isEmpty {
            node.loop.atEndOfTurn { [node] in withExtendedLifetime(node, self.flush) }
        }
        waiting.append(reply)
        if waiting.count >= Self.waitingLimit { flush() }
    }

    private func flush() {
        guard !waiting.isEmpty else { return }
        let frame: [UInt8] = node.exchange.localState(isJoin: true) {
            node.framing.streamEncoder.reply($0)
        }
        for reply in exchange(&waiting, with: []) { reply(frame) }
    }
}
