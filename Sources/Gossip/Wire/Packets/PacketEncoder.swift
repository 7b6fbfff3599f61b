// SPDX-License-Identifier: Apache-2.0

/// Encodes a message or compound as a datagram, with compression, checksum, encryption and label
/// (protocol §5).
///
/// A node encodes each datagram with it.
package struct PacketEncoder: Sendable {
    private let label: [UInt8]
    private let labelHeader: [UInt8]
    private let cipher: (any EnvelopeCipher)?
    private let compresses: Bool

    /// - Parameters:
    ///   - label: at most 255 bytes; empty for none.
    ///   - compression: whether to compress packets that become shorter by it.
    ///   - encryption: `nil` if the node has no keys.
    package init(
        label: [UInt8] = [],
        compression: Bool = true,
        encryption: Encryption? = nil
    ) {
        self.label = label
        cipher = encryption?.sealer
        labelHeader = LabelHeader.encoded(label)
        compresses = compression
    }

    /// The number of bytes that label and encryption add at most (protocol §5.7).
    package var overhead: Int { labelHeader.count + (cipher?.overhead ?? 0) }

    /// Returns the datagram.
    ///
    /// `checksum` must be `false` unless the receiver's PMax is 5 or more.
    package func encode(_ payload: [UInt8], checksum: Bool) -> [UInt8] {
        let plaintext = plaintext(payload, checksum: checksum)
        let sealed = cipher?.seal(plaintext, associatedData: label) ?? plaintext
        return labelHeader.isEmpty ? sealed : labelHeader + sealed
    }

    /// The payload with the layers inside the envelope.
    func plaintext(_ payload: [UInt8], checksum: Bool) -> [UInt8] {
        let content = compresses ? CompressedMessage.ifShorter(payload) ?? payload : payload
        return checksum ? Checksum.prepended(to: content) : content
    }
}

/// Several messages in one packet: `7 | count(1) | lengths(2 each) | messages` (protocol §5.5).
package enum Compound {
    /// The type byte and the count.
    package static let headerBytes = 2
    /// The length of a part in the table.
    package static let partOverheadBytes = 2
    /// The most parts to send: memberlist before 0.2.4 misreads 128 and more.
    package static let maximumParts = 127

    /// Returns the compound; an empty message is not allowed, because older peers crash on it.
    package static func encode(_ messages: [[UInt8]]) -> [UInt8] {
        precondition(!messages.isEmpty, "a compound of nothing")
        precondition(messages.count <= maximumParts, "a compound of \(messages.count) parts")
        var bytes: [UInt8] = []
        let total = messages.reduce(0) { $0 + $1.count }
        bytes.reserveCapacity(headerBytes + partOverheadBytes * messages.count + total)
        bytes.append(MessageType.compound.rawValue)
        bytes.append(UInt8(messages.count))
        for message in messages {
            precondition(!message.isEmpty, "a compound with an empty part")
            precondition(message.count <= 0xFFFF, "a part of \(message.count) bytes")
            bytes.append(UInt8(message.count >> 8))
            bytes.append(UInt8(message.count & 0xFF))
        }
        for message in messages { bytes.append(contentsOf: message) }
        return bytes
    }

    /// Calls `body` with the type of a message, and, for a compound, with the type of each part.
    package static func forEachType(in payload: [UInt8], _ body: (MessageType) -> Void) {
        guard let first = payload.first.flatMap(MessageType.init(rawValue:)) else { return }
        body(first)
        guard first == .compound else { return }
        payload.withUnsafeBytes { bytes in
            let rest = UnsafeRawBufferPointer(rebasing: bytes[1...])
            for range in read(rest)?.ranges ?? [] where !range.isEmpty {
                if let type = MessageType(rawValue: rest[range.lowerBound]) { body(type) }
            }
        }
    }

    /// The parts of a received compound.
    struct Parts: Equatable {
        /// The ranges in the body; parts may be empty.
        var ranges: [Range<Int>] = []
        /// The number of parts that are missing at the end.
        var lost = 0
    }

    /// Finds the parts in the bytes after the type; `nil`: the table of lengths is incomplete.
    static func read(_ body: UnsafeRawBufferPointer) -> Parts? {
        guard let first = body.first else { return nil }
        let count = Int(first)
        var start = 1 + partOverheadBytes * count
        guard body.count >= start else { return nil }
        var parts = Parts()
        parts.ranges.reserveCapacity(count)
        for index in 0..<count {
            let entry = 1 + partOverheadBytes * index
            let end = start + (Int(body[entry]) << 8 | Int(body[entry + 1]))
            guard end <= body.count else {
                parts.lost = count - index
                break
            }
            parts.ranges.append(start..<end)
            start = end
        }
        return parts
    }
}

