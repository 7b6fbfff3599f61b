// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// A node behind real proxies, with the configurations in `docs/api-proxies`.
    @Suite struct FrontProxyTests {
        /// Those that are installed, or all if they must be.
        private static let kinds = FrontProxy.Kind.allCases.filter { TestRun.has($0.program) }

        @Test func `every proxy of the recipes is tried where peers are required`() {
            #expect(!TestRun.requiresPeers || Self.kinds == FrontProxy.Kind.allCases)
        }

        private struct Token {
            let words: [String]
            let file: URL

            init() throws {
                file = try Temporary.folder().appending(path: "tokens")
                try Temporary.write(secret: "s3cret\n", to: file.path)
                chmod(file.path, 0o600)
                words = ["--header", "Authorization: Bearer s3cret"]
            }
        }

        @Test(arguments: kinds)
        func `a node behind a proxy answers as it does without one`(
            kind: FrontProxy.Kind
        ) throws {
            let server = try ScriptedServer.bodies()
            let token = try Token()
            let node = try NodeProcess.local(
                "web1",
                [
                    "--http-token-file", token.file.path, "--http-host", "web1.example",
                    "--upstream", server.url,
                ]
            )
            let proxy = try FrontProxy.start(kind, to: node)

            #expect(try proxy.curl("/members").status == 401)
            let members = try proxy.curl("/members", token.words)
            #expect(members.body.contains(#""self":"web1""#))

            // A page of the proxy's address may send, one of another address may not.
            for (origin, status) in [(proxy.origin, 200), ("https://evil.example", 403)] {
                let page = ["--header", "Origin: \(origin)", "--data", #"{"text":"a"}"#]
                let sent = try proxy.curl("/send", token.words + page)
                #expect(sent.status == status, "\(sent.body)")
            }

            try Self.seesEventsAtOnce(proxy, token.words)
            try Self.neverKeepsErrors(proxy, node, token.words)
            try Self.uploads(60 << 20, proxy, token.words)

            let name = try proxy.curl("/members/a%2Fb", token.words)
            #expect(name.status == 404 && name.body.contains("a/b"), "\(name.body)")
        }

        /// An event is there before anything else is sent.
        private static func seesEventsAtOnce(
            _ proxy: FrontProxy,
            _ token: [String]
        ) throws {
            let reader = try proxy.follow("/events?types=message", token)
            defer { reader.send(signal: SIGKILL) }
            try reader.output.firstLine("the opening of the events", within: .seconds(10)) {
                $0.hasPrefix("retry:") ? () : nil
            }
            _ = try proxy.curl("/send", token + ["--data", #"{"to":"web1","text":"soon"}"#])
            // The next sign of life comes after 15 s, and would push a late event along.
            try reader.output.firstLine("the event", within: .seconds(10)) {
                $0.hasPrefix("data:") && $0.contains("soon") ? () : nil
            }
        }

        /// Each request reaches the node, whatever was answered to the last one.
        private static func neverKeepsErrors(
            _ proxy: FrontProxy,
            _ node: NodeProcess,
            _ token: [String]
        ) throws {
            for path in ["/members/nobody", "/nothing", "/members"] {
                let ids = try [1, 2].asyncMap { _ in
                    let words = token + ["--include"]
                    let answer = try proxy.curl(path, words).body
                    return answer.split(whereSeparator: \.isNewline).first {
                        $0.lowercased().hasPrefix("x-request-id")
                    }
                }
                #expect(ids[0] != nil && ids[0] != ids[1], "\(path) was answered by the proxy")
            }
        }

        private static func uploads(
            _ count: Int,
            _ proxy: FrontProxy,
            _ token: [String]
        ) throws {
            let file = try Temporary.folder().appending(path: "body")
            #expect(FileManager.default.createFile(atPath: file.path, contents: nil))
            // Takes no room on a disk.
            let handle = try FileHandle(forWritingTo: file)
            try handle.truncate(atOffset: UInt64(count))
            try handle.close()
            let words = token + ["--upload-file", file.path]
            let sent = try proxy.curl("/proxy/web1/sent", words)
            #expect(sent.status == 200 && sent.body == "\(count)", "\(sent.status) \(sent.body)")
        }

        /// The time of the recipe is what lets a long poll wait: a shorter one cuts it off.
        @Test(arguments: kinds)
        func `a long poll waits as long as the recipe says`(kind: FrontProxy.Kind) throws {
            let node = try NodeProcess.local("web1", ["--http-host", "web1.example"])
            let seconds = kind == .apache ? "3" : "3s"
            let proxy = try FrontProxy.start(kind, to: node, patience: seconds)
            let version = try node.members().version
            let short = try proxy.curl("/members?after=\(version)&wait=1s")
            #expect(short.status == 200)
            let long = try? proxy.curl("/members?after=\(version)&wait=8s")
            let isCutOff = (500...504).contains(long?.status ?? 504)
            #expect(isCutOff == (kind.patience != nil), "\(long?.status ?? 0)")
        }
    }
}

extension Sequence {
    /// One after the other.
    fileprivate func asyncMap<Result>(
        _ transform: (Element) throws -> Result
    ) rethrows -> [Result] {
        var results: [Result] = []
        for element in self { results.append(try transform(element)) }
        return results
    }
}
