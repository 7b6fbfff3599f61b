// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// The same bursts at `rate-limit` and nginx's `limit_req`, as docs/proxy/sites.md pairs them.
    ///
    /// The two differ in these ways:
    /// - pingd's burst is the count itself. nginx's is `burst` plus one, and none by default.
    /// - pingd never delays a request. nginx does, unless it has `nodelay`.
    /// - pingd returns 429 with `Retry-After`, and nginx 503 by default.
    /// - pingd counts an IPv6 client by its /64, and nginx by its address.
    /// - nginx counts in thousandths of a request per second, so `10r/m` means one every 6.02 s.
    /// - In a full table, pingd keeps the clients that it is limiting. nginx drops the least
    ///   recently used.
    @Suite(.enabled(if: TestRun.has("nginx"), "no nginx: scripts/test --peers"))
    struct RateLimitPeerTests {
        private static let count: Int = 5
        private static let interval: Duration = .seconds(1) / count

        private let ours = TestPort.address()
        private let theirs = TestPort.address()

        init() throws {
            let folder = try Temporary.folder().path
            let configuration = """
                daemon off; master_process off; pid \(folder)/pid; error_log \(folder)/log;
                events {}
                http {
                    access_log off;
                    client_body_temp_path \(folder)/a; proxy_temp_path \(folder)/b;
                    fastcgi_temp_path \(folder)/c; uwsgi_temp_path \(folder)/d;
                    scgi_temp_path \(folder)/e;
                    set_real_ip_from 127.0.0.1; real_ip_header X-Forwarded-For;
                    limit_req_zone $binary_remote_addr zone=all:1m rate=\(Self.count)r/s;
                    server {
                        listen \(theirs);
                        location / {
                            limit_req zone=all burst=\(Self.count - 1) nodelay;
                            empty_gif;
                        }
                    }
                }
                """
            try Data(configuration.utf8).write(to: URL(fileURLWithPath: "\(folder)/conf"))
            try TestProgram(installed: "nginx").start(
                ["-p", folder, "-c", "\(folder)/conf", "-e", "\(folder)/log"]
            )
            _ = try NodeProcess.local(
                "node1",
                [
                    "--public-listen", ours, "--public-trusted-proxy", "127.0.0.1",
                    "--site", "a.test respond=200", "--site", "a.test rate-limit=\(Self.count)/s",
                ]
            )
            for server in [ours, theirs] {
                try eventually { (try? visit(server, from: "192.0.2.255"))?.status == 200 }
            }
        }

        private func visit(_ server: String, from client: String) throws -> TestResponse {
            let fields = ["X-Forwarded-For: \(client)"]
            return try TestConnection(server, request: "GET /", fields: fields, host: "a.test")
                .response()
        }

        /// The bounds meet unless the machine stalls: only time that has passed can refill.
        @Test(arguments: 1...3) func `both admit the same requests of seeded bursts`(seed: UInt64)
            throws
        {
            for (server, refusal) in [ours: 429, theirs: 503] {
                var chance = SplitMix64(seed: seed)
                let start = ContinuousClock.now
                var (saved, least, admitted, waited) = (Self.count, 0, 0, 0)
                for _ in 0..<4 {
                    let size = Int.random(in: 1...12, using: &chance)
                    let statuses = try (0..<size).map { _ in
                        try visit(server, from: "192.0.2.1").status
                    }
                    #expect(Set(statuses).isSubset(of: [200, refusal]))
                    admitted += statuses.count { $0 == 200 }
                    least += min(size, saved)
                    let beyond = Int((ContinuousClock.now - start) / Self.interval) - waited
                    #expect(least...least + beyond ~= admitted, "\(server): \(statuses)")
                    let intervals = Int.random(in: 0...3, using: &chance)
                    // nginx's clock has whole milliseconds.
                    pause(for: Self.interval * intervals + .milliseconds(10))
                    saved = min(Self.count, saved - min(size, saved) + intervals)
                    waited += intervals
                }
            }
        }
    }
}
