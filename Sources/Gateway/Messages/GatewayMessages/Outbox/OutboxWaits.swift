// SPDX-License-Identifier: Apache-2.0

import Journal
import Reactor
import Synchronization

/// The requests that wait for the outbox: for the results of their copies, or for room.
///
/// The copies of a batch have consecutive numbers in the outbox, so one entry follows all of them.
/// A single message is a batch of its copies.
final class OutboxWaits: Sendable {
    private struct Batch: Sendable {
        let numbers: Range<UInt64>
        var statuses: [OutboxStatus]
        var waiting: Int
    }

    private struct State: Sendable {
        /// Sorted by their numbers.
        var batches: [Batch] = []
        /// The requests, by the first number of their batch.
        var waiters = WaiterTable<Void>()
        var isEnding: Bool = false
        /// The first numbers of copies that have got another one, by that.
        var firstNumbers: [UInt64: UInt64] = [:]
        var roomVersion: UInt64 = 0
        var roomWaiters = WaiterTable<Void>()

        mutating func noteRoom() {
            roomVersion += 1
            roomWaiters.finishAll()
        }

        /// Finds the batch that has a number, by binary search.
        func index(of number: UInt64) -> Int? {
            var range = batches.indices
            while !range.isEmpty {
                let middle = (range.lowerBound + range.upperBound) / 2
                if batches[middle].numbers.contains(number) { return middle }
                range =
                    number < batches[middle].numbers.lowerBound
                    ? range.lowerBound..<middle : middle + 1..<range.upperBound
            }
            return nil
        }
    }

    private let state = Mutex(State())

    /// Grows whenever copies leave the outbox, or a recipient's share of it.
    var roomVersion: UInt64 { state.withLock { $0.roomVersion } }

    /// Begins to follow copies; call it on the journal's thread, so that no result comes before.
    func add(_ numbers: Range<UInt64>, _ statuses: [OutboxStatus]) {
        let waiting = statuses.count { $0 == .waiting }
        let batch = Batch(numbers: numbers, statuses: statuses, waiting: waiting)
        state.withLock { $0.batches.append(batch) }
    }

    /// Notes that a copy has another number; call it on the journal's thread.
    func renumber(_ former: UInt64, to number: UInt64) {
        state.withLock { state in
            state.noteRoom()
            let first = state.firstNumbers.removeValue(forKey: former) ?? former
            if state.index(of: first) != nil { state.firstNumbers[number] = first }
        }
    }

    /// Notes that copies wait no more.
    func complete(_ numbers: [UInt64], as status: OutboxStatus) {
        state.withLock { state in
            state.noteRoom()
            guard !state.batches.isEmpty else { return state.firstNumbers = [:] }
            for latest in numbers {
                let number = state.firstNumbers.removeValue(forKey: latest) ?? latest
                guard let index = state.index(of: number) else { continue }
                let first = state.batches[index].numbers.lowerBound
                state.batches[index].statuses[Int(number - first)] = status
                state.batches[index].waiting -= 1
                if state.batches[index].waiting == 0 { state.waiters.finish(first, with: ()) }
            }
        }
    }

    /// Waits until no copy of the batch waits or the time is over, and returns their statuses.
    func statuses(ofBatchAt first: UInt64, within timeout: Duration) async -> [OutboxStatus]? {
        let waiter = Waiter<Void>()
        let waits: Bool = state.withLock { state in
            guard !state.isEnding, let index = state.index(of: first),
                state.batches[index].waiting > 0
            else { return false }
            state.waiters.add(waiter, as: first)
            return true
        }
        if waits { _ = await waiter.wait(within: timeout) }
        return state.withLock { state in
            state.waiters.remove(first)
            return state.index(of: first).map { state.batches.remove(at: $0).statuses }
        }
    }

    /// Waits until `roomVersion` has grown; false if the time is over first, or the API server
    /// ends.
    func hasRoom(since version: UInt64, within timeout: Duration) async -> Bool {
        let waiter = Waiter<Void>()
        let number: UInt64? = state.withLock { state in
            !state.isEnding && state.roomVersion == version ? state.roomWaiters.add(waiter) : nil
        }
        if let number {
            _ = await waiter.wait(within: timeout)
            state.withLock { _ = $0.roomWaiters.remove(number) }
        }
        return state.withLock { !$0.isEnding && $0.roomVersion != version }
    }

    /// Ends every wait, now and from now on.
    func end() {
        state.withLock { state in
            state.isEnding = true
            state.waiters.finishAll()
            state.roomWaiters.finishAll()
        }
    }
}

extension OutboxPost {
    /// The recipients of all messages, each once, in the order of their first copy.
    static func recipients(of posts: [OutboxPost]) -> [String] {
        var names: [String] = []
        var seen: Set<String> = []
        for post in posts {
            for name in post.recipients where name != names.last && seen.insert(name).inserted {
                names.append(name)
            }
        }
        return names
    }
}
