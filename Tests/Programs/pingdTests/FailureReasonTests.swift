// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// What the operator reads about the errors that a visitor gets without a text.
@Suite(.scoped) struct FailureReasonTests {
    private let address: String = "127.0.0.1:\(TestPort.next())"

    /// Sends `answer` to each request and closes; `nil` never answers.
    private func application(_ answer: String?) throws -> String {
        try ScriptedServer { connection, _ in
            _ = try connection.request()
            if let answer { try connection.send(answer) } else { try connection.skipUntilClose() }
        }.url
    }

    private func node(_ services: [String], _ more: String = "") throws -> ReloadedNode {
        let node = try ReloadedNode(
            "n",
            "public-listen: '\(address)'\npublish: {a.test: web, b.test: none}\n"
                + "access-log: stdout\nservice: \(services)\nservice-check-interval: 1h\n\(more)"
        )
        try node.wait(forHealthy: services.count, of: "web")
        return node
    }

    private func visit(_ method: String, host: String = "a.test", _ more: String = "") throws
        -> TestResponse
    {
        let visitor = try TestConnection(address)
        try visitor.send("\(method) / HTTP/1.1\r\nHost: \(host)\r\n\(more)\r\n")
        return try visitor.response()
    }

    private func expectLine(with words: String, at node: ReloadedNode) {
        #expect(node.process.program.output.wait(for: words) != nil)
    }

    private func expectFinding(_ words: String..., at node: ReloadedNode) throws {
        try eventually("\(words)") {
            let status: String = try node.process.ask("GET /status").body
            return words.allSatisfy(status.contains)
        }
    }

    @Test(
        arguments: [
            ("", 502, "closed the connection", "Read the application's log"),
            (
                "HTTP/1.1 200 OK\r\nContent-Length: many\r\n\r\n", 502,
                "Content-Length must be one decimal number", "curl -i"
            ),
            (nil, 504, "did not begin its response", "raise --proxy-timeout"),
        ] as [(String?, Int, String, String)]
    )
    func `the access log and the finding have the reason, and the visitor has not`(
        answer: String?,
        status: Int,
        reason: String,
        advice: String
    ) throws {
        let timeout: String = answer == nil ? "proxy-timeout: 100ms" : ""
        let node = try node(["web=\(try application(answer))"], timeout)
        for _ in 0..<2 {
            let response: TestResponse = try visit("POST")
            #expect(response.status == status && !response.body.contains(reason))
        }
        expectLine(with: #""reason":"\"n\" reports: The application"#, at: node)
        expectLine(with: reason, at: node)
        try expectFinding(reason, advice, at: node)
    }

    @Test func `a request that another instance answers keeps the reason of its first attempt`()
        throws
    {
        let good: String = try application("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
        let node = try node(["web/good=\(good)", "web/bad=\(try application(""))"])
        try eventually {
            #expect(try visit("GET").status == 204)
            return try node.process.ask("GET /status").body.contains("closed the connection")
        }
        expectLine(with: #""status":204,"repeatedAfter":"\"n\" reports: The applic"#, at: node)
    }

    @Test func `a 503 and a refused forward have their reasons`() throws {
        let forward: String = "127.0.0.1:\(TestPort.next())"
        let node = try node(["web=\(try application(""))"], "forward: {'\(forward)': web}")
        #expect(try visit("GET", host: "b.test").status == 503)
        expectLine(with: #""status":503,"error":"unknown-service","reason":""#, at: node)
        #expect(node.hasLogged("forward is listening"))
        try? TestConnection(forward).skipUntilClose()
        expectLine(with: "has only HTTP instances", at: node)
    }

    @Test func `large headers pass in both directions, as far as the settings allow`() throws {
        let cookies: String = String(
            repeating: "Set-Cookie: a=\(String(repeating: "x", count: 400))\r\n",
            count: 150
        )
        let url: String = try application("HTTP/1.1 204 X\r\nConnection: close\r\n\(cookies)\r\n")
        _ = try node(["web=\(url)"], "http-max-fields: 400")
        #expect(try visit("GET", String(repeating: "A: b\r\n", count: 300)).status == 204)
    }
}
