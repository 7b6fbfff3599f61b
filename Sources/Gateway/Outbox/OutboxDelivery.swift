// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import GatewayAPI
import Journal
import Logging
import Memberlist
import Reactor
import Synchronization

/// Sends the messages of the journal's outbox to their recipients.
///
/// A task for each recipient sends the oldest messages in one batch, and the next batch once that
/// is confirmed. So messages arrive in order, and the recipient recognises repeated ones by their
/// numbers. A member without lanes confirms nothing and gets the messages one by one.
final class OutboxDelivery: Sendable {
    /// The most messages in one call; each call costs three commits, whatever its size.
    private static let messagesPerCall: Int = 2_048
    /// The fewest messages that are offered to a full inbox.
    private static let messagesPerOffer: Int = 64
    /// The pauses between offers to a full inbox; a reader may make room at any moment.
    private static let offerPauses: ClosedRange<Duration> = .milliseconds(10) ... .seconds(1)
    /// How long messages are sent one by one, before the journal is asked which are still due.
    private static let timeAlone: Duration = .milliseconds(250)
    /// How long a call may take before the member counts as not confirming.
    private static let promptTime: Duration = .seconds(5)
    private static let callTimeout: Duration = .seconds(30)
    private static let longestPause: Duration = .seconds(60)

    /// What is known of a recipient while it has messages.
    private struct Progress: Sendable {
        /// The highest number that this process has tried to send.
        var tried: UInt64 = 0
        /// What the last attempt has shown.
        var reason: OutboxReason = .sending
        /// When the attempt in progress began.
        var callBegun: Instant?
        /// The most messages of the next call.
        var limit: Int = messagesPerCall
        /// How long to wait if the recipient's inbox takes no message of the next offer.
        var pause: Duration = offerPauses.lowerBound
    }

    private struct State: Sendable {
        /// The recipients that have messages, and are dead or have left.
        var absent: Set<String> = []
        var progress: [String: Progress] = [:]
        var retries: UInt64 = 0
        /// Whether a recipient has had messages of this node that the journal does not know.
        var isOutdated: Bool = false
    }

    private let journal: JournalStore
    private let access: NodeAccess
    private let results: OutboxResults
    private let logger: Logger
    private let tasks: OutboxSender = OutboxSender()
    private let state: Mutex<State> = Mutex(State())

    init(_ journal: JournalStore, _ access: NodeAccess, _ results: OutboxResults, _ logger: Logger)
    {
        (self.journal, self.access, self.results, self.logger) = (journal, access, results, logger)
    }

