// SPDX-License-Identifier: Apache-2.0

import CSQLite
import Foundation
import TestSupport

/// A copy of a released data directory that has not aged since its node was killed.
///
/// Leases, lifetimes and keys are counted in the journal's own time, which follows the machine's
/// clock from where it stood last (`state.wall`). The copy says that the clock stood at the present
/// moment, on another machine: so no record expires before the test looks at it, however old the
/// files are.
struct ReleasedJournal {
    struct Refused: Error { let sentence: String }

    /// What `--data-dir` names.
    let path: String

    /// Opens it with a key, without which a node would not return to the members in it.
    var options: [String] { ["--data-dir", path, "--key", TestKey.text] }

    /// - `member`: where the member that the journal knows is looked for, `127.0.0.1:PORT`.
    /// - `authority`: the directory that has issued the certificates; `nil` leaves them out.
    init(_ name: String, member: String = TestPort.address(), authority: String? = nil) throws {
        let files = FileManager.default
        let root = try Temporary.folder()
        let (draft, data) = (root.appending(path: "draft"), root.appending(path: "data"))
        path = data.path()
        try files.copyItem(at: Released.folder.appending(path: "\(name)/data"), to: draft)
        let now = Int(Date().timeIntervalSince1970 * 1_000)
        let format = Int(name.drop { !$0.isNumber }.prefix(while: \.isNumber)) ?? 0
        // A journal saves its clock once a second, so its last entries can be that far ahead of it.
        try Self.change(
            draft.appending(path: "journal.sqlite").path(),
            """
            UPDATE state SET wall = \(now - 1_000);
            UPDATE member SET address = CAST('\(member)' AS BLOB);
            DELETE FROM number WHERE CAST(name AS TEXT) LIKE 'boot %';
            \(format < 3 ? "" : "UPDATE former_member SET since = \(now);")
            \(format < 10 ? "" : "UPDATE former_member SET checksum = NULL;")
            """
        ) {
            try files.createDirectory(
                at: data,
                withIntermediateDirectories: false,
                attributes: [.posixPermissions: 0o700]
            )
            for file in ["journal.sqlite", "journal.sqlite-wal"] {
                try files.copyItem(at: draft.appending(path: file), to: data.appending(path: file))
            }
        }
        if let authority { try Self.moveCertificates(from: draft, to: data, authority: authority) }
    }

    private static func moveCertificates(from draft: URL, to data: URL, authority: String) throws {
        let files = FileManager.default
        for name in ["acme-account.json", "certificates"] {
            try files.moveItem(at: draft.appending(path: name), to: data.appending(path: name))
        }
        let folder = data.appending(path: "certificates")
        for file in try files.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil) {
            let text = try String(contentsOf: file, encoding: .utf8)
                .replacing(#/"authority":"[^"]*"/#, with: #""authority":"\#(authority)""#)
            try Data(text.utf8).write(to: file)
        }
    }

    /// Carries out the statements, then `body` while the database is open.
    ///
    /// Closing it would move the write-ahead log into the database; a node that was killed leaves
    /// both.
    private static func change(_ file: String, _ sql: String, then body: () throws -> Void) throws {
        var database: OpaquePointer?
        defer { sqlite3_close(database) }
        guard sqlite3_open_v2(file, &database, SQLITE_OPEN_READWRITE, nil) == SQLITE_OK,
            sqlite3_exec(database, "PRAGMA wal_autocheckpoint = 0; " + sql, nil, nil, nil)
                == SQLITE_OK
        else { throw Refused(sentence: String(cString: sqlite3_errmsg(database))) }
        try body()
    }
}
