// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import TestSupport
import Testing

/// Requests, aborts and reloads in random order on one loop, whose exchanges are reused.
///
/// Each request has a mark in its target, fields and body, and the application repeats all that it
/// gets. So a byte that one request leaves to another shows as a second mark.
@Suite(.scoped) struct ReuseTests {
    /// What the application does with a request.
    private enum Answer: String, CaseIterable {
        case whole, chunks, cut, none
    }

    private struct Visitor {
        let connection: TestConnection
        var awaited: (mark: String, answer: Answer, body: String)?
    }

    private static func marks(in text: String) -> Set<Substring> {
        Set(
            text.split(separator: "~", omittingEmptySubsequences: false).dropFirst().map {
                $0.prefix(5)
            }
        )
    }

    private static func serve(_ connection: TestConnection, mixed: Watched<[String]>) throws {
        while true {
            let request = try connection.request()
            if marks(in: request).count > 1 { mixed.update { $0.append(request) } }
            let head = "HTTP/1.1 200 OK\r\nX-Mark: ~\(marks(in: request).first ?? "")\r\n"
            let length = request.utf8.count
            switch Answer.allCases.first(where: { request.contains("/\($0)/") }) ?? .whole {
            case .whole: try connection.send(head + "Content-Length: \(length)\r\n\r\n" + request)
            case .chunks:
                try connection.send(head + "Transfer-Encoding: chunked\r\n\r\n")
                try connection.send("\(String(length, radix: 16))\r\n\(request)\r\n0\r\n\r\n")
            case .cut:
                return try connection.send(head + "Content-Length: \(length + 1)\r\n\r\n" + request)
            case .none: return
            }
        }
    }

    /// Returns whether the response was the application's, so that the connection goes on.
    private func checkResponse(at visitor: Visitor) throws -> Bool {
        guard let (mark, answer, body) = visitor.awaited else { return true }
        let head = try visitor.connection.head()
        let content: [UInt8]
        if head.contains("Transfer-Encoding: chunked") {
            content = try visitor.connection.chunks().content
        } else {
            let length = try #require(
                head.firstMatch(of: /Content-Length: (\d+)/).flatMap { Int($0.1) }
            )
            content = try visitor.connection.bytes(length)
        }
        let text = head + String(decoding: content, as: UTF8.self)
        guard answer == .whole || answer == .chunks else {
            #expect(head.hasPrefix("HTTP/1.1 502") && Self.marks(in: text).isEmpty)
            return false
        }
        #expect(head.hasPrefix("HTTP/1.1 200") && text.hasSuffix("\r\n\r\n" + body))
        #expect(Self.marks(in: text) == Self.marks(in: mark))
        return true
    }

    @Test(arguments: [1, 2] as [UInt64])
    func `no visitor and no application gets a byte of another request`(seed: UInt64) throws {
        let mixed = Watched<[String]>([])
        let server = try ScriptedServer { connection, _ in try Self.serve(connection, mixed: mixed)
        }
        let (address, file) = (TestPort.address(), try TemporaryFile(""))
        let node = try NodeProcess(
            "n",
            ["--public-listen", address, "--service", "web=\(server.url)", "--config", file.path]
                + ["--publish", "shop.test=web", "--http-threads", "1"]
                + ["--public-buffer", seed == 1 ? "0" : "8MiB"]
        )
        try eventually("the site") {
            try TestConnection(address, request: "GET /", host: "shop.test").response().status
                == 200
        }
        var random = SplitMix64(seed: seed)
        var visitors: [Visitor?] = Array(repeating: nil, count: 6)
        var checked = 0
        for number in 10_000..<10_600 {
            if random.index(below: 40) == 0 {
                let text = "public-redirect: r\(number).test=shop.test"
                try text.write(toFile: file.path, atomically: true, encoding: .utf8)
                node.program.send(signal: SIGHUP)
            }
            let place = random.index(below: visitors.count)
            var former = visitors[place].take()
            // Some leave without their response.
            if let visitor = former, try random.index(below: 5) == 0 || !checkResponse(at: visitor)
            {
                former = nil
            }
            if former != nil { checked += 1 }
            var visitor = try former ?? Visitor(connection: TestConnection(address))
            let mark = "~\(number)"
            let answer =
                random.index(below: 8) == 0
                ? [Answer.cut, .none][number % 2] : [.whole, .chunks][number % 2]
            let body = String(repeating: mark, count: [0, 0, 1, 400][random.index(below: 4)])
            let fields = ["Cookie: a=", "X-Request-Id: ", "Connection: ", "Referer: /"]
                .filter { _ in random.index(below: 2) == 0 && answer != .cut && answer != .none }
            let method = body.isEmpty ? "GET" : "POST"
            let request = Array(
                ("\(method) /\(answer)/\(mark) HTTP/1.1\r\nHost: shop.test\r\n"
                    + fields.map { $0 + mark + "\r\n" }.joined()
                    + (body.isEmpty ? "" : "Content-Length: \(body.count)\r\n") + "\r\n" + body)
                    .utf8
            )
            // Some leave within their request, after a whole mark.
            let cut = request.count - (body.count > mark.count ? 100 * mark.count : 1)
            let leaves = random.index(below: 6) == 0
            try visitor.connection.send(leaves ? Array(request[..<cut]) : request)
            visitor.awaited = (mark, answer, body)
            if !leaves { visitors[place] = visitor }
        }
        #expect(mixed.value.isEmpty && checked > 200)
    }
}
