// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import Reactor

/// The open database of a journal, and the lock on its directory.
struct JournalFile: ~Copyable {
    /// More than a start writes: the log's index, and a few pages.
    static let startBytes: Int = 128 << 10

    /// The path of the database; the write-ahead log and its index lie beside it.
    let path: String
    private let logPath: String
    private(set) var connection: Connection
    private var owedStart: JournalStart?
    private let lock: DirectoryLock
    private let limits: JournalLimits

    /// Opens the database in a directory; creates both if they do not exist.
    init(directory: String, limits: JournalLimits) throws(JournalError) {
        let lock = try DirectoryLock(directory: directory)
        BackupFile.removeLeftover(in: directory)
        let path = Self.path(in: directory)
        if try !Self.exists(at: path) { try Self.create(path, limits) }
        try Self.requireWriting(to: path)
        lock.synchronize()
        connection = try Self.connection(to: path, limits)
        self.limits = limits
        self.path = path
        logPath = path + "-wal"
        self.lock = lock
    }

    static func path(in directory: String) -> String { directory + "/journal.sqlite" }

    /// Returns whether there is a database; SQLite would take its remains for none, and clear them.
    static func exists(at path: String) throws(JournalError) -> Bool {
        let exists: Bool = Glibc.access(path, F_OK) == 0
        guard exists ? size(of: path) > 1 : Glibc.access(path + "-wal", F_OK) != 0 else {
            throw .empty(file: path)
        }
        return exists
    }

    /// Creates a database without tables under another name, so that no crash leaves an empty file.
    ///
    /// It has the mode 0600; SQLite gives the files beside it the same mode.
    private static func create(_ path: String, _ limits: JournalLimits) throws(JournalError) {
        let draft: String = path + "-new"
        func removeDraft() { for suffix in ["", "-journal"] { unlink(draft + suffix) } }
        removeDraft()
        defer { removeDraft() }
        let number = Glibc.open(draft, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw error(creating: path, .last) }
        _ = Glibc.close(number)
        let connection: Connection = try connection(to: draft, limits)
        do throws(StorageFailure) {
            try connection.runAll("PRAGMA application_id = \(Schema.applicationID)")
        } catch {
            throw error.error(file: path, limit: nil)
        }
        connection.close()
        guard rename(draft, path) == 0 else { throw error(creating: path, .last) }
    }

    private static func requireWriting(to path: String) throws(JournalError) {
        guard Glibc.access(path, R_OK | W_OK) == 0 else { throw error(creating: path, .last) }
    }

    static func error(creating path: String, _ error: Errno) -> JournalError {
        switch error.code {
        case ENOSPC, EDQUOT: .diskFull(file: path)
        case EROFS: .readOnly(file: path)
        default: .cannotOpen(file: path, "\(error)")
        }
    }

    /// Whether the disk was full at the start, and has taken no write since.
    var isStartOwed: Bool { owedStart != nil }

    /// Checks the file, brings its tables up to date, and reads the journal's state.
    ///
    /// On a full disk it only reads, so that the node can serve what needs no journal.
    ///
    /// - `fresh`: the state of a new journal; its identity is random.
    mutating func prepare(
        for member: String,
        fresh: JournalState,
        at now: ClockReading
    ) throws(JournalError) -> JournalStart.Outcome {
        let created = clinux_creation_nanoseconds(path)
        let mark = RunMark(beside: path)
        var opening = Opening(member: member, fileCreated: created > 0 ? created : nil)
        opening.markedRun = mark.lastRun
        let start = JournalStart(opening: opening, fresh: fresh, now: now, limits: limits)
        do throws(JournalError) {
            let outcome: JournalStart.Outcome = try store(start, isChecking: true)
            mark.move(to: outcome.run)
            return outcome
        } catch {
            guard case .diskFull = error else { throw error }
            try connect(isAlone: true)
            let isCurrent = try access { connection throws(StorageFailure) in
                try Self.hasLog(connection) ? Self.version(connection) == Schema.version : false
            }
            guard isCurrent else { throw error }
            owedStart = start
            return try access { connection throws(StorageFailure) in
                try Self.check(connection, start.limits)
                try connection.begin(writing: true)
                defer { connection.rollBack() }
                return try start.apply(connection)
            }
        }
    }

    /// Stores the owed start if the disk has room now, which replaces the log's file.
    mutating func storeOwedStart() throws(JournalError) {
        guard let start = owedStart else { return }
        guard DiskSpace(at: path).free >= Self.startBytes else { throw .diskFull(file: path) }
        do throws(JournalError) {
            try connect(isAlone: false)
            _ = try store(start, isChecking: false)
            owedStart = nil
        } catch {
            try connect(isAlone: true)
            throw error
        }
    }

