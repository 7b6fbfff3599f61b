// SPDX-License-Identifier: Apache-2.0

import Glibc
import HTTP1
import HTTPServer
import Reactor
import TLS
import TestSupport
import Testing

/// A server that speaks TLS, and clients that do it well, badly or not at all.
///
/// `SocketVectorTests` run every case of HTTP over TLS, too.
@Suite(.scoped) struct SecureServerTests {
    private let hello = "GET /hello/x HTTP/1.1\r\nHost: a\r\n\r\n"

    private func withSecureServer(
        _ change: (inout ServerSettings) -> Void = { _ in },
        _ body: (Server, ServerTrust) async throws -> Void
    ) async throws {
        let identity = try TestCertificates.identity()
        let trust = try TestCertificates.trust()
        try await withServer {
            $0.identity = identity
            change(&$0)
        } _: { server, _ in
            try await body(server, trust)
        }
    }

    private func isEmpty(_ server: Server) async throws {
        try eventually { server.statistics.connectionsOpen == 0 }
    }

    @Test func `large and many responses arrive whole, also at a client that reads late`()
        async throws
    {
        try await withSecureServer { server, trust in
            let client = try TestConnection(server.boundAddress, trust: trust)
            let requests = String(repeating: "GET /large HTTP/1.1\r\nHost: a\r\n\r\n", count: 20)
            try client.send(requests + hello)
            let other = try TestConnection(server.boundAddress, trust: trust)
            try other.send(hello)
            #expect(try other.response().status == 200)
            for _ in 0..<20 { #expect(try client.response().body.utf8.count == 1_000_000) }
            #expect(try client.response().body == "hello x")
        }
    }

    @Test func `a large body arrives whole`() async throws {
        try await withSecureServer { server, trust in
            let client = try TestConnection(server.boundAddress, trust: trust)
            let body = String(repeating: "0123456789", count: 90_000)
            let length = body.utf8.count
            let head = "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: \(length)\r\n\r\n"
            for _ in 0..<3 {
                try client.send(head + body)
                #expect(try client.response().body == body)
            }
        }
    }

    @Test func `a client that speaks plain HTTP is told to use https`() async throws {
        try await withSecureServer { server, _ in
            for request in [hello, "DELETE / HTTP/1.1\r\nHost: a\r\n\r\n", "options"] {
                let client = try TestConnection(server.boundAddress)
                try client.send(request)
                let response = try client.response()
                #expect(response.status == 400)
                #expect(response.body.contains("write https:// instead of http://"))
                #expect(try client.restUntilClose() == "")
            }
            #expect(server.statistics.faults["plainHTTP"] == 3)
            #expect(server.statistics.handshakeFailures == 0)
            try await isEmpty(server)
        }
    }

    @Test func `a handshake that is cut anywhere leaves nothing behind`() async throws {
        try await withSecureServer { server, trust in
            let whole = try Relay(to: server.boundAddress, trust).pass(hello)
            #expect(whole.response.hasPrefix("HTTP/1.1 200"))
            for limit in stride(from: 0, to: whole.count, by: 5) {
                _ = try Relay(to: server.boundAddress, trust).pass(hello, atMost: limit)
            }
            try await isEmpty(server)
            let client = try TestConnection(server.boundAddress, trust: trust)
            try client.send(hello)
            #expect(try client.response().status == 200)
        }
    }

    @Test func `a handshake that comes byte by byte succeeds`() async throws {
        try await withSecureServer { server, trust in
            let relay = try Relay(to: server.boundAddress, trust)
            #expect(try relay.pass(hello, pieces: 1).response.hasPrefix("HTTP/1.1 200"))
        }
    }

    @Test func `garbage in, before and after the handshake ends the connection`() async throws {
        try await withSecureServer { server, trust in
            let whole = try Relay(to: server.boundAddress, trust).pass(hello).count
            // Plain text where a record is expected, too.
            for last in [[UInt8](repeating: 0xFF, count: 1_000), Array(hello.utf8)] {
                for limit in [0, 5, whole / 4, whole / 2, whole - 50, whole - 1] {
                    _ = try Relay(to: server.boundAddress, trust)
                        .pass(hello, atMost: limit, then: last)
                }
            }
            try await isEmpty(server)
        }
    }

    @Test func `a client that does not finish its handshake is closed in time`() async throws {
        try await withSecureServer {
            $0.limits.headTime = .milliseconds(50)
        } _: { server, _ in
            let client = try TestConnection(server.boundAddress)
            #expect(try client.restUntilClose() == "")
            #expect(server.statistics.handshakeFailures == 1)
        }
    }

    @Test func `connections above the cap get 503 over TLS`() async throws {
        try await withSecureServer {
            $0.connections = 1
        } _: { server, trust in
            let first = try TestConnection(server.boundAddress, trust: trust)
            try first.send(hello)
            #expect(try first.response().status == 200)
            let second = try TestConnection(server.boundAddress, trust: trust)
            #expect(try second.response().status == 503)
            #expect(try second.restUntilClose() == "")
        }
    }

    @Test func `many handshakes at once all succeed`() async throws {
        try await withSecureServer {
            $0.threads = 2
        } _: { server, trust in
            try await withThrowingTaskGroup { group in
                for _ in 0..<8 {
                    group.addTask {
                        for _ in 0..<25 {
                            let client = try TestConnection(server.boundAddress, trust: trust)
                            try client.send(hello)
                            #expect(try client.response().status == 200)
                        }
                    }
                }
                try await group.waitForAll()
            }
            try await isEmpty(server)
        }
    }

    @Test func `a new certificate counts for new connections, and cuts off none`() async throws {
        try await withSecureServer { server, trust in
            let open = try TestConnection(server.boundAddress, trust: trust)
            #expect(open.serverName == "server")
            server.replaceIdentity(with: try TestCertificates.identity("renewed"))
            #expect(try TestConnection(server.boundAddress, trust: trust).serverName == "renewed")
            try open.send(hello)
            #expect(try open.response().status == 200)
        }
    }

    @Test func `a handshake that began before a new CA is judged by it`() async throws {
        try await withSecureServer { server, trust in
            let socket = try TestSocket(to: server.boundAddress)
            try eventually { server.statistics.connectionsOpen == 1 }
            server.replaceIdentity(with: try TestCertificates.identity(asksForCertificates: true))
            server.readmit()
            await server.turned()
            let tls = try trust.connect(over: socket)
            try await isEmpty(server)
            withExtendedLifetime((tls, socket)) {}
        }
    }

    @Test func `a client without the certificate that the server wants gets no response`()
        async throws
    {
        let identity = try TestCertificates.identity(asksForCertificates: true)
        try await withServer {
            $0.identity = identity
        } _: { server, _ in
            let client = try TestConnection(server.boundAddress, trust: TestCertificates.trust())
            // With TLS 1.3 the client learns of the refusal when it reads.
            try? client.send(hello)
            #expect(throws: (any Error).self) { try client.response() }
            try eventually { server.statistics.handshakeFailures == 1 }
            #expect(server.statistics.requests == 0)
            try await isEmpty(server)
        }
    }
}

/// Stands between a TLS client and a server, and decides which bytes of the client get through.
private final class Relay {
    private let ends: [Int32]
    private let server: TestConnection
    private let tls: TLSStream

