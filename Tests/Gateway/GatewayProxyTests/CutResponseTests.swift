// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import TestSupport
import Testing

@testable import GatewayTestSupport

/// What clients see of responses that a drain cuts.
@Suite(.scoped) struct CutResponseTests {
    private static let events: String =
        "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: 1\r\n"

    /// Returns a node whose application sends `start`, and then nothing.
    private func node(sending start: String) async throws -> Station {
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send(start)
            _ = try connection.receive()
        }
        let node = try await Station.start("web1")
        try node.offer(at: application.url)
        try node.sees(healths: "healthy")
        return node
    }

    private func open(after query: String, at node: Station) throws -> Int {
        try node.served.ask("POST /services/api/drain?" + query).decoded(DrainBody.self).open
    }

    /// Whether the connection ends with a reset, and not with a close.
    private func isReset(_ client: TestConnection) throws -> Bool {
        do {
            try client.skipUntilClose()
            return false
        } catch let failure as TestSocket.Failure {
            return failure.code == ECONNRESET
        }
    }

    @Test(arguments: ["text/event-stream", "*/*"])
    func `only a client that connects again gets a regular end`(accepted: String) async throws {
        let node = try await node(sending: Self.events)
        let client = try node.served.open(
            "GET /services/api/proxy/",
            fields: ["Accept: \(accepted)"]
        )
        try client.head()
        _ = try client.chunk()
        #expect(try open(after: "timeout=10ms", at: node) == 1)
        #expect(try open(after: "endStreams=0s", at: node) == 0)
        #expect(try client.restUntilClose() == (accepted == "*/*" ? "" : "0\r\n\r\n"))
    }

    @Test func `a drain waits for the event stream that answers a POST`() async throws {
        let node = try await node(sending: Self.events)
        let fields: [String] = ["Accept: text/event-stream"]
        let post = try node.served.open("POST /services/api/proxy/", fields: fields, body: [])
        let get = try node.served.open("GET /services/api/proxy/", fields: fields)
        try post.head()
        try get.head()
        _ = try open(after: "endStreams=0s&timeout=1ms", at: node)
        _ = try get.chunks()
        try eventually { try open(after: "endStreams=0s&timeout=50ms", at: node) == 1 }
        withExtendedLifetime(post) {}
    }

    @Test func `a client of HTTP 1.0 gets a reset`() async throws {
        let node = try await node(sending: Self.events)
        let client = try TestConnection(node.served.address)
        try client.send("GET /services/api/proxy/ HTTP/1.0\r\nHost: localhost\r\n\r\n")
        try client.head()
        #expect(try open(after: "endStreams=0s", at: node) == 0)
        #expect(try isReset(client))
    }

    @Test(arguments: ["websocket", "tcp"])
    func `a protocol without a close frame gets a reset`(name: String) async throws {
        let fields: String = "Connection: Upgrade\r\nUpgrade: \(name)\r\n\r\n"
        let node = try await node(sending: "HTTP/1.1 101 Go\r\n" + fields)
        let client = try TestConnection(node.served.address)
        try client.send("GET /services/api/proxy/ HTTP/1.1\r\nHost: localhost\r\n" + fields)
        try client.head()
        #expect(try open(after: "endStreams=0s", at: node) == 0)
        #expect(try isReset(client) == (name == "tcp"))
    }
}
