// SPDX-License-Identifier: Apache-2.0

import BoundedCollections
import DequeModule
import GatewayAPI
import JSONText
import LinkDiagnosis
import Memberlist

/// What has happened to members, and what was changed at this node: the newest entries.
struct HistoryLog: Sendable {
    /// Entries kept; above it the oldest go.
    static let limit = 10_000
    /// Bytes of all entries; above it the oldest go.
    static let byteLimit = 16 << 20
    private static let conflictLimit = 100

    private var queue = BoundedQueue<HistoryEntry>(countLimit: limit, byteLimit: byteLimit)
    /// The number of the newest entry; `floor` if no entry was ever appended.
    private(set) var last: UInt64
    /// The number of the next entry.
    private(set) var next: UInt64
    /// The newest entries about claimed names, which each self-check reads.
    private(set) var conflicts: Deque<HistoryEntry> = []

    var entries: Deque<HistoryEntry> { queue.elements }

    /// Makes a log with these entries, whose next one gets a number above `floor`.
    init(_ entries: [HistoryEntry] = [], above floor: UInt64) {
        last = floor
        next = floor + 1
        for entry in entries { append(entry) }
        next = max(next, floor + 1)
    }

    mutating func append(_ entry: HistoryEntry) {
        queue.append(entry)
        last = entry.number
        next = entry.number + 1
        guard entry.type == .nameConflict else { return }
        conflicts.append(entry)
        if conflicts.count > Self.conflictLimit { conflicts.removeFirst() }
    }
}

/// One entry of the history; an object, so that a copy of the log costs little.
package final class HistoryEntry: Sendable, Sized {
    let number: UInt64
    /// Milliseconds since 1970-01-01T00:00:00Z.
    package let at: Int64
    let type: HistoryType
    package let member: String
    /// The address of the node that has claimed the member's name; the journal does not keep it.
    package let claimant: String?
    private let content: Content

    private enum Content: Sendable {
        /// The entry as a `HistoryEntryBody`.
        case json([UInt8])
        /// A change that nothing led to, like most joins; a third of the memory of its text.
        case plain(address: String, incarnation: UInt32)
    }

    init(
        number: UInt64,
        at: Int64,
        type: HistoryType,
        member: String,
        json: [UInt8],
        claimant: String? = nil
    ) {
        self.number = number
        self.at = at
        self.type = type
        self.member = member
        self.claimant = claimant
        content = .json(json)
    }

    /// Makes an entry for a member that has joined, left or contradicted a suspicion.
    init(number: UInt64, at: Int64, type: HistoryType, member: Member) {
        self.number = number
        self.at = at
        self.type = type
        self.member = member.name
        claimant = nil
        content = .plain(address: member.address, incarnation: member.incarnation)
    }

    /// The entry as a `HistoryEntryBody`.
    var json: [UInt8] {
        switch content {
        case .json(let bytes): return bytes
        case .plain(let address, let incarnation):
            let body = HistoryEntryBody(
                number: number,
                at: Timestamp.rfc3339(unixMilliseconds: at),
                type: type.rawValue,
                member: member,
                address: address,
                incarnation: incarnation,
                cause: nil,
                summary: type.summary(of: member, at: address),
                evidence: []
            )
            var json = JSONWriter(capacity: size)
            body.write(to: &json)
            return json.bytes
        }
    }

    /// About how many bytes its text has.
    package var size: Int {
        switch content {
        case .json(let bytes): bytes.count
        case .plain: 256 + 2 * member.utf8.count
        }
    }
}

/// What the history records; the first ones are called as in `GET /events`.
///
/// Changes of metadata are missing: some programs make one a second, which would leave no room for
/// anything else.
package enum HistoryType: String, CaseIterable, Sendable {
    case memberJoin = "member-join"
    case memberSuspect = "member-suspect"
    case memberAlive = "member-alive"
    case memberDead = "member-dead"
    case memberLeave = "member-leave"
    case nameConflict = "name-conflict"
    case findingBegin = "finding-begin"
    case findingEnd = "finding-end"

    // The changes at this node, which it alone records.
    case deploy
    case rollBack = "roll-back"
    case instanceEnd = "instance-end"
    case drain
    case resume
    case reload
    case reloadFailed = "reload-failed"
    case maintenance
    case certificate
    case keyRotation = "key-rotation"

    enum Subject {
        case member, finding, change
    }

    var subject: Subject {
        switch self {
        case .memberJoin, .memberSuspect, .memberAlive, .memberDead, .memberLeave, .nameConflict:
            .member
        case .findingBegin, .findingEnd: .finding
        default: .change
        }
    }

    init?(_ event: MemberEvent) {
        switch event {
        case .joined: self = .memberJoin
        case .suspected: self = .memberSuspect
        case .recovered: self = .memberAlive
        case .died: self = .memberDead
        case .left: self = .memberLeave
        case .conflict: self = .nameConflict
        case .updated: return nil
        }
    }

    /// What has happened, in a sentence, if nothing more is known.
    fileprivate func summary(of name: String, at address: String, reason: String = "") -> String {
        switch self {
        case .memberJoin: "\(name) has joined from \(address)."
        case .memberSuspect: "\(name) does not respond\(reason)."
        case .memberAlive: "\(name) is alive again: it refuted the suspicion."
        case .memberDead: "\(name) is dead\(reason)."
        case .memberLeave: "\(name) has left the cluster."
        case .nameConflict: "Another node, at \(address), claims the name \(name)."
        default: "\(name): \(rawValue)."
        }
    }
}

