// SPDX-License-Identifier: Apache-2.0

import Dispatch
import GatewayTraffic
import Glibc
import Logging
import Synchronization
import Terminal

/// Writes the lines of an `AccessLog` in batches, on a thread that may block.
final class AccessLogWriter: Sendable {
    /// How long lines are collected for one write.
    private static let delay: DispatchTimeInterval = .milliseconds(50)
    /// The least time between two warnings of lost lines.
    private static let warningInterval: Duration = .seconds(10)

    private struct State {
        var file: AccessLogFile?
        var logger: Logger?
        /// The lost lines that warnings have named.
        var reported: Int = 0
        var isWarningDue: Bool = false
        var isReopenDue: Bool = false
        var nextWarning: ContinuousClock.Instant = .now
        /// Why a write has failed since the last warning.
        var errno: Int32?
    }

    let log = AccessLog()
    private let state = Mutex(State())
    private let queue = DispatchQueue(label: "pingd.access-log")

    private var file: AccessLogFile? { state.withLock { $0.file } }

    /// Writes to `file` from now on; `nil` turns the log off.
    func use(_ file: AccessLogFile?, logger: Logger) {
        state.withLock { ($0.file, $0.logger) = (file, logger) }
        guard file != nil else { return log.connect(nil) }
        log.connect { [weak self] signal in
            guard let self else { return }
            switch signal {
            case .linesWait: queue.asyncAfter(deadline: .now() + Self.delay) { self.write() }
            case .linesLost: scheduleWarning()
            }
        }
    }

    /// Opens the present path again, if it can; this may block.
    func reopen() {
        guard let next = try? AccessLogFile.open(file?.path) else { return }
        state.withLock { if $0.file?.path == next.path { $0.file = next } }
    }

    /// Opens the present path again on the writer's thread, and logs the result.
    func reopenSoon() {
        guard !state.withLock({ exchange(&$0.isReopenDue, with: true) }) else { return }
        queue.async { [self] in
            state.withLock { $0.isReopenDue = false }
            guard let path = file?.path, let logger = state.withLock({ $0.logger }) else { return }
            do throws(StartFailure) {
                let next: AccessLogFile? = try AccessLogFile.open(path)
                state.withLock { if $0.file?.path == path { $0.file = next } }
                logger.info("the access log was opened again", metadata: ["file": "\(path)"])
            } catch {
                // The previous file still gets the lines.
                logger.warning(
                    "the access log was not opened again",
                    metadata: ["reason": "\(error.sentence)"]
                )
            }
        }
    }

    /// Writes the waiting lines, and gives up after `limit`.
    func finish(within limit: DispatchTimeInterval) {
        guard file != nil else { return }
        let done = DispatchSemaphore(value: 0)
        queue.async {
            self.write()
            done.signal()
        }
        _ = done.wait(timeout: .now() + limit)
        warn(ofLost: log.unwritten)
    }

    private func write() {
        if file?.isDeleted == true { reopen() }
        log.drain { bytes in
            guard let file else { return nil }
            do throws(AccessLogFile.Failure) {
                return try file.write(bytes)
            } catch {
                state.withLock { $0.errno = error.errno }
                return nil
            }
        }
    }

    /// Warns from a task, because the writer's thread may be stuck.
    private func scheduleWarning() {
        let time: ContinuousClock.Instant? = state.withLock { state in
            defer { state.isWarningDue = true }
            return state.isWarningDue ? nil : state.nextWarning
        }
        guard let time else { return }
        Task {
            try? await Task.sleep(until: time)
            state.withLock {
                ($0.isWarningDue, $0.nextWarning) = (false, .now + Self.warningInterval)
            }
            warn(ofLost: log.lost)
        }
    }

    private func warn(ofLost total: Int) {
        state.withLock { state in
            guard total > state.reported, let logger = state.logger else { return }
            let reason: String = state.errno.take().map { SystemText.of($0) } ?? "too slow"
            logger.warning(
                "lines of the access log were lost",
                metadata: ["lines": "\(total - state.reported)", "reason": "\(reason)"]
            )
            state.reported = total
        }
    }
}
