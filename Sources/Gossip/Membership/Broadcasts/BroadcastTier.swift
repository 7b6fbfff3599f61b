// SPDX-License-Identifier: Apache-2.0

/// The broadcasts that were sent equally often: longest first, then newest (protocol §12.1).
///
/// Each length has a bucket, so a binary search finds the longest broadcasts that fit.
struct BroadcastTier: Sendable {
    private struct Bucket {
        let length: Int
        var tickets = TicketList()
    }

    /// By length, ascending; each holds a ticket.
    private var buckets: [Bucket] = []

    var isEmpty: Bool { buckets.isEmpty }
    var count: Int { buckets.reduce(0) { $0 + $1.tickets.count } }

    /// Inserts tickets, newest first, of broadcasts that are all `length` bytes long.
    mutating func insert(_ run: some RandomAccessCollection<BroadcastTicket>, length: Int) {
        let index = firstBucket(notShorterThan: length)
        if index == buckets.count || buckets[index].length != length {
            buckets.insert(Bucket(length: length), at: index)
        }
        buckets[index].tickets.insert(run)
    }

    mutating func remove(_ ticket: BroadcastTicket, length: Int) {
        let index = firstBucket(notShorterThan: length)
        guard index < buckets.count, buckets[index].length == length else { return }
        buckets[index].tickets.remove(ticket)
        if buckets[index].tickets.isEmpty { buckets.remove(at: index) }
    }

    /// Moves the first tickets in order that fit into `space` bytes to the end of `taken`.
    ///
    /// Takes broadcasts of one length only, at most `limit`; each costs `overhead` bytes more.
    ///
    /// - Returns: their length; `nil` if no broadcast fits.
    mutating func pop(
        into space: Int,
        overhead: Int,
        atMost limit: Int,
        _ taken: inout [BroadcastTicket]
    ) -> Int? {
        let index = firstBucket(notShorterThan: space + 1) - 1
        guard index >= 0 else { return nil }
        let length = buckets[index].length
        let fitting = 1 + (space - length) / max(1, length + overhead)
        buckets[index].tickets.popNewest(min(limit, fitting), into: &taken)
        if buckets[index].tickets.isEmpty { buckets.remove(at: index) }
        return length
    }

    /// Removes the last ticket in order.
    mutating func popLast() -> BroadcastTicket? {
        guard !buckets.isEmpty else { return nil }
        let ticket = buckets[0].tickets.popOldest()
        if buckets[0].tickets.isEmpty { buckets.remove(at: 0) }
        return ticket
    }

    private func firstBucket(notShorterThan length: Int) -> Int {
        var low = 0
        var high = buckets.count
        while low < high {
            let middle = (low + high) / 2
            if buckets[middle].length < length { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        var shorter = -1
        for index in buckets.indices {
            let length = buckets[index].length
            precondition(shorter < length, "lengths are out of order")
            shorter = length
            let tickets = buckets[index].tickets.newestFirst
            precondition(!tickets.isEmpty, "an empty bucket is kept")
            for next in tickets.indices.dropFirst() {
                let isOlder = tickets[next] < tickets[next - 1]
                precondition(isOlder, "numbers of length \(length) are out of order")
            }
        }
    }
}

/// Tickets, newest first, in an array with free room at both ends.
///
/// New broadcasts are added at the front. Broadcasts that were sent once more are mostly older than
/// the others of their tier, and are added at the end.
struct TicketList: Sendable {
    /// The elements before `start` are unused.
    private var tickets: [BroadcastTicket] = []
    private var start = 0

    var count: Int { tickets.count - start }
    var isEmpty: Bool { count == 0 }
    var newestFirst: ArraySlice<BroadcastTicket> { tickets[start...] }

    /// Inserts tickets, newest first; most often no other ticket belongs between them.
    mutating func insert(_ run: some RandomAccessCollection<BroadcastTicket>) {
        guard let newest = run.first, let oldest = run.last else { return }
        let place = place(of: newest)
        guard place == tickets.count || tickets[place] < oldest else {
            for ticket in run { insert(CollectionOfOne(ticket)) }
            return
        }
        guard place == start, !isEmpty else { return tickets.insert(contentsOf: run, at: place) }
        if start < run.count {
            let room = max(run.count, count)
            tickets.insert(contentsOf: repeatElement(newest, count: room), at: 0)
            start += room
        }
        start -= run.count
        tickets.replaceSubrange(start..<start + run.count, with: run)
    }

    /// Removes `ticket` if it is in the list.
    mutating func remove(_ ticket: BroadcastTicket) {
        let place = place(of: ticket)
        if place < tickets.count, tickets[place] == ticket { tickets.remove(at: place) }
    }

    /// Moves up to `count` of the newest tickets to the end of `taken`.
    mutating func popNewest(_ count: Int, into taken: inout [BroadcastTicket]) {
        let end = min(start + count, tickets.count)
        taken.append(contentsOf: tickets[start..<end])
        start = end
        guard start > 32, start > tickets.count / 2 else { return }
        tickets.removeFirst(start)
        start = 0
    }

    mutating func popOldest() -> BroadcastTicket? { isEmpty ? nil : tickets.popLast() }

    /// Where `ticket` is, or where it belongs.
    private func place(of ticket: BroadcastTicket) -> Int {
        // Almost always at one of the ends.
        guard !isEmpty, ticket <= tickets[start] else { return start }
        if ticket < tickets[tickets.count - 1] { return tickets.count }
        var low = start
        var high = tickets.count
        while low < high {
            let middle = (low + high) / 2
            if ticket < tickets[middle] { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

/// The number of a broadcast's submission, and its place in the queue, in one word that is ordered
/// by the number.
///
/// The number has 40 bits: enough for a thousand submissions a second for 34 years.
struct BroadcastTicket: Comparable, Sendable {
    private let word: UInt64
    private static let placeBits: UInt64 = 24

    init(number: UInt64, place: Int) { word = number << Self.placeBits | UInt64(place) }

    var place: Int { Int(word & ((1 << Self.placeBits) - 1)) }

    static func < (a: Self, b: Self) -> Bool { a.word < b.word }
}
