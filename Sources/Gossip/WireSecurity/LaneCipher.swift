// SPDX-License-Identifier: Apache-2.0

package import Wire

/// Derives the keys of a lane's connections from a ring (docs/internals/lane-protocol.md §5).
///
/// HKDF-SHA256 (RFC 5869) makes a key for AES-256-GCM from a cluster key of any length.
///
/// A node makes them of its keyring, and gives them to its lanes.
package struct KeyringLaneKeys: LaneKeys {
    private let keyring: Keyring

    /// `nil` for a ring without keys.
    package init?(_ keyring: Keyring) {
        guard !keyring.isEmpty else { return nil }
        self.keyring = keyring
    }

    package var primary: UInt64 { keyring.encryptionKeys[0].name }

    package var names: Set<UInt64> { Set(keyring.encryptionKeys.map(\.name)) }

    package func cipher(
        key: UInt64,
        side: LaneSide,
        salt: [UInt8],
        transcript: [UInt8]
    ) -> (any LaneCipher)? {
        guard let key = keyring.encryptionKeys.first(where: { $0.name == key }) else { return nil }
        let digest = ContentHash.sha256(transcript)
        let sealing = DirectionKey(from: key.secret, salt: salt, transcript: digest, sender: side)
        let opening = DirectionKey(
            from: key.secret,
            salt: salt,
            transcript: digest,
            sender: side.other
        )
        guard let sealing, let opening else { return nil }
        return RecordCipher(sealing: sealing, opening: opening)
    }
}

/// Encrypts and decrypts the records of a lane's connection (docs/internals/lane-protocol.md §5).
///
/// A record is `ciphertext | tag(16)`, in AES-256-GCM. Both sides count its nonce.
struct RecordCipher: LaneCipher {
    static let overhead = AESGCM.tagBytes

    private var sealing: DirectionKey
    private var opening: DirectionKey

    init(sealing: DirectionKey, opening: DirectionKey) {
        self.sealing = sealing
        self.opening = opening
    }

    mutating func seal(_ record: UnsafeMutableRawBufferPointer, with lent: LentBytes) {
        let (nonce, associatedData) = sealing.next(sealedBytes: record.count)
        var message = record.mutableBytes
        // If that fails, the record has only zeros, and the peer closes the connection.
        _ = sealing.cipher.seal(
            &message,
            nonce: nonce,
            associatedData: associatedData.span.bytes,
            lent: lent.bytes.bytes,
            at: lent.offset
        )
    }

    mutating func open(_ record: UnsafeRawBufferPointer, into plaintext: inout [UInt8]) -> Bool {
        guard record.count >= Self.overhead else { return false }
        let (nonce, associatedData) = opening.next(sealedBytes: record.count)
        // Memory that is there already is not filled with zeros first.
        let surplus = plaintext.count - (record.count - Self.overhead)
        if surplus > 0 { plaintext.removeLast(surplus) }
        if surplus < 0 { plaintext += [UInt8](repeating: 0, count: -surplus) }
        var span = plaintext.mutableSpan
        var opened = span.mutableBytes
        return opening.cipher.open(
            record.bytes,
            nonce: nonce,
            associatedData: associatedData.span.bytes,
            into: &opened
        )
    }

    /// Skips records in both directions, for tests.
    mutating func skip(to number: UInt64) {
        sealing.skip(to: number)
        opening.skip(to: number)
    }
}

/// The key and the record counter of one direction of a connection
/// (docs/internals/lane-protocol.md §5).
///
/// The nonce of a record is the initial vector XOR the record's number (as RFC 8446 §5.3), so that
/// each nonce is used once with a key. After 2^20 records, which are at most 2^32 blocks of AES,
/// the next key is derived from this one.
struct DirectionKey: Sendable {
    /// Records under one key.
    static let recordsPerKey: UInt64 = 1 << 20
    private static let keyBytes = 32
    private static let words = [UInt8]("pingd lane 1".utf8)
    private static let wordsOfNext = [UInt8]("pingd lane 1 next".utf8)

    private let sender: LaneSide
    /// The key, then the initial vector.
    private var secret: SecretBytes
    private(set) var cipher: AESGCM
    private var vector: AESGCM.Nonce
    /// The number of the next record.
    private(set) var counter: UInt64 = 0

    /// `nil` only if there is no memory.
    init?(from key: SecretBytes, salt: [UInt8], transcript: [UInt8], sender: LaneSide) {
        let info = Self.words + [sender.rawValue] + transcript
        let derived = SecretBytes(from: key, prefix: key.count, salt: salt, info: info)
        guard let derived else { return nil }
        self.sender = sender
        secret = derived
        (cipher, vector) = Self.parts(of: derived)
    }

    /// Counts a record of `sealedBytes`, and returns its nonce and associated data.
    mutating func next(
        sealedBytes: Int
    ) -> (nonce: AESGCM.Nonce, associatedData: InlineArray<13, UInt8>) {
        if counter > 0, counter % Self.recordsPerKey == 0 { renew() }
        let number = counter
        counter += 1
        var nonce = vector
        var associated = InlineArray<13, UInt8>(repeating: sender.rawValue)
        for index in 0..<8 {
            let byte = UInt8(truncatingIfNeeded: number >> (56 - 8 * index))
            nonce[4 + index] ^= byte
            associated[1 + index] = byte
        }
        for index in 0..<4 {
            associated[9 + index] = UInt8(truncatingIfNeeded: sealedBytes >> (24 - 8 * index))
        }
        return (nonce, associated)
    }

    /// Skips records, for tests.
    mutating func skip(to number: UInt64) {
        for _ in Self.renewals(before: counter)..<Self.renewals(before: number) { renew() }
        counter = number
    }

    /// The number of key changes before the record `number`.
    private static func renewals(before number: UInt64) -> UInt64 {
        number == 0 ? 0 : (number - 1) / recordsPerKey
    }

    private mutating func renew() {
        let info = Self.wordsOfNext + [sender.rawValue]
        let next = SecretBytes(from: secret, prefix: Self.keyBytes, info: info)
        // Without memory for it the old key stays, and the peer refuses the next record.
        guard let next else { return }
        secret = next
        (cipher, vector) = Self.parts(of: next)
    }

    private static func parts(of secret: SecretBytes) -> (AESGCM, AESGCM.Nonce) {
        secret.withBytes { bytes in
            let vector = AESGCM.Nonce {
                bytes.unsafeLoad(fromByteOffset: keyBytes + $0, as: UInt8.self)
            }
            return (AESGCM(key: bytes.extracting(first: keyBytes)), vector)
        }
    }
}