    /// Runs `body` in a transaction; an owed start is seen there, and then taken back.
    func transact<Answer>(
        isWriting: Bool,
        _ body: (Connection) throws(StorageFailure) -> Answer
    ) throws(JournalError) -> Answer {
        guard !isWriting || !isStartOwed else { throw .diskFull(file: path) }
        let start: JournalStart? = owedStart
        return try access { connection throws(StorageFailure) in
            try connection.begin(writing: isWriting)
            _ = try start?.apply(connection)
            let answer = try body(connection)
            if start == nil { try connection.commit() } else { connection.rollBack() }
            return answer
        }
    }

    private func store(
        _ start: JournalStart,
        isChecking: Bool
    ) throws(JournalError) -> JournalStart.Outcome {
        let version: Int = try Self.usableVersion(connection, at: path)
        return try access { connection throws(StorageFailure) in
            var start = start
            // A backup is written without a write-ahead log, and a journal always has one.
            start.opening.isBackup = try !Self.hasLog(connection) && version > 0
            try Self.configure(connection, start.limits)
            if isChecking, version > 0 { try Self.check(connection, start.limits) }
            try connection.begin(writing: true)
            try Schema.migrate(connection, from: version, fresh: start.fresh)
            let outcome = try start.apply(connection)
            try connection.commit()
            // The log comes second: after a crash in between, the copy is still known as one.
            try Self.makeLog(connection)
            return outcome
        }
    }

    /// Replaces the connection.
    ///
    /// - `isAlone`: locks out other readers. SQLite then has the log's index in memory, and needs
    ///   no room on the disk until a commit (sqlite.org/wal.html#noshm).
    private mutating func connect(isAlone: Bool) throws(JournalError) {
        connection.close()
        connection = try Self.connection(to: path, limits)
        guard isAlone else { return }
        try access { [limits] connection throws(StorageFailure) in
            try connection.runAll("PRAGMA locking_mode = EXCLUSIVE; PRAGMA cache_spill = OFF")
            try Self.configure(connection, limits)
        }
    }

    private static func connection(
        to path: String,
        _ limits: JournalLimits
    ) throws(JournalError) -> Connection {
        let wait = Int32(clamping: Int(limits.lockWait / .milliseconds(1)))
        do throws(StorageFailure) {
            return try Connection(path: path, busyMilliseconds: wait)
        } catch {
            throw error.error(file: path, limit: nil)
        }
    }

    private static func hasLog(_ connection: Connection) throws(StorageFailure) -> Bool {
        try connection.row("PRAGMA journal_mode")?.text(0) == "wal"
    }

    /// Returns the version of the tables; throws if this program cannot use them.
    static func usableVersion(_ connection: Connection, at path: String) throws(JournalError) -> Int
    {
        let found: (version: Int?, tables: Int)
        do throws(StorageFailure) {
            let number: Int? = try version(connection)
            found = (number, number == nil ? try tableCount(connection) : 0)
        } catch {
            throw error.error(file: path, limit: nil)
        }
        guard let number = found.version else {
            throw found.tables == 0 ? .empty(file: path) : .foreign(file: path)
        }
        guard number <= Schema.version else {
            throw .newer(file: path, version: number, known: Schema.version)
        }
        return number
    }

    /// Returns the version of the tables, 0 if there are none; `nil` for another program's
    /// database.
    private static func version(_ connection: Connection) throws(StorageFailure) -> Int? {
        let id = try connection.row("PRAGMA application_id")?.integer(0)
        guard id == Schema.applicationID else { return nil }
        return try connection.row("PRAGMA user_version")?.count(0) ?? 0
    }

    private static func tableCount(_ connection: Connection) throws(StorageFailure) -> Int {
        try connection.row("SELECT count(*) FROM sqlite_schema")?.count(0) ?? 0
    }

    private static func makeLog(_ connection: Connection) throws(StorageFailure) {
        let mode = try connection.row("PRAGMA journal_mode = WAL")?.text(0)
        guard mode == "wal" else {
            throw StorageFailure(code: 14, words: "there can be no write-ahead log here")
        }
        // SQLite creates the log when it reads the database for the first time.
        _ = try connection.row("SELECT count(*) FROM sqlite_schema")
    }

    /// Sets the options of this connection.
    private static func configure(
        _ connection: Connection,
        _ limits: JournalLimits
    ) throws(StorageFailure) {
        let pages = max(64, limits.fileBytes / 4_096)
        for pragma in [
            // Answers a commit only when it is on the disk. With NORMAL, which is usual with a
            // write-ahead log, a power cut may lose the last commits.
            "synchronous = FULL",
            "wal_autocheckpoint = 1000",
            "journal_size_limit = 16777216",
            "max_page_count = \(pages)",
            "cache_size = -1024",
            "temp_store = MEMORY",
            "trusted_schema = OFF",
            // Overwrites deleted content where that writes no additional page.
            "secure_delete = FAST",
        ] {
            _ = try connection.rows("PRAGMA \(pragma)")
        }
    }

