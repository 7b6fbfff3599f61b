// SPDX-License-Identifier: Apache-2.0

package import Counting
import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import Journal
import Logging
import Memberlist
import OutboxProtocol
import Reactor
import Synchronization

/// Makes the calls and the journal's operations that `OutboxDelivery` asks for, each in a task.
final class OutboxDriver: Sendable {
    private struct State: Sendable {
        var delivery: OutboxDelivery
        var calls: [UInt64: Task<Void, Never>] = [:]
    }

    private let journal: JournalStore
    private let access: NodeAccess
    private let results: OutboxResults
    private let logger: Logger
    private let tasks = KeyedTasks()
    private let alarm = Alarm()
    private let state: Mutex<State>

    init(_ journal: JournalStore, _ access: NodeAccess, _ results: OutboxResults, _ logger: Logger)
    {
        self.journal = journal
        self.access = access
        self.results = results
        self.logger = logger
        state = Mutex(State(delivery: OutboxDelivery(identity: journal.openingIdentity)))
    }

    private static let metrics: [Metric<OutboxDelivery>] = [
        .counter("outbox_retries", "Failed attempts to deliver a durable message.") { $0.retries },
        .gauge(
            "journal_outdated",
            "1 if members have seen messages of this node that are missing from its journal.",
            named: .journalOutdated
        ) { $0.isOutdated ? 1 : 0 },
    ]

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0.delivery) } }

    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    /// Makes sure that the messages of a member are sent.
    func wake(_ name: String) { run { $0.delivery.wake(name) } }

    /// Starts the deliveries to members that are alive again.
    ///
    /// The delivery asks the roster under the same lock, so no return is missed.
    func membersChanged() {
        guard state.withLock({ !$0.delivery.absent.isEmpty }) else { return }
        tasks.membersChanged { [self] in
            let absent = state.withLock { $0.delivery.absent }
            for name in absent where access.roster.isPresent(name) { wake(name) }
        }
    }

    /// Why the messages for a member wait, if there are any.
    func reason(for name: String) -> OutboxReason {
        guard access.roster.isPresent(name) else { return .memberAway }
        return
            switch state.withLock({ $0.delivery.failure(for: name, at: MonotonicClock.now) })
        {
        case .inboxFull: .inboxFull
        case .unread: .unread
        // An offer may have waited for the whole restart.
        case .notConfirmed: access.roster.isRestarting(name) ? .sending : .notConfirmed
        case nil: .sending
        }
    }

    private func run(_ change: (inout State) -> Void) {
        let seed = UInt64.random(in: .min ... .max)
        let deadline: Instant? = state.withLock { state in
            change(&state)
            let now = MonotonicClock.now
            for output in state.delivery.advance(
                to: now,
                seed: seed,
                isPresent: access.roster.isPresent
            ) {
                switch output {
                case .ask(let request, let name): Task { await self.answer(request, for: name) }
                case .call(let call): state.calls[call.id] = Task { await self.make(call) }
                case .cancel(let call): state.calls[call]?.cancel()
                case .outdated(let member): Task { self.warnOfOlderCopy(noticedBy: member) }
                }
            }
            return state.delivery.nextDeadline
        }
        if let deadline { alarm.set(to: deadline) { [weak self] in self?.run { _ in } } }
    }

    private func make(_ call: OutboxCall) async {
        var body = OutboxBatch(of: call.messages).bytes
        if case .deliverNext(let previous, let token) = call.method {
            body = NextBatchHeader(previous: previous, token: token).bytes + body
        }
        let version: UInt64 = access.roster.version
        let result: OutboxCallResult
        do throws(CallError) {
            let timeout = OutboxDelivery.callTimeout
            let reply = try await access.call(
                .deliverChecked,
                of: call.recipient,
                body: CheckedBatch(body: body, isNext: call.method != .deliver).bytes,
                within: timeout
            )
            result = OutboxReply(reply).map(OutboxCallResult.confirmed) ?? .failed
        } catch {
            let isRestart: Bool = await awaitRestart(of: call.recipient, after: error, at: version)
            result = isRestart ? .restarting : OutboxCallResult(error)
        }
        run { state in
            state.calls[call.id] = nil
            state.delivery.receive(result, of: call.id, to: call.recipient)
        }
    }

    /// Returns false if no restart explains the error, and otherwise waits for news of the member.
    ///
    /// - `version`: the roster's before the call; a later one may be the news.
    private func awaitRestart(of name: String, after error: CallError, at version: UInt64) async
        -> Bool
    {
        let roster: Roster = access.roster
        let isAbsence: Bool =
            switch error {
            case .lost, .unreachable, .memberNotAlive: true
            case .busy: roster.isEnding(name)
            default: false
            }
        let outlook: RestartOutlook = roster.outlook(for: RestartSubject(member: name))
        guard isAbsence, roster.isRestarting(name) else { return false }
        if roster.version == version { await roster.awaitNews(after: outlook) }
        return true
    }

    private func answer(_ request: DeliveryTask, for name: String) async {
        let answer: DeliveryTask.Answer
        do throws(JournalError) {
            answer = try await perform(request, for: name)
        } catch {
            answer = error.canGoOn ? .failed : .closed
        }
        run { $0.delivery.receive(answer, for: name) }
    }

    private func perform(_ request: DeliveryTask, for name: String) async throws(JournalError)
        -> DeliveryTask.Answer
    {
        switch request {
        case .read(let number, let limit, let bytes):
            let due = JournalOperation.due(
                for: name,
                after: number,
                limit: limit,
                payloadBytes: bytes
            )
            return .messages(try await intactMessages(due))
        case .findNextAttempt:
            return .nextAttempt(in: try await journal.perform(.timeToNextAttempt(for: name)))
        case .sendAlone(let message): return .sentAlone(await sendAlone(message))
        case .complete(let messages, let completion): try await complete(messages, completion)
        case .postpone(let number, let time):
            _ = try await journal.perform(.postpone(number, for: time))
        case .renewIdentity(let number, let random):
            try await journal.perform(.renewIdentity(from: number, random: random))
        }
        return .stored
    }

    /// Gives up the damaged messages of a page, and reads it again without them.
    private func intactMessages(_ page: JournalOperation<[OutboxMessage]>)
        async throws(JournalError) -> [OutboxMessage]
    {
        while true {
            let messages: [OutboxMessage] = try await journal.perform(page)
            let damaged: [OutboxMessage] = messages.filter(\.isDamaged)
            guard !damaged.isEmpty else { return messages }
            for copy in damaged {
                journal.damage.note(.outbox(message: copy.message, recipient: copy.recipient))
            }
            let numbers = try await journal.perform(.complete(damaged.map(\.number), as: .damaged))
            results.end(numbers, of: damaged, as: .damaged)
        }
    }

    private func complete(_ messages: [OutboxMessage], _ completion: DeliveryTask.Completion)
        async throws(JournalError)
    {
        let status: OutboxStatus = completion == .sent ? .sent : .delivered
        let numbers = try await journal.perform(.complete(messages.map(\.number), as: status))
        results.end(numbers, of: messages, as: status)
        // The node counts by itself the messages that it sends alone.
        guard completion == .deliveredInBatch else { return }
        let bytes = messages.reduce(0) { $0 + $1.payload.count }
        access.node.countDurable(sent: messages.count, bytes: bytes)
    }

    private func sendAlone(_ message: OutboxMessage) async -> DeliveryTask.Completion? {
        var outgoing = MessageRequest(to: .named([message.recipient]), payload: message.payload)
        outgoing.confirm = .delivered
        outgoing.isOrdered = true
        outgoing.topic = message.topic
        let result = await withCheckedContinuation { continuation in
            access.node.send(outgoing) { continuation.resume(returning: $0) }
        }
        guard case .success(let deliveries) = result, let delivery = deliveries.first else {
            return nil
        }
        return switch delivery.status {
        case .delivered: .deliveredAlone
        case .sent where !delivery.isConfirmable: .sent
        case .sent, .queued, .failed: nil
        }
    }

    private func warnOfOlderCopy(noticedBy member: String) {
        logger.warning(
            """
            the data directory is an older copy: a member has had messages of this node that are \
            not in it; the node goes on under a new identity
            """,
            metadata: ["file": "\(journal.path)", "member": "\(member)"]
        )
    }
}

extension CountName {
    package static let journalOutdated: Self = "journal-outdated"
}
