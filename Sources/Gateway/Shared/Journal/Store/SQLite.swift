// SPDX-License-Identifier: Apache-2.0

import CSQLite
import Determinism
import Reactor
import Synchronization

/// A connection to SQLite, with the statements that were prepared on it, by their text.
///
/// The rest of the journal calls SQLite through this class alone. One thread uses it at a time.
package final class Connection {
    /// SQLite's statistics of its memory take a lock for each allocation, a tenth of its work.
    private static let setUp: Int32 = csqlite_stop_memory_statistics()

    /// `nil` after `close`.
    private var handle: OpaquePointer?
    private var statements: [StatementText: OpaquePointer] = [:]
    private var interruption: Interruption?

    /// Opens the database, which must exist.
    ///
    /// - `busyMilliseconds`: how long a statement waits for another program that locks the file.
    /// - `isURI`: whether `path` is a URI (sqlite.org/uri.html).
    init(
        path: String,
        busyMilliseconds: Int32,
        isReadOnly: Bool = false,
        isURI: Bool = false
    ) throws(StorageFailure) {
        _ = Self.setUp
        let mode: Int32 = isReadOnly ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE
        let flags: Int32 = mode | SQLITE_OPEN_NOMUTEX | (isURI ? SQLITE_OPEN_URI : 0)
        let code = sqlite3_open_v2(path, &handle, flags, nil)
        guard code == SQLITE_OK, let handle else {
            let words = handle.map { String(cString: sqlite3_errmsg($0)) } ?? "out of memory"
            let extended = handle.map { sqlite3_extended_errcode($0) } ?? code
            let errno = handle.map { sqlite3_system_errno($0) } ?? 0
            throw StorageFailure(code: extended, words: words, errno: errno)
        }
        sqlite3_extended_result_codes(handle, 1)
        sqlite3_busy_timeout(handle, busyMilliseconds)
        // Makes a misspelt column name an error instead of a text, and keeps statements from
        // writing to SQLite's own tables.
        _ = csqlite_configure(handle, SQLITE_DBCONFIG_DQS_DML, 0)
        _ = csqlite_configure(handle, SQLITE_DBCONFIG_DQS_DDL, 0)
        _ = csqlite_configure(handle, SQLITE_DBCONFIG_DEFENSIVE, 1)
    }

    deinit { close() }

    /// Closes the file; every later statement fails.
    func close() {
        for statement in statements.values { sqlite3_finalize(statement) }
        statements = [:]
        sqlite3_close_v2(handle)
        handle = nil
    }

    /// The number of rows that the last statement inserted, changed or deleted.
    var changes: Int { Int(sqlite3_changes64(handle)) }

    /// The same for all statements since the connection was opened.
    package var totalChanges: Int { Int(sqlite3_total_changes64(handle)) }

    /// The instructions of SQLite's virtual machine that all statements have taken: how much work
    /// they were, on any machine.
    var steps: Int {
        statements.values.reduce(0) { steps, statement in
            steps + Int(sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, 0))
        }
    }

    /// Lets `interruption` end statements while they run.
    func obey(_ interruption: Interruption) {
        self.interruption = interruption
        let context = Unmanaged.passUnretained(interruption).toOpaque()
        let isOver: @convention(c) (UnsafeMutableRawPointer?) -> Int32 = { context in
            guard let context else { return 0 }
            return Unmanaged<Interruption>.fromOpaque(context).takeUnretainedValue().isOver ? 1 : 0
        }
        sqlite3_progress_handler(handle, 1_000, isOver, context)
    }

    /// Runs a statement that returns no rows.
    package func run(_ sql: String, _ values: [StoredValue] = []) throws(StorageFailure) {
        try each(sql, values) { _ in true }
    }

    /// The same without an array for each value.
    package func run(_ sql: String, bind: (inout StatementParameters) -> Void)
        throws(StorageFailure)
    {
        let statement = try prepared(sql)
        let code = withUnsafeTemporaryAllocation(byteCount: 1_024, alignment: 1) { buffer in
            var parameters = StatementParameters(of: statement, buffer: buffer)
            bind(&parameters)
            return parameters.code == SQLITE_OK ? sqlite3_step(statement) : parameters.code
        }
        defer {
            _ = sqlite3_reset(statement)
            _ = sqlite3_clear_bindings(statement)
        }
        guard code == SQLITE_DONE else { throw failure(code) }
    }

    /// Inserts a row for each element; `bind` adds its values.
    func insert<Element>(
        _ elements: [Element],
        by insertion: Insertion,
        _ bind: (Element, inout StatementParameters) -> Void
    ) throws(StorageFailure) {
        guard !elements.isEmpty else { return }
        var rest = elements[...]
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: min(Insertion.bufferBytes, 256 * elements.count),
            alignment: 1
        )
        defer { buffer.deallocate() }
        while !rest.isEmpty {
            let rows = rest.count >= Insertion.rows ? Insertion.rows : 1
            let statement = try prepared(rows > 1 ? insertion.many : insertion.one)
            defer { _ = sqlite3_clear_bindings(statement) }
            while rest.count >= rows {
                defer { _ = sqlite3_reset(statement) }
                var parameters = StatementParameters(of: statement, buffer: buffer)
                for element in rest.prefix(rows) { bind(element, &parameters) }
                rest = rest.dropFirst(rows)
                try check(parameters.code)
                let code = sqlite3_step(statement)
                guard code == SQLITE_DONE else { throw failure(code) }
            }
        }
    }

    /// Runs several statements in one text.
    func runAll(_ sql: String) throws(StorageFailure) {
        try check(sqlite3_exec(handle, sql, nil, nil, nil))
    }

    /// Returns all rows of a query; use `each` where there may be many.
    func rows(_ sql: String, _ values: [StoredValue] = []) throws(StorageFailure) -> [StoredRow] {
        var rows: [StoredRow] = []
        try each(sql, values) { row in
            rows.append(row)
            return true
        }
        return rows
    }

    /// Returns the first row of a query, if there is one.
    package func row(_ sql: String, _ values: [StoredValue] = []) throws(StorageFailure)
        -> StoredRow?
    {
        var found: StoredRow?
        try each(sql, values) { row in
            found = row
            return false
        }
        return found
    }

    /// The pages that deleted data has left; the file never shrinks.
    package var freePages: Int {
        get throws(StorageFailure) { try row("PRAGMA freelist_count")?.count(0) ?? 0 }
    }

    /// Reads row after row until `body` returns false.
    ///
    /// `body` must not run the same statement.
    func each(
        _ sql: String,
        _ values: [StoredValue] = [],
        _ body: (StoredRow) throws(StorageFailure) -> Bool
    ) throws(StorageFailure) {
        try scan(sql, values) { row throws(StorageFailure) in try body(row.copy) }
    }

    /// The same without a copy of each row, for queries that return thousands.
    package func scan(
        _ sql: String,
        _ values: [StoredValue] = [],
        _ body: (CurrentRow) throws(StorageFailure) -> Bool
    ) throws(StorageFailure) {
        let statement = try prepared(sql)
        defer {
            // Returns the last step's error again, which has been thrown already.
            _ = sqlite3_reset(statement)
            _ = sqlite3_clear_bindings(statement)
        }
        for (index, value) in values.enumerated() {
            try check(bind(value, to: statement, at: Int32(index + 1)))
        }
        while true {
            let code = sqlite3_step(statement)
            if code == SQLITE_DONE { return }
            guard code == SQLITE_ROW else { throw failure(code) }
            guard try body(CurrentRow(statement)) else { return }
        }
    }

    func begin(writing: Bool) throws(StorageFailure) {
        try run(writing ? "BEGIN IMMEDIATE" : "BEGIN DEFERRED")
    }

    func commit() throws(StorageFailure) { try run("COMMIT") }

    /// Ends the transaction, if one is open, without its changes.
    func rollBack() {
        guard handle != nil, sqlite3_get_autocommit(handle) == 0 else { return }
        // Nothing was committed, so the changes are gone even if a failing disk refuses this.
        _ = try? run("ROLLBACK")
    }

    /// Moves the write-ahead log into the database and empties it; false if a reader prevents that.
    func emptyLog() throws(StorageFailure) -> Bool {
        let code = sqlite3_wal_checkpoint_v2(handle, nil, SQLITE_CHECKPOINT_TRUNCATE, nil, nil)
        if code & 0xff == SQLITE_BUSY { return false }
        try check(code)
        return true
    }

    // MARK: Statements

    private func prepared(_ sql: String) throws(StorageFailure) -> OpaquePointer {
        if let statement = statements[StatementText(sql: sql)] { return statement }
        guard handle != nil else { throw StorageFailure(code: SQLITE_MISUSE, words: "closed") }
        var statement: OpaquePointer?
        let flags = UInt32(SQLITE_PREPARE_PERSISTENT)
        try check(sqlite3_prepare_v3(handle, sql, -1, flags, &statement, nil))
        guard let statement else {
            throw StorageFailure(code: SQLITE_MISUSE, words: "no statement: \(sql)")
        }
        statements[StatementText(sql: sql)] = statement
        return statement
    }

    private func bind(
        _ value: StoredValue,
        to statement: OpaquePointer,
        at index: Int32
    ) -> Int32 {
        switch value {
        case .null: return sqlite3_bind_null(statement, index)
        case .integer(let number): return sqlite3_bind_int64(statement, index, number)
        case .bytes(let bytes):
            return bytes.withUnsafeBytes {
                csqlite_bind_blob(statement, index, $0.baseAddress, UInt64($0.count))
            }
        case .text(let text):
            return csqlite_bind_text(statement, index, text, UInt64(text.utf8.count))
        }
    }

    private func check(_ code: Int32) throws(StorageFailure) {
        guard code == SQLITE_OK else { throw failure(code) }
    }

    private func failure(_ code: Int32) -> StorageFailure {
        guard let handle else { return StorageFailure(code: code, words: "closed") }
        return StorageFailure(
            code: code,
            words: String(cString: sqlite3_errmsg(handle)),
            errno: sqlite3_system_errno(handle)
        )
    }
}

