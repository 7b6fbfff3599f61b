// SPDX-License-Identifier: Apache-2.0

/// A time, in nanoseconds since an origin that the driver chooses.
///
/// Unlike `ContinuousClock.Instant`, it can be made from a number, so that a run can be replayed.
/// Arithmetic saturates.
package struct Instant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the driver's origin.
    package let nanoseconds: Int64

    package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    /// The driver's origin.
    package static let origin = Instant(nanoseconds: 0)

    /// Later than every deadline.
    package static let distantFuture = Instant(nanoseconds: .max)

    package static func < (a: Self, b: Self) -> Bool { a.nanoseconds < b.nanoseconds }

    package static func + (instant: Self, duration: Duration) -> Self {
        let (sum, overflow) = instant.nanoseconds.addingReportingOverflow(duration.nanoseconds)
        guard overflow else { return Instant(nanoseconds: sum) }
        return Instant(nanoseconds: duration < .zero ? .min : .max)
    }

    package static func - (instant: Self, duration: Duration) -> Self {
        let (rest, overflow) = instant.nanoseconds.subtractingReportingOverflow(
            duration.nanoseconds
        )
        guard overflow else { return Instant(nanoseconds: rest) }
        return Instant(nanoseconds: duration < .zero ? .max : .min)
    }

    /// The time from `b` to `a`; negative if `a` is earlier.
    package static func - (a: Self, b: Self) -> Duration {
        let (difference, overflow) = a.nanoseconds.subtractingReportingOverflow(b.nanoseconds)
        guard overflow else { return Duration(attoseconds: Int128(difference) &* 1_000_000_000) }
        return .nanoseconds(a < b ? Int64.min : Int64.max)
    }

    package static func += (instant: inout Self, duration: Duration) {
        instant = instant + duration
    }
}

extension Duration {
    /// The whole nanoseconds of this duration, saturating at about 292 years.
    package var nanoseconds: Int64 {
        let high = Int64(attoseconds >> 64)
        let low = UInt64(truncatingIfNeeded: attoseconds)
        // Up to two hours, a division of 64 bits suffices: 10⁹ is 2⁹ times an odd number.
        if (0..<512).contains(high) {
            return Int64(UInt64(truncatingIfNeeded: attoseconds >> 9) / 1_953_125)
        }
        guard (-500_000_000..<500_000_000).contains(high) else { return high < 0 ? .min : .max }
        return Int64(1_000_000_000).dividingFullWidth((high, low)).quotient
    }
}
