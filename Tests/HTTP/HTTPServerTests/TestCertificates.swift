// SPDX-License-Identifier: Apache-2.0

import Glibc
import TLS

/// Certificates of a CA that lives as long as the tests.
enum TestCertificates {
    private static let authority = Result { try CertificateAuthority(name: "test", days: 2) }

    /// A server called `localhost`; with `asksForCertificates` its clients are this CA's.
    static func identity(
        _ name: String = "server",
        asksForCertificates: Bool = false
    ) throws -> ServerIdentity {
        let authority = try authority.get()
        let text = try authority.issue(name, hosts: "DNS:localhost", days: 2)
        var files = ServerFiles(certificate: CertificateFile(path: "server.pem", text: text))
        if asksForCertificates { files.clientAuthorities = try authorities() }
        return try ServerIdentity(files, at: Int64(time(nil)))
    }

    /// Trusts the servers.
    static func trust() throws -> ServerTrust { try ServerTrust(authorities()) }

    private static func authorities() throws -> CertificateFile {
        CertificateFile(path: "ca.pem", text: try authority.get().certificate)
    }
}
