// SPDX-License-Identifier: Apache-2.0

import DequeModule

/// The numbered frames that the peer has not acknowledged, in order
/// (docs/internals/lane-protocol.md §7).
///
///     first ≤ cursor ≤ unwritten ≤ next
///
/// Frames before `cursor` are on the present connection. Frames before `unwritten` were on some
/// connection, so the peer may have them.
struct OutgoingFrames: Equatable, Sendable {
    typealias LeftOut = (content: ArraySlice<UInt8>, offset: Int)

    /// From this size on, a content is encrypted from where it lies.
    private static let lentBytes: UInt32 = 8 << 10

    private var frames: Deque<OutgoingFrame> = []
    /// The number of the first frame.
    private(set) var first: UInt64 = 1
    /// The number of the next frame to write to the present connection.
    private(set) var cursor: UInt64 = 1
    /// The number of the first frame that was never written to a connection.
    private(set) var unwritten: UInt64 = 1
    private(set) var bytes = 0
    /// Bytes of the frames before `cursor`, which count against the peer's window.
    private(set) var inFlightBytes = 0
    /// Bytes of the streamed bodies.
    private(set) var bodyBytes = 0
    /// The frames of calls, replies and their bodies.
    private(set) var callFrames: Int = 0
    private(set) var callBytes: Int = 0
    /// The topic that the present connection has announced last.
    private var topic: String?
    /// Whether any frame has had a topic; until then, no topics are compared.
    private var hasHadTopic: Bool = false

    var count: Int { frames.count }
    var isEmpty: Bool { frames.isEmpty }
    /// The number of the next frame to append.
    var next: UInt64 { first + UInt64(frames.count) }

    /// Appends a frame, and returns its number.
    @discardableResult
    mutating func append(_ frame: consuming OutgoingFrame) -> UInt64 {
        if case .some = frame.topic { hasHadTopic = true }
        count(frame, 1)
        frames.append(consume frame)
        return next - 1
    }

    private mutating func count(_ frame: OutgoingFrame, _ sign: Int) {
        bytes += sign * frame.byteCount
        guard frame.type.belongsToCall else { return }
        callFrames += sign
        callBytes += sign * frame.byteCount
        if frame.type == .body { bodyBytes += sign * frame.byteCount }
    }

    mutating func unshare(_ numbers: ClosedRange<UInt64>) {
        for number in numbers where number >= first && number < next {
            frames[Int(number - first)].unshare()
        }
    }

    // MARK: Writing

    /// Returns how many of the next frames fit into `room` bytes and into the peer's window, and
    /// their size with the topic frames between them, which do not count against the window.
    func plan(room: Int, window: LaneWindow) -> (frames: Int, bytes: Int) {
        let start = Int(cursor - first)
        let limit = min(frames.count, window.windowFrames) - start
        var windowRoom: Int = window.windowBytes - inFlightBytes
        var topic: String? = topic
        var plan = (frames: 0, bytes: 0)
        while plan.frames < limit {
            let index: Int = start + plan.frames
            var size: Int = frames[index].byteCount
            windowRoom -= size
            if hasHadTopic, frames[index].changesTopic(from: topic) {
                topic = frames[index].topic
                size += frames[index].topicByteCount
            }
            guard windowRoom >= 0, plan.bytes + size <= room else { break }
            plan.bytes += size
            plan.frames += 1
        }
        return plan
    }

    /// Writes the next `count` frames.
    ///
    /// - Returns: one large content whose place was left empty, with the offset of that place.
    mutating func write(_ count: Int, to bytes: UnsafeMutableRawBufferPointer) -> LeftOut? {
        var leftOut: LeftOut?
        var offset = 0
        let start = Int(cursor - first)
        for index in start..<start + count {
            let frame: OutgoingFrame = frames[index]
            if hasHadTopic, frame.changesTopic(from: topic) {
                topic = frame.topic
                frame.writeTopic(to: bytes.bytes(offset...))
                offset += frame.topicByteCount
            }
            let lends: Bool = frame.count >= Self.lentBytes && leftOut == nil
            frame.write(number: first + UInt64(index), to: bytes.bytes(offset...), isWhole: !lends)
            offset += frame.byteCount
            if lends { leftOut = (frame.content, offset - Int(frame.count)) }
            inFlightBytes += frame.byteCount
        }
        cursor += UInt64(count)
        unwritten = max(unwritten, cursor)
        return leftOut
    }

