// SPDX-License-Identifier: Apache-2.0

import Foundation
import Synchronization
import TestSupport
import Testing

/// A node whose settings a test can reload.
struct ReloadedNode {
    let process: NodeProcess
    private let file: TemporaryFile

    init(_ name: String, _ settings: String, joining other: ReloadedNode? = nil) throws {
        file = try TemporaryFile(settings)
        let join: [String] = other.map { ["--join", $0.process.address] } ?? []
        process = try NodeProcess(name, ["--config", file.path] + join)
    }

    /// Returns whether the node has taken the settings.
    @discardableResult
    func reload(_ settings: String) throws -> Bool {
        let log: CollectedText = process.program.errors
        let mark: Int = log.lineCount
        try settings.write(toFile: file.path, atomically: false, encoding: .utf8)
        process.program.send(signal: SIGHUP)
        try eventually { log.lines(from: mark).contains { $0.contains("reloaded") } }
        return !log.lines(from: mark).contains { $0.contains("nothing was reloaded") }
    }

    func wait(forHealthy count: Int = 1, of service: String) throws {
        try eventually("\(count) instances of \(service)") {
            try process.ask("GET /services/\(service)").body
                .components(separatedBy: #""health":"healthy""#).count == count + 1
        }
    }

    func hasLogged(_ words: String) -> Bool { process.program.errors.wait(for: words) != nil }
}

/// `--forward`, between running nodes.
@Suite(.scoped) struct ForwardTests {
    private let address: String = "127.0.0.1:\(TestPort.next())"
    private var forward: String { "forward: {'\(address)': db}\n" }

