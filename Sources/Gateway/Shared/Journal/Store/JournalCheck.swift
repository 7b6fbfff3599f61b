// SPDX-License-Identifier: Apache-2.0

import Glibc
import TextForms

/// Finds out whether a start would refuse a journal, for `pingd --check-config`.
///
/// It creates and changes no file. This process must not have the journal open: closing a file
/// drops all its locks.
package enum JournalCheck {
    /// - `readsPages`: whether to check the pages as a start does, which can take seconds.
    package static func run(in directory: String, readsPages: Bool) throws(JournalError) {
        let path: String = JournalFile.path(in: directory)
        // A start first takes back the unfinished transaction that has left a rollback journal.
        guard try JournalFile.exists(at: path), access(path + "-journal", F_OK) != 0 else { return }
        do throws(JournalError) {
            try read(path, readsPages: readsPages)
        } catch {
            switch error {
            case .corrupt, .newer, .foreign, .empty: throw error
            // A lock, or a log without its index, hinders only a reader that may not write.
            default: return
            }
        }
    }

    private static func read(_ path: String, readsPages: Bool) throws(JournalError) {
        let reader: Connection
        do throws(StorageFailure) {
            reader = try Connection(
                path: uri(of: path),
                busyMilliseconds: 0,
                isReadOnly: true,
                isURI: true
            )
        } catch {
            throw error.error(file: path, limit: nil)
        }
        let version: Int = try JournalFile.usableVersion(reader, at: path)
        do throws(StorageFailure) {
            if readsPages, version > 0 { try JournalFile.check(reader, JournalLimits()) }
            if version == Schema.version { _ = try JournalState(reader) }
        } catch {
            throw error.error(file: path, limit: nil)
        }
    }

    /// Even a reader would create the log and its index, or write to the index.
    private static func uri(of path: String) -> String {
        let hasLog: Bool = access(path + "-wal", F_OK) == 0
        let name: String = PercentEncoding.encode(path)
        return "file:\(name)?" + (hasLog ? "readonly_shm=1" : "immutable=1")
    }
}
