// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import Reactor

/// The open database of a journal, and the lock on its directory.
struct JournalFile: ~Copyable {
    /// The path of the database; the write-ahead log and its index lie beside it.
    let path: String
    let connection: Connection
    private let lock: DirectoryLock
    private let limits: JournalLimits

    /// Opens the database in a directory; creates both if they do not exist.
    init(directory: String, limits: JournalLimits) throws(JournalError) {
        let lock = try DirectoryLock(directory: directory)
        BackupFile.removeLeftover(in: directory)
        let path = directory + "/journal.sqlite"
        try Self.create(path)
        lock.synchronize()
        let wait = limits.lockWait / .milliseconds(1)
        do throws(StorageFailure) {
            connection = try Connection(path: path, busyMilliseconds: Int32(clamping: Int(wait)))
        } catch {
            throw error.error(file: path, limit: nil)
        }
        self.limits = limits
        self.path = path
        self.lock = lock
    }

    /// Creates the file with mode 0600; SQLite gives the files beside it the same mode.
    private static func create(_ path: String) throws(JournalError) {
        let number = Glibc.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw error(creating: path, .last) }
        _ = Glibc.close(number)
    }

    static func error(creating path: String, _ error: Errno) -> JournalError {
        switch error.code {
        case ENOSPC, EDQUOT: .diskFull(file: path)
        case EROFS: .readOnly(file: path)
        default: .cannotOpen(file: path, "\(error)")
        }
    }

    /// What an opening has found.
    struct Start {
        let state: JournalState
        /// The number of this opening.
        let run: UInt64
        let takeover: Takeover?
    }

    /// Checks the file, brings its tables up to date, and reads the journal's state.
    ///
    /// - `fresh`: the state of a new journal; its identity is random.
    func prepare(
        for member: String,
        fresh: JournalState,
        at now: ClockReading
    ) throws(JournalError) -> Start {
        let found = try access { connection throws(StorageFailure) in
            try Self.version(connection)
        }
        guard let version = found else { throw .foreign(file: path) }
        guard version <= Schema.version else {
            throw .newer(file: path, version: version, known: Schema.version)
        }
        let limits = limits
        let created = clinux_creation_nanoseconds(path)
        return try access { connection throws(StorageFailure) in
            // A backup is written without a write-ahead log, and a journal always has one.
            let mode = try connection.row("PRAGMA journal_mode")?.text(0)
            let opening = Opening(
                member: member,
                fileCreated: created > 0 ? created : nil,
                isBackup: version > 0 && mode != "wal"
            )
            try Self.configure(connection, limits)
            // The log comes second: after a crash in between, the copy is still known as one.
            let start = try Self.begin(
                connection,
                from: version,
                fresh: fresh,
                opening,
                at: now,
                limits
            )
            try Self.makeLog(connection)
            return start
        }
    }

    /// Returns the version of the tables, 0 if there are none; `nil` for another program's
    /// database.
    private static func version(_ connection: Connection) throws(StorageFailure) -> Int? {
        let id = try connection.row("PRAGMA application_id")?.integer(0)
        let tables = try connection.row("SELECT count(*) FROM sqlite_schema")?.count(0) ?? 0
        guard id == Schema.applicationID || id == 0 && tables == 0 else { return nil }
        return try connection.row("PRAGMA user_version")?.count(0) ?? 0
    }

    private static func begin(
        _ connection: Connection,
        from version: Int,
        fresh: JournalState,
        _ opening: Opening,
        at now: ClockReading,
        _ limits: JournalLimits
    ) throws(StorageFailure) -> Start {
        try connection.begin(writing: true)
        try Schema.migrate(connection, from: version, fresh: fresh)
        var state = try JournalState(connection)
        let closed = state.clock
        try open(&state.clock, connection, at: now)
        let run = try connection.number("run") ?? 1
        try connection.setNumber("run", to: run + 1)
        var journal = JournalTransaction(
            connection: connection,
            limits: limits,
            run: run,
            state: state
        )
        let takeover = try journal.adopt(by: opening, written: closed.wall)
        if opening.isBackup { try journal.continueCopy(at: fresh.inboxNext) }
        try journal.excuseReaders(for: journal.now - closed.time)
        try journal.renewIdentity(from: state.outboxNext, random: fresh.identity)
        try journal.state.save(connection)
        try connection.commit()
        return Start(state: journal.state, run: run, takeover: takeover)
    }

    /// Counts how long the journal was closed, and stores what the next opening needs for that.
    private static func open(
        _ clock: inout JournalClock,
        _ connection: Connection,
        at now: ClockReading
    ) throws(StorageFailure) {
        let name = "boot \(now.boot)"
        let offset = now.boot == 0 ? nil : try connection.number(name)
        clock.open(at: now, offset: offset.map { Int64(bitPattern: $0) })
        try connection.run(
            "DELETE FROM number WHERE name >= ? AND name < ?",
            [.name("boot "), .name("boot~")]
        )
        guard now.boot != 0 else { return }
        try connection.setNumber(name, to: UInt64(bitPattern: clock.offset))
    }

    private static func makeLog(_ connection: Connection) throws(StorageFailure) {
        let mode = try connection.row("PRAGMA journal_mode = WAL")?.text(0)
        guard mode == "wal" else {
            throw StorageFailure(code: 14, words: "there can be no write-ahead log here")
        }
        // SQLite creates the log when it reads the database for the first time.
        _ = try connection.row("SELECT count(*) FROM sqlite_schema")
    }

    /// Sets the options of this connection, and looks for damage.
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
        try check(connection)
    }

    /// Pages of a database that is checked whole at the start.
    private static let checkedPages: Int = 64 << 10

    /// Checks the structure of the pages, not the content of rows.
    ///
    /// In a large file it leaves out the messages, or a backlog would delay the start by as long as
    /// the disk takes to read it. Damage there is found when the page is read.
    private static func check(_ connection: Connection) throws(StorageFailure) {
        var subjects = ["1"]
        if try connection.row("PRAGMA page_count")?.count(0) ?? 0 > checkedPages {
            subjects = ["state", "stream", "consumer", "lease", "member", "number"]
        }
        for subject in subjects {
            let result = try connection.row("PRAGMA quick_check(\(subject))")?.text(0) ?? "ok"
            guard result == "ok" else { throw .malformed(result) }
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
        guard let pages = number("page_count"), let free = number("freelist_count"),
            let limit = number("max_page_count")
        else { return false }
        // The transaction that did not fit has freed its pages again.
        return pages - free + limits.batchBytes / 4_096 >= limit
    }

    /// Returns how many bytes of messages the disk takes; negative once its reserve is touched.
    ///
    /// If they are fewer than `bytes`, it first empties the log, whose pages would not fit into the
    /// database later.
    func makeRoom(for bytes: Int, isCopying: Bool) -> Int {
        var disk = DiskSpace(at: path)
        // A message is written twice: to the log, and then to the database.
        let ample = (disk.free - logBytes - disk.reserve) >> 1
        if ample >= bytes { return ample }
        if logBytes > 0, !isCopying, (try? connection.emptyLog()) == true {
            disk = DiskSpace(at: path)
        }
        let unused = 4_096 * ((try? connection.row("PRAGMA freelist_count")?.count(0)) ?? 0)
        let spare = disk.free - disk.reserve
        // The file never shrinks. Messages that fit into its free pages need the disk only until
        // the log is emptied, so they may borrow half of the reserve.
        return max(min(spare, (spare + unused) >> 1), min(unused, disk.free) - disk.reserve / 2)
    }

    /// The size of the write-ahead log in bytes.
    var logBytes: Int { Self.size(of: path + "-wal") }

    /// The size of the database, with its free pages.
    var bytes: Int { Self.size(of: path) }

    private static func size(of path: String) -> Int {
        var status = stat()
        return stat(path, &status) == 0 ? Int(status.st_size) : 0
    }

    /// The files that lie at the paths of the database and its log now.
    var place: FilePlace { FilePlace(paths: [path, path + "-wal"]) }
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

/// The directory of a journal, locked for this process.
///
/// The lock is the kernel's (flock(2)), on a file of its own: it ends with the process, however
/// that ends, and does not interfere with SQLite's locks.
struct DirectoryLock: ~Copyable, Sendable {
    let path: String
    private let file: Descriptor

    /// Creates the directory with mode 0700 if it does not exist; its parent must exist.
    init(directory path: String) throws(JournalError) {
        let file = try Self.lock(path)
        self.path = path
        self.file = file
    }

    private static func lock(_ path: String) throws(JournalError) -> Descriptor {
        if mkdir(path, 0o700) != 0, errno != EEXIST { throw .directory(path, .last) }
        let number = open(path + "/journal.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw .directory(path, .last) }
        let file = Descriptor(adopting: number)
        while flock(number, LOCK_EX | LOCK_NB) != 0 {
            switch errno {
            case EINTR: continue
            case EWOULDBLOCK: throw .inUse(directory: path, process: holder(number))
            default: throw .directory(path, .last)
            }
        }
        // Lets a second process name this one in its error; a full disk may prevent that.
        let words = Array("\(getpid())\n".utf8)
        if ftruncate(number, 0) == 0 { _ = pwrite(number, words, words.count, 0) }
        return file
    }

    private static func holder(_ number: Int32) -> Int32? {
        var bytes = [UInt8](repeating: 0, count: 16)
        let count = pread(number, &bytes, bytes.count, 0)
        guard count > 0 else { return nil }
        return Int32(String(decoding: bytes.prefix(count).prefix { $0 != 0x0a }, as: UTF8.self))
    }

    /// Unlocks the directory even if a child process has inherited the descriptor.
    deinit { flock(file.number, LOCK_UN) }

    /// Writes the names of new files, and of the directory itself, to the disk, so that a power cut
    /// cannot lose one.
    func synchronize() {
        for directory in [path, path + "/.."] {
            let number = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard number >= 0 else { continue }
            fsync(number)
            _ = close(number)
        }
    }
}
