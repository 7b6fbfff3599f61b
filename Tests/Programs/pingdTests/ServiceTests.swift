// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import pingd

/// As a service of systemd: what it is told, and the sockets that it passes.
@Suite(.scoped) struct ServiceTests {
    private static let loopback = ["--name", "n", "--bind", "127.0.0.1:0"]

    @Test(arguments: [false, true])
    func `the service manager is told of start, reload and end`(isAbstract: Bool) throws {
        let manager = try NotifySocket(abstract: isAbstract)
        let program = try TestProgram("pingd").start(
            Self.loopback + ["--http", "127.0.0.1:0"],
            environment: ["NOTIFY_SOCKET": manager.address]
        )
        let ready = try manager.next()
        #expect(ready == ["READY=1", "STATUS=n: 1 of 1 members alive"])
        let before = monotonicMicroseconds
        program.send(signal: SIGHUP)
        let reloading = try manager.next()
        #expect(reloading.first == "RELOADING=1")
        let stamp = try #require(reloading.last?.split(separator: "=").last.flatMap { Int($0) })
        #expect(reloading.last?.hasPrefix("MONOTONIC_USEC=") == true)
        #expect((before...monotonicMicroseconds).contains(stamp))
        #expect(try manager.next().first == "READY=1")
        program.send(signal: SIGTERM)
        #expect(try manager.next() == ["STOPPING=1", "STATUS=stopping"])
        #expect(try program.waitForExit() == 0)
    }

    @Test func `the watchdog is fed while all threads turn`() throws {
        let manager = try NotifySocket(abstract: false)
        let program = try TestProgram("pingd").start(
            Self.loopback + ["--http", "127.0.0.1:0", "--http-threads", "3"],
            environment: ["NOTIFY_SOCKET": manager.address, "WATCHDOG_USEC": "20000"]
        )
        for _ in 0..<5 { _ = try manager.next("WATCHDOG=1") }
        program.send(signal: SIGTERM)
        _ = try manager.next("STOPPING=1")
        #expect(try program.waitForExit() == 0)
    }

    @Test func `a part that does not come round starves the watchdog`() async {
        let told = Mutex(0)
        let rounds = Mutex(0)
        let (stuck, hasStuck) = AsyncStream.makeStream(of: CheckedContinuation<Void, Never>.self)
        let watchdog = Watchdog(
            period: .milliseconds(2),
            parts: [
                { true },
                {
                    let round = rounds.withLock { rounds in
                        rounds += 1
                        return rounds
                    }
                    guard round == 3 else { return true }
                    await withCheckedContinuation { hasStuck.yield($0) }
                    return false
                },
            ],
            notify: { told.withLock { $0 += 1 } }
        )
        let task = Task { await watchdog.run() }
        for await continuation in stuck {
            #expect(told.withLock { $0 } == 2)
            task.cancel()
            continuation.resume()
            break
        }
        await task.value
        #expect(told.withLock { $0 } == 2)
    }

    @Test func `a watchdog for another process is none of ours`() {
        let environment = ["NOTIFY_SOCKET": "/x", "WATCHDOG_USEC": "5000000"]
        #expect(Supervisor(environment).watchdogPeriod == .seconds(5))
        var others = environment
        others["WATCHDOG_PID"] = "1"
        #expect(Supervisor(others, process: 7).watchdogPeriod == nil)
        others["WATCHDOG_PID"] = "7"
        #expect(Supervisor(others, process: 7).watchdogPeriod == .seconds(5))
        #expect(!Supervisor([:]).isThere)
        #expect(!Supervisor(["NOTIFY_SOCKET": "relative"]).isThere)
    }

    private var monotonicMicroseconds: Int {
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        return now.tv_sec * 1_000_000 + now.tv_nsec / 1_000
    }

    // MARK: - Sockets that are passed

    private func start(
        passing listener: TestSocket,
        names: String?,
        _ arguments: [String]
    ) throws -> RunningProgram {
        try TestProgram("pingd").start(
            Self.loopback + arguments,
            [:],
            passing: listener,
            named: names
        )
    }

    private func status(_ port: UInt16) throws -> String {
        try TestProgram(path: "/usr/bin/curl").run([
            "--silent", "--output", Temporary.path(), "--write-out", "%{http_code}",
            "http://127.0.0.1:\(port)/members",
        ]).output
    }