    init(to address: String, _ trust: ServerTrust) throws {
        var ends: [Int32] = [-1, -1]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &ends) == 0)
        for end in ends { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
        self.ends = ends
        server = try TestConnection(address)
        tls = try trust.connect(on: ends[0], to: "localhost")
    }

    deinit { for end in ends { close(end) } }

    /// Sends a request through TLS, in pieces of that size.
    ///
    /// After `limit` bytes the server gets `last` and the end of the connection instead.
    ///
    /// - Returns: the beginning of the response, and how many bytes the server got.
    func pass(
        _ request: String,
        atMost limit: Int = .max,
        pieces: Int = 65_536,
        then last: [UInt8] = []
    ) throws -> (response: String, count: Int) {
        var (count, isOpen, hasAsked) = (0, false, false)
        while true {
            if !isOpen { isOpen = tls.shakeHands() == .done }
            if isOpen, !hasAsked {
                hasAsked = true
                _ = try Array(request.utf8).withUnsafeBytes {
                    try tls.write($0, UnsafeRawBufferPointer(rebasing: $0[..<0]))
                }
            }
            var buffer = [UInt8](repeating: 0, count: 65_536)
            let taken = max(0, recv(ends[1], &buffer, buffer.count, 0))
            for start in stride(from: 0, to: taken, by: pieces) {
                let piece = buffer[start..<min(taken, start + pieces)].prefix(limit - count)
                count += piece.count
                try? server.send(Array(piece))
            }
            guard count < limit else {
                try? server.send(last)
                server.endSending()
                return ("", count)
            }
            if hasAsked {
                let read = try buffer.withUnsafeMutableBytes { try tls.read(into: $0) }
                if case .bytes(let length) = read {
                    return (String(decoding: buffer[..<length], as: UTF8.self), count)
                }
            }
            if taken == 0 {
                let answer = try server.receive()
                try #require(!answer.isEmpty, "the server has closed the connection")
                _ = answer.withUnsafeBytes { send(ends[1], $0.baseAddress, $0.count, 0) }
            }
        }
    }
}