/// Ends a long statement of another thread, when it is asked to or at its deadline.
final class Interruption: Sendable {
    private let isRequested = Atomic(false)
    private let deadline: Instant

    init(deadline: Instant) { self.deadline = deadline }

    var isOver: Bool { isRequested.load(ordering: .relaxed) || MonotonicClock.now >= deadline }

    func request() { isRequested.store(true, ordering: .relaxed) }
}

extension StoredValue {
    init(_ statement: OpaquePointer, column: Int32) {
        switch sqlite3_column_type(statement, column) {
        case SQLITE_NULL: self = .null
        case SQLITE_INTEGER: self = .integer(sqlite3_column_int64(statement, column))
        case SQLITE_BLOB:
            let address = sqlite3_column_blob(statement, column)
            let count = Int(sqlite3_column_bytes(statement, column))
            self = .bytes(Array(UnsafeRawBufferPointer(start: address, count: count)))
        // Text, and floating-point numbers, which no table of the journal has.
        default:
            let address = sqlite3_column_text(statement, column)
            let count = Int(sqlite3_column_bytes(statement, column))
            let text = UnsafeBufferPointer(start: address, count: count)
            self = .text(String(decoding: text, as: UTF8.self))
        }
    }
}

/// One row of a query's result; columns are read by their index.
package struct StoredRow: Equatable {
    let values: [StoredValue]

    package func integer(_ column: Int) throws(StorageFailure) -> Int64 {
        guard case .integer(let number) = values[column] else { throw wrong(column) }
        return number
    }

    package func count(_ column: Int) throws(StorageFailure) -> Int { Int(try integer(column)) }

    func number(_ column: Int) throws(StorageFailure) -> UInt64 {
        UInt64(bitPattern: try integer(column))
    }

    package func bytes(_ column: Int) throws(StorageFailure) -> [UInt8] {
        guard case .bytes(let bytes) = values[column] else { throw wrong(column) }
        return bytes
    }

    func optionalBytes(_ column: Int) throws(StorageFailure) -> [UInt8]? {
        values[column] == .null ? nil : try bytes(column)
    }

    func name(_ column: Int) throws(StorageFailure) -> String {
        String(decoding: try bytes(column), as: UTF8.self)
    }

    func optionalName(_ column: Int) throws(StorageFailure) -> String? {
        values[column] == .null ? nil : try name(column)
    }

    func optionalInteger(_ column: Int) throws(StorageFailure) -> Int64? {
        values[column] == .null ? nil : try integer(column)
    }

    func optionalNumber(_ column: Int) throws(StorageFailure) -> UInt64? {
        values[column] == .null ? nil : try number(column)
    }

    func text(_ column: Int) throws(StorageFailure) -> String {
        guard case .text(let text) = values[column] else { throw wrong(column) }
        return text
    }

    private func wrong(_ column: Int) -> StorageFailure { .wrongKind(in: column) }
}

/// One value of a row, or of a statement's parameters.
///
/// Names are stored as bytes, because the name of a peer may contain any byte, NUL too.
package enum StoredValue: Equatable {
    case null
    case integer(Int64)
    case bytes([UInt8])
    /// Only PRAGMA statements return it.
    case text(String)

    package static func number(_ number: UInt64) -> StoredValue {
        .integer(Int64(bitPattern: number))
    }
    package static func number(_ number: UInt64?) -> StoredValue {
        number.map { .number($0) } ?? .null
    }

    package static func time(_ value: Int64?) -> StoredValue { value.map { .integer($0) } ?? .null }

    package static func count(_ number: Int) -> StoredValue { .integer(Int64(number)) }
    package static func name(_ name: String) -> StoredValue { .bytes(Array(name.utf8)) }
    package static func name(_ name: String?) -> StoredValue { name.map { .name($0) } ?? .null }
}

/// Hashed by its length, since hashing all of it takes as long as a short query.
private struct StatementText: Hashable {
    let sql: String

    func hash(into hasher: inout Hasher) { hasher.combine(sql.utf8.count) }
}
