// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// What a node knows of its link to one member, from the traffic that exists anyway.
///
/// It has a fixed size, and causes no traffic.
package struct LinkRecord: Equatable, Sendable {
    /// Pings that are remembered.
    package static let window: Int = 20
    /// For how long restarts and outages are remembered.
    package static let memory: Duration = .seconds(600)
    /// Restarts or outages within `memory` that make a finding.
    private static let repetitions: Int = 3
    /// For how long after the last sign of a fault it is still reported.
    private static let aftermath: Duration = .seconds(120)
    /// Unanswered pings in a row, those of helpers included, that chance does not explain.
    ///
    /// If half of all pings are lost, one run of 65,000 is that long.
    private static let blockedRun: Int = 16
    /// How long a member may take to hear of a node that has joined.
    private static let newsTime: Duration = .seconds(2)
    /// How long a lane may wait for a confirmation.
    private static let stuckTime: Duration = .seconds(10)

    /// One bit for each ping, the newest lowest; set if no direct answer came.
    private var missed: UInt32 = 0
    /// The same, set if the answer came after the probe's timeout.
    private var late: UInt32 = 0
    /// The same, set if the whole probe failed.
    private var failed: UInt32 = 0
    private var pings: Int = 0
    private var unansweredRun: Int = 0
    private var firstMiss: Instant?
    private var isInOutage: Bool = false
    private var hasLeft: Bool = false
    private var suspicions = RecentTimes()
    private var tcp = ConnectionFailures()
    /// The first and the last time in a row that the member refused a lane as that of a stranger.
    private var refusals: ClosedRange<Instant>?

    /// The round trip of the last answered ping, also of a late one.
    package private(set) var roundTrip: Duration?
    package private(set) var lastAnswer: Instant?
    /// When the member last began to miss pings or was suspected, if it has not recovered.
    package private(set) var silentSince: Instant?
    /// Starts of the member that no leave came before.
    package private(set) var restarts = RecentTimes()
    /// The beginnings of the periods in which this node's probes failed.
    private var outages = RecentTimes()
    /// The last failed connection with a known reason, unless one has succeeded since.
    package private(set) var lastFailure: ConnectionFailure?
    /// Since when the lane has waited for a confirmation.
    package var waitingSince: Instant?

    package init() {}

    // MARK: Pings

    /// Notes a probe that the member has answered directly and in time.
    package mutating func pingAnswered(after roundTrip: Duration, at now: Instant) {
        addPing(isMissed: false)
        answered(after: roundTrip, at: now)
    }

    /// Notes a probe without such an answer, which began at `start`.
    package mutating func pingMissed(since start: Instant) {
        if missed & Self.mask == 0 { firstMiss = start }
        addPing(isMissed: true)
        unansweredRun += 1
        silentSince = silentSince ?? start
    }

    /// Notes that the answer to the last missed ping has come after all.
    package mutating func pingAnsweredLate(after roundTrip: Duration, at now: Instant) {
        guard missed & 1 == 1 else { return }
        missed &= ~1
        late |= 1
        answered(after: roundTrip, at: now)
    }

    /// Notes how a missed ping's probe has ended.
    ///
    /// - Parameters:
    ///   - silentHelpers: the members that did not reach it either; 0 if one of them did.
    ///   - isFailed: whether it answered neither a helper nor over TCP.
    ///   - now: the time.
    package mutating func probeEnded(silentHelpers: Int, isFailed: Bool, at now: Instant) {
        unansweredRun += silentHelpers
        if isFailed { failed |= 1 }
        guard isFailed, !isInOutage else { return }
        isInOutage = true
        outages.add(now)
    }

    private static let mask: UInt32 = 1 << UInt32(window) - 1

    private mutating func addPing(isMissed: Bool) {
        missed = (missed << 1 | (isMissed ? 1 : 0)) & Self.mask
        late = late << 1 & Self.mask
        failed = failed << 1 & Self.mask
        pings = min(pings + 1, Self.window)
    }

    private mutating func answered(after roundTrip: Duration, at now: Instant) {
        self.roundTrip = roundTrip
        lastAnswer = now
        unansweredRun = 0
        silentSince = nil
        isInOutage = false
    }

    // MARK: Connections

    package mutating func connectionMade() {
        tcp = ConnectionFailures()
        lastFailure = nil
    }

    /// Notes a connection that failed.
    ///
    /// - Parameters:
    ///   - result: `nil` if the reason is not known.
    ///   - isBrief: whether it had so little time that one lost packet can be the reason.
    ///   - now: the time.
    package mutating func connectionFailed(
        _ result: ConnectionResult?,
        isBrief: Bool,
        at now: Instant
    ) {
        // While pings fail too, an earlier answer does not show that only TCP is blocked.
        if !isBrief { tcp.add(at: now, lastAnswer: unansweredRun == 0 ? lastAnswer : nil) }
        if let result { lastFailure = ConnectionFailure(result: result, at: now) }
    }

    package mutating func laneOpened() {
        connectionMade()
        refusals = nil
    }

    /// Notes that the member has refused a lane because it does not know this node.
    package mutating func laneRefused(at now: Instant) {
        let first = refusals.flatMap { now - $0.upperBound < Self.aftermath ? $0.lowerBound : nil }
        refusals = (first ?? now)...now
    }

    // MARK: Changes of state

    package mutating func suspected(at now: Instant) {
        suspicions.add(now)
        silentSince = silentSince ?? now
    }

    /// Notes that the member is alive again after a suspicion, a death or a leave.
    package mutating func returned() {
        isInOutage = false
        if unansweredRun == 0 { silentSince = nil }
    }

    /// Notes a leave, which excuses all that came before, and the next start.
    package mutating func left() {
        self = LinkRecord()
        hasLeft = true
    }

    /// Notes that the member's program has started anew.
    package mutating func restarted(at now: Instant) {
        var fresh = LinkRecord()
        fresh.restarts = restarts
        // One start can bring several tables, one for each address of this node.
        let isNew = restarts.last.map { now - $0 > .seconds(2) } ?? true
        if !hasLeft, isNew { fresh.restarts.add(now) }
        self = fresh
    }

    // MARK: What follows from it

    /// The remembered pings, and how many of them got no direct answer.
    package var tally: PacketTally { PacketTally(sent: pings, lost: missed.nonzeroBitCount) }

    /// How often the member was unreachable or suspected within `memory`.
    package func interruptions(at now: Instant) -> Int {
        let own = outages.count(at: now)
        return own >= Self.repetitions ? own : suspicions.count(at: now)
    }

    /// Whether UDP counts as blocked: `blockedRun` pings in a row got no answer.
    package var isBlocked: Bool { unansweredRun >= Self.blockedRun }

    /// Whether answered and missed pings have alternated, and other ways got through meanwhile.
    ///
    /// In an outage nothing gets through.
    package var isLossy: Bool {
        let runs = (missed & ~(missed << 1)).nonzeroBitCount
        let isRecent = missed & 0xFF != 0
        return runs >= 3 && (missed & ~failed).nonzeroBitCount >= 4 && isRecent && !isBlocked
    }

    /// What is wrong with the link beyond a member's silence, and since when.
    ///
    /// `isAlive` is false for a member that is suspect or dead; only a fault that has come back
    /// again and again then still explains its silence.
    package func trouble(
        isAlive: Bool,
        at now: Instant
    ) -> (cause: MemberCause, since: Instant?)? {
        let reach = isAlive ? Self.aftermath : Self.aftermath / 2
        if let since = restarts.beginning(ofAtLeast: Self.repetitions, lastWithin: reach, at: now) {
            return (.crashLoop, since)
        }
        if late & 0b111 == 0b111 { return (.slow, nil) }
        if isLossy, isAlive || silence(at: now) < reach { return (.lossy, firstMiss) }
        // In a large cluster each node probes a member rarely, but hears of each suspicion.
        let changes = outages.count(at: now) > 0 && isAlive ? [outages, suspicions] : [outages]
        for times in changes {
            let since = times.beginning(ofAtLeast: Self.repetitions, lastWithin: reach, at: now)
            if let since { return (.flapping, since) }
        }
        guard isAlive else { return nil }
        if let since = tcp.blockedSince(at: now, within: Self.aftermath) {
            return (.tcpBlocked, since)
        }
        if let refusals, refusals.upperBound - refusals.lowerBound >= Self.newsTime,
            now - refusals.upperBound < Self.stuckTime
        {
            return (.notJoined, refusals.lowerBound)
        }
        if let waitingSince, now - waitingSince >= Self.stuckTime { return (.stuck, waitingSince) }
        return nil
    }

    private func silence(at now: Instant) -> Duration { silentSince.map { now - $0 } ?? .zero }
}

