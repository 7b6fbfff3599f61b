// SPDX-License-Identifier: Apache-2.0

import Counting
import DequeModule
import Journal
import Logging
import Memberlist
import Messaging
import Reactor
import Synchronization

/// Stores received messages in the journal, and passes them on once they are on the disk.
///
/// It stores one batch at a time, and repeats a batch that fails, so no message overtakes another.
/// A peer gets no acknowledgement before its messages are stored.
final class InboxStore: Sendable {
    /// Messages of one batch.
    private static let batchMessages = 4_096
    /// Bytes of the messages of one batch; a single message may have more.
    private static let batchBytes = 8 * 1024 * 1024
    /// Messages that wait and did not come by lane, since lanes have limits of their own.
    ///
    /// A further packet or stream is lost; a further batch of an outbox is refused, so the sender
    /// keeps it.
    private static let waitingMessages = 16_384
    /// Bytes of these messages.
    private static let waitingBytes = 64 * 1024 * 1024
    /// How long after a failure the batch is stored again.
    private static let pause: Duration = .seconds(1)
    /// Peers whose position is held in memory; the journal recognises repeated messages of others.
    static let positionLimit = 65_536

    /// An object, because it passes through several queues, and a copy would retain each part.
    fileprivate final class Arrival: Sendable {
        let message: InboxMessage
        let origin: Origin
        /// Whether it counts against `waitingMessages` and `waitingBytes`.
        let isBounded: Bool

        init(message: InboxMessage, origin: Origin) {
            (self.message, self.origin) = (message, origin)
            if case .lane = origin { isBounded = false } else { isBounded = true }
        }
    }

    fileprivate enum Origin: Sendable {
        /// A packet or a stream, which the sender does not send again.
        case unconfirmed
        case lane(ManualAcknowledgement)
        /// A message of this node, whose sender waits for the completion.
        case own(Completion)
        /// A batch of an outbox; its last message carries the batch's completion.
        case outbox(StreamPosition, Completion?)
    }

    /// Receives whether all messages are stored.
    typealias Completion = @Sendable (Bool) -> Void

    private struct State: Sendable {
        var waiting: Deque<Arrival> = []
        /// The waiting messages for which `isBounded` is true.
        var bounded = (messages: 0, bytes: 0)
        /// Whether a batch is being stored, or will be after a pause.
        var isBusy = false
        /// Why the last batch failed, if it did.
        var trouble: JournalError?
        /// The position in each peer's lane up to which all messages are stored.
        var positions: [String: LanePosition]
        var whenStored: (@Sendable ([InboxPage.Entry]) -> Void)?
        var lost: UInt64 = 0
        var repeated: UInt64 = 0
    }

    private let journal: JournalStore
    private let logger: Logger
    private let state: Mutex<State>

    /// - `positions`: the positions in lanes that the journal has stored, the latest first.
    init(
        _ journal: JournalStore,
        positions: [StreamPosition],
        logger: Logger
    ) {
        self.journal = journal
        self.logger = logger
        let lanes = positions.compactMap { stored in
            LanePosition(stored).map { (stored.peer, $0) }
        }
        state = Mutex(State(positions: Dictionary(lanes) { latest, _ in latest }))
    }

    /// Has `hook` receive the stored messages, in order and before their senders are acknowledged.
    ///
    /// It runs on the journal's thread.
    func whenStored(_ hook: @escaping @Sendable ([InboxPage.Entry]) -> Void) {
        state.withLock { $0.whenStored = hook }
    }

    /// The position in a peer's lane up to which all messages are stored.
    func accepted(of peer: String) -> LanePosition? { state.withLock { $0.positions[peer] } }

    /// Whether half of the room for messages without a lane is free.
    var hasRoom: Bool {
        state.withLock {
            $0.bounded.messages < Self.waitingMessages / 2
                && $0.bounded.bytes < Self.waitingBytes / 2
        }
    }

    /// Why messages cannot be stored at the moment; `nil` if they can.
    var trouble: JournalError? { state.withLock { $0.trouble } }

