// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Wire

// MARK: - Receiving

/// Reads records and their frames (docs/internals/lane-protocol.md §4, §6).
extension LaneConnection {
    /// Handles every complete record.
    ///
    /// Reads a record in place, unless it has arrived in several parts.
    mutating func receiveRecords(
        _ bytes: UnsafeRawBufferPointer,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        var rest = bytes
        while !input.isEmpty {
            let length = try input.span.bytes.withUnsafeBytes { (input) throws(LaneFault) in
                try recordLength(input)
            }
            let missing = (length ?? LaneLimits.recordHeadBytes) - input.count
            let part = min(missing, rest.count)
            input.append(contentsOf: rest.bytes(..<part))
            rest = rest.bytes(part...)
            guard part == missing else { return }
            guard length != nil else { continue }
            var record = input
            input = []
            try record.span.bytes.withUnsafeBytes { (record) throws(LaneFault) in
                try receiveRecord(record, for: &lane, at: now)
            }
            record.removeAll(keepingCapacity: true)
            input = record
            guard phase == .open else { return }
        }
        while let length = try recordLength(rest), length <= rest.count {
            try receiveRecord(rest.bytes(..<length), for: &lane, at: now)
            guard phase == .open else { return }
            rest = rest.bytes(length...)
        }
        input.append(contentsOf: rest)
    }

    /// Returns the length of the record that begins with `bytes`; `nil` if its header is
    /// incomplete.
    private func recordLength(_ bytes: UnsafeRawBufferPointer) throws(LaneFault) -> Int? {
        guard bytes.count >= LaneLimits.recordHeadBytes else { return nil }
        let length = Int(bytes.bigEndian() as UInt32)
        let overhead = cipher.map { type(of: $0).overhead } ?? 0
        guard length > overhead, length <= LaneLimits.recordBytes + overhead else {
            throw .recordLength(length)
        }
        return LaneLimits.recordHeadBytes + length
    }

    private mutating func receiveRecord(
        _ record: UnsafeRawBufferPointer,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        let content = record.bytes(LaneLimits.recordHeadBytes...)
        guard cipher != nil else { return try receiveFrames(content, for: &lane, at: now) }
        var opened = plaintext
        plaintext = []
        guard cipher?.open(content, into: &opened) == true else { throw .recordSeal }
        try opened.span.bytes.withUnsafeBytes { (frames) throws(LaneFault) in
            try receiveFrames(frames, for: &lane, at: now)
        }
        plaintext = opened
    }

    private mutating func receiveFrames(
        _ frames: UnsafeRawBufferPointer,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        if case .confirming(let hellos) = phase { try open(hellos, for: &lane, at: now) }
        guard phase == .open else { return }
        guard lane.current == id else { return end(.closed(.superseded), &lane, at: now) }
        var rest = frames
        defer { lane.endRun() }
        while !rest.isEmpty {
            guard rest.count >= 4 else { throw .frameTruncated }
            let head: UInt32 = rest.bigEndian()
            let end = 4 + Int(head & 0xFF_FFFF)
            guard end <= rest.count else { throw .frameTruncated }
            let content = rest.bytes(4..<end)
            rest = rest.bytes(end...)
            let number = UInt8(head >> 24)
            guard let type = LaneFrameType(rawValue: number) else {
                guard number >= LaneFrameType.firstOptional else { throw .frameUnknown(number) }
                continue
            }
            if type != .message { lane.endRun() }
            if type.isNumbered {
                try lane.receive(type, content, at: now)
            } else {
                try receiveControlFrame(type, content, for: &lane, at: now)
                guard phase == .open else { return }
            }
        }
        if lane.acknowledgementDue == nil, lane.incoming.owesAcknowledgement {
            lane.acknowledgementDue = now + settings.acknowledgementDelay
        }
    }

