// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Reactor
import Serf
import Wire

/// Leaves the cluster gracefully (protocol §14).
extension Node {
    /// Leaves the cluster, and waits until the other members have been told.
    ///
    /// The node answers its peers until ``shutdown()``, but cannot come back. If they know another
    /// node by its name, they are told nothing, because they would believe that one gone. A second
    /// leave is allowed. Cancelling the task ends the wait, not the leave.
    public func leave(timeout: Duration = .seconds(10)) async throws(LeaveError) {
        try await request { $0.leave(timeout: timeout, $1) }
    }

    /// Leaves the cluster.
    ///
    /// Calls `completion` once, on the node's thread; it must not block.
    package func leave(
        timeout: Duration,
        completion: @escaping @Sendable (Result<Void, LeaveError>) -> Void
    ) {
        let answer = Promise(ifNodeEnds: .failure(.stopped), completion)
        post { $0.leave(timeout: timeout, answer) }
    }
}

extension NodeLoop {
    fileprivate func leave(timeout: Duration, _ answer: Promise<Result<Void, LeaveError>>) {
        waitingForLeave.append(answer)
        loop.schedule(at: loop.now + timeout) { answer.fulfil(.failure(.timedOut)) }
        published.readiness.isLeaving = true
        if let namesake = participant.namesake, !participant.isLeaving {
            logger.warning(
                "another node is known by this name, so the members are not told of this leave",
                metadata: ["name": "\(participant.name)", "other": "\(namesake.text)"]
            )
            gossipLeave()
        } else if settings.announcesLeaveToSerf, !participant.isLeaving {
            guard !isAnnouncingLeave else { return }
            isAnnouncingLeave = true
            // The other half of the time is for the leave itself.
            intentTimeout = timeout / 2
            announceLeaveToSerf()
        } else {
            gossipLeave()
        }
    }

    private func gossipLeave() {
        run(participant.leave(at: loop.now))
        scheduleFlush()
    }

    func leaveEnded() {
        let waiting = waitingForLeave
        waitingForLeave = []
        for answer in waiting { answer.fulfil(.success(())) }
    }

    /// Gossips Serf's intent to leave, then leaves (protocol §22.2).
    private func announceLeaveToSerf() {
        guard let outputs = serf?.leave(at: loop.now) else {
            return gossipBeforeLeave(serfClock.leaveMessage(of: participant.name))
        }
        // Without `.announceLeave` nobody is there to be told.
        if outputs.isEmpty { gossipLeave() } else { run(outputs) }
    }

    func gossipBeforeLeave(_ intent: [UInt8]) {
        let remote = loop.remote
        let answer = Promise(ifNodeEnds: .failure(.stopped)) { result in
            remote.postToNode { $0.serfIntentEnded(result) }
        }
        broadcast(intent, name: nil, timeout: intentTimeout, answer)
    }

    private func serfIntentEnded(_ result: Result<BroadcastOutcome, BroadcastError>) {
        if case .failure(let error) = result {
            logger.warning(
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
