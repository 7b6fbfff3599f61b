// SPDX-License-Identifier: Apache-2.0

package import Wire

/// The reason in a close frame or in a refusal (docs/internals/lane-protocol.md §10).
///
/// Later versions may add codes. An unknown code has the same effect as any other.
package struct LaneCode: RawRepresentable, Error, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    // MARK: Reasons to close a connection

    /// The node shuts down, or drops the lane.
    package static let goingAway = LaneCode(rawValue: 0)
    package static let idle = LaneCode(rawValue: 1)
    /// The lane uses a newer connection.
    package static let superseded = LaneCode(rawValue: 2)
    /// The cluster's primary key has changed; the next connection uses the new one.
    package static let keyChanged = LaneCode(rawValue: 3)
    package static let malformed = LaneCode(rawValue: 4)
    /// A frame number is missing, or an acknowledgement names a frame that was not sent.
    package static let gap = LaneCode(rawValue: 5)
    /// The peer has sent more than it was granted.
    package static let excess = LaneCode(rawValue: 6)
    /// A record cannot be decrypted as the next one.
    package static let seal = LaneCode(rawValue: 7)
    package static let silent = LaneCode(rawValue: 8)

    // MARK: Reasons to refuse a lane

    /// The two nodes have no version in common.
    package static let version = LaneCode(rawValue: 32)
    /// The node has another name than the dialer expects, or does not know the dialer.
    package static let wrongName = LaneCode(rawValue: 33)
    /// Only one of the two nodes encrypts, or the acceptor does not have the dialer's key.
    package static let key = LaneCode(rawValue: 34)
    /// Both nodes dial at once, and the acceptor's own connection counts.
    package static let crossed = LaneCode(rawValue: 35)
    /// The node has too many lanes.
    package static let busy = LaneCode(rawValue: 36)
    /// Lanes are turned off.
    package static let off = LaneCode(rawValue: 37)
    /// The dialer's window is out of range.
    package static let grants = LaneCode(rawValue: 38)
    /// The node takes no detour with this dialer.
    package static let noDetour = LaneCode(rawValue: 39)

    // MARK: Further reasons of a relay

    /// The node relays no lanes.
    package static let noRelay = LaneCode(rawValue: 40)
    /// The hello is not for a living member with lanes.
    package static let notAMember = LaneCode(rawValue: 41)
    /// The hello names other members as its relay and as its receiver.
    package static let secondHop = LaneCode(rawValue: 42)

    private static let reasons: [UInt16: String] = [
        0: "going-away", 1: "idle", 2: "superseded", 3: "key-changed", 4: "malformed", 5: "gap",
        6: "excess", 7: "seal", 8: "silent", 32: "version", 33: "wrong-name", 34: "key",
        35: "crossed", 36: "busy", 37: "off", 38: "grants", 39: "no-detour", 40: "no-relay",
        41: "not-a-member", 42: "second-hop",
    ]

    /// Whether this version knows the code.
    package var isKnown: Bool { Self.reasons[rawValue] != nil }

    /// A stable name in kebab-case, for counters.
    package var reason: String { Self.reasons[rawValue] ?? "code-\(rawValue)" }
}

/// The result of a call, or the reason why it was given up (docs/internals/lane-protocol.md §10).
///
/// Later versions may add statuses. An unknown status is a failure.
package struct LaneStatus: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package static let ok = LaneStatus(rawValue: 0)
    /// Too many calls are under way, so nothing was done.
    package static let busy = LaneStatus(rawValue: 1)
    /// The method does not exist, so nothing was done.
    package static let unknownMethod = LaneStatus(rawValue: 2)
    /// The deadline has passed.
    package static let deadline = LaneStatus(rawValue: 3)
    /// The caller has cancelled the call, or the sender of a body cannot continue.
    package static let cancelled = LaneStatus(rawValue: 4)
    /// The method has failed.
    package static let failed = LaneStatus(rawValue: 5)
    /// The body is larger than its reader accepts.
    package static let tooLarge = LaneStatus(rawValue: 6)

    private static let reasons = [
        "ok", "busy", "unknown-method", "deadline", "cancelled", "failed", "too-large",
    ]

    /// A stable name in kebab-case, for counters.
    package var reason: String {
        rawValue < Self.reasons.count ? Self.reasons[Int(rawValue)] : "status-\(rawValue)"
    }
}

