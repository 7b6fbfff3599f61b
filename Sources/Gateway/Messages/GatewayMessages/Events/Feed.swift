// SPDX-License-Identifier: Apache-2.0

package import Counting
package import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTPServer
import JSONText
package import Journal
package import Logging
package import Memberlist
package import MessageBuffers
package import Messaging
import Reactor
import Synchronization

/// Keeps what a node receives for the clients of its API: the inbox and the log of events.
///
/// The node's thread writes and the HTTP threads read, under a lock that is held no longer than it
/// takes to copy one piece. The feed is made before the node, so that it misses no event. With a
/// journal, clients see a message once it is stored there, and the inbox in memory holds the newest
/// part of the journal's.
package final class Feed: Sendable {
    struct State: Sendable {
        var inbox: Inbox
        var log: EventLog
        var repeats = DuplicateFilter()
        var repeated: UInt64 = 0
        /// See `JournalStore.leastSequence`.
        var leastSequence: UInt64 = 0
        /// Where the API server of this node listens; `nil` until it does.
        var address: String?
        var hook: (@Sendable (_ arePings: Bool) -> Void)?

        init(_ limits: FeedLimits, inbox: Inbox, log: UInt64) {
            self.inbox = inbox
            self.log = EventLog(limits: limits.events, first: log)
        }

        /// Appends an event to the log; `data` is JSON.
        mutating func append(_ type: EventType, _ data: [UInt8], named name: String? = nil) {
            log.append(type, named: name, frame: EventFrame.event(type, id: log.next, data: data))
        }

        /// Appends a message to the inbox and the log; without a body, its first reader renders it.
        mutating func show(_ entry: InboxPage.Entry, rendered body: MessageBody?) {
            let sequence = entry.sequence == Feed.unnumbered ? inbox.next : entry.sequence
            inbox.append(entry.message, as: sequence, start: leastSequence)
            guard var body else {
                return log.append(InboxPage.Entry(sequence: sequence, message: entry.message))
            }
            body.seq = sequence
            let type = EventType(entry.message)
            let frame = EventFrame.event(type, id: log.next, body)
            log.append(type, frame: frame, message: body.base64 == nil ? nil : sequence)
        }
    }

    let limits: FeedLimits
    /// Woken for each event, and `inboxTopic` for each message.
    let eventTopic = Topic()
    let inboxTopic = Topic()
    let userEvents: EventReceiver
    let use = EventUse()
    private let state: Mutex<State>
    let journal: JournalStore?
    let inboxStore: InboxStore?
    /// Readers' fetches go to the first with a journal, and otherwise to the second.
    private let fetches: FetchedMessages?
    let unconfirmed = UnconfirmedMessages()
    /// Whether a stream of events has been a reader of messages.
    private let hasStreamed = Atomic(false)
    private let isFinished = Atomic(false)
    /// Set by `endStreams`.
    let areStreamsEnding = Atomic(false)

    package convenience init(limits: FeedLimits = FeedLimits()) {
        // Microseconds make the numbers higher after a restart. They stay below 2^53, the highest
        // whole number that a browser holds exactly.
        self.init(limits: limits, first: UInt64(max(1, UnixTime.now.microseconds)))
    }

    init(limits: FeedLimits, first: UInt64) {
        self.limits = limits
        userEvents = EventReceiver()
        journal = nil
        inboxStore = nil
        fetches = nil
        let inbox = Inbox(limits: limits.inbox, first: first)
        state = Mutex(State(limits, inbox: inbox, log: first))
    }

    /// Makes a feed that stores its inbox in a journal; no other feed may use that journal.
    package static func keeping(
        in journal: JournalStore,
        limits: FeedLimits = FeedLimits(),
        logger: Logger
    ) async throws(JournalError) -> Feed {
        let places = try await journal.perform(.lanePositions(limit: InboxStore.positionLimit))
        let marks = try await journal.perform(.eventMarks())
        return Feed(limits: limits.ofNewest, journal, places, marks, logger)
    }

    private init(
        limits: FeedLimits,
        _ journal: JournalStore,
        _ places: [StreamPosition],
        _ marks: EventMarks,
        _ logger: Logger
    ) {
        self.limits = limits
        userEvents = EventReceiver(marks, in: journal)
        self.journal = journal
        fetches = FetchedMessages(journal)
        let log = UInt64(max(1, UnixTime.now.microseconds))
        let stored = journal.statistics
        let inbox = Inbox(
            limits: limits.inbox,
            first: stored.inboxNext,
            missing: (stored.messages.newest, stored.transient.newest)
        )
        state = Mutex(State(limits, inbox: inbox, log: log))
        state.withLock { $0.leastSequence = journal.leastSequence }
        let inboxStore = InboxStore(journal, positions: places, logger: logger)
        self.inboxStore = inboxStore
        inboxStore.whenStored { [weak self] in self?.show($0) }
    }

    /// Notes where the API listens, and runs `hook` when messages have come.
    ///
    /// The hook runs on the thread that brings the messages, and must not block.
    package func listen(
        at address: String,
        _ hook: @escaping @Sendable (_ arePings: Bool) -> Void
    ) {
        state.withLock {
            $0.address = address
            $0.hook = hook
        }
    }

    // MARK: The node's thread

    /// Adds an event or a message of the node.
    package func hear(_ news: NodeEvent) {
        let now = UnixTime.now.milliseconds
        switch news {
        case .changed(let event, let isSelf):
            guard let type = EventType(event) else { return }
            state.withLock { state in
                state.append(type, event.data(isSelf: isSelf, at: now, address: state.address))
            }
            eventTopic.wake()
        case .serf(let output): hear(serf: output)
        case .abandoned, .observed: break
        case .received(let received, let isGossip, let acknowledgement):
            let isRepeated = isGossip && isRepeat(received)
            guard !isRepeated else { return }
            let message = InboxMessage(received, atUnixMilliseconds: now)
            if let inboxStore {
                inboxStore.store(message, acknowledgement)
            } else {
                show([InboxPage.Entry(sequence: Self.unnumbered, message: message)])
                acknowledgement?.acknowledge()
            }
        }
    }

    /// Adds messages that have come over a lane together.
    package func take(_ arrivals: LaneArrivals) {
        let origin = InboxMessage.Origin(
            receivedAtUnixMilliseconds: UnixTime.now.milliseconds,
            sender: arrivals.sender,
            carrier: .lane,
            topic: arrivals.run.topic
        )
        let messages: [InboxMessage] = InboxMessage.all(
            arrivals.run.payloads,
            decodedAs: arrivals.games,
            origin,
            countedBytes: limits.eventPayloadBytes
        )
        if let inboxStore { inboxStore.store(messages, of: arrivals) } else { take(messages) }
    }

    /// Adds messages that the node has sent to itself; see `NodeDelegate.receive(own:_:)`.
    package func take(
        own received: [ReceivedMessage],
        _ completion: @escaping @Sendable (_ isStored: Bool) -> Void
    ) -> OwnMessageStorage {
        guard takesMessages else { return .refused(.stopped) }
        let now: Int64 = UnixTime.now.milliseconds
        let messages: [InboxMessage] = received.map { InboxMessage($0, atUnixMilliseconds: now) }
        guard let inboxStore else {
            take(messages)
            return .stored
        }
        if inboxStore.store(messages, { completion($0 != nil) }) { return .pending }
        return .refused(trouble?.canGoOn == false ? .unconfirmed : .overloaded)
    }

    /// Adds an event that is neither about a member nor a message.
    ///
    /// Call this on any thread.
    package func append(_ type: EventType, _ body: some APIBody, named name: String? = nil) {
        var json = JSONWriter(capacity: 256)
        json.write(body)
        state.withLock { $0.append(type, json.bytes, named: name) }
        eventTopic.wake()
    }

    /// Adds messages to an inbox that has no journal; `numbered` gets the number of each.
    func take(_ messages: [InboxMessage], numbered: (UInt64) -> Void = { _ in }) {
        show(messages.map { InboxPage.Entry(sequence: Self.unnumbered, message: $0) }, numbered)
    }

    /// The number of the last message, other than a ping, that memory does not hold any more.
    var lastDropped: UInt64 { state.withLock { $0.inbox.missing.messages } }

    private func isRepeat(_ message: ReceivedMessage) -> Bool {
        guard let source = message.source else { return false }
        return state.withLock { state in
            guard state.repeats.isRepeat(message.payload, from: source, at: MonotonicClock.now)
            else { return false }
            state.repeated += 1
            return true
        }
    }

    /// Stands for the number of a message that no journal has numbered.
    private static let unnumbered: UInt64 = 0

    /// Shows messages to readers.
    private func show(_ entries: [InboxPage.Entry], _ numbered: (UInt64) -> Void = { _ in }) {
        guard !entries.isEmpty else { return }
        let deferredBytes = min(EventLog.deferredPayloadBytes, limits.eventPayloadBytes)
        var hook: (@Sendable (Bool) -> Void)?
        var index = 0
        while index < entries.count {
            // Encoding a large payload takes long, so it happens before the lock is taken.
            let bytes = entries[index].message.payloadBytes
            var large: MessageBody?
            if bytes > deferredBytes {
                let fits = bytes <= limits.eventPayloadBytes
                large = MessageBody(entries[index].message, sequence: 0, withPayload: fits)
            }
            state.withLock { state in
                repeat {
                    state.show(entries[index], rendered: large.take())
                    numbered(state.inbox.next - 1)
                    index += 1
                } while index < entries.count
                    && entries[index].message.payloadBytes <= deferredBytes
                hook = state.hook
            }
        }
        inboxTopic.wake()
        hook?(entries.allSatisfy { $0.message.isPing })
        eventTopic.wake()
    }

    // MARK: HTTP's threads

    /// The part of the inbox that only the journal holds; `nil` if all messages after that number
    /// are in memory.
    func history(for query: MessagesQuery, after: UInt64?) -> InboxHistory? {
        guard let journal else { return nil }
        let missing = state.withLock { $0.inbox.missing }
        let stored = journal.statistics
        func isOnlyStored(_ last: UInt64, _ room: InboxRoom) -> Bool {
            // Only the journal knows whether a deleted message had one of the topics.
            after ?? 0 < last && (room.holds(last) || !query.topics.isEmpty)
        }
        guard
            isOnlyStored(missing.messages, stored.messages)
                || query.pings && isOnlyStored(missing.pings, stored.transient)
        else { return nil }
        return InboxHistory(journal: journal)
    }

    /// The last position of a peer's lane that is stored.
    package func accepted(of peer: String) -> LanePosition? { inboxStore?.accepted(of: peer) }

    /// See `NodeDelegate.hasRoomForMessages`.
    package var hasRoomForMessages: Bool { inboxStore?.hasRoom ?? true }

    /// Whether this feed, not the node, acknowledges messages.
    package var nextSerfEventTime: UInt64? { userEvents.marks.nextSerfTime }
    package var acknowledgesMessages: Bool { inboxStore != nil }

    /// Whether the readers would get a message from the next process, if this one took it now.
    ///
    /// The log of events begins empty, so that holds only for the readers of a journal's inbox.
    package var servesReadersAfterRestart: Bool {
        inboxStore != nil && !hasStreamed.load(ordering: .relaxed)
    }

    /// False after `finishStoring`, for this node's own messages and for durable ones.
    var takesMessages: Bool { !isFinished.load(ordering: .relaxed) }

    /// Returns when the messages that have arrived are on the disk, the disk fails, or time is up.
    package func finishStoring(within limit: Duration) async {
        isFinished.store(true, ordering: .relaxed)
        await (ContinuousClock.now + limit).wait { inboxStore?.isStoring != true }
    }

    /// Logs the messages that the journal has not got; call it last.
    package func reportUnstored() { inboxStore?.reportUnstored() }

    /// Why messages cannot be stored at the moment; `nil` without trouble or without a journal.
    package var trouble: JournalError? { inboxStore?.trouble }

    /// Sets the function that runs when `trouble` begins.
    package func whenTroubled(_ hook: @escaping @Sendable () -> Void) {
        inboxStore?.whenTroubled(hook)
    }

    /// Finds out why messages cannot be stored, also if none has come since; calls `completion` at
    /// once or on the journal's thread.
    package func findTrouble(_ completion: @escaping @Sendable (JournalError?) -> Void) {
        guard let journal, trouble == nil else { return completion(trouble) }
        journal.check(completion)
    }

    /// See `Inbox.page`.
    func page(_ query: MessagesQuery, after: UInt64?, payloadBytes: Int) -> InboxPage {
        state.withLock {
            $0.inbox.page(
                after: after,
                limit: query.limit,
                payloadBytes: payloadBytes,
                key: query.key,
                pings: query.pings,
                topics: query.topics
            )
        }
    }

    /// Notes that a reader has had these messages, so that they need not be kept.
    func noteFetch(of numbers: [UInt64]) {
        guard !numbers.isEmpty else { return }
        fetches?.add(numbers) ?? unconfirmed.noteFetch(of: numbers)
    }

    package var hasHadReader: Bool { fetches?.hasAny == true }

    /// See `EventLog.start`.
    func start(after: UInt64?, _ types: EventTypes = .all) -> (place: UInt64, gap: EventGap?) {
        state.withLock { $0.log.start(after: after, types) }
    }

    /// See `EventLog.read`; the messages among the events count as fetched, unless `isPeeking`.
    func read(
        from place: inout UInt64,
        _ types: EventTypes,
        told: UInt64 = 0,
        into content: inout [UInt8],
        room: Int,
        isPeeking: Bool = true,
        wants: (_ name: String) -> Bool = { _ in true },
        write: (_ frame: [UInt8], _ content: inout [UInt8]) -> Void = { $1 += $0 }
    ) -> EventLog.Reading {
        var messages: [UInt64] = []
        defer { noteFetch(of: messages) }
        if !isPeeking, types.contains(EventTypes(.message)) {
            hasStreamed.store(true, ordering: .relaxed)
        }
        return state.withLock { state in
            state.log.read(
                from: &place,
                types,
                told: told,
                into: &content,
                room: room,
                wants: wants,
                write: write,
                appended: { if !isPeeking { messages.append($0) } },
                render: { entry, id in
                    let body = MessageBody(entry.message, sequence: entry.sequence)
                    return EventFrame.event(EventType(entry.message), id: id, body)
                }
            )
        }
    }

    /// The number of messages that have reached the inbox since the start.
    package var messagesReceived: UInt64 { state.withLock { $0.inbox.next - $0.inbox.first } }

    package var readings: Readings {
        let stored = journal?.statistics
        return state.withLock { Readings(Self.metrics, of: ($0, stored)) }
            + (inboxStore?.readings ?? InboxStore.noReadings)
    }
}
