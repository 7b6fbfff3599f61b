// SPDX-License-Identifier: Apache-2.0

internal import COpenSSL
internal import Synchronization

/// Encrypts and decrypts with AES-GCM under one key (NIST SP 800-38D).
///
/// OpenSSL's context is kept with its expanded key, which is most of the cost of a small message.
/// Threads may share a cipher: each message takes the context for itself.
///
/// Packets, streams and lanes are encrypted with it.
final class AESGCM: Sendable {
    static let nonceBytes = 12
    static let tagBytes = 16

    /// The nonce of one message; a key must never see a nonce twice.
    typealias Nonce = InlineArray<12, UInt8>

    private let context: Mutex<CipherContext>

    /// `key` must have 16, 24 or 32 bytes.
    init(key: RawSpan) { context = Mutex(CipherContext(key: key)) }

    /// Encrypts `message` in place; its last `tagBytes` are room for the tag.
    ///
    /// The `lent` bytes stand for those from `offset` on.
    ///
    /// - Returns: `false` if OpenSSL fails, which it does only without memory; `message` has only
    ///   zeros then.
    func seal(
        _ message: inout MutableRawSpan,
        nonce: Nonce,
        associatedData: RawSpan,
        lent: RawSpan = RawSpan(),
        at offset: Int = 0
    ) -> Bool {
        precondition(message.byteCount >= Self.tagBytes, "no room for a tag")
        return context.withLock { $0.seal(&message, nonce, associatedData, lent, at: offset) }
    }

    /// Writes the plaintext of `sealed`, a ciphertext and its tag, to `plaintext`, which must be
    /// `tagBytes` shorter.
    ///
    /// - Returns: `false` if the key, the nonce or the associated data differ, or a byte was
    ///   changed; `plaintext` has only zeros then.
    func open(
        _ sealed: RawSpan,
        nonce: Nonce,
        associatedData: RawSpan,
        into plaintext: inout MutableRawSpan
    ) -> Bool {
        precondition(
            sealed.byteCount == plaintext.byteCount + Self.tagBytes,
            "\(plaintext.byteCount) bytes for \(sealed.byteCount) sealed ones"
        )
        return context.withLock { $0.open(sealed, nonce, associatedData, &plaintext) }
    }
}

/// Owns a context of OpenSSL with an expanded key.
private struct CipherContext: ~Copyable {
    /// `nil` if there was no memory for it.
    private let pointer: OpaquePointer?

    init(key: RawSpan) {
        pointer = key.withUnsafeBytes { copenssl_cipher_new($0.baseAddress, $0.count) }
    }

    /// Overwrites the expanded key, too.
    deinit { copenssl_cipher_free(pointer) }

    func seal(
        _ message: inout MutableRawSpan,
        _ nonce: AESGCM.Nonce,
        _ associatedData: RawSpan,
        _ lent: RawSpan,
        at offset: Int
    ) -> Bool {
        message.withUnsafeMutableBytes { message in
            let octets = message.assumingMemoryBound(to: UInt8.self)
            guard let pointer, let start = octets.baseAddress else {
                copenssl_erase(message.baseAddress, message.count)
                return false
            }
            return associatedData.withUnsafeBytes { associated in
                nonce.span.withUnsafeBufferPointer { nonce in
                    guard let nonce = nonce.baseAddress else { return false }
                    return lent.withUnsafeBytes { lent in
                        copenssl_seal(
                            pointer,
                            nonce,
                            associated.baseAddress,
                            associated.count,
                            start,
                            octets.count - AESGCM.tagBytes,
                            lent.baseAddress,
                            offset,
                            lent.count
                        ) == 1
                    }
                }
            }
        }
    }

    func open(
        _ sealed: RawSpan,
        _ nonce: AESGCM.Nonce,
        _ associatedData: RawSpan,
        _ plaintext: inout MutableRawSpan
    ) -> Bool {
        plaintext.withUnsafeMutableBytes { plaintext in
            sealed.withUnsafeBytes { sealed in
                associatedData.withUnsafeBytes { associated in
                    nonce.span.withUnsafeBufferPointer { nonce in
                        let octets = sealed.assumingMemoryBound(to: UInt8.self)
                        guard let pointer, let start = octets.baseAddress,
                            let nonce = nonce.baseAddress
                        else {
                            copenssl_erase(plaintext.baseAddress, plaintext.count)
                            return false
                        }
                        return copenssl_open(
                            pointer,
                            nonce,
                            associated.baseAddress,
                            associated.count,
                            start,
                            plaintext.count,
                            plaintext.assumingMemoryBound(to: UInt8.self).baseAddress
                        ) == 1
                    }
                }
            }
        }
    }
}
