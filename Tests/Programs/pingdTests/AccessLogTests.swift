// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `--access-log` of a running daemon.
@Suite(.scoped) struct AccessLogTests {
    private func start(_ arguments: String...) throws -> NodeProcess {
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nhello")
        }
        let node = try NodeProcess("n", ["--service", "api/blue=\(application.url)"] + arguments)
        try eventually { try node.ask("GET /services/api").body.contains(#""healthy":1"#) }
        return node
    }

    /// Makes a request, and returns the lines of the file once it has that request.
    private func lines(of path: String, after word: String, _ node: NodeProcess) throws -> Int {
        _ = try node.ask("GET /services/api/proxy/\(word)")
        func text() throws -> String { try String(contentsOfFile: path, encoding: .utf8) }
        try eventually(word) { (try? text())?.contains(word) == true }
        return try text().split(separator: "\n")
            .map { try JSONSerialization.jsonObject(with: Data($0.utf8)) }.count
    }

    @Test func `the last line is written at the end, without the query`() throws {
        let node = try start("--access-log", "stdout")
        _ = try node.ask("GET /services/api/proxy/a?token=secret")
        try node.stop()
        let line = node.program.output.waitForEnd()
        for part in [
            #""service":"api","member":"n","instance":"blue","status":200,"attempts":1,"#,
            #""path":"/services/api/proxy/a","requestId":""#, #""bytesOut":5}"#, #""host":""#,
        ] {
            #expect(line.contains(part))
        }
        #expect(!line.contains("secret"))
    }

    @Test func `a forwarded connection counts when it opens, and gets a line at its end`() throws {
        let server = try ScriptedServer { connection, _ in
            try connection.send("hello\r\n")
            _ = try connection.line()
        }
        let address = "127.0.0.1:\(TestPort.next())"
        let node = try ReloadedNode(
            "n",
            "service: db=tcp://127.0.0.1:\(server.listener.port)\nservice-allow: db=n\n"
                + "forward: {'\(address)': db}\naccess-log: stdout"
        )
        try node.wait(of: "db")
        #expect(node.hasLogged("forward is listening"))
        let client = try TestConnection(address)
        #expect(try client.line() == "hello")
        let metrics = try node.process.ask("GET /metrics").body
        #expect(metrics.contains(#"pingd_service_response_seconds_count{service="db"} 1"#))
        try client.send("bye\r\n")
        client.socket.shutDown()
        let line = node.process.program.output.wait(for: #""bytesIn":5,"bytesOut":7}"#)
        #expect(line?.contains(#""scheme":"tcp","service":"db","member":"n""#) == true)
    }

    @Test func `SIGUSR1 opens the log again, and signals that other servers survive do nothing`()
        throws
    {
        let path: String = Temporary.path()
        let node = try start("--access-log", path)
        #expect(try lines(of: path, after: "first", node) == 1)
        try FileManager.default.moveItem(atPath: path, toPath: Temporary.path())
        node.program.send(signal: SIGUSR1)
        _ = try #require(node.program.errors.wait(for: "was opened again"))
        let signals: [Int32: String] = [
            SIGUSR2: "SIGUSR2", SIGQUIT: "SIGQUIT", SIGALRM: "SIGALRM", SIGIO: "SIGIO",
            SIGTTOU: "SIGTTOU", SIGTTIN: "SIGTTIN", SIGXCPU: "SIGXCPU", 40: "40",
        ]
        for (signal, name) in signals {
            node.program.send(signal: signal)
            _ = try #require(node.program.errors.wait(for: "signal=" + name))
        }
        #expect(try lines(of: path, after: "second", node) == 1)
        try node.stop()
    }

    @Test func `the log follows a truncation, a deletion, a rotation and a new path`() throws {
        let (path, old, other) = (Temporary.path(), Temporary.path(), Temporary.path())
        let settings = try TemporaryFile("access-log: \(path)")
        let node = try start("--config", settings.path)
        func reload(_ path: String, until words: String) throws {
            try "access-log: \(path)".write(
                toFile: settings.path,
                atomically: false,
                encoding: .utf8
            )
            node.program.send(signal: SIGHUP)
            try #require(node.program.errors.wait(for: words) != nil)
        }
        #expect(try lines(of: path, after: "first", node) == 1)
        #expect(truncate(path, 0) == 0)
        #expect(try lines(of: path, after: "truncated", node) == 1)
        #expect(unlink(path) == 0)
        #expect(try lines(of: path, after: "deleted", node) == 1)
        #expect(rename(path, old) == 0)
        try reload(other + "/missing", until: "nothing was reloaded")
        #expect(try lines(of: path, after: "rotated", node) == 1)
        try reload(other, until: "changed=access-log")
        #expect(try lines(of: other, after: "moved", node) == 1)
    }

    @Test func `a full disk loses whole lines, and the log goes on afterwards`() throws {
        let path = Temporary.path()
        let node = try start("--access-log", path)
        func limit(_ bytes: String) throws {
            _ = try TestProgram(installed: "prlimit")
                .run(["--pid", "\(node.program.pid)", "--fsize=\(bytes):"])
        }
        try limit("100")
        #expect(try node.ask("GET /services/api/proxy/").status == 200)
        #expect(node.program.errors.wait(for: "access log were lost lines=1 ") != nil)
        try limit("unlimited")
        #expect(try lines(of: path, after: "later", node) == 1)
        #expect(try node.ask("GET /metrics").body.contains("access_log_lost_lines_total 1\n"))
    }

    @Test func `a stuck pipe holds up neither requests nor the end`() throws {
        let path = Temporary.path()
        try #require(mkfifo(path, 0o600) == 0)
        let pipe = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
        defer { close(pipe) }
        while write(pipe, [UInt8](repeating: 0, count: 4_096), 4_096) > 0 {}
        let node = try start("--access-log", path)
        for _ in 0..<3 { #expect(try node.ask("GET /services/api/proxy/").status == 200) }
        try node.stop()
        #expect(node.program.errors.wait(for: "access log were lost lines=3 ") != nil)
    }

    @Test(arguments: [[], ["--check-config"]])
    func `a file that cannot be made is refused`(flags: [String]) throws {
        let outcome = try TestProgram("pingd").run(
            ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"] + flags
                + ["--access-log", Temporary.path() + "/missing"]
        )
        #expect(outcome.status == 78 && outcome.errors.contains("(--access-log)"))
    }
}
