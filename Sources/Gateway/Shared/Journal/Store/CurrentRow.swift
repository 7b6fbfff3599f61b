// SPDX-License-Identifier: Apache-2.0

import CSQLite

/// The row at which a query stands; it is valid until the query goes on.
///
/// It reads like a `StoredRow`, but copies only the columns that are asked for.
package struct CurrentRow {
    private let statement: OpaquePointer

    init(_ statement: OpaquePointer) { self.statement = statement }

    var copy: StoredRow {
        let columns = 0..<sqlite3_column_count(statement)
        return StoredRow(values: columns.map { StoredValue(statement, column: $0) })
    }

    package func integer(_ column: Int) throws(StorageFailure) -> Int64 {
        guard kind(column) == SQLITE_INTEGER else { throw .wrongKind(in: column) }
        return sqlite3_column_int64(statement, Int32(column))
    }

    package func count(_ column: Int) throws(StorageFailure) -> Int { Int(try integer(column)) }

    package func number(_ column: Int) throws(StorageFailure) -> UInt64 {
        UInt64(bitPattern: try integer(column))
    }

    package func bytes(_ column: Int) throws(StorageFailure) -> [UInt8] { Array(try blob(column)) }

    package func name(_ column: Int) throws(StorageFailure) -> String {
        String(decoding: try blob(column), as: UTF8.self)
    }

    package func optionalName(_ column: Int) throws(StorageFailure) -> String? {
        kind(column) == SQLITE_NULL ? nil : try name(column)
    }

    private func kind(_ column: Int) -> Int32 { sqlite3_column_type(statement, Int32(column)) }

    /// The bytes are valid as long as the row.
    package func blob(_ column: Int) throws(StorageFailure) -> UnsafeBufferPointer<UInt8> {
        guard kind(column) == SQLITE_BLOB else { throw .wrongKind(in: column) }
        let address = sqlite3_column_blob(statement, Int32(column))
        let count = Int(sqlite3_column_bytes(statement, Int32(column)))
        return UnsafeBufferPointer(
            start: address?.assumingMemoryBound(to: UInt8.self),
            count: count
        )
    }
}
