// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Reactor
import Serf
import Wire

/// Exchanges member tables, and the application's state, with peers (protocol §6.2, §13.3).
extension NodeLoop {
    // MARK: Sending

    /// The members and the application's state, framed by `encode`.
    func localState(isJoin: Bool, _ encode: (StreamFrame) -> [UInt8]) -> [UInt8] {
        var state = participant.pushPull(join: isJoin)
        state.userState = settings.hooks.localState?(isJoin) ?? serf?.userState ?? []
        var frame = encode(.pushPull(state))
        let isAccepted =
            state.userState.count <= WireLimits.userStateBytes
            && frame.count <= WireLimits.streamEnvelopeBytes
        if !state.userState.isEmpty, !isAccepted {
            counters.drop("local-state-too-large")
            logger.error(
                "the application's state is too large to be sent",
                metadata: [
                    "bytes": "\(state.userState.count)", "limit": "\(WireLimits.userStateBytes)",
                ]
            )
            state.userState = []
            frame = encode(.pushPull(state))
        }
        localStateBytes = frame.count
        if frame.count > WireLimits.localStateWarningBytes { warnOfLargeState() }
        metrics.sent(stateBytes: frame.count, of: participant)
        return frame
    }

    /// Warns before the state is so large that peers refuse it.
    private func warnOfLargeState() {
        guard let suppressed = logLimiter.allows(.largeState, at: loop.now) else { return }
        logger.warning(
            "the members and the application's state are almost too large for a push/pull",
            metadata: [
                "bytes": "\(localStateBytes)", "limit": "\(WireLimits.streamEnvelopeBytes)",
                "members": "\(participant.memberCount)", "repeated": "\(suppressed)",
            ]
        )
    }

    // MARK: Receiving

    /// Merges another node's member table and application state.
    ///
    /// `size` is the length of its frame in bytes. `stream` is the one with this node's request;
    /// `nil` if the other node has asked.
    func merge(
        _ remote: PushPull,
        size: Int,
        from peer: SocketAddress?,
        answering stream: StreamID? = nil
    ) throws(MergeRefusal) {
        mergePeer = peer.map { MergePeer(address: $0) }
        defer { mergePeer = nil }
        metrics.received(stateBytes: size)
        if settings.announcesLeaveToSerf, serf == nil, !remote.userState.isEmpty {
            serfClock.witness(userState: remote.userState)
        }
        do throws(MergeRefusal) {
            if let stream {
                run(try participant.receive(remote, answering: stream, at: loop.now))
            } else {
                run(try participant.receive(remote, at: loop.now))
            }
        } catch {
            counters[.mergesRefused] += 1
            throw error
        }
        guard !remote.userState.isEmpty else { return }
        if let outputs = serf?.merge(userState: remote.userState, at: loop.now) { run(outputs) }
        settings.hooks.mergeRemoteState?(remote.userState, remote.join)
    }

    /// Merges the state of a peer's request, after the answer has been sent.
    func mergeRequest(_ remote: PushPull, size: Int, from peer: SocketAddress) {
        do throws(MergeRefusal) {
            try merge(remote, size: size, from: peer)
            // A regular push/pull brings the whole cluster too.
            let hasPeers = participant.count(of: .alive) > 1 && !remote.nodes.isEmpty
            if remote.join || hasPeers, !isOwn(remote) { markJoined() }
        } catch {
            guard let suppressed = logLimiter.allows(.mergeRefused, at: loop.now) else { return }
            logger.warning(
                "refused to merge the members of a peer",
                metadata: [
                    "peer": "\(peer)", "reason": "\(error)", "repeated": "\(suppressed)",
                ]
            )
        }
    }

    // MARK: The limit

    /// Whether one more push/pull may be read.
    ///
    /// If so, `endPushPull()` follows when it is answered.
    ///
    /// The last of `WireLimits.concurrentPushPulls` is closed without an answer (protocol §6.2).
    func beginPushPull(with peer: SocketAddress) -> Bool {
        guard concurrentPushPulls + 1 < WireLimits.concurrentPushPulls else {
            counters.drop("push-pull-limit")
            if let suppressed = logLimiter.allows(.pushPullLimit, at: loop.now) {
                logger.warning(
                    "too many push/pulls at once; some are refused",
                    metadata: [
                        "peer": "\(peer)", "limit": "\(WireLimits.concurrentPushPulls - 1)",
                        "repeated": "\(suppressed)",
                    ]
                )
            }
            return false
        }
        concurrentPushPulls += 1
        return true
    }

    func endPushPull() { concurrentPushPulls -= 1 }
}
