// SPDX-License-Identifier: Apache-2.0

/// Decodes a frame without its layers while its bytes arrive.
struct FrameAssembler {
    /// The part of the frame that comes next.
    private enum Stage {
        /// Can go to: `object`, `userHeader`, `pushPullHeader`, `laneLength`.
        case type
        /// The whole body of a ping, an ack or an err frame.
        case object(MessageType)
        /// Can go to: `userBytes`.
        case userHeader
        case userBytes(Int)
        /// Can go to: `states`.
        case pushPullHeader
        /// Can go to: `states` while members are left, then `userState`.
        case states(left: Int)
        case userState
        /// Can go to: `laneContent`.
        case laneLength
        case laneContent(Int)
    }

    private enum Step {
        case needsMore
        /// This number of bytes was read.
        case read(Int)
        case complete(StreamFrame)
    }

    private let side: StreamDecoder.Side
    private let limits: StreamLimits
    private var stage = Stage.type
    private var scanner = ObjectScanner()
    /// The number of bytes of the frame that were read.
    private var bytesRead = 0
    private var header = PushPullHeader.zero
    private var nodes: [PushNodeState] = []

    init(side: StreamDecoder.Side, limits: StreamLimits) {
        self.side = side
        self.limits = limits
    }

    /// Whether the type byte was read and is that of a push/pull.
    var isReadingPushPull: Bool {
        switch stage {
        case .pushPullHeader, .states, .userState: true
        case .type, .object, .userHeader, .userBytes, .laneLength, .laneContent: false
        }
    }

    /// Reads from `offset` on, and moves `offset`; returns `nil` if more bytes are needed.
    ///
    /// `bytes` must hold everything that has not been read yet.
    mutating func advance(
        over bytes: [UInt8],
        from offset: inout Int
    ) throws(StreamError) -> StreamFrame? {
        try bytes.span.bytes.withUnsafeBytes { (bytes) throws(StreamError) in
            while true {
                switch try step(UnsafeRawBufferPointer(rebasing: bytes[offset...])) {
                case .needsMore: return nil
                case .read(let count):
                    bytesRead += count
                    offset += count
                case .complete(let frame): return frame
                }
            }
        }
    }

    private mutating func step(_ bytes: UnsafeRawBufferPointer) throws(StreamError) -> Step {
        switch stage {
        case .type: try readType(bytes)
        case .object(let type): try object(bytes, of: type)
        case .userHeader: try userHeader(bytes)
        case .userBytes(let count):
            bytes.count < count ? .needsMore : .complete(.user([UInt8](bytes[..<count])))
        case .pushPullHeader: try pushPullHeader(bytes)
        case .states(let left): try state(bytes, left: left)
        case .userState: userState(bytes)
        case .laneLength: try laneLength(bytes)
        case .laneContent(let count):
            bytes.count < count ? .needsMore : .complete(.lane([UInt8](bytes[..<count])))
        }
    }

    private mutating func readType(_ bytes: UnsafeRawBufferPointer) throws(StreamError) -> Step {
        guard let first = bytes.first else { return .needsMore }
        guard first != LaneOpening.type else {
            stage = .laneLength
            return .read(1)
        }
        stage =
            switch (MessageType(rawValue: first), side) {
            case (.pushPull, _): .pushPullHeader
            case (.user, .acceptor): .userHeader
            case (.ping, .acceptor): .object(.ping)
            case (.ack, .dialer): .object(.ack)
            case (.error, .dialer): .object(.error)
            default: throw .unknownType(first)
            }
        return .read(1)
    }

    private mutating func object(
        _ bytes: UnsafeRawBufferPointer,
        of type: MessageType
    ) throws(StreamError) -> Step {
        switch type {
        case .ping:
            guard let (ping, _) = try body(bytes, Ping.self, of: type) else { return .needsMore }
            return .complete(.ping(ping))
        case .ack:
            guard let (ack, _) = try body(bytes, Ack.self, of: type) else { return .needsMore }
            return .complete(.ack(ack))
        default:
            guard let (error, _) = try body(bytes, ErrorText.self, of: type) else {
                return .needsMore
            }
            return .complete(.error(error.text))
        }
    }

