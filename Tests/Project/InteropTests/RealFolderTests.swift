// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// A folder at pingd, beside the same folder at nginx, and in a browser.
    @Suite struct RealFolderTests {
        private let folder: String
        private let near: UInt16 = TestPort.next()
        private let far: UInt16 = TestPort.next()
        private let nearSecure: UInt16 = TestPort.next()
        private let farSecure: UInt16 = TestPort.next()
        private let keys: String

        init() throws {
            folder = try Temporary.folder().path
            keys = try Temporary.folder().path
        }

        private func write(_ name: String, _ bytes: some Sequence<UInt8>) throws {
            let file = URL(filePath: "\(folder)/\(name)")
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(bytes).write(to: file)
        }

        @discardableResult
        private func run(_ program: String, _ arguments: [String]) throws -> String {
            let result = try TestProgram(installed: program).run(arguments)
            try #require(result.status == 0, "\(program) \(arguments): \(result.errors)")
            return result.output
        }

        /// Starts the folder's node, and another one; both are gateways.
        private func publish(_ options: [String] = []) throws {
            try run(
                "openssl",
                ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
                    + ["-nodes", "-subj", "/CN=a.test", "-addext", "subjectAltName=DNS:a.test"]
                    + ["-keyout", keys + "/privkey.pem", "-out", keys + "/fullchain.pem"]
            )
            func gateway(_ plain: UInt16, _ secure: UInt16) -> [String] {
                ["--public-listen", "127.0.0.1:\(plain),https://127.0.0.1:\(secure)"]
                    + ["--public-cert", keys, "--publish", "*=web"]
            }
            let back = try NodeProcess.local(
                "back",
                gateway(near, nearSecure) + ["--service", "web=file:\(folder)"] + options
            )
            let front = try NodeProcess.local(
                "front",
                gateway(far, farSecure) + ["--join", back.address]
            )
            try eventually { try front.ask("GET /services/web").body.contains(#""healthy":1"#) }
        }

        // MARK: Beside nginx

        /// `TAG` and `DATE` in a field stand for what the server says of the file.
        private struct Question {
            var method: String
            var path: String
            var fields: [String]
        }

        private struct Answer: Equatable {
            var status: Int
            var fields: [String: String] = [:]
            var content = Data()
        }

        private static let sizes: [String: Int] = [
            "index.html": 300, "empty.css": 0, "a b+%.PNG": 4_000, "é.json": 61_440,
            "docs/index.html": 61_441, "docs/deep/a.mp4": 2_500_000, "plain": 1,
            ".well-known/a.txt": 20, ".env": 9,
        ]
        private static let files: [String] = [
            "/", "/index.html", "/empty.css", "/a%20b+%25.PNG", "/%C3%A9.json", "/docs/",
            "//docs//%69ndex.html?a=b", "/docs/deep/a.mp4", "/plain", "/.well-known/a.txt", "/link",
        ]
        private static let others: [String] = [
            "/docs", "/docs?a=%20", "/missing", "/plain/", "/plain/a", "/pipe", "/a%00",
            "/%zz",
        ]
        /// The intended differences from nginx, with pingd's status.
        ///
        /// nginx serves hidden names, dot segments and links to private files, and takes `%2F` for
        /// a slash. It returns 301 and then 403 for a folder without an index, and needs
        /// `try_files` to find `about.html` as `/about`. It returns 416 for a malformed range and
        /// several parts for several ranges, where pingd sends the whole file. It requires both
        /// conditions to match, whereas `If-None-Match` decides alone at pingd.
        private static let differences: [(path: String, fields: [String], status: Int)] = [
            ("/.env", [], 404), ("/docs/../plain", [], 404), ("/./plain", [], 404),
            ("/docs%2Findex.html", [], 404), ("/private", [], 403), ("/docs/deep/", [], 404),
            ("/docs/deep", [], 404), ("/index", [], 200),
            ("/", ["Range: bytes=5-2"], 200), ("/", ["Range: bytes=0-1,5-6"], 200),
            ("/", ["If-None-Match: TAG", "If-Modified-Since: " + past], 304),
        ]
        private static let past: String = "Sun, 06 Nov 1994 08:49:37 GMT"

        private static func question(_ random: inout SplitMix64) -> Question {
            func pick<Value>(_ all: [Value]) -> Value {
                all[Int.random(in: all.indices, using: &random)]
            }
            let method: String = pick(["GET", "GET", "GET", "GET", "GET", "HEAD", "HEAD", "DELETE"])
            guard pick([true, true, true, true, false]) else {
                return Question(method: "GET", path: pick(others), fields: [])
            }
            let first: Int = pick([0, 0, 1, 299, 300, 61_440, 1_200_000])
            let last: Int = first + pick([0, 1, 70_000, 1_100_000, 1 << 40])
            let range: String =
                "Range: bytes=" + pick(["\(first)-", "\(first)-\(last)", "-\(last)"])
            let condition: [String] = pick([
                [], [], [], ["If-None-Match: TAG"], [#"If-None-Match: "a", W/TAG"#],
                [#"If-None-Match: "a""#], ["If-Modified-Since: DATE"], ["If-Match: TAG"],
                ["If-Modified-Since: " + past], [#"If-Match: "a""#], ["If-Range: TAG"],
                ["If-Unmodified-Since: " + past], ["If-Unmodified-Since: DATE"], ["If-Range: DATE"],
                ["If-Range: W/TAG"], ["If-Range: " + past],
            ])
            let path: String = pick(files)
            let hasRange: Bool = pick([true, false]) && path != "/empty.css"
            return Question(
                method: method,
                path: path,
                fields: condition + (hasRange ? [range] : [])
            )
        }

        /// Asks all questions with one curl, so that they share connections.
        private func ask(_ questions: [Question], at origin: String, known: [String: Answer] = [:])
            throws -> [Answer]
        {
            let output: String = try Temporary.folder().path
            let isSecure: Bool = origin.hasPrefix("https")
            let words: [[String]] = questions.enumerated().map { index, question in
                let file: [String: String] = known[question.path]?.fields ?? [:]
                let fields: [String] = question.fields.map {
                    $0.replacing("DATE", with: file["last-modified"] ?? "")
                        .replacing("TAG", with: file["etag"] ?? "")
                }
                return ["-sS", "--insecure", "--path-as-is", "--noproxy", "*"]
                    + ["-o", "\(output)/\(index)", "-D", "\(output)/\(index).head"]
                    + (question.method == "HEAD" ? ["--head"] : ["-X", question.method])
                    + fields.flatMap { ["-H", $0] } + [origin + question.path]
            }
            try run("curl", Array(words.joined(separator: ["--next"])))
            return try questions.indices.map { index in
                let lines = try String(contentsOfFile: "\(output)/\(index).head", encoding: .utf8)
                    .components(separatedBy: "\r\n")
                #expect(lines[0].hasPrefix(isSecure ? "HTTP/2 " : "HTTP/1.1 "))
                var answer = Answer(status: Int(lines[0].split(separator: " ")[1]) ?? 0)
                for pair in lines.map({ $0.split(separator: ": ", maxSplits: 1) })
                where pair.count == 2 {
                    answer.fields[pair[0].lowercased()] = String(pair[1])
                }
                if questions[index].method == "GET" {
                    answer.content =
                        FileManager.default.contents(atPath: "\(output)/\(index)") ?? Data()
                }
                return answer
            }
        }

        /// Leaves what both servers must agree on.
        private func compared(_ questions: [Question], at origin: String) throws -> [Answer] {
            let heads = Self.files.map { Question(method: "HEAD", path: $0, fields: []) }
            let known = Dictionary(
                uniqueKeysWithValues: zip(Self.files, try ask(heads, at: origin))
            )
            return try ask(questions, at: origin, known: known).map { answer in
                let isFile: Bool = answer.status / 100 == 2
                let names: [String] =
                    ["content-range", "location"]
                    + (isFile ? ["content-length", "last-modified"] : [])
                var kept = Answer(status: answer.status)
                kept.fields = answer.fields.filter { names.contains($0.key) }
                guard isFile else { return kept }
                kept.fields["type"] = answer.fields["content-type"]?
                    .replacing("; charset=utf-8", with: "")
                kept.content = answer.content
                return kept
            }
        }

        private func startNginx() throws -> String {
            let port: UInt16 = TestPort.next()
            let temporary: [String] = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            let settings = try TemporaryFile(
                """
                daemon off; master_process off; pid nginx.pid; events {}
                http {
                    include /etc/nginx/mime.types; default_type application/octet-stream;
                    access_log off; absolute_redirect off;
                    \(temporary.map { "\($0)_temp_path \($0);" }.joined())
                    server { listen 127.0.0.1:\(port); root \(folder); }
                }
                """
            )
            let nginx = try TestProgram(installed: FrontProxy.Kind.nginx.program).start(
                ["-p", try Temporary.folder().path, "-c", settings.path, "-e", "nginx.log"]
            )
            try nginx.waitUntilReady { (try? TestConnection("127.0.0.1:\(port)")) != nil }
            return "http://127.0.0.1:\(port)"
        }

        @Test(.enabled(if: TestRun.has(FrontProxy.Kind.nginx.program)), arguments: [UInt64(1)])
        func `a folder answers as nginx does, except where listed above`(seed: UInt64) throws {
            var random = SplitMix64(seed: seed)
            for (name, size) in Self.sizes.sorted(by: <) {
                let words: [UInt64] = (0...size / 8).map { _ in random.next() }
                try write(name, words.withUnsafeBytes { Array($0.prefix(size)) })
            }
            let secret = try TemporaryFile("secret")
            try secret.setMode(0o600)
            symlink(secret.path, folder + "/private")
            symlink("docs/deep/a.mp4", folder + "/link")
            mkfifo(folder + "/pipe", 0o644)
            try publish()
            let questions: [Question] =
                Self.differences.map { Question(method: "GET", path: $0.path, fields: $0.fields) }
                + (0..<250).map { _ in Self.question(&random) }
            let wanted: [Answer] = try compared(questions, at: try startNginx())
            #expect(Set(wanted.map(\.status)).isSuperset(of: [200, 206, 301, 304, 405, 412, 416]))
            let origins: [String] =
                [near, far].map { "http://127.0.0.1:\($0)" }
                + [nearSecure, farSecure].map { "https://127.0.0.1:\($0)" }
            for origin in origins {
                for (index, got) in try compared(questions, at: origin).enumerated() {
                    let comment: Comment = "\(origin): \(questions[index])"
                    guard index < Self.differences.count else {
                        #expect(got == wanted[index], comment)
                        continue
                    }
                    #expect(got.status == Self.differences[index].status, comment)
                    #expect(got.status != wanted[index].status, comment)
                }
            }
        }

        @Test(.enabled(if: TestRun.has(FrontProxy.Kind.nginx.program)))
        func `each suffix that nginx knows has a type`() throws {
            let table = try String(contentsOfFile: "/etc/nginx/mime.types", encoding: .utf8)
            let suffixes = table.split(separator: ";").filter { !$0.contains("octet-stream") }
                .flatMap {
                    $0.split(whereSeparator: \.isWhitespace).reversed().prefix { !$0.contains("/") }
                }
                .filter { $0 != "}" }
            #expect(suffixes.count > 90)
            for suffix in suffixes { try write("a.\(suffix)", [0]) }
            try publish()
            let heads = suffixes.map { Question(method: "HEAD", path: "/a.\($0)", fields: []) }
            for (suffix, got) in zip(suffixes, try ask(heads, at: "http://127.0.0.1:\(near)")) {
                #expect(got.fields["content-type"] != "application/octet-stream", "\(suffix)")
            }
        }

        // MARK: In a browser

        @Test(.enabled(if: TestRun.has("chromium", "vpxenc")))
        func `a browser reloads a route of an application, and plays and seeks its video`() throws {
            // A minute of noise, which makes a file of some megabytes.
            var random = SplitMix64(seed: 1)
            let frames: [UInt64] = (0..<120 * 160 * 120 * 3 / 16).map { _ in random.next() }
            let raw = try TemporaryFile(frames.withUnsafeBytes { Array($0) })
            try run(
                "vpxenc",
                [
                    "--codec=vp8", "--disable-warning-prompt", "--rt", "--i420", "-w", "160", "-h",
                    "120", "--fps=2/1",
                    "--max-q=4",
                ]
                    + [
                        "--min-q=0", "--kf-max-dist=4", "--webm", "-o", folder + "/a.webm",
                        raw.path,
                    ]
            )
            try write(
                "index.html",
                """
                <!doctype html><p id="route"></p><video id="film" src="/a.webm" muted></video>
                <script type="module" src="/app.js"></script>
                """.utf8
            )
            try write("app.js", "route.textContent = location.pathname;".utf8)
            try publish(["--service-fallback", "web=/index.html"])
            let page = try BrowserPage()
            for port in [near, far] {
                try page.go(to: "http://127.0.0.1:\(port)/")
                try page.waits(
                    "the start",
                    until: "location.port == \(port) && window.route?.textContent == '/'"
                )
                try page.run("history.pushState(null, '', '/users/ann.b')")
                try page.order("Page.reload")
                try page.waits("the route", until: "window.route?.textContent == '/users/ann.b'")
                try page.run("film.play()")
                try page.waits("a video that plays", until: "film.currentTime > 0.1")
                // Without ranges, the browser would stay at the start.
                try page.run(
                    "film.onseeked = () => window.at = film.currentTime; film.currentTime = 50"
                )
                try page.waits("its end", until: "window.at >= 50 && film.currentTime > at + 0.1")
            }
            try page.close()
        }
    }
}
