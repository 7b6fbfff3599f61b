// SPDX-License-Identifier: Apache-2.0

import Reactor

/// The journal's time, in which leases, times to live and the age of idempotency keys are counted.
///
/// While the journal is open, its time follows a clock that cannot be set. So nothing expires or
/// lasts longer because the time of day was wrong, or was corrected. How long the journal was
/// closed is measured by the same clock, or by the time of day if the machine was restarted.
struct JournalClock: Equatable, Sendable {
    /// Milliseconds; the time of day when the journal was made, and then what has passed.
    private(set) var time: Int64
    /// The time of day at that time, in milliseconds since 1970.
    ///
    /// It is never set back below what has passed since the journal was opened. Otherwise a node
    /// that ends while the machine believes to be in 1970 would find itself half a century late.
    private(set) var wall: Int64
    /// What to add to the machine's steady clock for the journal's time.
    private(set) var offset: Int64 = 0
    /// What to add to the journal's time for the earliest credible time of day.
    private var wallOffset: Int64 = 0

    /// Creates the clock as the file contains it.
    init(time: Int64, wall: Int64) {
        self.time = time
        self.wall = wall
    }

    /// Counts the time for which the journal was closed.
    ///
    /// - `offset`: of the last opening, if the machine has not been restarted since.
    mutating func open(at now: ClockReading, offset: Int64?) {
        let closed = offset.map { now.steady &+ $0 &- time } ?? now.wall &- wall
        time &+= max(0, closed)
        wallOffset = wall &+ max(0, closed) &- time
        self.offset = time &- now.steady
        advance(to: now)
    }

    /// Follows the machine's clocks; an earlier reading changes nothing.
    mutating func advance(to now: ClockReading) {
        time = max(time, now.steady &+ offset)
        wall = max(now.wall, time &+ wallOffset)
    }

    /// Whether a second has passed since `saved`, or the time of day was set.
    ///
    /// Until then `saved` gives the same time at the next opening, or one that is up to a second
    /// earlier if the machine is killed, and starts with its time of day set back.
    func isFar(from saved: JournalClock) -> Bool {
        time &- saved.time >= 1_000 || wall &- saved.wall >= 1_000 || wall < saved.wall
    }

    /// Returns the time after this duration, at most a century from now.
    func after(_ duration: Duration) -> Int64 {
        let century: Int64 = 100 * 365 * 24 * 60 * 60
        let seconds = min(max(0, duration.components.seconds), century)
        let rest = seconds == century ? 0 : duration.components.attoseconds / 1_000_000_000_000_000
        return time &+ seconds * 1_000 &+ max(0, rest)
    }
}

/// What the machine's clocks show at one moment.
package struct ClockReading: Equatable, Sendable {
    /// The time of day in milliseconds since 1970-01-01T00:00:00Z.
    ///
    /// It may be wrong, and may jump.
    package var wall: Int64
    /// Milliseconds since the machine was started, sleep included.
    package var steady: Int64
    /// Names the run of the machine in which `steady` counts; 0 if that is unknown.
    package var boot: UInt64

    package init(wall: Int64, steady: Int64, boot: UInt64) {
        self.wall = wall
        self.steady = steady
        self.boot = boot
    }

    /// The machine's clocks now.
    package static var now: ClockReading {
        ClockReading(
            wall: UnixTime.now.milliseconds,
            steady: SystemClock.sinceBoot / 1_000_000,
            boot: SystemClock.boot
        )
    }
}
