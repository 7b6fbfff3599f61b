// SPDX-License-Identifier: Apache-2.0

import DequeModule
import GatewayAPI
import GatewayRequests
import Journal
import Memberlist
import Synchronization

/// Writes the history and the members of the roster to the journal, a second's changes at once.
///
/// So a thousand members that come and go cost one transaction a second.
final class HistoryStore: Sendable {
    /// The delay before a change is written; a crash loses no more than that.
    static let pause = Duration.seconds(1)
    /// After a failure, such as a full disk.
    static let pauseAfterFailure = Duration.seconds(10)

    /// What the journal should have.
    struct Content: Sendable {
        var former: [String: FormerMembers.Entry] = [:]
        var tombstones = Tombstones()
        var living: [String: Member] = [:]
        var log: Deque<HistoryEntry> = []
    }

    /// What an earlier run has written.
    struct Past: Sendable {
        var former: FormerMembers
        /// The other members that were alive or suspect.
        var living: [String: Member] = [:]
        var entries: [HistoryEntry] = []
        /// Whether `MemberMemory` has an address; it writes at once, and is older than the history.
        var hasAddresses: Bool = false
    }

    private struct Stored: Sendable {
        var former: [String: FormerMembers.Entry] = [:]
        var tombstones: [String: Tombstones.Tombstone] = [:]
        var living: [String: Member] = [:]
        /// The number of the newest entry.
        var last: UInt64 = 0
    }

    private let journal: JournalStore
    private let stored = Mutex(Stored())
    private let isPlanned = Atomic(false)

    init(_ journal: JournalStore) { self.journal = journal }

    /// Reads what an earlier run has written.
    func load(
        retention: Retention,
        at now: ClockReading
    ) async throws(JournalError) -> Past {
        var past = Past(former: FormerMembers(retention: retention))
        past.entries = try await journal.perform(.history()).compactMap(HistoryEntry.init)
        past.hasAddresses = try await !journal.perform(.members(limit: 1)).isEmpty
        for stored in try await journal.perform(.roster()) {
            if let reason = Tombstones.Reason(rawValue: stored.state) {
                let time: Int64 = stored.sinceUnixMilliseconds
                past.former.tombstones.add(.init(reason: reason, time: time), for: stored.name)
            }
            guard let member = Member(stored) else { continue }
            let cause: String? = member.isUnreplaced ? nil : stored.cause
            if member.isPresent {
                past.living[member.name] = member
            } else {
                past.former.insert(FormerMembers.Entry(member, cause: cause, at: now))
            }
        }
        let last = past.entries.last?.number ?? 0
        stored.withLock { [past] stored in
            stored = Stored(
                former: past.former.entries,
                tombstones: past.former.tombstones.byName,
                living: past.living,
                last: last
            )
        }
        _ = past.former.removeExpired(at: now.steady)
        return past
    }

    /// Writes in a moment what `content` returns then; the gossip thread may call this.
    func changed(after pause: Duration = pause, _ content: @escaping @Sendable () -> Content?) {
        guard !isPlanned.exchange(true, ordering: .relaxed) else { return }
        journal.after(pause) { [self] in
            isPlanned.store(false, ordering: .relaxed)
            guard let present = content() else { return }
            save(present) { [weak self] isSaved in
                if !isSaved { self?.changed(after: Self.pauseAfterFailure, content) }
            }
        }
    }

    func save(_ content: Content) async {
        await withCheckedContinuation { continuation in
            save(content) { _ in continuation.resume() }
        }
    }

