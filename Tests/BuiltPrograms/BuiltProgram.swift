// SPDX-License-Identifier: Apache-2.0

package import Foundation
import Synchronization
import TestThreads

/// A program of this package, as the build left it beside the tests.
package struct BuiltProgram {
    /// What a program said and how it ended.
    package struct Outcome: Equatable {
        package var status: Int32
        package var output: String
        package var errors: String

        package init(status: Int32, output: String, errors: String) {
            self.status = status
            self.output = output
            self.errors = errors
        }
    }

    package struct Missing: Error { package let path: String }

    package let path: String

    package init(_ name: String) throws {
        let tests = URL(
            filePath: try FileManager.default.destinationOfSymbolicLink(
                atPath: "/proc/self/exe"
            )
        )
        path = tests.deletingLastPathComponent().appending(path: name).path()
        guard FileManager.default.isExecutableFile(atPath: path) else { throw Missing(path: path) }
    }

    /// Any other program, such as a shell around ours.
    package init(path: String) { self.path = path }

    /// Runs it to its end; the environment is the one given, and what a sanitizer is told.
    package func run(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: String = ""
    ) throws -> Outcome {
        let running = try start(arguments, environment: environment, input: input)
        let status = try running.waitForExit()
        return Outcome(
            status: status,
            output: running.output.waitForEnd(),
            errors: running.errors.waitForEnd()
        )
    }

    /// Starts it and returns at once.
    package func start(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: String = ""
    ) throws -> RunningProgram {
        try RunningProgram(path, arguments, environment, .text(input))
    }

    /// Starts it with another's descriptor as its standard input.
    package func start(
        _ arguments: [String],
        environment: [String: String],
        standardInput: FileHandle
    ) throws -> RunningProgram {
        try RunningProgram(path, arguments, environment, .handle(standardInput))
    }
}

/// A child process whose words are collected as they come; it is killed when nobody holds it.
package final class RunningProgram {
    package struct DidNotEnd: Error { package let errors: String }

    enum Input {
        case text(String)
        case handle(FileHandle)
    }

    package let output: CollectedText
    package let errors: CollectedText
    /// What the system calls it.
    package let processIdentifier: Int32
    private let exit = Exit()

    /// The end of the process, for the thread that waits for it.
    private final class Exit: Sendable {
        let status = Mutex<Int32?>(nil)
        let pending = DispatchGroup()
    }

    /// What `scripts/test` tells the sanitizers, of this process and of those that it starts.
    private static let sanitizerOptions = ProcessInfo.processInfo.environment.filter {
        ["ASAN_OPTIONS", "TSAN_OPTIONS"].contains($0.key)
    }

    init(
        _ path: String,
        _ arguments: [String],
        _ environment: [String: String],
        _ input: Input
    ) throws {
        let (output, errors, stdin) = (Pipe(), Pipe(), Pipe())
        var added = Self.sanitizerOptions
        added["PINGD_LABEL"] = TestLabel.text
        let source =
            if case .handle(let handle) = input { handle } else { stdin.fileHandleForReading }
        let process = try ProgramStarter.shared.start(
            path,
            arguments,
            environment: environment.merging(added) { given, _ in given },
            streams: (
                source.fileDescriptor, output.fileHandleForWriting.fileDescriptor,
                errors.fileHandleForWriting.fileDescriptor
            ),
            leadsGroup: true
        )
        processIdentifier = process
        exit.pending.enter()
        Thread.detachNewThread { [exit] in
            let status = ProgramStarter.wait(for: process)
            exit.status.withLock { $0 = status }
            exit.pending.leave()
        }
        self.output = CollectedText(from: output.fileHandleForReading)
        self.errors = CollectedText(from: errors.fileHandleForReading)
        try stdin.fileHandleForReading.close()
        try output.fileHandleForWriting.close()
        try errors.fileHandleForWriting.close()
        if case .text(let text) = input, !text.isEmpty {
            Thread.detachNewThread { Self.write(text, closing: stdin.fileHandleForWriting) }
        } else {
            try stdin.fileHandleForWriting.close()
        }
    }

    /// Blocks `SIGPIPE` on this thread, because a program may end without reading its input.
    private static func write(_ text: String, closing pipe: FileHandle) {
        var signals = sigset_t()
        sigaddset(&signals, SIGPIPE)
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        try? pipe.write(contentsOf: Data(text.utf8))
        try? pipe.close()
    }

    deinit { send(signal: SIGKILL) }

    package func send(signal: Int32) {
        if exit.status.withLock({ $0 == nil }) { kill(processIdentifier, signal) }
    }

    /// Returns the status as a shell does, 128 + n after signal n.
    package func waitForExit(within seconds: Double = 300) throws -> Int32 {
        _ = exit.pending.wait(timeout: .now() + seconds)
        guard let status = exit.status.withLock({ $0 }) else {
            throw DidNotEnd(errors: errors.text)
        }
        return status
    }
}

/// Text that comes in from elsewhere, and that a test can wait for.
package final class CollectedText: @unchecked Sendable {
    private let condition = NSCondition()
    private var bytes = Data()
    private var hasEnded = false

    /// Reads on a thread of its own until the other side closes.
    package init(from handle: FileHandle) {
        Thread.detachNewThread { [self] in
            while true {
                let piece = handle.availableData
                guard !piece.isEmpty else { break }
                condition.withLock {
                    bytes += piece
                    condition.broadcast()
                }
            }
            end()
        }
    }

    package var text: String { condition.withLock { String(decoding: bytes, as: UTF8.self) } }

    private func end() {
        condition.withLock {
            hasEnded = true
            condition.broadcast()
        }
    }

    /// The whole text once it is complete.
    package func waitForEnd() -> String { waitForEnd(within: 30) ?? text }

    package func waitForEnd(within seconds: Double) -> String? {
        wait(within: seconds) { _, hasEnded in hasEnded }
    }

    /// The text as soon as it contains `wanted`, or `nil` when it does not in time.
    package func wait(for wanted: String, within seconds: Double = 60) -> String? {
        wait(within: seconds) { text, _ in text.contains(wanted) }
    }

    /// The text as soon as it contains `wanted` that often.
    package func wait(for wanted: String, times: Int, within seconds: Double = 60) -> String? {
        wait(within: seconds) { text, _ in text.components(separatedBy: wanted).count > times }
    }

    /// The text as soon as it is as wanted.
    package func wait(within seconds: Double, until isDone: (String) -> Bool) -> String? {
        wait(within: seconds) { text, _ in isDone(text) }
    }

    private func wait(
        within seconds: Double,
        until isDone: (String, Bool) -> Bool
    ) -> String? {
        let deadline = Date(timeIntervalSinceNow: seconds)
        return condition.withLock {
            while true {
                let text = String(decoding: bytes, as: UTF8.self)
                if isDone(text, hasEnded) { return text }
                // An ended text will not change any more.
                if hasEnded || !condition.wait(until: deadline) { return nil }
            }
        }
    }
}
