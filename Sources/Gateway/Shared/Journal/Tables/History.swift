// SPDX-License-Identifier: Apache-2.0

/// What has happened to members, and the roster.
///
/// `GatewayCluster/History/HistoryStore` writes them, and reads them at the start. The table
/// `former_member` has the living members too; version 0.2.0 skips their rows.
extension JournalOperation {
    /// Stores what has happened to members: new entries, and the members that have changed.
    ///
    /// The caller limits both, and says what is too much.
    ///
    /// - `first`: the number of the oldest entry to keep.
    /// - `gone`: names of members that the roster has no more.
    package static func updateHistory(
        adding entries: [StoredHistoryEntry],
        keepingFrom first: UInt64,
        members: [StoredMember],
        gone: [String]
    ) -> Self where Answer == Void {
        let bytes =
            entries.reduce(0) { $0 + $1.json.count + $1.member.utf8.count + 64 }
            + members.reduce(0) { $0 + $1.metadata.count + 2 * $1.name.utf8.count + 128 }
            + gone.reduce(0) { $0 + $1.utf8.count }
        return .writing(bytes: bytes) { journal throws(StorageFailure) in
            let connection = journal.connection
            try connection.run("DELETE FROM history WHERE number < ?", [.number(first)])
            for entry in entries { try entry.save(connection) }
            for name in gone {
                try connection.run("DELETE FROM former_member WHERE name = ?", [.name(name)])
            }
            for member in members { try member.save(connection) }
        }
    }

    /// Returns the entries of the history, the oldest first.
    package static func history() -> Self where Answer == [StoredHistoryEntry] {
        .reading { journal throws(StorageFailure) in
            let columns: String = StoredHistoryEntry.columns
            return try journal.intactRows(of: "history", columns: columns, orderedBy: "number").map
            {
                row throws(StorageFailure) in
                StoredHistoryEntry(
                    number: try row.number(0),
                    atUnixMilliseconds: try row.integer(1),
                    type: try row.name(2),
                    member: try row.name(3),
                    json: try row.bytes(4)
                )
            }
        }
    }

    /// Returns the members, in the order in which they got their states.
    package static func roster() -> Self where Answer == [StoredMember] {
        .reading { journal throws(StorageFailure) in
            try journal.intactRows(
                of: "former_member",
                columns: StoredMember.columns,
                orderedBy: "since, name"
            ).map { row throws(StorageFailure) in
                StoredMember(
                    name: try row.name(0),
                    address: try row.name(1),
                    state: try row.name(2),
                    sinceUnixMilliseconds: try row.integer(3),
                    incarnation: UInt32(clamping: try row.integer(4)),
                    metadata: try row.bytes(5),
                    versions: try row.bytes(6),
                    cause: try row.optionalName(7)
                )
            }
        }
    }
}

/// Something that has happened to a member.
package struct StoredHistoryEntry: Equatable, Sendable {
    fileprivate static let columns: String = "number, at, type, member, entry"

    /// Grows from entry to entry.
    package var number: UInt64
    /// Milliseconds since 1970-01-01T00:00:00Z.
    package var atUnixMilliseconds: Int64
    /// What has happened, such as `member-dead`.
    package var type: String
    /// The member's name.
    package var member: String
    /// The whole entry, as the API shows it.
    package var json: [UInt8]

    package init(
        number: UInt64,
        atUnixMilliseconds: Int64,
        type: String,
        member: String,
        json: [UInt8]
    ) {
        self.number = number
        self.atUnixMilliseconds = atUnixMilliseconds
        self.type = type
        self.member = member
        self.json = json
    }

    fileprivate func save(_ connection: Connection) throws(StorageFailure) {
        try connection.run(
            "INSERT OR REPLACE INTO history (\(Self.columns), checksum) VALUES (?, ?, ?, ?, ?, ?)",
            [
                .number(number), .integer(atUnixMilliseconds), .name(type), .name(member),
                .bytes(json),
            ].sealed
        )
    }
}

/// A member as the node last knew it.
package struct StoredMember: Equatable, Sendable {
    fileprivate static let columns: String =
        "name, address, state, since, incarnation, metadata, versions, cause"

    package var name: String
    /// Host and port of its gossip address.
    package var address: String
    /// `alive`, `dead` or `left`.
    package var state: String
    /// When the member got its state, in milliseconds since 1970-01-01T00:00:00Z.
    package var sinceUnixMilliseconds: Int64
    package var incarnation: UInt32
    package var metadata: [UInt8]
    /// Least, greatest and present version of the gossip protocol, then of the application's.
    package var versions: [UInt8]
    /// Why the member died, as a code, if that is known.
    package var cause: String?

    package init(
        name: String,
        address: String,
        state: String,
        sinceUnixMilliseconds: Int64,
        incarnation: UInt32,
        metadata: [UInt8],
        versions: [UInt8],
        cause: String?
    ) {
        self.name = name
        self.address = address
        self.state = state
        self.sinceUnixMilliseconds = sinceUnixMilliseconds
        self.incarnation = incarnation
        self.metadata = metadata
        self.versions = versions
        self.cause = cause
    }

    fileprivate func save(_ connection: Connection) throws(StorageFailure) {
        try connection.run(
            """
            INSERT OR REPLACE INTO former_member (\(Self.columns), checksum)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)
            """,
            [
                .name(name), .name(address), .name(state), .integer(sinceUnixMilliseconds),
                .integer(Int64(incarnation)), .bytes(metadata), .bytes(versions), .name(cause),
            ].sealed
        )
    }
}
