// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import Journal
import Memberlist
import Reactor
import Synchronization
import TextForms

/// Gives the durable messages that follow their key to the next owner, when one cannot take them.
///
/// That is an owner that has died or left, or one that lives and confirms nothing, as when its disk
/// hangs. Any other keeps its messages: they may be on their way, and would arrive twice.
final class KeyFollower: Sendable {
    /// Bytes of the key, the service and the tags of a stored choice.
    static let choiceBytes: Int = 1_024
    /// Messages that are read from the journal, and moved, at once.
    private static let pageSize: Int = 1_000
    private static let retryPause: Duration = .seconds(1)

    private struct State: Sendable {
        /// The members for which such messages may wait.
        var recipients: Set<String> = []
        /// Whether the journal must be read, whatever the members do; true after the start.
        var isDue: Bool = true
        /// The version of the roster for which the journal was last read.
        var version: UInt64?
        var moved: UInt64 = 0
        var stalls = StalledOwners()
    }

    private static let metrics: [Metric<State>] = [
        .counter("outbox_moved", "Durable messages that followed their key to another owner.") {
            $0.moved
        }
    ]

    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    private let journal: JournalStore
    private let roster: Roster
    private let receipts: DeliveryTracker
    private let waits: OutboxWaits
    private let delivery: OutboxDriver
    private let tasks = KeyedTasks()
    private let watch = Alarm()
    private let state = Mutex(State())

    init(
        _ journal: JournalStore,
        _ roster: Roster,
        _ receipts: DeliveryTracker,
        _ waits: OutboxWaits,
        _ delivery: OutboxDriver
    ) {
        self.journal = journal
        self.roster = roster
        self.receipts = receipts
        self.waits = waits
        self.delivery = delivery
    }

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0) } }

    /// Notes messages that were stored.
    func note(_ posts: [OutboxPost]) {
        let names = Set(posts.lazy.filter { $0.following != nil }.flatMap(\.recipients))
        guard !names.isEmpty else { return }
        state.withLock { $0.recipients.formUnion(names) }
        watchOwners()
        // The owner may have died between the choice and the commit.
        guard !names.allSatisfy(roster.isPresent) else { return }
        state.withLock { $0.isDue = true }
        check()
    }

    private func watchOwners() {
        watch.set(to: MonotonicClock.now + StalledOwners.interval) { [weak self] in
            guard let self else { return }
            let isEmpty: Bool = journal.statistics.outboxMessages == 0
            let owners: Set<String> = isEmpty ? [] : state.withLock(\.recipients)
            let silent: Set<String> = owners.filter {
                self.delivery.reason(for: $0) == .notConfirmed
            }
            state.withLock { state in
                state.stalls.note(silent: silent, at: MonotonicClock.now)
                state.isDue = state.isDue || !state.stalls.present.isEmpty
            }
            check()
            if !owners.isEmpty { watchOwners() }
        }
    }

    /// Moves what waits for absent and stalled members, in a task.
    func check() {
        guard state.withLock({ $0.isDue || !$0.recipients.isEmpty }) else { return }
        tasks.wake("") { [self] _ in
            guard let snapshot = try? roster.complete(), beginRound(for: snapshot) else {
                return false
            }
            do throws(JournalError) {
                try await moveAll(by: snapshot)
            } catch {
                guard error.canGoOn else { return false }
                state.withLock { $0.isDue = true }
                try? await Task.sleep(for: Self.retryPause)
            }
            // A change during the round may have found no recipients, and woken no task.
            return true
        }
    }

    /// Returns whether the journal must be read; the round then finds the recipients again.
    private func beginRound(for snapshot: MemberSnapshot) -> Bool {
        state.withLock { state in
            let hasNews =
                state.version != snapshot.version
                && state.recipients.contains { snapshot.member(named: $0)?.isPresent != true }
            guard state.isDue || hasNews else { return false }
            state.recipients = []
            state.isDue = false
            state.version = snapshot.version
            return true
        }
    }

    private func moveAll(by snapshot: MemberSnapshot) async throws(JournalError) {
        var last: UInt64 = 0
        while case let page = try await journal.perform(
            .following(after: last, limit: Self.pageSize)
        ), let end = page.last {
            last = end.number
            let moves = moves(of: page, by: snapshot)
            let owners = Set(moves.map(\.recipient))
            state.withLock { $0.recipients.formUnion(owners.union(page.map(\.recipient))) }
            watchOwners()
            guard !moves.isEmpty else { continue }
            try await store(moves)
            for owner in owners { delivery.wake(owner) }
        }
    }

    /// Finds the next owners; a message whose key has no owner stays where it is.
    private func moves(of page: [FollowingMessage], by snapshot: MemberSnapshot) -> [OutboxMove] {
        var known: (choice: MemberChoice, candidates: [Member])?
        let stalls: StalledOwners = state.withLock(\.stalls)
        return page.compactMap { message in
            // The snapshot may be older than the message, so the recipient is looked up afresh.
            let isPresent: Bool = roster.isPresent(message.recipient)
            guard !isPresent || stalls.present.contains(message.recipient),
                let choice = MemberChoice(stored: message.choice), let key = choice.key
            else { return nil }
            if known?.choice.service != choice.service || known?.choice.tags != choice.tags {
                known = (choice, (try? choice.candidates(in: snapshot, roster)) ?? [])
            }
            var candidates: [Member] = known?.candidates ?? []
            if isPresent { candidates.removeAll { stalls.isRecent($0.name) } }
            guard let owner = Ownership(of: key).owners(1, among: candidates).first,
                owner.name != message.recipient
            else { return nil }
            return OutboxMove(message, to: owner.name)
        }
    }

    private func store(_ moves: [OutboxMove]) async throws(JournalError) {
        let result = await withCheckedContinuation { continuation in
            // Runs on the journal's thread, so that no delivery is reported before the move.
            journal.perform(.move(moves)) { [self] result in
                if case .success(let moved) = result {
                    for (move, number) in moved {
                        waits.renumber(move.message.number, to: number)
                        receipts.readdress(move.message.id, to: move.recipient)
                    }
                    state.withLock { $0.moved += UInt64(moved.count) }
                }
                continuation.resume(returning: result)
            }
        }
        _ = try result.get()
    }
}

/// The owners that live, and have confirmed nothing at several looks in a row.
struct StalledOwners: Sendable {
    /// The time between two looks.
    static let interval: Duration = .seconds(5)
    private static let looks: Int = 3
    /// For so long, one look is enough for a relapse, and no stalled owner passes messages to it.
    private static let memory: Duration = .seconds(600)

    private(set) var present: Set<String> = []
    private var silentLooks: [String: Int] = [:]
    private var lastStall: [String: Instant] = [:]

    func isRecent(_ name: String) -> Bool { lastStall[name] != nil }

    mutating func note(silent: Set<String>, at now: Instant) {
        lastStall = lastStall.filter { now - $1 < Self.memory }
        silentLooks = silent.reduce(into: [:]) { $0[$1] = silentLooks[$1, default: 0] + 1 }
        present = silent.filter { isRecent($0) || silentLooks[$0, default: 0] >= Self.looks }
        for name in present { lastStall[name] = now }
    }
}
