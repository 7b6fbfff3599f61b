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
        // Fails only without memory or the library. A random digest is taken for no other.
        guard isDone else { return digest.map { _ in .random(in: 0...255) } }
        return digest
    }
}

/// The library of the system that encrypts and hashes: OpenSSL 3.
package enum CryptographicLibrary {
    /// Loads the library, unless it is loaded; returns a sentence without a full stop if that
    /// fails.
    ///
    /// Ask before the first key is used: without the library nothing can be encrypted.
    package static var problem: String? {
        copenssl_crypto_problem().map { reason in
            "cannot load OpenSSL 3, which encrypts: \(String(cString: reason)); install the "
                + "package libssl3"
        }
    }
}
