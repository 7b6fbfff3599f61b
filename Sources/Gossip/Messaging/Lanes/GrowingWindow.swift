// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Sizes a window at twice the bytes that pass in one round trip
/// (docs/internals/lane-protocol.md §8).
///
/// While the window is what limits a transfer, it doubles in each round trip. Once the link or the
/// reader does, the data of one further round trip waits, and other calls wait no longer than that.
struct GrowingWindow: Equatable, Sendable {
    /// With a shorter round trip the first window fills the link, and bursts would pass for a rate.
    private static let shortestRoundTrip: Duration = .milliseconds(1)
    /// Credit takes about this long on any link, while the processes at both ends are busy.
    private static let busyRoundTrip: Duration = .milliseconds(2)
    /// More than the buffers of sockets take in a burst.
    private static let burstBytes: Int = 16 << 20

    /// The bytes that the link needs under way; 0 until some have passed.
    private(set) var size: Int = 0
    private var periodStart: Instant = .origin
    private var periodBytes: Int = 0
    /// The pause before the period's first bytes.
    ///
    /// It counts as a part of the period, or the burst after a lost segment would pass for a rate.
    private var pause: Duration = .zero
    private var lastPass: Instant?
    /// The size for which the period has called so far.
    private var sample: Int = 0
    private var total: Int = 0

    mutating func notePassed(_ bytes: Int, roundTrip ofLink: Duration, at now: Instant) {
        total += bytes
        let roundTrip: Duration = total > Self.burstBytes ? max(ofLink, Self.busyRoundTrip) : ofLink
        guard roundTrip >= Self.shortestRoundTrip else { return size = 0 }
        if periodStart + roundTrip <= now {
            // Shrinks slowly, so that one late period does not empty the link.
            size = max(size - size / 4, sample)
            periodStart = now
            periodBytes = 0
            pause = now - (lastPass ?? now)
        }
        periodBytes += bytes
        lastPass = now
        let roundTrips: Double = max(1, (now - periodStart + pause) / roundTrip)
        sample = Int(2 * Double(periodBytes) / roundTrips)
        size = max(size, sample)
    }
}

/// The memory that the lanes of a node may borrow for windows beyond their first size.
package struct BodyBudget: Equatable, Sendable {
    /// Bytes for all peers.
    package static let totalBytes: Int = 64 << 20
    /// Bytes for one peer.
    package static let shareBytes: Int = 16 << 20

    package private(set) var lentBytes: Int = 0

    package init() {}

    /// Changes a peer's loan to `bytes`, and returns how many more bytes the peer may borrow.
    ///
    /// - `elsewhere`: what the node's other threads have lent.
    package mutating func change(_ loan: inout Int, to bytes: Int, elsewhere: Int = 0) -> Int {
        lentBytes += bytes - loan
        loan = bytes
        // Half of the rest stays for peers that come later.
        let rest: Int = Self.totalBytes - elsewhere - lentBytes - bytes
        return max(0, min(Self.shareBytes - bytes, rest / 2))
    }
}
