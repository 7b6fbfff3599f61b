// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Alive messages that claim a known member's name for another address.
///
/// A program that moves to another machine comes back under its name while the table still has the
/// old address, as alive, suspect or dead. Its claim is kept here until this node knows whether the
/// old address still answers.
struct NameClaims: Sendable {
    /// One name, and the newest message that claims it.
    struct Claim: Sendable {
        var announcement: Announcement
        var heardAt: Instant
        /// When to ping the old address.
        var checkAt: Instant?
        /// The stream of a check that is under way.
        var stream: StreamID?
        var verdict: Verdict?
    }

    enum Verdict: Sendable {
        /// The old address did not answer under this name.
        case vacant
        /// The old address answered.
        case taken
    }

    /// Names claimed at once; claims of further names are reported as conflicts at once.
    static let limit = 64
    /// How long a claim that is not repeated, or a verdict, is remembered.
    static let memory = Duration.seconds(60)

    private var claims: [MemberName: Claim] = [:]
    /// The earliest `checkAt`.
    private(set) var nextDeadline: Instant?

    var isEmpty: Bool { claims.isEmpty }
    var count: Int { claims.count }

    subscript(name: MemberName) -> Claim? { claims[name] }

    /// Remembers a claim; it replaces an older one with a lower incarnation.
    ///
    /// - Returns: the claim that is remembered for the name; `nil` if too many names are claimed.
    mutating func record(_ announcement: Announcement, at now: Instant) -> Claim? {
        removeExpired(at: now)
        let name = announcement.alive.node
        guard var claim = claims[name] else {
            guard claims.count < Self.limit else { return nil }
            let claim = Claim(announcement: announcement, heardAt: now)
            claims[name] = claim
            return claim
        }
        let isSame = claim.announcement.alive.endpoint == announcement.alive.endpoint
        let isNewer = announcement.alive.incarnation > claim.announcement.alive.incarnation
        if isNewer {
            claim.announcement = announcement
            if !isSame, claim.verdict == .vacant { claim.verdict = nil }
        }
        // Repeating a claim does not prolong the verdict that the name is taken.
        if claim.verdict == nil { claim.heardAt = now }
        claims[name] = claim
        return claim
    }

    /// Schedules a check of the old address, unless one is under way or the verdict is known.
    mutating func scheduleCheck(of name: MemberName, at moment: Instant) {
        guard let claim = claims[name], claim.stream == nil, claim.verdict == nil,
            claim.checkAt.map({ moment < $0 }) ?? true
        else { return }
        claims[name]?.checkAt = moment
        updateDeadline()
    }

    /// Takes the claims whose check is due, ordered by name.
    mutating func popDue(at now: Instant) -> [Claim] {
        guard let due = nextDeadline, due <= now else { return [] }
        let names = claims.filter { $0.value.checkAt.map { $0 <= now } ?? false }.keys.sorted()
        for name in names { claims[name]?.checkAt = nil }
        updateDeadline()
        return names.compactMap { claims[$0] }
    }

    /// Notes that `stream` was opened to check the name.
    mutating func startCheck(of name: MemberName, by stream: StreamID) {
        claims[name]?.stream = stream
    }

    /// Ends the check that `stream` was opened for.
    ///
    /// - Returns: the claim with its verdict; `nil` if the stream was opened for something else.
    mutating func endCheck(_ stream: StreamID, _ verdict: Verdict, at now: Instant) -> Claim? {
        guard let (name, _) = claims.first(where: { $0.value.stream == stream }) else { return nil }
        claims[name]?.stream = nil
        claims[name]?.verdict = verdict
        claims[name]?.heardAt = now
        return claims[name]
    }

    /// Repeats the check after `pause`, because this machine could not open `stream`.
    mutating func postponeCheck(_ stream: StreamID, by pause: Duration, at now: Instant) {
        guard let (name, claim) = claims.first(where: { $0.value.stream == stream }) else { return }
        claims[name]?.stream = nil
        guard now - claim.heardAt <= Self.memory else { return remove(name) }
        claims[name]?.checkAt = now + pause
        updateDeadline()
    }

    mutating func remove(_ name: MemberName) {
        guard !claims.isEmpty, claims.removeValue(forKey: name) != nil else { return }
        updateDeadline()
    }

    mutating func removeExpired(at now: Instant) {
        guard claims.values.contains(where: { now - $0.heardAt > Self.memory }) else { return }
        claims = claims.filter { now - $0.value.heardAt <= Self.memory }
        updateDeadline()
    }

