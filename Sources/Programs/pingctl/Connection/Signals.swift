// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization

/// Signals that end a wait in a `TransferPool`.
enum Signals {
    /// SIGINT or SIGTERM, if one has come; otherwise 0.
    private static let interruption = Atomic<Int32>(0)
    private static let interruptions = Atomic<Int>(0)
    private static let writeEnd = Atomic<Int32>(-1)

    /// Whether SIGINT or SIGTERM has come since it is watched for.
    static var haveInterrupted: Bool { interruption.load(ordering: .sequentiallyConsistent) != 0 }

    /// Whether SIGINT has come, with which a person stops a program.
    static var haveCancelled: Bool {
        interruption.load(ordering: .sequentiallyConsistent) == SIGINT
    }

    /// Whether a second one has come; see `watchAgain`.
    static var haveInsisted: Bool { interruptions.load(ordering: .sequentiallyConsistent) > 1 }

    /// Ends the process by the signal that has come, so that a shell's loop ends too.
    static func endAsInterrupted() -> Never {
        let number: Int32 = interruption.load(ordering: .sequentiallyConsistent)
        raise(number)
        exit(128 + number)
    }

    /// Lets signals through that the parent process may have blocked: threads of Dispatch do, and
    /// programs inherit it.
    static func unblock() {
        var signals = sigset_t()
        sigemptyset(&signals)
        for signal in [SIGINT, SIGTERM, SIGCHLD] { sigaddset(&signals, signal) }
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
    }

    /// Catches signals; returns a descriptor that can be read when one has come.
    ///
    /// SIGINT and SIGTERM are caught once each: the second ends the process as usual.
    static func watch(_ signals: [Int32]) -> Int32? {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return nil }
        interruption.store(0, ordering: .sequentiallyConsistent)
        interruptions.store(0, ordering: .sequentiallyConsistent)
        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }
        writeEnd.store(ends[1], ordering: .sequentiallyConsistent)
        return handle(signals) ? ends[0] : nil
    }

    /// Catches SIGINT and SIGTERM once more, after `watch` has caught one.
    static func watchAgain() { _ = handle([SIGINT, SIGTERM]) }

    private static func handle(_ signals: [Int32]) -> Bool {
        var action = sigaction()
        // Uses only what signal-safety(7) allows; `watch` has initialised the statics.
        action.__sigaction_handler.sa_handler = { signal in
            let before = errno
            if signal != SIGCHLD {
                Signals.interruption.store(signal, ordering: .sequentiallyConsistent)
                Signals.interruptions.add(1, ordering: .sequentiallyConsistent)
            }
            var byte: UInt8 = 0
            _ = write(Signals.writeEnd.load(ordering: .sequentiallyConsistent), &byte, 1)
            errno = before
        }
        for signal in signals {
            let once = Int32(bitPattern: UInt32(SA_RESETHAND))
            action.sa_flags = signal == SIGCHLD ? SA_RESTART | SA_NOCLDSTOP : once
            guard sigaction(signal, &action, nil) == 0 else { return false }
        }
        return true
    }

    /// Empties the pipe, so that the descriptor reports the next signal.
    static func clear(_ descriptor: Int32) {
        var piece = [UInt8](repeating: 0, count: 256)
        while read(descriptor, &piece, piece.count) > 0 {}
    }
}
