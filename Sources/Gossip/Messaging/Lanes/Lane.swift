// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// One node's side of a lane: the messages and calls between two nodes that are not complete yet
/// (docs/internals/lane-protocol.md).
///
/// `PeerLane` in `Memberlist` drives a lane. A lane outlives its connections. It uses one at a
/// time, each a `LaneConnection`. Messages arrive in order, and each once unless a node restarts.
/// The lane keeps what it sends until the peer has accepted it. What it receives counts against its
/// window until the application accepts it.
///
/// Not copyable: the compiler would copy it several times for each call.
package struct Lane: ~Copyable, Sendable {
    /// The name of this node.
    package let name: MemberName
    package let peer: MemberName
    package internal(set) var epoch: LaneEpoch
    package let settings: LaneSettings

    var outgoing = OutgoingFrames()
    var incoming = IncomingFrames()
    /// The window that the peer grants.
    package internal(set) var peerGrants = LaneLimits.least
    /// The events of the present call into this lane or its connection.
    var events: [LaneEvent] = []

    /// Calls by this node that have not ended, by number.
    var ours: [UInt64: LaneCallState] = [:]
    /// Calls by the peer that have not ended, by number.
    var theirs: [UInt64: LaneCallState] = [:]
    var lastOurs: UInt64 = 0
    var lastTheirs: UInt64 = 0
    /// Streamed bodies that have not ended.
    var sendingBodies = 0
    var receivingBodies = 0
    /// Calls whose body waits for room, to get a `writable` event.
    var awaitingRoom = BodyQueue()
    /// Calls for which the next records carry a credit frame.
    var creditsDue: [LaneCallID] = []
    /// A time before which no call expires.
    var earliestDeadline: Instant?

    /// Whether the lane has a connection even while it is idle, to see when the peer ends.
    package var isKept: Bool = false
    /// The open connection.
    package internal(set) var current: LaneConnectionID?
    /// The member through which `current` leads; `nil` if it is direct.
    package internal(set) var relay: MemberName?
    /// What is wrong with `current`.
    var stall: LaneStall?
    /// Stalled connections that were replaced since the peer last confirmed a frame or a ping.
    var replacements: Int = 0
    /// The round trip of the latest connection.
    package internal(set) var roundTrip: Duration = .zero
    package var dialer: LaneDialer
    /// A connection on which the peer may wait for acknowledged frames, too many to be rewound.
    var skipping: LaneConnectionID?

    /// The most that `borrowedBytes` may grow to; the driver takes it from its `BodyBudget`.
    package var borrowLimit: Int = 0
    /// The credit of the received bodies beyond their first windows.
    var borrowedCredit: Int = 0
    /// The window for all bodies that this node sends.
    var sendWindow = GrowingWindow()

    /// When to acknowledge frames at the latest.
    var acknowledgementDue: Instant?
    /// When the last numbered frame was sent or received.
    package internal(set) var lastActivity: Instant
    /// Frames that arrived again after a broken connection, and were ignored.
    package internal(set) var repeatedFrames: UInt64 = 0

    /// Creates the lane from this node, `name`, to `peer`.
    ///
    /// `epoch` must be new. `seed` varies the pauses between dials. `journal` is the peer's last
    /// message in the journal of this node: no earlier message is received again.
    package init(
        from name: MemberName,
        to peer: MemberName,
        epoch: LaneEpoch,
        settings: LaneSettings = LaneSettings(),
        seed: UInt64,
        journal: LanePosition? = nil,
        at now: Instant
    ) {
        self.name = name
        self.peer = peer
        self.epoch = epoch
        self.settings = settings
        dialer = LaneDialer(settings, seed: seed, at: now)
        lastActivity = now
        if let journal { incoming = IncomingFrames(after: journal) }
    }

    /// Removes and returns the events since the last call.
    mutating func takeEvents() -> [LaneEvent] {
        defer { events = [] }
        return events
    }

    // MARK: Messages

    /// Queues a message; `topic` must keep the rule of `TopicName`.
    ///
    /// - Returns: the number of its last frame. `LaneEvent.accepted` reports that number, or a
    ///   higher one, when the peer holds the message.
    package mutating func send(_ payload: [UInt8], topic: String? = nil) throws(LaneSendError)
        -> UInt64
    {
        try send(payload, at: payload.indices, topic: topic)
    }

    /// The same for a payload that is a range of `bytes`; the lane keeps all these until `unshare`.
    package mutating func send(_ bytes: [UInt8], at payload: Range<Int>, topic: String?)
        throws(LaneSendError) -> UInt64
    {
        guard payload.count <= LaneLimits.messageBytes else {
            throw .tooLarge(bytes: payload.count, limit: LaneLimits.messageBytes)
        }
        guard hasRoom(for: payload.count) else { throw .full }
        var rest: Range<Int> = payload
        while rest.count > LaneLimits.pieceBytes {
            let piece: Range<Int> = rest.prefix(LaneLimits.pieceBytes)
            outgoing.append(OutgoingFrame(piece: .piece, of: bytes, at: piece))
            rest = piece.upperBound..<rest.upperBound
        }
        return outgoing.append(OutgoingFrame(piece: .message, of: bytes, at: rest, topic: topic))
    }

    /// Gives these frames copies of their payloads, so that they do not keep the other bytes.
    package mutating func unshare(_ numbers: ClosedRange<UInt64>) { outgoing.unshare(numbers) }

    /// Whether the queue has room for a message, or a part of a call, of this size.
    package func hasRoom(for bytes: Int) -> Bool {
        let frames = max(1, (bytes + LaneLimits.pieceBytes - 1) / LaneLimits.pieceBytes)
        return outgoing.count + frames <= settings.queueFrames
            && held.bytes + bytes <= settings.queueBytes
    }

    /// Takes back a message, if none of it was ever written to a connection.
    ///
    /// - Parameter number: the number that `send(_:)` returned.
    /// - Returns: `false` if the message may have been sent.
    package mutating func withdraw(_ number: UInt64) -> Bool { outgoing.withdraw(number) }

    /// Accepts every message up to this one, because the application holds them.
    ///
    /// Ignores a message from before the peer's restart.
    package mutating func accept(through position: LanePosition) {
        guard position.epoch == incoming.epoch else { return }
        incoming.accept(through: position.number)
    }

    /// The last accepted frame of the peer, for a journal; `nil` before the first connection.
    package var accepted: LanePosition? {
        guard incoming.epoch != .none else { return nil }
        return LanePosition(epoch: incoming.epoch, number: incoming.accepted)
    }

    // MARK: State

    /// The frames and bytes that the peer has not acknowledged, without borrowed bytes.
    package var held: (frames: Int, bytes: Int) { (outgoing.count, outgoing.bytes - borrowedQueue) }

    /// Bytes that bodies in both directions hold or may hold beyond their first windows.
    package var borrowedBytes: Int { borrowedCredit + borrowedQueue }

    var borrowedQueue: Int { max(0, outgoing.bodyBytes - settings.queuedBodyBytes) }

    /// Whether this node waits for the peer: for an acknowledgement, or for the end of a call.
    var waitsForPeer: Bool { !outgoing.isEmpty || !ours.isEmpty }

    /// The last frame that was written to the present connection.
    package var writtenThrough: UInt64 { outgoing.cursor - 1 }

    /// Whether a frame was written to any connection, so that the peer may have it.
    package func wasWritten(_ number: UInt64) -> Bool { number < outgoing.unwritten }

    /// The last frame in the queue.
    package var lastNumber: UInt64 { outgoing.next - 1 }

    /// Whether no message and no call is under way in either direction.
    package var isIdle: Bool {
        outgoing.isEmpty && ours.isEmpty && theirs.isEmpty
            && incoming.accepted == incoming.received
    }

    /// Whether the lane has never carried a message or a call.
    package var isUnused: Bool { lastNumber == 0 && incoming.received == 0 }

    /// Traps if the state contradicts itself; for tests.
    package func checkInvariants() {
        outgoing.checkInvariants()
        incoming.checkInvariants()
        let calls = Array(ours.values) + theirs.values
        let sending = calls.count { $0.sending.isOpen }
        precondition(sending == sendingBodies, "\(sendingBodies) bodies are sent of \(sending)")
        let coming = calls.count { $0.receiving.isOpen }
        precondition(coming == receivingBodies, "\(receivingBodies) bodies come of \(coming)")
        let credit: Int = calls.reduce(0) { $0 + $1.receiving.borrowed }
        precondition(credit == borrowedCredit, "\(borrowedCredit) bytes are borrowed of \(credit)")
        precondition(theirs.count <= settings.grants.calls, "\(theirs.count) calls of the peer")
        precondition(!calls.contains { $0.isOver }, "a call that is over is kept")
        precondition(events.isEmpty, "\(events) are not handled")
        precondition(
            outgoing.inFlightBytes <= peerGrants.windowBytes,
            "\(outgoing.inFlightBytes) bytes in flight of \(peerGrants.windowBytes)"
        )
    }
}

