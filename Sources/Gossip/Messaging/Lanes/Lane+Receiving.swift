// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Handles the frames of the peer (docs/internals/lane-protocol.md §6 to §8).
extension Lane {
    /// Handles a numbered frame, whose `content` begins with its number.
    mutating func receive(
        _ type: LaneFrameType,
        _ content: UnsafeRawBufferPointer,
        at now: Instant
    ) throws(LaneFault) {
        guard content.count >= 8 else { throw .frameMalformed(type) }
        let number: UInt64 = content.bigEndian()
        let isNew = try incoming.receive(
            number,
            bytes: content.count + 4,
            isMessage: type == .message || type == .piece,
            window: settings.grants
        )
        guard isNew else {
            repeatedFrames += 1
            return
        }
        lastActivity = now
        dialer.failures = 0
        let body = content.bytes(8...)
        switch type {
        case .message: try incoming.complete(number, with: body)
        case .piece: try incoming.add(body)
        case .void: break
        default: try receiveCallFrame(type, body, at: now)
        }
    }

    /// Reports the messages that have arrived since the last other frame.
    mutating func endRun() { if let run = incoming.takeRun() { events.append(.messages(run)) } }

    /// Handles a topic frame; an empty one ends the topic.
    mutating func receive(topic name: UnsafeRawBufferPointer) throws(LaneFault) {
        incoming.topic = TopicName.read(name)
        guard name.isEmpty || incoming.topic != nil else { throw .frameMalformed(.topic) }
    }

    /// Handles an acknowledgement of every frame up to `number`.
    mutating func receive(acknowledgement number: UInt64, at now: Instant) throws(LaneFault) {
        if number >= outgoing.first { (dialer.failures, replacements) = (0, 0) }
        let bodyBytes: Int = outgoing.bodyBytes
        if try outgoing.acknowledge(through: number) { events.append(.accepted(through: number)) }
        if outgoing.bodyBytes < bodyBytes {
            sendWindow.notePassed(bodyBytes - outgoing.bodyBytes, roundTrip: roundTrip, at: now)
        }
        offerRoom()
    }

    /// Handles a credit frame: the peer allows `limit` bytes of a body in all.
    mutating func receive(credit limit: UInt64, for call: LaneCallID) throws(LaneFault) {
        guard var state = self[call] else { return try checkWasMade(call) }
        state.sending.limit = max(state.sending.limit, limit)
        endWaitForCredit(of: call, &state)
        self[call] = state
        offerRoom()
    }

    /// Queues a body that has waited for credit; it may still have to wait for room.
    mutating func endWaitForCredit(of call: LaneCallID, _ state: inout LaneCallState) {
        guard state.sending.wait == .credit, state.sending.limit > state.sending.sent else {
            return
        }
        state.sending.wait = .room
        awaitingRoom.append(call, of: state.sending.share)
    }

    mutating func offerRoom() { if let call = nextWritable() { events.append(.writable(call)) } }

    /// Takes the body whose turn it is, while there is room for a full frame.
    package mutating func nextWritable() -> LaneCallID? {
        guard !awaitingRoom.isEmpty, roomForBodies >= LaneLimits.pieceBytes else { return nil }
        while let call = awaitingRoom.popFirst() {
            guard self[call]?.sending.isOpen == true, self[call]?.sending.wait == .room else {
                continue
            }
            self[call]?.sending.wait = nil
            return call
        }
        return nil
    }

    // MARK: Frames of calls

    private mutating func receiveCallFrame(
        _ type: LaneFrameType,
        _ content: UnsafeRawBufferPointer,
        at now: Instant
    ) throws(LaneFault) {
        guard content.count >= OutgoingFrame.callFieldBytes, content[8] & ~LaneFlags.stream == 0
        else { throw .frameMalformed(type) }
        let call = LaneCallID(received: content.bigEndian())
        let isFlagged = content[8] == LaneFlags.stream
        let body = content.bytes(OutgoingFrame.callFieldBytes...)
        switch type {
        case .call: try receiveCall(call, isStreamed: isFlagged, body, at: now)
        case .reply: try receiveReply(call, isStreamed: isFlagged, body)
        case .body: try receiveBody(of: call, isLast: isFlagged, body)
        default:
            guard !isFlagged, body.count >= 2 else { throw .frameMalformed(type) }
            let status = LaneStatus(rawValue: body.bigEndian())
            guard var state = self[call] else { return try checkWasMade(call) }
            if type == .cancel {
                forget(call)
                events.append(.cancelled(call, status))
            } else if state.sending.isOpen {
                endSending(&state)
                store(state, call)
                events.append(.stopped(call, status))
            }
        }
    }