    @Test(
        arguments: [
            (nil, [], "1"), ("http", [], "3"), ("web", ["--http", "fd:web"], "2"),
        ] as [(String?, [String], String)]
    )
    func `the API listens on the socket that is passed`(
        names: String?,
        arguments: [String],
        threads: String
    ) throws {
        let listener = try TestSocket(listeningAt: TestPort.address())
        let all = arguments + ["--http-threads", threads]
        let program = try start(passing: listener, names: names, all)
        let log = try #require(program.errors.wait(for: "HTTP API is listening"))
        #expect(log.contains("address=127.0.0.1:\(listener.port)"))
        for _ in 0..<10 { #expect(try status(listener.port) == "200") }
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        // The socket is the manager's: it listens on.
        #expect(listener.isListening)
    }

    @Test func `a socket that is not wanted is pointed out`() throws {
        let listener = try TestSocket(listeningAt: TestPort.address())
        let program = try start(passing: listener, names: "http", ["--http", "127.0.0.1:0"])
        #expect(program.errors.wait(for: "no setting uses a socket that systemd passed") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    @Test func `a name that no passed socket has is one sentence`() throws {
        let outcome = try TestProgram("pingd").run(Self.loopback + ["--http", "fd:web"])
        #expect(outcome.status == 78)
        #expect(
            outcome.errors
                == "pingd: --http: systemd passed no socket; make it pass one socket called "
                + "\"web\" (FileDescriptorName=)\n"
        )
    }

    @Test func `what is passed is for one process, and has names`() throws {
        let environment = ["LISTEN_PID": "7", "LISTEN_FDS": "3", "LISTEN_FDNAMES": "a:http:"]
        let sockets = PassedSockets(environment, process: 7)
        #expect(sockets.all.map(\.name) == ["a", "http", "unknown"])
        #expect(sockets.all.map(\.number) == [3, 4, 5])
        #expect(sockets.standard?.number == 4)
        #expect(try sockets.socket(named: "a").number == 3)
        #expect(PassedSockets(environment, process: 8).all == [])
        for count in ["-1", "0", "99999999", "x"] {
            #expect(PassedSockets(["LISTEN_PID": "7", "LISTEN_FDS": count], process: 7).all == [])
        }
        let twins = PassedSockets(
            ["LISTEN_PID": "7", "LISTEN_FDS": "2", "LISTEN_FDNAMES": "http:http"],
            process: 7
        )
        #expect(twins.standard == nil)
        let step = "make it pass one socket called \"http\" (FileDescriptorName=)"
        #expect(throws: SettingError("systemd passed http, http", nextStep: step, ofTarget: true)) {
            try twins.socket(named: "http")
        }
    }
}

extension TestProgram {
    /// Starts the program as systemd would, with the socket as descriptor 3.
    func start(
        _ arguments: [String],
        _ environment: [String: String],
        passing socket: TestSocket,
        named name: String?
    ) throws -> RunningProgram {
        let empty = try Temporary.emptyFile()
        let script = "export LISTEN_PID=$$ LISTEN_FDS=1; exec 3<&0 <\(empty); exec \"$0\" \"$@\""
        var environment = environment
        environment["LISTEN_FDNAMES"] = name
        return try TestProgram(path: "/bin/sh").start(
            ["-c", script, path] + arguments,
            environment: environment,
            input: .descriptor(socket.descriptor)
        )
    }
}

extension TestSocket {
    fileprivate var isListening: Bool {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &value, &length) == 0 && value == 1
    }
}

/// The receiving end of a service manager's notifications.
final class NotifySocket {
    /// For `NOTIFY_SOCKET`.
    let address: String
    private let socket: TestSocket

    init(abstract isAbstract: Bool) throws {
        let name = Temporary.path()
        address = isAbstract ? "@" + name.dropFirst() : name
        socket = try TestSocket(SOCK_DGRAM, boundTo: "unix:" + address)
        socket.setTimeout(.waitLimit)
    }

    /// Sends a line, which follows all that programs have sent so far.
    func mark(_ line: String) throws {
        try TestSocket(SOCK_DGRAM, to: "unix:" + address).send(Array(line.utf8))
    }

    /// The next datagram's lines.
    func next() throws -> [String] {
        String(decoding: try socket.receive(), as: UTF8.self).components(separatedBy: "\n")
    }

    /// The next datagram that has such a line, others passed over.
    func next(_ line: String) throws -> [String] {
        for _ in 0..<1_000 {
            let lines = try next()
            if lines.contains(line) { return lines }
        }
        throw TestFailure("a thousand others instead of \(line)")
    }
}
