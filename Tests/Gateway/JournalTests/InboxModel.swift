// SPDX-License-Identifier: Apache-2.0

@testable import Journal

/// What the inbox and its consumers must do, message by message.
struct InboxModel {
    struct Row {
        let sequence: UInt64, message: JournalMessage, isDurable: Bool
        var isUnread: Bool
        /// Its place among the messages that no reader needs; `nil` while it is owed.
        var place: Int?
    }
    struct Held { var ends: Int64, attempt: Int, isTransient: Bool }
    struct Consumer {
        let topics: [String]
        var next: UInt64
        /// The stored messages that it was not given yet; pings only if it takes them.
        var waiting: Set<UInt64>
        var takesPings = false
        var held: [UInt64: Held] = [:]
        var lost: UInt64 = 0, untold: UInt64 = 0, untoldPings: UInt64 = 0
        var lostAt: Int64?
        var idleSince: Int64

        func wants(_ message: JournalMessage) -> Bool {
            message.isTransient
                ? takesPings : topics.isEmpty || topics.contains { $0 == message.topic }
        }

        func needs(_ number: UInt64) -> Bool { waiting.contains(number) || held[number] != nil }
    }

    let limits: JournalLimits
    var now: Int64
    var rows: [Row] = []
    var next: UInt64 = 1
    var consumers: [String: Consumer] = [:]
    var dead: [DeadLetter] = []
    var deadNext: UInt64 = 1
    var deleted: [Row] = []
    var places = 0
    /// When a message was last deleted unread.
    var unreadLostAt: Int64?
    /// For each topic with unread messages: since when none was fetched, and the last that was.
    var readers: [String?: (since: Int64, reached: UInt64)] = [:]

    private var messages: [Row] { rows.filter { !$0.message.isTransient } }
    private var timeout: Int64 { limits.readerTimeout.components.seconds * 1_000 }

    private var overflow: Int { max(0, dead.count - limits.deadLetters.messages) }

    private func amount(_ rows: [Row]) -> Amount {
        Amount(messages: rows.count, bytes: rows.reduce(0) { $0 + $1.message.size })
    }

    private func oldest(pings: Bool) -> UInt64 { (pings ? rows : messages).first?.sequence ?? next }

    private func hasWork(_ consumer: Consumer) -> Bool {
        !consumer.held.isEmpty || messages.contains { consumer.waiting.contains($0.sequence) }
    }

    func owed(durable: Bool) -> Amount {
        amount(messages.filter { $0.place == nil && $0.isDurable == durable })
    }

    var statuses: [ConsumerStatus] {
        consumers.sorted { $0.key < $1.key }.map { name, consumer in
            ConsumerStatus(
                name: name,
                topics: consumer.topics,
                next: max(consumer.next, oldest(pings: consumer.takesPings)),
                leased: consumer.held.count,
                behind: UInt64(consumer.waiting.count),
                lost: consumer.lost,
                sinceLoss: consumer.lostAt.map {
                    .milliseconds(consumer.untold > 0 ? 0 : now - $0)
                },
                idle: hasWork(consumer) ? .milliseconds(now - consumer.idleSince) : nil
            )
        }
    }

    func page(from first: UInt64, limit: Int, topics: [String]) -> JournalPage {
        func isWanted(_ row: Row) -> Bool {
            topics.isEmpty || topics.contains { $0 == row.message.topic }
        }
        let rest = rows.filter { $0.sequence >= first && isWanted($0) }
        return JournalPage(
            entries: rest.prefix(limit).map {
                JournalPage.Entry(sequence: $0.sequence, message: $0.message)
            },
            next: rest.dropFirst(limit).first?.sequence ?? next,
            oldest: oldest(pings: topics.isEmpty),
            first: 1,
            deleted: deleted.filter(isWanted).map(\.sequence).max() ?? 0
        )
    }

    // MARK: Coming and going

    mutating func append(_ message: JournalMessage, isDurable: Bool) -> UInt64 {
        let sequence = next
        var message = message
        if isDurable { message.isTransient = false }
        next += 1
        for (name, consumer) in consumers where consumer.wants(message) {
            if !message.isTransient, !hasWork(consumer) { consumers[name]?.idleSince = now }
            consumers[name]?.waiting.insert(sequence)
        }
        let isUnread = isDurable || !message.isTransient && message.carrier != "packet"
        if isUnread, !rows.contains(where: { $0.isUnread && $0.message.topic == message.topic }) {
            readers[message.topic] = (now, 0)
        }
        rows.append(
            Row(sequence: sequence, message: message, isDurable: isDurable, isUnread: isUnread)
        )
        return sequence
    }

