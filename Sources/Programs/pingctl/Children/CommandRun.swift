// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import Terminal

/// A command that deals with one job, message, call or event, within its time limit.
struct CommandRun {
    /// How much longer than a command's time the node is asked to lease, for sending the result.
    static let margin: Duration = .milliseconds(500)

    let child: ChildProcess
    private let name: String
    private let begin = ContinuousClock.now
    /// `nil`: the command may take any time.
    private let timeLimit: Duration?
    private let outputLimitBytes: Int?
    private(set) var isLate = false

    init(
        _ words: [String],
        variables: [String: String],
        input: [UInt8],
        outputLimitBytes: Int?,
        timeLimit: Duration?
    ) throws(ChildProcess.SpawnError) {
        child = try ChildProcess(
            words,
            variables: variables,
            input: input,
            outputLimitBytes: outputLimitBytes
        )
        name = words[0]
        self.timeLimit = timeLimit
        self.outputLimitBytes = outputLimitBytes
    }

    /// When `advance` ends the command; `nil` once it has, and without a time limit.
    var nextDeadline: ContinuousClock.Instant? { isLate ? nil : timeLimit.map { begin + $0 } }

    /// How long the command has taken.
    var time: Duration { begin.duration(to: .now) }

    /// Writes the command's input and reads its output, as far as that is possible at once.
    ///
    /// - Returns: what it wrote to standard error.
    mutating func advance() -> [UInt8] {
        let said = child.advance()
        if child.ending == nil, let nextDeadline, nextDeadline <= .now {
            child.end()
            isLate = true
        }
        return said
    }

    /// Waits until the command has ended, and passes its output on.
    mutating func finish(
        in pool: TransferPool,
        _ console: Console
    ) throws(PingctlError) {
        while true {
            Console.writeError(advance())
            console.write(foreign: child.takeOutput())
            if child.ending != nil { break }
            pool.pipes = (child.readable, child.writable)
            try pool.turn(until: nextDeadline)
        }
        pool.pipes = ([], [])
    }

    /// Why the command has failed, in its own last words if it has said any; `nil` if it has not
    /// failed, or still runs.
    var failure: String? {
        guard let ending = badEnding else { return nil }
        if child.isOverflowing || isLate { return ending }
        let words = String(decoding: child.errorBytes, as: UTF8.self)
        let line = words.split(whereSeparator: \.isNewline).last { line in
            !line.allSatisfy(\.isWhitespace)
        }
        return line.map(String.init) ?? ending
    }

    /// How the command has ended, if it has failed: its exit code, for instance.
    var badEnding: String? {
        guard let ending = child.ending, ending != .exited(0) || isLate else { return nil }
        if child.isOverflowing, let outputLimitBytes {
            return "\(name) wrote more than \(outputLimitBytes >> 20) MiB"
        }
        if isLate, let timeLimit { return "\(name) did not finish within \(timeLimit.text)" }
        return ending.sentence(about: name)
    }

    /// Why a command did not start.
    static func sentence(of error: ChildProcess.SpawnError, _ name: String) -> String {
        "\(name) failed to start: \(SystemText.of(error.errno))"
    }

    /// Lets signals and lost readers of `console` end waits in the pool, as `Signals` tells.
    static func prepare(_ pool: TransferPool, _ console: Console) {
        // A command that does not read all of its input must not end this program.
        signal(SIGPIPE, SIG_IGN)
        pool.output = console
        pool.signals = Signals.watch([SIGINT, SIGTERM, SIGCHLD])
    }

    /// Refuses a command that could not be run, before anything is leased for it.
    static func check(_ command: String, path: String?) throws(PingctlError) {
        let folders = (path ?? "/usr/local/bin:/usr/bin:/bin")
            .split(separator: ":", omittingEmptySubsequences: false)
        let places =
            command.contains("/")
            ? [command] : folders.map { ($0.isEmpty ? "." : $0) + "/" + command }
        guard places.contains(where: isProgram) else { throw .unrunnableCommand(command) }
    }

    private static func isProgram(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
            && access(path, X_OK) == 0
    }
}
