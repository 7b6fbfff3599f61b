// SPDX-License-Identifier: Apache-2.0

import Glibc
import Terminal

/// The open target of `--access-log`: a file, a named pipe or standard output.
final class AccessLogFile: Sendable {
    struct Failure: Error {
        let errno: Int32
    }

    private static let standardOutput: Set<String> = ["stdout", "-", "/dev/stdout"]
    /// Bytes that a pipe takes in one piece, so that other writers cannot split a line (pipe(7)).
    private static let atomicBytes: Int = 4_096

    let path: String
    private let descriptor: Int32
    private let isRegular: Bool

    private init(_ path: String, _ descriptor: Int32) {
        var status = stat()
        isRegular = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        self.path = path
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    var isDeleted: Bool {
        var status = stat()
        return isRegular && !Self.standardOutput.contains(path) && fstat(descriptor, &status) == 0
            && status.st_nlink == 0
    }

    /// Returns `nil` without a path.
    static func open(_ path: String?) throws(StartFailure) -> AccessLogFile? {
        guard let path else { return nil }
        // O_APPEND follows a truncation, and O_NONBLOCK does not wait for the reader of a pipe.
        let flags: Int32 = O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC
        let descriptor: Int32 =
            standardOutput.contains(path)
            ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : Glibc.open(path, flags, 0o640)
        guard descriptor >= 0 else { throw refusal(path, errno) }
        return AccessLogFile(path, descriptor)
    }

    /// Checks a path without creating the file.
    static func check(_ path: String?) throws(StartFailure) {
        guard let path, !standardOutput.contains(path) else { return }
        var status = stat()
        if stat(path, &status) != 0 {
            if let code = ListenCheck.failureOfFolder(path) { throw refusal(path, code) }
        } else if status.st_mode & S_IFMT == S_IFDIR {
            throw refusal(path, EISDIR)
        } else if access(path, W_OK) != 0 {
            throw refusal(path, errno)
        }
    }

    private static func refusal(_ path: String, _ code: Int32) -> StartFailure {
        let text = FailureText.unwritable(path, errno: code)
        return .configuration(quoting: "\(text.sentence) (--access-log)")
    }

    /// Writes some of the lines, and returns their bytes; 0 if a pipe has stayed full for a second.
    func write(_ lines: ArraySlice<UInt8>) throws(Failure) -> Int {
        guard !isDeleted else { throw Failure(errno: ENOENT) }
        var part: ArraySlice<UInt8> = lines
        if !isRegular {
            var wait = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            guard poll(&wait, 1, 1_000) > 0 else { return 0 }
            part = lines.prefix(Self.atomicBytes)
            if let end = part.lastIndex(of: 0x0A) { part = part[...end] }
        }
        let count: Int = part.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
        guard count >= 0 else {
            if errno == EAGAIN || errno == EINTR { return 0 }
            throw Failure(errno: errno)
        }
        guard isRegular, count < part.count else { return count }
        // The disk is full. Half a line would spoil the next one too.
        let cut: Int = part.prefix(count).reversed().prefix { $0 != 0x0A }.count
        _ = ftruncate(descriptor, lseek(descriptor, -cut, SEEK_CUR))
        guard cut < count else { throw Failure(errno: ENOSPC) }
        return count - cut
    }
}
