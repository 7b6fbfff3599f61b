// SPDX-License-Identifier: Apache-2.0

/// The values of a histogram.
package struct HistogramCounts: Equatable, Sendable {
    package let bounds: BucketBounds
    /// The values of each bucket, without those of lower ones; the last bucket has no bound.
    package private(set) var buckets: [UInt64]
    package private(set) var sum = 0.0

    package init(_ bounds: BucketBounds) {
        self.bounds = bounds
        buckets = Array(repeating: 0, count: bounds.values.count + 1)
    }

    /// Takes buckets that were counted elsewhere; `nil` unless there is one more than bounds.
    package init?(_ bounds: BucketBounds, buckets: [UInt64], sum: Double) {
        guard buckets.count == bounds.values.count + 1 else { return nil }
        self.bounds = bounds
        self.buckets = buckets
        self.sum = sum
    }

    package var count: UInt64 { buckets.reduce(0, &+) }

    /// Counts `value` in the first bucket whose bound it does not exceed.
    ///
    /// Ignores infinity and NaN, which would spoil the sum for ever.
    package mutating func record(_ value: Double) {
        guard value.isFinite else { return }
        let index = bounds.values.firstIndex { value <= $0 } ?? bounds.values.count
        buckets[index] &+= 1
        sum += value
    }
}

/// The upper bounds of a histogram's buckets, except the last, which has none.
package struct BucketBounds: Equatable, Sendable {
    package let values: [Double]

    /// Drops bounds that are not finite, or not above the one before.
    package init(_ values: [Double]) {
        var kept: [Double] = []
        for value in values where value.isFinite && value > kept.last ?? -.infinity {
            kept.append(value)
        }
        self.values = kept
    }

    /// For times, from a tenth of a millisecond to a minute.
    package static let seconds = BucketBounds([
        0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60,
    ])
    /// For sizes, from 256 bytes to 16 MiB.
    package static let bytes = BucketBounds([
        256, 1_024, 4_096, 16_384, 65_536, 262_144, 1_048_576, 4_194_304, 16_777_216,
    ])
    /// For counts.
    package static let counts = BucketBounds([0, 1, 10, 100, 1_000, 10_000])
}
