// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Synchronization

/// Counts the memory of the responses that wait for clients and members, in the whole process.
///
/// Whoever holds such bytes counts them here. Whoever reads a response asks its `ReadAhead`, which
/// allows less the more is held. Only if that does not suffice does the server cut clients off.
package final class ResponseMemory: Sendable {
    /// Counts some bytes for as long as it exists.
    package struct Charge: ~Copyable, Sendable {
        private var bytes: Int = 0

        package init() {}

        deinit { if bytes != 0 { ResponseMemory.shared.add(-bytes) } }

        package mutating func set(_ count: Int) {
            if count != bytes { ResponseMemory.shared.add(count - exchange(&bytes, with: count)) }
        }
    }

    /// A quarter of what the process may use; the kernel needs as much again for the sockets.
    package static let shared = ResponseMemory(limit: min(Machine.memoryBytes / 4, 512 << 20))

    /// So much is not worth saving.
    private static let plentyBytes: Int = 4 << 20

    package let limit: Int
    private let count = Atomic<Int>(0)
    /// Whether enough was held to be worth giving back to the system.
    private let wasLarge = Atomic<Bool>(false)

    package init(limit: Int) { self.limit = limit }

    package var held: Int { count.load(ordering: .relaxed) }
    package var isPlenty: Bool { held < Self.plentyBytes }
    package var isScarce: Bool { held >= limit / 2 }

    package func add(_ bytes: Int) {
        let total: Int = count.add(bytes, ordering: .relaxed).newValue
        if total >= 4 * Self.plentyBytes {
            wasLarge.store(true, ordering: .relaxed)
        } else if total == 0, wasLarge.exchange(false, ordering: .relaxed) {
            CrowdMemory.giveBack()
        }
    }
}

/// Says how far the source of one response may be ahead of its client.
///
/// While few responses wait, each gets the largest window, which takes the fewest calls. Otherwise
/// a client gets what it takes in about 25 ms.
package struct ReadAhead: Sendable {
    package static let largest: Int = 256 << 10
    /// One record of TLS, and what is left of it when memory is scarce.
    private static let least: (usual: Int, scarce: Int) = (16 << 10, 4 << 10)
    private static let halfLife: Duration = .milliseconds(250)

    /// The bytes that the client has taken, halved after each `halfLife`.
    private var recent: Int = 0
    private var halvedAt: Instant = .origin

    package init() {}

    package mutating func noteTaken(_ count: Int, at now: Instant) {
        let halvings: Int64 = (now - halvedAt).nanoseconds / Self.halfLife.nanoseconds
        if halvings > 0 { (recent, halvedAt) = (recent >> halvings, now) }
        recent += count
    }

    package func window(in memory: ResponseMemory = .shared) -> Int {
        guard !memory.isPlenty else { return Self.largest }
        let least: Int = memory.isScarce ? Self.least.scarce : Self.least.usual
        // The buffers of the sockets take the first megabyte at once, also for a slow client.
        return min(Self.largest, max(least, (recent - (1 << 20)) / 16))
    }
}
