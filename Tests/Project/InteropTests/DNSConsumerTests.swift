// SPDX-License-Identifier: Apache-2.0

import Foundation
import Memberlist
import TestNodes
import TestSupport
import Testing

extension RealPrograms {
    /// Programs that find instances by DNS, configured as `docs/cluster/discovery.md` says.
    @Suite(.enabled(if: TestRun.has("haproxy", "nginx", "unbound", "dig"), "scripts/test --peers"))
    struct DNSConsumerTests {
        private let dns = TestPort.next()
        private let front = TestPort.next()
        private let ports = [TestPort.next(), TestPort.next()]
        private let node: NodeProcess

        /// Starts a member with two instances of the weights 19 and 1, and a node with DNS.
        init() async throws {
            var record = "00000700001"
            for (port, weight) in zip(ports, [19, 1]) {
                record += "\napi:hfit000000:\(port) w\(weight) \(weight) "
                _ = try ScriptedServer(port: port) { connection, _ in
                    guard (try? connection.request()) != nil else { return }
                    let fields = "Weight: \(weight)\r\nConnection: close\r\nContent-Length: 0"
                    try connection.send("HTTP/1.1 200 OK\r\n\(fields)\r\n\r\n")
                }
            }
            let back = try await Node.forTest("back") {
                ($0.lanes, $0.keys) = (true, [TestKey.bytes])
                $0.metadata = Array(#"{"pingd":{"v":1},"pingd.svc":"~00000700001"}"#.utf8)
            }
            try back.serve("pingd.record") { [record] _ in Array(record.utf8) }
            let arguments = ["--dns", "127.0.0.1:\(dns)", "--join", back.advertisedAddress]
            node = try NodeProcess("web1", arguments + ["--key", TestKey.text])
            try eventually { try node.ask("GET /services/api").status == 200 }
        }

        /// The page's block in that language, with the ports of this test.
        private func block(_ language: String) throws -> String {
            let page = try String(
                contentsOf: Repository.file("docs/cluster/discovery.md"),
                encoding: .utf8
            )
            let rest = try #require(
                page.components(separatedBy: "```\(language)\n").dropFirst().first
            )
            let own = ["8600": dns, "8080": front, "3000": ports[0]]
            return rest.components(separatedBy: "```")[0]
                .replacing(/8600|8080|3000/) { "\(own[String($0.output)] ?? 0)" }
        }

        private func start(_ program: String, _ arguments: [String], _ settings: String) throws {
            let path = Temporary.path()
            try settings.write(toFile: path, atomically: false, encoding: .utf8)
            _ = try TestProgram(installed: program).start(arguments + [path])
        }

        private func weight() -> String? {
            try? TestConnection("127.0.0.1:\(front)", request: "GET /").response().fields["weight"]
        }

        @Test func `haproxy shares requests by the weights`() throws {
            try start("haproxy", ["-db", "-n", "100", "-f"], block("haproxy"))
            for wanted in ["19", "1"] { try eventually { weight() == wanted } }
            let weights = (0..<200).compactMap { _ in weight() }
            #expect(weights.count == 200 && (8...12).contains(weights.count { $0 == "1" }))
        }

        @Test func `nginx resolves a service for its requests`() throws {
            let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
                .map { "\($0)_temp_path \(Temporary.path());" }.joined()
            let settings = """
                daemon off; master_process off; pid \(Temporary.path()); events {}
                http { access_log off; \(paths) \(try block("nginx")) }
                """
            try start("nginx", ["-e", "stderr", "-c"], settings)
            try eventually { weight() == "19" }
        }

        @Test func `unbound passes the zone on, also after it has seen its NS record`() throws {
            let settings = """
                server:
                  interface: 127.0.0.1@\(front)
                  outgoing-interface: 127.0.0.1
                  do-ip6: no
                  username: ""
                  chroot: ""
                  pidfile: ""
                  use-syslog: no
                \(try block("unbound"))
                stub-zone:
                  name: "."
                  stub-addr: 127.0.0.1@\(dns)
                """
            try start("unbound", ["-d", "-c"], settings)
            for (name, type, answer) in [
                ("pingd", "NS", "7f000001.addr.pingd."), ("no.service.pingd", "A", "NXDOMAIN"),
                ("_api._tcp.service.pingd", "SRV", "0 4864 \(ports[0]) back.node.pingd."),
            ] {
                let arguments = ["@127.0.0.1", "-p", "\(front)", name, type]
                try eventually(answer) {
                    try TestProgram(installed: "dig").run(arguments).output.contains(answer)
                }
            }
        }

        @Test func `a template has a line for each instance`() throws {
            let template = "template={{name}}\n{{instance}} {{service}} {{weight}}"
            let output = try TestProgram("pingctl")
                .run(["members", "--service", "api", "-o", template, "--url", node.url]).output
            #expect(output == "back\nw1 127.0.0.1:\(ports[1]) 1\nw19 127.0.0.1:\(ports[0]) 19\n")
        }
    }
}
