// SPDX-License-Identifier: Apache-2.0

import COpenSSL
import Glibc

/// A CA that makes certificates for the nodes and clients of a cluster.
///
/// `pingctl tls init` makes one and uses it.
package struct CertificateAuthority: Sendable {
    /// OpenSSL's reason for not making a certificate.
    package struct Failure: Error, Equatable {
        package let words: String
    }

    private static let keyBegins = Array("-----BEGIN PRIVATE KEY-----".utf8)

    /// The CA's certificate and its key, in PEM.
    package let secret: [UInt8]

    /// Uses a CA that was made before.
    package init(_ secret: [UInt8]) { self.secret = secret }

    /// Makes a CA.
    package init(name: String, days: Int) throws(Failure) {
        secret = try Self.issue(name, nil, days, issuer: nil)
    }

    /// The CA's certificate alone, for everyone who is to trust it.
    package var certificate: [UInt8] {
        Array(secret[..<(secret.firstRange(of: Self.keyBegins)?.lowerBound ?? secret.endIndex)])
    }

    /// Makes a certificate and its key, in PEM.
    ///
    /// `name` is the common name, at most 64 bytes. `hosts` is what clients call a server, such as
    /// `DNS:web1,IP:10.0.0.1`, or `nil` for a client. The certificate is valid for `days`.
    package func issue(_ name: String, hosts: String?, days: Int) throws(Failure) -> [UInt8] {
        try Self.issue(name, hosts, days, issuer: secret)
    }

    private static func issue(
        _ name: String,
        _ hosts: String?,
        _ days: Int,
        issuer: [UInt8]?
    ) throws(Failure) -> [UInt8] {
        var problem: UnsafePointer<CChar>?
        let issued = name.withCString { name in
            (hosts ?? "").withCString { names in
                (issuer ?? []).withUnsafeBytes { text in
                    let order = copenssl_order(
                        name: name,
                        hosts: hosts == nil ? nil : names,
                        is_authority: issuer == nil ? 1 : 0,
                        days: Int32(clamping: days)
                    )
                    let signer = copenssl_text(bytes: text.baseAddress, count: text.count)
                    return copenssl_issue(order, signer, &problem)
                }
            }
        }
        guard let issued else {
            throw Failure(words: problem.map { String(cString: $0) } ?? "OpenSSL says no more")
        }
        defer { free(issued) }
        return Array(String(cString: issued).utf8)
    }
}
