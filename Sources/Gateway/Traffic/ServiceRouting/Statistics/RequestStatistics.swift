// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Counts response times in buckets, so that the counts of several nodes can be added.
package struct ResponseTimes: Equatable, Sendable {
    /// The upper bounds in microseconds, from 0.1 ms to 800 s; `pingd.traffic` relies on them.
    package static let bounds: [Int64] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000]
        .flatMap { (scale: Int64) -> [Int64] in steps.indices.map { steps[$0] * scale } }
    private static let steps: InlineArray<10, Int64> = [
        100, 125, 150, 200, 250, 300, 400, 500, 600, 800,
    ]

    /// Ends with the last bucket that is not empty.
    package private(set) var counts: [Int] = []

    package init() {}

    /// The last bucket also takes longer times.
    static func bucket(ofNanoseconds time: Int64) -> Int {
        let microseconds: Int64 = time / 1_000
        // First the power of ten, and then the step within it.
        var (first, scale, step): (Int, Int64, Int) = (0, 1, 0)
        while scale < 1_000_000, microseconds > steps[9] * scale {
            (first, scale) = (first + steps.count, scale * 10)
        }
        while step < 9, microseconds > steps[step] &* scale { step += 1 }
        return first + step
    }

    package mutating func add(_ count: Int, to bucket: Int) {
        guard count > 0, bucket >= 0 else { return }
        if bucket < counts.count {
            counts[bucket] += count
        } else {
            extend(to: bucket, with: count)
        }
    }

    @inline(never)
    private mutating func extend(to bucket: Int, with count: Int) {
        guard bucket < Self.bounds.count else { return }
        counts.reserveCapacity(min(bucket + 8, Self.bounds.count))
        while counts.count < bucket { counts.append(0) }
        counts.append(count)
    }

    /// The milliseconds within which this share of the responses began; `nil` without any.
    package func percentile(_ percent: Int) -> Double? {
        var rest: Int = (counts.reduce(0, +) * percent + 99) / 100
        for (count, bound) in zip(counts, Self.bounds) {
            rest -= count
            if rest <= 0 { return Double(bound) / 1_000 }
        }
        return nil
    }
}

/// How a request has ended for its client; every figure that pingd shows counts these.
package enum RequestEnd: String, CaseIterable, Sendable {
    /// A status below 300, 304, or a connection that was accepted.
    case successful
    case redirected
    /// A status from 400 to 499.
    case refused
    /// A status from 500, or a response that is missing or has broken off.
    case failed
    /// The client has left or stalled before a response began.
    case abandoned

    package init(status: Int) {
        self =
            switch status {
            case ..<300, 304: .successful
            case ..<400: .redirected
            case ..<500: .refused
            default: .failed
            }
    }
}

/// The requests of a site, a service or an instance in some period.
package struct RequestStatistics: Equatable, Sendable {
    package var requests: Int = 0
    package var redirected: Int = 0
    package var refused: Int = 0
    package var failures: Int = 0
    package var abandoned: Int = 0
    /// Each client address with a request that has not succeeded sets one bit, chosen by its hash.
    ///
    /// So the number of bits is a lower bound of the addresses, also in a sum over gateways.
    package var addressBits: UInt32 = 0
    package var perSecond: Double = 0
    package var times = ResponseTimes()

    package init() {}

    package subscript(end: RequestEnd) -> Int {
        switch end {
        case .successful: requests - redirected - refused - failures - abandoned
        case .redirected: redirected
        case .refused: refused
        case .failed: failures
        case .abandoned: abandoned
        }
    }

    package mutating func include(_ other: RequestStatistics) {
        requests += other.requests
        redirected += other.redirected
        refused += other.refused
        failures += other.failures
        abandoned += other.abandoned
        addressBits |= other.addressBits
        perSecond += other.perSecond
        for (bucket, count) in other.times.counts.enumerated() { times.add(count, to: bucket) }
    }

    mutating func add(_ end: RequestEnd, of address: UInt64, bucket: Int?) {
        requests += 1
        if let bucket { times.add(1, to: bucket) }
        switch end {
        case .successful: return
        case .redirected: return redirected += 1
        case .refused: refused += 1
        case .failed: failures += 1
        case .abandoned: abandoned += 1
        }
        if address != 0 { addressBits |= 1 << ((address &* 0x9E37_79B9_7F4A_7C15) >> 59) }
    }
}

/// What has become of the requests of a gateway's visitors since its start.
package struct VisitorTotals: Equatable, Sendable {
    /// The requests that were successful or redirected.
    package var served: UInt64 = 0
    package var refused: UInt64 = 0
    package var failed: UInt64 = 0
    package var gone: UInt64 = 0

    package init() {}

    package mutating func add(_ end: RequestEnd) {
        switch end {
        case .successful, .redirected: served += 1
        case .refused: refused += 1
        case .failed: failed += 1
        case .abandoned: gone += 1
        }
    }
}