    private mutating func receiveCall(
        _ call: LaneCallID,
        isStreamed: Bool,
        _ content: UnsafeRawBufferPointer,
        at now: Instant
    ) throws(LaneFault) {
        guard case .theirs(let number) = call, content.count >= 5 else {
            throw .frameMalformed(.call)
        }
        guard number > lastTheirs else { throw .repeatedCall(number) }
        let end = 5 + Int(content[4])
        guard end > 5, content.count >= end,
            let method = String(validating: content[5..<end], as: UTF8.self)
        else { throw .frameMalformed(.call) }
        // The second limit is for a peer that does not acknowledge the replies to its calls.
        guard theirs.count < settings.grants.calls,
            outgoing.count < 2 * max(settings.queueFrames, settings.grants.calls)
        else {
            throw .tooManyCalls
        }
        lastTheirs = number
        let milliseconds: UInt32 = content.bigEndian()
        let budget = milliseconds == .max ? nil : Duration.milliseconds(Int64(milliseconds))
        var state = LaneCallState(deadline: budget.map { now + $0 }, grants: peerGrants)
        if isStreamed { try openBody(&state) }
        watch(state.deadline)
        theirs[number] = state
        events.append(
            .call(
                LaneCall(
                    number: number,
                    method: method,
                    body: [UInt8](content[end...]),
                    isStreamed: isStreamed,
                    budget: budget
                )
            )
        )
    }

    private mutating func receiveReply(
        _ call: LaneCallID,
        isStreamed: Bool,
        _ content: UnsafeRawBufferPointer
    ) throws(LaneFault) {
        guard case .ours(let number) = call, content.count >= 2 else {
            throw .frameMalformed(.reply)
        }
        guard var state = ours[number] else { return try checkWasMade(call) }
        guard !state.isAnswered else { throw .outOfPlace(call) }
        state.isAnswered = true
        if isStreamed { try openBody(&state) }
        store(state, call)
        let status = LaneStatus(rawValue: content.bigEndian())
        let body = [UInt8](content[2...])
        events.append(
            .reply(LaneReply(number: number, status: status, body: body, isStreamed: isStreamed))
        )
    }

    /// Allows the peer to stream the body of a call or a reply.
    private mutating func openBody(_ state: inout LaneCallState) throws(LaneFault) {
        guard receivingBodies < settings.grants.bodies else { throw .tooManyBodies }
        receivingBodies += 1
        state.receiving.isOpen = true
        state.receiving.granted = UInt64(settings.grants.bodyWindowBytes)
    }

    private mutating func receiveBody(
        of call: LaneCallID,
        isLast: Bool,
        _ content: UnsafeRawBufferPointer
    ) throws(LaneFault) {
        guard var state = self[call] else { return try checkWasMade(call) }
        guard state.receiving.isOpen else {
            guard state.receiving.isStopped else { throw .outOfPlace(call) }
            return
        }
        state.receiving.received += UInt64(content.count)
        guard state.receiving.received <= state.receiving.granted else {
            throw .bodyCreditExceeded(call)
        }
        if isLast { endReceiving(&state) }
        store(state, call)
        events.append(.body(call, [UInt8](content), isLast: isLast))
    }

    /// Throws unless the call was made once: its last frames may arrive after it has ended.
    private func checkWasMade(_ call: LaneCallID) throws(LaneFault) {
        let wasMade =
            switch call {
            case .ours(let number): number > 0 && number <= lastOurs
            case .theirs(let number): number > 0 && number <= lastTheirs
            }
        guard wasMade else { throw .unknownCall(call) }
    }
}

extension UnsafeRawBufferPointer {
    /// Reads a big-endian number at `offset`; the caller has checked the length.
    func bigEndian<Number: FixedWidthInteger>(at offset: Int = 0) -> Number {
        Number(bigEndian: loadUnaligned(fromByteOffset: offset, as: Number.self))
    }

    func bytes(_ range: some RangeExpression<Int>) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self[range])
    }
}

extension UnsafeMutableRawBufferPointer {
    func bytes(_ range: some RangeExpression<Int>) -> UnsafeMutableRawBufferPointer {
        UnsafeMutableRawBufferPointer(rebasing: self[range])
    }
}
