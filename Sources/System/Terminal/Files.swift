// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import Glibc
package import Synchronization
import TextForms

/// Reads small files whole.
package enum InputFile {
    package enum Failure: Error, Equatable {
        case unreadable(errno: Int32)
        case tooLarge
    }

    /// Is told each path before its file is opened, and `nil` when that file has been read.
    ///
    /// As a task-local value, a closure crashes the optimised build of Swift 6.3.
    package static let observer = Mutex<(@Sendable (String?) -> Void)?>(nil)

    /// Reads at most `limitBytes`, and refuses a longer file: a wrong path costs no memory.
    package static func read(_ path: String, limitBytes: Int) throws(Failure) -> [UInt8] {
        try readWithAccess(path, limitBytes: limitBytes).bytes
    }

    /// Also returns who may use the file that was read.
    package static func readWithAccess(
        _ path: String,
        limitBytes: Int
    ) throws(Failure) -> (bytes: [UInt8], access: FileAccess) {
        let observer: (@Sendable (String?) -> Void)? = observer.withLock { $0 }
        observer?(path)
        defer { observer?(nil) }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .unreadable(errno: errno) }
        defer { close(descriptor) }
        guard let access = FileAccess(descriptor) else { throw .unreadable(errno: errno) }
        return (try read(descriptor, limitBytes: limitBytes), access)
    }

    /// The text in a file's bytes, without a byte-order mark; `nil` unless it is UTF-8.
    ///
    /// No text has a zero byte. UTF-16 without a mark has many, and is otherwise valid UTF-8.
    package static func text(_ bytes: [UInt8]) -> String? {
        bytes.contains(0) ? nil : String(bytes: bytes, encoding: .utf8)
    }

    /// The path without links; `nil` if it leads to no file.
    package static func resolved(_ path: String) -> String? {
        guard let real = realpath(path, nil) else { return nil }
        defer { free(real) }
        return String(cString: real)
    }

    /// Reads an open file to its end.
    package static func read(_ descriptor: Int32, limitBytes: Int) throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 16 << 10)
        while true {
            let count = Glibc.read(descriptor, &piece, piece.count)
            if count == 0 { return bytes }
            if count < 0 {
                if errno == EINTR { continue }
                throw .unreadable(errno: errno)
            }
            guard count <= limitBytes - bytes.count else { throw .tooLarge }
            bytes += piece[..<count]
        }
    }
}

/// Writes to files, pipes and terminals.
package enum OutputFile {
    /// Why a write ended early.
    package struct Failure: Error, Equatable {
        package let errno: Int32
        /// How many bytes were written before.
        package let written: Int
    }

    /// Writes all of `bytes`, and waits for a slow reader.
    ///
    /// - Returns: `false` if a write failed; `errno` says why.
    package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
        do throws(Failure) {
            try writeAll(bytes, to: descriptor)
            return true
        } catch {
            errno = error.errno
            return false
        }
    }

    /// Writes all of `bytes`, and waits for a slow reader.
    package static func writeAll(_ bytes: [UInt8], to descriptor: Int32) throws(Failure) {
        var offset = 0
        while offset < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.write(descriptor, $0.baseAddress.map { $0 + offset }, bytes.count - offset)
            }
            if count >= 0 {
                offset += count
            } else if errno == EAGAIN {
                // Another process can have made a shared terminal or pipe non-blocking.
                var wait = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                _ = poll(&wait, 1, -1)
            } else if errno != EINTR {
                throw Failure(errno: errno, written: offset)
            }
        }
    }

    /// Replaces the file at `path` by one that only this user can read.
    ///
    /// At any moment, and after any crash, the path leads to the whole old file or the whole new
    /// one: the bytes are written to a temporary file and synced to the disk before that file is
    /// renamed. A failure leaves no temporary file behind.
    package static func replace(_ path: String, with bytes: [UInt8]) throws(Failure) {
        try write(bytes, toPath: path) { rename($0, $1) }
    }

    /// The same, but fails with `EEXIST` if another process has made the file first.
    package static func create(_ path: String, with bytes: [UInt8]) throws(Failure) {
        try write(bytes, toPath: path) { temporary, path in
            link(temporary, path) == 0 ? unlink(temporary) : -1
        }
    }

    private static func write(
        _ bytes: [UInt8],
        toPath path: String,
        by move: (UnsafePointer<CChar>, UnsafePointer<CChar>) -> Int32
    ) throws(Failure) {
        let temporary = "\(path).\(getpid()).new"
        // A crashed process with the same number may have left its file behind.
        unlink(temporary)
        let descriptor = open(
            temporary,
            O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
            0o600
        )
        guard descriptor >= 0 else { throw Failure(errno: errno, written: 0) }
        defer { close(descriptor) }
        guard write(bytes, to: descriptor), fsync(descriptor) == 0, move(temporary, path) == 0
        else {
            let failure = Failure(errno: errno, written: 0)
            unlink(temporary)
            throw failure
        }
        syncFolder(of: path)
    }

    /// The folder of a path with its last slash, and the name in it.
    package static func split(_ path: String) -> (folder: String, name: String) {
        let parts = path.parts(separatedBy: "/")
        let folder = parts.count == 1 ? "." : parts.dropLast().joined(separator: "/")
        return (folder + "/", parts[parts.count - 1])
    }

    /// Writes the folder of `path` to the disk, so that a power cut cannot lose a new name.
    ///
    /// A failure is ignored, because the file already has its name.
    package static func syncFolder(of path: String) {
        let descriptor = open(split(path).folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        fsync(descriptor)
        close(descriptor)
    }
}

/// The system's message for an error number, as messages of pingd and pingctl quote them.
package enum SystemText {
    /// Returns the text of strerror(3), which begins in lower case, for use within a sentence.
    package static func of(_ errno: Int32) -> String {
        let message = String(cString: strerror(errno))
        return message.prefix(1).lowercased() + message.dropFirst()
    }
}