/// CRC-32/IEEE, the checksum of zip and PNG (protocol §5.3).
package enum Checksum {
    /// The type byte and the sum.
    package static let headerBytes = 5

    /// The checksum of `bytes`.
    package static func of(_ bytes: UnsafeRawBufferPointer) -> UInt32 {
        table.withUnsafeBufferPointer { table in
            var sum: UInt32 = .max
            var offset = 0
            while bytes.count - offset >= 8 {
                let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                sum = advanced(UInt64(littleEndian: word) ^ UInt64(sum), table)
                offset += 8
            }
            while offset < bytes.count {
                sum = sum >> 8 ^ table[Int(UInt8(truncatingIfNeeded: sum) ^ bytes[offset])]
                offset += 1
            }
            return ~sum
        }
    }

    /// The sum after eight more bytes; each is looked up in the row for its distance from the last.
    private static func advanced(
        _ word: UInt64,
        _ table: UnsafeBufferPointer<UInt32>
    ) -> UInt32 {
        var sum: UInt32 = 0
        var word = word
        var row = 7 * 256
        while row >= 0 {
            sum ^= table[row + Int(UInt8(truncatingIfNeeded: word))]
            word >>= 8
            row -= 256
        }
        return sum
    }

    package static func of(_ bytes: [UInt8]) -> UInt32 {
        bytes.withUnsafeBytes { of($0) }
    }

    /// The message after its checksum: `12 | sum(4) | message`.
    static func prepended(to message: [UInt8]) -> [UInt8] {
        let sum = of(message)
        var packet: [UInt8] = []
        packet.reserveCapacity(headerBytes + message.count)
        packet.append(MessageType.checksum.rawValue)
        for shift in [24, 16, 8, 0] as [UInt32] {
            packet.append(UInt8(truncatingIfNeeded: sum >> shift))
        }
        packet.append(contentsOf: message)
        return packet
    }

    /// Eight rows of 256: the sums of each byte that is followed by 0 to 7 zero bytes.
    private static let table: [UInt32] = {
        var table: [UInt32] = (0..<256).map { byte in
            var sum = UInt32(byte)
            for _ in 0..<8 { sum = sum & 1 == 0 ? sum >> 1 : sum >> 1 ^ 0xEDB8_8320 }
            return sum
        }
        for index in 256..<8 * 256 {
            let sum = table[index - 256]
            table.append(sum >> 8 ^ table[Int(sum & 0xFF)])
        }
        return table
    }()
}

/// Another message, compressed (protocol §4, type 9).
struct CompressedMessage: Hashable {
    /// 0 is LZW; only Grafana's fork of memberlist has another.
    var algorithm: UInt8
    var buffer: [UInt8]
}

extension CompressedMessage: WireStructure {
    static let zero = CompressedMessage(algorithm: 0, buffer: [])

    static var declaration: [FieldKey] { [.algorithm, .buffer] }

    mutating func read(
        _ field: FieldKey,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case .algorithm: algorithm = try reader.unsigned()
        case .buffer: buffer = try reader.bytes()
        default: try reader.skip()
        }
    }

    func write(to writer: inout MessagePackWriter) {
        writer.map(2)
        writer.field(.algorithm, algorithm)
        writer.field(.buffer, buffer)
    }
}

extension CompressedMessage {
    private static let lzw: UInt8 = 0
    /// The length of the shortest message that can become shorter, which is one byte repeated.
    private static let leastBytes = 25

    /// The compress message around `message`.
    static func around(_ message: [UInt8]) -> [UInt8] {
        CompressedMessage(algorithm: lzw, buffer: LZWEncoder.encode(message))
            .encoded(as: .compress)
    }

    /// The compress message around `message`; `nil` unless it is shorter (protocol §5.4).
    static func ifShorter(_ message: [UInt8]) -> [UInt8]? {
        guard message.count >= leastBytes else { return nil }
        let compressed = around(message)
        return compressed.count < message.count ? compressed : nil
    }

    /// Returns the message inside; throws if it has more than `limit` bytes.
    func decompressed(limit: Int) throws(DecompressionError) -> [UInt8] {
        guard algorithm == Self.lzw else { throw .unknownAlgorithm(algorithm) }
        return try LZWDecoder.decode(buffer, limit: limit)
    }
}