    /// Checks the structure of the pages, not the content of rows.
    ///
    /// In a large file it leaves out the messages, or a backlog would delay the start by as long as
    /// the disk takes to read it. Damage there is found when the page is read. In a small file it
    /// also compares the indexes with their tables, which takes seven times as long.
    static func check(_ connection: Connection, _ limits: JournalLimits) throws(StorageFailure) {
        let bytes: Int = try (connection.row("PRAGMA page_count")?.count(0) ?? 0) * 4_096
        let check: String = bytes <= limits.checkedBytes / 16 ? "integrity_check" : "quick_check"
        var subjects = ["1"]
        if bytes > limits.checkedBytes {
            subjects = ["state", "stream", "consumer", "lease", "member", "number"]
        }
        for subject in subjects {
            let result = try connection.row("PRAGMA \(check)(\(subject))")?.text(0) ?? "ok"
            guard result == "ok" else {
                throw .malformed(String(result.split(separator: "\n").last ?? ""))
            }
        }
    }

    /// Runs `body`; if SQLite refuses, rolls back and throws the journal's error for it.
    func access<Answer>(
        _ body: (Connection) throws(StorageFailure) -> Answer
    ) throws(JournalError) -> Answer {
        do throws(StorageFailure) {
            return try body(connection)
        } catch {
            connection.rollBack()
            throw error.error(file: path, limit: error.isFull && isAtLimit ? limits.fileBytes : nil)
        }
    }

    /// Whether the database has as many pages as it may; if not, the disk is full.
    private var isAtLimit: Bool {
        func number(_ pragma: String) -> Int? {
            try? connection.row("PRAGMA \(pragma)")?.count(0)
        }
        guard let pages = number("page_count"), let free = try? connection.freePages,
            let limit = number("max_page_count")
        else { return false }
        // The transaction that did not fit has freed its pages again.
        return pages - free + limits.batchBytes / 4_096 >= limit
    }

    /// Returns how many bytes of messages the disk takes; negative once its reserve is touched.
    ///
    /// If they are fewer than `bytes`, it first empties the log, whose pages would not fit into the
    /// database later.
    ///
    /// - `promised`: the bytes by which the stored data may still grow.
    func makeRoom(for bytes: Int, promised: Int, isCopying: Bool) -> Int {
        var disk = DiskSpace(at: path)
        // A message is written twice: to the log, and then to the database.
        let ample = (disk.free - promised - logBytes - disk.reserve) >> 1
        if ample >= bytes { return ample }
        if logBytes > 0, !isCopying, (try? connection.emptyLog()) == true {
            disk = DiskSpace(at: path)
        }
        let pages = 4_096 * ((try? connection.freePages) ?? 0)
        let unused = max(0, pages - promised)
        let spare = disk.free - disk.reserve - max(0, promised - pages)
        // The file never shrinks. Messages that fit into its free pages need the disk only until
        // the log is emptied, so they may borrow half of the reserve.
        let borrowed = unused > 0 ? min(unused, disk.free) - disk.reserve / 2 : .min
        return max(min(spare, (spare + unused) >> 1), borrowed)
    }

    /// The size of the write-ahead log in bytes.
    var logBytes: Int { Self.size(of: logPath) }

    private static func size(of path: String) -> Int {
        var status = stat()
        return stat(path, &status) == 0 ? Int(status.st_size) : 0
    }

    /// The files that lie at the paths of the database and its log now.
    var place: FilePlace { FilePlace(paths: [path, logPath]) }
}

/// Which files lie at some paths.
///
/// SQLite goes on to write to a file that was deleted or moved, and a restart would not find it.
struct FilePlace: Equatable {
    private struct File: Equatable {
        let device: UInt
        let number: UInt
    }

    /// `nil` where there is no file.
    private let files: [File?]

    init(paths: [String]) {
        files = paths.map { path in
            var status = stat()
            guard stat(path, &status) == 0 else { return nil }
            return File(device: UInt(status.st_dev), number: UInt(status.st_ino))
        }
    }
}

extension Connection {
    /// Returns a number of the table `number`; `nil` if the table has no such name.
    func number(_ name: String) throws(StorageFailure) -> UInt64? {
        try row("SELECT next FROM number WHERE name = ?", [.name(name)])?.number(0)
    }

    func setNumber(_ name: String, to number: UInt64) throws(StorageFailure) {
        try run(
            "INSERT OR REPLACE INTO number (name, next) VALUES (?, ?)",
            [.name(name), .number(number)]
        )
    }
}
