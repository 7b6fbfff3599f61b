// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
package import Messaging
import Reactor

/// Why a node that ends takes no calls; the body of its reply `busy` tells the caller.
enum CallRefusal {
    case leaving
    /// The node is expected back, so the caller makes its call again.
    case restarting

    var body: [UInt8] { self == .restarting ? Array("restarting".utf8) : [] }
}

/// Waits for calls before a leave; pingd does so when it ends.
extension Node {
    /// Refuses calls, because the node ends in this way.
    package func refuseCalls(_ ending: MemberEnding) async {
        await changeLanes { $0.calls.refuse(before: ending) { _ in true } }
    }

    /// Refuses only some calls from now on, and tells that to the callers that wait.
    package func acceptCalls(
        before ending: MemberEnding,
        except isRefused: @escaping @Sendable (IncomingCall) -> Bool
    ) async {
        await changeLanes { $0.calls.refuse(before: ending, where: isRefused) }
        post { node in
            node.participant.repeatAnnouncement()
            node.scheduleFlush()
        }
    }

    /// Takes no more messages from lanes, so that their senders keep them for the next process.
    package func refuseMessages() async { await changeLanes { $0.lanes.takesMessages = false } }

    /// Returns when each traffic thread has made the change.
    private func changeLanes(_ change: @escaping @Sendable (LaneLoop) -> Void) async {
        await answer(ifStopped: ()) { node, answer in
            node.lanes.threads.ask(change) { _ in answer.fulfil(()) }
        }
    }

    /// Takes no new calls, and waits until the calls that are under way have ended.
    ///
    /// Call this before ``leave(timeout:)``, so that no call ends with the node. From now on the
    /// node is not ready, and the callers of its methods get `busy`.
    ///
    /// - Parameter limit: the longest time to wait.
    package func finishCalls(within limit: Duration) async {
        // Every thread refuses calls before the node shows that it is not ready.
        await changeLanes { node in
            node.calls.refusal = node.calls.refusal ?? .leaving
            node.calls.isRefused = { _ in true }
        }
        await answer(ifStopped: ()) { node, answer in
            node.readiness.isLeaving = true
            let threads: Gathering<Void> = Gathering { _ in answer.fulfil(()) }
            node.lanes.tellAll { node in
                UnfinishedCalls(node.calls.underWay)
                    .wait(on: node.loop, until: node.loop.now + limit, holding: threads)
            }
        }
    }
}

/// The calls that were under way when the node was asked to leave.
private struct UnfinishedCalls {
    /// The time between two checks of the calls.
    private static let interval = Duration.milliseconds(5)

    private var calls: [CallEndpoint]
    /// The lanes of the callers among them.
    private let lanes: [PeerLane]
    /// The last frame of each of these lanes when the calls had ended, so that all replies lie
    /// before it.
    private var lastFrames: [UInt64]?

    init(_ calls: [CallEndpoint]) {
        self.calls = calls
        lanes = calls.compactMap(\.callersLane)
    }

    /// Holds `threads` until the calls have ended, or until `deadline`.
    func wait(on loop: EventLoop, until deadline: Instant, holding threads: Gathering<Void>) {
        var rest = self
        guard !rest.haveEnded(), loop.now < deadline else { return }
        loop.schedule(at: loop.now + Self.interval) { [unowned loop] in
            rest.wait(on: loop, until: deadline, holding: threads)
        }
    }

    /// Whether every call has ended, and every caller has the reply.
    private mutating func haveEnded() -> Bool {
        calls.removeAll(where: \.isEnded)
        guard calls.isEmpty else { return false }
        let lastFrames = self.lastFrames ?? lanes.map { $0.lane.lastNumber }
        self.lastFrames = lastFrames
        return zip(lanes, lastFrames).allSatisfy { peer, frame in
            peer.lane.current == nil || peer.lane.isAcknowledged(frame)
        }
    }
}
