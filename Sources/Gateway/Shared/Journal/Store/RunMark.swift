// SPDX-License-Identifier: Apache-2.0

import Glibc
import Reactor

/// An empty file beside the database, whose name has the number of the journal's last run.
///
/// An older copy that is put over the directory replaces files, but removes none. So the mark then
/// names a later run than the database knows. A mark also outlasts a database that is deleted.
struct RunMark {
    private let prefix: String
    private let runs: [UInt64]

    /// Finds the marks beside the database at `path`.
    init(beside path: String) {
        prefix = path + "-run-"
        let slash: String.Index = path.lastIndex(of: "/") ?? path.startIndex
        let start: Substring = prefix[slash...].dropFirst()
        let names: [String] = (try? FolderListing.names(in: String(path[...slash]))) ?? []
        runs = names.filter { $0.hasPrefix(start) }.compactMap { UInt64($0.dropFirst(start.count)) }
    }

    var lastRun: UInt64? { runs.max() }

    /// Call this when the database has the run; if it fails, a copy goes unnoticed.
    func move(to run: UInt64) {
        for former in runs { unlink(prefix + "\(former)") }
        let number: Int32 = open(prefix + "\(run)", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        if number >= 0 { close(number) }
    }
}
