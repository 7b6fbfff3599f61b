// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Reactor
import Wire

/// Leaves the cluster gracefully (protocol §14).
extension Node {
    /// Leaves the cluster, and waits until the other members have been told.
    ///
    /// The node answers its peers until ``shutdown()``, but cannot come back. If they know another
    /// node by its name, they are told nothing, because they would believe that one gone. A second
    /// leave is allowed. Cancelling the task ends the wait, not the leave.
    public func leave(timeout: Duration = .seconds(10)) async throws(LeaveError) {
        try await request { $0.departure.leave(timeout: timeout, $1) }
    }
}

/// Carries out a leave on the gossip thread.
final class Departure {
    private unowned let node: NodeLoop
    private var waiting: [Promise<Result<Void, LeaveError>>] = []
    /// Whether Serf's intent to leave is being gossiped; the leave itself follows.
    private var isAnnouncingLeave = false

    init(_ node: NodeLoop) { self.node = node }

    func leave(timeout: Duration, _ answer: Promise<Result<Void, LeaveError>>) {
        waiting.append(answer)
        node.loop.schedule(at: node.loop.now + timeout) { answer.fulfil(.failure(.timedOut)) }
        node.readiness.isLeaving = true
        if let namesake = node.participant.namesake, !node.participant.isLeaving {
            node.logger.warning(
                "another node is known by this name, so the members are not told of this leave",
                metadata: ["name": "\(node.participant.name)", "other": "\(namesake.text)"]
            )
            gossipLeave()
        } else if node.settings.announcesLeaveToSerf, !node.participant.isLeaving {
            guard !isAnnouncingLeave else { return }
            isAnnouncingLeave = true
            // The other half of the time is for the leave itself.
            announceLeaveToSerf(within: timeout / 2)
        } else {
            gossipLeave()
        }
    }

    private func gossipLeave() {
        node.run(node.participant.leave(at: node.loop.now))
        node.run(node.participant.sendLeaveDirectly())
        node.scheduleFlush()
    }

    /// Answers all who wait for the leave.
    func end(with result: Result<Void, LeaveError>) {
        let answers = waiting
        waiting = []
        for answer in answers { answer.fulfil(result) }
    }

    /// Gossips Serf's intent to leave, then leaves (protocol §22.2).
    private func announceLeaveToSerf(within timeout: Duration) {
        guard let intent = node.serf.leave() else { return gossipLeave() }
        let remote = node.loop.remote
        let answer = Promise(ifNodeEnds: .failure(.stopped)) { result in
            remote.postToNode { $0.departure.serfIntentEnded(result) }
        }
        node.requests.broadcast(intent, name: nil, timeout: timeout, answer)
    }

    private func serfIntentEnded(_ result: Result<BroadcastOutcome, BroadcastError>) {
        if case .failure(let error) = result {
            node.logger.warning(
                "Serf may show this node as failed, because it could not announce its leave",
                metadata: ["reason": "\(error)"]
            )
        }
        gossipLeave()
    }
}

/// Why a leave was not completed.
public enum LeaveError: Error, Sendable, Equatable {
    /// The node has left, but some members may not have been told in time.
    case timedOut
    /// The task was cancelled. The node leaves all the same.
    case cancelled
    /// The node has shut down.
    case stopped
}

extension LeaveError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .timedOut: "the node has left, but some members may not know it yet"
        case .cancelled: "the node is leaving, but the task that waited for it was cancelled"
        case .stopped: "the node has stopped"
        }
    }
}
