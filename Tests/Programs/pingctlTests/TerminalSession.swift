// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

/// A program in a terminal, which tmux emulates.
final class TerminalSession {
    private static let tmux = "/usr/bin/tmux"
    private let socket: String
    /// Runs tmux in the foreground: a daemon would keep the pipes open that the test waits for.
    private let server: RunningProgram

    /// Runs `command`, words that a shell reads, with nothing but these variables.
    init(
        _ command: String,
        environment: [String: String] = [:],
        columns: Int,
        rows: Int = 24
    ) throws {
        let path = URL(filePath: try TestProgram("pingctl").path).deletingLastPathComponent()
        let variables = [
            "PATH": path.path() + ":/usr/bin:/bin", "TERM": "screen", "LC_ALL": "C.UTF-8",
        ]
        .merging(environment) { $1 }
        let words = variables.map { "\($0.key)='\($0.value)'" }.joined(separator: " ")
        socket = "pingctl-\(UUID().uuidString.prefix(8))"
        server = try TestProgram(path: Self.tmux)
            .start(
                ["-L", socket, "-f", Temporary.emptyFile(), "-D"],
                environment: ["LC_ALL": "C.UTF-8"]
            )
        // The shell stays when the program has ended, so that what it said can be looked at.
        let begin = [
            "-N", "new-session", "-d", "-s", "s", "-x", "\(columns)", "-y", "\(rows)",
            "trap : INT; env -i \(words) \(command); echo \"over $?\"; exec sleep 600",
        ]
        try server.waitUntilReady { try ask(begin).status == 0 }
        // Unlike SIGKILL, this lets tmux end its programs and remove its socket.
        TestScope.atEnd { [server] in
            server.send(signal: SIGTERM)
            _ = try? server.waitForExit()
        }
    }

    /// What is on the screen, a text for each line without the spaces at its end.
    var screen: [String] {
        get throws {
            let lines = try run(["capture-pane", "-p", "-t", "s"]).split(
                separator: "\n",
                omittingEmptySubsequences: false
            )
            return lines.map { line in
                String(line.reversed().drop { $0 == " " }.reversed())
            }
        }
    }

    /// The screen with its colours, as escape sequences.
    var colouredScreen: String {
        get throws { try run(["capture-pane", "-p", "-e", "-t", "s"]) }
    }

    func type(_ text: String) throws { try run(["send-keys", "-t", "s", "-l", text]) }

    /// A key by its name: `Enter`, `Tab`, `C-c`.
    func press(_ key: String) throws { try run(["send-keys", "-t", "s", key]) }

    func resize(columns: Int, rows: Int = 24) throws {
        try run(["resize-window", "-t", "s", "-x", "\(columns)", "-y", "\(rows)"])
    }

    /// Reads the screen again and again until it is as expected.
    @discardableResult
    func wait(_ what: String, until isThere: ([String]) -> Bool) throws -> [String] {
        var lines: [String] = []
        try eventually("\(what); on the screen is:\n\(lines.joined(separator: "\n"))") {
            lines = try screen
            return isThere(lines)
        }
        return lines
    }

    @discardableResult
    func wait(for text: String) throws -> [String] {
        try wait("\"\(text)\"") { $0.contains { $0.contains(text) } }
    }

    @discardableResult
    private func run(_ arguments: [String]) throws -> String {
        let outcome = try ask(arguments)
        try #require(outcome.status == 0, "tmux \(arguments): \(outcome.errors)")
        return outcome.output
    }

    private func ask(_ arguments: [String]) throws -> TestProgram.Outcome {
        try TestProgram(path: Self.tmux)
            .run(["-L", socket] + arguments, environment: ["LC_ALL": "C.UTF-8"])
    }
}
