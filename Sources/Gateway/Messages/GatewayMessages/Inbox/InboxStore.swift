// SPDX-License-Identifier: Apache-2.0

package import Counting
import DequeModule
import Journal
import Logging
import Memberlist
import MessageBuffers
import Messaging
import Synchronization

/// Stores received messages in the journal, and passes them on once they are on the disk.
///
/// It stores one batch at a time, and repeats a batch that fails, so no message overtakes another.
/// A peer gets no acknowledgement before its messages are stored.
final class InboxStore: Sendable {
    /// The size of one batch; a single arrival may be larger.
    private static let batchLimit = Amount(messages: 4_096, bytes: 8 << 20)
    /// Messages that wait and did not come by lane, since lanes have limits of their own.
    ///
    /// A further packet or stream is lost; a further batch of an outbox is refused, so the sender
    /// keeps it.
    private static let waitingLimit = Amount(messages: 16_384, bytes: 64 << 20)
    /// How long after a failure the batch is stored again.
    private static let pause: Duration = .seconds(1)
    /// Peers whose position is held in memory; the journal recognises repeated messages of others.
    static let positionLimit = 65_536

    /// Receives the result for each message of an arrival; `nil` if the journal has failed.
    typealias Completion = @Sendable (ArraySlice<AppendResult>?) -> Void

    /// Messages that came together, and are stored in one operation.
    private struct Arrival: Sendable {
        let messages: [InboxMessage]
        /// Their places in the sender's lane or outbox, by which repetitions are recognised.
        ///
        /// Empty for packets, streams and the node's own messages, which no sender repeats.
        var positions: [StreamPosition] = []
        /// Acknowledges the last message, if they came by lane.
        var acknowledgement: ManualAcknowledgement?
        var completion: Completion?
        let bytes: Int

        init(_ messages: [InboxMessage]) {
            self.messages = messages
            bytes = messages.reduce(0) { $0 + $1.payloadBytes }
        }

        /// What counts against `waitingLimit`.
        var bounded: Amount {
            acknowledgement == nil ? Amount(messages: messages.count, bytes: bytes) : .zero
        }
    }

    private struct State: Sendable {
        var waiting: Deque<Arrival> = []
        /// The sum of `Arrival.bounded`, with the batch that is being stored.
        var bounded: Amount = .zero
        /// Whether a batch is being stored, or will be after a pause.
        var isBusy = false
        /// Why the last batch failed, if it did.
        var trouble: JournalError?
        /// The position in each peer's lane up to which all messages are stored.
        var positions: [String: LanePosition]
        var whenTroubled: (@Sendable () -> Void)?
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
        journal.damage.whenFound { [weak self] in self?.report(damageAt: $0) }
    }

    private func report(damageAt place: DamagedMessages.Place) {
        let facts: Logger.Metadata =
            switch place {
            case .inbox(let sequence): ["seq": "\(sequence)"]
            case .deadLetter(let number): ["letter": "\(number)"]
            case .outbox(let message, let recipient): ["id": "\(message)", "to": "\(recipient)"]
            case .batch(let sender): ["from": "\(sender)"]
            case .row(let table, let key): ["table": "\(table)", "key": "\(key)"]
            }
        if case .row = place {
            logger.warning("a row of the journal is damaged, and is left out", metadata: facts)
        } else {
            logger.warning(
                "a message is damaged, and no reader gets it in that form",
                metadata: facts
            )
        }
        state.withLock { $0.whenTroubled }?()
    }

    /// Has `hook` receive the stored messages, in order and before their senders are acknowledged.
    ///
    /// It runs on the journal's thread.
    func whenStored(_ hook: @escaping @Sendable ([InboxPage.Entry]) -> Void) {
        state.withLock { $0.whenStored = hook }
    }

    /// Sets the function that runs when messages begin to fail to be stored.
    func whenTroubled(_ hook: @escaping @Sendable () -> Void) {
        state.withLock { $0.whenTroubled = hook }
    }

