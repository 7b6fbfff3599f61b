// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Calls, replies and their bodies (docs/internals/lane-protocol.md §8).
extension Lane {
    /// Calls a method of the peer, whose name has 1 to 255 bytes.
    ///
    /// If `isStreamed`, `write(_:to:isLast:)` sends the rest of the body. At `deadline` the call
    /// expires; `nil` stands for never.
    package mutating func call(
        _ method: String,
        body: [UInt8],
        isStreamed: Bool = false,
        deadline: Instant?,
        at now: Instant
    ) throws(LaneSendError) -> LaneCallID {
        let name = Array(method.utf8)
        guard (1...LaneLimits.methodBytes).contains(name.count) else {
            throw .tooLarge(bytes: name.count, limit: LaneLimits.methodBytes)
        }
        try checkInline(body)
        guard ours.count < peerGrants.calls, !isStreamed || sendingBodies < peerGrants.bodies,
            hasRoom(forCall: body.count)
        else { throw .full }
        lastOurs += 1
        let id = LaneCallID.ours(lastOurs)
        var payload: [UInt8] = []
        payload.reserveCapacity(5 + name.count + body.count)
        payload.append(bigEndian: Self.budget(until: deadline, at: now))
        payload.append(UInt8(name.count))
        payload += name
        payload += body
        var state = LaneCallState(deadline: deadline, grants: peerGrants)
        let flags = isStreamed ? LaneFlags.stream : 0
        state.frame = outgoing.append(OutgoingFrame(.call, of: id, flags: flags, payload))
        state.lastFrame = state.frame
        state.sending.isOpen = isStreamed
        if isStreamed { sendingBodies += 1 }
        watch(deadline)
        ours[lastOurs] = state
        return id
    }

    /// The `budget` field of a call: at least one millisecond, or all ones without a deadline.
    private static func budget(until deadline: Instant?, at now: Instant) -> UInt32 {
        guard let deadline else { return .max }
        let milliseconds = (deadline - now).nanoseconds / 1_000_000
        return UInt32(clamping: min(Int64(UInt32.max) - 1, max(1, milliseconds)))
    }

    /// Replies to a call by the peer.
    ///
    /// If `isStreamed`, `write(_:to:isLast:)` sends the rest of the body.
    package mutating func reply(
        to number: UInt64,
        _ status: LaneStatus = .ok,
        body: [UInt8],
        isStreamed: Bool = false
    ) throws(LaneSendError) {
        guard var state = theirs[number], !state.isAnswered else { throw .over }
        try checkInline(body)
        // A reply without a body always fits: `receiveCall` limits the unacknowledged replies.
        guard !isStreamed || sendingBodies < peerGrants.bodies,
            body.isEmpty || hasRoom(forCall: body.count)
        else { throw .full }
        var payload: [UInt8] = []
        payload.reserveCapacity(2 + body.count)
        payload.append(bigEndian: status.rawValue)
        payload += body
        let flags = isStreamed ? LaneFlags.stream : 0
        outgoing.append(OutgoingFrame(.reply, of: .theirs(number), flags: flags, payload))
        state.isAnswered = true
        state.sending.isOpen = isStreamed
        if isStreamed { sendingBodies += 1 }
        store(state, .theirs(number))
    }

    /// Calls leave a quarter of the queue to messages.
    private func hasRoom(forCall bytes: Int) -> Bool {
        hasRoom(for: bytes) && outgoing.callFrames < settings.queueFrames / 4 * 3
            && outgoing.callBytes - outgoing.bodyBytes < settings.queueBytes / 2
    }

    private func checkInline(_ body: [UInt8]) throws(LaneSendError) {
        guard body.count <= LaneLimits.inlineBodyBytes else {
            throw .tooLarge(bytes: body.count, limit: LaneLimits.inlineBodyBytes)
        }
    }

    // MARK: Bodies

    /// How many bytes of a body may be written now.
    package func room(for call: LaneCallID) -> Int {
        guard let sending = self[call]?.sending, sending.isOpen else { return 0 }
        return min(Int(clamping: sending.limit - sending.sent), roomForBodies)
    }

