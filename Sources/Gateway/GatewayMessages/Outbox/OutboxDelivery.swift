// SPDX-License-Identifier: Apache-2.0

package import Counting
import Determinism
import GatewayAPI
import GatewayCluster
import Journal
import Logging
import Memberlist
import Reactor
import Synchronization

/// Sends the messages of the journal's outbox to their recipients.
///
/// A task for each recipient sends the oldest messages in one batch. Once that is confirmed, a
/// backlog follows in an `OutboxWindow`. The recipient recognises repeated messages by their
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
    /// How long a member without `pingd.deliver-next` gets no window; it may be upgraded.
    private static let windowPause: Duration = .seconds(600)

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
        /// The most batches in a window: 1 after a failure, and one more for each confirmed batch.
        var depth: Int = OutboxWindow.depthLimit
    }

    private struct State: Sendable {
        /// The recipients that have messages, and are dead or have left.
        var absent: Set<String> = []
        var progress: [String: Progress] = [:]
        /// Until when the recipients that lack `pingd.deliver-next` get no window.
        var windowless: [String: Instant] = [:]
        var retries: UInt64 = 0
        /// Whether a recipient has had messages of this node that the journal does not know.
        var isOutdated: Bool = false
    }

    private let journal: JournalStore
    private let access: NodeAccess
    private let results: OutboxResults
    private let logger: Logger
    private let tasks: OutboxSender = OutboxSender()
    private let budget: WindowBudget = WindowBudget()
    private let state: Mutex<State> = Mutex(State())

    init(_ journal: JournalStore, _ access: NodeAccess, _ results: OutboxResults, _ logger: Logger)
    {
        (self.journal, self.access, self.results, self.logger) = (journal, access, results, logger)
    }

    private static let metrics: [Metric<State>] = [
        .counter("outbox_retries", "Failed attempts to deliver a durable message.") { $0.retries },
        .gauge(
            "journal_outdated",
            "1 if members know messages of this node that its journal lacks.",
            named: .journalOutdated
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
        let begun = MonotonicClock.now
        switch await offer(messages, to: name) {
        case .success(let bytes):
            let (reply, time) = (OutboxReply(bytes), MonotonicClock.now - begun)
            change(name) { progress in
                progress.limit = min(2 * progress.limit, Self.messagesPerCall)
                // An inbox that takes a small offer may still be full.
                if progress.limit == Self.messagesPerCall { progress.reason = .sending }
                progress.pause = Self.offerPauses.lowerBound
            }
            try await deliver(messages, except: try await renewIdentity(of: new, name, reply))
            // Release 0.1.0 replies with no bytes, and passes unknown methods to its application.
            guard let reply, reply.highest < messages[0].number,
                Self.isFull(messages, at: OutboxBatch.payloadBytes),
                state.withLock({ $0.windowless[name].map { $0 < begun } ?? true })
            else { return }
            let window = OutboxWindow(after: messages, confirmedIn: time, budget) { [self] in
                await call(.deliverNext, of: name, body: $0)
            }
            try await slide(window, to: name)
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

    /// Whether a batch has reached a limit, so that more messages probably wait.
    private static func isFull(_ messages: [OutboxMessage], at bytes: Int) -> Bool {
        messages.count == messagesPerCall || OutboxWindow.size(of: messages).bytes >= bytes
    }

    /// Sends batches through a window, until no message is due or a call fails.
    private func slide(_ window: OutboxWindow, to name: String) async throws(JournalError) {
        var window = window
        defer {
            window.close()
            change(name) { ($0.tried, $0.callBegun) = (max($0.tried, window.tried), nil) }
        }
        while true {
            // Only a confirmation lets more messages go. A machine that was set back gets none, so
            // its new messages do not count as tried, and `renewIdentity` still finds them.
            try await fill(&window, for: name)
            change(name) { $0.callBegun = window.oldestBegun }
            guard let (messages, error) = await window.next() else { return }
            change(name) { progress in
                progress.callBegun = nil
                progress.depth = error == nil ? min(progress.depth + 1, OutboxWindow.depthLimit) : 1
                if error == nil { progress.reason = .sending }
            }
            if let error { return try await recover(from: error, of: messages, to: name) }
            try await deliver(messages, except: [])
        }
    }

    private func fill(_ window: inout OutboxWindow, for name: String) async throws(JournalError) {
        let (limit, bytes) = (Self.messagesPerCall, OutboxWindow.payloadBytes)
        while window.hasRoom(depth: change(name, { $0.depth })), access.roster.isPresent(name) {
            let messages = try await journal.perform(
                .due(for: name, after: window.end.number, limit: limit, payloadBytes: bytes)
            )
            guard window.send(messages), Self.isFull(messages, at: bytes) else { return }
        }
    }

    /// Handles the failure that has closed a window; the next call is a `pingd.deliver`.
    private func recover(from error: CallError, of messages: [OutboxMessage], to name: String)
        async throws(JournalError)
    {
        if case .failed(let text) = error, let full = InboxFull(text) {
            try await deliver(Array(messages.prefix(full.held)), except: [])
            await waitForRoom(at: name, afterTaking: full.held)
        } else if error == .unknownMethod {
            state.withLock { [now = MonotonicClock.now] state in
                state.windowless = state.windowless.filter { $0.value > now }
                state.windowless[name] = now + Self.windowPause
            }
        } else if error != .busy, error != .failed(NextBatchHeader.refusal) {
            await postpone(messages[0])
        }
    }

    private func call(_ method: PeerMethod, of name: String, body: [UInt8]) async -> CallResult {
        do throws(CallError) {
            let timeout = Self.callTimeout
            return .success(try await access.call(method, of: name, body: body, within: timeout))
        } catch {
            return .failure(error)
        }
    }

    /// Calls the member with a batch; a member that knows no topics gets it again without them.
    private func offer(_ messages: [OutboxMessage], to name: String) async -> CallResult {
        var batch = OutboxBatch(of: messages)
        change(name) { $0.callBegun = MonotonicClock.now }
        defer { change(name) { $0.callBegun = nil } }
        let result = await call(.deliver, of: name, body: batch.bytes)
        guard case .failure(.failed(let text)) = result,
            text == OutboxBatch.refusal || text == OutboxBatch.firstRefusal,
            batch.entries.contains(where: { $0.topic != nil })
        else { return result }
        for index in batch.entries.indices { batch.entries[index].topic = nil }
        return await call(.deliver, of: name, body: batch.bytes)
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

extension CountName {
    package static let journalOutdated: Self = "journal-outdated"
}
