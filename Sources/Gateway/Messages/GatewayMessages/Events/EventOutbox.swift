// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTPServer
import Journal
import Memberlist
import Reactor
import Serf
import Synchronization

/// Brings this node's user events to the members that have lanes, each once and in order.
///
/// Only clusters without Serf need it. A task for each member sends what the member lacks. Members
/// that died or left get their events when they are back. The events end with the process, so the
/// journal notes that some may be lost, and the next run tells the members.
final class EventOutbox: Sendable {
    private static let callTimeout = Duration.seconds(10)
    private static let backoff = Backoff(.milliseconds(500), atMost: .seconds(10))

    private struct State: Sendable {
        var queue = EventQueue(identity: UInt64.random(in: .min ... .max))
        /// An outbox of an earlier run whose loss the members have yet to be told.
        var unfinished: UInt64?
        /// Whether the journal names this outbox, or there is no journal.
        var isMarked: Bool
        var hasEnded = false
        /// The task in `waitUntilSent`.
        var waiter: Waiter<Void>?

        mutating func wakeIfSent() {
            if waiter != nil, !queue.isSending { waiter.take()?.finish(with: ()) }
        }
    }

    private let access: NodeAccess
    private let journal: JournalStore?
    private let sender = KeyedTasks()
    private let state: Mutex<State>

    /// `unfinished` is `EventMarks.unfinishedOutbox` at the start.
    init(_ access: NodeAccess, journal: JournalStore?, unfinished: UInt64?) {
        self.access = access
        self.journal = journal
        state = Mutex(State(unfinished: unfinished, isMarked: journal == nil))
    }

    /// Whether `send` may be called without `prepare` before it.
    var isPrepared: Bool { state.withLock { $0.isMarked } }

    /// Notes in the journal that this run has events; a full disk stops no event.
    func prepare() async {
        let identity = state.withLock { $0.queue.identity }
        guard (try? await journal?.perform(.markUnfinishedOutbox(identity))) != nil else { return }
        state.withLock { $0.isMarked = true }
    }

    /// Sends an event to all other members that have lanes.
    ///
    /// - Returns: how many of them are alive or suspect.
    func send(_ event: UserEvent) throws(Problem) -> Int {
        let members = update(for: try access.roster.complete()) { state -> Int? in
            guard !state.hasEnded else { return nil }
            state.queue.append(.event(event))
            return state.queue.presentCount
        }
        guard let members else { throw .server(.shuttingDown) }
        return members
    }

    /// Resumes sending to the members that are back; call it when the roster changes.
    func membersChanged() {
        guard state.withLock({ $0.unfinished != nil || $0.queue.last > 0 }) else { return }
        sender.membersChanged { [self] in
            if let roster = try? access.roster.complete() { update(for: roster) { _ in } }
        }
    }

    /// Refuses further events, and tells the members that they have had the last one.
    func end() {
        guard let roster = try? access.roster.complete() else { return }
        update(for: roster) { state in
            if !state.hasEnded, state.queue.last > 0 { state.queue.append(.ended) }
            state.hasEnded = true
        }
    }

    /// Waits until no member that is alive or suspect lacks events; for one task at a time.
    func waitUntilSent(within timeout: Duration) async {
        let waiter = Waiter<Void>()
        state.withLock { state in
            state.waiter = waiter
            state.wakeIfSent()
        }
        _ = await waiter.wait(within: timeout)
    }

    /// Notes in the journal whether a member lacks events; call it after `end`.
    func saveOutcome() async {
        let queue = state.withLock { $0.queue }
        guard queue.last > 0 else { return }
        try? await journal?.perform(.markUnfinishedOutbox(queue.isOwing ? queue.identity : nil))
    }

    /// Changes the queue for this roster, and wakes the tasks of the members that lack events.
    private func update<Value: Sendable>(
        for roster: MemberSnapshot,
        _ change: (inout State) -> Value
    ) -> Value {
        let (value, due) = state.withLock { state in
            if access.node.hasLanes { state.queue.follow(roster) }
            if let former = state.unfinished.take() {
                state.queue.append(.restarted(after: former))
            }
            defer { state.wakeIfSent() }
            return (change(&state), state.queue.due)
        }
        for name in due { sender.wake(name, on: ShortWork.executor(), sendNext) }
        return value
    }

    /// Sends a batch until the member confirms it; false if the member has all, or is away.
    private func sendNext(to name: String) async -> Bool {
        var backoff: Backoff = Self.backoff
        while let batch = state.withLock({ $0.queue.nextBatch(for: name) }) {
            do throws(CallError) {
                let timeout = Self.callTimeout
                _ = try await access.call(.event, of: name, body: batch.bytes, within: timeout)
            } catch .unknownMethod {
                // A program that embeds the library takes no events.
            } catch {
                guard error != .stopped else { return false }
                try? await Task.sleep(for: backoff.next())
                continue
            }
            state.withLock { state in
                state.queue.confirm(batch.entries.last?.number ?? 0, of: name)
                state.wakeIfSent()
            }
            return true
        }
        return false
    }
}
