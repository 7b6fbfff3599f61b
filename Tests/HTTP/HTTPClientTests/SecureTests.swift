// SPDX-License-Identifier: Apache-2.0

import Glibc
import HTTP1
import HTTPClient
import HTTPServer
import Logging
import TLS
import TestSupport
import Testing

/// Upstreams that speak TLS.
@Suite(.scoped) struct SecureTests {
    private static let authority = Result { try CertificateAuthority(name: "test", days: 2) }

    private static let large = Pattern.bytes(1_000_000)

    private func file(_ text: [UInt8]) -> CertificateFile {
        CertificateFile(path: "x.pem", text: text)
    }

    /// Runs a server called `localhost`, and a client that trusts its authority, or another.
    private func withUpstream(
        asking host: String = "localhost",
        trusting authority: CertificateAuthority? = nil,
        _ body: (UpstreamClient) async throws -> Void
    ) async throws {
        let own = try Self.authority.get()
        let text = try own.issue("app", hosts: "DNS:localhost", days: 2)
        var settings = ServerSettings(address: .tcp(host: "127.0.0.1", port: TestPort.next()))
        settings.identity = try ServerIdentity(
            ServerFiles(certificate: file(text)),
            at: Int64(time(nil))
        )
        var router = Router()
        router.on(.get, "/large", for: .open) { _, _ in .now(Response(body: Self.large)) }
        router.on(.post, "/echo", for: .open) { request, _ in .now(Response(body: request.body)) }
        let server = try Server.start(
            settings,
            router: router,
            logger: .silent
        )
        let port = server.boundAddress.split(separator: ":").last ?? ""
        let trust = try ServerTrust(file((authority ?? own).certificate))
        try await withClient(of: "https://\(host):\(port)") {
            $0.trust = trust
        } _: { client in
            try await body(client)
        }
        await server.shutdown(grace: .zero)
    }

    @Test func `bodies of both directions arrive whole`() async throws {
        try await withUpstream { client in
            for _ in 0..<3 {
                let large = Asked(client, get: "/large")
                try await large.ends()
                #expect(large.content == Self.large)
            }
            let body = Pattern.bytes(400_000)
            let request = Head(.post, "/echo", fields: [:], length: .bytes(body.count))
            let echo = Asked(client, request)
            try echo.exchange.write(body)
            try echo.exchange.finish()
            try await echo.ends()
            #expect(echo.content == body)
        }
    }

    @Test func `an upstream of another authority, or of another name, is not asked`() async throws {
        let other = try CertificateAuthority(name: "other", days: 2)
        try await withUpstream(trusting: other) { client in
            let failure = try await Asked(client, get: "/large").failure()
            #expect(failure?.sentence.contains("certificate") == true)
        }
        try await withUpstream(asking: "127.0.0.1") { client in
            let failure = try await Asked(client, get: "/large").failure()
            #expect(failure?.sentence.contains("IP address mismatch") == true)
        }
    }
}