    /// How many bytes all bodies together may still queue.
    var roomForBodies: Int {
        guard outgoing.count + 64 <= settings.queueFrames,
            outgoing.callFrames < settings.queueFrames / 4 * 3
        else { return 0 }
        // A quarter of the peer's window stays free for messages and calls.
        let wanted: Int = min(sendWindow.size, settings.grownBytes, peerGrants.windowBytes / 4 * 3)
        let extra: Int = max(
            0,
            min(wanted - settings.queuedBodyBytes, borrowLimit - borrowedCredit)
        )
        let bodies = settings.queuedBodyBytes + extra - outgoing.bodyBytes
        let queue = settings.queueBytes - held.bytes
        return max(0, min(bodies, queue))
    }

    /// Queues a piece of a body, of at most `room(for:)` bytes.
    ///
    /// After the error `full`, a `writable` event follows once there is room. Bodies with the
    /// same `share` wait for one turn together.
    package mutating func write(
        _ body: [UInt8],
        to call: LaneCallID,
        isLast: Bool,
        share: String? = nil
    ) throws(LaneSendError) {
        guard var state = self[call], state.sending.isOpen else { throw .over }
        guard isLast || !body.isEmpty else { return }
        guard body.count <= room(for: call) else {
            guard state.sending.wait != .room else { throw .full }
            let credit = Int(clamping: state.sending.limit - state.sending.sent)
            state.sending.wait = credit <= roomForBodies ? .credit : .room
            state.sending.share = share
            if state.sending.wait == .room { awaitingRoom.append(call, of: share) }
            self[call] = state
            throw .full
        }
        var start = 0
        repeat {
            let end = min(body.count, start + LaneLimits.pieceBytes)
            var frame = OutgoingFrame(piece: .body, of: body, at: start..<end)
            frame.exchange = call.word
            frame.flags = isLast && end == body.count ? LaneFlags.stream : 0
            state.lastFrame = outgoing.append(frame)
            start = end
        } while start < body.count
        state.sending.sent += UInt64(body.count)
        if isLast { endSending(&state) }
        store(state, call)
    }

    /// Notes that the application has consumed bytes of a received body, so that more may come.
    package mutating func consume(_ bytes: Int, of call: LaneCallID, at now: Instant) {
        guard var state = self[call], state.receiving.isOpen else { return }
        let count: Int = min(
            max(0, bytes),
            Int(state.receiving.received - state.receiving.consumed)
        )
        state.receiving.consumed += UInt64(count)
        state.receiving.window.notePassed(count, roundTrip: roundTrip, at: now)
        borrowedCredit -= state.receiving.borrowed
        let first: Int = settings.grants.bodyWindowBytes
        let wanted: Int = min(state.receiving.window.size, settings.grownBytes)
        // Credit cannot be taken back, so half of what is left stays for other bodies.
        let extra: Int = max(0, min(wanted - first, (borrowLimit - borrowedBytes) / 2))
        let granted: UInt64 = state.receiving.consumed + UInt64(first + extra)
        // On a long link, credit that waits for its step is missing from the window.
        let step: Int = wanted > 0 ? first / 4 : first / 2
        if granted >= state.receiving.granted + UInt64(step) {
            state.receiving.granted = granted
            scheduleCredit(for: call, &state)
        }
        let open = Int(state.receiving.granted - state.receiving.consumed)
        state.receiving.borrowed = max(0, open - first)
        borrowedCredit += state.receiving.borrowed
        self[call] = state
    }

    /// Has one of the next records tell the peer how much of a body it may send.
    mutating func scheduleCredit(for call: LaneCallID, _ state: inout LaneCallState) {
        if !state.receiving.isCreditDue { creditsDue.append(call) }
        state.receiving.isCreditDue = true
    }

    // MARK: Ending

    /// Cancels a call in either direction, with its bodies.
    package mutating func cancel(_ call: LaneCallID, _ status: LaneStatus) {
        guard let state = self[call] else { return }
        if case .ours = call, !wasWritten(state.frame) {
            // The peer does not know the call, so there is nothing to cancel there.
            let word = call.word
            outgoing.void(state.frame...state.lastFrame) {
                $0.type.belongsToCall && $0.exchange == word
            }
        } else {
            appendEnding(.cancel, of: call, status)
        }
        forget(call)
    }

    /// Refuses the rest of a body from the peer; the call continues.
    package mutating func stop(_ call: LaneCallID, _ status: LaneStatus) {
        guard var state = self[call], state.receiving.isOpen else { return }
        appendEnding(.stop, of: call, status)
        endReceiving(&state)
        state.receiving.isStopped = true
        store(state, call)
    }

