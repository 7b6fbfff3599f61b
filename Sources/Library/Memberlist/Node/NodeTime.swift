// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Reactor

/// A moment by both clocks of a node.
package struct NodeTime: Equatable, Sendable {
    /// Says what came first, also if the time of day was set in between.
    package let instant: Instant
    /// Milliseconds since 1970-01-01T00:00:00Z, for people to read.
    package let unixMilliseconds: Int64
}

/// Converts moments of the monotonic clock to wall-clock time.
struct WallClockOffset {
    let now: Instant
    let wallMicroseconds: Int64

    /// Reads both clocks.
    static var present: WallClockOffset {
        WallClockOffset(now: MonotonicClock.now, wallMicroseconds: UnixTime.now.microseconds)
    }

    func unixMilliseconds(at instant: Instant) -> Int64 {
        (wallMicroseconds + (instant - now).nanoseconds / 1_000) / 1_000
    }

    func instant(atUnixMilliseconds time: Int64) -> Instant {
        now + (.milliseconds(time) - .microseconds(wallMicroseconds))
    }

    /// Follows a time of day that was set by a second or more, and returns whether it was.
    ///
    /// After less, the same moment would have another time in each snapshot.
    @discardableResult
    mutating func follow(_ present: WallClockOffset) -> Bool {
        let difference = present.wallMicroseconds / 1_000 - unixMilliseconds(at: present.now)
        guard abs(difference) >= 1_000 else { return false }
        self = present
        return true
    }
}