    /// Speaks first, repeats what it gets, and says "end" after the client's end.
    private func echo(_ name: String = "hello") throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            try connection.send(name + "\r\n")
            while case let piece = try connection.socket.receive(), !piece.isEmpty {
                try connection.send(piece)
            }
            try connection.send("end")
        }
    }

    private func service(_ server: ScriptedServer, allowing members: String? = "front") -> String {
        "service: db=tcp://localhost:\(server.listener.port)\nservice-check-interval: 1h\n"
            + "service-check-timeout: 1h\n" + (members.map { "service-allow: db=\($0)\n" } ?? "")
    }

    private func pair(_ settings: String, front more: String = "") throws -> (
        ReloadedNode, ReloadedNode
    ) {
        let back = try ReloadedNode("back", settings)
        let front = try ReloadedNode("front", forward + more, joining: back)
        try front.wait(of: "db")
        #expect(front.hasLogged("forward is listening"))
        return (front, back)
    }

    private func greeted() throws -> TestConnection {
        let client = try TestConnection(address)
        #expect(try client.line() == "hello")
        return client
    }

    /// Whether the connection ends with a reset, which can even come before `connect` returns.
    private func isReset(_ client: TestConnection? = nil) throws -> Bool {
        do {
            let socket: TestSocket = try client?.socket ?? TestSocket(to: address)
            while try !socket.receive().isEmpty {}
            return false
        } catch let failure as TestSocket.Failure {
            return failure.code == ECONNRESET
        }
    }

    @Test(arguments: [0, 20])
    func `a silent server hangs only if it has reacted before`(reactions: Int) throws {
        let held = Mutex<[TestConnection]>([])
        let server = try ScriptedServer { connection, _ in
            let count: Int = held.withLock { all in
                all.append(connection)
                return all.count
            }
            if count <= reactions { try connection.send("hello") }
        }
        let node = try ReloadedNode(
            "n",
            "service: db=tcp://127.0.0.1:\(server.listener.port)\n"
                + "service-check-interval: 100ms\nservice-check-timeout: 100ms"
        )
        try eventually { held.withLock { $0.count } > reactions + 5 }
        try node.wait(forHealthy: reactions == 0 ? 1 : 0, of: "db")
    }

    @Test func `a server speaks first, and answers after the client's end`() throws {
        let node = try ReloadedNode("front", forward + service(try echo()))
        // The client does not wait for the first check.
        #expect(node.hasLogged("forward is listening"))
        let client = try greeted()
        try client.send("question ")
        client.endSending()
        #expect(try client.restUntilClose() == "question end")
    }

    @Test func `a server that has ended its side holds the client back, and gets every byte`()
        throws
    {
        let (mayRead, received) = (Watched(false), Watched([UInt8]()))
        let server = try ScriptedServer { connection, _ in
            connection.endSending()
            try eventually { mayRead.value }
            let bytes: [UInt8] = try connection.socket.converse([])
            received.update { $0 += bytes }
        }
        _ = try pair(service(server))
        let client = try TestConnection(address)
        #expect(try client.restUntilClose() == "")
        let piece: [UInt8] = (0..<65_521).map { UInt8($0 % 251) }
        var (sent, stalls): ([UInt8], Int) = ([], 0)
        while stalls < 20 {
            let count: Int = client.sendWhatFits(piece)
            sent += piece.prefix(count)
            try #require(sent.count < 100 << 20)
            stalls = count == 0 ? stalls + 1 : 0
            if count == 0 { pause(for: .milliseconds(5)) }
        }
        client.endSending()
        mayRead.update { $0 = true }
        try eventually { !received.value.isEmpty }
        #expect(Data(received.value) == Data(sent))
    }

    @Test func `a reset of the application reaches the client as a reset`() throws {
        let server = try ScriptedServer { connection, _ in
            try connection.send("hello\r\n")
            _ = try connection.line()
            connection.socket.set(SO_LINGER, to: linger(l_onoff: 1, l_linger: 0))
        }
        _ = try pair(service(server))
        let client = try greeted()
        try client.send("now\r\n")
        #expect(try isReset(client))
    }

    @Test(arguments: [SIGKILL, SIGTERM], [true, false])
    func `the end of either node resets both programs`(_ signal: Int32, ofFront: Bool) throws {
        let error = Watched<Int32?>(nil)
        let server = try ScriptedServer { connection, _ in
            try connection.send(try connection.line() + "\r\n")
            let code: Int32 = (try? connection.socket.receive()) == nil ? ECONNRESET : 0
            error.update { $0 = code }
        }
        let quick: String = "shutdown-timeout: 50ms\nprofile: local\n"
        let (front, back) = try pair(service(server) + quick, front: quick)
        let client = try TestConnection(address)
        try client.send("hello\r\n")
        #expect(try client.line() == "hello")
        (ofFront ? front : back).process.program.send(signal: signal)
        #expect(try isReset(client))
        try eventually { error.value != nil }
        #expect(error.value == ECONNRESET)
    }

    @Test func `a client waits while the only instance is on a dead member`() throws {
        let server = try echo()
        let (front, back) = try pair(service(server))
        back.process.program.send(signal: SIGKILL)
        try eventually {
            try front.process.ask("GET /services/db").body.contains(#""health":"dead""#)
        }
        let client = try TestConnection(address)
        try front.reload(forward + service(server))
        #expect(try client.line() == "hello")
    }

    @Test func `a service is relayed only while a rule names it`() throws {
        let server = try echo()
        let (front, back) = try pair(service(server, allowing: nil))
        #expect(try isReset())
        #expect(front.hasLogged("(--service-allow)") && back.hasLogged("is not allowed"))
        #expect(try back.process.ask("GET /metrics").body.contains("service_denied_total 1\n"))
        try back.reload(service(server))
        let client = try greeted()
        try back.reload(service(server, allowing: "fr*"))
        try client.send("still\r\n")
        #expect(try client.line() == "still")
        try back.reload(service(server, allowing: nil))
        #expect(try isReset(client))
    }

    @Test func `a connection passes instances that refuse, forbid, or hang`() throws {
        let (slow, stopped) = ("probe-interval: 10m\n", try echo("stopped"))
        let (front, _) = try pair(service(try echo()) + slow, front: slow)
        let others: [ReloadedNode] = try [
            service(stopped), service(try echo("forbidden"), allowing: "x"),
            service(try echo("frozen")),
        ].enumerated().map {
            try ReloadedNode("n\($0)", $1 + slow + "service-weight: db=10000", joining: front)
        }
        try front.wait(forHealthy: 4, of: "db")
        stopped.stop()
        others[2].process.program.send(signal: SIGSTOP)
        _ = try greeted()
    }

    @Test func `a reload keeps unchanged forwards, and a wrong one changes nothing`() throws {
        let server = try echo()
        let (front, _) = try pair(service(server))
        let (client, second) = (try greeted(), TestPort.next())
        #expect(try front.reload("forward: ['\(address)=db', \(second)=db]"))
        #expect(try !front.reload("forward: \(server.listener.port)=db"))
        #expect(try TestConnection("127.0.0.1:\(second)").line() == "hello")
        try client.send("still\r\n")
        #expect(try client.line() == "still")
        try front.reload("forward: \(second)=db")
        #expect(try isReset(client))
        #expect(throws: TestSocket.Failure.self) { try TestSocket(to: address) }
    }

    @Test func `a drain sends a client of HTTP2 away, and its open calls go on`() throws {
        let settings: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 0, 0]
        let server = try ScriptedServer { connection, _ in
            _ = try connection.bytes(24)
            while true { try connection.send(connection.bytes(9)) }
        }
        let (_, back) = try pair(service(server))
        let client = try TestConnection(address)
        try client.send(Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + settings)
        #expect(try client.bytes(9) == settings)
        _ = try back.process.ask("POST /services/db/drain?timeout=1ms&endStreams=1m")
        #expect(try client.bytes(17).starts(with: [0, 0, 8, 7]))
        try client.send(settings)
        #expect(try client.bytes(9) == settings)
    }

    @Test func `clients leave a demoted primary once there is another, and a standby is watched`()
        throws
    {
        let (primary, one, two) = (try TemporaryFile("one"), try echo(), try echo("two"))
        let (front, back) = try pair(
            """
            service:
              db/one: tcp://127.0.0.1:\(one.listener.port)
              db/two: tcp://127.0.0.1:\(two.listener.port)
            service-check-command: db=grep -q $INSTANCE \(primary.path)
            service-check-interval: 100ms
            service-allow: db=front
            data-dir: \(Temporary.path())
            """
        )
        let client = try greeted()
        try "".write(toFile: primary.path, atomically: true, encoding: .utf8)
        try front.wait(forHealthy: 0, of: "db")
        try client.send("still\r\n")
        #expect(try client.line() == "still")
        try "two".write(toFile: primary.path, atomically: true, encoding: .utf8)
        #expect(try isReset(client))
        #expect(try !back.process.ask("GET /status").body.contains("standby-failing"))
        _ = try back.process.ask("POST /services/db/drain?instance=one&persist=true")
        try eventually { try back.process.ask("GET /status").body.contains("standby-failing") }
    }

    @Test func `a cancel of PostgreSQL reaches each server before its client hears the end`() throws
    {
        let cancel: [UInt8] = [0, 0, 0, 16, 4, 210, 22, 46, 1, 2, 3, 4, 5, 6, 7, 8]
        let (received, closed) = (Watched(0), Watched(0))
        let servers: [ScriptedServer] = try (0..<3).map { _ in
            try ScriptedServer { connection, _ in
                guard try connection.bytes(cancel.count) == cancel else { return }
                received.update { $0 += 1 }
                try eventually { received.value >= 3 }
                closed.update { $0 += 1 }
            }
        }
        let services: [String] = servers.enumerated().map {
            "db/i\($0)=tcp://127.0.0.1:\($1.listener.port)"
        }
        let back = try ReloadedNode("back", "service: \(services)\nservice-allow: db=front")
        let front = try ReloadedNode("front", forward, joining: back)
        try front.wait(forHealthy: 3, of: "db")
        #expect(front.hasLogged("forward is listening"))
        let client = try TestConnection(address)
        try client.send(cancel)
        #expect(try client.restUntilClose() == "")
        #expect(received.value == 3 && closed.value == 3)
    }

    @Test func `a drain waits for connections, and resets them at its timeout`() throws {
        let (front, back) = try pair(service(try echo()))
        let client = try greeted()
        let drain: String = "POST /services/db/drain?timeout=20ms"
        #expect(try back.process.ask(drain + "&endStreams=1m").body.contains(#""open":1"#))
        #expect(try isReset())
        #expect(front.hasLogged("reached no instance"))
        try client.send("still\r\n")
        #expect(try client.line() == "still")
        #expect(try back.process.ask(drain).status == 200)
        #expect(try isReset(client))
    }

    @Test(.whenAsked, .enabled(if: TestRun.has("redis-server", "redis-cli")))
    func `a client of Redis stores and reads a large value`() throws {
        let port: String = "\(TestPort.next())"
        _ = try TestProgram(installed: "redis-server")
            .start(["--bind", "127.0.0.1", "--port", port, "--save", ""])
        let key: String = "key: \(Data(repeating: 7, count: 32).base64EncodedString())\n"
        _ = try pair(key + "service: db=tcp://127.0.0.1:\(port)\nservice-allow: db=*", front: key)
        let (client, server) = (TestProgram(installed: "redis-cli"), ["-u", "redis://" + address])
        let value: String = String(repeating: "0123456789", count: 100_000)
        #expect(try client.run(server + ["-x", "set", "k"], input: value).output == "OK\n")
        #expect(try client.run(server + ["get", "k"]).output == value + "\n")
    }
}
