// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Decides when a lane dials, and by which routes (docs/internals/lane-protocol.md §3).
///
/// Two living members may be unable to connect, in one direction or in both. A dial into a firewall
/// fails only after seconds, so trying one route after the other would hold messages for long. So a
/// *round* begins with a direct dial, and starts further routes while that is in progress: the peer
/// is asked to dial, and then relays are tried. The first connection that opens carries the lane.
/// For example, if a firewall drops only this node's dials, the peer's dial wins, and no relay is
/// needed.
package struct LaneDialer: Equatable, Sendable {
    /// What the lane needs a new connection for.
    enum Need: Equatable, Sendable {
        case nothing
        /// To watch the peer, for which a detour is of no use.
        case watching
        /// To leave a detour that works.
        case returning
        /// To find out whether an unreachable peer can be reached again.
        case retesting
        /// To carry messages or calls.
        case work

        fileprivate var takesAnyRoute: Bool { self == .work || self == .retesting }
    }

    /// The steps of a round after its direct dial, in their order.
    private enum Step: Equatable, Sendable {
        case askToDial, firstRelays, furtherRelays, markUnreachable, waitForDials
    }

    private struct Round: Equatable, Sendable {
        let start: Instant
        var next: Step = .askToDial
        /// When `next` is due while a dial is in progress.
        var latest: Instant
        /// When `next` is due if all dials have failed.
        var earliest: Instant
    }

    private enum Dial: Equatable, Sendable {
        case connecting
        /// The peer's system has accepted the connection, so the link works.
        case connected
        case relayed
    }

    /// Relays that one step tries at once.
    package static let relaysPerStep: Int = 3
    /// The least time for the dials of one step, before the next step begins.
    private static let stepTime: Duration = .milliseconds(400)
    /// The least time for the peer to dial, after it was asked to.
    private static let dialBackTime: Duration = .milliseconds(50)
    /// The least time until the peer counts as unreachable; TCP repeats a lost SYN after 1 s.
    private static let unreachableTime: Duration = .milliseconds(1_500)
    /// The longest pause between rounds on a detour, and while work waits for a living peer.
    private static let shortPause: Duration = .seconds(2)
    /// The least time between two dials that the peer has asked for.
    private static let requestInterval: Duration = .milliseconds(500)

    /// Whether the lane may take a detour, ask the peer to dial, and dial when it is asked.
    package var allowsDetours: Bool = false
    /// Whether gossip says that the peer lives; other peers are dialled only directly.
    package var isPeerAlive: Bool = false
    /// Since when no route has led to the peer; `nil` if one has, or if none was needed.
    package private(set) var unreachableSince: Instant?
    /// How many of this node's dials have opened.
    private(set) var successes: Int = 0
    /// Connections that have failed since one was of use.
    var failures: Int = 0

    private let backoff: Backoff
    private var random: SplitMix64
    private var round: Round?
    private var dials: [LaneConnectionID: Dial] = [:]
    /// Whether the driver has got a `dial` event and has not dialled yet.
    private var isDialAsked: Bool = false
    private var hasRoundFailed: Bool = false
    private var pauseStart: Instant
    private var pauseEnd: Instant
    private var isRequested: Bool = false
    private var lastRequest: Instant?
    /// The relay of the last detour, which is tried first.
    private var lastRelay: MemberName?
    /// Relays that are not tried again until all others have been.
    private var triedRelays: Set<MemberName> = []

    init(_ settings: LaneSettings, seed: UInt64, at now: Instant) {
        backoff = Backoff(settings.redialAfter, atMost: settings.redialAtMost)
        random = SplitMix64(seed: seed)
        pauseStart = now
        pauseEnd = now
    }

    // MARK: Rounds

    func nextDeadline(for need: Need) -> Instant? {
        guard let round else {
            guard need != .nothing || isRequested else { return nil }
            let isUrgent: Bool = need == .returning || need == .work && isPeerAlive
            return isUrgent ? min(pauseEnd, pauseStart + Self.shortPause) : pauseEnd
        }
        guard !isDialAsked else { return nil }
        guard !dials.isEmpty else { return round.earliest }
        // A peer that is merely busy gets no further dials, which would add to its load.
        guard need.takesAnyRoute, round.next != .waitForDials, !isConnected else { return nil }
        return round.latest
    }

    /// Begins a round, or takes its next step, if that is due.
    mutating func advance(to now: Instant, for need: Need, roundTrip: Duration) -> LaneEvent? {
        guard let due = nextDeadline(for: need), due <= now else { return nil }
        let stepEnd: Instant = now + max(Self.stepTime, roundTrip * 3)
        guard var round else {
            round = Round(start: now, latest: stepEnd, earliest: now)
            isDialAsked = true
            isRequested = false
            return .dial
        }
        guard hasOtherRoutes(for: need) else {
            waitForDials(for: need, at: now)
            return nil
        }
        defer { self.round = round }
        guard round.next == .askToDial else {
            round.next = round.next == .firstRelays ? .furtherRelays : .markUnreachable
            round.latest = stepEnd
            return .dialRelays
        }
        round.next = .firstRelays
        round.latest = now + max(Self.dialBackTime, roundTrip * 3)
        round.earliest = round.latest
        return .askToDial
    }

    private func hasOtherRoutes(for need: Need) -> Bool {
        guard let round, need.takesAnyRoute, allowsDetours, isPeerAlive else { return false }
        return round.next != .markUnreachable && round.next != .waitForDials
    }

    /// Ends a round that has no route left to try, or waits for its last dials.
    private mutating func waitForDials(for need: Need, at now: Instant) {
        guard let start = round?.start else { return }
        guard dials.isEmpty || start + Self.unreachableTime <= now else {
            round?.latest = start + Self.unreachableTime
            return
        }
        if need.takesAnyRoute { unreachableSince = unreachableSince ?? start }
        round?.next = .waitForDials
        guard dials.isEmpty else { return }
        hasRoundFailed = need.takesAnyRoute
        round = nil
        beginPause(at: now)
        if need == .returning { (failures, pauseEnd) = (0, now + Self.shortPause / 2) }
    }

    /// Whether all routes have failed in a round since the last call.
    package mutating func takeFailure() -> Bool { exchange(&hasRoundFailed, with: false) }

    /// Chooses the relays for `LaneEvent.dialRelays`; successive calls go through all candidates.
    ///
    /// Calls `canRelay` only for the candidates that are drawn.
    package mutating func chooseRelays(
        among candidates: [MemberName],
        where canRelay: (MemberName) -> Bool = { _ in true }
    ) -> [MemberName] {
        let untried: [MemberName] = candidates.filter { !triedRelays.contains($0) }
        var chosen: [MemberName] = drawRelays(from: untried, where: canRelay)
        // Only the first step of a round starts over, so a round tries no relay twice.
        if chosen.isEmpty, round?.next == .furtherRelays {
            let tried: Set<MemberName> = exchange(&triedRelays, with: [])
            chosen = drawRelays(from: candidates.filter(tried.contains), where: canRelay)
        }
        triedRelays.formUnion(chosen)
        return chosen
    }

    /// Draws the relay that has worked last, and then random ones.
    private mutating func drawRelays(
        from candidates: [MemberName],
        where canRelay: (MemberName) -> Bool
    ) -> [MemberName] {
        var left: [MemberName] = candidates
        var chosen: [MemberName] = []
        var proven: Int? = lastRelay.flatMap(candidates.firstIndex)
        while chosen.count < Self.relaysPerStep, !left.isEmpty {
            left.swapAt(proven.take() ?? random.index(below: left.count), left.count - 1)
            let name: MemberName = left.removeLast()
            if canRelay(name) { chosen.append(name) }
        }
        return chosen
    }

    // MARK: Dials

    /// Whether a direct dial has reached the peer's system, and waits for the answer.
    var isConnected: Bool { dials.values.contains(.connected) }

    func isDialling(_ connection: LaneConnectionID) -> Bool { dials[connection] != nil }

    mutating func began(_ connection: LaneConnectionID, isRelayed: Bool, at now: Instant) {
        round = round ?? Round(start: now, latest: now + Self.stepTime, earliest: now)
        dials[connection] = isRelayed ? .relayed : .connecting
        isDialAsked = false
    }

    /// Notes that TCP has made the connection of a dial.
    package mutating func connected(_ connection: LaneConnectionID) {
        if dials[connection] == .connecting { dials[connection] = .connected }
    }

    /// Notes that the driver could not begin the direct dial.
    mutating func failedToBegin(for need: Need, at now: Instant) {
        isDialAsked = false
        if dials.isEmpty, !hasOtherRoutes(for: need) { waitForDials(for: need, at: now) }
    }

    mutating func ended(_ id: LaneConnectionID, _ end: LaneEnd, for need: Need, at now: Instant) {
        guard let dial = dials.removeValue(forKey: id) else { return }
        switch end {
        case .refused where dial != .relayed, .closed where dial != .relayed:
            // The link is not at fault, so another route would end in the same way.
            round = nil
            dials = [:]
            return beginPause(at: now)
        case .refused(.noDetour) where round?.next == .furtherRelays: round?.next = .markUnreachable
        default: break
        }
        if dials.isEmpty, !hasOtherRoutes(for: need) { waitForDials(for: need, at: now) }
    }

    /// Notes that a connection carries the lane, whichever side has dialled it.
    mutating func opened(
        _ connection: LaneConnectionID,
        through relay: MemberName?,
        at now: Instant
    ) {
        if isDialling(connection) { successes += 1 }
        lastRelay = relay ?? lastRelay
        peerHasAnswered()
        endPause(at: now)
    }

    /// Gives up the dials in progress, because the lane has a connection that works.
    mutating func peerHasAnswered() {
        round = nil
        dials = [:]
        triedRelays = []
        unreachableSince = nil
        isDialAsked = false
        isRequested = false
        hasRoundFailed = false
    }

    /// Schedules the direct dial that the peer has asked for; returns `false` if it is refused.
    @discardableResult
    package mutating func acceptRequestToDial(at now: Instant) -> Bool {
        guard allowsDetours, round == nil,
            lastRequest.map({ $0 + Self.requestInterval <= now }) ?? true
        else { return false }
        isRequested = true
        lastRequest = now
        endPause(at: now)
        return true
    }

    // MARK: Pauses

    /// Delays the next round; the pause doubles with each failure.
    mutating func beginPause(at now: Instant) {
        let pause: Duration = backoff.pause(after: failures)
        failures += 1
        // Without chance, two nodes that dialled at once would do so again and again.
        pauseStart = now
        pauseEnd = now + (pause - random.part(of: pause / 2))
    }

    /// Lets the next round begin at once, however many have failed.
    package mutating func endPause(at now: Instant) { pauseEnd = min(pauseEnd, now) }

    /// Forgets that no route was found, because that was while the peer's process had stopped.
    package mutating func forgetUnreachability() { unreachableSince = nil }

    /// Ends the pause and makes the next one short, because the peer is back.
    package mutating func forgetFailures(at now: Instant) {
        failures = 0
        if unreachableSince != nil { unreachableSince = now }
        endPause(at: now)
    }
}
