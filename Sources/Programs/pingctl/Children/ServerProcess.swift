// SPDX-License-Identifier: Apache-2.0

import CWatchdog
import Glibc
import Synchronization

/// The command of `pingctl run`: a process group that writes to pingctl's own output.
///
/// Ctrl-C on the terminal does not reach the group. A watchdog kills it if pingctl ends before
/// `stop` has.
final class ServerProcess {
    /// How often `stop` looks at the group; only children of this process cause SIGCHLD.
    private static let stopPollMicroseconds: UInt32 = 10_000
    /// The process that gets forwarded signals; 0 once it has ended.
    private static let recipient = Atomic<pid_t>(0)

    private let identifier: pid_t
    private var ending: ChildProcess.Ending?

    init(_ words: [String], variables: [String: String]) throws(ChildProcess.SpawnError) {
        let code: Int32 = cwatchdog_start()
        guard code == 0 else { throw ChildProcess.SpawnError(errno: code) }
        // Where process 1 reaps no orphans, their zombies would keep the group from ending.
        cwatchdog_adopt_orphans()
        // The system stops a background group that reads from the terminal.
        let input: Int32 =
            isatty(STDIN_FILENO) == 1 ? open("/dev/null", O_RDONLY) : dup(STDIN_FILENO)
        guard input >= 0 else { throw ChildProcess.SpawnError(errno: errno) }
        defer { close(input) }
        identifier = try ChildProcess.spawn(words, variables, input, STDOUT_FILENO, STDERR_FILENO)
    }

    /// Passes SIGUSR1 and SIGUSR2 on to the command, with which servers open their logs again.
    ///
    /// By default they would end pingctl, and with it the command, without a drain.
    func forwardUserSignals() {
        Self.recipient.store(identifier, ordering: .sequentiallyConsistent)
        var action = sigaction()
        action.sa_flags = SA_RESTART
        action.__sigaction_handler.sa_handler = { signal in
            let before: Int32 = errno
            let process: pid_t = ServerProcess.recipient.load(ordering: .sequentiallyConsistent)
            if process > 0 { kill(process, signal) }
            errno = before
        }
        var signals = sigset_t()
        sigemptyset(&signals)
        for signal in [SIGUSR1, SIGUSR2] {
            sigaction(signal, &action, nil)
            sigaddset(&signals, signal)
        }
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
    }

    /// Reaps the processes that have ended, and returns whether the command is among them.
    func hasEnded() -> Bool {
        var status: Int32 = 0
        while case let process = waitpid(-1, &status, WNOHANG), process > 0 {
            guard process == identifier else { continue }
            Self.recipient.store(0, ordering: .sequentiallyConsistent)
            ending = ChildProcess.Ending(status: status)
        }
        return ending != nil
    }

    /// Whether the command has ended, and not with 0.
    var hasFailed: Bool { hasEnded() && ending != .exited(0) }

    /// Sends the group SIGTERM, waits for its end, and kills what is left after `limit`.
    func stop(within limit: Duration) -> (ending: ChildProcess.Ending, wasKilled: Bool) {
        defer { cwatchdog_remove(identifier) }
        let hasStopped: Bool = end(by: SIGTERM, within: limit)
        if !hasStopped { _ = end(by: SIGKILL, within: .seconds(1)) }
        return (ending ?? .signalled(SIGKILL), !hasStopped)
    }

    private func end(by signal: Int32, within limit: Duration) -> Bool {
        let deadline: ContinuousClock.Instant = .now + limit
        kill(-identifier, signal)
        while !hasEnded() || kill(-identifier, 0) == 0 {
            guard ContinuousClock.now < deadline else { return false }
            usleep(Self.stopPollMicroseconds)
        }
        return true
    }
}