    private static let metrics: [Metric<State>] = [
        .counter("outbox_retries", "Failed attempts to deliver a durable message.") { $0.retries },
        .gauge(
            "journal_outdated",
            "1 if members know messages of this node that its journal lacks."
        ) { $0.isOutdated ? 1 : 0 },
    ]

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0) } }

    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    /// Makes sure that the messages of a member are sent.
    func wake(_ name: String) { tasks.wake(name, sendNext) }

    /// Starts the deliveries to members that are alive again.
    func membersChanged() {
        guard state.withLock({ !$0.absent.isEmpty }) else { return }
        tasks.membersChanged { [self] in
            let absent = state.withLock { $0.absent }
            for name in absent where access.roster.isPresent(name) { wake(name) }
        }
    }

    /// Why the messages for a member wait, if there are any.
    func reason(for name: String) -> OutboxReason {
        guard access.roster.isPresent(name) else { return .memberAway }
        guard let progress = state.withLock({ $0.progress[name] }) else { return .sending }
        let isLate = progress.callBegun.map { MonotonicClock.now - $0 > Self.promptTime }
        return isLate == true ? .notConfirmed : progress.reason
    }

    @discardableResult
    private func change<Value: Sendable>(_ name: String, _ body: (inout Progress) -> Value) -> Value
    {
        state.withLock { body(&$0.progress[name, default: Progress()]) }
    }

    /// Sends the oldest messages of a recipient, and returns whether it may have more.
    private func sendNext(to name: String) async -> Bool {
        // Noted before the roster is asked, so that `membersChanged` misses no return.
        state.withLock { _ = $0.absent.insert(name) }
        guard access.roster.isPresent(name) else { return false }
        state.withLock { _ = $0.absent.remove(name) }
        do throws(JournalError) {
            let limit = change(name) { $0.limit }
            let messages = try await journal.perform(
                .due(for: name, limit: limit, payloadBytes: OutboxBatch.payloadBytes)
            )
            if !messages.isEmpty {
                try await send(messages, to: name)
            } else if let wait = try await journal.perform(.timeToNextAttempt(for: name)) {
                // An earlier process has postponed the oldest message.
                if wait > .zero { change(name) { $0.reason = .notConfirmed } }
                try? await Task.sleep(for: min(wait, Self.longestPause))
            } else {
                state.withLock { $0.progress[name] = nil }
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
        let last = messages[messages.count - 1].number
        let tried = change(name) { progress in
            defer { progress.tried = max(progress.tried, last) }
            return progress.tried
        }
        let new = messages.filter { $0.number > tried }
        switch await offer(messages, to: name) {
        case .success(let reply):
            change(name) { progress in
                let limit = min(2 * progress.limit, Self.messagesPerCall)
                // An inbox that takes a small offer may still be full.
                let reason = limit < Self.messagesPerCall ? progress.reason : .sending
                progress = Progress(tried: progress.tried, reason: reason, limit: limit)
            }
            try await deliver(
                messages,
                except: try await renewIdentity(of: new, name, OutboxReply(reply))
            )
        case .failure(.unknownMethod), .failure(.notCapable): try await sendOneByOne(messages)
        case .failure(let error):
            guard case .failed(let text) = error, let full = InboxFull(text) else {
                return await postpone(messages[0])
            }
            var reply = OutboxReply(to: 0, [])
            reply.highest = full.highest
            let again = try await renewIdentity(of: new, name, reply)
            try await deliver(Array(messages.prefix(full.held)), except: again)
            await waitForRoom(at: name, afterTaking: full.held)
        }
    }

    /// Calls the member with a batch; a member that knows no topics gets it again without them.
    private func offer(_ messages: [OutboxMessage], to name: String) async -> CallResult {
        var batch = OutboxBatch(
            identity: messages[0].identity,
            entries: messages.map {
                OutboxBatch.Entry(number: $0.number, payload: $0.payload, topic: $0.topic)
            }
        )
        change(name) { $0.callBegun = MonotonicClock.now }
        defer { change(name) { $0.callBegun = nil } }
        while true {
            do throws(CallError) {
                let (body, timeout) = (batch.bytes, Self.callTimeout)
                return .success(
                    try await access.call(.deliver, of: name, body: body, within: timeout)
                )
            } catch {
                guard
                    error == .failed(OutboxBatch.refusal)
                        || error == .failed(OutboxBatch.firstRefusal),
                    batch.entries.contains(where: { $0.topic != nil })
                else { return .failure(error) }
                for index in batch.entries.indices { batch.entries[index].topic = nil }
            }
        }
    }

    /// Fits the next offer to the room that a full inbox had, and pauses if it had none.
    private func waitForRoom(at name: String, afterTaking count: Int) async {
        let pause = change(name) { progress in
            progress.reason = .inboxFull
            progress.limit = min(max(Self.messagesPerOffer, 2 * count), Self.messagesPerCall)
            let pause = count > 0 ? Self.offerPauses.lowerBound : progress.pause
            progress.pause = min(pause * 2, Self.offerPauses.upperBound)
            return pause
        }
        try? await Task.sleep(for: pause)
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
            change(message.recipient) { $0.reason = .sending }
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
        order.topic = message.topic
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

    /// Completes the messages of a call that the recipient has, but not those to be sent `again`.
    private func deliver(_ messages: [OutboxMessage], except again: Set<UInt64>)
        async throws(JournalError)
    {
        let delivered = again.isEmpty ? messages : messages.filter { !again.contains($0.number) }
        guard !delivered.isEmpty else { return }
        try await complete(delivered, as: .delivered)
        let bytes = delivered.reduce(0) { $0 + $1.payload.count }
        access.node.countDurable(sent: delivered.count, bytes: bytes)
    }

    private func complete(
        _ messages: [OutboxMessage],
        as status: OutboxStatus
    ) async throws(JournalError) {
        let numbers = try await journal.perform(.complete(messages.map(\.number), as: status))
        results.end(numbers, of: messages, as: status)
    }

    private func postpone(_ message: OutboxMessage) async {
        state.withLock { $0.retries += 1 }
        change(message.recipient) { $0.reason = .notConfirmed }
        let pause = min(.seconds(1 << min(message.attempts, 6)), Self.longestPause)
        // If the journal cannot store the attempt, the pause is kept all the same.
        _ = try? await journal.perform(.postpone(message.number, for: pause))
        try? await Task.sleep(for: pause)
    }
}
