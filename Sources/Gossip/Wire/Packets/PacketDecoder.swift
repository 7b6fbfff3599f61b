// SPDX-License-Identifier: Apache-2.0

/// Decodes a datagram with its layers: label, encryption, checksum, compression and compound
/// (protocol §5.6).
///
/// ``WireLimits`` bounds the depth, the number of parts and the number of decompressed bytes.
///
/// A node decodes each datagram with it.
package struct PacketDecoder: Sendable {
    private let labels: LabelPolicy
    private let encryption: Encryption?

    /// - Parameters:
    ///   - label: at most 255 bytes; empty for none.
    ///   - encryption: `nil` if the node has no keys.
    ///   - skipInboundLabelCheck: whether an outer layer has already removed the label header.
    package init(
        label: [UInt8] = [],
        encryption: Encryption? = nil,
        skipInboundLabelCheck: Bool = false
    ) {
        self.encryption = encryption
        labels = LabelPolicy(label: label, skipsInboundCheck: skipInboundLabelCheck)
    }

    /// Returns the messages, and why others were dropped; an empty datagram has neither.
    package func decode(_ datagram: UnsafeRawBufferPointer) -> DecodedPacket {
        guard !datagram.isEmpty else { return DecodedPacket() }
        do {
            let sealed = try unlabelled(datagram)
            guard let encryption else { return decode(plaintext: sealed) }
            return try decode(sealed, with: encryption)
        } catch {
            return DecodedPacket(drops: [error])
        }
    }

    package func decode(_ datagram: [UInt8]) -> DecodedPacket {
        datagram.withUnsafeBytes { decode($0) }
    }

    /// Opens the envelope; without `verifyIncoming`, a packet that cannot be opened counts as
    /// unencrypted (protocol §5.2).
    private func decode(
        _ sealed: UnsafeRawBufferPointer,
        with encryption: Encryption
    ) throws(PacketDrop) -> DecodedPacket {
        do {
            let opened = try encryption.cipher.open(sealed, associatedData: labels.label)
            return opened.withUnsafeBytes { decode(plaintext: $0) }
        } catch {
            guard !encryption.verifyIncoming else { throw .encryption(error) }
            return decode(plaintext: sealed)
        }
    }

    /// Checks the label, and returns the bytes after its header.
    func unlabelled(
        _ datagram: UnsafeRawBufferPointer
    ) throws(PacketDrop) -> UnsafeRawBufferPointer {
        let reading = datagram.isEmpty ? .absent : LabelHeader.read(datagram)
        switch reading {
        case .absent:
            guard labels.admits([]) else { throw .labelMismatch }
            return datagram
        case .present(let range):
            guard labels.admits(datagram[range]) else { throw .labelMismatch }
            return UnsafeRawBufferPointer(rebasing: datagram[range.upperBound...])
        case .malformed, .incomplete:
            throw .labelMalformed
        }
    }

    /// Decodes a datagram without label and encryption.
    private func decode(plaintext: UnsafeRawBufferPointer) -> DecodedPacket {
        var unpacking = Unpacking(packetBytes: plaintext.count)
        do {
            unpacking.decode(try checked(plaintext), depth: 0)
        } catch {
            unpacking.packet.drops.append(error)
        }
        return unpacking.packet
    }

    /// Verifies the checksum, if there is one, and returns the bytes after it (protocol §5.3).
    private func checked(
        _ plaintext: UnsafeRawBufferPointer
    ) throws(PacketDrop) -> UnsafeRawBufferPointer {
        guard plaintext.first == MessageType.checksum.rawValue else { return plaintext }
        guard plaintext.count >= Checksum.headerBytes else {
            throw .unknownType(MessageType.checksum.rawValue)
        }
        let announced = UInt32(
            bigEndian: plaintext.loadUnaligned(fromByteOffset: 1, as: UInt32.self)
        )
        let message = UnsafeRawBufferPointer(rebasing: plaintext[Checksum.headerBytes...])
        guard Checksum.of(message) == announced else { throw .checksumMismatch }
        return message
    }
}

