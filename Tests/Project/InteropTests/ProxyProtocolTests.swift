// SPDX-License-Identifier: Apache-2.0

import Foundation
import TLS
import TestSupport
import Testing

extension RealPrograms {
    /// Public listeners behind haproxy as a TCP balancer.
    @Suite(.enabled(if: TestRun.has("haproxy"), "no haproxy: scripts/test --peers"))
    struct ProxyProtocolTests {
        private func file(_ bytes: some Sequence<UInt8>) throws -> URL {
            let file: URL = try Temporary.folder().appending(path: "file")
            try Temporary.write(
                secret: String(decoding: Array(bytes), as: UTF8.self),
                to: file.path
            )
            return file
        }

        @Test(arguments: ["send-proxy", "send-proxy-v2", "send-proxy-v2 proxy-v2-options crc32c"])
        func `an application learns the visitor's address, with and without TLS`(option: String)
            throws
        {
            let server = try ScriptedServer { connection, _ in
                guard let head = try? connection.head() else { return }
                try connection.send("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + head)
            }
            let authority = try CertificateAuthority(name: "test", days: 90)
            let trusted = try file(authority.certificate)
            let own = try file(authority.issue("a", hosts: "DNS:https.test", days: 60))
            let ports = ["http", "https"].map {
                (scheme: $0, front: TestPort.next(), back: TestPort.address())
            }
            let node = try NodeProcess.local(
                "web1",
                [
                    "--public-listen", "\(ports[0].back),https://\(ports[1].back)",
                    "--public-cert", own.path, "--public-proxy-protocol", "127.0.0.1",
                    "--publish", "http.test=web,https.test=web", "--service", "web=\(server.url)",
                ]
            )
            let sections: [String] = ports.map {
                "listen \($0.scheme)\n bind 127.0.0.1:\($0.front)\n"
                    + " server web1 \($0.back) check inter 100ms rise 1 \(option)\n"
            }
            let configuration =
                "defaults\n mode tcp\n timeout connect 30s\n timeout client 30s\n"
                + " timeout server 30s\n" + sections.joined()
            try TestProgram(installed: "haproxy").start([
                "-db", "-f", file(configuration.utf8).path,
            ])
            for (scheme, port, _) in ports {
                try eventually("the visitor's address over \(scheme)") {
                    try TestProgram(installed: "curl").run([
                        "--silent", "--noproxy", "*", "--interface", "127.0.0.7",
                        "--cacert", trusted.path, "--resolve", "\(scheme).test:\(port):127.0.0.1",
                        "\(scheme)://\(scheme).test:\(port)/",
                    ]).output.contains("X-Forwarded-For: 127.0.0.7\r\n")
                }
            }
            #expect(try node.counters()["http-proxy-headers-malformed"] == 0)
        }
    }
}