    private static let metrics: [Metric<State>] = [
        .counter(
            "inbox_lost_messages",
            "Received messages that could not be stored.",
            named: .inboxMessagesLost
        ) { $0.lost },
        .counter(
            "inbox_repeated_messages",
            "Received messages that were in the inbox already.",
            named: "inbox-messages-repeated"
        ) { $0.repeated },
        .gauge(
            "inbox_unstored_messages",
            "Messages waiting to be stored.",
            named: "inbox-messages-unstored"
        ) { $0.waiting.count },
    ]

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0) } }
    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    /// Stores a message; with an acknowledgement if it came by lane.
    func store(_ message: InboxMessage, _ acknowledgement: ManualAcknowledgement?) {
        let origin: Origin = acknowledgement.map { .lane($0) } ?? .unconfirmed
        guard !enqueue([Arrival(message: message, origin: origin)]) else { return }
        state.withLock { $0.lost += 1 }
    }

    /// Stores the messages of a lane; `message` converts each.
    func store(_ arrivals: LaneArrivals, _ message: (LaneArrivals.Message) -> InboxMessage) {
        let all = arrivals.messages.map { arrival in
            let origin = arrivals.acknowledgement(through: arrival.position).map(Origin.lane)
            return Arrival(message: message(arrival), origin: origin ?? .unconfirmed)
        }
        guard !enqueue(all) else { return }
        state.withLock { $0.lost += UInt64(all.count) }
    }

    /// Stores all messages of an outbox's batch, or none.
    ///
    /// - Returns: false if there is no room now; `completion` is not called then.
    func store(
        _ messages: [(InboxMessage, StreamPosition)],
        _ completion: @escaping Completion
    ) -> Bool {
        enqueue(
            messages.enumerated().map { index, arrival in
                let isLast = index == messages.count - 1
                let origin = Origin.outbox(arrival.1, isLast ? completion : nil)
                return Arrival(message: arrival.0, origin: origin)
            }
        )
    }

    /// Stores messages that this node has sent to itself, like those of an outbox's batch.
    func store(own messages: [InboxMessage], _ completion: @escaping Completion) -> Bool {
        // The journal may refuse one message and store the others.
        let tally: Mutex<(left: Int, isStored: Bool)> = Mutex((messages.count, true))
        let origin: Origin = .own { isStored in
            let now = tally.withLock { tally in
                tally = (tally.left - 1, tally.isStored && isStored)
                return tally
            }
            if now.left == 0 { completion(now.isStored) }
        }
        return enqueue(messages.map { Arrival(message: $0, origin: origin) })
    }

    private func enqueue(_ arrivals: [Arrival]) -> Bool {
        let (isEnqueued, isFirst) = state.withLock { state in
            if let trouble = state.trouble, !trouble.canGoOn { return (false, false) }
            if let first = arrivals.first, first.isBounded {
                let bytes = arrivals.reduce(0) { $0 + $1.message.payload.count }
                guard state.bounded.messages + arrivals.count <= Self.waitingMessages,
                    state.bounded.bytes + bytes <= Self.waitingBytes
                else { return (false, false) }
                state.bounded.messages += arrivals.count
                state.bounded.bytes += bytes
            }
            state.waiting.append(contentsOf: arrivals)
            defer { state.isBusy = true }
            return (true, !state.isBusy)
        }
        if isFirst { storeBatch() }
        return isEnqueued
    }

    /// Stores the next batch; call it only when the last one is complete.
    private func storeBatch() {
        let batch = state.withLock { state in
            let batch = takeBatch(&state)
            if batch.isEmpty { state.isBusy = false }
            return batch
        }
        guard !batch.isEmpty else { return }
        let arrivals = batch.map { (JournalMessage($0.message), $0.position) }
        journal.perform(.receive(arrivals)) { [weak self] result in
            guard let self else { return }
            switch result {
            case .success(let results): stored(batch, results)
            case .failure(let error): failed(batch, error)
            }
        }
    }

    private func takeBatch(_ state: inout State) -> [Arrival] {
        var batch: [Arrival] = []
        var bytes = 0
        // A message that the journal refuses must not fail a whole batch again.
        let most = state.trouble?.isCausedByMessage == true ? 1 : Self.batchMessages
        while batch.count < most, let next = state.waiting.first {
            bytes += next.message.payload.count
            guard batch.isEmpty || bytes <= Self.batchBytes else { break }
            batch.append(next)
            state.waiting.removeFirst()
        }
        return batch
    }

    private func stored(_ batch: [Arrival], _ results: [AppendResult]) {
        var entries: [InboxPage.Entry] = []
        /// The latest of each peer, which covers the earlier ones.
        var acknowledgements: [String: ManualAcknowledgement] = [:]
        var latest: ManualAcknowledgement?
        entries.reserveCapacity(batch.count)
        for (arrival, result) in zip(batch, results) {
            if case .stored(let sequence) = result {
                entries.append(InboxPage.Entry(sequence: sequence, message: arrival.message))
            }
            guard case .lane(let next) = arrival.origin else { continue }
            // Most messages follow one of the same peer, and need no look into the dictionary.
            if let latest, latest.peer != next.peer { acknowledgements[latest.peer] = latest }
            latest = next
        }
        if let latest { acknowledgements[latest.peer] = latest }
        let (isOver, whenStored) = state.withLock { state in
            release(batch, &state)
            state.repeated += UInt64(batch.count - entries.count)
            for (peer, latest) in acknowledgements
            where state.positions.count < Self.positionLimit || state.positions[peer] != nil {
                state.positions[peer] = latest.receipt
            }
            defer { state.trouble = nil }
            return (state.trouble != nil, state.whenStored)
        }
        if isOver { logger.notice("messages can be stored again") }
        whenStored?(entries)
        for latest in acknowledgements.values { latest.acknowledge() }
        Self.complete(batch, true)
        storeBatch()
    }

    private func failed(_ batch: [Arrival], _ error: JournalError) {
        let (isNews, lost) = state.withLock { state in
            let isNews = state.trouble == nil
            state.trouble = error
            guard !error.canGoOn || batch.isOneUnconfirmed && error.isCausedByMessage else {
                state.waiting.prepend(contentsOf: batch)
                return (isNews, [Arrival]())
            }
            var lost = batch
            release(batch, &state)
            if !error.canGoOn {
                lost += state.waiting
                state.waiting = []
                state.bounded = (0, 0)
            }
            state.lost += UInt64(lost.count)
            return (isNews, lost)
        }
        if isNews {
            logger.error("messages cannot be stored", metadata: ["reason": "\(error)"])
        }
        Self.complete(lost, false)
        guard error.canGoOn else { return }
        journal.after(Self.pause) { [weak self] in self?.storeBatch() }
    }

    private static func complete(_ arrivals: [Arrival], _ isStored: Bool) {
        for arrival in arrivals {
            if case .outbox(_, let completion?) = arrival.origin { completion(isStored) }
            if case .own(let completion) = arrival.origin { completion(isStored) }
        }
    }

    private func release(_ batch: [Arrival], _ state: inout State) {
        for arrival in batch where arrival.isBounded {
            state.bounded.messages -= 1
            state.bounded.bytes -= arrival.message.payload.count
        }
    }
}