    mutating func fetch(_ numbers: ClosedRange<UInt64>) {
        for index in rows.indices
        where rows[index].isUnread && numbers.contains(rows[index].sequence) {
            rows[index].isUnread = false
            readers[rows[index].message.topic] = (now, rows[index].sequence)
        }
    }

    mutating func excuseReaders(for time: Int64) {
        for name in consumers.keys { consumers[name]?.idleSince += time }
        for topic in readers.keys { readers[topic]?.since += time }
    }

    mutating func makeRoom(forDurable message: JournalMessage) -> Bool {
        for isDurable in [false, true] where !isDurable || limits.discardsAbandoned {
            while !hasRoom(for: message),
                let row = messages.first(where: { $0.place == nil && $0.isDurable == isDurable }),
                isAbandoned(row)
            {
                drop(row)
            }
        }
        return hasRoom(for: message)
    }

    private func hasRoom(for message: JournalMessage) -> Bool {
        let durable = owed(durable: true) + Amount(messages: 1 + overflow, bytes: message.size)
        let all = durable + owed(durable: false)
        func fits(_ part: KeyPath<Amount, Int>) -> Bool {
            let limit = limits.inbox[keyPath: part]
            return durable[keyPath: part] <= limit / 2 || all[keyPath: part] <= limit - limit / 10
        }
        return durable.messages == 1 || fits(\.messages) && fits(\.bytes)
    }

    private func isAbandoned(_ row: Row) -> Bool {
        guard
            consumers.values.allSatisfy({ !$0.needs(row.sequence) || now - $0.idleSince >= timeout }
            )
        else { return false }
        guard row.isUnread, let reader = readers[row.message.topic] else { return true }
        return now - reader.since >= timeout || reader.reached > row.sequence
    }

    private mutating func review(_ number: UInt64) {
        guard let index = rows.firstIndex(where: { $0.sequence == number }) else { return }
        let isOwed = rows[index].isUnread || consumers.values.contains { $0.needs(number) }
        places += 1
        rows[index].place = isOwed ? nil : rows[index].place ?? places
    }

    mutating func trim() {
        for row in messages { review(row.sequence) }
        while true {
            let recent = messages.filter { $0.place != nil && !$0.isDurable }
            let fetched = messages.filter { $0.place != nil && $0.isDurable }
                .sorted { $0.place ?? 0 < $1.place ?? 0 }
            let first = (recent.prefix(1) + fetched.prefix(1)).min { $0.sequence < $1.sequence }
            if amount(recent).exceeds(limits.recent) {
                drop(recent[0])
            } else if amount(fetched).exceeds(limits.recent) {
                drop(fetched[0])
            } else if amount(messages).exceeds(limits.inbox), let first {
                drop(first)
            } else {
                break
            }
        }
        while amount(messages).exceeds(limits.inbox),
            let row = messages.first(where: { !$0.isDurable })
        {
            drop(row)
        }
        while case let pings = rows.filter(\.message.isTransient),
            amount(pings).exceeds(limits.transient)
        {
            drop(pings[0])
        }
    }

    private mutating func drop(_ row: Row) {
        rows.removeAll { $0.sequence == row.sequence }
        deleted.append(row)
        if row.isUnread { unreadLostAt = now }
        for (name, var consumer) in consumers where consumer.waiting.remove(row.sequence) != nil {
            if row.message.isTransient {
                consumer.untoldPings += 1
            } else {
                (consumer.lost, consumer.untold) = (consumer.lost + 1, consumer.untold + 1)
                consumer.lostAt = now
            }
            consumers[name] = consumer
        }
    }

    // MARK: Consumers

    mutating func deleteConsumer(_ name: String) -> Bool {
        consumers.removeValue(forKey: name) != nil
    }

    mutating func acknowledge(_ sequences: [UInt64], _ name: String) -> [UInt64] {
        consumers[name]?.idleSince = now
        return sequences.filter { number in
            defer { review(number) }
            return consumers[name]?.held.removeValue(forKey: number) == nil
        }
    }

