// SPDX-License-Identifier: Apache-2.0

internal import COpenSSL

/// Hashes content, to recognise it later.
///
/// Keys, idempotent requests and the dashboard are recognised by their hashes.
package enum ContentHash {
    static let bytes = 32

    /// 32 bytes.
    package static func sha256(_ content: some Sequence<UInt8>) -> [UInt8] {
        sha256(Array(content))
    }

    package static func sha256(_ content: [UInt8]) -> [UInt8] {
        digest(of: content, bytes: bytes, by: copenssl_sha256)
    }

    /// For protocols that demand it against accidents; it does not resist an attack.
    package static func md5(_ content: [UInt8]) -> [UInt8] {
        digest(of: content, bytes: 16, by: copenssl_md5)
    }

    private static func digest(
        of content: [UInt8],
        bytes: Int,
        by hash: (UnsafeRawPointer?, Int, UnsafeMutablePointer<UInt8>) -> Int32
    ) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: bytes)
        let isDone: Bool = hash(content, content.count, &digest) == 1
        precondition(isDone, "OpenSSL has no memory for a digest")
        return digest
    }
}
