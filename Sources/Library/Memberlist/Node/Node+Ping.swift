// SPDX-License-Identifier: Apache-2.0

import JSONText

/// Pings one node for the program, apart from failure detection.
extension Node {
    /// Pings a member once, by packet (protocol §11.4).
    ///
    /// The member may be in any state, and the result does not change that state.
    ///
    /// - Parameters:
    ///   - name: the member's name.
    ///   - timeout: how long to wait for the ack; `nil` for the timeout of probes.
    /// - Returns: the round-trip time, from just before the ping was sent until its ack was read.
    /// - Throws: a ``PingError`` if there is no answer.
    public func ping(
        _ name: String,
        timeout: Duration? = nil
    ) async throws(PingError) -> Duration {
        try await ping(.member(name), timeout)
    }

    /// Pings the node at an address, which need not be a member.
    ///
    /// - Parameters:
    ///   - address: an IP literal with a port, `ip:port`, IPv6 in brackets.
    ///   - name: the name of the expected node; a node with another name does not answer. If it is
    ///     empty, any node answers.
    ///   - timeout: how long to wait for the ack; `nil` for the timeout of probes.
    /// - Returns: the round-trip time, from just before the ping was sent until its ack was read.
    /// - Throws: a ``PingError`` if there is no answer.
    public func ping(
        address: String,
        expecting name: String = "",
        timeout: Duration? = nil
    ) async throws(PingError) -> Duration {
        try await ping(.address(address, name), timeout)
    }

    private func ping(
        _ target: PingTarget,
        _ timeout: Duration?
    ) async throws(PingError) -> Duration {
        try await request { $0.requests.ping(target, timeout: timeout, $1) }
    }
}

enum PingTarget: Sendable {
    case member(String)
    case address(String, _ name: String)
}

/// Why a ping has no round-trip time.
public enum PingError: Error, Sendable, Equatable {
    /// No member has this name.
    case unknownMember(String)
    /// The text is not an IP literal with a port.
    case invalidAddress(String)
    /// No ack came in time: the node is gone or busy, or packets were lost.
    case noAnswer
    /// This many pings wait for an answer already.
    case tooMany(limit: Int)
    /// The task was cancelled.
    case cancelled
    /// The node has shut down.
    case stopped
}

extension PingError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unknownMember(let name): "no member has the name \(PrintableText.escaping(name))"
        case .invalidAddress(let text):
            "\(PrintableText.escaping(text)) is not an IP address with a port"
        case .noAnswer: "no answer in time"
        case .tooMany(let limit): "\(limit) pings already wait for an answer"
        case .cancelled: "the task that waited for the answer was cancelled"
        case .stopped: "the node has stopped"
        }
    }
}

/// A member's direct answer to a probe, within its timeout (memberlist's `NotifyPingComplete`).
public struct ProbeReply: Sendable, Equatable {
    /// The member that answered, as this node knows it now.
    public let member: Member
    /// The time from the ping to its ack.
    public let roundTrip: Duration
    /// What the member's application put into the ack (``NodeHooks/ackPayload``); usually empty.
    public let payload: [UInt8]
}
