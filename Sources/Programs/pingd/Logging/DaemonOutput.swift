// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Glibc
import Logging
import Synchronization
import Terminal

/// The log on standard error, and the transcript of the ping/pong game on standard output.
///
/// A slow reader of either does not block the threads that write.
struct DaemonOutput: Sendable {
    let logger: Logger
    private let log: LineWriter
    private let transcript: LineWriter

    init(_ configuration: Configuration) {
        let log = LineWriter(to: STDERR_FILENO) { loss in
            if case .dropped(let count) = loss {
                StandardError.say("\(count) lines of the log could not be written in time")
            }
        }
        let format = configuration.logFormat
        let threshold = LogLevelSwitch(configuration.logLevel)
        LoggingSystem.bootstrap { _ in
            LineLogHandler(output: log, format: format, threshold: threshold)
        }
        let logger = Logger(label: "pingd")
        self.log = log
        self.logger = logger
        transcript = LineWriter(to: STDOUT_FILENO) { loss in
            switch loss {
            case .dropped(let count):
                logger.warning(
                    "ping/pong lines were lost, because standard output is too slow",
                    metadata: ["lines": "\(count)"]
                )
            case .failed(let errno):
                logger.notice(
                    "standard output cannot be written to; ping/pong lines wait",
                    metadata: ["reason": "\(SystemText.of(errno))"]
                )
            }
        }
    }

    /// Prints lines of the game.
    @Sendable func transcribe(_ lines: [UInt8]) { transcript.write(lines: lines) }

    func flush(within limit: DispatchTimeInterval) {
        transcript.flush(within: limit)
        log.flush(within: limit)
    }
}

/// Writes lines to a descriptor on a separate thread, so that callers never wait for the reader.
///
/// When a write fails, because the disk is full or a pipe has no reader, the lines wait in the
/// backlog, and are tried again each second. Lines that do not fit into the backlog are dropped,
/// counted, and reported when the others are written.
final class LineWriter: Sendable {
    /// Why lines were not written.
    enum Loss: Sendable, Equatable {
        /// The backlog was full; the number of lines that were dropped.
        case dropped(Int)
        /// Writing fails; reported once, until it has succeeded again.
        case failed(errno: Int32)
    }

    private struct Backlog {
        var bytes: [UInt8] = []
        var dropped = 0
        /// A drain is under way or scheduled.
        var isWriting = false
        var isFailing = false
    }

    private static let pauseAfterFailure = DispatchTimeInterval.seconds(1)

    private let descriptor: Int32
    private let limitBytes: Int
    private let backlog = Mutex(Backlog())
    private let queue: DispatchQueue
    private let report: @Sendable (Loss) -> Void

    /// Does not own the descriptor; `report` runs on the writer's thread.
    init(
        to descriptor: Int32,
        limitBytes: Int = 1 << 20,
        report: @escaping @Sendable (Loss) -> Void
    ) {
        self.descriptor = descriptor
        self.limitBytes = limitBytes
        self.report = report
        queue = DispatchQueue(label: "pingd.lines.\(descriptor)")
    }

    /// Adds one line, without its line break, to the backlog.
    func write(_ line: String) { write(lines: Array(line.utf8) + [0x0A]) }

    /// Adds lines, each with its line break, to the backlog; drops those that do not fit.
    func write(lines: [UInt8]) {
        let mustWake = backlog.withLock { backlog in
            let room: Int = max(0, limitBytes - backlog.bytes.count)
            let end: Int = lines.prefix(room).lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
            backlog.dropped += lines[end...].count { $0 == 0x0A }
            guard end > 0 else { return false }
            backlog.bytes += lines[..<end]
            defer { backlog.isWriting = true }
            return !backlog.isWriting
        }
        if mustWake { queue.async { self.drain() } }
    }

    /// Waits until all lines are written or a write has failed, at most for `limit`.
    func flush(within limit: DispatchTimeInterval) {
        let done = DispatchSemaphore(value: 0)
        queue.async {
            _ = self.writeBacklog()
            done.signal()
        }
        _ = done.wait(timeout: .now() + limit)
    }

    private func drain() {
        if writeBacklog() { return }
        queue.asyncAfter(deadline: .now() + Self.pauseAfterFailure) { self.drain() }
    }

    /// - Returns: `false` if a write failed, and lines are left.
    private func writeBacklog() -> Bool {
        while true {
            let (bytes, dropped) = backlog.withLock { backlog in
                let taken = (backlog.bytes, backlog.dropped)
                backlog.bytes = []
                backlog.dropped = 0
                if taken.0.isEmpty { backlog.isWriting = false }
                return taken
            }
            guard !bytes.isEmpty else { return true }
            do throws(OutputFile.Failure) {
                try OutputFile.writeAll(bytes, to: descriptor)
                backlog.withLock { $0.isFailing = false }
                if dropped > 0 { report(.dropped(dropped)) }
            } catch {
                let isNews = backlog.withLock { backlog in
                    // The next write goes on in the middle of the line if this one ended there.
                    backlog.bytes = Array(bytes[error.written...]) + backlog.bytes
                    backlog.dropped += dropped
                    defer { backlog.isFailing = true }
                    return !backlog.isFailing
                }
                if isNews { report(.failed(errno: error.errno)) }
                return false
            }
        }
    }
}