    /// The position in a peer's lane up to which all messages are stored.
    func accepted(of peer: String) -> LanePosition? { state.withLock { $0.positions[peer] } }

    /// Whether half of the room for messages without a lane is free.
    var hasRoom: Bool { state.withLock { !$0.bounded.exceeds(Self.waitingLimit / 2) } }

    /// Whether messages are on their way to a disk that works.
    var isStoring: Bool { state.withLock { $0.isBusy && $0.trouble == nil } }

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
        ) { $0.waiting.reduce(0) { $0 + $1.messages.count } },
    ]

    var readings: Readings { state.withLock { Readings(Self.metrics, of: $0) } }
    /// For a node without a journal.
    static var noReadings: Readings { Readings(metrics, of: nil) }

    /// Stores a message; with an acknowledgement if it came by lane.
    func store(_ message: InboxMessage, _ acknowledgement: ManualAcknowledgement?) {
        var arrival = Arrival([message])
        arrival.acknowledgement = acknowledgement
        arrival.positions = acknowledgement.map { [StreamPosition($0.receipt, of: $0.peer)] } ?? []
        if !enqueue(arrival) { state.withLock { $0.lost += 1 } }
    }

    /// Stores the messages of a lane; `message` converts each.
    func store(_ messages: [InboxMessage], of arrivals: LaneArrivals) {
        var arrival = Arrival(messages)
        arrival.acknowledgement = arrivals.acknowledgement(through: arrivals.run.last)
        arrival.positions = messages.indices.map {
            StreamPosition(arrivals.run.position(at: $0), of: arrivals.sender)
        }
        if !enqueue(arrival) { state.withLock { $0.lost += UInt64(arrival.messages.count) } }
    }

    /// Stores the messages of an outbox's batch, or without `positions` those of this node.
    ///
    /// - Returns: false if they cannot wait for the journal now; `completion` is not called then.
    func store(
        _ messages: [InboxMessage],
        at positions: [StreamPosition] = [],
        _ completion: @escaping Completion
    ) -> Bool {
        var arrival = Arrival(messages)
        arrival.positions = positions
        arrival.completion = completion
        return enqueue(arrival)
    }

    /// Logs the messages that wait for a failing journal and that no sender has kept.
    func reportUnstored() {
        let count = state.withLock { state in
            guard state.trouble != nil else { return 0 }
            return state.waiting.reduce(0) { $0 + ($1.positions.isEmpty ? $1.messages.count : 0) }
        }
        guard count > 0 else { return }
        logger.error("messages that could not be stored are lost", metadata: ["count": "\(count)"])
    }

    private func enqueue(_ arrival: Arrival) -> Bool {
        let (isEnqueued, isFirst) = state.withLock { state in
            guard state.trouble?.canGoOn != false,
                !(state.bounded + arrival.bounded).exceeds(Self.waitingLimit)
            else { return (false, false) }
            state.bounded += arrival.bounded
            state.waiting.append(arrival)
            return (true, !exchange(&state.isBusy, with: true))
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
        var rows: [(JournalMessage, StreamPosition?)] = []
        rows.reserveCapacity(batch.reduce(0) { $0 + $1.messages.count })
        for arrival in batch {
            for index in arrival.messages.indices {
                let position = arrival.positions.isEmpty ? nil : arrival.positions[index]
                rows.append((JournalMessage(arrival.messages[index]), position))
            }
        }
        journal.perform(.receive(rows)) { [weak self] result in
            guard let self else { return }
            switch result {
            case .success(let results): stored(batch, results)
            case .failure(let error): failed(batch, error)
            }
        }
    }

    private func takeBatch(_ state: inout State) -> [Arrival] {
        var batch: [Arrival] = []
        var size: Amount = .zero
        let limit = state.trouble?.maySpareSmallBatch == true ? .zero : Self.batchLimit
        while let next = state.waiting.first {
            size += Amount(messages: next.messages.count, bytes: next.bytes)
            guard batch.isEmpty || !size.exceeds(limit) else { break }
            batch.append(state.waiting.removeFirst())
        }
        return batch
    }

    private func stored(_ batch: [Arrival], _ results: [AppendResult]) {
        var entries: [InboxPage.Entry] = []
        entries.reserveCapacity(results.count)
        /// The latest of each peer, which covers the earlier ones.
        var acknowledgements: [String: ManualAcknowledgement] = [:]
        var completions: [(Completion, ArraySlice<AppendResult>)] = []
        var rest = results[...]
        for arrival in batch {
            let own = rest.prefix(arrival.messages.count)
            rest = rest.dropFirst(own.count)
            for case (let message, .stored(let sequence)) in zip(arrival.messages, own) {
                entries.append(InboxPage.Entry(sequence: sequence, message: message))
            }
            if let latest = arrival.acknowledgement { acknowledgements[latest.peer] = latest }
            if let completion = arrival.completion { completions.append((completion, own)) }
        }
        let (isOver, whenStored) = state.withLock { state in
            for arrival in batch { state.bounded -= arrival.bounded }
            state.repeated += UInt64(results.count { $0 == .repeated })
            for (peer, latest) in acknowledgements
            where state.positions.count < Self.positionLimit || state.positions[peer] != nil {
                state.positions[peer] = latest.receipt
            }
            return (state.trouble.take() != nil, state.whenStored)
        }
        if isOver { logger.notice("messages can be stored again") }
        whenStored?(entries)
        for latest in acknowledgements.values { latest.acknowledge() }
        for (completion, results) in completions { completion(results) }
        storeBatch()
    }

    private func failed(_ batch: [Arrival], _ error: JournalError) {
        let isAtFault = error.isCausedByMessage && batch.count == 1 && batch[0].positions.isEmpty
        let (isNews, lost) = state.withLock { state in
            let isNews = exchange(&state.trouble, with: error) == nil
            guard !error.canGoOn || isAtFault else {
                state.waiting.prepend(contentsOf: batch)
                return (isNews, [Arrival]())
            }
            let lost = error.canGoOn ? batch : batch + exchange(&state.waiting, with: [])
            for arrival in lost {
                state.bounded -= arrival.bounded
                state.lost += UInt64(arrival.messages.count)
            }
            return (isNews, lost)
        }
        if isNews {
            logger.error("messages cannot be stored", metadata: ["reason": "\(error)"])
            state.withLock { $0.whenTroubled }?()
        }
        for arrival in lost { arrival.completion?(nil) }
        guard error.canGoOn else { return }
        journal.after(Self.pause) { [weak self] in self?.storeBatch() }
    }
}

extension StreamPosition {
    fileprivate init(_ position: LanePosition, of peer: String) {
        let lane = SenderStream.lane(high: position.epoch.high, low: position.epoch.low)
        self.init(peer: peer, stream: lane, sequence: position.number)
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
    /// Whether one arrival might be stored although a batch of them has failed.
    fileprivate var maySpareSmallBatch: Bool {
        if case .diskFull = self { true } else { isCausedByMessage }
    }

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
            topic: message.topic,
            payload: [],
            isTransient: message.isPing
        )
        content = message.content
    }
}

extension InboxMessage {
    init(_ message: JournalMessage) {
        self.init(
            receivedAtUnixMilliseconds: message.receivedAtUnixMilliseconds,
            sender: message.sender,
            carrier: MessageCarrier(stored: message.carrier),
            payload: message.payload,
            topic: message.topic,
            mayBePing: message.isTransient
        )
    }
}

extension MessageCarrier {
    /// A later version may have stored a word that this one does not know.
    init(stored word: String) { self = MessageCarrier(rawValue: word) ?? .stream }
}

extension CountName {
    package static let inboxMessagesLost: Self = "inbox-messages-lost"
}
