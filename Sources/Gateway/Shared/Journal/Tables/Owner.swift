// SPDX-License-Identifier: Apache-2.0

import CLinux
import TextForms

/// The member that a journal belongs to, and whether the journal has come from elsewhere.
///
/// `pingctl leave` shows `holdings`, and the findings report a `Takeover`.
extension JournalOperation {
    /// Returns the messages that only this journal has.
    package static func holdings() -> Self where Answer == Holdings {
        .reading { journal throws(StorageFailure) in try journal.holdings() }
    }

    /// Returns the last takeover, for an hour and then while its durable messages are owed.
    package static func takeover() -> Self where Answer == Takeover? {
        .reading { journal throws(StorageFailure) in
            guard let takeover = try journal.lastTakeover() else { return nil }
            let isRecent = .milliseconds(journal.now - takeover.noticed) < Takeover.memory
            let oldest = try journal.oldest(.durable)?.first ?? .max
            return isRecent || oldest < takeover.inboxNext ? takeover : nil
        }
    }
}

/// Reads who a journal belongs to, before a start.
package enum JournalOwner {
    /// `nil` without a readable journal, and for a copy, whose member may still run elsewhere.
    ///
    /// This process must not have the journal open: closing a file drops all its locks.
    package static func name(in directory: String) -> String? {
        let path: String = JournalFile.path(in: directory)
        let created: Int64 = clinux_creation_nanoseconds(path)
        guard (try? JournalFile.exists(at: path)) == true,
            let reader = try? Connection(path: path, busyMilliseconds: 1_000, isReadOnly: true),
            let row = try? reader.row("SELECT member, file_created FROM owner"),
            created <= 0 || (try? row.optionalInteger(1)) ?? created == created
        else { return nil }
        return try? row.name(0)
    }

    /// The other members that the journal knows; none without a readable journal.
    ///
    /// As for `name(in:)`, this process must not have the journal open.
    package static func cluster(in directory: String) -> RememberedCluster {
        let path: String = JournalFile.path(in: directory)
        var cluster = RememberedCluster()
        guard (try? JournalFile.exists(at: path)) == true,
            let reader = try? Connection(path: path, busyMilliseconds: 1_000, isReadOnly: true)
        else { return cluster }
        // The first formats have only the table `member`, without states and metadata.
        try? reader.scan("SELECT name, seen FROM member") { row throws(StorageFailure) in
            cluster.members[try row.name(0)] = (try row.integer(1) < 0 ? "left" : "alive", [])
            return true
        }
        try? reader.scan("SELECT name, state, metadata FROM former_member") {
            row throws(StorageFailure) in
            cluster.members[try row.name(0)] = (try row.name(1), try row.bytes(2))
            return true
        }
        let join = try? reader.row("SELECT 1 FROM history WHERE type = 'member-join' LIMIT 1")
        cluster.hasHadMembers = !cluster.members.isEmpty || join != nil
        return cluster
    }
}

/// What a journal knows of the other members.
package struct RememberedCluster: Sendable {
    /// By name; `state` is that of `StoredMember`.
    package fileprivate(set) var members: [String: (state: String, metadata: [UInt8])] = [:]
    /// Also true if all of them have been forgotten.
    package fileprivate(set) var hasHadMembers: Bool = false
}

/// The messages of a journal that are not finished.
package struct Holdings: Equatable, Sendable {
    /// Messages that wait for a reader.
    package var inbox: Int
    package var deadLetters: Int
    package var outbox: Int
}

/// A start with a journal that is not the file which this member has written last.
package struct Takeover: Equatable, Sendable {
    fileprivate static let memory: Duration = .seconds(3_600)

    package enum Kind: String, Sendable {
        /// The journal was another member's: the node is a clone, or was renamed.
        case otherMember = "other-member"
        /// The journal is a file of `POST /backup`.
        case backup
        /// The files were copied, or moved to another disk.
        case copy
        /// The journal is new, and the directory has had another one.
        case deleted
    }

    package let kind: Kind
    /// The name of the journal's former member; `nil` in journals of releases that stored no name.
    package let member: String?
    /// The time of day of the journal's last change before, in milliseconds since 1970.
    package let written: Int64
    /// `Holdings.inbox` at the start; another copy of the journal may hand them out too.
    package let inbox: Int
    /// `Holdings.outbox` at the start.
    package let outbox: Int
    /// The journal's time of the start.
    fileprivate let noticed: Int64
    /// The messages below this number have come with the journal.
    fileprivate let inboxNext: UInt64
}

