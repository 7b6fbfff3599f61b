// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

extension RealPrograms {
    /// The abuse of `HTTPAbuseTests`, over TLS.
    @Suite struct SecureAbuseTests {
        @Test func `clients that drip their heads over TLS are told that it takes too long`() throws
        {
            let counters = try Siege.lay(["--http-header-timeout", "2s"], isSecure: true) {
                siege in
                let clients = try (0..<200).map { _ in try siege.client() }
                let head = Array("GET / HTTP/1.1\r\nHost: localhost\r\nX: ".utf8)
                for client in clients { client.send(head) }
                try clients.readToTheEnd {
                    for client in clients { client.send([0x78]) }
                }
                #expect(clients.allSatisfy { $0.status == 408 })
            }
            #expect(counters["http-timeouts"] == 200)
        }

        @Test func `1,000 idle TLS connections keep nobody from being served`() throws {
            try Siege.lay(isSecure: true) { siege in
                let clients = try (0..<1_000).map { _ in try siege.client() }
                #expect(try siege.figure("http-connections") == 1_002)
                clients.read(withinMilliseconds: 0)
                #expect(clients.allSatisfy { !$0.hasEnded && $0.received.isEmpty })
            }
        }

        @Test func `connections to a TLS port that come and go leave nothing behind`() throws {
            try Siege.lay(isSecure: true) { siege in
                var noise = SplitMix64(seed: 5)
                for number in 0..<2_000 {
                    switch number % 4 {
                    case 0: _ = try siege.client(net: 1 + number % 8)
                    case 1: try siege.client(net: 1 + number % 8).send("GET / HT".utf8)
                    case 2: try CrowdClient(port: siege.port).send(noise.bytes(300))
                    // The beginning of a record that never ends.
                    default: try CrowdClient(port: siege.port).send([22, 3, 1, 2, 0, 1, 0])
                    }
                }
            }
        }
    }
}
