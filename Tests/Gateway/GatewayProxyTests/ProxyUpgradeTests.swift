// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import HTTP1
import HTTPServer
import MessageBuffers
import Synchronization
import TestSupport
import Testing

@testable import GatewayTestSupport
@testable import GatewayTraffic
@testable import Memberlist

/// Connections through the proxy that go over to another protocol, such as WebSocket.
@Suite(.scoped) struct ProxyUpgradeTests {
    private static let wish = ["Connection: Upgrade", "Upgrade: mirror"]

    /// Asks for the protocol of `/mirror`, and returns the connection and the head of the answer.
    private func open(
        _ proxied: Proxied,
        to path: String = "/proxy/node2/mirror"
    ) throws -> (connection: TestConnection, head: String) {
        let connection = try proxied.served.open("GET \(path)", fields: Self.wish)
        var head: [UInt8] = []
        while !head.suffix(4).elementsEqual("\r\n\r\n".utf8) {
            let bytes = try connection.receive()
            guard !bytes.isEmpty else { break }
            head += bytes
        }
        return (connection, String(decoding: head, as: UTF8.self))
    }

    private func read(_ connection: TestConnection, _ count: Int = .max) throws -> [UInt8] {
        var all: [UInt8] = []
        while all.count < count {
            let bytes = try connection.receive()
            guard !bytes.isEmpty else { break }
            all += bytes
        }
        return all
    }

    @Test(arguments: Proxied.Way.allCases)
    func `bytes go both ways, and each side may end first`(way: Proxied.Way) async throws {
        try await Proxied.run(over: way) { proxied in
            let (connection, head) = try open(proxied)
            #expect(head.hasPrefix("HTTP/1.1 101 Switching Protocols\r\n"), "\(head)")
            for field in ["Upgrade: mirror", "Connection: Upgrade", "X-Seen: /mirror"] {
                #expect(head.contains("\r\n\(field)\r\n"), "\(field)")
            }
            for text in ["one", "\u{0}\r\n\r\n", "three"] {
                try connection.send(Array(text.utf8))
                #expect(try read(connection, text.utf8.count) == Array(text.utf8))
            }
            connection.endSending()
            #expect(try read(connection) == Array("bye".utf8))
            try await proxied.settled()
        }
    }

    @Test(arguments: Proxied.Way.allCases)
    func `a slow reader holds its application back and loses nothing`(way: Proxied.Way)
        async throws
    {
        try await Proxied.run(over: way) { proxied in
            let (connection, _) = try open(proxied)
            let piece = Pattern.bytes(1 << 20)
            Thread.detachNewThread {
                for _ in 0..<16 { try? connection.send(piece) }
                connection.endSending()
            }
            // Long enough for everything on the way to fill.
            pause(for: .milliseconds(200))
            let all = try read(connection)
            try #require(all.count == 16 << 20 + 3)
            let isSame = all.withUnsafeBytes { all in
                (0..<16).allSatisfy { memcmp(all.baseAddress! + $0 << 20, piece, 1 << 20) == 0 }
            }
            #expect(isSame)
            try await proxied.settled()
        }
    }

    @Test(arguments: Proxied.Way.allCases)
    func `an application that stays with HTTP is heard`(way: Proxied.Way) async throws {
        try await Proxied.run(over: way) { proxied in
            let wish = ["Connection: Upgrade", "Upgrade: chess"]
            let refused = try proxied.served.ask("GET /proxy/node2/mirror", fields: wish)
            #expect(refused.status == 426)
            let plain = try proxied.served.ask("GET /proxy/node2/plain", fields: Self.wish)
            #expect((plain.status, plain.body) == (200, "GET /plain"))
            try await proxied.settled()
        }
    }

    @Test func `a client that goes ends its connection at the application`() async throws {
        try await Proxied.run { proxied in
            var connection: TestConnection? = try open(proxied).connection
            try connection?.send([1])
            connection = nil
            try await proxied.settled()
        }
    }

    @Test func `a wish that cannot be meant is overlooked`() async throws {
        try await Proxied.run { proxied in
            let wishes = [
                ["Upgrade: mirror"], ["Connection: Upgrade", "Upgrade: h2c", "HTTP2-Settings: x"],
            ]
            for wish in wishes {
                let answer = try proxied.served.ask("GET /proxy/node2/a", fields: wish)
                #expect((answer.status, answer.body) == (200, "GET /a"), "\(wish)")
                let fields = try #require(proxied.upstream.heads.withLock { $0.last?.fields })
                #expect(!fields.contains("Upgrade") && !fields.contains("HTTP2-Settings"))
            }
            let post = try proxied.served.ask("POST /proxy/node2/a", fields: Self.wish, body: [1])
            #expect(post.status == 200)
        }
    }
}