/// A change of a member with what led to it, before it has its number.
struct HistoryChange {
    let event: MemberEvent
    let type: HistoryType
    /// Milliseconds since 1970-01-01T00:00:00Z.
    let at: Int64
    /// What led to the change, the oldest first.
    let observations: [MemberObservation]
    /// Why the member is in trouble; `nil` if it is healthy or the cause is unknown.
    let diagnosis: Diagnosis?

    /// `cause` is that of a death which no observation explains.
    init(
        _ event: MemberEvent,
        _ type: HistoryType,
        at: Int64,
        after observations: [MemberObservation],
        cause: MemberCause? = nil
    ) {
        self.event = event
        self.type = type
        self.at = at
        self.observations = observations
        let name = event.member.name
        let address = event.member.address
        diagnosis =
            switch type {
            case .memberSuspect, .memberDead:
                Diagnosis(observations, of: name, at: address)
                    ?? cause.map { Diagnosis($0, of: name, at: address) }
            case .nameConflict: Diagnosis(.nameClaimed, of: name, at: address, observations)
            default: nil
            }
    }

    func entry(_ number: UInt64) -> HistoryEntry {
        let member = event.member
        guard !observations.isEmpty || diagnosis != nil || type == .nameConflict else {
            return HistoryEntry(number: number, at: at, type: type, member: member)
        }
        let body = HistoryEntryBody(
            number: number,
            at: Timestamp.rfc3339(unixMilliseconds: at),
            type: type.rawValue,
            member: member.name,
            address: member.address,
            incarnation: member.incarnation,
            cause: diagnosis?.cause.rawValue,
            summary: summary,
            evidence: observations.flatMap { EvidenceBody.describing($0) }
        )
        var json = JSONWriter(capacity: 256 + 192 * body.evidence.count)
        body.write(to: &json)
        return HistoryEntry(
            number: number,
            at: at,
            type: type,
            member: member.name,
            json: json.bytes,
            claimant: claimant
        )
    }

    private var claimant: String? {
        if case .conflict(_, let claimant) = event { claimant.address } else { nil }
    }

    private var summary: String {
        let address: String = claimant ?? event.member.address
        let reason = diagnosis.map { ": \($0.reason)" } ?? ""
        return type.summary(of: event.member.name, at: address, reason: reason)
    }
}

/// Which entries a reader wants.
package struct HistoryFilter: Equatable, Sendable {
    /// Bytes of the entries in one answer.
    static let answerBytes = 8 << 20

    var member: String?
    /// When empty, the changes of members, which is the documented default.
    package var types: Set<HistoryType> = []
    /// Only entries from this time on, in milliseconds since 1970.
    package var since: Int64?
    /// Only entries with a higher number.
    var after: UInt64?
    package var limit = 100

    package init(
        member: String? = nil,
        types: Set<HistoryType> = [],
        since: Int64? = nil,
        after: UInt64? = nil,
        limit: Int = 100
    ) {
        self.member = member
        self.types = types
        self.since = since
        self.after = after
        self.limit = limit
    }

    /// The entries that fit into one answer, the oldest first.
    ///
    /// With `after` or `since` a reader goes on from there; otherwise the newest entries are
    /// wanted.
    func select(from entries: Deque<HistoryEntry>) -> [HistoryEntry] {
        after == nil && since == nil
            ? first(of: entries.reversed()).reversed() : first(of: entries)
    }

    private func first(of entries: some Sequence<HistoryEntry>) -> [HistoryEntry] {
        var selected: [HistoryEntry] = []
        var room = Self.answerBytes
        for entry in entries where includes(entry) {
            room -= entry.size
            guard selected.count < limit, room >= 0 || selected.isEmpty else { break }
            selected.append(entry)
        }
        return selected
    }

    private func includes(_ entry: HistoryEntry) -> Bool {
        if let after, entry.number <= after { return false }
        if let since, entry.at < since { return false }
        if types.isEmpty ? entry.type.subject != .member : !types.contains(entry.type) {
            return false
        }
        guard let member else { return true }
        return entry.member.utf8.count == member.utf8.count
            && entry.member.utf8.elementsEqual(member.utf8)
    }
}
