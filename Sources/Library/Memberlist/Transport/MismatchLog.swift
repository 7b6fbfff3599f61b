// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Reactor
import Wire

/// Logs that a peer's label or encryption differs from this node's, at most once a minute each.
///
/// The node drops such packets and streams like noise, without an answer. Without these lines an
/// operator would see only that the node cannot join.
final class MismatchLog {
    private unowned let node: NodeLoop
    private var logLimiter = LogRateLimiter()

    init(_ node: NodeLoop) { self.node = node }

    /// A peer's packet was dropped.
    func note(_ drop: PacketDrop, from peer: SocketAddress) {
        switch drop {
        case .labelMismatch: logLabel(of: peer, "packet")
        case .encryption(let error): logEncryption(of: peer, "packet", reason: "\(error)")
        default: break
        }
    }

    /// A peer's request over a stream was refused.
    func note(_ error: StreamError, from peer: SocketAddress) {
        node.evidence.noteUnreadable(error, from: Endpoint(peer))
        switch error {
        case .labelMismatch: logLabel(of: peer, "stream")
        case .encrypted, .unencrypted, .encryption:
            logEncryption(of: peer, "stream", reason: "\(error)")
        default: break
        }
    }

    /// A request of this node over a stream has failed.
    func note(_ failure: StreamFailure, from peer: SocketAddress) {
        switch failure {
        case .malformed(let error): note(error, from: peer)
        case .refused: logFailure(.refusedByPeer, "a peer refused our message", failure, peer)
        case .closedBeforeReply:
            // A peer with another label closes without an answer (protocol §6.1). So does one that
            // is overloaded: hence the question mark in the failure's sentence.
            logFailure(.closedBeforeReply, "a peer closed the connection", failure, peer)
        default: break
        }
    }

    private func logFailure(
        _ subject: LogRateLimiter.Subject,
        _ message: Logger.Message,
        _ failure: StreamFailure,
        _ peer: SocketAddress
    ) {
        guard let suppressed = logLimiter.allows(subject, at: node.loop.now) else { return }
        // The sentence can quote a long text of the peer.
        let reason = failure.sentence.prefix(200)
        node.logger.notice(
            message,
            metadata: [
                "peer": "\(peer)", "reason": "\(reason)", "repeated": "\(suppressed)",
            ]
        )
    }

    private func logLabel(of peer: SocketAddress, _ carrier: String) {
        guard let suppressed = logLimiter.allows(.labelDiffers, at: node.loop.now) else { return }
        node.logger.notice(
            "a peer's label differs from ours",
            metadata: ["peer": "\(peer)", "by": "\(carrier)", "repeated": "\(suppressed)"]
        )
    }

    private func logEncryption(of peer: SocketAddress, _ carrier: String, reason: String) {
        guard let suppressed = logLimiter.allows(.encryptionDiffers, at: node.loop.now) else {
            return
        }
        node.logger.notice(
            "a peer's encryption differs from ours",
            metadata: [
                "peer": "\(peer)", "by": "\(carrier)", "reason": "\(reason)",
                "repeated": "\(suppressed)",
            ]
        )
    }
}

/// Limits the log to one line a minute about each subject, whatever peers do.
struct LogRateLimiter {
    enum Subject: Hashable {
        case encryptionDiffers
        case labelDiffers
        case closedBeforeReply
        case refusedByPeer
        case quarantine
        case largeState
        case pushPullLimit
        case mergeRefused
    }

    static let interval = Duration.seconds(60)

    private var last: [Subject: (at: Instant, suppressed: Int)] = [:]

    /// Returns how many lines were suppressed since the last one; `nil` if this one is, too.
    mutating func allows(_ subject: Subject, at now: Instant) -> Int? {
        if let last = last[subject], now - last.at < Self.interval {
            self.last[subject]?.suppressed += 1
            return nil
        }
        defer { last[subject] = (now, 0) }
        return last[subject]?.suppressed ?? 0
    }
}
