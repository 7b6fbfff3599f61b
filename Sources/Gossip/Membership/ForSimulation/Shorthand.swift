// SPDX-License-Identifier: Apache-2.0

package import Wire

/// A packet between participants of one process, for simulations of thousands of nodes.
///
/// Such nodes spend most of their time on gossip that they know already. This packet names an
/// announcement by its number: 4 bytes instead of about 70. It has the messages, their order and
/// the length of the packet that a real node would send, and never travels on a network.
///
/// The header has eight bytes, and the words are in the machine's byte order:
/// `mark(1) | type of the first message(1) | messages(2) | length of the real packet(4)`. Then
/// comes a word of four bytes for each message: the number of an announcement, or, with the highest
/// bit set, the length of the message that follows in full.
package struct Shorthand: Sendable {
    /// No type of a message.
    private static let mark: UInt8 = 0xF5
    private static let headerBytes = 8
    private static let wordBytes = 4
    /// Enough for most packets.
    private static let usualBytes = 192
    fileprivate static let inFull: UInt32 = 1 << 31

    private var bytes: [UInt8] = []
    private(set) var count = 0
    /// Bytes of the real packet, without the header of a compound.
    var length = 0

    init() {
        bytes.reserveCapacity(Self.usualBytes)
        bytes.append(contentsOf: repeatElement(0, count: Self.headerBytes))
    }

    mutating func append(_ number: UInt32) {
        count += 1
        withUnsafeBytes(of: number) { bytes.append(contentsOf: $0) }
    }

    mutating func append(_ message: [UInt8]) {
        append(UInt32(message.count) | Self.inFull)
        bytes.append(contentsOf: message)
    }

    /// The packet; there must be a message in it.
    consuming func packet() -> [UInt8] {
        let total =
            count == 1 ? length - Compound.partOverheadBytes : Compound.headerBytes + length
        let count = UInt16(count)
        bytes.withUnsafeMutableBytes { bytes in
            let word = bytes.load(fromByteOffset: Self.headerBytes, as: UInt32.self)
            let isInFull = word & Self.inFull != 0
            bytes[0] = Self.mark
            bytes[1] = isInFull ? bytes[Self.headerBytes + 4] : MessageType.alive.rawValue
            bytes.storeBytes(of: count, toByteOffset: 2, as: UInt16.self)
            bytes.storeBytes(of: UInt32(total), toByteOffset: 4, as: UInt32.self)
        }
        return bytes
    }

    // MARK: Reading

    /// The length of the real packet; `nil` if `packet` is not in shorthand.
    package static func length(of packet: [UInt8]) -> Int? {
        guard packet.first == mark else { return nil }
        return packet.withUnsafeBytes { Int($0.load(fromByteOffset: 4, as: UInt32.self)) }
    }

    /// The type of the first message; `nil` if `packet` is not in shorthand.
    package static func firstType(in packet: [UInt8]) -> MessageType? {
        packet.first == mark ? MessageType(rawValue: packet[1]) : nil
    }

    package enum Part {
        case number(UInt32)
        case message(UnsafeRawBufferPointer)
    }

    /// Reads the messages of a packet in order.
    package struct Parts {
        package let count: Int
        private let bytes: UnsafeRawBufferPointer
        private var offset = headerBytes

        /// `nil` if the packet is not in shorthand.
        package init?(_ bytes: UnsafeRawBufferPointer) {
            guard bytes.first == mark, bytes.count >= headerBytes else { return nil }
            self.bytes = bytes
            count = Int(bytes.load(fromByteOffset: 2, as: UInt16.self))
        }

        package mutating func next() -> Part? {
            guard offset + wordBytes <= bytes.count else { return nil }
            let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
            offset += wordBytes
            guard word & inFull != 0 else { return .number(word) }
            let end = offset + Int(word & ~inFull)
            defer { offset = end }
            return .message(UnsafeRawBufferPointer(rebasing: bytes[offset..<end]))
        }
    }
}

/// The numbers that a participant gives its announcements.
///
/// They are `step` apart, so that the remainder says which participant an announcement is about.
package struct AnnouncementNumbers: Sendable {
    private(set) var last: UInt32
    private let step: UInt32

    package init(after last: UInt32, step: UInt32) {
        self.last = last
        self.step = step
    }

    mutating func next() -> UInt32 {
        last += step
        precondition(last & Shorthand.inFull == 0, "there is no number after \(last - step)")
        return last
    }
}

extension Participant {
    /// A packet of `message`, if there is one, and the broadcasts that fit; `nil` if none fits.
    mutating func shorthandPacket(_ message: [UInt8]?, budget: Int) -> [UInt8]? {
        var packet = Shorthand()
        if let message {
            packet.append(message)
            packet.length = message.count + Compound.partOverheadBytes
        }
        let messages = packet.count
        let finished = queue.take(
            budget: budget,
            overhead: Compound.partOverheadBytes,
            atMost: Compound.maximumParts - messages,
            transmitLimit: transmitLimit,
            into: &packet
        )
        for operation in finished.compactMap(\.operation) { complete(operation) }
        return packet.count > messages ? packet.packet() : nil
    }
}
