// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Journal
import Logging
import Memberlist
import Messaging
import Reactor
import Synchronization

/// Delivers the messages of the journal's outbox, and tells the tracker what became of each.
///
/// A task for each recipient sends the oldest messages in one batch, and the next batch once that
/// is confirmed. So messages arrive in order, and the recipient recognises repeated ones by their
/// numbers. A member without lanes confirms nothing and gets the messages one by one.
final class Outbox: Sendable {
    /// How long a message is kept whose request has no `ttl`.
    static let lifetime: Duration = .seconds(24 * 3_600)
    /// The most messages in one call; each call costs three commits, whatever its size.
    private static let messagesPerCall: Int = 2_048
    /// How long messages are sent one by one, before the journal is asked which are still due.
    private static let timeAlone: Duration = .milliseconds(250)
    /// How often a batch looks for room in a full outbox.
    private static let roomInterval: Duration = .milliseconds(20)
    private static let callTimeout: Duration = .seconds(30)
    private static let longestPause: Duration = .seconds(60)
    /// Recipients, or expired messages, that are read from the journal at once.
    private static let pageSize = 1_000

    private struct State: Sendable {
        /// The recipients that have messages, and are dead or have left.
        var absent: Set<String> = []
        var delivered: UInt64 = 0
        var sent: UInt64 = 0
        var expired: UInt64 = 0
        var retries: UInt64 = 0
        /// By recipient: the highest number that this process has tried to send.
        var tried: [String: UInt64] = [:]
        /// Whether a recipient has had messages of this node that the journal does not know.
        var isOutdated = false
    }

    let journal: JournalStore
    private let access: NodeAccess
    private let receipts: DeliveryTracker
    private let logger: Logger
    private let sender = OutboxSender()
    private let expiry = Alarm()
    private let waits: OutboxWaits = OutboxWaits()
    private let follower: KeyFollower
    private let state = Mutex(State())

    init(
        _ journal: JournalStore,
        _ access: NodeAccess,
        _ receipts: DeliveryTracker,
        _ logger: Logger
    ) {
        self.journal = journal
        self.access = access
        self.receipts = receipts
        self.logger = logger
        follower = KeyFollower(journal, access.roster, receipts, waits)
    }

    private static let metrics: [Metric<State>] = [
        .counter(
            "outbox_messages",
            "Copies of durable messages, by result.",
            by: "outcome",
            series: [
                .init("delivered", named: "outbox-delivered") { $0.delivered },
                .init("sent", named: "outbox-sent") { $0.sent },
                .init("expired", named: "outbox-expired") { $0.expired },
            ]
        ),
        .counter("outbox_retries", "Failed attempts to deliver a durable message.") { $0.retries },
        .gauge(
            "journal_outdated",
            "1 if members know messages of this node that its journal lacks."
        ) { $0.isOutdated ? 1 : 0 },
    ]

    /// The numbers of the outbox and its journal.
    var readings: Readings {
        state.withLock { Readings(Self.metrics, of: $0) } + follower.readings
            + Readings(JournalStatistics.metrics, of: journal.statistics)
    }

    /// For a node without a journal.
    static var noReadings: Readings {
        Readings(metrics, of: nil) + KeyFollower.noReadings
            + Readings(JournalStatistics.metrics, of: nil)
    }

    /// Starts with the messages that an earlier process has left.
    func start() {
        Task { await expire() }
        Task { try await deliverToAll() }
        followKeys()
    }

    private func deliverToAll() async throws(JournalError) {
        var last = ""
        while case let names = try await journal.perform(
            .recipients(after: last, limit: Self.pageSize)
        ), let next = names.last {
            for name in names { deliver(to: name) }
            last = next
        }
    }

    /// Stores a message for each recipient until it is delivered or expires.
    func post(_ post: OutboxPost) async throws(JournalError) -> OutboxAnswer {
        let answer = try await journal.perform(.post([post]))
        if case .waiting = answer {
            for recipient in post.recipients { deliver(to: recipient) }
            expire(in: post.ttl)
            if follower.note([post]) { followKeys() }
        }
        return answer
    }

    /// Stores a batch in one commit; a full outbox makes it wait until `deadline`.
    ///
    /// - `recipients`: those of all messages.
    /// - `waits`: whether to wait for the delivery too.
    /// - Returns: the status of each copy, in their order.
    func post(
        batch posts: [OutboxPost],
        to recipients: [String],
        until deadline: Instant,
        waits isFollowed: Bool
    ) async throws(Problem) -> [OutboxStatus] {
        while true {
            switch try await store(posts, isFollowed: isFollowed) {
            case .full(let messages, let bytes):
                guard await hasShrunk(below: messages, by: deadline) else {
                    throw .outboxFull(messages: messages, bytes: bytes)
                }
            case .waiting(let numbers):
                for recipient in recipients { deliver(to: recipient) }
                if let ttl = posts.lazy.map(\.ttl).min() { expire(in: ttl) }
                if follower.note(posts) { followKeys() }
                if isFollowed, let first = numbers.first {
                    let time = deadline - MonotonicClock.now
                    if let statuses = await waits.statuses(ofBatchAt: first, within: time) {
                        return statuses
                    }
                }
                return Array(repeating: .waiting, count: numbers.count)
            }
        }
    }

