// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import TLS

/// Certificates as companies issue them, shown by OpenSSL's own client.
@Suite(.scoped) struct CompanyCertificateTests {
    private let now = Int64(Date.now.timeIntervalSince1970)
    private let day: Int64 = 86_400
    private let root: IssuedCertificate

    init() throws { root = try IssuedCertificate("/CN=root") }

    /// The client as the server sees it, `nil` if it is refused; and whether its ticket counted.
    private func connect(
        _ bundle: String,
        to identity: ServerIdentity,
        _ options: [String] = [],
        daysLater: Int64 = 0
    ) throws -> (client: ClientCertificate?, isResumed: Bool) {
        let address = "127.0.0.1:\(TestPort.next())"
        let listener = try TestSocket(listeningAt: address)
        let program = try TestProgram(installed: "openssl").start(
            ["s_client", "-ign_eof", "-connect", address, "-cert", bundle, "-cert_chain", bundle]
                + options
        )
        try listener.wait(for: POLLIN)
        let socket = try listener.accept()
        let tls = try identity.accept(on: socket.descriptor, at: now + daysLater * day)
        let client = tls.shakeHands() == .done ? tls.clientCertificate : nil
        if client != nil { tls.end() }
        socket.endSending()
        _ = try program.waitForExit()
        withExtendedLifetime(socket) {}
        return (client, program.output.waitForEnd().contains("\nReused, "))
    }

    @Test func `an intermediate CA admits its own clients, and no others of its root`()
        throws
    {
        let ours = try IssuedCertificate("/CN=ours", by: root, isAuthority: true)
        let identity = try root.identity(for: [ours])
        let ann = try IssuedCertificate("/CN=ann", by: ours)
        #expect(try connect(ann.bundlePath, to: identity).client?.names == ["ann"])
        let printer = try IssuedCertificate("/CN=printer", by: root)
        #expect(try connect(printer.bundlePath, to: identity).client == nil)
    }

    @Test func `a client trusts a server of an intermediate CA`() throws {
        let ours = try IssuedCertificate("/CN=ours", by: root, isAuthority: true)
        let identity = try IssuedCertificate("/CN=app", by: ours).identity()
        let server = try ScriptedServer { connection, _ in
            _ = try identity.accept(on: connection.socket.descriptor, at: 0).shakeHands()
        }
        let address = "127.0.0.1:\(server.listener.port)"
        #expect(try TestConnection(address, trust: ServerTrust(ours.file())).serverName == "app")
    }

    @Test func `all common names are told, and too many end in an unreadable one`() throws {
        let identity = try root.identity(for: [root])
        let two = try IssuedCertificate("/CN=Users/CN=grafana read", by: root)
        #expect(
            try connect(two.bundlePath, to: identity).client?.names == ["Users", "grafana read"]
        )
        let many = try IssuedCertificate(String(repeating: "/CN=a", count: 20), by: root)
        let names = try connect(many.bundlePath, to: identity).client?.names
        #expect(names?.last == ClientCertificate.unreadableName)
    }

    @Test(arguments: ["-tls1_2", "-tls1_3"])
    func `a ticket ends with the first certificate of its client's chain`(version: String) throws {
        let short = try IssuedCertificate("/CN=short", by: root, isAuthority: true, days: -1...3)
        let guest = try IssuedCertificate("/CN=guest", by: short).bundlePath
        let identity = try root.identity(for: [root])
        let ticket = Temporary.path()
        #expect(try !connect(guest, to: identity, [version, "-sess_out", ticket]).isResumed)
        let again = [version, "-sess_in", ticket, "-sess_out", ticket]
        for days: Int64 in [1, 2] {
            let (client, isResumed) = try connect(guest, to: identity, again, daysLater: days)
            #expect(isResumed && client?.names == ["guest"])
            #expect(identity.admits(client, at: now) && !identity.admits(client, at: now + 4 * day))
        }
        #expect(try !connect(guest, to: identity, again, daysLater: 4).isResumed)
    }

    @Test func `a verified client stays admitted as long as its CA is trusted`() throws {
        let other = try IssuedCertificate("/CN=root")
        let ann = try IssuedCertificate("/CN=ann", by: root)
        let client = try #require(
            try connect(ann.bundlePath, to: root.identity(for: [root])).client
        )
        #expect(try other.identity(for: [other, root]).admits(client, at: now))
        #expect(try !root.identity(for: [other]).admits(client, at: now))
        #expect(try !root.identity(for: [root]).admits(nil, at: now))
        #expect(try root.identity().admits(nil, at: now))
    }

    @Test func `a key on the curve P-521 is admitted with TLS 1.2`() throws {
        let ann = try IssuedCertificate("/CN=ann", by: root, curve: "P-521")
        #expect(
            try connect(ann.bundlePath, to: root.identity(for: [root]), ["-tls1_2"]).client != nil
        )
    }

    @Test func `the file of a node is a client's certificate too`() throws {
        let authority = try CertificateAuthority(name: "test", days: 2)
        let text = try authority.issue("web1", hosts: "DNS:localhost", days: 2)
        let files = ServerFiles(
            certificate: CertificateFile(path: "web1.pem", text: text),
            clientAuthorities: CertificateFile(path: "ca.pem", text: authority.certificate)
        )
        let path = Temporary.path()
        try Data(text).write(to: URL(filePath: path))
        #expect(try connect(path, to: ServerIdentity(files, at: now)).client?.names == ["web1"])
    }

    @Test func `a server's time ends with that of an intermediate certificate`() throws {
        let old = try IssuedCertificate("/CN=old", by: root, isAuthority: true, days: -9 ... -2)
        let identity = try IssuedCertificate("/CN=web1", by: old).identity()
        #expect(identity.expiry < now && identity.renewal < now)
    }
}
