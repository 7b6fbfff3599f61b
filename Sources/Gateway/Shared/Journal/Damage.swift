// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Reactor
import Synchronization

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
        /// A row of a table without messages, such as a stored response.
        case row(table: String, key: String)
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
