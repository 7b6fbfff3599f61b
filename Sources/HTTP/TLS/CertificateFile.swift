// SPDX-License-Identifier: Apache-2.0

import Glibc

/// A file with certificates or with a key, in PEM.
///
/// pingd reads one for each setting like `--http-tls-cert`.
package struct CertificateFile: Equatable, Sendable {
    package let path: String
    /// The bytes of the file; OpenSSL skips a byte-order mark.
    let text: [UInt8]

    package init(path: String, text: [UInt8]) {
        self.path = path
        self.text = text
    }

    /// Removes the indentation of PEM, which a copy out of YAML has and OpenSSL refuses.
    package static func unindented(_ bytes: [UInt8]) -> [UInt8] {
        guard bytes.firstRange(of: "-----BEGIN ".utf8) != nil else { return bytes }
        let lines = bytes.split(separator: 0x0A, omittingEmptySubsequences: false)
        return Array(lines.map { $0.drop { $0 == 0x20 || $0 == 0x09 } }.joined(separator: [0x0A]))
    }

    /// The form of a file that is not PEM.
    enum BinaryForm {
        /// A certificate or a key alone.
        case der
        /// Certificates and a key, mostly behind a password.
        case pkcs12
    }

    /// Both forms begin with a sequence; that of PKCS #12 has the version 3 (RFC 7292 §4).
    var binaryForm: BinaryForm? {
        guard text.count > 8, text[0] == 0x30 else { return nil }
        let start = text[1] < 0x80 ? 2 : 2 + Int(text[1] & 0x7F)
        return text.dropFirst(start).starts(with: [0x02, 0x01, 0x03]) ? .pkcs12 : .der
    }
}

/// Why a file cannot be used for TLS; `description` is one sentence without a full stop.
package enum CertificateError: Error, Equatable, Sendable {
    case noMemory
    case noCertificate(String)
    case brokenCertificate(String)
    case noKey(String)
    case encryptedKey(String)
    /// The key belongs to no certificate of the other file.
    case otherKey(String, certificates: String)
    case expired(String, since: Int64)
    case notYetValid(String, until: Int64)
    /// The file of trusted CAs has no certificate.
    case noAuthority(String)
    case binary(String, isKey: Bool)
    case pkcs12(String)
    case notUTF8(String)
    /// OpenSSL refuses the certificate or the key.
    case refused(String, words: String)
}

extension CertificateError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .noMemory: "OpenSSL has no memory for TLS"
        case .noCertificate(let file):
            "\(file) has no certificate; a certificate begins with -----BEGIN CERTIFICATE-----"
        case .brokenCertificate(let file): "a certificate in \(file) is damaged; copy it again"
        case .noKey(let file):
            "\(file) has no private key; a key begins with -----BEGIN PRIVATE KEY-----"
        case .encryptedKey(let file):
            "the key in \(file) is encrypted; decrypt it with: openssl pkey -in \(file) -out NEW"
        case .otherKey(let file, let certificates):
            file == certificates
                ? "the key in \(file) does not belong to the certificate in it"
                : "the key in \(file) does not belong to the certificate in \(certificates)"
        case .expired(let file, let time):
            "the certificate in \(file) expired on \(Self.day(time)); renew it"
        case .notYetValid(let file, let time):
            "the certificate in \(file) is not valid before \(Self.day(time)); check the clock"
        case .noAuthority(let file):
            "\(file) has no certificate of a CA; without one no client could be let in"
        case .binary(let file, let isKey):
            "\(file) is in DER; convert it to PEM with: openssl \(isKey ? "pkey" : "x509") "
                + "-inform der -in \(file) -out NEW"
        case .pkcs12(let file):
            "\(file) is in PKCS #12; convert it to PEM with: openssl pkcs12 -noenc -in \(file) "
                + "-out NEW"
        case .notUTF8(let file): "\(file) is not UTF-8; save the file in UTF-8"
        case .refused(let file, let words): "OpenSSL rejects the certificate in \(file): \(words)"
        }
    }

    /// The day of a time in seconds since 1970, in UTC: `2026-11-30`.
    package static func day(_ seconds: Int64) -> String {
        var time = time_t(seconds)
        var parts = tm()
        gmtime_r(&time, &parts)
        func digits(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(parts.tm_year + 1_900)-\(digits(parts.tm_mon + 1))-\(digits(parts.tm_mday))"
    }
}
