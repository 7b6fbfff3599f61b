// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Glibc
import TestSupport
import Testing

@testable import Terminal
@testable import pingd

/// What supervisors, containers and machines that have just booted do to the process.
@Suite(.scoped) struct ProcessTests {
    private static let node = ["--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]

    /// A pipe in the place of a file, which keeps whoever reads it waiting.
    private final class SilentFile {
        let path = Temporary.path()
        private var writer: Int32 = -1

        init() { mkfifo(path, 0o600) }

        /// Returns when somebody reads the file.
        func waitForReader() throws {
            try eventually("a reader of \(path)") {
                // Refused as long as there is no reader.
                writer = open(path, O_WRONLY | O_NONBLOCK)
                return writer >= 0
            }
        }

        deinit {
            if writer >= 0 { close(writer) }
            unlink(path)
        }
    }

    @Test(
        arguments: [
            (["--config"], 0), (["--keyring"], 0), (["--http-token-file"], 0),
            (["--check-config", "--config"], 128 + SIGTERM),
        ] as [([String], Int32)]
    )
    func `a signal ends a start that waits for a file`(options: [String], status: Int32) throws {
        let file = SilentFile()
        let program = try TestProgram("pingd").start(Self.node + options + [file.path])
        try file.waitForReader()
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == status)
        #expect(program.errors.waitForEnd() == "")
    }

    @Test func `a node leaves in order while a reload waits for a file`() throws {
        let settings = try TemporaryFile("log-level: info\n")
        let program = try TestProgram("pingd").start(Self.node + ["--config", settings.path])
        #expect(program.errors.wait(for: "HTTP API is listening") != nil)
        let file = SilentFile()
        #expect(rename(file.path, settings.path) == 0)
        symlink(settings.path, file.path)
        program.send(signal: SIGHUP)
        try file.waitForReader()
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        #expect(program.errors.waitForEnd().contains("info  ended"))
    }

    @Test func `a second signal ends what the first began, and a check has its own exit code`() {
        var phase = ProgramPhase.starting
        #expect(phase.receive(SIGHUP) == .reload)
        #expect(phase.receive(SIGTERM) == .end(exitCode: 0))
        phase = .running
        #expect(phase.receive(SIGHUP) == .reload)
        #expect(phase.receive(SIGINT) == .leave)
        #expect(phase.receive(SIGHUP) == .reload)
        #expect(phase.receive(SIGTERM) == .end(exitCode: 143))
        phase = .checking
        #expect(phase.receive(SIGHUP) == .end(exitCode: 129))
    }

