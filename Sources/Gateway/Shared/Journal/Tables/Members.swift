// SPDX-License-Identifier: Apache-2.0

/// The addresses of members, so that a restarted node can join them.
///
/// `GatewayCluster/Members/MemberMemory` performs these operations.
extension JournalOperation {
    /// Stores the members that are alive now, and those that have left the cluster.
    package static func updateMembers(seen: [KnownMember], left: [String] = []) -> Self
    where Answer == Void {
        let bytes =
            seen.reduce(0) { $0 + $1.name.utf8.count + $1.address.utf8.count }
            + left.reduce(0) { $0 + $1.utf8.count }
        return .writing(bytes: bytes) { journal throws(StorageFailure) in
            for member in seen { try journal.storeMember(member) }
            for name in left {
                try journal.connection.run(
                    "UPDATE member SET seen = ? WHERE name = ? AND seen >= 0",
                    [.integer(journal.now - JournalTransaction.whenLeft), .name(name)]
                )
            }
            try journal.trimMembers()
        }
    }

    /// Returns the members that were seen last and have not left, the latest first.
    package static func members(limit: Int) -> Self where Answer == [KnownMember] {
        .reading { journal throws(StorageFailure) in
            var members: [KnownMember] = []
            let rows = try journal.connection.rows(
                """
                SELECT name, address FROM member WHERE seen >= 0
                ORDER BY seen DESC, name LIMIT ?
                """,
                [.count(max(0, limit))]
            )
            for row in rows {
                members.append(KnownMember(name: try row.name(0), address: try row.name(1)))
            }
            return members
        }
    }

    /// Returns the first `limit` names that no member has had, or whose member left too long ago.
    package static func unknownMembers(of names: [String], limit: Int = 100) -> Self
    where Answer == [String] {
        .reading { journal throws(StorageFailure) in
            var unknown: [String] = []
            for name in names where unknown.count < limit {
                let row = try journal.connection.row(
                    "SELECT seen FROM member WHERE name = ? AND (seen >= 0 OR seen > ?)",
                    [.name(name), .integer(journal.oldestLeft)]
                )
                if row == nil { unknown.append(name) }
            }
            return unknown
        }
    }
}

extension JournalTransaction {
    /// Taken from the time in `seen` when a member leaves, which makes it negative.
    ///
    /// So members that have left are known for a day, are never dialled, and are the first to go.
    fileprivate static let whenLeft: Int64 = 1 << 52
    private static let dayMilliseconds: Int64 = 24 * 60 * 60 * 1_000

    /// Members that left at this `seen` or before are forgotten.
    fileprivate var oldestLeft: Int64 { now - Self.whenLeft - Self.dayMilliseconds }

    fileprivate mutating func storeMember(_ member: KnownMember) throws(StorageFailure) {
        try connection.run(
            "UPDATE member SET address = ?, seen = ? WHERE name = ?",
            [.name(member.address), .integer(now), .name(member.name)]
        )
        guard connection.changes == 0 else { return }
        try connection.run(
            "INSERT INTO member (name, address, seen) VALUES (?, ?, ?)",
            [.name(member.name), .name(member.address), .integer(now)]
        )
        state.members += 1
    }

    fileprivate mutating func trimMembers() throws(StorageFailure) {
        try connection.run("DELETE FROM member WHERE seen <= ?", [.integer(oldestLeft)])
        state.members -= connection.changes
        guard state.members > limits.members else { return }
        try connection.run(
            """
            DELETE FROM member WHERE name IN
            (SELECT name FROM member ORDER BY seen, name LIMIT ?)
            """,
            [.count(state.members - limits.members)]
        )
        state.members -= connection.changes
    }
}

/// A member of the cluster as it was last seen.
package struct KnownMember: Equatable, Sendable {
    package var name: String
    /// Host and port of its gossip address.
    package var address: String

    package init(name: String, address: String) {
        self.name = name
        self.address = address
    }
}
