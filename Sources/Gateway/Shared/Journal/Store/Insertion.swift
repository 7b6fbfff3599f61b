// SPDX-License-Identifier: Apache-2.0

import CSQLite

/// The statements that insert rows into one table, many at a time.
///
/// A statement for each row would open the table and its indexes anew each time.
struct Insertion {
    /// Rows of the statement `many`.
    static let rows: Int = 32
    /// Room for the small values of one statement; SQLite would allocate a copy of each.
    static let bufferBytes: Int = 8 << 10

    let one: String
    let many: String

    /// - `row`: the values of a row in parentheses, with a `?` for each parameter.
    init(into table: String, columns: String, row: String) {
        // OR FAIL spares SQLite a copy of the pages that it changes. After an error the writer
        // rolls the whole transaction back anyway.
        let head = "INSERT OR FAIL INTO \(table) (\(columns)) VALUES "
        one = head + row
        many = head + repeatElement(row, count: Self.rows).joined(separator: ", ")
    }
}

/// Binds the parameters of a statement in their order, without an array for each value.
package struct StatementParameters {
    private let statement: OpaquePointer
    private var index: Int32 = 0
    /// What is still free of the buffer for values.
    private var free: UnsafeMutableRawBufferPointer
    /// The result of the first binding that has failed.
    private(set) var code: Int32 = SQLITE_OK

    /// - `buffer`: must stay as it is until the statement has run.
    init(of statement: OpaquePointer, buffer: UnsafeMutableRawBufferPointer) {
        self.statement = statement
        free = buffer
    }

    package mutating func addNull() { bind { sqlite3_bind_null($0, $1) } }
    package mutating func add(integer: Int64) { bind { sqlite3_bind_int64($0, $1, integer) } }
    package mutating func add(number: UInt64) { add(integer: Int64(bitPattern: number)) }
    package mutating func add(count: Int) { add(integer: Int64(count)) }
    package mutating func add(bytes: [UInt8]) { bytes.withUnsafeBytes { add(blob: $0) } }

    package mutating func add(optional integer: Int64?) {
        if let integer { add(integer: integer) } else { addNull() }
    }

    package mutating func add(name: String?) {
        guard var name else { return addNull() }
        name.withUTF8 { add(blob: UnsafeRawBufferPointer($0)) }
    }

    package mutating func add(blob: UnsafeRawBufferPointer) {
        guard !blob.isEmpty, blob.count <= free.count, let copy = free.baseAddress else {
            return bind { csqlite_bind_blob($0, $1, blob.baseAddress, UInt64(blob.count)) }
        }
        free.copyMemory(from: blob)
        free = UnsafeMutableRawBufferPointer(rebasing: free[blob.count...])
        bind { csqlite_bind_lent_blob($0, $1, copy, Int32(blob.count)) }
    }

    private mutating func bind(_ value: (OpaquePointer, Int32) -> Int32) {
        index += 1
        if code == SQLITE_OK { code = value(statement, index) }
    }
}

extension [UInt64] {
    /// The same numbers in their order, with consecutive ones joined, for one statement each.
    ///
    /// No run crosses 2^63, where SQLite's signed integers begin again.
    package var runs: [ClosedRange<UInt64>] {
        var runs: [ClosedRange<UInt64>] = []
        for number in self {
            if let last = runs.last, last.upperBound < Int64.max, last.upperBound + 1 == number {
                runs[runs.count - 1] = last.lowerBound...number
            } else {
                runs.append(number...number)
            }
        }
        return runs
    }
}
