// SPDX-License-Identifier: Apache-2.0

import COpenSSL
import Glibc

/// A private key on the curve P-256, for an account at a CA or for a certificate.
package struct SigningKey: Sendable {
    /// The key in PEM.
    package let text: String
    /// Both coordinates of the public key, with 32 bytes each.
    package let point: [UInt8]

    /// Makes a new key; `nil` without memory.
    package init?() {
        guard let text = copenssl_new_key() else { return nil }
        defer {
            copenssl_erase(text, strlen(text))
            free(text)
        }
        self.init(String(cString: text))
    }

    /// `nil` unless the text has such a key.
    package init?(_ text: String) {
        var point = [UInt8](repeating: 0, count: 64)
        guard Self.withText(text, { copenssl_public_point($0, &point) }) == 1 else { return nil }
        self.text = text
        self.point = point
    }

    /// Signs as ES256 does (RFC 7518 §3.4); the result is empty without memory.
    package func sign(_ content: [UInt8]) -> [UInt8] {
        var signature = [UInt8](repeating: 0, count: 64)
        let isDone = Self.withText(text) { copenssl_sign($0, content, content.count, &signature) }
        return isDone == 1 ? signature : []
    }

    /// Returns the request for a certificate (RFC 2986) in DER; `host` must be a plain DNS name.
    package func signingRequest(for host: String) -> [UInt8] {
        collectedBytes { take, list in
            Self.withText(text) { copenssl_signing_request($0, "DNS:" + host, take, list) }
        }
    }

    /// Signs with a shared secret, as HS256 does.
    package static func hmacSHA256(of content: [UInt8], secret: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        let isDone: Bool = copenssl_hmac(secret, secret.count, content, content.count, &digest) == 1
        precondition(isDone, "OpenSSL has no memory for a signature")
        return digest
    }

    private static func withText<Result>(_ text: String, _ body: (copenssl_text) -> Result)
        -> Result
    {
        CertificateFile(path: "", text: Array(text.utf8)).withText(body)
    }
}

/// What a server's certificate says of itself.
extension ServerIdentity {
    /// The SHA-256.
    package var fingerprint: [UInt8] { part(COPENSSL_FINGERPRINT) }
    package var serial: [UInt8] { part(COPENSSL_SERIAL) }
    /// Empty if the certificate does not name the key of its CA.
    package var authorityKeyID: [UInt8] { part(COPENSSL_AUTHORITY_KEY_ID) }
    /// The same for two certificates of which a client is shown only one.
    package var keyKind: Int32 { copenssl_key_kind(context) }

    /// The organization and the name of the CA, as foreign text.
    package var issuer: String {
        [COPENSSL_ISSUER_ORGANIZATION, COPENSSL_ISSUER_NAME].map(part).filter { !$0.isEmpty }
            .map { String(decoding: $0.prefix(64), as: UTF8.self) }.joined(separator: " ")
    }

    private func part(_ part: copenssl_part) -> [UInt8] {
        collectedBytes { take, list in copenssl_read_part(context, part, take, list) }
    }
}

private typealias Collector = @convention(c) (copenssl_text, UnsafeMutableRawPointer) -> Void

/// Returns the bytes that a function of `COpenSSL` passes to its `take`.
private func collectedBytes(_ call: (Collector, UnsafeMutableRawPointer) -> Void) -> [UInt8] {
    var bytes: [UInt8] = []
    withUnsafeMutablePointer(to: &bytes) { list in
        let take: Collector = { text, list in
            list.assumingMemoryBound(to: [UInt8].self).pointee +=
                UnsafeRawBufferPointer(start: text.bytes, count: text.count)
        }
        call(take, list)
    }
    return bytes
}
