// SPDX-License-Identifier: Apache-2.0

import Glibc
import Terminal

/// A file that appears under its name when it is complete; until then it lies beside it as `.part`.
///
/// Every file that pingctl writes is made here. A link stays one, and its target is replaced. A
/// file that is a mount, as `/etc/hosts` in a container, cannot be replaced and is overwritten.
final class DraftFile {
    /// As many links as Linux follows in one path.
    private static let linkLimit = 40
    /// Each attempt waits for another process that writes the same file.
    private static let claimAttempts = 1_000
    private static let pieceBytes = 256 << 10

    private let path: String
    private let draft: String
    private let descriptor: Int32
    private var isRenamed = false

    /// Begins a file that only its owner can read.
    init(path: String) throws(PingctlError) {
        self.path = try Self.target(of: path)
        draft = self.path + ".part"
        descriptor = try Self.claim(draft)
    }

    /// Removes the draft, unless `finish` has renamed it.
    deinit {
        if !isRenamed { unlink(draft) }
        close(descriptor)
    }

    /// Returns the path of the file behind any links; the file need not exist yet.
    ///
    /// - Throws: for what a file may not take the place of: the rename would remove `/dev/null`,
    ///   for instance.
    static func target(of path: String) throws(PingctlError) -> String {
        guard path != "-", !path.isEmpty else { throw .notAFile(path: path) }
        var status = stat()
        // Unlike readlink(2), this refuses another user's link in /tmp (`protected_symlinks`).
        if stat(path, &status) == 0 {
            guard status.st_mode & S_IFMT == S_IFREG else { throw .notAFile(path: path) }
        } else if errno != ENOENT {
            throw .unwritableFile(path: path, errno: errno)
        }
        var target = path
        var text = [CChar](repeating: 0, count: Int(PATH_MAX))
        for _ in 0...linkLimit {
            let count = readlink(target, &text, Int(PATH_MAX))
            guard count > 0 else { return target }
            let next = String(decoding: text[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
            target =
                next.utf8.first == UInt8(ascii: "/") ? next : OutputFile.split(target).folder + next
        }
        throw .unwritableFile(path: path, errno: ELOOP)
    }

    /// Opens an empty draft, and waits while another process writes it.
    ///
    /// Takes over the draft that an interrupted process has left.
    private static func claim(_ draft: String) throws(PingctlError) -> Int32 {
        for _ in 0..<claimAttempts {
            let number = open(draft, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
            guard number >= 0 else { throw .unwritableFile(path: draft, errno: errno) }
            // A file system without locks is still written to.
            while flock(number, LOCK_EX) != 0, errno == EINTR {}
            var held = stat()
            var named = stat()
            // The process that had the lock has renamed or removed this file.
            if fstat(number, &held) == 0, lstat(draft, &named) != 0 || held.st_ino != named.st_ino {
                close(number)
                continue
            }
            _ = fchmod(number, 0o600)
            guard ftruncate(number, 0) != 0 else { return number }
            let reason = errno
            close(number)
            throw .unwritableFile(path: draft, errno: reason)
        }
        throw .unwritableFile(path: draft, errno: EBUSY)
    }

    func write(_ bytes: [UInt8]) throws(PingctlError) {
        guard OutputFile.write(bytes, to: descriptor) else {
            throw .unwritableFile(path: draft, errno: errno)
        }
    }

    /// Writes the content to the disk, then the name.
    func finish() throws(PingctlError) {
        guard fsync(descriptor) == 0 else { throw .unwritableFile(path: path, errno: errno) }
        guard rename(draft, path) == 0 else {
            guard errno == EBUSY else { throw .unwritableFile(path: path, errno: errno) }
            return try copyIntoMount()
        }
        isRenamed = true
        OutputFile.syncFolder(of: path)
    }

    private func copyIntoMount() throws(PingctlError) {
        var status = stat()
        guard fstat(descriptor, &status) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
            throw .unwritableFile(path: draft, errno: errno)
        }
        try Self.overwrite(path, byteCount: status.st_size) { [descriptor] target in
            _ = fchmod(target, status.st_mode & 0o777)
            var piece = [UInt8](repeating: 0, count: Self.pieceBytes)
            while true {
                let count = read(descriptor, &piece, Self.pieceBytes)
                guard count > 0 else { return count == 0 }
                guard OutputFile.write(Array(piece[..<count]), to: target) else { return false }
            }
        }
    }

    /// Writes over a file; `fill` returns whether it has written `byteCount` bytes.
    ///
    /// The room is taken first, so that a full disk leaves the former content.
    private static func overwrite(
        _ path: String,
        byteCount: Int,
        _ fill: (Int32) -> Bool
    ) throws(PingctlError) {
        let number = open(path, O_RDWR | O_CLOEXEC)
        guard number >= 0 else { throw .unwritableFile(path: path, errno: errno) }
        defer { close(number) }
        var former = stat()
        guard fstat(number, &former) == 0 else { throw .unwritableFile(path: path, errno: errno) }
        let code = byteCount > former.st_size ? posix_fallocate(number, 0, byteCount) : 0
        guard code == 0 else {
            _ = ftruncate(number, former.st_size)
            throw .unwritableFile(path: path, errno: code)
        }
        guard fill(number), ftruncate(number, byteCount) == 0, fsync(number) == 0 else {
            throw .unwritableFile(path: path, errno: errno)
        }
    }
}

extension DraftFile {
    /// Writes a file of another program, which keeps its owner, mode and extended attributes.
    ///
    /// A new one is readable for all. A file in a folder that takes no draft is overwritten.
    static func replace(_ path: String, with bytes: [UInt8]) throws(PingctlError) {
        var former = stat()
        let exists = stat(path, &former) == 0
        let file: DraftFile
        do {
            file = try DraftFile(path: path)
        } catch {
            guard exists, case .unwritableFile(_, let reason) = error,
                reason == EROFS || reason == EACCES
            else { throw error }
            return try overwrite(path, byteCount: bytes.count) { OutputFile.write(bytes, to: $0) }
        }
        if exists {
            ExtendedAttributes.copy(from: file.path, to: file.descriptor)
            // Only root may give files away.
            _ = fchown(file.descriptor, former.st_uid, former.st_gid)
        }
        guard fchmod(file.descriptor, exists ? former.st_mode & 0o777 : 0o644) == 0 else {
            throw .unwritableFile(path: file.draft, errno: errno)
        }
        try file.write(bytes)
        try file.finish()
    }
}
