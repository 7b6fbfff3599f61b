// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient
import TestSupport
import Testing

/// Requests whose connection goes over to another protocol.
@Suite(.scoped) struct UpgradeTests {
    private static let request = Head(.get, "/chat", fields: ["Upgrade": "echo"])

    @Test func `an upstream reads the end of the client's bytes, and has its own read`()
        async throws
    {
        let server = try ScriptedServer { peer, _ in
            let head = try peer.head()
            guard head.contains("Connection: Upgrade\r\n"), head.contains("Upgrade: echo\r\n")
            else {
                return
            }
            try peer.send("HTTP/1.1 101 Fine\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\nhello ")
            var seen: [UInt8] = []
            // Throws at the end of the client's bytes.
            while let byte = try? peer.bytes(1) { seen += byte }
            try peer.send(seen.reversed())
        }
        try await withClient(of: server.url) { client in
            let asked = Asked(client, Self.request)
            try eventually { asked.text == "hello " }
            #expect(asked.status == 101)
            try asked.exchange.write(Array("abc".utf8))
            try asked.exchange.write(Array("def".utf8))
            try asked.exchange.finish()
            try await asked.ends()
            #expect(asked.text == "hello fedcba")
            #expect(asked.taken == 6)
            try eventually { client.statistics.open == 0 }
        }
    }

    @Test func `an upstream that stays with HTTP is used again`() async throws {
        let server = try ScriptedServer { peer, _ in
            while true {
                _ = try peer.head()
                try peer.send("HTTP/1.1 426 Upgrade Required\r\nContent-Length: 2\r\n\r\nno")
            }
        }
        try await withClient(of: server.url) { client in
            for _ in 0..<2 {
                let asked = Asked(client, Self.request)
                try await asked.ends()
                #expect((asked.status, asked.text) == (426, "no"))
            }
            #expect(server.connections == 1)
        }
    }
}
