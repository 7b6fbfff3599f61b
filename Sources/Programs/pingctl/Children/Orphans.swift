// SPDX-License-Identifier: Apache-2.0

import Glibc
import Synchronization

/// Processes that commands have left behind, which the kernel gives to process 1 of a container.
///
/// Unless this process waits for them, they stay as zombies until no process can be started.
enum Orphans {
    /// Commands whose end another thread waits for.
    private static let commands = Mutex<Set<pid_t>>([])

    static func spare(_ command: pid_t) { commands.withLock { _ = $0.insert(command) } }

    /// Removes the orphans that have ended; `command` was waited for.
    static func reap(after command: pid_t) {
        commands.withLock { commands in
            commands.remove(command)
            var ended = siginfo_t()
            // WNOWAIT shows a process that has ended, and leaves it for the one that waits.
            while waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 {
                let process = ended._sifields._sigchld.si_pid
                guard process > 0, !commands.contains(process) else { return }
                waitpid(process, nil, 0)
                ended = siginfo_t()
            }
        }
    }
}
