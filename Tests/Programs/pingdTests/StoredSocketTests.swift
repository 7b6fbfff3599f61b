// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// What a node tells systemd's descriptor store, and does with the sockets that it gets from there.
///
/// `scripts/soak --restarts` tries the same with the real systemd.
@Suite(.scoped) struct StoredSocketTests {
    private static let stored = "pingd-stored-1"
    private let manager: NotifySocket
    private let api = TestPort.address()

    init() throws { manager = try NotifySocket(abstract: false) }

    private func start(
        _ arguments: [String],
        passing socket: TestSocket? = nil,
        as name: String = stored
    ) throws -> RunningProgram {
        let arguments = ["--name", "n", "--bind", TestPort.address()] + arguments
        let environment = ["NOTIFY_SOCKET": manager.address, "FDSTORE": "16"]
        guard let socket else {
            return try TestProgram("pingd").start(arguments, environment: environment)
        }
        return try TestProgram("pingd").start(arguments, environment, passing: socket, named: name)
    }

    /// The changes of the store up to a line, as `+NAME` and `-NAME`.
    private func changes(until line: String) throws -> [String] {
        var changes: [String] = []
        while case let lines = try manager.next(), !lines.contains(line) {
            guard let name = lines.last?.components(separatedBy: "FDNAME=").dropFirst().first else {
                continue
            }
            changes.append((lines.contains("FDSTORE=1") ? "+" : "-") + name)
        }
        return changes
    }

    @Test func `each listener is stored once, but not the gossip port`() throws {
        _ = try start([
            "--http", api, "--http-threads", "3", "--proxy-listen", TestPort.address(),
            "--sqs", "unix:" + Temporary.path(), "--dns", TestPort.address(),
            "--public-listen", TestPort.address(), "--publish", "shop.test=web",
            "--forward", TestPort.address() + "=db", "--forward", "127.0.0.1:0=other",
        ])
        let changes = try changes(until: "READY=1")
        #expect(changes == (1...7).map { "+pingd-stored-\($0)" })
    }

    @Test func `a request that has waited in a stored socket is served`() throws {
        let socket = try TestSocket(listeningAt: api)
        let waiting = try TestConnection(api, request: "GET /members")
        let program = try start(["--http", api], passing: socket)
        #expect(try changes(until: "READY=1") == ["-" + Self.stored, "+" + Self.stored])
        #expect(try waiting.lastResponse().status == 200)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        let next = try TestConnection(api, request: "GET /members")
        _ = try start(["--http", api], passing: socket)
        #expect(try changes(until: "READY=1") == ["-" + Self.stored, "+" + Self.stored])
        #expect(try next.lastResponse().status == 200)
    }

    @Test(arguments: [
        ["--no-such-flag"], ["--data-dir", "/no/such/folder"],
        ["--join-once", "--join", "127.0.0.1:1"],
    ])
    func `a start that fails empties the store`(arguments: [String]) throws {
        let program = try start(["--http", api] + arguments, passing: TestSocket(listeningAt: api))
        #expect(try program.waitForExit() != 0)
        try manager.mark("END")
        #expect(try changes(until: "END") == ["-" + Self.stored])
    }

    @Test func `a restarted node without a journal waits for what it is told again`() throws {
        let socket = try TestSocket(listeningAt: api)
        let application = try ScriptedServer { connection, _ in
            _ = try connection.head()
            try connection.send("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
        }
        let visit = try TestConnection(api, request: "GET /services/web/proxy/")
        let call = try TestConnection(api, request: "POST /rpc/other/echo", body: [])
        let other = try NodeProcess("other")
        let before = ContinuousClock.now
        let program = try start(
            ["--http", api, "--service-register", "127.0.0.1/32"],
            passing: socket
        )
        _ = try changes(until: "READY=1")
        let log = try #require(program.errors.wait(for: "node is listening"))
        let gossip = try #require(
            log.components(separatedBy: "advertised=").last?.prefix { $0 != " " }
        )
        #expect(try other.ask("POST /join", body: #"{"addresses":["\#(gossip)"]}"#).status == 200)
        // A slow machine may tell the node too late; then the whole wait must have passed.
        #expect(try call.lastResponse().status == 200 || .now > before + .seconds(2))
        let registration = try TestConnection(
            api,
            request: "PUT /services/web/instances/a",
            fields: ["Content-Type: application/json"],
            body: Array(#"{"address":"\#(application.url)"}"#.utf8)
        )
        #expect(try registration.lastResponse().status == 201)
        #expect(try visit.lastResponse().status == 204 || .now > before + .seconds(5))
    }

    @Test func `a stored socket of another address is closed, and does not become the API's`()
        throws
    {
        let former = TestPort.address()
        let program = try start(["--http", api], passing: TestSocket(listeningAt: former))
        #expect(try changes(until: "READY=1") == ["-" + Self.stored, "+" + Self.stored])
        #expect(program.errors.wait(for: "former process is closed address=\(former)") != nil)
        #expect(throws: (any Error).self) { try TestConnection(former) }
    }

    @Test func `a forward that a reload removes leaves the store, and closes`() throws {
        let forward = TestPort.address()
        let file = try TemporaryFile("forward: {'\(forward)': db}\n")
        let program = try start(["--http", api, "--config", file.path])
        #expect(try changes(until: "READY=1").count == 2)
        try "log-level: info\n".write(toFile: file.path, atomically: false, encoding: .utf8)
        program.send(signal: SIGHUP)
        #expect(try changes(until: "READY=1").map(\.first) == ["-"])
        try eventually { (try? TestConnection(forward)) == nil }
    }

    @Test(
        arguments: [
            ([], 0), (["--public-ready-path", "/ready", "--public-shutdown-delay", "0s"], 1),
            (["--leave-on-stop"], 2),
        ] as [([String], Int)]
    )
    func `a stop gives up only the sockets whose clients should go elsewhere`(
        arguments: [String],
        removed: Int
    ) throws {
        let program = try start(
            ["--http", api, "--public-listen", TestPort.address(), "--publish", "shop.test=web"]
                + arguments
        )
        #expect(try changes(until: "READY=1").count == 2)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        try manager.mark("END")
        #expect(try changes(until: "END").count == removed)
    }

    @Test func `a passed descriptor that does not listen is closed and logged`() throws {
        let program = try start(
            ["--http", api],
            passing: TestSocket(boundTo: TestPort.address()),
            as: "http"
        )
        #expect(program.errors.wait(for: "is no listening socket, and is closed name=http") != nil)
        _ = try changes(until: "READY=1")
        #expect(try TestConnection(api, request: "GET /healthz").lastResponse().status == 200)
    }

    @Test func `the socket of a unit serves a wildcard with its port`() throws {
        let socket = try TestSocket(listeningAt: api)
        let tokens = try TemporaryFile(String(repeating: "0123456789abcdef", count: 2))
        let wildcard = ["--http", "0.0.0.0:\(socket.port)", "--http-token-file", tokens.path]
        _ = try start(wildcard, passing: socket, as: "http")
        _ = try changes(until: "READY=1")
        #expect(try TestConnection(api, request: "GET /healthz").lastResponse().status == 200)
    }
}
