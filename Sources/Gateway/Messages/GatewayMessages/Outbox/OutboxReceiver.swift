// SPDX-License-Identifier: Apache-2.0

package import Counting
import Determinism
import GatewayCluster
import Journal
import Memberlist
import MessageBuffers
import OutboxProtocol
import Reactor
import Synchronization

/// Puts the durable messages of other members into the inbox, each once.
///
/// It answers `pingd.deliver`, `pingd.deliver-next` and `pingd.deliver-checked`.
final class OutboxReceiver: NodeFeature {
    /// What the inbox has made of a batch.
    private struct Outcome {
        /// The first messages, which the sender need not keep.
        let held: Int
        /// Those of them that it has not had before.
        let new: Int
    }

    /// How long a refusal counts as present; a sender's pauses last up to a minute.
    private static let refusalMemory: Duration = .seconds(70)

    /// How long an inbox without a journal lets a call wait for the reader of its messages.
    private static let readerTime: Duration = .milliseconds(250)

    private struct State: Sendable {
        var outboxes = OutboxDuplicateFilter()
        /// When the inbox was last full and what it owed, unless a whole batch has fitted since.
        var refusal: (at: Instant, backlog: Int)?
    }

    private let feed: Feed
    private let node: any ClusterNode
    private let queue = ReorderQueue()
    private let state = Mutex(State())

    init(_ feed: Feed, node: any ClusterNode) { (self.feed, self.node) = (feed, node) }

    private var backlog: Int { feed.journal?.statistics.backlog.total.messages ?? 0 }

    /// Whether a batch was refused lately, and readers have not taken half of the backlog since.
    private var isFull: Bool {
        guard let refusal = state.withLock({ $0.refusal }) else { return false }
        return MonotonicClock.now - refusal.at < Self.refusalMemory && backlog > refusal.backlog / 2
    }

    private static let metrics: [Metric<Bool>] = [
        .gauge(
            "inbox_full",
            "1 while durable messages wait at their senders for room in the inbox.",
            named: .inboxFull
        ) {
            $0 ? 1 : 0
        }
    ]

    func add(to methods: inout PeerMethods) {
        methods.on(.deliver, answer)
        methods.on(.deliverNext, answerNext)
        methods.on(.deliverChecked, answerChecked)
    }

    var readings: Readings { Readings(Self.metrics, of: isFull) }

    /// Stores a batch; its sender keeps the messages until this returns.
    func answer(_ bytes: [UInt8], _ request: CallRequest) async throws(CallError) -> [UInt8] {
        guard let batch = OutboxBatch(bytes) else { throw .failed(OutboxBatch.refusal) }
        let reply = OutboxReply(to: batch.identity, await outboxes(of: request.caller))
        return try await accept(batch, of: request.caller, token: 0, reply)
    }

    /// Stores a batch directly after the one that its header names, or not at all.
    func answerNext(_ bytes: [UInt8], _ request: CallRequest) async throws(CallError)
        -> [UInt8]
    {
        guard let header = NextBatchHeader(bytes) else { throw .failed(OutboxBatch.refusal) }
        // The batch is read after the wait, so that a waiting call holds only the counted bytes.
        try await queue.wait(for: header.previous, of: request.caller, bytes: bytes.count)
        guard let batch = OutboxBatch(bytes, from: NextBatchHeader.length),
            batch.entries[0].number > header.previous.number
        else { throw .failed(OutboxBatch.refusal) }
        let reply = OutboxReply(to: batch.identity, await outboxes(of: request.caller))
        guard reply.highest == header.previous.number else {
            throw .failed(NextBatchHeader.refusal)
        }
        return try await accept(batch, of: request.caller, token: header.token, reply)
    }

