// SPDX-License-Identifier: Apache-2.0

import DequeModule

/// The copies of messages on a lane that its peer has not acknowledged, oldest first.
struct UnacknowledgedMessages {
    /// A copy, and the number of its last frame, which grows from copy to copy.
    typealias Entry = (frame: UInt64, copy: MessageCopy)

    private var entries: Deque<Entry> = []
    /// How many of the first entries the peer's system is known to have received.
    private var sent = 0

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    /// Whether the peer's system may still lack some copy.
    var hasUnsent: Bool { sent < entries.count }

    mutating func append(_ copy: MessageCopy, frame: UInt64) { entries.append((frame, copy)) }

    /// Notes that the peer's system has every frame up to this one.
    ///
    /// - Returns: the copies for which that is news.
    mutating func sent(through frame: UInt64) -> [MessageCopy] {
        let start = sent
        while sent < entries.count, entries[sent].frame <= frame { sent += 1 }
        return entries[start..<sent].map(\.copy)
    }

    /// Removes and returns the copies up to this frame.
    mutating func removeAcknowledged(through frame: UInt64) -> [MessageCopy] {
        var copies: [MessageCopy] = []
        while let first = entries.first, first.frame <= frame {
            copies.append(first.copy)
            entries.removeFirst()
        }
        sent = max(0, sent - copies.count)
        return copies
    }

    /// Removes a copy if `withdraw` takes back the message of its frame.
    mutating func remove(_ copy: MessageCopy, if withdraw: (UInt64) -> Bool) -> Bool {
        // Messages expire in about the order in which they were sent, so the search is short.
        let found = entries.firstIndex {
            $0.copy.message === copy.message && $0.copy.index == copy.index
        }
        guard let found, withdraw(entries[found].frame) else { return false }
        entries.remove(at: found)
        if found < sent { sent -= 1 }
        return true
    }

    mutating func removeAll() -> [Entry] {
        defer { self = UnacknowledgedMessages() }
        return Array(entries)
    }
}
