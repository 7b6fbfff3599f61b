// SPDX-License-Identifier: Apache-2.0

package import Foundation

/// A process that a test has started: its input, its output as it comes, and its end.
package final class RunningProgram: Sendable {
    package enum Input {
        /// These bytes, then the end.
        case bytes([UInt8])
        /// What `write` is given.
        case open
        /// A descriptor that stays the caller's.
        case descriptor(Int32)
    }

    package let name: String
    package let pid: Int32
    package let output: CollectedText
    package let errors: CollectedText
    private let status = Watched<Int32?>(nil)
    private let input: FileHandle
    private let writer = DispatchQueue(label: "standard input")

    init(
        _ words: [String],
        environment: [String: String],
        input: Input,
        name: String,
        separator: UInt8
    ) throws {
        let pipes = (input: Pipe(), output: Pipe(), errors: Pipe())
        let theirs = [
            pipes.input.fileHandleForReading, pipes.output.fileHandleForWriting,
            pipes.errors.fileHandleForWriting,
        ]
        defer { for handle in theirs { try? handle.close() } }
        let source =
            if case .descriptor(let given) = input { given } else { theirs[0].fileDescriptor }
        pid = try ProgramStarter.shared.start(
            words[0],
            Array(words.dropFirst()),
            environment: environment,
            streams: (source, theirs[1].fileDescriptor, theirs[2].fileDescriptor)
        )
        self.name = name
        self.input = pipes.input.fileHandleForWriting
        output = CollectedText(from: pipes.output.fileHandleForReading, separator: separator)
        errors = CollectedText(from: pipes.errors.fileHandleForReading)
        Thread.detachNewThread { [status, pid] in
            let ended = ProgramStarter.wait(for: pid)
            status.update { $0 = ended }
        }
        if case .bytes(let bytes) = input { write(bytes, closing: true) }
    }

    /// Writes to standard input without waiting, after what was written before.
    package func write(_ bytes: [UInt8], closing: Bool = false) {
        writer.async { [input] in
            // A program may end without reading its input.
            var signals = sigset_t()
            sigaddset(&signals, SIGPIPE)
            pthread_sigmask(SIG_BLOCK, &signals, nil)
            try? input.write(contentsOf: Data(bytes))
            if closing { try? input.close() }
        }
    }

    package var hasEnded: Bool { status.value != nil }

    /// Sends a signal; after SIGSTOP, waits until all threads have stopped.
    package func send(signal: Int32) {
        if !hasEnded { Glibc.kill(pid, signal) }
        // One thread gets the signal, and the others answer requests until it has had its turn.
        if signal == SIGSTOP { try? eventually("the stop of \(name)") { hasEnded || isStopped } }
    }

    private var isStopped: Bool {
        let folder = "/proc/\(pid)/task"
        let threads = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        return threads.allSatisfy { thread in
            let text = try? String(contentsOfFile: "\(folder)/\(thread)/status", encoding: .utf8)
            return text?.contains("State:\tT") ?? false
        }
    }

    /// Sends SIGKILL, and waits until the process has ended.
    package func kill() {
        send(signal: SIGKILL)
        _ = try? waitForExit()
    }

    /// Returns the status as a shell does, 128 + n after signal n.
    @discardableResult
    package func waitForExit(within limit: Duration = .waitLimit) throws -> Int32 {
        guard let ended = status.wait(within: limit, for: { $0 }) else {
            throw TestFailure("\(name) did not end within \(limit): \(errors.text.suffix(2_000))")
        }
        return ended
    }

    /// Waits until `isReady` holds; fails at once if the program ends before.
    package func waitUntilReady(_ isReady: () throws -> Bool) throws {
        try eventually("\(name) to answer") {
            guard !hasEnded else { throw TestFailure("\(name) ended at its start") }
            return try isReady()
        }
    }
}

/// Text that comes from a pipe, and that a test can wait for.
package final class CollectedText: Sendable {
    private struct State {
        var bytes = Data()
        /// The offset of each line's separator.
        var lineEnds: [Int] = []
        var hasEnded = false

        var text: String { String(decoding: bytes, as: UTF8.self) }

        func line(_ index: Int) -> String {
            let start = index == 0 ? 0 : lineEnds[index - 1] + 1
            return String(decoding: bytes[start..<lineEnds[index]], as: UTF8.self)
        }

        mutating func append(_ piece: Data, _ separator: UInt8) {
            piece.withUnsafeBytes { piece in
                guard let start = piece.baseAddress else { return }
                var offset = 0
                while let end = memchr(start + offset, Int32(separator), piece.count - offset) {
                    offset = UnsafeRawPointer(end) - start + 1
                    lineEnds.append(bytes.count + offset - 1)
                }
            }
            bytes += piece
        }
    }

    private let state = Watched(State())

    /// Reads on a thread of its own until the other side closes.
    package init(from handle: FileHandle, separator: UInt8 = 0x0A) {
        Thread.detachNewThread { [state] in
            while case let piece = handle.availableData, !piece.isEmpty {
                state.update { $0.append(piece, separator) }
            }
            state.update { $0.hasEnded = true }
        }
    }

    package var text: String { state.value.text }

    /// The number of complete lines: a mark for `lines(from:)` and `firstLine`.
    package var lineCount: Int { state.value.lineEnds.count }

    /// The complete lines, without their separators.
    package func lines(from mark: Int = 0) -> [String] {
        let state = state.value
        return state.lineEnds.indices.dropFirst(mark).map(state.line)
    }

    /// The first result of `match` for a line from `mark` on.
    @discardableResult
    package func firstLine<Found>(
        _ what: @autoclosure () -> String,
        from mark: Int = 0,
        within limit: Duration = .waitLimit,
        _ match: (String) -> Found?
    ) throws -> Found {
        var next = mark
        let found: Found? = wait(within: limit) { state in
            while next < state.lineEnds.count {
                next += 1
                if let found = match(state.line(next - 1)) { return found }
            }
            return nil
        }
        guard let found else {
            throw TestFailure("no \(what()) before the end, or within \(limit)")
        }
        return found
    }

    /// The whole text, or the text so far if a process that was left behind keeps the pipe open.
    package func waitForEnd() -> String { waitForEnd(within: .seconds(30)) ?? text }

    package func waitForEnd(within limit: Duration) -> String? {
        wait(within: limit) { $0.hasEnded ? $0.text : nil }
    }

    /// The text as soon as it contains `wanted` that often, or `nil` if it does not in time.
    package func wait(
        for wanted: String,
        times: Int = 1,
        within limit: Duration = .waitLimit
    ) -> String? {
        wait(within: limit, until: { $0.components(separatedBy: wanted).count > times })
    }

    /// The text as soon as it is as wanted.
    package func wait(within limit: Duration, until isDone: (String) -> Bool) -> String? {
        wait(within: limit) { (state: State) in
            let text = state.text
            return isDone(text) ? text : nil
        }
    }

    /// Gives up early at the end of the text, which cannot change any more.
    private func wait<Found>(within limit: Duration, _ find: (State) -> Found?) -> Found? {
        var found: Found?
        state.wait(within: limit) { state -> Void? in
            found = find(state)
            return found != nil || state.hasEnded ? () : nil
        }
        return found
    }
}
