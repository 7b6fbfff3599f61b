// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import TLS

/// The files of TLS as people save them, and what is said of those that cannot be used.
@Suite(.scoped) struct CertificateTests {
    private static let now = Int64(Date.now.timeIntervalSince1970)
    private static let authority: CertificateAuthority = {
        do {
            return try CertificateAuthority(name: "test", days: 30)
        } catch {
            fatalError("\(error)")
        }
    }()
    private static let server = issue("web1", hosts: "DNS:localhost")

    /// The certificate and the key, in PEM.
    private static func issue(_ name: String, hosts: String?, days: Int = 30) -> String {
        do {
            let text = try authority.issue(name, hosts: hosts, days: days)
            return String(decoding: text, as: UTF8.self)
        } catch {
            fatalError("\(error)")
        }
    }

    /// The certificate, and the key.
    private static func parts(_ text: String) -> (certificate: String, key: String) {
        let start = text.range(of: "-----BEGIN PRIVATE KEY-----")?.lowerBound ?? text.endIndex
        return (String(text[..<start]), String(text[start...]))
    }

    private static func file(_ text: String, _ path: String = "web1.pem") -> CertificateFile {
        CertificateFile(path: path, text: Array(text.utf8))
    }

    private static func binary(_ pem: String) -> [UInt8] {
        let lines = pem.split(separator: "\n").filter { !$0.hasPrefix("-----") }
        return Array(Data(base64Encoded: lines.joined()) ?? Data())
    }

    private func problem(
        _ certificate: CertificateFile,
        key: CertificateFile? = nil,
        clientAuthorities: CertificateFile? = nil,
        at time: Int64 = now
    ) -> CertificateError? {
        let files = ServerFiles(
            certificate: certificate,
            key: key,
            clientAuthorities: clientAuthorities
        )
        do throws(CertificateError) {
            _ = try ServerIdentity(files, at: time)
            return nil
        } catch {
            return error
        }
    }

    @Test func `certificate and key may share a file, or have one each`() throws {
        let (certificate, key) = Self.parts(Self.server)
        #expect(problem(Self.file(Self.server)) == nil)
        #expect(problem(Self.file(key + certificate)) == nil)
        #expect(problem(Self.file(certificate), key: Self.file(key)) == nil)
        #expect(problem(Self.file(certificate), key: Self.file(Self.server)) == nil)
    }

    @Test func `line ends of Windows, comments and certificates in any order do no harm`() throws {
        let (certificate, key) = Self.parts(Self.server)
        let chain = String(decoding: Self.authority.certificate, as: UTF8.self)
        let windows = Self.server.replacingOccurrences(of: "\n", with: "\r\n")
        for text in [
            windows, chain + certificate + key, certificate + chain + key,
            "subject=CN = web1\n\n" + Self.server + "\n\n",
        ] {
            #expect(problem(Self.file(text)) == nil)
        }
    }

    @Test func `the certificate tells when it expires`() throws {
        let files = ServerFiles(certificate: Self.file(Self.server))
        let identity = try ServerIdentity(files, at: Self.now)
        let days = Double(identity.expiry - Self.now) / 86_400
        #expect((29.9...30.1).contains(days))
        #expect(!identity.asksForCertificates)
    }

    @Test(arguments: [(6, 36), (40, 240), (90, 336), (3_650, 336)] as [(Int64, Int64)])
    func `a renewal is overdue in the last quarter, and for two weeks at most`(
        days: Int64,
        hours: Int64
    ) {
        let validity = Validity(from: Self.now, until: Self.now + days * 86_400)
        #expect(validity.until - validity.renewal == hours * 3_600)
    }

