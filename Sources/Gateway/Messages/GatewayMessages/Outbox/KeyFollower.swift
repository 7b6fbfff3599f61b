// SPDX-License-Identifier: Apache-2.0

import Counting
import GatewayCluster
import Journal
import Memberlist
import Synchronization
import TextForms

/// Gives the durable messages that follow their key to the next owner, when one dies or leaves.
///
/// A message for a live member is never moved: it may be on its way, and would arrive twice.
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
    private let tasks = KeyedTasks()
    private let state = Mutex(State())

    init(
        _ journal: JournalStore,
        _ roster: Roster,
        _ receipts: DeliveryTracker,
        _ waits: OutboxWaits
    ) {
        self.journal = journal
        self.roster = roster
        self.receipts = receipts
        self.waits = waits
    }

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0) } }

    /// Notes messages that were stored; returns whether `check` must be called.
    func note(_ posts: [OutboxPost]) -> Bool {
        let names = Set(posts.lazy.filter { $0.following != nil }.flatMap(\.recipients))
        guard !names.isEmpty else { return false }
        state.withLock { $0.recipients.formUnion(names) }
        // The owner may have died between the choice and the commit.
        guard !names.allSatisfy(roster.isPresent) else { return false }
        state.withLock { $0.isDue = true }
        return true
    }

    /// Moves what waits for absent members, in a task, and calls `deliver` for each new recipient.
    func check(_ deliver: @escaping @Sendable (String) -> Void) {
        guard state.withLock({ $0.isDue || !$0.recipients.isEmpty }) else { return }
        tasks.wake("") { [self] _ in
            guard let snapshot = try? roster.complete(), beginRound(for: snapshot) else {
                return false
            }
            do throws(JournalError) {
                try await moveAll(by: snapshot, deliver)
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

    private func moveAll(
        by snapshot: MemberSnapshot,
        _ deliver: (String) -> Void
    ) async throws(JournalError) {
        var last: UInt64 = 0
        while case let page = try await journal.perform(
            .following(after: last, limit: Self.pageSize)
        ), let end = page.last {
            last = end.number
            let moves = moves(of: page, by: snapshot)
            let owners = Set(moves.map(\.recipient))
            state.withLock { $0.recipients.formUnion(owners.union(page.map(\.recipient))) }
            guard !moves.isEmpty else { continue }
            try await store(moves)
            for owner in owners { deliver(owner) }
        }
    }

    /// Finds the next owners; a message whose key has no owner stays where it is.
    private func moves(of page: [FollowingMessage], by snapshot: MemberSnapshot) -> [OutboxMove] {
        var known: (choice: MemberChoice, candidates: [Member])?
        return page.compactMap { message in
            // The snapshot may be older than the message, so the recipient is looked up afresh.
            guard !roster.isPresent(message.recipient),
                let choice = MemberChoice(stored: message.choice), let key = choice.key
            else { return nil }
            if known?.choice.service != choice.service || known?.choice.tags != choice.tags {
                known = (choice, (try? choice.candidates(in: snapshot, roster)) ?? [])
            }
            guard let owner = Ownership(of: key).owners(1, among: known?.candidates ?? []).first,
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
