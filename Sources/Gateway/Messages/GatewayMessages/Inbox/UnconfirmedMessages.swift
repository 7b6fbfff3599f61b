// SPDX-License-Identifier: Apache-2.0

import Journal
import MessageBuffers
import Reactor
import Synchronization

/// The durable messages in an inbox without a journal, until a reader has had them.
///
/// A restart empties such an inbox, so the sender must keep them until then. It offers them again
/// and again; each enters the inbox once, or once more if newer messages have pushed it out.
final class UnconfirmedMessages: Sendable {
    /// Messages that are followed; above it all are forgotten, and enter the inbox again.
    private static let limit: Int = 65_536

    private struct Key: Hashable, Sendable {
        let position: StreamPosition
        /// A machine that resumes from a snapshot gives other messages the same positions.
        let payload: Int
    }

    private struct State: Sendable {
        /// The number of each message in the inbox.
        var numbers: [Key: UInt64] = [:]
        var unread: Set<UInt64> = []
        /// The offers that wait for a reader, by the number of their last message.
        var waiters = WaiterTable<Void>()
    }

    /// Taken before the feed's lock, so that no message is read before it is noted here.
    private let state = Mutex(State())

    /// Puts the new messages of an offer into the inbox, and waits a moment for their reader.
    ///
    /// - Returns: how many of the first messages were read; the caller confirms these.
    func offer(
        _ messages: [(InboxMessage, StreamPosition)],
        to feed: Feed,
        waiting time: Duration
    ) async -> Int {
        let offered = Self.fitting(messages, into: feed.limits.inbox).map {
            (key: Key(position: $1, payload: $0.payload.hashValue), message: $0)
        }
        let waiter = Waiter<Void>()
        let awaited: UInt64? = state.withLock { state in
            if state.numbers.count > Self.limit { (state.numbers, state.unread) = ([:], []) }
            let dropped: UInt64 = feed.lastDropped
            let new = offered.filter { key, _ in
                guard let number = state.numbers[key] else { return true }
                return number <= dropped && state.unread.remove(number) != nil
            }
            var keys = new.lazy.map(\.key).makeIterator()
            feed.take(new.map(\.message)) { number in
                if let key = keys.next() { state.numbers[key] = number }
                state.unread.insert(number)
            }
            let last: UInt64? = offered.lazy.compactMap { [state] in state.numbers[$0.key] }
                .filter(state.unread.contains).last
            if let last { state.waiters.add(waiter, as: last) }
            return last
        }
        if awaited != nil { _ = await waiter.wait(within: time) }
        return state.withLock { state in
            if let awaited { state.waiters.remove(awaited) }
            let read = offered.prefix { key, _ in
                state.numbers[key].map(state.unread.contains) == false
            }
            for (key, _) in read { state.numbers[key] = nil }
            return read.count
        }
    }

    /// Notes that a reader has had the messages with these numbers.
    func noteFetch(of numbers: [UInt64]) {
        state.withLock { state in
            guard !state.unread.isEmpty else { return }
            for number in numbers where state.unread.remove(number) != nil {
                state.waiters.finish(number, with: ())
            }
        }
    }

    /// The first messages, up to half of the inbox; more would push out each other.
    private static func fitting(
        _ messages: [(InboxMessage, StreamPosition)],
        into limits: InboxLimits
    ) -> ArraySlice<(InboxMessage, StreamPosition)> {
        var bytes: Int = 0
        let count: Int = messages.prefix(limits.messages / 2).prefix { message, _ in
            bytes += message.size
            return bytes <= limits.bytes / 2
        }.count
        return messages.prefix(max(1, count))
    }
}
