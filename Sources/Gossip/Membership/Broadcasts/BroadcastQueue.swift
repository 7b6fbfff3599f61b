// SPDX-License-Identifier: Apache-2.0

import Wire

/// Broadcasts that wait for the next packets: least sent first, then longest, then newest
/// (protocol §12.1; memberlist's `TransmitLimitedQueue`).
///
/// ```
/// sent       length     submissions
/// never      70 bytes   #9 #8 #5
/// never      41 bytes   #7
/// once       70 bytes   #6 #2 #1
/// ```
///
/// Each broadcast has a place in three arrays, and its ticket names the place. The number of a
/// submission is never used again (protocol §12.1).
struct BroadcastQueue: Sendable {
    /// Broadcasts for one packet that are equally long and were sent equally often.
    private struct Run {
        let length: Int
        let tier: Int
        let taken: Range<Int>
    }

    /// By place; `nil` if the place is free.
    private var broadcasts: [Broadcast?] = []
    private var tickets: [BroadcastTicket] = []
    /// How often each was sent.
    private var transmits: [Int] = []
    private var freePlaces: [UInt32] = []
    /// Finds places by subject.
    private var index = NameIndex()
    /// The order, by how often the broadcasts were sent.
    private var tiers: [BroadcastTier] = []
    private var submissions: UInt64 = 0
    /// No queued broadcast is shorter.
    private var shortest = Int.max
    /// About as many as one packet holds.
    private static let usualMessages = 32

    var count: Int { broadcasts.count - freePlaces.count }
    var isEmpty: Bool { count == 0 }
    var inOrderOfSubmission: [Broadcast] { placesInOrder.compactMap { broadcasts[$0] } }

    private var placesInOrder: [Int] {
        broadcasts.indices.filter { broadcasts[$0] != nil }.sorted { tickets[$0] < tickets[$1] }
    }

    /// The queued broadcast about `subject`.
    subscript(about subject: MemberName) -> Broadcast? {
        place(of: subject, subject.hashValue).flatMap { broadcasts[$0] }
    }

    private func place(of subject: MemberName, _ hash: Int) -> Int? {
        index.slot(hash) { broadcasts[$0]?.subject == subject }
    }

    /// Queues a broadcast; returns the one about the same subject that it replaces.
    mutating func submit(_ broadcast: Broadcast) -> Broadcast? {
        submissions += 1
        let hash = broadcast.subjectHash
        var replaced: Broadcast?
        if let subject = broadcast.subject, let older = self.place(of: subject, hash) {
            replaced = remove(older)
        }
        let place = freePlaces.popLast().map(Int.init) ?? broadcasts.count
        if place == broadcasts.count {
            broadcasts.append(nil)
            tickets.append(BroadcastTicket(number: 0, place: 0))
            transmits.append(0)
        }
        let ticket = BroadcastTicket(number: submissions, place: place)
        broadcasts[place] = broadcast
        tickets[place] = ticket
        transmits[place] = 0
        if broadcast.subject != nil {
            let broadcasts = broadcasts
            index.insert(place, hash) { broadcasts[$0]?.subjectHash ?? 0 }
        }
        let length = broadcast.bytes.count
        shortest = min(shortest, length)
        addTiers(upTo: 0)
        tiers[0].insert(CollectionOfOne(ticket), length: length)
        return replaced
    }

    /// Takes the broadcasts that fit into `budget` bytes, if each costs `overhead` bytes more.
    ///
    /// - Returns: the messages in order, and the broadcasts that have left the queue because they
    ///   were sent `transmitLimit` times.
    mutating func take(
        budget: Int,
        overhead: Int,
        atMost limit: Int,
        transmitLimit: Int
    ) -> (messages: [[UInt8]], finished: [Broadcast]) {
        guard !isEmpty else { return ([], []) }
        let (taken, runs) = pop(budget: budget, overhead: overhead, atMost: limit)
        let messages = taken.compactMap { broadcasts[$0.place]?.bytes }
        return (messages, requeue(taken, runs, transmitLimit))
    }

    /// Takes the tickets of what fits out of the order.
    private mutating func pop(
        budget: Int,
        overhead: Int,
        atMost limit: Int
    ) -> (taken: [BroadcastTicket], runs: [Run]) {
        var taken: [BroadcastTicket] = []
        var runs: [Run] = []
        taken.reserveCapacity(Self.usualMessages)
        var free = budget - overhead
        for tier in tiers.indices {
            // Most packets are full before the last tier.
            guard free >= shortest, taken.count < limit else { break }
            while free > 0, taken.count < limit {
                let start = taken.count
                let length = tiers[tier].pop(
                    into: free,
                    overhead: overhead,
                    atMost: limit - start,
                    &taken
                )
                guard let length else { break }
                free -= (length + overhead) * (taken.count - start)
                runs.append(Run(length: length, tier: tier, taken: start..<taken.count))
            }
        }
        return (taken, runs)
    }