    private func answerChecked(_ bytes: [UInt8], _ request: CallRequest) async throws(CallError)
        -> [UInt8]
    {
        guard let call = CheckedBatch(bytes) else {
            feed.journal?.damage.note(.batch(from: request.caller))
            throw .failed(CheckedBatch.refusal)
        }
        return try await call.isNext ? answerNext(call.body, request) : answer(call.body, request)
    }

    /// Stores a batch, and releases the call that waits for it.
    private func accept(
        _ batch: OutboxBatch,
        of sender: String,
        token: UInt64,
        _ reply: OutboxReply
    ) async throws(CallError) -> [UInt8] {
        var end: BatchEnd?
        defer { queue.note(end, of: sender) }
        let outcome = try await store(batch, of: sender)
        node.countDurable(received: outcome.new)
        let isWhole = outcome.held == batch.entries.count
        let isInMemory: Bool = feed.inboxStore == nil
        state.withLock { [backlog] in
            $0.refusal = isWhole || isInMemory ? nil : (MonotonicClock.now, backlog)
        }
        guard isWhole else {
            let part = PartlyHeld(held: outcome.held, highest: reply.highest, isUnread: isInMemory)
            throw .failed(part.text)
        }
        let last = batch.entries[batch.entries.count - 1].number
        end = BatchEnd(identity: batch.identity, number: last, token: token)
        return reply.bytes
    }

    private func store(_ batch: OutboxBatch, of sender: String) async throws(CallError) -> Outcome {
        guard feed.takesMessages else { throw .busy }
        let now = UnixTime.now.milliseconds
        let messages = batch.entries.map {
            InboxMessage(
                receivedAtUnixMilliseconds: now,
                sender: sender,
                carrier: .lane,
                payload: $0.payload,
                topic: $0.topic,
                mayBePing: false
            )
        }
        let positions = batch.entries.map {
            StreamPosition(peer: sender, stream: .outbox(batch.identity), sequence: $0.number)
        }
        guard let store = feed.inboxStore else {
            let known = await outboxes(of: sender).first { $0.identity == batch.identity }
            let repeated: Int = positions.prefix { $0.sequence <= known?.highest ?? 0 }.count
            let new = Array(zip(messages, positions).dropFirst(repeated))
            let read: Int = await feed.unconfirmed.offer(new, to: feed, waiting: Self.readerTime)
            note(Array(positions.prefix(repeated + read).suffix(1)))
            return Outcome(held: repeated + read, new: read)
        }
        let result: Result<ArraySlice<AppendResult>, CallError> = await withCheckedContinuation {
            continuation in
            let isTaken = store.store(messages, at: positions) { results in
                continuation.resume(
                    returning: results.map { .success($0) } ?? .failure(.failed(""))
                )
            }
            if !isTaken { continuation.resume(returning: .failure(.busy)) }
        }
        let held = try result.get().prefix { $0 != .refused }
        note(Array(positions.prefix(held.count).suffix(1)))
        return Outcome(held: held.count, new: held.count { $0 != .repeated })
    }

    /// Notes positions in outboxes; the one that was heard last comes last.
    private func note(_ positions: [StreamPosition]) {
        state.withLock { state in
            for position in positions { _ = state.outboxes.isRepeat(position) }
        }
    }

    /// The outboxes from which messages of a member have come.
    private func outboxes(of member: String) async -> [OutboxDuplicateFilter.Outbox] {
        if let known = state.withLock({ $0.outboxes[member] }) { return known }
        guard let stored = try? await feed.journal?.perform(.outboxPositions(of: member)) else {
            return []
        }
        note(stored.reversed())
        return state.withLock { $0.outboxes[member] } ?? []
    }
}

extension CountName {
    package static let inboxFull: Self = "inbox-full"
}

extension OutboxDuplicateFilter {
    /// Notes a position of the journal; true if it or a later one of its outbox has come before.
    mutating func isRepeat(_ position: StreamPosition) -> Bool {
        guard case .outbox(let identity) = position.stream else { return false }
        return isRepeat(position.sequence, in: identity, of: position.peer)
    }
}
