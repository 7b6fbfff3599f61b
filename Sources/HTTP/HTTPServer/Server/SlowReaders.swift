// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Bounds the memory of the responses that wait for clients, on one loop.
///
/// Each proxied response may have a window here, and thousands of clients may stop reading at once.
struct SlowReaders {
    private let limit: Int
    private var readers: [SessionID: (bytes: Int, lastWrite: Instant)] = [:]
    private var total: Int = 0

    init(limit: Int = 512 << 20) { self.limit = limit }

    var isEmpty: Bool { total == 0 }

    /// Notes what waits for a client; above the limit, returns those that have read least lately.
    mutating func note(_ bytes: Int, for session: SessionID, lastWrite: Instant) -> [SessionID] {
        remove(session)
        guard bytes > 0 else { return [] }
        readers[session] = (bytes, lastWrite)
        total += bytes
        guard total > limit else { return [] }
        var evicted: [SessionID] = []
        // An eighth more than needed, so that sorting is rare.
        for (id, _) in readers.sorted(by: { $0.value.lastWrite < $1.value.lastWrite })
        where total > limit - limit / 8 {
            remove(id)
            evicted.append(id)
        }
        return evicted
    }

    mutating func remove(_ session: SessionID) {
        total -= readers.removeValue(forKey: session)?.bytes ?? 0
    }
}
