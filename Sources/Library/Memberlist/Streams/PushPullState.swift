// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Reactor
import Wire

/// Exchanges member tables, and the application's state, with peers (protocol §6.2, §13.3).
final class PushPullState {
    private unowned let node: NodeLoop
    /// The size of the last state that was sent.
    private(set) var localStateBytes = 0
    private var logLimiter = LogRateLimiter()

    init(_ node: NodeLoop) { self.node = node }

    // MARK: Sending

    /// The members and the application's state, framed by `encode`.
    func localState(isJoin: Bool, _ encode: (StreamFrame) -> [UInt8]) -> [UInt8] {
        var state = node.participant.pushPull(join: isJoin)
        state.userState = node.settings.hooks.localState?(isJoin) ?? node.serf.userState ?? []
        var frame = encode(.pushPull(state))
        let isAccepted =
            state.userState.count <= WireLimits.userStateBytes
            && frame.count <= WireLimits.streamEnvelopeBytes
        if !state.userState.isEmpty, !isAccepted {
            node.counters.drop("local-state-too-large")
            node.logger.error(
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
        node.swiftMetrics?.publish(node)
        return frame
    }

    /// Warns before the state is so large that peers refuse it.
    private func warnOfLargeState() {
        guard let suppressed = logLimiter.allows(.largeState, at: node.loop.now) else { return }
        node.logger.warning(
            "the members and the application's state are almost too large for a push/pull",
            metadata: [
                "bytes": "\(localStateBytes)", "limit": "\(WireLimits.streamEnvelopeBytes)",
                "members": "\(node.participant.memberCount)", "repeated": "\(suppressed)",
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
        node.evidence.attributeAccusations(to: peer)
        defer { node.evidence.attributeAccusations(to: nil) }
        node.distributions.record(size, in: .remoteState)
        if !remote.userState.isEmpty { node.serf.witness(userState: remote.userState) }
        let restarted = node.participant.restartedSender(of: remote)
        if let stream {
            node.run(try node.participant.receive(remote, answering: stream, at: node.loop.now))
        } else {
            node.run(try node.participant.receive(remote, at: node.loop.now))
        }
        if let restarted { node.links.restarted(restarted) }
        node.absent.witness(remote)
        guard !remote.userState.isEmpty else { return }
        node.serf.merge(userState: remote.userState)
        node.notificationOrder.witness(userState: remote.userState)
        node.settings.hooks.mergeRemoteState?(remote.userState, remote.join)
    }

    /// Merges the state of a peer's request, after the answer has been sent.
    func mergeRequest(_ remote: PushPull, size: Int, from peer: SocketAddress) {
        do throws(MergeRefusal) {
            try merge(remote, size: size, from: peer)
            // A regular push/pull brings the whole cluster too.
            let hasPeers = node.participant.count(of: .alive) > 1 && !remote.nodes.isEmpty
            if remote.join || hasPeers, !isOwn(remote) { node.joins.markJoined() }
        } catch {
            guard let suppressed = logLimiter.allows(.mergeRefused, at: node.loop.now) else {
                return
            }
            node.logger.warning(
                "refused to merge the members of a peer",
                metadata: [
                    "peer": "\(peer)", "reason": "\(error)", "repeated": "\(suppressed)",
                ]
            )
        }
    }

    /// Whether a table came from this node itself, through an address that leads back to it.
    ///
    /// Addresses of services and of port mappings do that.
    ///
    /// Each node lists itself as alive. So a table in which only this node is alive is its own.
    func isOwn(_ remote: PushPull) -> Bool {
        let living = remote.nodes.filter { $0.state == MemberState.alive.rawValue }
        guard living.count == 1, let only = living.first else { return false }
        return only.name == node.participant.name
            && only.endpoint == node.participant.local.endpoint
    }
}
