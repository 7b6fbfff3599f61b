// SPDX-License-Identifier: Apache-2.0

import Glibc

/// SQLite's error for one statement.
package struct StorageFailure: Error, Equatable {
    /// The extended result code (sqlite.org/rescode.html).
    let code: Int32
    let words: String
    /// The system's error behind `code`; 0 without one.
    var errno: Int32 = 0

    /// The file holds a row that the journal cannot have written.
    package static func malformed(_ words: String) -> StorageFailure {
        StorageFailure(code: 11, words: words)
    }

    package static func wrongKind(in column: Int) -> StorageFailure {
        .malformed("a row has a value of the wrong kind in column \(column)")
    }

    /// The low byte of an extended code is the primary one.
    private var primary: Int32 { code & 0xff }

    /// Whether there was no room, on the disk or below `JournalLimits.fileBytes`.
    var isFull: Bool { primary == 13 }

    /// The journal's error for the database in `file`.
    ///
    /// - `limit`: the file's limit in bytes, if the file has reached it.
    func error(file: String, limit: Int?) -> JournalError {
        switch primary {
        case 5, 6: .busy(file: file)
        case 8: .readOnly(file: file)
        case 9: .interrupted(file: file)
        case 10, 14: systemError(file: file)
        case 11, 26: .corrupt(file: file, words)
        case 13: limit.map { .limitReached(file: file, bytes: $0) } ?? .diskFull(file: file)
        default: .refused(file: file, code: code, words)
        }
    }

    /// The error for a failed read, write or opening, whose reason only the system knows.
    private func systemError(file: String) -> JournalError {
        switch errno {
        case ENOSPC, EDQUOT: .diskFull(file: file)
        case EROFS: .readOnly(file: file)
        // The index of the log cannot grow (SQLITE_IOERR_SHMSIZE): there is no room either.
        case _ where code == 10 | 19 << 8: .diskFull(file: file)
        // SQLite tries again read-only, and so loses the first reason.
        case _ where primary == 14:
            Self.lacksInodes(at: file) ? .diskFull(file: file) : .cannotOpen(file: file, words)
        default: .inputOutput(file: file, words)
        }
    }

    private static func lacksInodes(at path: String) -> Bool {
        var disk = statvfs()
        return statvfs(path, &disk) == 0 && disk.f_files > 0 && disk.f_favail == 0
    }
}
