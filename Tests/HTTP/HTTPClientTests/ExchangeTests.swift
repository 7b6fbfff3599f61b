// SPDX-License-Identifier: Apache-2.0

import Foundation
import HTTP1
import HTTPClient
import Synchronization
import TestSupport
import Testing

/// Successful requests over real sockets.
@Suite(.scoped) struct ExchangeTests {
    private static let short = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nX-A: b\r\n\r\nhi"

    @Test func `a request goes out with the upstream's Host, and its response comes back`()
        async throws
    {
        let heads = Mutex<[String]>([])
        let server = try ScriptedServer { peer, _ in
            let head = try peer.head()
            heads.withLock { $0.append(head) }
            try peer.send(Self.short)
            try peer.skipUntilClose()
        }
        try await withClient(of: server.url) { client in
            let asked = Asked(client, get: "/a?b")
            try await asked.ends()
            let host = server.url.dropFirst("http://".count)
            #expect(heads.withLock { $0 } == ["GET /a?b HTTP/1.1\r\nHost: \(host)\r\n\r\n"])
            let fields: HeaderFields = ["Content-Length": "2", "X-A": "b"]
            #expect(
                asked.all == [
                    .head(Head(.ok, fields: fields, length: 2), body: .bytes(2)),
                    .body(Array("hi".utf8)),
                    .end(trailers: [:]),
                ]
            )
            try eventually { client.statistics.completed == 1 }
        }
    }

    @Test func `a connection serves one request after the other`() async throws {
        let server = try ScriptedServer { peer, _ in
            while true {
                let target = try peer.head().split(separator: " ")[1]
                try peer.send("HTTP/1.1 200 OK\r\nContent-Length: \(target.count)\r\n\r\n\(target)")
            }
        }
        try await withClient(of: server.url) { client in
            for index in 0..<20 {
                let asked = Asked(client, get: "/\(index)")
                try await asked.ends()
                #expect(asked.text == "/\(index)")
            }
            #expect(server.connections == 1)
            #expect(client.statistics.connects == 1)
        }
    }

    @Test func `chunks and trailers go both ways`() async throws {
        let server = try ScriptedServer { peer, _ in
            _ = try peer.head()
            let (content, trailers) = try peer.chunks()
            try peer.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
            for start in stride(from: 0, to: content.count, by: 50_000) {
                let piece = Array(content[start..<min(content.count, start + 50_000)])
                try peer.send(String(piece.count, radix: 16) + "\r\n")
                try peer.send(piece)
                try peer.send("\r\n")
            }
            try peer.send("0\r\n" + trailers.map { "\($0)!\r\n" }.joined() + "\r\n")
            try peer.skipUntilClose()
        }
        try await withClient(of: server.url) { client in
            let request = Head(.post, "/", fields: [:], length: .chunked)
            let asked = Asked(client, request)
            let content = Pattern.bytes(400_000)
            try asked.exchange.write(Array(content[..<1]))
            try asked.exchange.write(Array(content[1..<300_000]))
            try asked.exchange.write(Array(content[300_000...]))
            try asked.exchange.finish(trailers: ["X-Sum": "7"])
            try await asked.ends()
            #expect(asked.content == content)
            #expect(asked.all.last == .end(trailers: ["X-Sum": "7!"]))
            #expect(asked.taken == content.count)
        }
    }

    @Test func `an upload larger than all windows arrives, its writer held back`() async throws {
        let sum = Mutex(0)
        let total = 6_000_000
        let server = try ScriptedServer { peer, _ in
            _ = try peer.head()
            var left = total
            while left > 0 {
                let piece = try peer.bytes(min(left, 50_000))
                left -= piece.count
                sum.withLock { sum in for byte in piece { sum = sum &* 31 &+ Int(byte) } }
            }
            try peer.send(Self.short)
            try peer.skipUntilClose()
        }
        try await withClient(of: server.url) { client in
            let request = Head(.put, "/", fields: [:], length: .bytes(total))
            let asked = Asked(client, request)
            let content = Pattern.bytes(total)
            for start in stride(from: 0, to: total, by: 60_000) {
                let window = UpstreamSettings.writeWindow
                let end = min(total, start + 60_000)
                try eventually { end - asked.taken <= window || asked.isOver }
                try asked.exchange.write(Array(content[start..<end]))
            }
            try asked.exchange.finish()
            try await asked.ends()
            let expected = content.reduce(0) { $0 &* 31 &+ Int($1) }
            #expect(sum.withLock { $0 } == expected)
        }
    }

    @Test(arguments: [true, false])
    func `a body that nobody consumes is left with the upstream, and then comes whole`(
        hasLength: Bool
    ) async throws {
        let content = Pattern.bytes(8_000_000)
        let server = try ScriptedServer { peer, _ in
            _ = try peer.head()
            let length = hasLength ? "Content-Length: \(content.count)\r\n" : ""
            try peer.send("HTTP/1.1 200 OK\r\n\(length)\r\n")
            try peer.send(content)
        }
        try await withClient(of: server.url) { client in
            let request = Head(.get, "/", fields: [:])
            let asked = Asked(client, request, consumes: false)
            let window = UpstreamSettings(try UpstreamAddress(server.url)).window
            try eventually { asked.contentCount >= window }
            // Events that were on their way would arrive before the end of another request.
            try await Asked(client, get: "/").ends()
            #expect(asked.contentCount < window + 256 * 1_024)
            var consumed = 0
            while !asked.isOver {
                let count = asked.contentCount - consumed
                if count > 0 { try asked.exchange.consume(count) }
                consumed += count
                try eventually { asked.contentCount > consumed || asked.isOver }
            }
            try await asked.ends()
            #expect(asked.content == content)
        }
    }

    @Test func `interim responses are told before the final one`() async throws {
        let server = try ScriptedServer { peer, _ in
            _ = try peer.head()
            try peer.send("HTTP/1.1 100 Continue\r\n\r\n")
            let body = try peer.bytes(3)
            try peer.send("HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 200 OK\r\n")
            try peer.send("Content-Length: 3\r\n\r\n")
            try peer.send(body)
            try peer.skipUntilClose()
        }
        try await withClient(of: server.url) { client in
            let fields: HeaderFields = ["Expect": "100-continue"]
            let request = Head(.post, "/", fields: fields, length: .bytes(3))
            let asked = Asked(client, request)
            try eventually { asked.all == [.interim(HTTPStatus(100), [:])] }
            try asked.exchange.write(Array("abc".utf8))
            try await asked.ends()
            #expect(asked.text == "abc")
            #expect(asked.all.contains(.interim(HTTPStatus(103), ["Link": "x"])))
        }
    }

    @Test(arguments: [0, 1_000])
    func `an answer without content leaves its connection in use, unless it announces some`(
        length: Int
    ) async throws {
        let server = try ScriptedServer { peer, _ in
            while true {
                let head = try peer.head()
                let status = head.hasPrefix("HEAD") ? "200 OK" : "304 Not Modified"
                try peer.send("HTTP/1.1 \(status)\r\nContent-Length: \(length)\r\n\r\n")
            }
        }
        try await withClient(of: server.url) { client in
            for method in [HTTPMethod.head, .get, .head] {
                let asked = Asked(client, Head(method, "/", fields: [:]))
                try await asked.ends()
                #expect(asked.content.isEmpty)
            }
            #expect(server.connections == (length == 0 ? 1 : 3))
        }
    }

    @Test func `a unix socket is spoken to as well`() async throws {
        let path = Temporary.path()
        let server = try ScriptedServer(unixPath: path) { peer, _ in
            let head = try peer.head()
            try peer.send("HTTP/1.1 200 OK\r\n\r\n\(head.split(separator: "\r\n")[1])")
        }
        try await withClient(of: server.url) { client in
            let asked = Asked(client, get: "/")
            try await asked.ends()
            #expect(asked.text == "Host: localhost")
        }
    }

    @Test func `a unix socket whose queue is full is waited for`() async throws {
        let path = Temporary.path()
        let gate = DispatchSemaphore(value: 0)
        let server = try ScriptedServer(unixPath: path, backlog: 0, gate: gate) { peer, _ in
            while true {
                _ = try peer.head()
                try peer.send(Self.short)
            }
        }
        try await withClient(of: server.url) { client in
            let all = (0..<20).map { Asked(client, get: "/\($0)") }
            try eventually { client.statistics.waiting > 0 }
            gate.signal()
            for asked in all { try await asked.ends() }
            #expect(client.statistics.connectFailures == 0)
        }
    }

    @Test func `a server with a short queue gets only a few dials at once`() async throws {
        let gate = DispatchSemaphore(value: 0)
        let server = try ScriptedServer(backlog: 2, gate: gate) { peer, _ in
            _ = try peer.head()
            try peer.send("HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nhi")
        }
        try await withClient(of: server.url, { $0.connectTime = .seconds(600) }) { client in
            let all = (0..<100).map { Asked(client, get: "/\($0)") }
            // Three are in the queue, and four are unanswered and dialled anew.
            try eventually { client.statistics.waiting == 93 && client.statistics.connects > 7 }
            gate.signal()
            for asked in all { try await asked.ends() }
            #expect(client.statistics.connectFailures == 0)
        }
    }

    @Test func `requests behind unanswered dials are given up with them`() async throws {
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        let server = try ScriptedServer(backlog: 0, gate: gate) { _, _ in }
        try await withClient(of: server.url, { $0.connectTime = .milliseconds(200) }) { client in
            let all = (0..<50).map { Asked(client, get: "/\($0)") }
            for asked in all.dropFirst() { try await asked.ends(with: .connectTimeout) }
            try eventually { client.statistics.open == 1 }
        }
    }

    @Test func `a name is looked up`() async throws {
        let server = try ScriptedServer { peer, _ in
            _ = try peer.head()
            try peer.send(Self.short)
        }
        let address = server.url.replacing("127.0.0.1", with: "localhost")
        try await withClient(of: address) { client in
            let asked = Asked(client, get: "/")
            try await asked.ends()
            #expect(asked.text == "hi")
        }
    }

    @Test func `a thousand requests at once are each answered their own`() async throws {
        let server = try ScriptedServer { peer, _ in
            while true {
                let target = try peer.head().split(separator: " ")[1]
                try peer.send("HTTP/1.1 200 OK\r\nContent-Length: \(target.count)\r\n\r\n\(target)")
            }
        }
        try await withClient(of: server.url) { client in
            let asked = (0..<1_000).map { Asked(client, get: "/\($0)") }
            for (index, asked) in asked.enumerated() {
                try await asked.ends()
                #expect(asked.text == "/\(index)")
            }
            try eventually { client.statistics.completed == 1_000 }
        }
    }

    @Test func `no more connections are open than may be`() async throws {
        let open = Atomic(0)
        let most = Atomic(0)
        let server = try ScriptedServer { peer, _ in
            let now = open.add(1, ordering: .relaxed).newValue
            most.max(now, ordering: .relaxed)
            defer { open.subtract(1, ordering: .relaxed) }
            while true {
                _ = try peer.head()
                try peer.send(Self.short)
            }
        }
        try await withClient(of: server.url, { $0.connections = 4 }) { client in
            let asked = (0..<200).map { Asked(client, get: "/\($0)") }
            for asked in asked { try await asked.ends() }
            #expect(most.load(ordering: .relaxed) <= 4)
            #expect(client.statistics.open <= 4)
        }
    }
}