extension InboxStore.Arrival {
    /// The position in the sender's lane or outbox, by which the journal recognises repetitions.
    fileprivate var position: StreamPosition? {
        switch origin {
        case .unconfirmed, .own: return nil
        case .outbox(let position, _): return position
        case .lane(let acknowledgement):
            let epoch = acknowledgement.receipt.epoch
            return StreamPosition(
                peer: acknowledgement.peer,
                stream: .lane(high: epoch.high, low: epoch.low),
                sequence: acknowledgement.receipt.number
            )
        }
    }
}

extension [InboxStore.Arrival] {
    /// Whether this is a single message that no sender sends again, and that may be dropped.
    fileprivate var isOneUnconfirmed: Bool {
        count == 1 && self[0].position == nil
    }
}

extension LanePosition {
    /// `nil` for a position in an outbox.
    fileprivate init?(_ position: StreamPosition) {
        guard case .lane(let high, let low) = position.stream,
            let epoch = LaneEpoch(high: high, low: low)
        else { return nil }
        self.init(epoch: epoch, number: position.sequence)
    }
}

extension JournalError {
    /// Whether another message might be stored although this one is refused.
    fileprivate var isCausedByMessage: Bool {
        switch self {
        case .refused, .tooLarge: true
        default: false
        }
    }
}

extension JournalMessage {
    init(_ message: InboxMessage) {
        self.init(
            receivedAtUnixMilliseconds: message.receivedAtUnixMilliseconds,
            sender: message.sender,
            carrier: message.carrier.rawValue,
            payload: message.payload,
            isPing: message.isPing
        )
    }
}

extension InboxMessage {
    init(_ message: JournalMessage) {
        self.init(
            receivedAtUnixMilliseconds: message.receivedAtUnixMilliseconds,
            sender: message.sender,
            carrier: MessageCarrier(stored: message.carrier),
            payload: message.payload
        )
    }
}

extension MessageCarrier {
    /// A later version may have stored a word that this one does not know.
    init(stored word: String) { self = MessageCarrier(rawValue: word) ?? .stream }
}

extension CountName {
    static let inboxMessagesLost: Self = "inbox-messages-lost"
}
