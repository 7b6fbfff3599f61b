// SPDX-License-Identifier: Apache-2.0

import Foundation
import Reactor
import TestSupport
import Testing

/// `--check-config` finds what would end a start on this machine.
@Suite(.scoped) final class StartCheckTests {
    private let folder = Temporary.path()

    init() throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
    }

    private func check(_ arguments: String...) throws -> TestProgram.Outcome {
        try TestProgram("pingd").run(
            ["--name", "n", "--check-config"] + arguments,
            environment: ["PINGD_BIND": "127.0.0.1:0", "PINGD_HTTP": "127.0.0.1:0"]
        )
    }

    private func loopback() throws -> SocketAddress {
        try #require(SocketAddress(literal: "127.0.0.1", port: 0))
    }

    @Test func `a port that another program has is found`() throws {
        let datagrams = try DatagramSocket(bindingTo: try loopback())
        let listener = try ListeningSocket.bind(to: try loopback())
        for (flag, address) in [
            ("--bind", "\(datagrams.address)"), ("--bind", "\(listener.address)"),
            ("--http", "\(listener.address)"),
        ] {
            let outcome = try check(flag, address)
            #expect(outcome.status == 78)
            #expect(
                outcome.errors.contains(
                    "cannot listen on \(address), because another program does"
                ),
                "\(outcome.errors)"
            )
        }
    }

    @Test func `before a unit's start, a port that systemd may keep is no fault`() throws {
        let listener = try ListeningSocket.bind(to: try loopback())
        let address = "\(listener.address)"
        for (flags, status) in [
            (["--http", address], 0), (["--dns", address], 0), (["--forward", address + "=db"], 0),
            (["--bind", address], 78),
        ] {
            let outcome = try TestProgram("pingd").run(
                ["--name", "n", "--check-config"] + flags,
                environment: [
                    "PINGD_BIND": "127.0.0.1:0", "PINGD_HTTP": "127.0.0.1:0", "FDSTORE": "8",
                ]
            )
            #expect(outcome.status == status, "\(flags): \(outcome.errors)")
            #expect(outcome.output.contains("# \(address) is in use; systemd may") == (status == 0))
        }
        withExtendedLifetime(listener) {}
    }

    @Test func `a port of DNS that another program has is found, by the start too`() throws {
        let datagrams = try DatagramSocket(bindingTo: try loopback())
        let flags = ["--dns", "\(datagrams.address)", "--bind", "127.0.0.1:0", "--http", ":0"]
        for outcome in [try check(flags[0], flags[1]), try TestProgram("pingd").run(flags)] {
            #expect(outcome.status == 78)
            #expect(outcome.errors.contains("another port (--dns)"), "\(outcome.errors)")
        }
        withExtendedLifetime(datagrams) {}
    }

    @Test func `an address that this machine does not have is found`() throws {
        let outcome = try check("--bind", "192.0.2.1:7946")
        #expect(outcome.status == 78)
        #expect(outcome.errors.contains("which is not an address of this machine"))
    }

    @Test func `a data directory that cannot be used is found, and none is made`() throws {
        let file = folder + "/file"
        try Data().write(to: URL(filePath: file))
        for path in [file, file + "/data", folder + "/none/data"] {
            let outcome = try check("--data-dir", path)
            #expect(outcome.status == 78, "\(path)")
            #expect(outcome.errors.contains("\(path) cannot be used"), "\(outcome.errors)")
        }
        let keyed = try check(
            "--data-dir",
            folder + "/data/",
            "--keyring",
            folder + "/data/ring",
            "--key",
            TestKey.text
        )
        #expect(keyed.status == 0, "\(keyed.errors)")
        #expect(try check("--data-dir", folder + "/data/").status == 0)
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["file"])
    }

    @Test func `a keyring that cannot be made is found`() throws {
        let outcome = try check("--key", KeyTests.key, "--keyring", folder + "/none/keys")
        #expect(outcome.status == 78)
        #expect(outcome.errors.contains("cannot write \(folder)/none/keys"))
    }

    @Test func `a node that runs with the same settings goes on, and another's data is its own`()
        throws
    {
        let data = folder + "/data"
        let program = try TestProgram("pingd").start(
            ["--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data-dir", data],
            environment: ["PINGD_HTPP": "x"]
        )
        let log = try #require(program.errors.wait(for: "HTTP API is listening"))
        #expect(log.contains("probably mistyped meant=PINGD_HTTP name=PINGD_HTPP"), "\(log)")
        let addresses = log.matches(of: #/listening.* address=(127\.0\.0\.1:\d+)/#).map { $0.1 }
        try #require(addresses.count == 2, "\(log)")
        let (bind, http) = (String(addresses[0]), String(addresses[1]))
        let same = try check("--bind", bind, "--http", http, "--data-dir", data)
        #expect(same.status == 0, "\(same.errors)")
        #expect(same.output.contains("(pingd) has \(bind) now."))
        let other = try check("--bind", "127.0.0.77:21637", "--data-dir", data)
        #expect(other.status == 78)
        #expect(other.errors.contains("\(data) belongs to a running pingd"), "\(other.errors)")
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        #expect(!program.errors.waitForEnd().contains("error"))
    }

    @Test func `a mistyped variable is said, and changes nothing`() throws {
        let outcome = try TestProgram("pingd").run(
            ["--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--check-config"],
            environment: ["PINGD_HTPP": "x"]
        )
        #expect(outcome.status == 0)
        #expect(outcome.errors == "pingd: unknown variable PINGD_HTPP; did you mean PINGD_HTTP?\n")
    }
}
