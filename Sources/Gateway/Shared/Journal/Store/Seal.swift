// SPDX-License-Identifier: Apache-2.0

import Wire

/// Ties a stored checksum to the number of the message or job that it guards.
///
/// SQLite keeps the end of a long row in pages that it cannot check, and a checksum often lies in
/// the same page as its bytes. If that page reads as zeros, it says "no bytes, checksum 0", which
/// is the CRC-32 of nothing. If it reads as the page of a similar row, it has that row's bytes with
/// their right checksum. So the journal stores each checksum XOR a seal. A seal is never 0, and
/// follows from the row's key, which lies in a page that SQLite does check.
///
/// Rows of format 9 and earlier have no seal. They show that by 0 in the column `sealed`, or by
/// NULL in the column `checksum`. SQLite keeps 0, 1 and NULL in a row's header, beside the key
/// (sqlite.org/fileformat.html#record_format). So no damaged page turns a check off.
package enum Seal {
    /// Format 10.
    static let columns: String = """
        ALTER TABLE inbox ADD COLUMN sealed INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE dead_letter ADD COLUMN sealed INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE outbox ADD COLUMN sealed INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE job ADD COLUMN sealed INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE transient ADD COLUMN checksum INTEGER;
        ALTER TABLE idempotency ADD COLUMN checksum INTEGER;
        ALTER TABLE history ADD COLUMN checksum INTEGER;
        ALTER TABLE former_member ADD COLUMN checksum INTEGER;
        ALTER TABLE instance ADD COLUMN checksum INTEGER;
        """

    /// In a column `checksum` without a seal: the row is older than that column.
    package static let missingChecksum: Int64 = -1

    /// 2^64 divided by the golden ratio, which spreads neighbouring numbers far apart.
    private static let factor: UInt64 = 0x9E37_79B9_7F4A_7C15

    /// Whether a row's column `checksum` has one; `seal` is 0 for a row without a seal.
    package static func isChecksum(_ stored: Int64, seal: UInt32) -> Bool {
        seal != 0 || stored != missingChecksum
    }

    static func of(_ number: UInt64) -> UInt32 { UInt32((number &* factor) >> 32) | 1 }

    package static func of(job id: UInt128) -> UInt32 {
        of(UInt64(id >> 64) &* factor &+ UInt64(truncatingIfNeeded: id))
    }

    /// For the outbox, whose rows get another number with another recipient.
    static func of(message id: String) -> UInt32 {
        var id: String = id
        return id.withUTF8 { Checksum.of(UnsafeRawBufferPointer($0)) } | 1
    }
}

/// The checksum of a stored message: the CRC-32 of its payload, XOR that of its origin.
///
/// A batch has one origin, so that part is computed once for all its messages.
struct MessageChecksum {
    private let origin: UInt32

    init(topic: String?) { origin = topic.map { Checksum.of(Array($0.utf8)) } ?? 0 }

    init(originOf message: JournalMessage) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(64)
        withUnsafeBytes(of: message.receivedAtUnixMilliseconds.bigEndian) { bytes += $0 }
        bytes += (message.sender ?? "").utf8
        bytes += message.carrier.utf8
        bytes += (message.topic ?? "").utf8
        origin = Checksum.of(bytes)
    }

    /// - `seal`: 0 for a row without one.
    func of(_ payload: ArraySlice<UInt8>, seal: UInt32) -> UInt32 {
        payload.withUnsafeBytes(Checksum.of) ^ origin ^ seal
    }
}

extension JournalMessage {
    /// The column `checksum` of a row that has this message alone.
    func checksum(seal: UInt32) -> Int64 {
        Int64(MessageChecksum(originOf: self).of(content, seal: seal))
    }
}

extension [StoredValue] {
    /// These values of a row, which must include its key, and then their checksum.
    var sealed: [StoredValue] {
        let checksum: UInt32 = reduce(0) { sum, value in
            let part: UInt64 =
                switch value {
                case .null, .text: 0
                case .integer(let number): UInt64(bitPattern: number)
                case .bytes(let bytes): UInt64(bytes.count) << 32 | UInt64(Checksum.of(bytes))
                }
            return Seal.of(UInt64(sum) << 32 &+ part)
        }
        return self + [.integer(Int64(checksum))]
    }

    /// Whether values that end with their column `checksum` are as `sealed` has made them.
    var areIntact: Bool { last == .null || Array(dropLast()).sealed == self }
}

extension JournalTransaction {
    /// Returns the intact rows of a table with the column `checksum`, and notes the others.
    ///
    /// - `columns`: those that were sealed, in that order; the first names the row in the log.
    func intactRows(of table: String, columns: String, orderedBy order: String)
        throws(StorageFailure) -> [StoredRow]
    {
        try connection.rows("SELECT \(columns), checksum FROM \(table) ORDER BY \(order)").filter {
            if $0.values.areIntact { return true }
            let key: String = (try? $0.name(0)) ?? "\((try? $0.number(0)) ?? 0)"
            damage?.note(.row(table: table, key: key))
            return false
        }
    }
}