/// A connection that failed.
package struct ConnectionFailure: Equatable, Sendable {
    package let result: ConnectionResult
    package let at: Instant
}

/// Connections that have failed in a row.
private struct ConnectionFailures: Equatable, Sendable {
    private var first: Instant?
    /// The last failure that came after an answer over UDP, which came after the first failure.
    private var confirmedAt: Instant?

    mutating func add(at now: Instant, lastAnswer: Instant?) {
        if let first, let lastAnswer, lastAnswer > first { confirmedAt = now }
        first = first ?? now
    }

    func blockedSince(at now: Instant, within time: Duration) -> Instant? {
        confirmedAt.flatMap { now - $0 <= time ? first : nil }
    }
}

/// The latest times at which something has happened, within `LinkRecord.memory`.
package struct RecentTimes: Equatable, Sendable {
    private static let limit: Int = 32

    private var times: [Instant] = []

    var last: Instant? { times.last }

    mutating func add(_ now: Instant) {
        times = recent(at: now).suffix(Self.limit - 1) + [now]
    }

    package func count(at now: Instant) -> Int { recent(at: now).count }

    /// The first of the times, if there are `least` of them and the last is not older than `time`.
    func beginning(ofAtLeast least: Int, lastWithin time: Duration, at now: Instant) -> Instant? {
        let recent = recent(at: now)
        guard recent.count >= least, let last, now - last <= time else { return nil }
        return recent.first
    }

    private func recent(at now: Instant) -> [Instant] {
        times.filter { now - $0 <= LinkRecord.memory }
    }
}
