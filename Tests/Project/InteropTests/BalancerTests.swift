// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// Several nodes behind one nginx, with the configuration that docs/SECURITY.md links to.
    @Suite(.enabled(if: TestRun.has("nginx"), "no nginx: scripts/test --peers"))
    struct BalancerTests {
        /// That configuration, with these nodes in place of its own.
        private static func upstream(_ nodes: [NodeProcess]) throws -> String {
            let file = Repository.file("docs/api-proxies/nginx-balancer.conf")
            var block = try String(contentsOf: file, encoding: .utf8)
            for (index, node) in nodes.enumerated() {
                let shown = "10.0.0.\(index + 1):8946"
                #expect(block.contains(shown))
                block = block.replacing(shown, with: "127.0.0.1:\(node.httpPort)")
            }
            return block
        }

        @Test func `a repeated message with a key is carried out once behind a balancer`() throws {
            let nodes = [try NodeProcess.local("node1"), try NodeProcess.local("node2")]
            let folder = try Temporary.folder().path
            let port = TestPort.next()
            let configuration = """
                daemon off; master_process off; pid \(folder)/pid; error_log \(folder)/log;
                events {}
                http {
                    access_log off;
                    client_body_temp_path \(folder)/a; proxy_temp_path \(folder)/b;
                    fastcgi_temp_path \(folder)/c; uwsgi_temp_path \(folder)/d;
                    scgi_temp_path \(folder)/e;
                    \(try Self.upstream(nodes))
                    server {
                        listen 127.0.0.1:\(port);
                        location / {
                            proxy_pass http://nodes;
                            proxy_set_header Host $http_host;
                        }
                    }
                }
                """
            try Data(configuration.utf8).write(to: URL(fileURLWithPath: "\(folder)/conf"))
            try TestProgram(installed: "nginx").start(
                [
                    "-p", folder, "-c", "\(folder)/conf", "-e", "\(folder)/log",
                ]
            )
            let url = "http://127.0.0.1:\(port)"
            try eventually("nginx to answer", within: .seconds(20)) {
                try TestProgram(installed: "curl").run(["--silent", "\(url)/healthz"]).status == 0
            }
            for key in 0..<40 {
                for _ in 0..<2 {
                    let sent = try TestProgram(installed: "curl").run(
                        [
                            "--silent", "--fail", "--header", "Idempotency-Key: \(key)",
                            "--data", #"{"key":"k","value":\#(key)}"#, "\(url)/broadcast",
                        ]
                    )
                    #expect(sent.status == 0)
                }
            }
            var replayed: UInt64 = 0
            for node in nodes {
                let count = try node.counters()["idempotency-keys-replayed"] ?? 0
                #expect(count > 0, "both nodes have their share")
                replayed += count
            }
            #expect(replayed == 40)
        }
    }
}