    private mutating func updateDeadline() {
        nextDeadline = claims.values.compactMap(\.checkAt).min()
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants() {
        precondition(claims.count <= Self.limit, "\(claims.count) names are claimed")
        let earliest = claims.values.compactMap(\.checkAt).min()
        precondition(nextDeadline == earliest, "the next claim is due at another time")
    }
}

/// Gives a dead member's name to the same program at a new address (protocol §8.1, step 4).
///
/// The reference refuses a known name from a new address until the old entry is reaped, half a
/// minute or more after the death, unless `deadNodeReclaimTime` is set. Here a name is free when
/// all of this holds:
/// - The member has been dead for `takeoverTime`. A living one would have refuted by then.
/// - The old address does not answer under that name when this node pings it over a stream.
/// - The claim has a higher incarnation than the dead member, which the claimant learns in a
///   push/pull. So no incarnation ever falls, no message about the old member can hurt the new one,
///   and to members without this rule the move looks like a restart.
extension Participant {
    /// Whether another member may take the name from another address at once.
    func isReclaimable(_ known: Member, at now: Instant) -> Bool {
        switch known.state {
        case .left: return true
        case .alive, .suspect: return false
        case .dead:
            // An entry with incarnation 0 was never alive, so it has no time of death.
            let reclaim = settings.deadNodeReclaimTime
            let isGhost = known.incarnation.rawValue == 0
            return reclaim > .zero && (isGhost || now - known.since > reclaim)
        }
    }

    /// Whether a check has found the name vacant for this claimant.
    func isNameFree(_ known: Member, for message: Alive) -> Bool {
        guard known.state == .dead, message.incarnation > known.incarnation,
            let claim = claims[known.name], claim.verdict == .vacant
        else { return false }
        return claim.announcement.alive.endpoint == message.endpoint
    }

    /// Records a claim to the name of `known`, and schedules the check if that member is dead.
    mutating func contestName(of known: Member, _ message: Alive, at now: Instant) {
        guard settings.takeoverTime > .zero, known.name != name,
            let claim = claims.record(Announcement(message), at: now)
        else { return reportConflict(existing: known, message, at: now) }
        guard known.state == .dead else { return reportConflict(existing: known, message, at: now) }
        switch claim.verdict {
        case .taken: reportConflict(existing: known, message, at: now)
        case .vacant: break
        case nil:
            let checkAt = max(now, known.since + settings.takeoverTime)
            claims.scheduleCheck(of: known.name, at: checkAt)
        }
    }

    /// Schedules the check of a claim to the name of a member that has just died or left.
    mutating func scheduleClaimCheck(of name: MemberName, at now: Instant) {
        guard !claims.isEmpty else { return }
        // Another member may live by now at the address of an old claim.
        claims.removeExpired(at: now)
        claims.scheduleCheck(of: name, at: now + settings.takeoverTime)
    }

    /// Pings the old addresses whose check is due; where the member has left, asks the claimant.
    mutating func checkClaims(at now: Instant) {
        for claim in claims.popDue(at: now) {
            let alive = claim.announcement.alive
            guard let known = table[alive.node] else {
                // The old entry was reaped in the meantime, so the name is free.
                claims.remove(alive.node)
                applyAlive(alive, at: now)
                continue
            }
            guard known.endpoint != alive.endpoint else { continue }
            if known.state == .left {
                // The name is free. The claimant hears of that in this push/pull, if it lives.
                claims.remove(alive.node)
                let request = StreamPurpose.pushPull(join: false)
                outputs.append(.openStream(nextStream(), to: alive.endpoint, request))
            }
            guard known.state == .dead else { continue }
            let stream = pingOverStream(known.name, at: known.endpoint)
            claims.startCheck(of: alive.node, by: stream)
        }
    }

    /// The old address has answered under the name: the claim is a conflict.
    mutating func refuseClaim(checkedBy stream: StreamID, at now: Instant) {
        guard let claim = claims.endCheck(stream, .taken, at: now) else { return }
        statistics.takeoversRefused += 1
        let alive = claim.announcement.alive
        guard let known = table[alive.node], known.endpoint != alive.endpoint else { return }
        reportConflict(existing: known, alive, at: now)
    }

    /// The old address has not answered: the claimant gets the name.
    mutating func grantClaim(checkedBy stream: StreamID, at now: Instant) {
        guard let claim = claims.endCheck(stream, .vacant, at: now) else { return }
        let alive = claim.announcement.alive
        guard let known = table[alive.node], known.state == .dead else { return }
        if alive.incarnation > known.incarnation {
            applyAlive(alive, at: now)
        } else {
            // The claimant learns the dead member's incarnation from this push/pull, and refutes.
            outputs.append(.openStream(nextStream(), to: alive.endpoint, .pushPull(join: false)))
        }
    }
}
