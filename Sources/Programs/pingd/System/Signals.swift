// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization

/// The signals that one thread waits for.
enum ProcessSignals {
    /// Signals that end or stop a process by default, but that other servers survive.
    ///
    /// nginx, haproxy and gunicorn take some as commands, and programs in Go ignore the rest. So
    /// scripts that were written for those send them.
    static let harmless: [Int32: String] = [
        SIGUSR2: "SIGUSR2", SIGQUIT: "SIGQUIT", SIGALRM: "SIGALRM", SIGVTALRM: "SIGVTALRM",
        SIGPROF: "SIGPROF", SIGIO: "SIGIO", SIGPWR: "SIGPWR", SIGXCPU: "SIGXCPU",
        SIGSYS: "SIGSYS", SIGTTIN: "SIGTTIN", SIGTTOU: "SIGTTOU",
    ]

    private static var steering: sigset_t {
        var signals = sigset_t()
        sigemptyset(&signals)
        let realTime: [Int32] = Array(__libc_current_sigrtmin()...__libc_current_sigrtmax())
        for signal in [SIGTERM, SIGINT, SIGHUP, SIGUSR1] + Array(harmless.keys) + realTime {
            sigaddset(&signals, signal)
        }
        return signals
    }

    /// Blocks the signals on this thread and on all that it starts, so that `next()` receives them.
    ///
    /// Also ignores SIGPIPE and SIGXFSZ: a closed pipe, or a file that has reached its limit, is an
    /// error of `write`, and does not end the process.
    static func claim() {
        var signals = steering
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        signal(SIGPIPE, SIG_IGN)
        signal(SIGXFSZ, SIG_IGN)
    }

    /// Lets the signals end the process, as they do by default.
    static func release() {
        var signals = steering
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
    }

    /// Waits for the next signal.
    static func next() -> siginfo_t {
        var signals = steering
        var signal = siginfo_t()
        while sigwaitinfo(&signals, &signal) < 0 {}
        return signal
    }

    /// The name for the log.
    static func name(_ signal: Int32) -> String {
        switch signal {
        case SIGTERM: "SIGTERM"
        case SIGINT: "SIGINT"
        case SIGHUP: "SIGHUP"
        default: harmless[signal] ?? "\(signal)"
        }
    }
}

/// What signals do to the program, which depends on how far it has come.
enum ProgramPhase: Equatable, Sendable {
    /// The node does not listen yet, so no member knows it: a signal ends the program at once, even
    /// while it waits for a file. Can go to: `checking`, `running`.
    case starting
    /// `--check-config` checks the settings. A signal ends the program, with an exit code that no
    /// result of the check has.
    case checking
    /// The first signal lets the node leave. Can go to: `leaving`.
    case running
    /// Another signal ends the program without waiting for open requests.
    case leaving

    enum Reaction: Equatable {
        case reload
        case reopenLog
        case ignore
        case leave
        case end(exitCode: Int32)
    }

    mutating func receive(_ signal: Int32) -> Reaction {
        guard signal != SIGUSR1 else { return .reopenLog }
        guard [SIGTERM, SIGINT, SIGHUP].contains(signal) else { return .ignore }
        switch self {
        case .checking: return .end(exitCode: 128 + signal)
        case _ where signal == SIGHUP: return .reload
        case .starting: return .end(exitCode: DaemonExit.done.rawValue)
        case .running:
            self = .leaving
            return .leave
        case .leaving: return .end(exitCode: 128 + signal)
        }
    }
}

/// The events that the daemon handles.
///
/// Signals become events, or end the program.
final class ProgramEvents: Sendable {
    let stream: AsyncStream<DaemonEvent>
    private let continuation: AsyncStream<DaemonEvent>.Continuation
    private let phase = Mutex(ProgramPhase.starting)

    init() { (stream, continuation) = AsyncStream.makeStream() }

    @Sendable func post(_ event: DaemonEvent) { continuation.yield(event) }

    func enter(_ next: ProgramPhase) { phase.withLock { $0 = next } }

    /// Receives signals on this thread, which must do nothing else: whatever it waited for would
    /// delay a signal.
    func receiveSignals() -> Never {
        // Each is logged once, so that a timer cannot fill the log.
        var ignored: Set<Int32> = []
        while true {
            let details = ProcessSignals.next()
            let signal: Int32 = details.si_signo
            // Within the lock, so that no node starts to listen while the program ends.
            phase.withLock { phase in
                switch phase.receive(signal) {
                case .reload: post(.reload(ReloadRequest(details)))
                case .reopenLog: post(.reopenLog)
                case .ignore: if ignored.insert(signal).inserted { post(.ignored(signal: signal)) }
                case .leave: post(.stop(signal: signal))
                case .end(let exitCode): _exit(exitCode)
                }
            }
        }
    }
}
