// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Reactor
import Synchronization
import Wire

/// Counts what has failed its checksum, until an hour has passed without another.
package struct RecentDamage: Sendable {
    private static let memory: Duration = .seconds(3_600)
    /// The damaged items that get a line in the log within that time.
    private static let logged: Int = 20

    private var count: Int = 0
    private var latest: Instant?

    package init() {}

    package func count(at now: Instant) -> Int {
        latest.map { now - $0 < Self.memory } == true ? count : 0
    }

    /// Returns whether this one is logged.
    package mutating func note(at now: Instant) -> Bool {
        count = count(at: now) + 1
        latest = now
        return count <= Self.logged
    }
}

/// The messages that have failed their checksum, each once however often it is read.
package final class DamagedMessages: Sendable {
    package enum Place: Hashable, Sendable {
        case inbox(sequence: UInt64)
        case deadLetter(number: UInt64)
        case outbox(message: String, recipient: String)
        /// A batch on its way from another member, which sends it again.
        case batch(from: String)
    }

    private struct State: Sendable {
        var recent = RecentDamage()
        var known: Set<Place> = []
        var hook: (@Sendable (Place) -> Void)?
    }

    private static let knownLimit: Int = 10_000

    private let state = Mutex(State())

    package var recent: Int { state.withLock { $0.recent.count(at: MonotonicClock.now) } }

    /// Sets the function that logs one; it must not block.
    package func whenFound(_ hook: @escaping @Sendable (Place) -> Void) {
        state.withLock { $0.hook = hook }
    }

    package func note(_ place: Place) {
        let now: Instant = MonotonicClock.now
        let hook: (@Sendable (Place) -> Void)? = state.withLock { state in
            if state.recent.count(at: now) == 0 || state.known.count >= Self.knownLimit {
                state.known = []
            }
            return state.known.insert(place).inserted && state.recent.note(at: now)
                ? state.hook : nil
        }
        hook?(place)
    }
}

/// The checksum of a stored message: the CRC-32 of its payload, XOR that of its origin.
///
/// A batch has one origin, so that part is computed once for all its messages.
struct MessageChecksum {
    private let origin: UInt32

    init(topic: String?) { origin = topic.map { Checksum.of(Array($0.utf8)) } ?? 0 }

    init(originOf message: JournalMessage) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(64)
        withUnsafeBytes(of: message.receivedAtUnixMilliseconds.bigEndian) { bytes += $0 }
        bytes += (message.sender ?? "").utf8
        bytes += message.carrier.utf8
        bytes += (message.topic ?? "").utf8
        origin = Checksum.of(bytes)
    }

    func of(_ payload: [UInt8]) -> UInt32 { Checksum.of(payload) ^ origin }
}