/// Why a connection of a lane has ended.
package enum LaneEnd: Hashable, Sendable {
    /// The peer has violated the protocol.
    case fault(LaneFault)
    /// This node has closed the connection.
    case closed(LaneCode)
    case closedByPeer(LaneCode)
    /// The peer has refused the lane.
    case refused(LaneCode)
    /// The peer has hung up on the hello, or has answered with an error.
    ///
    /// A stock peer does so, and also a TCP forwarder whose member is away.
    case notUnderstood
    /// The peer could not be reached, or the connection broke.
    case lost
    /// The connection was not open in time.
    case openingTimedOut
    /// The peer has sent nothing, or taken nothing, for too long.
    case silent

    /// The code for the peer; `nil` if the peer ended the connection, or cannot read the code.
    var code: LaneCode? {
        switch self {
        case .fault(let fault): fault.code
        case .closed(let code): code
        case .silent: .silent
        case .closedByPeer, .refused, .notUnderstood, .lost, .openingTimedOut: nil
        }
    }

    /// A stable name in kebab-case, for counters.
    package var reason: String {
        switch self {
        case .fault(let fault): fault.reason
        case .closed(let code): "closed-\(code.reason)"
        case .closedByPeer(let code): "closed-by-peer-\(code.reason)"
        case .refused(let code): "refused-\(code.reason)"
        case .notUnderstood: "not-understood"
        case .lost: "lost"
        case .openingTimedOut: "opening-timed-out"
        case .silent: "silent"
        }
    }
}

/// A violation of the protocol by the peer, which ends the connection
/// (docs/internals/lane-protocol.md §10).
package enum LaneFault: Error, Hashable, Sendable {
    /// The answer to the dialer's hello cannot be read.
    case stream(StreamError)
    /// A hello or a refusal is too short, or contradicts itself, at this byte.
    case openingMalformed(at: Int)
    /// What the peer has sent is no answer to the hello of this node.
    case notAnAnswer
    /// The acceptor has sent more than its answer before the first record of the dialer.
    case earlyBytes
    /// A record cannot have this length.
    case recordLength(Int)
    /// A record was changed, left out or repeated, or comes from a stranger.
    case recordSeal
    /// A frame is longer than the rest of its record.
    case frameTruncated
    case frameUnknown(UInt8)
    case frameMalformed(LaneFrameType)
    case gap(expected: UInt64, number: UInt64)
    /// An acknowledgement names a frame that was not sent.
    case acknowledgedUnsent(UInt64)
    /// An acknowledgement ends within a message.
    case acknowledgedInPart(UInt64)
    case windowExceeded
    /// A body is longer than its credit.
    case bodyCreditExceeded(LaneCallID)
    case messageTooLarge
    case tooManyCalls
    case tooManyBodies
    /// A frame belongs to a call that was not made.
    case unknownCall(LaneCallID)
    /// A call has the number of an earlier one.
    case repeatedCall(UInt64)
    /// A second reply, or a piece of a body that has ended or was not announced.
    case outOfPlace(LaneCallID)

    /// The code in the close frame.
    var code: LaneCode {
        switch self {
        case .stream, .openingMalformed, .notAnAnswer, .earlyBytes, .recordLength, .frameTruncated,
            .frameUnknown, .frameMalformed, .unknownCall, .repeatedCall, .outOfPlace:
            .malformed
        case .recordSeal: .seal
        case .gap, .acknowledgedUnsent, .acknowledgedInPart: .gap
        case .windowExceeded, .bodyCreditExceeded, .messageTooLarge, .tooManyCalls, .tooManyBodies:
            .excess
        }
    }

    /// A stable name in kebab-case, for counters.
    package var reason: String {
        switch self {
        case .stream(let error): error.reason
        case .openingMalformed: "opening-malformed"
        case .notAnAnswer: "not-an-answer"
        case .earlyBytes: "early-bytes"
        case .recordLength: "record-length"
        case .recordSeal: "record-seal"
        case .frameTruncated: "frame-truncated"
        case .frameUnknown: "frame-unknown"
        case .frameMalformed: "frame-malformed"
        case .gap: "gap"
        case .acknowledgedUnsent: "acknowledged-unsent"
        case .acknowledgedInPart: "acknowledged-in-part"
        case .windowExceeded: "window-exceeded"
        case .bodyCreditExceeded: "body-credit-exceeded"
        case .messageTooLarge: "message-too-large"
        case .tooManyCalls: "too-many-calls"
        case .tooManyBodies: "too-many-bodies"
        case .unknownCall: "unknown-call"
        case .repeatedCall: "repeated-call"
        case .outOfPlace: "out-of-place"
        }
    }
}