    /// Queues a cancel or stop frame, without a limit: there are at most two for each call.
    private mutating func appendEnding(
        _ type: LaneFrameType,
        of call: LaneCallID,
        _ status: LaneStatus
    ) {
        var payload: [UInt8] = []
        payload.append(bigEndian: status.rawValue)
        outgoing.append(OutgoingFrame(type, of: call, payload))
    }

    mutating func endSending(_ state: inout LaneCallState) {
        if state.sending.isOpen { sendingBodies -= 1 }
        state.sending.isOpen = false
    }

    mutating func endReceiving(_ state: inout LaneCallState) {
        if state.receiving.isOpen { receivingBodies -= 1 }
        state.receiving.isOpen = false
        borrowedCredit -= exchange(&state.receiving.borrowed, with: 0)
    }

    /// Whether the peer has acknowledged every frame up to this one.
    package func isAcknowledged(_ number: UInt64) -> Bool { number < outgoing.first }

    // MARK: The table of calls

    /// The calls that have not ended, in the order of their numbers.
    var calls: [LaneCallID] { calls { _ in true } }

    func calls(where isWanted: (LaneCallState) -> Bool) -> [LaneCallID] {
        ours.compactMap { isWanted($1) ? $0 : nil }.sorted().map { .ours($0) }
            + theirs.compactMap { isWanted($1) ? $0 : nil }.sorted().map { .theirs($0) }
    }

    subscript(call: LaneCallID) -> LaneCallState? {
        get {
            switch call {
            case .ours(let number): ours[number]
            case .theirs(let number): theirs[number]
            }
        }
        set {
            switch call {
            case .ours(let number): ours[number] = newValue
            case .theirs(let number): theirs[number] = newValue
            }
        }
    }

    /// Stores the state of a call, or removes the call if it has ended.
    mutating func store(_ state: LaneCallState, _ call: LaneCallID) {
        self[call] = state.isOver ? nil : state
    }

    /// Removes a call with its bodies.
    mutating func forget(_ call: LaneCallID) {
        guard var state = self[call] else { return }
        endSending(&state)
        endReceiving(&state)
        self[call] = nil
    }

    /// Has `advance(to:)` look at the deadlines at this time.
    mutating func watch(_ deadline: Instant?) {
        guard let deadline else { return }
        earliestDeadline = min(earliestDeadline ?? deadline, deadline)
    }
}

/// The state of a call in either direction (docs/internals/lane-protocol.md §8).
struct LaneCallState: Equatable, Sendable {
    enum Wait: Equatable, Sendable { case credit, room }

    /// The streamed body that this node sends.
    struct Sending: Equatable, Sendable {
        var isOpen = false
        var sent: UInt64 = 0
        /// How many bytes the peer allows in all.
        var limit: UInt64
        /// What is missing for the `writable` event that is to follow.
        var wait: Wait?
        var share: String?
    }

    /// The streamed body that the peer sends.
    struct Receiving: Equatable, Sendable {
        var isOpen = false
        /// Whether this node has refused the rest, which is ignored if it still arrives.
        var isStopped = false
        var received: UInt64 = 0
        /// How many bytes the application has consumed.
        var consumed: UInt64 = 0
        /// How many bytes the peer may send in all.
        var granted: UInt64 = 0
        /// Whether the call is in `Lane.creditsDue`.
        var isCreditDue = false
        var window = GrowingWindow()
        /// This body's part of `Lane.borrowedCredit`.
        var borrowed: Int = 0
    }

    let deadline: Instant?
    /// The number of the frame with the call, if this node has made it.
    var frame: UInt64 = 0
    /// The number of that frame, or of the latest piece of the body.
    var lastFrame: UInt64 = 0
    /// Whether the call has a reply, even if the body of the reply continues.
    var isAnswered = false
    var sending: Sending
    var receiving = Receiving()

    /// - Parameters:
    ///   - deadline: when the call expires.
    ///   - grants: the peer's window.
    init(deadline: Instant?, grants: LaneWindow) {
        self.deadline = deadline
        sending = Sending(limit: UInt64(grants.bodyWindowBytes))
    }

    var isOver: Bool { isAnswered && !sending.isOpen && !receiving.isOpen }
}
