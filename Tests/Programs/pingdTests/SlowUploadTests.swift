// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Uploads that a gateway holds, beside a slow application and a stop.
@Suite(.scoped) struct SlowUploadTests {
    private let address = TestPort.address()

    private func gateway(_ server: ScriptedServer, _ options: [String]) throws -> NodeProcess {
        let site = ["--public-listen", address, "--publish", "a.test=web,b.test=own"]
        let services = ["--service", "web=\(server.url)", "--service", "own=\(server.url)"]
        let node = try NodeProcess("gateway", site + services + options)
        try eventually { try node.ask("GET /status").body.contains(#""ok":true"#) }
        return node
    }

    @Test(.whenAsked) func `an application that keeps reading a held body is not late`() throws {
        let turns = DispatchSemaphore(value: 0)
        let server = try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            if head.contains("/hang") { return try connection.skipUntilClose() }
            for turn in 0..<15 where head.hasPrefix("POST") {
                if turn < 4 { turns.wait() }
                _ = try connection.bytes(1 << 20)
            }
            try connection.send("HTTP/1.1 204 X\r\nConnection: close\r\n\r\n")
        }
        _ = try gateway(server, ["--site", "a.test timeout=2s"])
        let body = [UInt8](repeating: 65, count: 15 << 20)
        let visitor = try TestConnection(address, request: "POST /", host: "a.test", body: body)
        // Four timeouts take longer than one with its margin.
        for _ in 0..<4 {
            _ = try TestConnection(address, request: "GET /hang", host: "a.test").response()
            turns.signal()
        }
        #expect(try visitor.response().status == 204)
    }

    @Test func `a stop drains at once, and finishes the uploads even if no other member is left`()
        throws
    {
        let server = try ScriptedServer { connection, _ in
            guard (try? connection.request()) != nil else { return }
            try connection.send("HTTP/1.1 204 X\r\nConnection: close\r\n\r\n")
        }
        let other = try NodeProcess("other", ["--service", "web=\(server.url)"])
        let node = try gateway(server, ["--join", other.address])
        func count(_ health: String, at node: NodeProcess) throws -> Int {
            try node.ask("GET /services/web").body.ranges(of: #":"\#(health)""#).count
        }
        try eventually { try count("healthy", at: node) == 2 }
        let visitors = try ["a.test", "b.test"].map {
            let fields = ["Content-Length: 1", "Expect: 100-continue"]
            let visitor = try TestConnection(address, request: "POST /", fields: fields, host: $0)
            _ = try visitor.head()
            return visitor
        }
        node.program.send(signal: SIGTERM)
        try eventually { try count("draining", at: other) == 1 }
        try other.stop()
        for visitor in visitors { try visitor.send("a") }
        #expect(try visitors.map { try $0.response().status } == [204, 204])
    }
}
