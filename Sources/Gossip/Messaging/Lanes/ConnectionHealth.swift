// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Notices that an open connection leaves work unanswered (docs/internals/lane-protocol.md §9).
///
/// A stall only makes the lane dial. The connection stays until another one has opened, so a wrong
/// verdict loses nothing.
struct StallDetector: Sendable {
    /// Bytes of a connection, counted from its start.
    struct Progress: Sendable {
        /// Bytes that are written, or wait for the socket.
        let queued: Int
        /// Bytes that the peer's system has acknowledged; `nil` if that is not known.
        let confirmed: Int?
    }

    enum Action: Equatable, Sendable {
        case ping
        case report(LaneStall)
    }

    private enum State: Sendable {
        /// No frame was written since the peer's last bytes. Can go to waiting, probing.
        case answered(at: Instant)
        /// Can go to answered, probing.
        case waiting(until: Instant)
        /// A ping follows byte `start.queued`. Can go to answered, probing, delivered, stalled.
        case probing(start: Progress, until: Instant)
        /// The peer's system has the ping. Can go to answered, stalled.
        case delivered(until: Instant)
        /// Can go to answered.
        case stalled
    }

    /// How long written frames may be unanswered before the peer is pinged.
    private static let frameSilence: Duration = .milliseconds(250)
    /// The same if the peer has answered since, and messages or calls are still open.
    private static let workSilence: Duration = .seconds(1)
    /// The least time for a pong; TCP repeats a lost segment twice within it.
    private static let pongTime: Duration = .milliseconds(700)
    /// The further time if the peer's system has the ping.
    private static let busyTime: Duration = .seconds(1)

    private var state: State

    init(at now: Instant) { state = .answered(at: now) }

    mutating func received(at now: Instant) { state = .answered(at: now) }

    mutating func wroteFrames(at now: Instant) {
        if case .answered = state { state = .waiting(until: now + Self.frameSilence) }
    }

    func nextDeadline(hasWork: Bool) -> Instant {
        switch state {
        case .answered(let time): hasWork ? time + Self.workSilence : .distantFuture
        case .waiting(let end), .probing(_, let end), .delivered(let end): end
        case .stalled: .distantFuture
        }
    }

    /// Takes the step that `nextDeadline` has announced.
    ///
    /// Each of `replacements` doubles the times. Otherwise a link that is too slow for one record
    /// in that time would get new connections for ever, and none would complete the record.
    mutating func advance(
        to now: Instant,
        _ progress: Progress,
        roundTrip: Duration,
        replacements: Int
    ) -> Action? {
        let factor: Int = 1 << min(replacements, 4)
        let end: Instant = now + max(Self.pongTime, roundTrip * 4) * factor
        switch state {
        case .answered, .waiting:
            state = .probing(start: progress, until: end)
            return .ping
        case .probing(let start, _):
            guard let confirmed = progress.confirmed, confirmed > start.confirmed ?? 0 else {
                state = .stalled
                return .report(.nothingArrives)
            }
            // Before the ping has arrived, bytes that move show a slow link.
            state =
                confirmed > start.queued
                ? .delivered(until: now + Self.busyTime * factor)
                : .probing(start: Progress(queued: start.queued, confirmed: confirmed), until: end)
            return nil
        case .delivered:
            state = .stalled
            return .report(.unanswered)
        case .stalled: return nil
        }
    }
}

/// Why a lane looks for another connection than its open one.
enum LaneStall: Equatable, Sendable {
    /// No byte is known to arrive. Further frames are held back, so they can still be withdrawn.
    case nothingArrives
    /// Bytes arrive at a busy peer, or at a TCP forwarder that does not pass them on.
    case unanswered
}

/// Measures the round trip of a connection with pings, without the time that they wait behind data.
struct RoundTripMeter: Sendable {
    private struct Ping: Sendable {
        let token: UInt64
        let sentAt: Instant
        /// Bytes that the ping or its pong may have waited behind.
        var bytesAhead: Int
    }

    /// Longer samples count as this, because timeouts are multiples of the round trip.
    private static let longest: Duration = .seconds(1)
    /// The time between two pings that travel with other frames.
    private static let interval: Duration = .seconds(1)
    /// A sample behind more bytes can only lower the estimate.
    ///
    /// Otherwise a window would grow with the queue that it has caused.
    private static let quietBytes: Int = 16 << 10

    private(set) var estimate: Duration
    /// The last sample without a queue; the estimate rises only after two long ones.
    private var lastSample: Duration
    private var ping: Ping?
    private var lastToken: UInt64 = 0
    private var nextPing: Instant

    init(first sample: Duration, at now: Instant) {
        estimate = min(sample, Self.longest)
        lastSample = estimate
        nextPing = now + Self.interval
    }

    func wantsPing(at now: Instant) -> Bool { nextPing <= now }

    /// Returns the token for a ping; a keep-alive has the token 0, as in all releases.
    mutating func beginPing(isKeepAlive: Bool, behind bytes: Int, at now: Instant) -> UInt64 {
        lastToken += 1
        let token: UInt64 = isKeepAlive ? 0 : lastToken
        ping = Ping(token: token, sentAt: now, bytesAhead: bytes)
        nextPing = now + Self.interval
        return token
    }

    mutating func received(bytes: Int) { ping?.bytesAhead += bytes }

    mutating func received(pong token: UInt64, at now: Instant) {
        guard token == ping?.token, let ping = ping.take() else { return }
        let sample: Duration = min(now - ping.sentAt, Self.longest)
        guard ping.bytesAhead <= Self.quietBytes else { return estimate = min(estimate, sample) }
        estimate = min(sample, lastSample)
        lastSample = sample
    }
}
