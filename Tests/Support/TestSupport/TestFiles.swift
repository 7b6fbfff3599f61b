// SPDX-License-Identifier: Apache-2.0

package import Foundation

/// The files of the project.
package enum Repository {
    package static let root = URL(filePath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    /// `path` is relative to the root.
    package static func file(_ path: String) -> URL { root.appending(path: path) }
}

/// Files and folders that are removed when the test ends.
package enum Temporary {
    /// A path at which nothing exists yet; short enough for a unix socket.
    package static func path() -> String {
        let path = "/tmp/pingd-test-\(String(UInt64.random(in: .min ... .max), radix: 16))"
        TestScope.atEnd { try? FileManager.default.removeItem(atPath: path) }
        return path
    }

    /// The path of an empty file.
    package static func emptyFile() throws -> String {
        let path = path()
        try Data().write(to: URL(filePath: path))
        return path
    }

    /// Writes a file that only this user may read, as pingd requires of one with a secret.
    package static func write(secret text: String, to path: String) throws {
        try Data(text.utf8).write(to: URL(filePath: path))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
    }

    /// The path of a named pipe, for tests of what is not a regular file.
    package static func pipe() throws -> String {
        let path = path()
        guard mkfifo(path, 0o600) == 0 else { throw TestFailure("cannot make the pipe \(path)") }
        return path
    }

    /// A line for `sh` that runs `command` with a standard output that has no room (`EFBIG`).
    ///
    /// The output is a sparse file that has reached the limit. A limit of 0 would also stop the
    /// thread sanitizer, which writes a file before `main`.
    package static func withFullOutput(_ command: String) -> String {
        let file: String = path()
        return "truncate --size 16M \(file); trap '' XFSZ; ulimit -f 16384; \(command) >> \(file)"
    }

    /// An empty folder.
    package static func folder() throws -> URL {
        let folder = URL(filePath: path())
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: false)
        return folder
    }
}

/// A file with a text that only this user may read, gone when the test ends.
package final class TemporaryFile {
    package let path: String = Temporary.path()

    package convenience init(_ text: String) throws { try self.init(Array(text.utf8)) }

    package init(_ bytes: [UInt8]) throws {
        try Data(bytes).write(to: URL(filePath: path))
        try setMode(0o600)
    }

    package func setMode(_ mode: Int) throws {
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
    }
}