    /// Counts a transmission, and puts the tickets back into the order; removes and returns the
    /// broadcasts that were sent often enough.
    private mutating func requeue(
        _ taken: [BroadcastTicket],
        _ runs: [Run],
        _ transmitLimit: Int
    ) -> [Broadcast] {
        var finished: [Broadcast] = []
        for run in runs {
            guard run.tier + 1 < transmitLimit else {
                finished += taken[run.taken].compactMap { free($0.place) }
                continue
            }
            for ticket in taken[run.taken] { transmits[ticket.place] += 1 }
            addTiers(upTo: run.tier + 1)
            tiers[run.tier + 1].insert(taken[run.taken], length: run.length)
        }
        return finished
    }

    /// Drops broadcasts from the end of the order until `count` are left.
    mutating func prune(to count: Int) -> [Broadcast] {
        var dropped: [Broadcast] = []
        while self.count > max(0, count), let tier = tiers.lastIndex(where: { !$0.isEmpty }),
            let ticket = tiers[tier].popLast(), let broadcast = free(ticket.place)
        {
            dropped.append(broadcast)
        }
        return dropped
    }

    /// Drops the broadcasts that are longer than `length` bytes, oldest first.
    mutating func remove(longerThan length: Int) -> [Broadcast] {
        placesInOrder.filter { broadcasts[$0].map { $0.bytes.count > length } ?? false }
            .compactMap { remove($0) }
    }

    private mutating func addTiers(upTo tier: Int) {
        while tiers.count <= tier { tiers.append(BroadcastTier()) }
    }

    private mutating func remove(_ place: Int) -> Broadcast? {
        let length = broadcasts[place]?.bytes.count ?? 0
        tiers[transmits[place]].remove(tickets[place], length: length)
        return free(place)
    }

    /// Frees the place of a broadcast that no tier holds any more; the last one frees all memory.
    private mutating func free(_ place: Int) -> Broadcast? {
        guard let broadcast = broadcasts[place] else { return nil }
        if broadcast.subject != nil {
            let broadcasts = broadcasts
            index.remove(place, broadcast.subjectHash) { broadcasts[$0]?.subjectHash ?? 0 }
        }
        broadcasts[place] = nil
        freePlaces.append(UInt32(place))
        if isEmpty {
            let submissions = submissions
            self = BroadcastQueue()
            self.submissions = submissions
        }
        return broadcast
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        var ordered = 0
        for tier in tiers.indices {
            tiers[tier].checkInvariants()
            ordered += tiers[tier].count
        }
        precondition(ordered == count, "\(ordered) broadcasts in order of \(count)")
        var named = 0
        for place in broadcasts.indices {
            guard let broadcast = broadcasts[place] else { continue }
            precondition(tickets[place].place == place, "a broadcast is not in its place")
            precondition(broadcast.bytes.count >= shortest, "one is shorter than the shortest")
            guard let subject = broadcast.subject else { continue }
            named += 1
            let found = self.place(of: subject, broadcast.subjectHash)
            precondition(found == place, "the broadcast about \(subject) is not found")
        }
        precondition(index.count == named, "\(index.count) names of \(named)")
    }
}

/// One gossiped message (protocol §12.1).
///
/// A single word: most broadcasts are announcements, which the member table holds as well.
enum Broadcast: Sendable {
    case announcement(Announcement)
    case other(EncodedBroadcast)

    init(bytes: [UInt8], subject: MemberName?, operation: Operation?) {
        self = .other(EncodedBroadcast(bytes: bytes, subject: subject, operation: operation))
    }

    /// The encoded message.
    var bytes: [UInt8] {
        switch self {
        case .announcement(let announcement): announcement.encoded
        case .other(let broadcast): broadcast.bytes
        }
    }

    /// The member that the message is about, or the name that the application gave it; a newer
    /// broadcast with the same subject replaces this one.
    var subject: MemberName? {
        switch self {
        case .announcement(let announcement): announcement.alive.node
        case .other(let broadcast): broadcast.subject
        }
    }

    /// The hash of the subject's name; different in every process.
    var subjectHash: Int {
        switch self {
        case .announcement(let announcement): announcement.nameHash
        case .other(let broadcast): broadcast.subjectHash
        }
    }

    /// Completes when the broadcast leaves the queue.
    var operation: Operation? {
        guard case .other(let broadcast) = self else { return nil }
        return broadcast.operation
    }
}

extension Broadcast: Equatable {
    static func == (a: Self, b: Self) -> Bool {
        a.bytes == b.bytes && a.subject == b.subject && a.operation == b.operation
    }
}

/// The content of a broadcast that is no shared announcement.
final class EncodedBroadcast: Sendable {
    let bytes: [UInt8]
    let subject: MemberName?
    let subjectHash: Int
    let operation: Operation?

    init(bytes: [UInt8], subject: MemberName?, operation: Operation?) {
        self.bytes = bytes
        self.subject = subject
        subjectHash = subject?.hashValue ?? 0
        self.operation = operation
    }
}