    /// Writes the difference between `content` and what is stored.
    private func save(_ content: Content, _ completion: @escaping @Sendable (Bool) -> Void) {
        let stored = stored.withLock { $0 }
        let living = content.living
        let former = content.former.filter { $0.value.ending != .removed && living[$0.key] == nil }
        let tombstones = content.tombstones.byName.filter { name, _ in
            former[name] == nil && living[name] == nil
        }
        let changed =
            former.values.filter { stored.former[$0.member.name] !== $0 }
            .map { StoredMember($0.member, cause: $0.cause) }
            + living.values.filter { stored.living[$0.name] != $0 }.map { StoredMember($0) }
            + tombstones.filter { stored.tombstones[$0] != $1 }.map { StoredMember($1, for: $0) }
        let gone = Set(stored.former.keys).union(stored.living.keys).union(stored.tombstones.keys)
            .filter { name in
                former[name] == nil && living[name] == nil && tombstones[name] == nil
            }
        let entries = content.log.reversed().prefix { $0.number > stored.last }.reversed()
        guard !changed.isEmpty || !gone.isEmpty || !entries.isEmpty else { return completion(true) }
        let operation = JournalOperation.updateHistory(
            adding: entries.map(StoredHistoryEntry.init),
            keepingFrom: content.log.first?.number ?? 0,
            members: changed,
            gone: Array(gone)
        )
        journal.perform(operation) { [self] result in
            guard case .success = result else { return completion(false) }
            self.stored.withLock { stored in
                stored.former = former
                stored.tombstones = tombstones
                stored.living = living
                stored.last = max(stored.last, content.log.last?.number ?? 0)
            }
            completion(true)
        }
    }
}

extension HistoryEntry {
    /// `nil` for a type that this version does not know.
    fileprivate convenience init?(_ stored: StoredHistoryEntry) {
        guard let type = HistoryType(rawValue: stored.type) else { return nil }
        self.init(
            number: stored.number,
            at: stored.atUnixMilliseconds,
            type: type,
            member: stored.member,
            json: stored.json
        )
    }
}

extension StoredHistoryEntry {
    fileprivate init(_ entry: HistoryEntry) {
        self.init(
            number: entry.number,
            atUnixMilliseconds: entry.at,
            type: entry.type.rawValue,
            member: entry.member,
            json: entry.json
        )
    }
}

extension Member {
    /// `nil` for a state that this version does not know.
    fileprivate init?(_ stored: StoredMember) {
        guard let state = Member.State(rawValue: stored.state) else { return nil }
        self.init(
            name: stored.name,
            address: stored.address,
            state: state,
            incarnation: stored.incarnation,
            metadata: stored.metadata,
            protocolVersions: Member.Versions(stored.versions.prefix(3)),
            delegateVersions: Member.Versions(stored.versions.dropFirst(3)),
            sinceUnixMilliseconds: stored.sinceUnixMilliseconds
        )
        isUnreplaced = stored.cause == StoredMember.unreplaced
    }
}

extension StoredMember {
    /// Stands in the place of a cause, which a retired member does not have.
    fileprivate static let unreplaced: String = "unreplaced"

    /// Has the reason in the place of a state, which tells it from the row of a member.
    fileprivate init(_ tombstone: Tombstones.Tombstone, for name: String) {
        self.init(
            name: name,
            address: "",
            state: tombstone.reason.rawValue,
            sinceUnixMilliseconds: tombstone.time,
            incarnation: 0,
            metadata: [],
            versions: [],
            cause: nil
        )
    }

    fileprivate init(_ member: Member, cause: String? = nil) {
        self.init(
            name: member.name,
            address: member.address,
            state: member.state.rawValue,
            sinceUnixMilliseconds: member.sinceUnixMilliseconds,
            incarnation: member.incarnation,
            metadata: member.metadata,
            versions: member.protocolVersions.bytes + member.delegateVersions.bytes,
            cause: member.isUnreplaced ? Self.unreplaced : cause
        )
    }
}

extension Member.Versions {
    fileprivate var bytes: [UInt8] { [min, max, current] }

    fileprivate init(_ bytes: ArraySlice<UInt8>) {
        let bytes = Array(bytes)
        let isWhole = bytes.count == 3
        self.init(
            min: isWhole ? bytes[0] : 0,
            max: isWhole ? bytes[1] : 0,
            current: isWhole ? bytes[2] : 0
        )
    }
}
