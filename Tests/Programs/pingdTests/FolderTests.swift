// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import Glibc
import Reactor
import TestSupport
import Testing

@testable import GatewayTraffic

/// Instances with a `file:` address.
@Suite(.scoped) struct FolderTests {
    private let top: String
    private let site: String = TestPort.address()

    init() throws {
        top = try Temporary.folder().path
        chmod(top, 0o755)
    }

    private func write(_ name: String, _ text: String, mode: mode_t = 0o644) throws {
        let file = URL(filePath: "\(top)/\(name)")
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(),
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o755]
        )
        try Data(text.utf8).write(to: file)
        let date = Date(timeIntervalSince1970: 1_700_000_000)
        try FileManager.default.setAttributes([.modificationDate: date], ofItemAtPath: file.path)
        chmod(file.path, mode)
    }

    private func link(_ name: String, to target: String) {
        #expect(symlink(target, "\(top)/next") == 0 && rename("\(top)/next", "\(top)/\(name)") == 0)
    }

    @discardableResult
    private func serve(_ folder: String, _ more: [String] = []) throws -> NodeProcess {
        let node = try NodeProcess(
            "web1",
            [
                "--public-listen", site, "--publish", "*=web", "--service",
                "web=file:\(top)/\(folder)",
            ]
                + ["--service-check-interval", "20ms"] + more
        )
        try wait(for: 1, at: node)
        return node
    }

    private func wait(for healthy: Int, at node: NodeProcess) throws {
        try eventually { try node.ask("GET /services/web").body.contains("\"healthy\":\(healthy)") }
    }

    private func get(_ path: String, _ fields: String...) throws -> TestResponse {
        try TestConnection(site, request: "GET \(path)", fields: fields).response()
    }

    @Test func `nothing hidden or private is served, and no pipe is opened`() throws {
        for name in ["www/a.txt", "www/.env", "www/.well-known/a", "open/a", "closed/a"] {
            try write(name, name)
        }
        try write("www/own", "own", mode: 0o600)
        try write("open/key", "key", mode: 0o600)
        chmod("\(top)/closed", 0o700)
        mkfifo("\(top)/www/pipe", 0o644)
        let links = ["in": "own", "out": "../open", "closed": "\(top)/closed/a", "loop": "loop"]
        for (name, target) in links { link("www/" + name, to: target) }
        try serve("www")
        let statuses: KeyValuePairs<String, Int> = [
            "/a.txt": 200, "/own": 200, "/in": 200, "/out/a": 200, "/.well-known/a": 200,
            "/out/key": 403, "/closed": 403, "/.env": 404, "/%2eenv": 404, "/../open/a": 404,
            "/..%2fopen/a": 404, "/pipe": 404, "/loop": 404, "/": 404, "/a.txt/": 404,
        ]
        // The second time, a loop has the folder.
        for (path, status) in Array(statuses) + Array(statuses) {
            #expect(try get(path).status == status, "\(path)")
        }
    }

    @Test func `a switched link has other tags, and reveals no private file`() throws {
        try write("app/v1/a", "one")
        try write("app/v2/a", "two")
        try write("data/key", "key", mode: 0o600)
        try write("data/open", "keeps the folder healthy")
        link("app/current", to: "v1")
        let node = try serve("app/current")
        let tag: String = try #require(try get("/a").fields["etag"])
        #expect(try get("/a", "If-None-Match: \(tag)").status == 304)
        link("app/current", to: "v2")
        try eventually { try get("/a", "If-None-Match: \(tag)").body == "two" }
        #expect(try get("/a", "Range: bytes=1-", "If-Range: \(tag)").body == "two")
        link("app/current", to: "../data")
        #expect(try get("/key").status == 403)
        link("app/current", to: "v3")
        try eventually { try node.ask("GET /services/web").body.contains("fallback is missing") }
        link("app/current", to: "v1")
        try wait(for: 1, at: node)
    }

    @Test func `a loop confirms what a thread has found, and sees each change at once`() throws {
        try write("a/b", "one")
        let root = try FolderRoot(FolderDisk(threads: FolderDisk.makePool(), path: top))
        guard root.servesLoops else { return }
        func isKnown(_ path: String) -> Bool { root.findCached(Array(path.utf8)) != nil }
        func learn(_ path: String) throws {
            #expect(!isKnown(path), "\(path)")
            try eventually { try (root.find(Array(path.utf8)), isKnown(path)).1 }
        }
        for path in ["a", "a/b", "a/c"] { try learn(path) }
        try write("a/b", "two")
        try write("a/c", "new")
        #expect(!isKnown("a/b") && !isKnown("a/c"))
        try learn("a/b")
        try write("other/b", "two")
        try #require(rename("\(top)/a", "\(top)/old") == 0)
        link("a", to: "other")
        _ = try root.find(Array("a/b".utf8))
        #expect(!isKnown("a") && !isKnown("a/b"))
    }

    @Test func `the fallback is for pages, and a redirect keeps the prefix`() throws {
        try write("www/index.html", "app")
        try write("www/a b/index.html", "docs")
        try serve(
            "www",
            ["--service-fallback", "web=/index.html", "--publish", "*/static=web"]
                + ["--site", "*/static strip-prefix=true"]
        )
        for page in [try get("/"), try get("/orders/17"), try get("/ann.b", "Accept: text/html")] {
            #expect(page.body == "app" && page.fields["cache-control"] == "no-cache")
        }
        for path in ["/a.js", "/.well-known/a", "/.git/config"] {
            #expect(try get(path).status == 404, "\(path)")
        }
        #expect(try get("/a", "Sec-Fetch-Dest: script").status == 404)
        #expect(try get("/static/a%20b?x=1").fields["location"] == "/static/a%20b/?x=1")
    }

    @Test func `any page that is missing gets the fallback, which no rule has cached`() throws {
        try write("www/index.html", "app")
        try write("www/assets/a.js", "code")
        let rule = "*/assets header=Cache-Control: max-age=9999"
        try serve("www", ["--service-fallback", "web=/index.html", "--site", rule])
        let long = "/" + String(repeating: "a", count: 3_000)
        for path in ["/assets", "/assets/", "/assets/a.pdf", "/a%2Fb", "/.a", "/100%", long] {
            let page = try get(path, "Accept: text/html")
            #expect(page.body == "app" && page.fields["cache-control"] == "no-cache", "\(path)")
            #expect(page.fields["pingd-fallback"] == nil)
        }
        #expect(try get("/assets/a.js").fields["cache-control"] == "max-age=9999")
    }

    @Test func `an exported site has its pages, its own 404, and guards on each spelling`() throws {
        let names = ["about.html", "about/a.txt", "v1.2.html", "docs/index.html", "docs.html"]
        for name in names + ["404.html", "admin.html", ".well-known.html"] {
            try write("www/" + name, name)
        }
        let rules = ["*/admin.html allow=192.0.2.1", "*/missing header=Content-Type: image/png"]
        try serve("www", rules.flatMap { ["--site", $0] })
        for _ in 0..<2 {
            #expect(try get("/about").body == "about.html" && get("/v1.2").body == "v1.2.html")
            #expect(try get("/about").fields["cache-control"] == "no-cache")
            #expect(try get("/docs").fields["location"] == "/docs/")
            for path in ["/missing", "/about/"] {
                let page = try get(path, "Range: bytes=1-")
                #expect(page.status == 404 && page.body == "404.html", "\(path)")
                #expect(page.fields["content-type"] == "text/html; charset=utf-8")
            }
            for path in ["/a.js", "/.well-known"] {
                #expect(try get(path).body == "404 Not Found\n", "\(path)")
            }
            for path in ["/admin.html", "/admin", "//%61dmin?a"] {
                #expect(try get(path).status == 403, "\(path)")
            }
        }
    }

    @Test func `a rule labels a file that is stored compressed, and no error`() throws {
        try write("www/game/a.js", String(repeating: "packed", count: 1_000))
        let rules = ["* compress=true", "*/game header=Content-Encoding: br"]
        try serve("www", rules.flatMap { ["--site", $0] })
        let file = try get("/game/a.js", "Accept-Encoding: gzip, br")
        #expect(file.fields["content-encoding"] == "br" && file.body.count == 6_000)
        #expect(try get("/game/b.js").fields["content-encoding"] == nil)
    }

    @Test(arguments: [10, 200_000])
    func `a release with the same sizes and dates has other tags`(size: Int) throws {
        try write("www/a.js", String(repeating: "a", count: size) + "1")
        try serve("www")
        let tag = try #require(try get("/a.js").fields["etag"])
        try write("www/a.js", String(repeating: "a", count: size) + "2")
        #expect(try get("/a.js", "If-None-Match: \(tag)").body.last == "2")
        try write("www/a.js", String(repeating: "a", count: size) + "1")
        #expect(try get("/a.js", "If-None-Match: \(tag)").status == 304)
    }

    @Test func `no date of 1970 or of the future is sent`() throws {
        try write("www/a.js", "code")
        try serve("www")
        for (seconds, isSent) in [(1, false), (1_700_000_000, true), (1 << 33, false)] {
            let time = timeval(tv_sec: seconds, tv_usec: 0)
            try #require(utimes("\(top)/www/a.js", [time, time]) == 0)
            #expect(try (get("/a.js").fields["last-modified"] != nil) == isSent)
        }
    }

    @Test(arguments: [2_000, 600_000])
    func `with compress, a file comes from its sibling or is compressed once`(size: Int) throws {
        var random = SplitMix64(seed: 1)
        let text = (0..<size / 10).map { _ in "line \(1_000 + random.next() % 9_000)\n" }.joined()
        try write("www/a.js", text)
        try write("www/a.js.br", "brotli")
        try write("www/a.js.zst", "outdated")
        let past = timeval(tv_sec: 1_600_000_000, tv_usec: 0)
        try #require(utimes("\(top)/www/a.js.zst", [past, past]) == 0)
        try serve("www", ["--site", "* compress=true"])
        let sibling = try get("/a.js", "Accept-Encoding: gzip, br")
        #expect(sibling.body == "brotli" && sibling.fields["content-encoding"] == "br")
        #expect(sibling.fields["content-type"] == "text/javascript; charset=utf-8")
        // A file that has just changed is compressed by the gateway, which has only weak tags.
        let accept = "Accept-Encoding: gzip, zstd"
        try eventually { try get("/a.js", accept).fields["etag"]?.hasPrefix("W/") == false }
        let (packed, plain) = (try get("/a.js", accept), try get("/a.js"))
        #expect(packed.fields["vary"] == "Accept-Encoding" && plain.body == text)
        let file = try TemporaryFile(packed.bytes)
        let unpack = ["-c", #"gzip -d < "$0""#, file.path]
        #expect(try TestProgram(installed: "sh").run(unpack).output == text)
        let tags = [sibling, packed, plain].compactMap { $0.fields["etag"] }
        try #require(Set(tags).count == 3)
        #expect(try get("/a.js", accept, "If-None-Match: \(tags[1])").status == 304)
        #expect(try get("/a.js", accept, "Range: bytes=0-3").body == "line")
    }

    @Test func `a visitor cannot ask a folder to compress`() throws {
        try write("www/a.js", String(repeating: "a", count: 2_000))
        try write("www/a.js.br", "brotli")
        try serve("www")
        #expect(try get("/a.js", "Accept-Encoding: br", "Pingd-Compress: 1").body.count == 2_000)
    }

    @Test func `a folder without its fallback is not healthy, and the check warns`() throws {
        try write("www/index.html", "app")
        let fallback: [String] = ["--service-fallback", "web=/index.html"]
        let node = try serve("www", fallback)
        unlink("\(top)/www/index.html")
        try wait(for: 0, at: node)
        let check: [String] = [
            "--check-config", "--bind", TestPort.address(), "--http", TestPort.address(),
        ]
        for (path, more) in [("www", fallback), ("wwx", [])] {
            let done = try TestProgram("pingd").run(
                check + ["--service", "web=file:\(top)/\(path)"] + more
            )
            #expect(done.status == 0 && done.errors.contains("web cannot read \(top)/\(path)/"))
        }
    }

    @Test func `an empty folder is not healthy, unless it has a hidden file`() throws {
        try write("www/a", "one")
        let node = try serve("www")
        unlink("\(top)/www/a")
        try eventually { try node.ask("GET /status").body.contains("\(top)/www is empty") }
        try write("www/.keep", "")
        try wait(for: 1, at: node)
    }

    // Root may read every file, so links to a private one stand for those that a user may not.
    @Test func `a folder is not healthy if its index or all its files may not be read`() throws {
        try write("key", "key", mode: 0o600)
        try write("www/css/open", "open")
        link("www/css/private", to: "../../key")
        let node = try serve("www")
        link("www/index.html", to: "../key")
        try wait(for: 0, at: node)
        unlink("\(top)/www/index.html")
        try wait(for: 1, at: node)
        unlink("\(top)/www/css/open")
        try wait(for: 0, at: node)
    }

    @Test func `a file that visitors get 403 for is a finding, until it may be read`() throws {
        try write("key", "key", mode: 0o600)
        try write("www/logo", "logo")
        link("www/a\u{1B}.css", to: "../key")
        let node = try serve("www")
        #expect(try get("/a%1B.css").status == 403)
        try eventually { try node.ask("GET /status").body.contains("is \(top)/www/a?.css.") }
        chmod("\(top)/key", 0o644)
        try eventually { try !node.ask("GET /status").body.contains("file-unreadable") }
    }

    @Test func `a file that shrinks cuts its response, and is closed`() throws {
        let size: Int = 1 << 30
        try write("www/large", "")
        truncate("\(top)/www/large", size)
        let node = try serve("www")
        let download = try TestConnection(site, request: "GET /large")
        #expect(try download.head().contains("Content-Length: \(size)"))
        truncate("\(top)/www/large", 0)
        var count: Int = 0
        while let bytes = try? download.receive(), !bytes.isEmpty { count += bytes.count }
        #expect(count < size)
        let open: String = "/proc/\(node.program.pid)/fd/"
        try eventually {
            try !FileManager.default.contentsOfDirectory(atPath: open).contains {
                (try? FileManager.default.destinationOfSymbolicLink(atPath: open + $0))?
                    .hasPrefix(top) == true
            }
        }
    }

    @Test(arguments: [false, true])
    func `a file that is overwritten cuts its response, and one that is replaced does not`(
        isReplaced: Bool
    ) throws {
        let size: Int = 64 << 20
        for name in ["www/large", "new"] {
            try write(name, "")
            truncate("\(top)/\(name)", size)
        }
        try serve("www")
        let download = try TestConnection(
            site,
            request: "GET /large",
            fields: ["Connection: close"]
        )
        _ = try download.head()
        let old = "\(top)/www/large"
        try #require((isReplaced ? rename("\(top)/new", old) : truncate(old, size + 1)) == 0)
        var count: Int = 0
        while let bytes = try? download.receive(), !bytes.isEmpty { count += bytes.count }
        #expect((count == size) == isReplaced)
    }

    @Test func `a request has a missing folder checked, and one passed check brings it back`()
        throws
    {
        try write("www/a", "one")
        let node = try NodeProcess(
            "web1",
            ["--public-listen", site, "--publish", "*=web", "--service", "web=file:\(top)/www"]
                + ["--service-check-interval", "1h"]
        )
        try wait(for: 1, at: node)
        try #require(rename("\(top)/www", "\(top)/old") == 0)
        #expect(try get("/b").status >= 502)
        // Only the request has the folder checked, and only a quick check finds it again.
        try wait(for: 0, at: node)
        try #require(rename("\(top)/old", "\(top)/www") == 0)
        try wait(for: 1, at: node)
        #expect(try get("/a").body == "one")
    }

    @Test func `a registration names only a folder that a rule allows`() throws {
        try write("www/a", "old")
        try write("app/v2/index.html", "new")
        let rules: String = "127.0.0.1/32,web=file:\(top)/app"
        let node = try serve("www", ["--service-register", rules])
        func register(_ service: String, _ path: String) throws -> Int {
            let body = #"{"address":"file:\#(top)/\#(path)","fallback":"/","replace":true}"#
            return try node.ask("PUT /services/\(service)/instances/v2", body: body).status
        }
        #expect(try register("other", "app/v2") == 403)
        #expect(try register("web", "app2") == 403)
        #expect(try register("web", "app/../www") == 400)
        #expect(try register("web", "app/v2") == 201)
        try eventually { try get("/a").body == "new" }
    }

    @Test func `any number of folders that hang leave a thread for another`() throws {
        let threads = FolderDisk.makePool()
        let (isFree, hasRun) = (Watched(false), Watched(false))
        defer { isFree.update { $0 = true } }
        for number in 0..<320 {
            threads.run(for: "\(number / 4)") { _ = isFree.wait { $0 ? () : nil } }
        }
        // As the checks do.
        try eventually {
            for _ in 0..<10 { threads.run(for: "good") { hasRun.update { $0 = true } } }
            return hasRun.value
        }
    }

    @Test func `a disk that hangs fails its check, bounds its queue, and leaves threads`() throws {
        try write("a", "one")
        let threads = FolderDisk.makePool()
        let isFree = Watched(false)
        let hung = Watched(0)
        defer { isFree.update { $0 = true } }
        let hang: BlockingPool.Job = {
            hung.update { $0 += 1 }
            _ = isFree.wait { $0 ? () : nil }
        }
        for _ in 0..<FolderDisk.threadsOfFolder { threads.run(for: top, hang) }
        try eventually { hung.value == FolderDisk.threadsOfFolder }
        let taken: Int = (0...FolderDisk.waitingLimit).count { _ in threads.offer(for: top) {} }
        #expect(taken == FolderDisk.waitingLimit)
        var times = CheckDefinition()
        (times.timeout, times.interval) = (.milliseconds(50), .milliseconds(10))
        let passes = Watched<[String: Bool]>([:])
        let checks: [FolderCheck] = [top, "/usr"].map { path in
            FolderCheck(Folder(at: path, fallback: nil, on: threads), times) { _, result in
                passes.update { $0[path] = result == .passed(byRedirect: false) }
            }
        }
        try eventually { passes.value == [top: false, "/usr": true] }
        isFree.update { $0 = true }
        try eventually { passes.value[top] == true }
        withExtendedLifetime(checks) {}
    }
}
