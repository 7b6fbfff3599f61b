// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// What a web page can do to a node on the machine of whoever opens it, in a real browser.
    @Suite(.enabled(if: TestRun.has("chromium")))
    struct BrowserTests {
        /// What became of each of the page's attempts.
        private static let refused = [
            "own page": "basic 200", "read": "TypeError", "read blindly": "opaque 0 0",
            "post JSON": "TypeError", "post text": "TypeError", "post blindly": "opaque 0 0",
            "delete": "TypeError", "script": "error", "image": "error", "events": "error",
            "form": "load",
        ]

        @Test(arguments: ["evil.example", "localhost"])
        func `a page of another origin neither reads from a node nor drives it`(
            host: String
        ) throws {
            let node = try NodeProcess.local("node1")
            let port = TestPort.next()
            let pages = try TestProgram(installed: "python3").start(
                [
                    "-u", "-m", "http.server", "\(port)", "--bind", "127.0.0.1",
                    "--directory", Self.pages,
                ]
            )
            try Self.waitForServer(port)
            var refused = Self.refused
            let operations = try node.operations()
            for (method, path) in operations {
                refused["\(method) \(path)"] = "TypeError"
                guard method == "GET" || method == "POST" else { continue }
                refused["\(method) \(path) blindly"] = "opaque 0 0"
            }
            let list = ([node.url] + operations.map { $0 + $1 }).joined(separator: ",")
            try Browser.open("http://\(host):\(port)/foreign.html#\(list)") {
                let tried = try pages.errors.firstLine(
                    "the page's report",
                    within: .seconds(60),
                    { Self.report($0) }
                )
                #expect(tried.keys.sorted() == refused.keys.sorted())
                for (attempt, outcome) in tried {
                    #expect(outcome.hasPrefix(refused[attempt] ?? "?"), "\(attempt)")
                }
            }
            // The browser hides what it asked; the node knows that it refused every time.
            let counters = try node.counters()
            #expect(try #require(counters["http-responses-4xx"]) >= UInt64(refused.count - 1))
            #expect(node.program.output.lines() == [])
            let sent = try node.send(json: #"{"to":"node1","key":"a","value":1}"#)
            #expect(sent.sent == 1)
        }

        @Test func `a page of an allowed origin uses the API with its token, without cookies`()
            throws
        {
            let port = TestPort.next()
            let tokens = try Temporary.folder().appending(path: "tokens")
            try Temporary.write(secret: "s3cret\n", to: tokens.path)
            chmod(tokens.path, 0o600)
            let origin = "http://localhost:\(port)"
            let node = try NodeProcess.local(
                "node1",
                ["--http-token-file", tokens.path, "--http-origin", origin]
            )
            let pages = try TestProgram(installed: "python3").start(
                [
                    "-u", "-m", "http.server", "\(port)", "--bind", "127.0.0.1",
                    "--directory", Self.pages,
                ]
            )
            try Self.waitForServer(port)
            // The same page at another address is of another origin.
            for (host, isAllowed) in [("localhost", true), ("127.0.0.1", false)] {
                let mark = pages.errors.lineCount
                let url = "http://\(host):\(port)/console.html#\(node.url)"
                try Browser.open(url) {
                    let tried = try pages.errors.firstLine(
                        "the page's report",
                        from: mark,
                        within: .seconds(60),
                        { Self.report($0) }
                    )
                    #expect(tried["read"] == (isAllowed ? "cors 200 with a tag" : "TypeError"))
                    #expect(tried["without token"] == (isAllowed ? "cors 401" : "TypeError"))
                    #expect(tried["change"] == (isAllowed ? "cors 200" : "TypeError"))
                    #expect(tried["send"] == (isAllowed ? "cors 200" : "TypeError"))
                    #expect(tried["with cookies"] == "TypeError")
                }
            }
        }

        @Test func `a name that was made to point here is refused with 421`() throws {
            let node = try NodeProcess.local("node1")
            let rebound = try Browser.text(
                of: "http://evil.example:\(node.httpPort)/members"
            )
            #expect(rebound.contains("misdirected-request"))
            #expect(!rebound.contains("node1"))
            let own = try Browser.text(of: node.url + "/members")
            #expect(own.contains(#""self":"node1""#))
        }

        @Test func `without the token a browser sees health alone`() throws {
            let file = Temporary.path()
            try Temporary.write(secret: "s3cret", to: file)
            let node = try NodeProcess.local("node1", ["--http-token-file", file])
            let members = try Browser.text(of: node.url + "/members")
            #expect(!members.contains("node1"))
            let health = try Browser.text(of: node.url + "/healthz")
            #expect(health.contains(#""status":"ok""#))
        }

        private static let pages = Repository.file("Tests/Project/InteropTests/Pages").path

        private static func waitForServer(_ port: UInt16) throws {
            try eventually("the page's server", within: .seconds(20)) {
                try TestProgram(installed: "curl").run(["--silent", "http://127.0.0.1:\(port)/"])
                    .status == 0
            }
        }

        /// The report in a line of the server's log.
        private static func report(_ line: String) -> [String: String]? {
            guard let start = line.range(of: "/tried?"),
                let end = line.range(of: " HTTP/", range: start.upperBound..<line.endIndex),
                let json = line[start.upperBound..<end.lowerBound].removingPercentEncoding
            else { return nil }
            return try? JSONDecoder().decode([String: String].self, from: Data(json.utf8))
        }
    }
}