/// Why a lane does not take a message, a call or a body.
package enum LaneSendError: Error, Hashable, Sendable {
    /// The message, the name of the method, or the body exceeds its limit.
    case tooLarge(bytes: Int, limit: Int)
    /// The queue is full, or too many calls are under way. There is room again later.
    case full
    /// The call has ended, or does not allow this now.
    case over
}

// MARK: - Time

extension Lane {
    /// When to call `advance(to:)` next; `nil` if there is nothing to wait for.
    package var nextDeadline: Instant? {
        guard let dial = dialer.nextDeadline(for: need) else { return earliestDeadline }
        return min(dial, earliestDeadline ?? dial)
    }

    /// Ends the calls whose deadline has passed, and asks for a connection if the lane needs one.
    package mutating func advance(to now: Instant) -> [LaneEvent] {
        if let earliestDeadline, earliestDeadline <= now { expireCalls(at: now) }
        if let event = dialer.advance(to: now, for: need, roundTrip: roundTrip) {
            events.append(event)
        }
        return takeEvents()
    }

    /// Notes that the driver could not begin the direct dial.
    package mutating func dialFailed(at now: Instant) { dialer.failedToBegin(for: need, at: now) }

    var need: LaneDialer.Need {
        if current != nil, stall == nil { return relay == nil ? .nothing : .returning }
        if waitsForPeer { return .work }
        if dialer.unreachableSince != nil, dialer.isPeerAlive { return .retesting }
        return isKept ? .watching : .nothing
    }