    // MARK: The peer's progress

    /// Removes the frames up to `number`, which the peer has accepted.
    ///
    /// - Returns: whether one of them completes a message.
    mutating func acknowledge(through number: UInt64) throws(LaneFault) -> Bool {
        guard number >= first else { return false }
        // An earlier connection may have carried the frame.
        guard number < unwritten else { throw .acknowledgedUnsent(number) }
        guard frames[Int(number - first)].type != .piece else {
            throw .acknowledgedInPart(number)
        }
        var hadMessage = false
        while first <= number {
            let frame = frames.removeFirst()
            hadMessage = hadMessage || frame.type == .message
            if first < cursor { inFlightBytes -= frame.byteCount }
            count(frame, -1)
            first += 1
        }
        cursor = max(cursor, first)
        return hadMessage
    }

    /// Begins a connection to a peer that has received every frame up to `number`.
    mutating func resume(after number: UInt64) throws(LaneFault) {
        guard number < unwritten else { throw .acknowledgedUnsent(number) }
        cursor = max(number + 1, first)
        topic = nil
        inFlightBytes = frames.prefix(Int(cursor - first)).reduce(0) { $0 + $1.byteCount }
    }

    /// Puts void frames in the place of the acknowledged ones from `number` on, for a peer that has
    /// restarted and expects that number.
    mutating func rewind(to number: UInt64) {
        while first > number {
            frames.prepend(.void)
            count(.void, 1)
            first -= 1
        }
        cursor = first
        inFlightBytes = 0
    }

    // MARK: Withdrawing

    /// Replaces the frames for which `isObsolete` holds by void frames.
    mutating func void(where isObsolete: (OutgoingFrame) -> Bool) {
        for index in frames.indices where isObsolete(frames[index]) { void(at: index) }
    }

    /// The same among frames that were never written.
    mutating func void(_ numbers: ClosedRange<UInt64>, where isObsolete: (OutgoingFrame) -> Bool) {
        for number in numbers where isObsolete(frames[Int(number - first)]) {
            void(at: Int(number - first))
        }
    }

    private mutating func void(at index: Int) {
        let frame = frames[index]
        count(frame, -1)
        count(.void, 1)
        if index < Int(cursor - first) {
            inFlightBytes -= frame.byteCount - OutgoingFrame.void.byteCount
        }
        frames[index] = .void
    }

    /// Replaces the frames of a message by void frames, if none of them was ever written.
    ///
    /// - Parameter number: the number of the message's last frame.
    /// - Returns: `false` if the message may have been sent.
    mutating func withdraw(_ number: UInt64) -> Bool {
        guard number >= unwritten, number < next else { return false }
        let last = Int(number - first)
        guard frames[last].type == .message else { return false }
        var start = last
        while start > 0, frames[start - 1].type == .piece { start -= 1 }
        guard first + UInt64(start) >= unwritten else { return false }
        for index in start...last { void(at: index) }
        return true
    }

    func checkInvariants() {
        precondition(
            first <= cursor && cursor <= unwritten && cursor <= next,
            "first \(first), cursor \(cursor), unwritten \(unwritten), next \(next)"
        )
        func size(_ frames: some Sequence<OutgoingFrame>) -> Int {
            frames.reduce(0) { $0 + $1.byteCount }
        }
        precondition(bytes == size(frames), "\(bytes) bytes are counted of \(size(frames))")
        let sent = size(frames.prefix(Int(cursor - first)))
        precondition(inFlightBytes == sent, "\(inFlightBytes) in flight of \(sent)")
        let bodies = size(frames.lazy.filter { $0.type == .body })
        precondition(bodyBytes == bodies, "\(bodyBytes) bytes of bodies are counted of \(bodies)")
    }
}

/// A numbered frame to the peer (docs/internals/lane-protocol.md §6).
struct OutgoingFrame: Equatable, Sendable {
    /// Bytes of the type, the length and the number.
    static let headBytes = 12
    /// Bytes of the `exchange` and `flags` fields in the frames of a call.
    static let callFieldBytes = 9
    /// Keeps a number that is not needed any more.
    static let void = OutgoingFrame(piece: .void, of: [], at: 0..<0)

    var type: LaneFrameType
    /// The `flags` field of a call's frame.
    var flags: UInt8 = 0
    /// The place of the frame's content in `payload`, which other frames may share.
    var count: UInt32
    var start: Int
    /// The `exchange` field of a call's frame.
    var exchange: UInt64 = 0
    var payload: [UInt8]
    /// The topic of the message that this frame ends.
    var topic: String?

