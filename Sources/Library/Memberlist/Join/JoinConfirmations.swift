// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Wire

/// Finds out whether a member has accepted this node's join (protocol §13.1).
///
/// A member answers a join before it merges, and tells no refusal. So this type looks at the
/// member's table afterwards.
final class JoinConfirmations {
    /// The result of the looks.
    enum Outcome {
        /// The member lists this node.
        case accepted
        /// The member's table lacked this node at every look.
        case refused
        /// A look got no table, or that of another cluster behind the same address.
        case notKnown
        case stopped
    }

    private struct Confirmation {
        let address: SocketAddress
        /// The members in the answer to the join.
        let members: Set<MemberName>
        let completion: (Outcome) -> Void
        var pauses: ArraySlice<Duration> = JoinConfirmations.pauses[...]
    }

    /// The time before each further look: a busy member may merge late.
    private static let pauses: [Duration] = [20, 100, 400, 1_500].map { .milliseconds($0) }

    private unowned let node: NodeLoop
    private var confirmations: [StreamID: Confirmation] = [:]

    init(_ node: NodeLoop) { self.node = node }

    /// Whether the answer to a join leaves open if the member accepts this node.
    func isNeeded(after answer: PushPull) -> Bool {
        node.settings.confirmsJoins && !listsThisNode(answer)
            && node.participant.isCompatible(with: answer)
    }

    /// Looks at the member that has given `answer` on `stream`, and calls `completion` once.
    func confirm(
        _ stream: StreamID,
        at address: SocketAddress,
        after answer: PushPull,
        _ completion: @escaping (Outcome) -> Void
    ) {
        confirmations[stream] = Confirmation(
            address: address,
            members: Set(answer.nodes.map(\.name)),
            completion: completion
        )
        look(stream)
    }

    /// Accepts the joins of a node that has heard of their members by gossip in the meantime.
    ///
    /// Members gossip only to those that they list. Without this, the node would list members for
    /// as long as a look takes, and refuse requests because it has not joined.
    func acceptIfGossipHasArrived() {
        guard !confirmations.isEmpty, !node.readiness.hasJoined,
            node.inspect({ $0.memberCount }) > 1
        else { return }
        let known: [MemberName] = node.participant.directory.others.map(\.name)
        for (stream, confirmation) in confirmations
        where known.contains(where: confirmation.members.contains) {
            finish(stream, .accepted)
        }
    }

    func shutDown() {
        for stream in Array(confirmations.keys) { finish(stream, .stopped) }
    }

    private func look(_ stream: StreamID) {
        guard let address = confirmations[stream]?.address else { return }
        node.tables.read(at: address) { [weak self] in self?.lookEnded(stream, $0) }
    }

    private func lookEnded(_ stream: StreamID, _ table: PushPull?) {
        guard let members = confirmations[stream]?.members else { return }
        guard let table, table.nodes.contains(where: { members.contains($0.name) }) else {
            return finish(stream, .notKnown)
        }
        guard !listsThisNode(table) else { return finish(stream, .accepted) }
        guard let pause = confirmations[stream]?.pauses.popFirst() else {
            return finish(stream, .refused)
        }
        node.loop.schedule(at: node.loop.now + pause) { [weak self] in self?.look(stream) }
    }

    private func finish(_ stream: StreamID, _ outcome: Outcome) {
        guard let confirmation = confirmations.removeValue(forKey: stream) else { return }
        confirmation.completion(outcome)
    }

    /// Any entry counts: only after the merge can this node refute a death, or claim its name.
    private func listsThisNode(_ table: PushPull) -> Bool {
        let own: MemberName = node.participant.name
        return table.nodes.contains { $0.name == own }
    }
}

/// What the failure of a join suggests to the operator of pingd, each without a full stop.
enum JoinAdvice {
    /// Advice for a member whose versions do not fit; `nil` unless only one side speaks Serf.
    static func forVersions(in answer: PushPull, speaksSerf: Bool) -> String? {
        // Serf's state begins with its message type 2, and its delegate versions begin at 2.
        let isSerf: Bool =
            answer.userState.first == 2 && answer.nodes.contains { $0.versions.delegateMin >= 2 }
        if isSerf { return speaksSerf ? nil : "it is a member of a Serf cluster, so use --serf" }
        let isPlain: Bool = answer.nodes.allSatisfy { $0.versions.delegateMax == 0 }
        return speaksSerf && isPlain ? "it does not speak Serf, so leave out --serf" : nil
    }

    /// Advice for a stream that has failed; `isConnected` says that the request was written.
    static func forFailure(_ failure: StreamFailure, isConnected: Bool) -> String? {
        switch failure {
        case .malformed(.encryption(.noKeyFits)):
            "run pingctl invite at a member, and pass its line to pingctl join - or PINGD_JOIN"
        case .malformed(.unencrypted): "to join it all the same, start with --gossip-insecure"
        case .notAccepted: "to watch its cluster without joining, use --observe"
        case .closedBeforeReply, .lost(.connectionReset):
            "if it is Loki, Mimir or Tempo, use --observe instead of --join"
        case .timedOut where isConnected:
            "if it is Alertmanager with TLS, use --observe instead of --join"
        default: nil
        }
    }
}
