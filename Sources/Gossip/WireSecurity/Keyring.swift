// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The encryption keys of a cluster (protocol §19).
///
/// The first one, the *primary* key, encrypts, and all of them decrypt. To replace a key without a
/// pause, add the new one on all nodes, then use it on all, then remove the old one on all.
///
/// A node holds one; `Node.addKey(_:)` and its like change it.
package struct Keyring: Sendable, Equatable {
    /// The valid lengths of a key in bytes: AES-128, AES-192 and AES-256.
    package static let keySizes = [16, 24, 32]

    private(set) var encryptionKeys: [EncryptionKey] = []

    /// Creates a ring without keys, which encrypts nothing.
    package init() {}

    /// Creates a ring whose primary key is the first of `keys`; repetitions are ignored.
    package init(_ keys: [[UInt8]]) throws(KeyringError) {
        for key in keys { try add(key) }
    }

    package var isEmpty: Bool { encryptionKeys.isEmpty }

    package var keys: [[UInt8]] { encryptionKeys.map(\.octets) }

    /// The `KeyID`s, primary first.
    package var keyIDs: [String] { encryptionKeys.map { KeyID.text($0.digest) } }

    /// Adds a key for decryption, unless it is in the ring; the first key is the primary.
    package mutating func add(_ key: [UInt8]) throws(KeyringError) {
        let added = try Self.encryptionKey(key)
        if !encryptionKeys.contains(added) { encryptionKeys.append(added) }
    }

    /// Makes a key of the ring the primary.
    package mutating func use(_ key: [UInt8]) throws(KeyringError) {
        let used = try Self.encryptionKey(key)
        guard let index = encryptionKeys.firstIndex(of: used) else { throw .unknownKey }
        encryptionKeys.insert(encryptionKeys.remove(at: index), at: 0)
    }

    /// Removes a key, unless it is the primary.
    package mutating func remove(_ key: [UInt8]) throws(KeyringError) {
        let removed = try Self.encryptionKey(key)
        guard removed != encryptionKeys.first else { throw .primaryKey }
        encryptionKeys.removeAll { $0 == removed }
    }

    private static func encryptionKey(_ key: [UInt8]) throws(KeyringError) -> EncryptionKey {
        guard keySizes.contains(key.count) else { throw .invalidLength(bytes: key.count) }
        return EncryptionKey(key)
    }
}

/// A key of the ring, with the cipher that uses it.
///
/// Copies of a ring share their keys, so that none is expanded twice.
final class EncryptionKey: Sendable, Equatable {
    let secret: SecretBytes
    /// The SHA-256 of the key.
    let digest: [UInt8]
    let cipher: AESGCM

    /// `key` must have one of `Keyring.keySizes`.
    init(_ key: [UInt8]) {
        secret = SecretBytes(key)
        digest = ContentHash.sha256(key)
        cipher = secret.withBytes { AESGCM(key: $0) }
    }

    var octets: [UInt8] { secret.withBytes { $0.withUnsafeBytes { [UInt8]($0) } } }

    /// The first 8 bytes of the digest, by which the ends of a lane name the key.
    var name: UInt64 { digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }

    /// Compares digests: how long that takes tells nothing about the keys.
    static func == (left: EncryptionKey, right: EncryptionKey) -> Bool {
        left.digest == right.digest
    }
}

/// Why a keyring refuses a change (protocol §19).
package enum KeyringError: Error, Hashable, Sendable {
    /// The key has a length other than `Keyring.keySizes`.
    case invalidLength(bytes: Int)
    /// The key to be used is not in the ring.
    case unknownKey
    /// The key to be removed is the primary.
    case primaryKey
}

/// Names keys in logs and responses, without revealing them.
package enum KeyID {
    /// The first 8 bytes of the key's SHA-256, as 16 hexadecimal digits.
    package static func of(_ key: [UInt8]) -> String { text(ContentHash.sha256(key)) }

    static func text(_ digest: [UInt8]) -> String { digest.prefix(8).hexadecimal }
}
