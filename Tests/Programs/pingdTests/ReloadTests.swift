// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import pingd

/// What SIGHUP changes in a running daemon.
@Suite(.scoped) struct ReloadTests {
    private struct Node {
        let program: RunningProgram
        let address: String
        let file: TemporaryFile

        init(_ settings: String, httpPort: UInt16 = TestPort.next()) throws {
            file = try TemporaryFile(settings)
            let node = try NodeProcess("n", ["--config", file.path], httpPort: httpPort)
            (program, address) = (node.program, node.httpAddress)
        }

        /// Writes the file anew, and waits for these words.
        func reload(_ settings: String, until words: String) throws -> String {
            try settings.write(toFile: file.path, atomically: false, encoding: .utf8)
            program.send(signal: SIGHUP)
            return try #require(program.errors.wait(for: words))
        }

        func ask(_ path: String, _ arguments: [String] = []) throws -> String {
            try TestProgram(path: "/usr/bin/curl").run(
                ["--silent", "--write-out", " %{http_code}"] + arguments
                    + ["http://\(address)\(path)"]
            ).output
        }
    }

    @Test func `tags, permissions, names and limits are taken over`() throws {
        let node = try Node("meta: {zone: a}")
        #expect(try node.ask("/meta").contains(#""zone":"a""#))
        _ = try node.reload(
            "meta: {zone: b}\nhttp-allow: read\nhttp-host: node.test\nhttp-max-body: 1024\n"
                + "http-threads: 2\nhttp-max-connections-per-address: 9\n",
            until: "reloaded changed=http-allow,http-host,http-max-body,meta log-level=info "
                + "needs-restart=http-threads,http-max-connections-per-address\n"
        )
        #expect(try node.ask("/meta").contains(#""zone":"b""#))
        try eventually { try node.ask("/status").contains(#""restart-needed","severity":"note""#) }
        #expect(try node.ask("/send", ["--data", "{}"]).hasSuffix(" 403"))
        #expect(try node.ask("/members", ["--header", "Host: node.test"]).hasSuffix(" 200"))
        _ = try node.reload(
            "http-max-body: 1024\n",
            until: "reloaded changed=http-allow,http-host,meta"
        )
        let large = String(repeating: "x", count: 2_000)
        #expect(try node.ask("/send", ["--data", large]).hasSuffix(" 413"))
        #expect(try node.ask("/members", ["--header", "Host: node.test"]).hasSuffix(" 421"))
        try eventually { try !node.ask("/status").contains("restart-needed") }
    }

    @Test func `a file that is wrong changes nothing, and the line is said`() throws {
        let node = try Node("http-allow: read\nlog-level: info\n")
        let log = try node.reload(
            "http-allow: read,send\nlog-level: loud\n",
            until: "nothing was reloaded"
        )
        #expect(log.contains("\(node.file.path):2: log-level"))
        #expect(try node.ask("/send", ["--data", "{}"]).hasSuffix(" 403"))
        let second = try node.reload(
            "http-allow: read,send\nhttp-host: 'a b'\n",
            until: "is not a hostname"
        )
        #expect(second.contains("error nothing was reloaded"))
        #expect(try node.ask("/send", ["--data", "{}"]).hasSuffix(" 403"))
    }

    @Test func `tags that were set over HTTP outlive a reload that does not speak of tags`() throws
    {
        let node = try Node("meta: {zone: a}")
        let set = try node.ask("/meta", ["--request", "PUT", "--data", #"{"zone":"http"}"#])
        #expect(set.hasSuffix(" 200"))
        _ = try node.reload(
            "meta: {zone: a}\nlog-level: debug\n",
            until: "reloaded changed=log-level"
        )
        #expect(try node.ask("/meta").contains(#""zone":"http""#))
    }

    @Test func `tags that the file changes take the place of all, and the address stays`() throws {
        let node = try Node("meta: {zone: a}")
        let announced = "\"http\":\"\(node.address)\""
        #expect(try node.ask("/members").contains(announced))
        _ = try node.ask("/meta", ["--request", "PUT", "--data", #"{"zone":"http","x":1}"#])
        _ = try node.reload("meta: {zone: b}\n", until: "reloaded changed=meta")
        #expect(try node.ask("/meta").hasPrefix(#"{"meta":{"zone":"b"},"#))
        _ = try node.ask("/meta", ["--request", "PATCH", "--data", #"{"y":2}"#])
        #expect(try node.ask("/meta").hasPrefix(#"{"meta":{"zone":"b","y":2},"#))
        #expect(try node.ask("/members").contains(announced))
        _ = try node.reload("log-level: debug\n", until: "reloaded changed=meta,log-level")
        #expect(try node.ask("/meta").hasPrefix(#"{"meta":{},"#))
        #expect(try node.ask("/members").contains(announced))
    }

    @Test func `tags without room for the address beside them change nothing`() throws {
        // With port 0, only the running node knows how long its address is.
        let node = try Node("http-allow: read\nmeta: {zone: a}\n", httpPort: 0)
        let long = String(repeating: "x", count: 480)
        let log = try node.reload(
            "http-allow: [read, operate]\nmeta: {zone: \(long)}\n",
            until: "nothing was reloaded"
        )
        #expect(log.contains("used by pingd itself; the limit is 512."))
        #expect(try node.ask("/meta").contains(#""zone":"a""#))
        #expect(try node.ask("/leave", ["--data", ""]).hasSuffix(" 403"))
        _ = try node.reload("http-allow: read\nmeta: {zone: b}\n", until: "changed=meta")
        #expect(try node.ask("/meta").contains(#""zone":"b""#))
    }

    @Test func `whatever is wrong, all stays as it was, and where it is wrong is said`() throws {
        let token = try TemporaryFile("s3cret")
        let key = Data(repeating: 1, count: 32).base64EncodedString()
        let keyring = try TemporaryFile("[\"\(key)\"]")
        try keyring.setMode(0o600)
        let good = "http-token-file: \(token.path)\nkeyring: \(keyring.path)\n"
        let node = try Node(good)
        func works() throws -> Bool {
            let bearer = ["--header", "Authorization: Bearer s3cret"]
            return try node.ask("/members", bearer).hasSuffix(" 200")
                && node.ask("/members").hasSuffix(" 401")
        }
        #expect(try works())
        // The level shows that nothing at all was taken over.
        let file = node.file.path
        for (settings, words) in [
            ("meta: {a: b\n", "\(file):2: not valid YAML"),
            ("\thttp-threads: 1\n", "\(file):1: not valid YAML"),
            ("log-level: debug\nhtp-allow: read\n", "\(file):2: unknown key"),
            ("log-level: debug\n\nhttp-allow: reed\n", "\(file):3: http-allow"),
            ("- a\n", "\(file):1: the file has no settings"),
            ("log-level: debug\nname: [a, b]\n", "\(file):2: name must be one value"),
            ("log-level: debug\nhttp-token-file: /nonexistent\n", "\(file):2: http-token-file"),
            ("log-level: debug\nhttp-token-file: /tmp\n", "is a directory"),
            ("log-level: debug\nkeyring: /nonexistent\n", "\(file):2: keyring"),
        ] {
            _ = try node.reload(settings, until: words)
            #expect(try works(), "\(words)")
        }
        try "s3cret 2".write(toFile: token.path, atomically: false, encoding: .utf8)
        _ = try node.reload(good, until: "\(token.path)")
        #expect(try works())
        try "s3cret".write(toFile: token.path, atomically: false, encoding: .utf8)
        try "[1]".write(toFile: keyring.path, atomically: false, encoding: .utf8)
        _ = try node.reload(good, until: "\(keyring.path)")
        #expect(try works())
        try FileManager.default.removeItem(atPath: file)
        node.program.send(signal: SIGHUP)
        #expect(node.program.errors.wait(for: "cannot read \(file)") != nil)
        #expect(try works())
        let log = node.program.errors.text
        #expect(log.components(separatedBy: "error nothing was reloaded reason=").count == 13)
        #expect(!log.contains("notice reloaded"))
    }

    @Test func `what is emptied or taken out opens nothing that was closed`() throws {
        let token = try TemporaryFile("s3cret")
        let node = try Node("http-allow: read\nhttp-token-file: \(token.path)\n")
        func isClosed() throws -> Bool {
            let bearer = ["--header", "Authorization: Bearer s3cret"]
            return try node.ask("/members").hasSuffix(" 401")
                && node.ask("/members", bearer).hasSuffix(" 200")
                && node.ask("/send", bearer + ["--data", "{}"]).hasSuffix(" 403")
        }
        try "# s3cret\n".write(toFile: token.path, atomically: false, encoding: .utf8)
        let settings = "http-allow: read\nhttp-token-file: \(token.path)\nlog-level: info\n"
        _ = try node.reload(settings, until: "has no token")
        #expect(try isClosed())
        _ = try node.reload("http-allow: read\n", until: "http-token-file is no longer set")
        #expect(try isClosed())
        _ = try node.reload("http-allow: []\n", until: "http-allow: is empty")
        #expect(try isClosed())
        #expect(!node.program.errors.text.contains("notice reloaded"))
    }

    @Test func `an emptied file does not permit everything`() throws {
        let node = try Node("http-allow: read\n")
        _ = try node.reload("# http-allow: read\n", until: "has become empty")
        #expect(try node.ask("/send", ["--data", "{}"]).hasSuffix(" 403"))
        // Said aloud, it is permitted.
        _ = try node.reload("http-allow: read,send\n", until: "reloaded changed=http-allow")
        #expect(try node.ask("/send", ["--data", "{}"]).hasSuffix(" 400"))
    }

    @Test func `a keyring that was deleted does not bring back the first key`() throws {
        let path = Temporary.path()
        let node = try Node("key: \(KeyTests.key)\nkeyring: \(path)\n")
        try "[\"\(KeyTests.long)\"]".write(toFile: path, atomically: false, encoding: .utf8)
        node.program.send(signal: SIGHUP)
        #expect(node.program.errors.wait(for: "reloaded changed=keyring") != nil)
        try FileManager.default.removeItem(atPath: path)
        node.program.send(signal: SIGHUP)
        #expect(node.program.errors.wait(for: "the keyring \(path) no longer exists") != nil)
        #expect(try node.ask("/keys").components(separatedBy: "\"bits\"").count == 2)
    }

    private func install(_ key: String, at node: Node) throws {
        let order = #"{"action":"install","key":"\#(key)"}"#
        try #require(try node.ask("/keys", ["--data", order]).hasSuffix(" 200"))
    }

    private func keyCount(_ node: Node) throws -> Int {
        try node.ask("/keys").components(separatedBy: "\"bits\"").count - 1
    }

    @Test func `the keyring's file is compared with the keys that the node has`() throws {
        let (first, second) = (Temporary.path(), Temporary.path())
        let key = try KeyText.key(KeyTests.key)
        for path in [first, second] { try KeyringFile.write([key], path: path) }
        let node = try Node("keyring: \(first)\n")
        try install(KeyTests.long, at: node)
        try KeyringFile.write([key], path: first)
        _ = try node.reload("keyring: \(first)\n", until: "reloaded changed=keyring")
        #expect(try keyCount(node) == 1)
        _ = try node.reload("keyring: \(second)\n", until: "reloaded changed=nothing")
        try install(KeyTests.long, at: node)
        #expect(try KeyringFile.read(path: second).count == 2, "keys are saved to the new file")
    }

    @Test func `keys that no file keeps outlive a reload that does not change the key`() throws {
        let node = try Node("key: \(KeyTests.key)\n")
        try install(KeyTests.long, at: node)
        _ = try node.reload("key: \(KeyTests.key)\n", until: "reloaded changed=nothing")
        #expect(try keyCount(node) == 2)
    }

    @Test func `the command that reloads waits for the result, and fails with it`() throws {
        let node = try Node("http-allow: read\n")
        func reload(_ settings: String) throws -> Int32 {
            try settings.write(toFile: node.file.path, atomically: false, encoding: .utf8)
            return try TestProgram("pingd").run(["--reload", "\(node.program.pid)"]).status
        }
        #expect(try reload("http-allow: sned\n") == 78)
        let errors = try TestProgram("pingd").run(["--reload", "\(node.program.pid)"]).errors
        #expect(errors.hasPrefix("pingd: the reload failed: \(node.file.path):1: http-allow: "))
        try eventually { try node.ask("/status").contains("\(node.file.path):1: http-allow: ") }
        #expect(try reload("http-allow: send\n") == 0)
        #expect(try node.ask("/members").hasSuffix(" 403"))
        #expect(throws: StartFailure.self) { try Invocation(["--reload", "0"]) }
        let other = try TestProgram(installed: "sleep").start(["600"])
        #expect(
            try TestProgram("pingd").run(["--reload", "\(other.pid)"]).errors.contains("not pingd")
        )
    }

    @Test func `a request during a reload gets the result of the next one`() {
        var queue = ReloadQueue()
        let requests = (1...3).map { ReloadRequest(sender: $0) }
        #expect(
            [requests[0], nil, requests[1], requests[2]].map { queue.add($0) } == [
                true, false, false, false,
            ]
        )
        #expect(queue.finish() == [requests[0]] && !queue.isIdle)
        #expect(queue.finish() == [requests[1], requests[2]] && queue.isIdle)
    }

    @Test func `requests stand in the log at debug, with their ids`() throws {
        let node = try Node("log-level: debug")
        _ = try node.ask("/members?name=x", ["--header", "X-Request-Id: my-own-id"])
        let log = try #require(node.program.errors.wait(for: "id=my-own-id"))
        let line = try #require(log.split(separator: "\n").last { $0.contains("my-own-id") })
        for field in [
            "debug request", "method=GET", "path=/members ", "status=200", "peer=127.0.0.1:",
        ] { #expect(line.contains(field), "\(field)") }
    }
}