    /// Handles a frame without a number, which belongs to this connection alone.
    private mutating func receiveControlFrame(
        _ type: LaneFrameType,
        _ content: UnsafeRawBufferPointer,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        let isComplete =
            switch type {
            case .credit: content.count == 16
            case .close: content.count >= 2
            case .topic: true
            default: content.count == 8
            }
        guard isComplete else { throw .frameMalformed(type) }
        switch type {
        case .close:
            end(.closedByPeer(LaneCode(rawValue: content.bigEndian())), &lane, at: now)
        case .acknowledgement: try lane.receive(acknowledgement: content.bigEndian(), at: now)
        case .credit:
            let call = LaneCallID(received: content.bigEndian())
            try lane.receive(credit: content.bigEndian(at: 8), for: call)
        case .topic: try lane.receive(topic: content)
        case .ping: pongDue = content.bigEndian() as UInt64
        case .pong:
            meter.received(pong: content.bigEndian(), at: now)
            lane.roundTrip = meter.estimate
            lane.replacements = 0
        default: break
        }
    }
}

// MARK: - Sending

/// Writes records and their frames (docs/internals/lane-protocol.md §4, §6).
extension LaneConnection {
    /// Bytes of a control frame with one number, and of a credit frame, which has two.
    private static let (controlFrameBytes, creditFrameBytes) = (12, 20)

    /// Takes from the lane what the peer's window allows, until enough is prepared for the socket.
    package mutating func fill(from lane: inout Lane, at now: Instant) {
        guard phase == .open, lane.current == id else { return }
        while output.count < settings.outputBytes {
            guard writeRecord(from: &lane, at: now) else { return }
        }
    }

    /// Calls `body` with the bytes for the socket.
    package func withUnsent<Result, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try output.withUnsent(body)
    }

    package var unsentCount: Int { output.count }

    /// Notes that the socket has taken `count` bytes.
    package mutating func sent(_ count: Int, at now: Instant) {
        output.removeFirst(count)
        sentBytes += count
        lastWrite = now
        if phase == .closing, output.count == 0 { since = now }
    }

    /// Writes one record; returns `false` if there is nothing to send.
    private mutating func writeRecord(from lane: inout Lane, at now: Instant) -> Bool {
        let credits = min(lane.creditsDue.count, LaneLimits.creditsPerRecord)
        var controlBytes = credits * Self.creditFrameBytes
        var pings: Bool = isPingDue || isProbeDue
        if pings { controlBytes += Self.controlFrameBytes }
        if pongDue != nil { controlBytes += Self.controlFrameBytes }
        // Room for an acknowledgement and a ping remains.
        let room = LaneLimits.recordBytes - controlBytes - (pings ? 1 : 2) * Self.controlFrameBytes
        let isHeldBack: Bool = lane.stall == .nothingArrives
        let numbered = lane.outgoing.plan(room: isHeldBack ? 0 : room, window: lane.peerGrants)
        let isEmpty = controlBytes + numbered.bytes == 0
        let acknowledges =
            lane.incoming.owesAcknowledgement && (!isEmpty || lane.isAcknowledgementDue(at: now))
        guard !isEmpty || acknowledges else { return false }
        if acknowledges { controlBytes += Self.controlFrameBytes }
        if !pings, numbered.frames + credits > 0, meter.wantsPing(at: now) {
            pings = true
            controlBytes += Self.controlFrameBytes
        }

        if output.count == 0 { lastWrite = now }
        if numbered.frames > 0 {
            lane.lastActivity = now
            detector.wroteFrames(at: now)
        }
        var control: [UInt8] = []
        control.reserveCapacity(controlBytes)
        if acknowledges { control.append(.acknowledgement, lane.acknowledge()) }
        if let token = pongDue.take() { control.append(.pong, token) }
        if pings {
            let bytes: Int = lane.outgoing.inFlightBytes + numbered.bytes
            control.append(.ping, meter.beginPing(isKeepAlive: isPingDue, behind: bytes, at: now))
            if isPingDue { pingedAt = now }
            isPingDue = false
            isProbeDue = false
        }
        for call in lane.creditsDue.prefix(credits) {
            lane[call]?.receiving.isCreditDue = false
            // The call may have ended; its credit is then ignored.
            control.append(.credit, call.word, lane[call]?.receiving.granted ?? 0)
        }
        lane.creditsDue.removeFirst(credits)
        output.append(recordOf: controlBytes + numbered.bytes, sealedBy: &cipher) { frames in
            frames.copyBytes(from: control)
            return lane.outgoing.write(numbered.frames, to: frames.bytes(control.count...))
                .map { ($0.content, control.count + $0.offset) }
        }
        return true
    }

    /// Appends the last frame, which tells the peer why the connection closes.
    mutating func appendClose(_ code: LaneCode) {
        var frame: [UInt8] = []
        frame.append(bigEndian: UInt32(LaneFrameType.close.rawValue) << 24 | 2)
        frame.append(bigEndian: code.rawValue)
        output.append(recordOf: frame.count, sealedBy: &cipher) {
            $0.copyBytes(from: frame)
            return nil
        }
    }
}

