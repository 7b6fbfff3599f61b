// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor

/// Counts what waits for the clients of one loop in the `ResponseMemory`, and keeps its limit.
struct SlowReaders {
    /// What a connection takes beside the bytes that wait, most of it for TLS.
    static let connectionBytes: Int = 32 << 10

    private let memory: ResponseMemory
    private var readers: [SessionID: (bytes: Int, lastWrite: Instant)] = [:]
    private var total: Int = 0

    init(in memory: ResponseMemory = .shared) { self.memory = memory }

    var isEmpty: Bool { total == 0 }

    /// Counts more bytes until the next `note`, so that the other responses of this turn see them.
    mutating func add(_ bytes: Int, for session: SessionID, at now: Instant) {
        readers[session, default: (0, now)].bytes += bytes
        change(by: bytes)
    }

    /// Notes what waits for a client; above the limit, returns those that have read least lately.
    mutating func note(_ bytes: Int, for session: SessionID, lastWrite: Instant) -> [SessionID] {
        guard bytes > 0 else {
            remove(session)
            return []
        }
        change(by: bytes - (readers.updateValue((bytes, lastWrite), forKey: session)?.bytes ?? 0))
        // The clients of a loop that holds little, such as the API's, are not to blame.
        let spared: Int = memory.limit / 16
        guard memory.held > memory.limit, total > spared else { return [] }
        var evicted: [SessionID] = []
        // An eighth more than needed, so that sorting is rare.
        for (id, _) in readers.sorted(by: { $0.value.lastWrite < $1.value.lastWrite })
        where memory.held > memory.limit / 8 * 7 && total > spared {
            remove(id)
            evicted.append(id)
        }
        return evicted
    }

    mutating func remove(_ session: SessionID) {
        if let former = readers.removeValue(forKey: session) { change(by: -former.bytes) }
    }

    private mutating func change(by bytes: Int) {
        total += bytes
        memory.add(bytes)
    }
}
