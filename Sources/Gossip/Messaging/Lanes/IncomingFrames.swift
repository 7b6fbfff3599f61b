// SPDX-License-Identifier: Apache-2.0

import DequeModule

/// How far the peer's numbered frames have been received and accepted
/// (docs/internals/lane-protocol.md §7).
///
/// A frame is accepted when every earlier one is and, if it belongs to a message, when the
/// application holds that message.
struct IncomingFrames: Equatable, Sendable {
    /// A frame that is received and not accepted.
    private struct Pending: Equatable, Sendable {
        var bytes: UInt32
        var isMessage: Bool
    }

    /// The peer's epoch; `none` before the first connection.
    private(set) var epoch = LaneEpoch.none
    /// The number of the last received frame.
    private(set) var received: UInt64 = 0
    /// The number of the last accepted frame.
    private(set) var accepted: UInt64 = 0
    /// The number of the last message that the application holds.
    private var held: UInt64 = 0
    private var pending: Deque<Pending> = []
    private var pendingBytes = 0
    /// The pieces so far of an incomplete message.
    private var partialMessage: [UInt8] = []
    /// The messages that are not reported yet, and the number of the first.
    private var run = Payloads()
    private var runStart: UInt64 = 0
    /// The topic of the next messages on the present connection.
    var topic: String?
    /// The number in the last acknowledgement on the present connection.
    private(set) var acknowledged: UInt64 = 0
    /// Whether the sender may be waiting for the next acknowledgement.
    private(set) var awaitsAcknowledgement = false
    /// Bytes of the frames that are accepted and not acknowledged.
    private(set) var unacknowledgedBytes = 0

    init() {}

    /// Begins after the last frame that is accepted already.
    init(after last: LanePosition) {
        epoch = last.epoch
        received = last.number
        accepted = last.number
        held = last.number
    }

    /// Begins a connection, whose first acknowledgement repeats what is accepted.
    mutating func resume() {
        topic = nil
        acknowledged = 0
        awaitsAcknowledgement = true
    }

    /// Notes that a frame has arrived.
    ///
    /// - Returns: `false` if the frame is a repetition.
    mutating func receive(
        _ number: UInt64,
        bytes: Int,
        isMessage: Bool,
        window: LaneWindow
    ) throws(LaneFault) -> Bool {
        guard number > received else { return false }
        guard number == received + 1 else { throw .gap(expected: received + 1, number: number) }
        guard pending.count < window.windowFrames, pendingBytes + bytes <= window.windowBytes else {
            throw .windowExceeded
        }
        received = number
        if !isMessage, pending.isEmpty {
            accepted = number
            unacknowledgedBytes += bytes
        } else {
            pending.append(Pending(bytes: UInt32(truncatingIfNeeded: bytes), isMessage: isMessage))
            pendingBytes += bytes
        }
        return true
    }

    /// Adds a piece of a message.
    mutating func add(_ piece: UnsafeRawBufferPointer) throws(LaneFault) {
        guard partialMessage.count + piece.count <= LaneLimits.messageBytes else {
            throw .messageTooLarge
        }
        partialMessage.append(contentsOf: piece)
    }

    /// Adds the last piece of a message, which joins the run.
    mutating func complete(_ number: UInt64, with piece: UnsafeRawBufferPointer) throws(LaneFault) {
        if run.count == 0 { runStart = number }
        guard !partialMessage.isEmpty else { return run.append(piece) }
        // The frames of the other pieces have ended the last run.
        try add(piece)
        run = Payloads(exchange(&partialMessage, with: []))
    }

    mutating func takeRun() -> MessageRun? {
        guard run.count > 0 else { return nil }
        run.shrink()
        let first = LanePosition(epoch: epoch, number: runStart)
        return MessageRun(exchange(&run, with: Payloads()), from: first, topic: topic)
    }

    /// Accepts every message up to this number, because the application holds them.
    mutating func accept(through number: UInt64) {
        held = max(held, min(number, received))
        while let next = pending.first {
            guard !next.isMessage || accepted < held else { return }
            pending.removeFirst()
            pendingBytes -= Int(next.bytes)
            accepted += 1
            unacknowledgedBytes += Int(next.bytes)
            if next.isMessage { awaitsAcknowledgement = true }
        }
    }

    /// Whether there is something to acknowledge.
    var owesAcknowledgement: Bool { awaitsAcknowledgement || accepted != acknowledged }

    /// Returns the number for the acknowledgement that is written now.
    mutating func acknowledge() -> UInt64 {
        acknowledged = accepted
        awaitsAcknowledgement = false
        unacknowledgedBytes = 0
        return accepted
    }

    func checkInvariants() {
        precondition(
            accepted + UInt64(pending.count) == received,
            "\(pending.count) wait between \(accepted) and \(received)"
        )
        let bytes = pending.reduce(0) { $0 + Int($1.bytes) }
        precondition(bytes == pendingBytes, "\(pendingBytes) bytes wait of \(bytes)")
    }
}