/// The content of a datagram.
package struct DecodedPacket: Equatable, Sendable {
    package var messages: [Message]
    /// The errors in other parts of the datagram.
    package var drops: [PacketDrop]
    /// Whether the messages came in a compound; `==` ignores that.
    package internal(set) var isCompound = false

    package init(messages: [Message] = [], drops: [PacketDrop] = []) {
        self.messages = messages
        self.drops = drops
    }

    package static func == (a: Self, b: Self) -> Bool {
        a.messages == b.messages && a.drops == b.drops
    }
}

/// Why a packet, or one part of it, was dropped; always the peer's fault (protocol §5).
package enum PacketDrop: Error, Hashable, Sendable {
    case labelMalformed
    /// The label differs, is missing, or is not expected.
    case labelMismatch
    /// The packet could not be opened, and unencrypted packets are refused.
    case encryption(EnvelopeError)
    case checksumMismatch
    /// The type does not exist, or is not allowed at this place.
    case unknownType(UInt8)
    case malformed(MessageType, DecodeError)
    case decompression(DecompressionError)
    case nestedTooDeep
    /// The compound ends within its table of lengths.
    case compoundWithoutTable
    /// The compound ends before its last parts; the others were decoded.
    case truncatedCompound(lost: Int)
    case emptyPart
    /// The packet has more parts than allowed; the first ones were decoded.
    case tooManyParts(limit: Int)

    /// The name of the error's counter; it never changes.
    package var reason: String {
        switch self {
        case .labelMalformed: "label-malformed"
        case .labelMismatch: "label-mismatch"
        case .encryption(let error): error.reason
        case .checksumMismatch: "checksum-mismatch"
        case .unknownType: "unknown-type"
        case .malformed: "malformed"
        case .decompression(.ratioExceeded): "decompression-ratio"
        case .decompression: "decompression"
        case .nestedTooDeep: "nested-too-deep"
        case .compoundWithoutTable: "compound-without-table"
        case .truncatedCompound: "truncated-compound"
        case .emptyPart: "empty-part"
        case .tooManyParts: "too-many-parts"
        }
    }
}

extension PacketDrop: CustomStringConvertible {
    package var description: String {
        switch self {
        case .labelMalformed: "the label header is malformed"
        case .labelMismatch: "the label is not ours"
        case .encryption(let error): "\(error)"
        case .checksumMismatch: "the checksum does not match"
        case .unknownType(let type): "type \(type) is unknown here"
        case .malformed(let type, let error): "malformed \(type) message: \(error)"
        case .decompression(let error): "\(error)"
        case .nestedTooDeep: "messages nest deeper than \(WireLimits.packetDepth) levels"
        case .compoundWithoutTable: "a compound ends within its table of lengths"
        case .truncatedCompound(let lost): "a compound is too short for its last \(lost) parts"
        case .emptyPart: "a message is empty"
        case .tooManyParts(let limit): "a packet has more than \(limit) parts"
        }
    }
}

/// Decodes the compress and compound layers of one packet within the limits for a packet.
struct Unpacking {
    var packet = DecodedPacket()
    private var decompressedBytesLeft: Int
    /// Whether the packet's size bounds the decompressed bytes, and not the absolute limit.
    private let isBoundByRatio: Bool
    /// One more than allowed, to notice that there are more.
    private var partsLeft = WireLimits.packetParts + 1

    /// - Parameter packetBytes: the size without label and encryption.
    init(packetBytes: Int) {
        let byRatio = WireLimits.packetDecompressionRatio * packetBytes
        let bytes = max(WireLimits.smallPacketDecompressedBytes, byRatio)
        isBoundByRatio = bytes < WireLimits.packetDecompressedBytes
        decompressedBytesLeft = min(WireLimits.packetDecompressedBytes, bytes)
    }

    /// Decodes a message of any type, and the messages inside it.
    ///
    /// `depth` is the number of compress and compound messages around it.
    mutating func decode(_ message: UnsafeRawBufferPointer, depth: Int) {
        guard let first = message.first else { return drop(.emptyPart) }
        let body = UnsafeRawBufferPointer(rebasing: message.dropFirst())
        switch MessageType(rawValue: first) {
        case .compound, .compress:
            guard depth < WireLimits.packetDepth else { return drop(.nestedTooDeep) }
            if first == MessageType.compound.rawValue {
                decodeParts(of: body, depth: depth + 1)
            } else {
                decompress(message, depth: depth + 1)
            }
        case .ping, .indirectPing, .ack, .nack, .suspect, .alive, .dead, .user:
            append(message)
        case .pushPull, .encrypt, .checksum, .error, .label, nil:
            drop(.unknownType(first))
        }
    }