/// Who opens a journal, and which file it finds.
struct Opening {
    let member: String
    /// When the database's file was created, in nanoseconds; `nil` if its disk does not say.
    let fileCreated: Int64?
    var isBackup: Bool = false
    /// See `RunMark`.
    var markedRun: UInt64?

    /// Whether the directory has had a later state of the journal, whose next run is `run`.
    func isOutdated(at run: UInt64) -> Bool { run > 1 && markedRun ?? 0 >= run }

    /// Whether the journal, whose next run is `run`, has begun in the place of a deleted one.
    func followsDeletion(at run: UInt64) -> Bool { run == 1 && markedRun != nil }
}

extension JournalTransaction {
    /// Makes the journal that of the member which opens it, and returns a new takeover.
    ///
    /// - `written`: see `Takeover.written`.
    mutating func adopt(by opening: Opening, written: Int64) throws(StorageFailure) -> Takeover? {
        let row = try connection.row("SELECT member, file_created FROM owner")
        let former = try row?.name(0)
        let created = try row?.optionalInteger(1)
        try connection.run(
            "INSERT OR REPLACE INTO owner (id, member, file_created) VALUES (1, ?, ?)",
            [.name(opening.member), .time(opening.fileCreated)]
        )
        let isOtherFile = created != nil && opening.fileCreated ?? created != created
        let isCopy = isOtherFile || opening.isOutdated(at: run)
        var kind: Takeover.Kind? = opening.isBackup ? .backup : isCopy ? .copy : nil
        if kind == nil, opening.followsDeletion(at: run) { kind = .deleted }
        if let former, !former.hasSameBytes(as: opening.member) {
            let last = try lastTakeover()
            // A node that gets its former name back has mended its own renaming.
            if kind == nil, last?.kind == .otherMember, last?.member == opening.member {
                try connection.run("DELETE FROM takeover")
            } else {
                kind = .otherMember
            }
        }
        guard let kind else { return nil }
        let held = try holdings()
        try connection.run(
            "INSERT OR REPLACE INTO takeover (id, \(Self.columns)) VALUES (1, ?, ?, ?, ?, ?, ?, ?)",
            [
                .name(kind.rawValue), .name(former), .integer(written), .count(held.inbox),
                .count(held.outbox), .integer(now), .number(state.inboxNext),
            ]
        )
        return try lastTakeover()
    }

    private static let columns: String = "kind, member, written, inbox, outbox, noticed, inbox_next"

    fileprivate func lastTakeover() throws(StorageFailure) -> Takeover? {
        guard let row = try connection.row("SELECT \(Self.columns) FROM takeover") else {
            return nil
        }
        return Takeover(
            kind: Takeover.Kind(rawValue: try row.name(0)) ?? .copy,
            member: try row.optionalName(1),
            written: try row.integer(2),
            inbox: try row.count(3),
            outbox: try row.count(4),
            noticed: try row.integer(5),
            inboxNext: try row.number(6)
        )
    }

    fileprivate func holdings() throws(StorageFailure) -> Holdings {
        var leased = RangeSet<UInt64>()
        try connection.scan("SELECT first, sequence FROM lease ORDER BY first") {
            row throws(StorageFailure) in
            let first = try row.number(0)
            leased.insert(contentsOf: first..<max(first, try row.number(1) &+ 1))
            return true
        }
        // The backlog counts a segment whole, though a part of it may be finished.
        var inbox = 0
        try connection.scan(Segment.select) { row throws(StorageFailure) in
            let segment = try Segment(row)
            let ahead = state.consumers.lazy.filter { $0.wants(segment.topic) }
                .map { segment.count(from: $0.next) }.reduce(segment.unread, max)
            let passed = segment.first..<segment.last + 1 - UInt64(ahead)
            inbox += ahead + passed.count(where: leased.contains)
            return true
        }
        return Holdings(
            inbox: inbox,
            deadLetters: state.deadLetters.messages,
            outbox: state.outbox.messages
        )
    }
}
