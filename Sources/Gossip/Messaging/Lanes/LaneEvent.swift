// SPDX-License-Identifier: Apache-2.0

/// An event of a lane or its connection, for the driver, which handles events in order.
package enum LaneEvent: Equatable, Sendable {
    /// The lane needs a connection: dial the peer, and create a `LaneConnection`.
    case dial
    /// The direct dial does not connect: ask the peer in a packet to dial this node.
    case askToDial
    /// The peer has not dialled either: dial each member that `LaneDialer.chooseRelays` returns.
    case dialRelays
    /// A connection is open. `anew` says that the peer has restarted, so that former calls are
    /// over.
    case opened(anew: Bool)
    /// Messages have arrived, for the first time. Pass a position to `Lane.accept(through:)` once
    /// the application holds its message.
    case messages(MessageRun)
    /// The peer holds every message up to this frame.
    case accepted(through: UInt64)
    case call(LaneCall)
    case reply(LaneReply)
    /// A piece of a streamed body has arrived. `Lane.consume(_:of:at:)` lets the peer send more.
    case body(LaneCallID, [UInt8], isLast: Bool)
    /// A call has ended early: the peer has cancelled it, or its deadline has passed.
    case cancelled(LaneCallID, LaneStatus)
    /// The peer has restarted, and does not know this call. It may have been carried out.
    case forgotten(LaneCallID)
    /// The peer refuses the rest of the body that this node sends. The call continues.
    case stopped(LaneCallID, LaneStatus)
    /// There is room for a body again after `LaneSendError.full`; `Lane.nextWritable()` has more.
    case writable(LaneCallID)
    /// A connection has ended. The lane continues, and asks for a new connection when it needs one.
    case ended(LaneConnectionID, LaneEnd)
}

/// Messages with one topic that have come in consecutive frames of one record.
package struct MessageRun: Equatable, Sendable {
    package let payloads: Payloads
    /// The position of the first message.
    let first: LanePosition
    package let topic: String?

    package init(_ payloads: Payloads, from first: LanePosition, topic: String?) {
        (self.payloads, self.first, self.topic) = (payloads, first, topic)
    }

    package var last: LanePosition { position(at: payloads.count - 1) }

    package func position(at index: Int) -> LanePosition {
        LanePosition(epoch: first.epoch, number: first.number + UInt64(index))
    }
}

/// A call by the peer (docs/internals/lane-protocol.md §8).
package struct LaneCall: Equatable, Sendable {
    package let number: UInt64
    package let method: String
    /// The body; if `isStreamed`, its first bytes.
    package let body: [UInt8]
    /// Whether more of the body follows.
    package let isStreamed: Bool
    /// How long the caller waits, from the moment of the call; `nil` without a limit.
    package let budget: Duration?
}

/// The peer's reply to a call (docs/internals/lane-protocol.md §8).
package struct LaneReply: Equatable, Sendable {
    package let number: UInt64
    package let status: LaneStatus
    /// The body, or its first bytes if `isStreamed`; a text for people unless the status is `ok`.
    package let body: [UInt8]
    /// Whether more of the body follows.
    package let isStreamed: Bool
}

/// Identifies a call on a lane (docs/internals/lane-protocol.md §8).
package enum LaneCallID: Hashable, Sendable {
    /// A call by this node, with its number.
    case ours(UInt64)
    /// A call by the peer, with its number.
    case theirs(UInt64)

    /// Set on the wire if the receiver of the frame has made the call.
    private static let receiverBit: UInt64 = 1 << 63

    /// Reads the `exchange` field of a frame from the peer.
    init(received word: UInt64) {
        let number = word & ~Self.receiverBit
        self = word == number ? .theirs(number) : .ours(number)
    }

    /// The `exchange` field of a frame to the peer.
    var word: UInt64 {
        switch self {
        case .ours(let number): number
        case .theirs(let number): number | Self.receiverBit
        }
    }
}