    init(piece type: LaneFrameType, of payload: [UInt8], at range: Range<Int>, topic: String? = nil)
    {
        (self.type, self.topic) = (type, topic)
        start = range.lowerBound
        count = UInt32(truncatingIfNeeded: range.count)
        self.payload = payload
    }

    /// A message that fits into one frame.
    init(message payload: [UInt8]) {
        self.init(piece: .message, of: payload, at: 0..<payload.count)
    }

    init(_ type: LaneFrameType, of call: LaneCallID, flags: UInt8 = 0, _ payload: [UInt8]) {
        self.init(piece: type, of: payload, at: 0..<payload.count)
        exchange = call.word
        self.flags = flags
    }

    /// The size of the whole frame, which counts against the peer's window.
    var byteCount: Int {
        Self.headBytes + (type.belongsToCall ? Self.callFieldBytes : 0) + Int(count)
    }

    var content: ArraySlice<UInt8> { payload[start..<start + Int(count)] }

    fileprivate mutating func unshare() {
        guard count < payload.count else { return }
        (payload, start) = (Array(content), 0)
    }

    /// Whether a topic frame must come before this frame, on a connection with this topic.
    func changesTopic(from present: String?) -> Bool { type == .message && topic != present }

    /// The size of the frame that announces `topic`.
    var topicByteCount: Int { 4 + (topic?.utf8.count ?? 0) }

    /// Writes the frame that announces `topic` to the first `topicByteCount` of `bytes`.
    func writeTopic(to bytes: UnsafeMutableRawBufferPointer) {
        let head = UInt32(LaneFrameType.topic.rawValue) << 24 | UInt32(topicByteCount - 4)
        bytes.storeBytes(of: head.bigEndian, as: UInt32.self)
        guard var name = topic else { return }
        name.withUTF8 { bytes.bytes(4...).copyMemory(from: UnsafeRawBufferPointer($0)) }
    }

    /// Writes the frame to the first `byteCount` of `bytes`; unless it `isWhole`, only its head.
    func write(number: UInt64, to bytes: UnsafeMutableRawBufferPointer, isWhole: Bool = true) {
        let head = UInt32(type.rawValue) << 24 | UInt32(truncatingIfNeeded: byteCount - 4)
        bytes.storeBytes(of: head.bigEndian, as: UInt32.self)
        bytes.storeBytes(of: number.bigEndian, toByteOffset: 4, as: UInt64.self)
        var offset = Self.headBytes
        if type.belongsToCall {
            bytes.storeBytes(of: exchange.bigEndian, toByteOffset: offset, as: UInt64.self)
            bytes[offset + 8] = flags
            offset += Self.callFieldBytes
        }
        guard count > 0, isWhole else { return }
        payload.withUnsafeBytes { payload in
            let range = start..<start + Int(count)
            bytes.bytes(offset...).copyMemory(from: payload.bytes(range))
        }
    }
}

/// The first byte of a frame (docs/internals/lane-protocol.md §6).
package enum LaneFrameType: UInt8, Hashable, Sendable {
    case acknowledgement = 0x01
    case credit = 0x02
    case ping = 0x03
    case pong = 0x04
    case close = 0x05

    /// A whole message, or its last piece.
    case message = 0x10
    /// A piece of a message; more pieces follow.
    case piece = 0x11
    case call = 0x12
    case reply = 0x13
    case body = 0x14
    case cancel = 0x15
    case stop = 0x16
    /// A frame without content, for a number that is not needed any more.
    case void = 0x1F

    /// Sets the topic of the following messages on its connection.
    case topic = 0x90

    /// Unknown types from here on are ignored; a lower unknown type ends the connection.
    static let firstOptional: UInt8 = 0x80

    var isNumbered: Bool { rawValue & 0xF0 == 0x10 }

    /// Whether frames of this type have the fields `exchange` and `flags`.
    var belongsToCall: Bool {
        switch self {
        case .call, .reply, .body, .cancel, .stop: true
        case .acknowledgement, .credit, .ping, .pong, .close, .message, .piece, .void, .topic: false
        }
    }
}

/// The `flags` field of a call's frame (docs/internals/lane-protocol.md §8).
enum LaneFlags {
    /// Says in a call or a reply that more of the body follows, and in a body that it ends here.
    static let stream: UInt8 = 1
}