    private mutating func userHeader(_ bytes: UnsafeRawBufferPointer) throws(StreamError) -> Step {
        guard let (header, length) = try body(bytes, UserMessageHeader.self, of: .user) else {
            return .needsMore
        }
        try check(header.length, of: .userMessage, limit: limits.userMessageBytes)
        stage = .userBytes(header.length)
        return .read(length)
    }

    private mutating func pushPullHeader(
        _ bytes: UnsafeRawBufferPointer
    ) throws(StreamError) -> Step {
        guard let (header, length) = try body(bytes, PushPullHeader.self, of: .pushPull) else {
            return .needsMore
        }
        try check(header.nodes, of: .members, limit: limits.members)
        try check(header.userStateLength, of: .userState, limit: limits.userStateBytes)
        self.header = header
        stage = .states(left: header.nodes)
        return .read(length)
    }

    private mutating func state(
        _ bytes: UnsafeRawBufferPointer,
        left: Int
    ) throws(StreamError) -> Step {
        guard left > 0 else {
            stage = .userState
            return .read(0)
        }
        guard let (node, length) = try body(bytes, PushNodeState.self, of: .pushPull) else {
            return .needsMore
        }
        nodes.append(node)
        stage = .states(left: left - 1)
        return .read(length)
    }

    private func userState(_ bytes: UnsafeRawBufferPointer) -> Step {
        guard bytes.count >= header.userStateLength else { return .needsMore }
        let userState = [UInt8](bytes[..<header.userStateLength])
        return .complete(
            .pushPull(PushPull(join: header.join, nodes: nodes, userState: userState))
        )
    }

    private mutating func laneLength(_ bytes: UnsafeRawBufferPointer) throws(StreamError) -> Step {
        guard bytes.count >= 2 else { return .needsMore }
        let count = Int(bytes[0]) << 8 | Int(bytes[1])
        try check(count, of: .laneOpening, limit: LaneOpening.contentBytes)
        stage = .laneContent(count)
        return .read(2)
    }

    private func check(
        _ announced: Int,
        of length: StreamError.Length,
        limit: Int
    ) throws(StreamError) {
        guard announced >= 0, announced <= limit else {
            throw .lengthRefused(length, announced: announced, limit: limit)
        }
    }

    /// Decodes an object and returns it with its length; `nil`: more bytes are needed.
    private mutating func body<Body: WireStructure>(
        _ bytes: UnsafeRawBufferPointer,
        _: Body.Type,
        of type: MessageType
    ) throws(StreamError) -> (Body, Int)? {
        do {
            let limit = objectLimit
            guard let length = try scanner.advance(over: bytes, limit: limit) else { return nil }
            scanner = ObjectScanner()
            var reader = MessagePackReader(UnsafeRawBufferPointer(rebasing: bytes[..<length]))
            return (try reader.structure(), length)
        } catch {
            throw .malformed(type, error)
        }
    }

    /// The limit for the next object in bytes: the rest of the frame for a member, whose metadata
    /// may be long.
    private var objectLimit: Int {
        switch stage {
        case .states: limits.frameBytes - bytesRead
        case .object(.error): limits.errorTextBytes + 16
        default: limits.headerBytes
        }
    }
}

/// An encrypted frame on a stream: `10 | length(4) | envelope` (protocol §6.1).
enum SealedFrame {
    /// The type byte and the length.
    static let headerBytes = 5

    /// The frame around `plaintext`; the envelope is bound to the frame's header and the label.
    static func around(
        _ plaintext: [UInt8],
        label: [UInt8],
        by cipher: any EnvelopeCipher
    ) -> [UInt8] {
        var frame: [UInt8] = [MessageType.encrypt.rawValue]
        let length = cipher.sealedLength(plaintext.count)
        for shift in [24, 16, 8, 0] { frame.append(UInt8(truncatingIfNeeded: length >> shift)) }
        frame += cipher.seal(plaintext, associatedData: frame + label)
        return frame
    }

    /// The length of the envelope, from the header at the start of `bytes`.
    static func announcedLength(_ bytes: UnsafeRawBufferPointer) -> Int {
        Int(UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: 1, as: UInt32.self)))
    }
}