extension [UInt8] {
    /// Appends a control frame with one number, or with two.
    fileprivate mutating func append(
        _ type: LaneFrameType,
        _ number: UInt64,
        _ second: UInt64? = nil
    ) {
        append(bigEndian: UInt32(type.rawValue) << 24 | (second == nil ? 8 : 16))
        append(bigEndian: number)
        if let second { append(bigEndian: second) }
    }
}

extension Lane {
    /// Whether to acknowledge frames in a record of its own.
    ///
    /// That is the case if the sender may be waiting, if its window fills up, or if the delay is
    /// over.
    fileprivate func isAcknowledgementDue(at now: Instant) -> Bool {
        incoming.awaitsAcknowledgement
            || incoming.unacknowledgedBytes >= min(
                settings.grants.windowBytes,
                settings.queuedBodyBytes
            ) / 4
            || incoming.accepted - incoming.acknowledged >= settings.grants.windowFrames / 4
            || acknowledgementDue.map { $0 <= now } ?? false
    }

    fileprivate mutating func acknowledge() -> UInt64 {
        acknowledgementDue = nil
        return incoming.acknowledge()
    }
}

/// The bytes for a socket, in memory that is reused.
struct LaneOutput: Sendable {
    private var storage: [UInt8] = []
    private var start = 0
    private var end = 0

    var count: Int { end - start }

    func withUnsent<Result, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try storage.span.bytes.withUnsafeBytes { (memory) throws(Failure) in
            try body(memory.bytes(start..<end))
        }
    }

    /// Appends a record; `write` writes its frames, which have `count` bytes, or all but a part.
    mutating func append(
        recordOf count: Int,
        sealedBy cipher: inout (any LaneCipher)?,
        _ write: (UnsafeMutableRawBufferPointer) -> OutgoingFrames.LeftOut?
    ) {
        let head = LaneLimits.recordHeadBytes
        let length = count + (cipher.map { type(of: $0).overhead } ?? 0)
        append(head + length) { record in
            record.storeBytes(of: UInt32(truncatingIfNeeded: length).bigEndian, as: UInt32.self)
            let (content, offset) = write(record.bytes(head..<head + count)) ?? ([], 0)
            content.withUnsafeBytes { content in
                if cipher == nil { record.bytes((head + offset)...).copyMemory(from: content) }
                cipher?.seal(record.bytes(head...), with: LentBytes(content, at: offset))
            }
        }
    }

    mutating func append(_ bytes: [UInt8]) { append(bytes.count) { $0.copyBytes(from: bytes) } }

    private mutating func append(
        _ count: Int,
        _ write: (UnsafeMutableRawBufferPointer) -> Void
    ) {
        makeRoom(for: count)
        let range = end..<end + count
        end += count
        storage.withUnsafeMutableBytes { write($0.bytes(range)) }
    }

    mutating func removeFirst(_ count: Int) {
        start += min(max(0, count), self.count)
        if start == end { (start, end) = (0, 0) }
    }

    mutating func releaseMemory() {
        if count == 0 { storage = [] }
    }

    private mutating func makeRoom(for needed: Int) {
        guard storage.count - end < needed else { return }
        if start > 0 {
            storage.withUnsafeMutableBytes { memory in
                memory.copyMemory(from: UnsafeRawBufferPointer(memory.bytes(start..<end)))
            }
            (start, end) = (0, end - start)
        }
        guard storage.count - end < needed else { return }
        let size = max(end + needed, 2 * storage.count, 2_048)
        storage.append(contentsOf: [UInt8](repeating: 0, count: size - storage.count))
    }
}