    private mutating func expireCalls(at now: Instant) {
        earliestDeadline = nil
        for call in calls(where: { $0.deadline != nil }) {
            guard let deadline = self[call]?.deadline else { continue }
            guard deadline <= now else {
                watch(deadline)
                continue
            }
            switch call {
            case .ours: cancel(call, .deadline)
            // The caller has the same deadline, and needs no cancel frame.
            case .theirs: forget(call)
            }
            events.append(.cancelled(call, .deadline))
        }
    }
}

/// Identifies a message among all messages of one sender (docs/internals/lane-protocol.md §3).
package struct LanePosition: Hashable, Sendable {
    /// The sender's epoch when it sent the message.
    package let epoch: LaneEpoch
    /// The number of the message's last frame; it grows from message to message.
    package let number: UInt64

    package init(epoch: LaneEpoch, number: UInt64) {
        self.epoch = epoch
        self.number = number
    }
}

/// The 16 random bytes that name one uninterrupted memory of a lane.
///
/// A node begins a new epoch when it restarts, or when it has dropped the lane. The description of
/// the protocol calls it a life (docs/internals/lane-protocol.md §3).
package struct LaneEpoch: Hashable, Sendable {
    package static let byteCount = 16
    /// Stands for an unknown epoch.
    static let none = LaneEpoch()

    package let high: UInt64
    package let low: UInt64

    /// Returns `nil` if both halves are zero, which stands for an unknown epoch.
    package init?(high: UInt64, low: UInt64) {
        guard high != 0 || low != 0 else { return nil }
        self.high = high
        self.low = low
    }

    private init() { (high, low) = (0, 0) }

    /// Another epoch, as unlikely to be in use as this one was.
    var next: LaneEpoch { LaneEpoch(high: high, low: low &+ 1) ?? self }

    /// Returns `nil` unless there are 16 bytes, and one is not zero.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        let high = bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) }
        let low = bytes[8...].reduce(0) { $0 << 8 | UInt64($1) }
        self.init(high: high, low: low)
    }
}
