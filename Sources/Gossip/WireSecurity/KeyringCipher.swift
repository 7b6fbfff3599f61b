// SPDX-License-Identifier: Apache-2.0

internal import Glibc
package import Wire

/// Encrypts with the primary key of a ring, and decrypts with any of its keys (protocol §5.2).
///
/// An envelope is `version(1) | nonce(12) | ciphertext | tag(16)`, in AES-GCM. Its nonce is random,
/// so that a key is safe for 2³² packets (NIST SP 800-38D §8.3): years for a small cluster, weeks
/// for a large one.
///
/// A node encrypts its packets and streams with it.
package struct KeyringCipher: EnvelopeCipher {
    private let keyring: Keyring
    /// The version that is sent; both are accepted.
    private let version: EnvelopeVersion

    /// `nil` for a ring without keys.
    package init?(_ keyring: Keyring, version: EnvelopeVersion = .bare) {
        guard !keyring.isEmpty else { return nil }
        self.keyring = keyring
        self.version = version
    }

    package var overhead: Int { version.overhead }

    package func sealedLength(_ plaintextBytes: Int) -> Int {
        version.sealedLength(plaintextBytes)
    }

    package func seal(_ plaintext: [UInt8], associatedData: [UInt8]) -> [UInt8] {
        seal(plaintext, associatedData: associatedData, nonce: .random())
    }

    /// Returns the envelope with this nonce.
    ///
    /// The envelope is empty if OpenSSL fails; every peer drops it.
    func seal(
        _ plaintext: [UInt8],
        associatedData: [UInt8],
        nonce: AESGCM.Nonce
    ) -> [UInt8] {
        var plaintext = plaintext
        if version == .padded { Padding.append(to: &plaintext) }
        let count = EnvelopeVersion.frameBytes + plaintext.count
        return [UInt8](unsafeUninitializedCapacity: count) { envelope, initialized in
            envelope[0] = version.rawValue
            for index in nonce.indices { envelope[1 + index] = nonce[index] }
            let rest = UnsafeMutableRawBufferPointer(envelope)[EnvelopeVersion.headerBytes..<count]
            let message = UnsafeMutableRawBufferPointer(rebasing: rest)
            message.copyBytes(from: plaintext)
            var span = message.mutableBytes
            let isSealed = keyring.encryptionKeys[0].cipher.seal(
                &span,
                nonce: nonce,
                associatedData: associatedData.span.bytes
            )
            initialized = isSealed ? count : 0
        }
    }

    package func open(
        _ envelope: UnsafeRawBufferPointer,
        associatedData: [UInt8]
    ) throws(EnvelopeError) -> [UInt8] {
        guard let first = envelope.first else { throw .tooShort(bytes: 0) }
        guard let version = EnvelopeVersion(rawValue: first) else { throw .unknownVersion(first) }
        // A padded envelope has at least one block.
        guard envelope.count >= version.overhead else { throw .tooShort(bytes: envelope.count) }
        guard var plaintext = unseal(envelope.bytes, associatedData) else { throw .noKeyFits }
        if version == .padded {
            guard Padding.remove(from: &plaintext) else { throw .paddingMalformed }
        }
        return plaintext
    }

    /// Tries the keys, the primary first.
    private func unseal(_ envelope: RawSpan, _ associatedData: [UInt8]) -> [UInt8]? {
        let nonce = AESGCM.Nonce {
            envelope.unsafeLoad(fromByteOffset: 1 + $0, as: UInt8.self)
        }
        let sealed = envelope.extracting(droppingFirst: EnvelopeVersion.headerBytes)
        var isOpened = false
        let count = sealed.byteCount - AESGCM.tagBytes
        // Room for the tag, too, so that it is never 0: Swift would write to the empty array, which
        // all threads share.
        let room = sealed.byteCount
        let plaintext = [UInt8](unsafeUninitializedCapacity: room) { memory, initialized in
            let bytes = UnsafeMutableRawBufferPointer(memory)[..<count]
            var plaintext = UnsafeMutableRawBufferPointer(rebasing: bytes).mutableBytes
            isOpened = keyring.encryptionKeys.contains { key in
                key.cipher.open(
                    sealed,
                    nonce: nonce,
                    associatedData: associatedData.span.bytes,
                    into: &plaintext
                )
            }
            initialized = isOpened ? count : 0
        }
        return isOpened ? plaintext : nil
    }
}

extension AESGCM.Nonce {
    /// 12 new bytes of the system's generator.
    static func random() -> AESGCM.Nonce {
        var nonce = AESGCM.Nonce(repeating: 0)
        var span = nonce.mutableSpan
        let isFilled = span.withUnsafeMutableBytes { getentropy($0.baseAddress, $0.count) == 0 }
        // getentropy fails only on kernels without it, where Swift reads /dev/urandom.
        return isFilled ? nonce : AESGCM.Nonce { _ in .random(in: 0...255) }
    }
}

/// The first byte of an envelope, which tells whether the plaintext is padded (protocol §5.2).
///
/// The byte is not authenticated. If it is changed, the padding is invalid, or taken for the end of
/// the message.
package enum EnvelopeVersion: UInt8, Sendable, CaseIterable {
    /// Padded to whole blocks, as members of protocol version 1 expect.
    case padded = 0
    case bare = 1

    /// Version byte and nonce.
    static let headerBytes = 1 + AESGCM.nonceBytes
    /// The header and the tag.
    static let frameBytes = headerBytes + AESGCM.tagBytes

    /// Most bytes that encryption adds.
    var overhead: Int {
        switch self {
        case .padded: Self.frameBytes + Padding.blockBytes
        case .bare: Self.frameBytes
        }
    }

    /// The length of the envelope of a plaintext.
    func sealedLength(_ plaintextBytes: Int) -> Int {
        switch self {
        case .padded: plaintextBytes + Padding.bytes(after: plaintextBytes) + Self.frameBytes
        case .bare: plaintextBytes + Self.frameBytes
        }
    }
}

/// Padding to blocks of 16 bytes (RFC 5652 §6.3): 1 to 16 bytes, each with their number.
enum Padding {
    static let blockBytes = 16

    /// The length of the padding of a plaintext with `count` bytes.
    static func bytes(after count: Int) -> Int { blockBytes - count % blockBytes }

    static func append(to plaintext: inout [UInt8]) {
        let count = bytes(after: plaintext.count)
        plaintext.append(contentsOf: repeatElement(UInt8(count), count: count))
    }

    /// Removes the padding.
    ///
    /// The bytes are authenticated, so that the time this takes reveals nothing to an attacker.
    ///
    /// - Returns: false if the padding is malformed.
    static func remove(from plaintext: inout [UInt8]) -> Bool {
        guard let last = plaintext.last, 1...blockBytes ~= Int(last) else { return false }
        guard plaintext.count >= Int(last), plaintext.count % blockBytes == 0 else { return false }
        guard plaintext.suffix(Int(last)).allSatisfy({ $0 == last }) else { return false }
        plaintext.removeLast(Int(last))
        return true
    }
}
