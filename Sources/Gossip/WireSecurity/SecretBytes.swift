// SPDX-License-Identifier: Apache-2.0

internal import COpenSSL
internal import Synchronization

/// The bytes of a key, which are overwritten when their last owner releases them.
///
/// They lie within the object, so that it can overwrite them before its memory is freed.
final class SecretBytes: Sendable {
    /// A key for AES-256 and a nonce, as lanes derive them.
    static let limit = 44

    let count: Int
    private let memory = Mutex(InlineArray<44, UInt8>(repeating: 0))

    /// `bytes` must have `limit` bytes at most.
    init(_ bytes: [UInt8]) {
        precondition(bytes.count <= Self.limit, "a secret of \(bytes.count) bytes")
        count = bytes.count
        memory.withLock { memory in
            for index in bytes.indices { memory[index] = bytes[index] }
        }
    }

    /// Derives `limit` bytes from the first `prefix` bytes of `secret`: HKDF-SHA256 (RFC 5869).
    ///
    /// `nil` only if there is no memory.
    init?(from secret: SecretBytes, prefix: Int, salt: [UInt8] = [], info: [UInt8]) {
        count = Self.limit
        let isDerived = memory.withLock { derived in
            secret.withBytes { secret in
                var span = derived.mutableSpan
                return span.withUnsafeMutableBytes { derived in
                    secret.withUnsafeBytes { secret in
                        guard let input = secret.baseAddress, let output = derived.baseAddress
                        else { return false }
                        return copenssl_derive(
                            input,
                            prefix,
                            salt,
                            salt.count,
                            info,
                            info.count,
                            output,
                            derived.count
                        ) == 1
                    }
                }
            }
        }
        guard isDerived else { return nil }
    }

    deinit {
        memory.withLock { memory in
            var span = memory.mutableSpan
            span.withUnsafeMutableBytes { copenssl_erase($0.baseAddress, $0.count) }
        }
    }

    /// `body` must not use this secret again.
    func withBytes<Result: Sendable>(_ body: (RawSpan) -> Result) -> Result {
        memory.withLock { body($0.span.bytes.extracting(first: count)) }
    }
}
