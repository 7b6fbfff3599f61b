// SPDX-License-Identifier: Apache-2.0

/// Seals and opens the records of one connection of a lane (docs/internals/lane-protocol.md §5).
///
/// The cipher counts the records of each direction: a repeated or missing record is not opened.
package protocol LaneCipher: Sendable {
    /// The number of bytes that sealing adds.
    static var overhead: Int { get }

    /// Seals the next record to send, in place.
    ///
    /// `record` holds the plaintext and, behind it, room for `overhead` bytes.
    mutating func seal(_ record: UnsafeMutableRawBufferPointer, with lent: LentBytes)

    /// Opens the next received record, and replaces the content of `plaintext`.
    ///
    /// - Returns: `false` if it is another record or was changed; the connection must be closed
    ///   then.
    mutating func open(_ record: UnsafeRawBufferPointer, into plaintext: inout [UInt8]) -> Bool
}

extension LaneCipher {
    package mutating func seal(_ record: UnsafeMutableRawBufferPointer) {
        seal(record, with: LentBytes())
    }
}

/// A part of a record's plaintext that is encrypted from where it lies, and is not in the record.
package struct LentBytes {
    package let bytes: UnsafeRawBufferPointer
    /// Its place in the record.
    package let offset: Int

    package init(_ bytes: UnsafeRawBufferPointer = .init(start: nil, count: 0), at offset: Int = 0)
    {
        self.bytes = bytes
        self.offset = offset
    }
}

/// Derives the keys of a lane's connection from those of the cluster
/// (docs/internals/lane-protocol.md §5).
///
/// A protocol, so that this target does not depend on cryptography.
package protocol LaneKeys: Sendable {
    /// The name of the key that a dialer uses: the first 8 bytes of the SHA-256 of the primary key.
    var primary: UInt64 { get }

    /// Returns the cipher for `side` of a new connection.
    ///
    /// - Parameters:
    ///   - key: the name of the cluster's key.
    ///   - side: which end of the connection this is.
    ///   - salt: the random bytes of both sides, the dialer's first.
    ///   - transcript: the two openings, the dialer's first.
    /// - Returns: `nil` if there is no key with this name.
    func cipher(
        key: UInt64,
        side: LaneSide,
        salt: [UInt8],
        transcript: [UInt8]
    ) -> (any LaneCipher)?
}

/// One end of a lane's connection (docs/internals/lane-protocol.md §5).
package enum LaneSide: UInt8, Hashable, Sendable {
    case dialer = 0
    case acceptor = 1

    package var other: Self { self == .dialer ? .acceptor : .dialer }
}

/// The first message of a lane in a stream: `0x70 | length(2) | content`
/// (docs/internals/lane-protocol.md §2).
///
/// The type is not part of memberlist's protocol, so it is no case of ``MessageType``.
package enum LaneOpening {
    /// The first byte; a stock peer answers that the type is unknown, and closes.
    package static let type: UInt8 = 0x70
    /// The limit of the content in bytes: twice what this version needs, to leave room for fields
    /// of later ones.
    package static let contentBytes = 1_024
    /// The type and the length.
    static let headerBytes = 3

    /// The message with this content, not encrypted.
    static func encoded(_ content: [UInt8]) -> [UInt8] {
        precondition(content.count <= contentBytes, "an opening of \(content.count) bytes")
        return [type, UInt8(content.count >> 8), UInt8(content.count & 0xFF)] + content
    }
}
