// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import JSONText
import Terminal

/// Standard input, output and error, which the parent process may have closed.
enum StandardDescriptors {
    /// Opens `/dev/null` in place of closed ones.
    ///
    /// Otherwise the first socket would become standard output, and receive the transcript.
    static func fillGaps() {
        while true {
            let descriptor = open("/dev/null", O_RDWR)
            guard descriptor <= STDERR_FILENO else {
                close(descriptor)
                return
            }
            guard descriptor >= 0 else { return }
        }
    }
}

/// Messages to the operator that are not part of the log.
enum StandardError {
    /// Prints one line that begins with the program's name.
    static func say(_ sentence: String) {
        let line = Array("pingd: \(PrintableText.escaping(sentence))\n".utf8)
        _ = line.withUnsafeBytes { write(STDERR_FILENO, $0.baseAddress, $0.count) }
    }
}

/// Text for standard output that is the whole purpose of a run, like the version.
enum StandardOutput {
    /// Prints the text and a line break; a reader that has seen enough may close its end.
    static func write(_ text: String) throws(StartFailure) {
        do throws(OutputFile.Failure) {
            try OutputFile.writeAll(Array("\(text)\n".utf8), to: STDOUT_FILENO)
        } catch {
            guard error.errno != EPIPE else { return }
            throw StartFailure(
                sentence: "cannot write to standard output: \(SystemText.of(error.errno))",
                exitStatus: .system
            )
        }
    }
}

/// The limit of open descriptors; each connection needs one.
enum DescriptorLimit {
    /// Raises the soft limit to the hard limit.
    ///
    /// The soft limit of 1,024 exists for programs that use `select`. pingd uses epoll, and would
    /// refuse connections long before `--http-max-connections`.
    static func raise() {
        let kind = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(kind, &limit) == 0, limit.rlim_cur < limit.rlim_max else { return }
        limit.rlim_cur = limit.rlim_max
        _ = setrlimit(kind, &limit)
    }
}

/// `/proc`, where the kernel shows processes.
enum ProcessFiles {
    /// Warns if it is not mounted.
    ///
    /// Swift's runtime reads the state of its threads there every second. If it cannot while one of
    /// them works, it ends the process.
    static func warnIfMissing() {
        guard access("/proc/self/stat", R_OK) != 0 else { return }
        StandardError.say("/proc is not mounted, so pingd can crash at any time; mount it")
    }
}

/// Processes that another process has left behind, and which the kernel gives to process 1 of a
/// container.
enum OrphanReaper {
    /// Lets the kernel remove orphans that have ended, if this process is given any.
    ///
    /// Otherwise they would stay as zombies until no process can be started. The exit codes are
    /// lost, which is right for orphans alone; pingd itself starts no programs.
    static func reap() {
        guard clinux_adopts_orphans() != 0 else { return }
        signal(SIGCHLD, SIG_IGN)
        // Removes the orphans that ended before SIGCHLD was ignored.
        while waitpid(-1, nil, WNOHANG) > 0 {}
    }
}