    private mutating func append(_ message: UnsafeRawBufferPointer) {
        guard countPart() else { return }
        do {
            packet.messages.append(try Message.decode(message))
        } catch {
            let type = message.first.flatMap { MessageType(rawValue: $0) } ?? .user
            packet.drops.append(.malformed(type, error))
        }
    }

    private mutating func decodeParts(of body: UnsafeRawBufferPointer, depth: Int) {
        guard let parts = Compound.read(body) else { return drop(.compoundWithoutTable) }
        packet.isCompound = true
        for range in parts.ranges where partsLeft > 0 {
            decode(UnsafeRawBufferPointer(rebasing: body[range]), depth: depth)
        }
        if parts.lost > 0 { drop(.truncatedCompound(lost: parts.lost)) }
    }

    private mutating func decompress(_ message: UnsafeRawBufferPointer, depth: Int) {
        let content: [UInt8]
        do {
            content = try decompressed(message)
        } catch {
            return drop(.decompression(error))
        }
        decompressedBytesLeft -= content.count
        content.withUnsafeBytes { decode($0, depth: depth) }
    }

    private func decompressed(
        _ message: UnsafeRawBufferPointer
    ) throws(DecompressionError) -> [UInt8] {
        var reader = MessagePackReader(message, at: 1)
        let compressed: CompressedMessage
        do {
            compressed = try reader.structure()
        } catch {
            throw .malformed(error)
        }
        do {
            return try compressed.decompressed(limit: decompressedBytesLeft)
        } catch {
            guard isBoundByRatio, case .tooLarge = error else { throw error }
            throw .ratioExceeded(limit: WireLimits.packetDecompressionRatio)
        }
    }

    private mutating func drop(_ reason: PacketDrop) {
        if countPart() { packet.drops.append(reason) }
    }

    /// Returns whether one more message or drop is allowed; the first excess part is reported.
    private mutating func countPart() -> Bool {
        partsLeft -= 1
        if partsLeft == 0 { packet.drops.append(.tooManyParts(limit: WireLimits.packetParts)) }
        return partsLeft > 0
    }
}

/// The header with the cluster's label: `0xF4 | length(1) | label` (protocol §5.1).
///
/// It comes first in a packet, and first on a stream from the dialer.
package enum LabelHeader {
    /// The type byte and the length.
    static let leadBytes = 2

    /// The header; empty if the label is empty.
    package static func encoded(_ label: [UInt8]) -> [UInt8] {
        precondition(label.count <= WireLimits.labelBytes, "a label of \(label.count) bytes")
        guard !label.isEmpty else { return [] }
        return [MessageType.label.rawValue, UInt8(label.count)] + label
    }

    /// The label at the start of a packet or stream.
    enum Reading: Equatable {
        case absent
        /// The range of the label; the content follows.
        case present(Range<Int>)
        case malformed
        /// More bytes are needed.
        case incomplete
    }

    static func read(_ bytes: UnsafeRawBufferPointer) -> Reading {
        guard let first = bytes.first else { return .incomplete }
        guard first == MessageType.label.rawValue else { return .absent }
        guard bytes.count >= leadBytes else { return .incomplete }
        let end = leadBytes + Int(bytes[1])
        guard end > leadBytes else { return .malformed }
        return bytes.count >= end ? .present(leadBytes..<end) : .incomplete
    }
}

/// Decides which labels are accepted (protocol §5.1).
struct LabelPolicy: Sendable {
    let label: [UInt8]
    /// Whether an outer layer has removed the header already; another one is refused then.
    let skipsInboundCheck: Bool

    init(label: [UInt8], skipsInboundCheck: Bool) {
        precondition(label.count <= WireLimits.labelBytes, "a label of \(label.count) bytes")
        self.label = label
        self.skipsInboundCheck = skipsInboundCheck
    }

    /// Whether this label is accepted; it is empty if there was no header.
    func admits(_ received: some Collection<UInt8>) -> Bool {
        if skipsInboundCheck { return received.isEmpty }
        return received.elementsEqual(label)
    }
}
