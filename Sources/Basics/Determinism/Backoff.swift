// SPDX-License-Identifier: Apache-2.0

/// Exponential back-off: pauses between tries that double from the first to the longest.
package struct Backoff: Equatable, Sendable {
    package let first: Duration
    package let longest: Duration
    /// The pause that `next()` returns.
    package private(set) var pause: Duration

    package init(_ first: Duration, atMost longest: Duration) {
        self.first = min(first, longest)
        self.longest = longest
        pause = self.first
    }

    /// Returns the present pause, and doubles the following one.
    @discardableResult
    package mutating func next() -> Duration {
        defer { pause = min(pause * 2, longest) }
        return pause
    }

    package mutating func reset() { pause = first }

    /// The pause that follows this many others, for a caller that stores only their number.
    package func pause(after others: Int) -> Duration {
        min(first * (1 << min(max(0, others), 30)), longest)
    }
}