    @Test func `what is missing is said`() {
        let (certificate, key) = Self.parts(Self.server)
        #expect(problem(Self.file(key)) == .noCertificate("web1.pem"))
        #expect(problem(Self.file(certificate)) == .noKey("web1.pem"))
        #expect(problem(Self.file("")) == .noCertificate("web1.pem"))
        #expect(problem(Self.file(""), key: Self.file(key)) == .noCertificate("web1.pem"))
        #expect(
            problem(Self.file(Self.server), clientAuthorities: Self.file(key, "ca.pem"))
                == .noAuthority("ca.pem")
        )
    }

    @Test func `a damaged certificate is told from a missing one`() {
        let (certificate, key) = Self.parts(Self.server)
        let damaged = certificate.replacingOccurrences(of: "MII", with: "M!I")
        #expect(problem(Self.file(damaged + key)) == .brokenCertificate("web1.pem"))
        #expect(
            problem(Self.file(Self.server), clientAuthorities: Self.file(damaged, "ca.pem"))
                == .brokenCertificate("ca.pem")
        )
    }

    @Test func `a key that belongs to another certificate is refused`() {
        let key = Self.parts(Self.issue("web2", hosts: nil)).key
        #expect(
            problem(Self.file(Self.server), key: Self.file(key, "web2.key"))
                == .otherKey("web2.key", certificates: "web1.pem")
        )
    }

    @Test func `a certificate has its time`() {
        let server = Self.file(Self.server)
        let later = problem(server, at: Self.now + 31 * 86_400)
        #expect(later?.description.hasPrefix("the certificate in web1.pem expired on 20") == true)
        let earlier = problem(server, at: Self.now - 86_400)
        #expect(earlier?.description.hasSuffix("check the clock") == true)
        #expect(CertificateError.day(1_700_000_000) == "2023-11-14")
    }

    @Test func `binary forms are named, with the command that converts them`() throws {
        let (certificate, key) = Self.parts(Self.server)
        let file = CertificateFile(path: "a.der", text: Self.binary(certificate))
        #expect(problem(file) == .binary("a.der", isKey: false))
        let keyFile = CertificateFile(path: "b.der", text: Self.binary(key))
        #expect(
            problem(Self.file(certificate), key: keyFile)?.description
                == "b.der is in DER; convert it to PEM with: openssl pkey -inform der -in b.der "
                + "-out NEW"
        )
        let bundle = CertificateFile(path: "c.p12", text: [0x30, 0x82, 1, 1, 2, 1, 3, 0x30, 0x82])
        #expect(problem(bundle) == .pkcs12("c.p12"))
    }

    @Test func `an encrypted key is named as one, and nobody is asked for a password`() {
        #expect(
            problem(Self.file(Self.server), key: Self.file(Self.encryptedKey, "web1.key"))
                == .encryptedKey("web1.key")
        )
    }

    @Test func `random files are refused`() {
        var random = SystemRandomNumberGenerator()
        for count in 0..<200 {
            let bytes = (0..<count * 10).map { _ in UInt8.random(in: 0...255, using: &random) }
            #expect(problem(CertificateFile(path: "x", text: bytes)) != nil)
        }
    }

    /// Made with the password `x`.
    private static let encryptedKey = """
        -----BEGIN ENCRYPTED PRIVATE KEY-----
        MIHsMFcGCSqGSIb3DQEFDTBKMCkGCSqGSIb3DQEFDDAcBAhtZoug7cl4vwICCAAw
        DAYIKoZIhvcNAgkFADAdBglghkgBZQMEAQIEEH8267UmZtuQca9FULcAICcEgZC9
        pyoZHQgKTPU1cmakUoz79nYisgRmF/18q223wB7DwUT8Nn7CpszLmjlqvM4L9mFb
        zOS/oaVjD417lHmYVa2PjO/tDB91h1EmY3iHdXCmp5B5tEUqzDwHGrqXAzmHRu4X
        tGy/c84FGVwkJ15LCT8NcXxbyAiXKJThAOOHxfCXm3E2wTU6HZ2dmckedSdDCck=
        -----END ENCRYPTED PRIVATE KEY-----

        """

    @Test(arguments: [(5, 90), (50, 50), (200, 90)] as [(Int64, Int64)])
    func `a certificate ends with its issuer, unless that is an old copy`(issuer: Int64, end: Int64)
    {
        let own = Validity(from: 10, until: 90)
        #expect(own.limited(by: Validity(from: 0, until: issuer)).until == end)
    }
}