    private func store(
        _ posts: [OutboxPost],
        isFollowed: Bool
    ) async throws(Problem) -> OutboxAnswer {
        let result = await withCheckedContinuation { continuation in
            journal.perform(.post(posts)) { [waits] result in
                if isFollowed, case .success(.waiting(let numbers)) = result,
                    let first = numbers.first
                {
                    waits.add(first..<first + UInt64(numbers.count))
                }
                continuation.resume(returning: result)
            }
        }
        switch result {
        case .success(let answer): return answer
        case .failure(.tooLarge(_, let limit)): throw .tooLargeForJournal(limit: limit)
        case .failure(let error): throw .journal(error)
        }
    }

    /// Waits until fewer messages wait; false if the time is over first, or the outbox is empty.
    private func hasShrunk(below messages: Int, by deadline: Instant) async -> Bool {
        while messages > 0, MonotonicClock.now < deadline, !waits.isEnding {
            try? await Task.sleep(for: Self.roomInterval)
            if journal.statistics.outboxMessages < messages { return true }
        }
        return false
    }

    /// Answers the requests that wait for a batch, because the gateway ends.
    func endWaits() { waits.end() }

    /// Returns the names for which no message may be stored; `nil` if all are members.
    ///
    /// The journal knows members that the node has not found again after a restart.
    func unknownMembers(among names: [String]) async throws(Problem) -> [String]? {
        let snapshot = access.roster.soFar.snapshot
        let absent = names.filter { snapshot.member(named: $0) == nil }
        guard !absent.isEmpty else { return nil }
        let unknown = try await journal.answer(to: .unknownMembers(of: absent))
        return unknown.isEmpty ? nil : unknown
    }

    /// Starts the deliveries to members that are alive again; call it when the member list changes.
    func membersChanged() {
        followKeys()
        guard state.withLock({ !$0.absent.isEmpty }) else { return }
        sender.membersChanged { [self] in
            let absent = state.withLock { $0.absent }
            for name in absent where access.roster.isPresent(name) { deliver(to: name) }
        }
    }

    private func followKeys() { follower.check { [self] in deliver(to: $0) } }

    // MARK: One recipient

    private func deliver(to name: String) { sender.wake(name, sendNext) }

    /// Sends the oldest messages of a recipient, and returns whether it may have more.
    private func sendNext(to name: String) async -> Bool {
        // Noted before the roster is asked, so that `membersChanged` misses no return.
        state.withLock { _ = $0.absent.insert(name) }
        guard access.roster.isPresent(name) else { return false }
        state.withLock { _ = $0.absent.remove(name) }
        do throws(JournalError) {
            let messages = try await journal.perform(
                .due(for: name, limit: Self.messagesPerCall, payloadBytes: OutboxBatch.payloadBytes)
            )
            if !messages.isEmpty {
                try await send(messages, to: name)
            } else if let wait = try await journal.perform(.timeToNextAttempt(for: name)) {
                // An earlier process has postponed the oldest message.
                try? await Task.sleep(for: min(wait, Self.longestPause))
            } else {
                state.withLock { $0.tried[name] = nil }
                return false
            }
        } catch {
            guard error.canGoOn else { return false }
            try? await Task.sleep(for: .seconds(1))
        }
        return true
    }

    /// Sends a batch and stores its new status; after a failure, waits until it is due again.
    ///
    /// If the status cannot be stored, the batch is sent again, and the recipient recognises it.
    private func send(_ messages: [OutboxMessage], to name: String) async throws(JournalError) {
        let batch = OutboxBatch(
            identity: messages[0].identity,
            entries: messages.map { OutboxBatch.Entry(number: $0.number, payload: $0.payload) }
        )
        let tried = state.withLock { state in
            let tried = state.tried[name] ?? 0
            state.tried[name] = max(tried, messages[messages.count - 1].number)
            return tried
        }
        let reply: [UInt8]
        do throws(CallError) {
            reply = try await access.call(
                .deliver,
                of: name,
                body: batch.bytes,
                within: Self.callTimeout
            )
        } catch {
            let isOlder = error == .unknownMethod || error == .notCapable(name)
            return isOlder ? try await sendOneByOne(messages) : await postpone(messages[0])
        }
        let new = messages.filter { $0.number > tried }
        let refused = try await renewIdentity(of: new, name, OutboxReply(reply))
        try await complete(messages.filter { !refused.contains($0.number) }, as: .delivered)
    }

