// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
package import GatewayAPI
package import GatewayRequests
import JSONText
package import Journal
import LinkDiagnosis
package import Memberlist
import Reactor
import Serf
import Synchronization
import Wire

/// Keeps the members that died or left, and what has happened to members.
///
/// The gossip thread writes and the HTTP threads read. The history is made before the node, so that
/// it misses no event.
package final class MemberHistory: Sendable {
    package let earlier: EarlierRuns

    private let clock: @Sendable () -> ClockReading
    private let store: HistoryStore?
    private let state: Mutex<HistoryState>
    /// Whether there are no former members, so that a snapshot is shown as it is.
    private let isEmpty: Atomic<Bool>
    /// The state's `changes`, to be read without its lock.
    private let changes = Atomic<UInt64>(0)
    private let expiry = Alarm()

    /// Makes an empty history, which ends with the process.
    package convenience init(
        retention: Retention = Retention(),
        clock: @escaping @Sendable () -> ClockReading = { .now }
    ) {
        self.init(.init(former: FormerMembers(retention: retention)), store: nil, clock)
    }

    /// Makes a history that goes on where the journal's ends; no other one may use that journal.
    package static func keeping(
        in journal: JournalStore,
        retention: Retention = Retention(),
        clock: @escaping @Sendable () -> ClockReading = { .now }
    ) async throws(JournalError) -> MemberHistory {
        let store = HistoryStore(journal)
        let past = try await store.load(retention: retention, at: clock())
        return MemberHistory(past, store: store, clock)
    }

    private init(
        _ past: HistoryStore.Past,
        store: HistoryStore?,
        _ clock: @escaping @Sendable () -> ClockReading
    ) {
        self.clock = clock
        self.store = store
        // Microseconds since 1970, as in the log of events: higher than those of an earlier run.
        let log = HistoryLog(past.entries, above: UInt64(max(1, clock().wall)) * 1_000)
        isEmpty = Atomic(past.former.entries.isEmpty)
        earlier = EarlierRuns(past, hasJournal: store != nil)
        state = Mutex(
            HistoryState(
                former: past.former,
                living: past.living,
                unheard: Set(earlier.living),
                log: log
            )
        )
    }

    /// Runs `whenChanged` after a change that the node does not publish; it must not block.
    ///
    /// `node` tells the members' last answers, and forgets those of Serf after the same times.
    package func connect(to node: (any ClusterNode)?, whenChanged: @escaping @Sendable () -> Void) {
        let retention = state.withLock { state in
            state.node = node
            state.whenChanged = whenChanged
            return state.former.retention
        }
        keep(retention)
    }

    // MARK: The gossip thread

    /// Notes an event of the node, on the gossip thread.
    package func hear(_ news: NodeEvent) {
        switch news {
        case .changed(let event, let isSelf):
            if !isSelf { noteLiving(event) }
            guard let type = HistoryType(event), !isSelf || type == .nameConflict else { return }
            hear(event, type)
            if case .joined(let member) = event { liftTombstone(of: member) }
        case .observed(let observation):
            state.withLock { state in
                let lastAnswer = state.lastAnswer(observation.name)
                state.troubles.add(observation, lastAnswer: lastAnswer)
            }
        case .serf(.report(.reaped(let member))): hide(member.name.text, isPruned: member.isPruned)
        case .received, .abandoned, .serf: break
        }
    }

    /// Adds an entry that changes no member; call this on the gossip thread.
    ///
    /// - `time`: when it has happened, in milliseconds since 1970, if that was earlier.
    package func append(
        _ type: HistoryType,
        of name: String,
        at time: Int64? = nil,
        _ body: (_ number: UInt64, _ at: String) -> HistoryEntryBody
    ) {
        let number: UInt64 = state.withLock { $0.log.next }
        let at: Int64 = min(time ?? now, now)
        var json = JSONWriter(capacity: 512)
        body(number, Timestamp.rfc3339(unixMilliseconds: at)).write(to: &json)
        let entry: HistoryEntry = .init(
            number: number,
            at: at,
            type: type,
            member: name,
            json: json.bytes
        )
        state.withLock { $0.log.append(entry) }
        store?.changed { [weak self] in self?.content }
    }

    private func noteLiving(_ event: MemberEvent) {
        guard let store else { return }
        let name = event.member.name
        state.withLock { state in
            state.unheard.remove(name)
            switch event {
            case .joined(let member), .updated(let member): state.living[name] = member
            case .died, .left: state.living[name] = nil
            case .suspected, .recovered, .conflict: break
            }
        }
        store.changed { [weak self] in self?.content }
    }

    /// The members from before the restart that the node has not heard of, as dead from now on.
    var unheardMembers: [Member] {
        let now = clock().wall
        return state.withLock { state in
            state.unheard.compactMap { state.living[$0]?.dead(since: now) }
        }
    }

    var hasUnheardMembers: Bool { state.withLock { !$0.unheard.isEmpty } }

    /// Lists the members from before the restart as dead if the node has not heard of them.
    ///
    /// Call this on the gossip thread.
    func declareUnheardMembersDead() -> [Member] {
        let now = clock().wall
        let dead = state.withLock { state in
            state.unheard.sorted().compactMap { state.living[$0] }.map { member in
                state.former.welcome(member.name, joinedAt: member.sinceUnixMilliseconds)
                return member.dead(since: now)
            }
        }
        for member in dead {
            noteLiving(.died(member))
            hear(.died(member), .memberDead, cause: .notReturned)
        }
        return dead
    }

    /// Lists members whose end only others have seen; call this on the gossip thread.
    ///
    /// `causes` are given if the members come from another node's roster, with their last tags.
    package func adopt(_ members: [Member], causes: [String: String]? = nil) {
        change { state, now in
            members.compactMap { member in
                let name = member.name
                let expected = state.unheard.contains(name) ? state.living[name] : nil
                let told = FormerMembers.Told(member, causes: causes)
                guard state.former.adopt(told, expected: expected, at: now) else { return nil }
                state.unheard.remove(name)
                state.living[name] = nil
                return name
            }
        }
        awaitExpiry()
    }

    /// Hides a member that its Serf cluster has forgotten.
    ///
    /// Only an operator's prune hides a crash, or a member that may be missed.
    package func hide(_ name: String, isPruned: Bool) {
        change { state, now in state.former.reap(name, isPruned: isPruned, at: now) ? [name] : [] }
    }

    /// Ends a member's tombstone, and restores it if the member does not answer.
    ///
    /// A node that was frozen wakes up with a table in which a forgotten member is still alive.
    private func liftTombstone(of member: Member) {
        let (lifted, node) = state.withLock { ($0.former.tombstones.remove(member.name), $0.node) }
        guard let lifted, lifted.reason == .forgotten, let node else { return }
        Task {
            guard await node.findsSilent(member) else { return }
            change { $0.former.discountJoin(of: member.name, lifted, at: $1) ? [member.name] : [] }
        }
    }

    private func hear(_ event: MemberEvent, _ type: HistoryType, cause: MemberCause? = nil) {
        let now = clock()
        let name = event.member.name
        let (observations, number) = state.withLock { state in
            let known = state.troubles.of(name, lastAnswer: state.lastAnswer(name))
            return (known, state.log.next)
        }
        let change = HistoryChange(event, type, at: now.wall, after: observations, cause: cause)
        // Writing the entry takes longest, so it happens without the lock.
        let entry = change.entry(number)
        state.withLock { state in
            state.log.append(entry)
            state.note(event, change.diagnosis?.cause, at: now)
            publish(state)
        }
        store?.changed { [weak self] in self?.content }
        awaitExpiry()
    }

    /// Removes the former members that are alive again, if the node's table has them by now.
    func removeMembers(returnedIn table: MemberSnapshot) {
        let hasChanged = state.withLock { state in
            guard state.former.removeReturned(in: table) else { return false }
            state.changes += 1
            publish(state)
            return true
        }
        if hasChanged { store?.changed { [weak self] in self?.content } }
    }

    /// Shows other threads what they read without the lock.
    private func publish(_ state: borrowing HistoryState) {
        changes.store(state.changes, ordering: .releasing)
        isEmpty.store(state.former.entries.isEmpty, ordering: .releasing)
    }

    // MARK: Any thread

    /// How often the former members have changed; removes those whose time is over.
    var changeCount: UInt64 {
        if hasFormerMembers { removeExpired() }
        return changes.load(ordering: .acquiring)
    }

    var hasFormerMembers: Bool { !isEmpty.load(ordering: .acquiring) }

    /// The members that died, left or were removed, by their names.
    package var formerMembers: [String: FormerMembers.Entry] {
        state.withLock { $0.former.entries }
    }

    /// The members that left before this node joined, and whose last tags it does not know.
    package var unlistedLeaves: [String] {
        state.withLock { $0.former.unlistedLeaves(at: clock().steady) }
    }

    /// Whether this node has seen the member die, so that its last tags may never have come.
    func hasDied(_ name: String) -> Bool {
        state.withLock { $0.former.causeOfDeath(of: name) != nil }
    }

    /// What this node has observed of each member since that member last answered directly, the
    /// oldest first; members without trouble are missing.
    package var troubles: [String: [MemberObservation]] {
        let (observations, lastAnswer) = state.withLock { state in
            (state.troubles.observations, state.lastAnswer)
        }
        let current = observations.map { ($0, MemberTroubles.current($1, lastAnswer($0))) }
        return Dictionary(uniqueKeysWithValues: current.filter { !$1.isEmpty })
    }

    /// The newest entries about a member, the newest first.
    package func latest(of name: String, limit: Int) -> [HistoryEntryBody] {
        newest(of: name, limit: limit).compactMap { entry in
            try? HistoryEntryBody(json: entry.json)
        }
    }

    /// The newest entries about a member without decoding their JSON, the newest first.
    func newest(of name: String, limit: Int) -> [HistoryEntry] {
        let filter = HistoryFilter(member: name, limit: limit)
        return filter.select(from: state.withLock { $0.log.entries }).reversed()
    }

    /// The newest entries about names that another node has claimed, the oldest first.
    package var conflicts: [HistoryEntry] { Array(state.withLock(\.log.conflicts)) }

    /// The time of day by which entries are dated, in milliseconds since 1970.
    var now: Int64 { clock().wall }

    /// The entries that `filter` lets through, and the number of the newest of all.
    package func page(_ filter: HistoryFilter) -> (entries: [HistoryEntry], last: UInt64) {
        let (entries, last) = state.withLock { ($0.log.entries, $0.log.last) }
        return (filter.select(from: entries), last)
    }

    /// Removes a former member, so that it is not shown any more.
    package func remove(_ name: String, from roster: MemberSnapshot) -> Removal {
        guard let member = roster.member(named: name) else {
            return state.withLock { $0.former.forget(unlisted: name) } ? .removed : .unknown
        }
        guard member.state == .dead || member.state == .left else { return .alive }
        change { state, now in
            state.former.forget(member, at: now)
            return [name]
        }
        return .removed
    }

    /// Takes the members that nothing misses; see `FormerMembers.release`.
    package func release(_ spare: Set<String>) {
        change { state, _ in state.former.release(spare) }
    }

    package var hasUnreplacedMembers: Bool { state.withLock { !$0.former.unreplaced.isEmpty } }

    /// A member that returns may ask before its return is noted here.
    func formerServices(of name: String) -> [String] {
        let now: Int64 = now
        return state.withLock { state in
            var lives: FormerLives = state.lives
            if let entry = state.former.entries[name] { lives.add(entry, returningAt: now) }
            return lives.services(of: name, at: now)
        }
    }

    var tombstones: Tombstones { state.withLock { $0.former.sharedTombstones } }

    /// Takes another node's tombstones, and returns the members that they have removed.
    func adopt(_ tombstones: Tombstones) -> [String] {
        defer { store?.changed { [weak self] in self?.content } }
        return change { $0.former.adopt(tombstones, at: $1) }
    }

    /// Applies other times of keeping.
    package func keep(_ retention: Retention) {
        let node = state.withLock { state in
            state.former.retention = retention
            return state.node
        }
        if let node, node.speaksSerf {
            Task {
                _ = await node.withSerf { serf, _ in
                    serf.settings.failedTimeout = retention.dead
                    serf.settings.leftTimeout = retention.left
                    return ((), [])
                }
            }
        }
        removeExpired()
        awaitExpiry()
    }

    private func removeExpired() { change { $0.former.removeExpired(at: $1.steady) } }

    /// Makes a change that the node does not publish; `body` returns the members that it concerns.
    @discardableResult
    private func change(_ body: (inout HistoryState, ClockReading) -> [String]) -> [String] {
        let now = clock()
        let names: [String] = state.withLock { state in
            let names: [String] = body(&state, now)
            guard !names.isEmpty else { return [] }
            for name in names { state.troubles.remove(name) }
            state.changes += 1
            publish(state)
            return names
        }
        guard !names.isEmpty else { return [] }
        state.withLock { $0.whenChanged }()
        store?.changed { [weak self] in self?.content }
        return names
    }

    /// Sets the alarm for the next member whose time is over.
    private func awaitExpiry() {
        guard let next = state.withLock({ $0.former.nextExpiry() }) else { return }
        let wait = Duration.milliseconds(max(0, next - clock().steady))
        expiry.set(to: MonotonicClock.now + wait) { [weak self] in
            self?.removeExpired()
            self?.awaitExpiry()
        }
    }

    // MARK: The journal

    /// What the journal should have.
    private var content: HistoryStore.Content {
        state.withLock {
            .init(
                former: $0.former.entries,
                tombstones: $0.former.tombstones,
                living: $0.living,
                log: $0.log.entries
            )
        }
    }

    /// Writes what the journal does not have yet; call this before the journal is closed.
    package func save() async { await store?.save(content) }
}