    mutating func lease(
        _ name: String,
        _ start: ConsumerStart,
        _ topics: [String],
        _ limit: Int,
        _ seconds: Int,
        pings: Bool
    ) -> LeaseAnswer {
        if let own = consumers[name]?.topics, !topics.isEmpty, topics != own {
            return .otherTopics(own)
        }
        guard consumers[name] != nil || consumers.count < limits.consumers else {
            return .tooManyConsumers(limit: limits.consumers)
        }
        let first = start == .oldest ? oldest(pings: true) : next
        var consumer =
            consumers[name] ?? Consumer(topics: topics, next: first, waiting: [], idleSince: now)
        consumer.takesPings = pings && consumer.topics.isEmpty
        consumer.waiting = Set(
            rows.filter { $0.sequence >= consumer.next && consumer.wants($0.message) }.map(
                \.sequence
            )
        )
        var lease = Lease()
        lease.lost = consumer.takesPings ? consumer.untoldPings : 0
        if consumers[name] == nil, start == .oldest, let unreadLostAt,
            rows.contains(where: { row in
                row.isUnread && consumer.wants(row.message)
                    && readers[row.message.topic]?.since ?? .max <= unreadLostAt
            })
        {
            lease.lost += UInt64(deleted.count(where: \.isUnread))
        }
        (consumer.untoldPings, consumer.idleSince) = (0, now)
        consumers[name] = consumer
        let ends = now + Int64(seconds) * 1_000
        let hasNew = !consumer.waiting.isEmpty && consumer.held.count < limits.leasesPerConsumer
        let expired = consumer.held.filter { $0.value.ends <= now }
        let urgent = expired.filter { _, held in
            !hasNew || held.attempt != 2 || now - held.ends >= Int64(seconds) * 4_000
        }
        leaseAgain(urgent, to: name, &lease, limit, ends)
        consumer = consumers[name] ?? consumer
        let room = min(limit - lease.entries.count, limits.leasesPerConsumer - consumer.held.count)
        for row in rows.filter({ consumer.waiting.contains($0.sequence) }).prefix(room) {
            consumer.held[row.sequence] = Held(
                ends: ends,
                attempt: 1,
                isTransient: row.message.isTransient
            )
            consumer.waiting.remove(row.sequence)
            lease.entries.append(
                Lease.Entry(sequence: row.sequence, attempt: 1, message: row.message)
            )
            fetch(row.sequence...row.sequence)
        }
        if room > 0 { consumer.next = consumer.waiting.min() ?? next }
        consumers[name] = consumer
        leaseAgain(expired.filter { urgent[$0.key] == nil }, to: name, &lease, limit, ends)
        consumer = consumers[name] ?? consumer
        lease.entries.sort { $0.sequence < $1.sequence }
        lease.behind = UInt64(consumer.waiting.count)
        lease.lost += consumer.untold
        if consumer.untold > 0 { (consumer.untold, consumer.lostAt) = (0, now) }
        consumers[name] = consumer
        if lease.entries.isEmpty, let ends = consumer.held.values.map(\.ends).min() {
            lease.again = .milliseconds(max(0, ends - now))
        }
        return .leased(lease)
    }

    private mutating func leaseAgain(
        _ expired: [UInt64: Held],
        to name: String,
        _ lease: inout Lease,
        _ limit: Int,
        _ ends: Int64
    ) {
        let expired = expired.sorted { ($0.value.ends, $0.key) < ($1.value.ends, $1.key) }
        for (sequence, held) in expired where lease.entries.count < limit {
            consumers[name]?.held[sequence] = nil
            guard var message = rows.first(where: { $0.sequence == sequence })?.message else {
                lease.lost += 1
                if !held.isTransient { lose(name) }
                continue
            }
            if held.attempt < limits.deliveryAttempts {
                consumers[name]?.held[sequence] = Held(
                    ends: ends,
                    attempt: held.attempt + 1,
                    isTransient: held.isTransient
                )
                lease.entries.append(
                    Lease.Entry(sequence: sequence, attempt: held.attempt + 1, message: message)
                )
                continue
            }
            let isDurable = rows.contains { $0.sequence == sequence && $0.isDurable }
            if dead.count >= limits.deadLetters.messages, !isDurable {
                lease.lost += 1
                if !held.isTransient { lose(name) }
                review(sequence)
                continue
            }
            if overflow > limits.inboxMessages {
                consumers[name]?.held[sequence] = held
                consumers[name]?.held[sequence]?.ends = now + 10_000
                continue
            }
            // A dead letter does not say in which room it was.
            message.isTransient = false
            dead.append(
                DeadLetter(
                    number: deadNext,
                    consumer: name,
                    sequence: sequence,
                    attempts: held.attempt,
                    message: message
                )
            )
            (deadNext, lease.dead) = (deadNext + 1, lease.dead + 1)
            review(sequence)
        }
    }

    private mutating func lose(_ name: String) {
        consumers[name]?.lost += 1
        consumers[name]?.lostAt = now
    }
}
