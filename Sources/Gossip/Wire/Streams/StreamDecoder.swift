// SPDX-License-Identifier: Apache-2.0

/// Decodes the one frame that the peer sends on a stream, from pieces of any size (protocol §6).
///
/// Announced lengths are checked against ``StreamLimits`` before the bytes arrive. Memory only
/// grows with bytes that have arrived, and decompression is bounded.
///
/// Each stream of a node has one.
package struct StreamDecoder {
    /// This node's end of the stream.
    package enum Side: Sendable {
        /// Reads a request, which follows a label header.
        case acceptor
        /// Reads an answer, which has no label header.
        case dialer
    }

    /// The layer of the frame that is read, from the outside in.
    private enum Stage {
        /// Can go to: `wrapper`, `closed`.
        case label
        /// The type byte, which may be that of another layer.
        ///
        /// Can go to: `sealed`, `compressed`, `content`, `closed`.
        case wrapper
        /// An encrypted frame. Can go to: `closed`.
        case sealed
        /// A compress object. Can go to: `closed`.
        case compressed
        /// A frame without other layers. Can go to: `closed`.
        case content
        /// The frame is complete, or there was an error; further bytes are ignored.
        case closed
    }

    /// A stream that ends after this many bytes, or fewer, has cost nothing.
    private static let foreignBytes = 256
    /// The number of decoded bytes from which on the buffer is compacted.
    private static let slack = 64 << 10

    private let labels: LabelPolicy
    private let encryption: Encryption?
    private let limits: StreamLimits
    private var stage: Stage
    private var buffer: [UInt8] = []
    /// The start of the bytes in `buffer` that are not decoded yet.
    private var offset = 0
    private var received = 0
    private var scanner = ObjectScanner()
    private var assembler: FrameAssembler
    /// Whether the stream has failed by its first bytes, before anything was decoded.
    ///
    /// Health checks, and programs that speak another protocol, open such streams.
    package private(set) var isForeign = false
    /// Whether more bytes followed a lane's opening before the answer.
    package private(set) var hasEarlyBytes = false

    /// - Parameters:
    ///   - side: this node's end of the stream.
    ///   - label: at most 255 bytes; empty for none. Encrypted answers are bound to it too.
    ///   - encryption: `nil` if the node has no keys; an encrypted frame is an error then.
    ///   - skipInboundLabelCheck: whether an outer layer has already removed the label header.
    ///   - limits: the limits for lengths and counts.
    package init(
        side: Side,
        label: [UInt8] = [],
        encryption: Encryption? = nil,
        skipInboundLabelCheck: Bool = false,
        limits: StreamLimits = StreamLimits()
    ) {
        labels = LabelPolicy(label: label, skipsInboundCheck: skipInboundLabelCheck)
        self.encryption = encryption
        self.limits = limits
        stage = side == .acceptor ? .label : .wrapper
        assembler = FrameAssembler(side: side, limits: limits)
    }

    /// Whether no byte has been received.
    package var isEmpty: Bool { received == 0 }

    /// Whether the received bytes are the beginning of a push/pull.
    package var isReadingPushPull: Bool { stage != .closed && assembler.isReadingPushPull }

    /// Returns the frame if these bytes complete it; `nil`: more bytes are needed.
    ///
    /// Bytes after the frame, or after an error, are ignored.
    package mutating func receive(
        _ bytes: UnsafeRawBufferPointer
    ) throws(StreamError) -> StreamFrame? {
        guard stage != .closed else { return nil }
        received += bytes.count
        buffer.append(contentsOf: bytes)
        do {
            let frame = try advance()
            if case .lane(let content)? = frame { hasEarlyBytes = isFollowed(content) }
            if frame != nil { close() } else { compact() }
            return frame
        } catch {
            isForeign = isAtFirstBytes(error)
            close()
            throw error
        }
    }

    package mutating func receive(_ bytes: [UInt8]) throws(StreamError) -> StreamFrame? {
        try bytes.span.bytes.withUnsafeBytes { (bytes) throws(StreamError) in try receive(bytes) }
    }

    /// Handles the end of the stream, which is an error within a frame, but not before its first
    /// byte.
    package mutating func receiveEnd() throws(StreamError) {
        guard stage != .closed else { return }
        close()
        isForeign = received <= Self.foreignBytes
        guard received == 0 else { throw .ended(afterBytes: received) }
    }

    private func isAtFirstBytes(_ error: StreamError) -> Bool {
        switch stage {
        case .label, .wrapper: true
        case .content: if case .unknownType = error { true } else { false }
        case .sealed, .compressed, .closed: false
        }
    }

    private mutating func advance() throws(StreamError) -> StreamFrame? {
        if stage == .label, try !readLabel() { return nil }
        if stage == .wrapper, try !readWrapper() { return nil }
        return switch stage {
        case .sealed: try readSealed()
        case .compressed: try readCompressed()
        case .content: try assembler.advance(over: buffer, from: &offset)
        case .label, .wrapper, .closed: nil
        }
    }

    /// Checks the label; returns `false` if it is incomplete.
    private mutating func readLabel() throws(StreamError) -> Bool {
        let labels = labels
        let reading = buffer.withUnsafeBytes { LabelHeader.read($0) }
        switch reading {
        case .incomplete: return false
        case .malformed: throw .labelMalformed
        case .absent: guard labels.admits([]) else { throw .labelMismatch }
        case .present(let range):
            guard labels.admits(buffer[range]) else { throw .labelMismatch }
            offset = range.upperBound
        }
        stage = .wrapper
        return true
    }

    private mutating func readWrapper() throws(StreamError) -> Bool {
        guard offset < buffer.count else { return false }
        let type = MessageType(rawValue: buffer[offset])
        if type == .encrypt {
            guard encryption != nil else { throw .encrypted }
            stage = .sealed
            return true
        }
        guard encryption?.verifyIncoming != true else { throw .unencrypted }
        if type == .compress {
            offset += 1
            stage = .compressed
        } else {
            stage = .content
        }
        return true
    }

    /// Waits for the whole envelope, then decodes its content.
    private mutating func readSealed() throws(StreamError) -> StreamFrame? {
        guard let plaintext = try openedEnvelope() else { return nil }
        guard let first = plaintext.first else { throw .emptyEnvelope }
        guard first == MessageType.compress.rawValue else {
            return try frame(in: plaintext, of: .encrypt)
        }
        // The plaintext replaces the envelope.
        buffer = plaintext
        offset = 1
        guard let frame = try readCompressed() else {
            throw .malformed(.compress, .truncated(at: plaintext.count))
        }
        return frame
    }

    private func openedEnvelope() throws(StreamError) -> [UInt8]? {
        guard let encryption else { throw .encrypted }
        let offset = offset
        let limits = limits
        let label = labels.label
        return try buffer.span.bytes.withUnsafeBytes { (bytes) throws(StreamError) -> [UInt8]? in
            let rest = UnsafeRawBufferPointer(rebasing: bytes[offset...])
            guard rest.count >= SealedFrame.headerBytes else { return nil }
            let length = SealedFrame.announcedLength(rest)
            guard length <= limits.envelopeBytes else {
                let limit = limits.envelopeBytes
                throw .lengthRefused(.envelope, announced: length, limit: limit)
            }
            let end = SealedFrame.headerBytes + length
            guard rest.count >= end else { return nil }
            let header = [UInt8](rest[..<SealedFrame.headerBytes])
            let envelope = UnsafeRawBufferPointer(rebasing: rest[header.count..<end])
            do throws(EnvelopeError) {
                return try encryption.cipher.open(envelope, associatedData: header + label)
            } catch {
                throw .encryption(error)
            }
        }
    }

    /// Waits for the whole compress object, then decodes its content.
    private mutating func readCompressed() throws(StreamError) -> StreamFrame? {
        guard let message = try compressedMessage() else { return nil }
        let content: [UInt8]
        do {
            content = try decompressed(message)
        } catch {
            throw .decompression(error)
        }
        guard !content.isEmpty else { throw .emptyFrame }
        return try frame(in: content, of: .compress)
    }

    private func decompressed(
        _ message: CompressedMessage
    ) throws(DecompressionError) -> [UInt8] {
        if limits.acceptsSnappy, message.algorithm == Snappy.algorithm {
            return try Snappy.decode(message.buffer, limit: limits.frameBytes)
        }
        let byRatio = WireLimits.streamDecompressionRatio * message.buffer.count
        do {
            return try message.decompressed(limit: min(limits.frameBytes, byRatio))
        } catch {
            guard byRatio < limits.frameBytes, case .tooLarge = error else { throw error }
            throw .ratioExceeded(limit: WireLimits.streamDecompressionRatio)
        }
    }

    /// Decodes the frame that was inside another layer.
    private mutating func frame(
        in content: [UInt8],
        of wrapper: MessageType
    ) throws(StreamError) -> StreamFrame {
        var position = 0
        guard let frame = try assembler.advance(over: content, from: &position) else {
            throw .malformed(wrapper, .truncated(at: content.count))
        }
        return frame
    }

    private mutating func compressedMessage() throws(StreamError) -> CompressedMessage? {
        do {
            let limit = limits.compressedBytes
            let start = offset
            var scan = scanner
            defer { scanner = scan }
            return try buffer.span.bytes.withUnsafeBytes { (bytes) throws(DecodeError) in
                let rest = UnsafeRawBufferPointer(rebasing: bytes[start...])
                guard let length = try scan.advance(over: rest, limit: limit) else { return nil }
                var reader = MessagePackReader(UnsafeRawBufferPointer(rebasing: rest[..<length]))
                return try reader.structure()
            }
        } catch {
            throw .decompression(.malformed(error))
        }
    }

    /// Drops decoded bytes if they are at least half of the buffer.
    private mutating func compact() {
        guard offset >= Self.slack, offset >= buffer.count / 2 else { return }
        buffer.removeFirst(offset)
        offset = 0
    }

    private func isFollowed(_ opening: [UInt8]) -> Bool {
        let rest = buffer[offset...]
        guard stage == .sealed else { return rest.count > opening.count }
        let length = rest.withUnsafeBytes { SealedFrame.announcedLength($0) }
        return rest.count > SealedFrame.headerBytes + length
    }

    private mutating func close() {
        stage = .closed
        buffer = []
        offset = 0
    }
}