    /// Gives messages a new identity if the recipient has taken them for repeated ones, because
    /// another copy of the journal has used their numbers.
    ///
    /// - `messages`: what was sent for the first time.
    /// - Returns: the numbers of the messages that must be sent again.
    private func renewIdentity(
        of messages: [OutboxMessage],
        _ name: String,
        _ reply: OutboxReply?
    ) async throws(JournalError) -> Set<UInt64> {
        guard let reply else { return [] }
        let identity = journal.statistics.outboxIdentity
        // A message from before a restart may have been sent then.
        let refused = messages.filter {
            $0.number <= reply.highest && OutboxIdentity.isSameOpening($0.identity, identity)
        }
        let isOutdated = reply.others.contains { OutboxIdentity.isUnknown($0, to: identity) }
        if isOutdated || !refused.isEmpty { reportOutdated(name) }
        guard let first = refused.first else { return [] }
        let random = UInt64.random(in: .min ... .max)
        try await journal.perform(.renewIdentity(from: first.number, random: random))
        return Set(refused.map(\.number))
    }

    private func reportOutdated(_ name: String) {
        let isNews = state.withLock { state in
            defer { state.isOutdated = true }
            return !state.isOutdated
        }
        guard isNews else { return }
        logger.warning(
            """
            the data directory is an older copy: a member has had messages of this node that are \
            not in it; the node goes on under a new identity
            """,
            metadata: ["file": "\(journal.path)", "member": "\(name)"]
        )
    }

    private func sendOneByOne(_ messages: [OutboxMessage]) async throws(JournalError) {
        let end = MonotonicClock.now + Self.timeAlone
        for message in messages {
            guard let status = await sendAlone(message) else { return await postpone(message) }
            try await complete([message], as: status)
            guard MonotonicClock.now < end else { return }
        }
    }

    /// Sends a message like one that is not durable, to a member that takes no batches.
    ///
    /// - Returns: `nil` if the message must be sent again; the member may then get it twice.
    private func sendAlone(_ message: OutboxMessage) async -> OutboxStatus? {
        var order = SendOrder(to: .named([message.recipient]), payload: message.payload)
        order.confirm = .delivered
        order.isOrdered = true
        let result = await withCheckedContinuation { continuation in
            access.node.send(order) { continuation.resume(returning: $0) }
        }
        guard case .success(let deliveries) = result, let delivery = deliveries.first else {
            return nil
        }
        return switch delivery.status {
        case .delivered: .delivered
        case .sent where !delivery.isConfirmable: .sent
        case .sent, .queued, .failed: nil
        }
    }

    private func complete(
        _ messages: [OutboxMessage],
        as status: OutboxStatus
    ) async throws(JournalError) {
        let numbers = try await journal.perform(.complete(messages.map(\.number), as: status))
        state.withLock { state in
            if status == .delivered { state.delivered += UInt64(numbers.count) }
            if status == .sent { state.sent += UInt64(numbers.count) }
        }
        waits.complete(numbers, as: status)
        // The messages of a batch have receipts only if they fail, or they would fill the log.
        let singles = messages.filter { !MessageID.isOfLine($0.message) }
        let completed = singles.isEmpty ? [] : Set(numbers)
        for message in singles where completed.contains(message.number) {
            // The tracker does not know a message that was posted before a restart.
            let age = receipts[message.message]?.age ?? MessageID.age(of: message.message)
            let copy = SentCopy.durable(
                status,
                recipient: message.recipient,
                bytes: message.payload.count,
                milliseconds: age
            )
            receipts.update(message.message, copy)
        }
    }

    private func postpone(_ message: OutboxMessage) async {
        state.withLock { $0.retries += 1 }
        let pause = min(.seconds(1 << min(message.attempts, 6)), Self.longestPause)
        // If the journal cannot store the attempt, the pause is kept all the same.
        _ = try? await journal.perform(.postpone(message.number, for: pause))
        try? await Task.sleep(for: pause)
    }

    // MARK: Expiry

    private func expire(in wait: Duration) {
        // Wakes at least once an hour, because the journal's time goes on while the machine sleeps,
        // and a little later, so that the message has expired by that time.
        let time = MonotonicClock.now + min(wait, .seconds(3_600)) + .milliseconds(2)
        expiry.set(to: time) { [weak self] in await self?.expire() }
    }

    /// Ends the messages that have expired, and sets the alarm for the next.
    private func expire() async {
        do throws(JournalError) {
            while case let copies = try await journal.perform(.expire(limit: Self.pageSize)),
                !copies.isEmpty
            {
                state.withLock { $0.expired += UInt64(copies.count) }
                waits.complete(copies.map(\.number), as: .expired)
                for copy in copies { receipts.update(copy.message, SentCopy(copy)) }
            }
            if let wait = try await journal.perform(.timeToExpiry()) { expire(in: wait) }
        } catch {
            if error.canGoOn { expire(in: .seconds(10)) }
        }
    }
}
