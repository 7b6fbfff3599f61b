// SPDX-License-Identifier: Apache-2.0

import Foundation
package import TLS

/// A certificate as another CA than pingctl issues it, made by the program `openssl`.
package struct IssuedCertificate: Sendable {
    private let folder: String
    /// The certificate, then those of its issuers without the root, in PEM.
    private let chain: String
    private let isRoot: Bool

    /// The file of the certificate alone.
    package var path: String { folder + "/certificate.pem" }
    /// The file of the certificate, its intermediate certificates and its key.
    package var bundlePath: String { folder + "/bundle.pem" }

    /// Issues a certificate for a subject like `/CN=Users/CN=ann`; without an issuer, a root.
    ///
    /// `days` counts from now. Each certificate names the server `localhost`.
    package init(
        _ subject: String,
        by issuer: IssuedCertificate? = nil,
        isAuthority: Bool = false,
        days: ClosedRange<Int> = -1...90,
        curve: String = "P-256"
    ) throws {
        let folder = try Temporary.folder().path
        func write(_ text: String, _ name: String) throws {
            try Temporary.write(secret: text, to: "\(folder)/\(name)")
        }
        func read(_ name: String) throws -> String {
            try String(contentsOfFile: "\(folder)/\(name)", encoding: .utf8)
        }
        try write("", "index")
        try write("", "empty")
        try write(Self.settings(folder, isAuthority: isAuthority || issuer == nil), "settings")
        try Self.run([
            "req", "-new", "-config", folder + "/empty", "-utf8", "-subj", subject, "-noenc",
            "-newkey",
            "ec", "-pkeyopt", "ec_paramgen_curve:\(curve)", "-keyout", folder + "/key.pem", "-out",
            folder + "/request",
        ])
        let signer: [String] = issuer.map { ["-cert", $0.path] } ?? ["-selfsign"]
        try Self.run(
            [
                "ca", "-batch", "-notext", "-preserveDN", "-config", folder + "/settings", "-in",
                folder + "/request", "-out", folder + "/certificate.pem", "-keyfile",
                (issuer?.folder ?? folder) + "/key.pem", "-startdate", Self.time(days.lowerBound),
                "-enddate", Self.time(days.upperBound),
            ] + signer
        )
        self.folder = folder
        isRoot = issuer == nil
        chain = try read("certificate.pem") + (issuer.flatMap { $0.isRoot ? nil : $0.chain } ?? "")
        try write(chain + read("key.pem"), "bundle.pem")
    }

    /// The certificate alone, as a file of CAs has it.
    package func file() throws -> CertificateFile { try Self.file(path) }

    /// A server with this certificate, which admits the clients of `authorities` if there are any.
    package func identity(for authorities: [IssuedCertificate] = []) throws -> ServerIdentity {
        var files = ServerFiles(certificate: try Self.file(bundlePath))
        let text = try authorities.flatMap { try Data(contentsOf: URL(filePath: $0.path)) }
        if !text.isEmpty { files.clientAuthorities = CertificateFile(path: "ca.pem", text: text) }
        return try ServerIdentity(files, at: Int64(Date.now.timeIntervalSince1970))
    }

    private static func file(_ path: String) throws -> CertificateFile {
        CertificateFile(path: path, text: Array(try Data(contentsOf: URL(filePath: path))))
    }

    private static func settings(_ folder: String, isAuthority: Bool) -> String {
        """
        [ca]
        default_ca = own
        [own]
        database = \(folder)/index
        new_certs_dir = \(folder)
        rand_serial = yes
        default_md = sha256
        policy = names
        x509_extensions = extensions
        [names]
        commonName = optional
        [extensions]
        basicConstraints = critical,CA:\(isAuthority ? "TRUE" : "FALSE")
        subjectAltName = DNS:localhost

        """
    }

    /// The time in so many days, as `20261130120000Z`.
    private static func time(_ days: Int) -> String {
        Date.now.addingTimeInterval(Double(days) * 86_400).ISO8601Format().filter(\.isNumber) + "Z"
    }

    private static func run(_ arguments: [String]) throws {
        let outcome = try TestProgram(installed: "openssl").run(arguments)
        guard outcome.status == 0 else { throw TestFailure("openssl: \(outcome.errors)") }
    }
}