    @Test func `an answer that cannot be written is a failure`() throws {
        let pingd = try TestProgram("pingd").path
        let outcome = try TestProgram(path: "/bin/sh")
            .run(["-c", Temporary.withFullOutput(#""$0" --version"#), pingd])
        #expect(outcome.status == 71)
        #expect(
            outcome.errors == "pingd: cannot write to standard output: file too large\n"
        )
    }

    // MARK: - Arguments

    @Test func `the arguments are those that the kernel has passed`() throws {
        #expect(try ProgramArguments.read() == Array(CommandLine.arguments.dropFirst()))
    }

    @Test(arguments: ["pingd", "pingctl"])
    func `an argument that is not UTF-8 is refused`(program: String) throws {
        let path = try TestProgram(program).path
        let outcome = try TestProgram(path: "/bin/sh")
            .run(["-c", "exec \"$0\" --config \"$(printf 'caf\\351.yaml')\"", path])
        #expect(outcome.status == 64)
        #expect(
            outcome.errors == "\(program): argument 2 is not UTF-8: \"caf\u{FFFD}.yaml\"\n"
        )
    }

    @Test(.whenAsked, .enabled(if: TestRun.hasNamespaces), arguments: ["pingd", "pingctl"])
    func `a program without /proc has its arguments`(program: String) throws {
        let path = try TestProgram(program).path
        let script = "mount --make-rprivate / && umount --lazy /proc && exec \"$0\" --version"
        let outcome = try TestProgram(path: "/usr/bin/unshare").run(
            ["--mount", "sh", "-c", script, path],
            environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"]
        )
        #expect(outcome.output == ProgramVersion.text + "\n")
        // A sanitizer reads there that it is not to look for leaks, and to look takes /proc, too.
        #expect(outcome.status == 0 || outcome.errors.contains("LeakSanitizer has encountered"))
    }

    @Test(.whenAsked, .enabled(if: TestRun.hasNamespaces))
    func `a node without /proc warns that it can crash`() throws {
        let script = "mount --make-rprivate / && umount --lazy /proc && exec \"$0\" \"$@\""
        let program = try TestProgram(path: "/usr/bin/unshare").start(
            ["--mount", "sh", "-c", script, TestProgram("pingd").path] + Self.node,
            environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"]
        )
        #expect(program.errors.wait(for: "pingd: /proc is not mounted, so pingd can crash") != nil)
    }

    // MARK: - Addresses that come late

    @Test(.whenAsked, arguments: ["--bind", "--http"])
    func `an address that never comes is exit code 78`(option: String) throws {
        let other = option == "--bind" ? "--http" : "--bind"
        let outcome = try TestProgram("pingd").run([
            "--name", "n", "--http-insecure", other, "127.0.0.1:0", option, "203.0.113.9:0",
        ])
        #expect(outcome.status == 78)
        let lines = outcome.errors.split(separator: "\n")
        #expect(lines.count == 2, "\(outcome.errors)")
        #expect(lines.first?.contains("waiting for an address of this machine") == true)
        #expect(lines.last?.hasSuffix("(\(option))") == true)
    }

    @Test(.whenAsked, .enabled(if: TestRun.hasNamespaces))
    func `an address that comes after the start is listened on`() throws {
        let pingd = try TestProgram("pingd").path
        let environment = ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"]
        let program = try TestProgram(path: "/usr/bin/unshare").start(
            ["--net", "sh", "-c", "ip link set lo up && exec \"$0\" \"$@\"", pingd, "--name", "n"]
                + ["--bind", "192.0.2.7:0", "--http", "192.0.2.7:0", "--http-insecure"],
            environment: environment
        )
        #expect(program.errors.wait(for: "waiting for an address of this machine") != nil)
        let addition = try TestProgram(path: "/usr/bin/nsenter").run(
            ["--target", "\(program.pid)", "--net"]
                + ["ip", "address", "add", "192.0.2.7/32", "dev", "lo"],
            environment: environment
        )
        #expect(addition.status == 0, "\(addition.errors)")
        #expect(program.errors.wait(for: "HTTP API is listening") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    // MARK: - Process 1

    @Test(.whenAsked, .enabled(if: TestRun.hasNamespaces))
    func `process 1 of a container removes what others leave behind, and ends on SIGTERM`() throws {
        let pingd = try TestProgram("pingd").path
        let container = try TestProgram(path: "/usr/bin/unshare").start(
            ["--pid", "--fork", "sh", "-c", "(sleep 0.5 &); exec \"$0\" \"$@\"", pingd] + Self.node,
            environment: ["PATH": "/usr/bin:/bin"]
        )
        #expect(container.errors.wait(for: "HTTP API is listening") != nil)
        let first = try #require(try Self.children(of: container.pid).first)
        // The orphan is a child until it has ended and was removed.
        try eventually("the orphan to be removed") { try Self.children(of: first).isEmpty }
        kill(first, SIGTERM)
        #expect(try container.waitForExit() == 0)
    }

    private static func children(of process: Int32) throws -> [Int32] {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/task").flatMap {
            try String(contentsOfFile: "/proc/\(process)/task/\($0)/children", encoding: .utf8)
                .split(separator: " ").compactMap { Int32($0) }
        }
    }
}
