// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Traffic that stays on the thread which has accepted it, and passes within the kernel.
@Suite(.scoped) struct SameHostTests {
    private let site: String = TestPort.address()
    private let forward: String = TestPort.address()

    /// Bytes in which a lost, repeated or misplaced piece shows.
    private static let large: [UInt8] = {
        let period: [UInt8] = (0..<100_003).map { UInt8(truncatingIfNeeded: $0 &* 7 ^ $0 >> 8) }
        // `joined()` would go byte by byte, which takes up to a minute under a sanitizer.
        return repeatElement(period, count: 120).reduce(into: [], +=)
    }()

    private func node(_ service: String, _ options: [String] = []) throws -> NodeProcess {
        let node = try NodeProcess(
            "node",
            [
                "--public-listen", site, "--publish", "shop.test=web", "--service",
                "web=\(service)",
                "--service-check-interval", "1h", "--service-check-timeout", "1h",
            ] + options
        )
        try eventually { try node.ask("GET /services/web").body.contains(#":"healthy""#) }
        return node
    }

    /// Reads in small pieces, so that the sender's socket is often full.
    private static func isLarge(readFrom connection: TestConnection) throws -> Bool {
        for start in stride(from: 0, to: large.count, by: 30_011) {
            let piece = large[start..<min(start + 30_011, large.count)]
            guard try connection.bytes(piece.count) == Array(piece) else { return false }
        }
        return true
    }

    @Test(arguments: ["0", "1GiB"])
    func `large bodies arrive whole in both directions, and the connection goes on`(buffer: String)
        throws
    {
        let server = try ScriptedServer.application { connection, _ in
            while (try? connection.head()) != nil {
                let status = try Self.isLarge(readFrom: connection) ? 200 : 400
                try connection.send(
                    "HTTP/1.1 \(status) X\r\nContent-Length: \(Self.large.count)\r\n\r\n"
                )
                try connection.send(Self.large)
            }
        }
        let log = try TemporaryFile("")
        let node = try node(server.url, ["--public-buffer", buffer, "--access-log", log.path])
        let connection = try TestConnection(site)
        for _ in 0..<2 {
            try connection.send(
                "PUT / HTTP/1.1\r\nHost: shop.test\r\nContent-Length: \(Self.large.count)\r\n\r\n"
            )
            try connection.send(Self.large)
            #expect(try connection.head().hasPrefix("HTTP/1.1 200"))
            #expect(try Self.isLarge(readFrom: connection))
        }
        try node.stop()
        let counts = #""bytesIn":\#(Self.large.count),"bytesOut":\#(Self.large.count)"#
        #expect(try String(contentsOfFile: log.path, encoding: .utf8).ranges(of: counts).count == 2)
    }

    @Test func `a large response that breaks off does not look complete`() throws {
        let server = try ScriptedServer { connection, _ in
            guard (try? connection.head()) != nil else { return }
            try connection.send(
                "HTTP/1.1 200 OK\r\nContent-Length: \(Self.large.count + 1)\r\n\r\n"
            )
            try connection.send(Self.large)
        }
        _ = try node(server.url)
        let connection = try TestConnection(site, request: "GET /", fields: [], host: "shop.test")
        #expect(try connection.head().contains("Content-Length: \(Self.large.count + 1)"))
        #expect(try connection.bytes(1 << 20) == Array(Self.large[..<(1 << 20)]))
        #expect(throws: TestConnection.EndOfStream.self) {
            try connection.bytes(Self.large.count + 1 - 1 << 20)
        }
    }

    @Test func `a forward carries large transfers in both directions, and each end`() throws {
        let server = try ScriptedServer { connection, _ in
            try connection.send("hello\r\n")
            guard (try? Self.isLarge(readFrom: connection)) == true,
                try connection.restUntilClose().isEmpty
            else { return }
            try connection.send(Self.large)
        }
        _ = try node(
            "tcp://127.0.0.1:\(server.listener.port)",
            ["--forward", "\(forward)=web", "--service-allow", "web=node", "--http-threads", "2"]
        )
        let connection = try TestConnection(forward)
        #expect(try connection.line() == "hello")
        try connection.send(Self.large)
        connection.endSending()
        #expect(try Self.isLarge(readFrom: connection))
        #expect(try connection.restUntilClose() == "")
    }

    @Test func `the limit of an instance's connections holds across threads, and all get a turn`()
        throws
    {
        let (busy, mayAnswer) = (Watched((now: 0, most: 0)), Watched(false))
        let used = Watched(0)
        let server = try ScriptedServer.application { connection, _ in
            var isUsed = false
            while (try? connection.head()) != nil {
                if !exchange(&isUsed, with: true) { used.update { $0 += 1 } }
                busy.update { $0 = ($0.now + 1, max($0.most, $0.now + 1)) }
                try eventually { mayAnswer.value }
                busy.update { $0.now -= 1 }
                try connection.send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
            }
        }
        let node = try node(
            server.url,
            ["--http-threads", "4", "--service-connections", "web=2", "--proxy-timeout", "1h"]
        )
        let visitors = try (0..<24).map { _ in try TestConnection(site) }
        for round in 1...5 {
            for visitor in visitors {
                try visitor.send("GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n")
            }
            let served = "\npingd_proxy_served_total \(round * visitors.count)\n"
            try eventually {
                try busy.value.most >= 2 && node.ask("GET /metrics").body.contains(served)
            }
            mayAnswer.update { $0 = true }
            for visitor in visitors { #expect(try visitor.response().status == 200) }
        }
        #expect(busy.value.most == 2)
        #expect(used.value <= 4, "the threads hand their connections over")
    }

    @Test(arguments: [true, false])
    func `a WebSocket ends with a close frame at a deploy, and when the node stops`(isDeploy: Bool)
        throws
    {
        let server = try ScriptedServer { connection, _ in
            guard (try? connection.head()) != nil else { return }
            try connection.send(
                "HTTP/1.1 101 Go\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n"
            )
            try connection.send([0x81, 2, 0x68, 0x69])
            try? connection.skipUntilClose()
        }
        let node = try node(
            server.url,
            ["--service-register", "127.0.0.1/32", "--shutdown-timeout", "1s"]
        )
        let connection = try TestConnection(
            site,
            request: "GET /",
            fields: ["Connection: upgrade", "Upgrade: websocket"],
            host: "shop.test"
        )
        #expect(try connection.head().hasPrefix("HTTP/1.1 101"))
        #expect(try connection.bytes(4) == [0x81, 2, 0x68, 0x69])
        if isDeploy {
            _ = try node.ask("POST /services/web/drain?endStreams=1ms")
        } else {
            node.program.send(signal: SIGTERM)
        }
        #expect(try connection.bytes(4) == [0x88, 2, 0x03, 0xF4])
        #expect(try connection.restUntilClose() == "")
    }
}