/// Why a stream could not be decoded; always the peer's fault (protocol §6).
package enum StreamError: Error, Hashable, Sendable {
    case labelMalformed
    /// The label differs, is missing, or is not expected.
    case labelMismatch
    /// The frame is encrypted, and this node has no keys.
    case encrypted
    /// The frame is not encrypted, and unencrypted frames are refused.
    case unencrypted
    case encryption(EnvelopeError)
    /// The envelope is empty.
    case emptyEnvelope
    case decompression(DecompressionError)
    /// The compress object is empty.
    case emptyFrame
    /// The type does not exist, or is not allowed from this side of a stream.
    case unknownType(UInt8)
    case malformed(MessageType, DecodeError)
    /// A length or count is negative or above its limit.
    case lengthRefused(Length, announced: Int, limit: Int)
    /// The stream ended within a frame.
    case ended(afterBytes: Int)

    /// A length or count in a header.
    package enum Length: Hashable, Sendable {
        case members, userState, userMessage, envelope, laneOpening

        fileprivate var noun: String {
            switch self {
            case .members: "members"
            case .userState: "bytes of application state"
            case .userMessage: "bytes of user message"
            case .envelope: "encrypted bytes"
            case .laneOpening: "bytes of a lane's opening"
            }
        }
    }

    /// Whether an acceptor reports the error in an err frame before it closes (protocol §6.1).
    package var deservesReply: Bool {
        switch self {
        case .encrypted, .unencrypted, .encryption, .emptyEnvelope, .decompression, .emptyFrame,
            .lengthRefused(.envelope, _, _):
            true
        case .labelMalformed, .labelMismatch, .unknownType, .malformed, .lengthRefused, .ended:
            false
        }
    }

    /// The name of the error's counter; it never changes.
    package var reason: String {
        switch self {
        case .labelMalformed: "label-malformed"
        case .labelMismatch: "label-mismatch"
        case .encrypted: "encrypted"
        case .unencrypted: "unencrypted"
        case .encryption(let error): error.reason
        case .emptyEnvelope: "empty-envelope"
        case .decompression(.ratioExceeded): "decompression-ratio"
        case .decompression: "decompression"
        case .emptyFrame: "empty-frame"
        case .unknownType: "unknown-type"
        case .malformed: "malformed"
        case .lengthRefused: "length-refused"
        case .ended: "ended-early"
        }
    }
}

extension StreamError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .labelMalformed: "the label header is malformed"
        case .labelMismatch: "the label is not ours"
        case .encrypted: "the stream is encrypted and encryption is not configured"
        case .unencrypted: "the stream is not encrypted and encryption is required"
        case .encryption(let error): "\(error)"
        case .emptyEnvelope: "the encrypted frame is empty"
        case .decompression(let error): "\(error)"
        case .emptyFrame: "the compressed frame is empty"
        case .unknownType(let type): "type \(type) is unknown here"
        case .malformed(let type, let error): "malformed \(type) frame: \(error)"
        case .lengthRefused(let length, let announced, let limit):
            "\(announced) \(length.noun) announced, and the limit is \(limit)"
        case .ended(let count): "the stream ended after \(count) bytes, within a frame"
        }
    }
}
