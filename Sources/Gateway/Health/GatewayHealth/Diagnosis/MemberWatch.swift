// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist
import Reactor
import Wire

/// Finds the members that are in trouble, as this node sees them.
///
/// The causes are told apart by ordinary probes: a ping over UDP, then indirect pings and one over
/// TCP. The evidence is each member's last 20 pings, and the restarts and outages of the last ten
/// minutes. Each attempt to reconnect updates the cause of a death.
///
/// Some causes look the same from here: an exited process and a firewall that rejects; a host that
/// is off and a cut network; another label and another application at the address.
struct MemberWatch: Sendable {
    /// Sentences of evidence for one member.
    private static let sentences = 8
    /// For how long a claim to a member's name counts; it is reported at most once a minute.
    private static let claimMemory: Int64 = 3 * 60_000
    /// For how long silence does not refute that a member's packets arrive.
    private static let oneWayMemory: Duration = .seconds(60)

    /// When a large cluster has finished forming.
    var formedAt: Instant?

    private let history: MemberHistory
    private let links: [String: LinkRecord]
    private let probeTimeout: Duration
    private let acceptedAt: Instant?
    /// The time of day, in milliseconds since 1970.
    private let now: Int64
    /// The same moment on the clock of `links`.
    private let instant: Instant

    init(history: MemberHistory, _ report: NodeReport, at now: Int64) {
        self.history = history
        self.now = now
        acceptedAt = report.acceptedAt
        links = report.links
        probeTimeout = report.probeTimeout
        instant = MonotonicClock.now
    }

    /// The members that this node knows to be in trouble, sorted by name.
    func troubles(in roster: RosterSnapshot, _ members: MemberIndex) -> [MemberTrouble] {
        let observations = history.troubles
        let claims: [String: Int64] = claims(beside: roster.snapshot)
        let marked = links.filter { $0.value.trouble(isAlive: true, at: instant) != nil }
        let names: [String] =
            members.notable.map(\.name) + observations.keys + claims.keys + marked.keys
        let candidates = NameMap(names.compactMap(roster.snapshot.member(named:))) {
            MemberName($0.name)
        }
        return candidates.values.compactMap { member in
            // A member without an address has no link; `MemberRules` reports it.
            guard member.state != .left, !member.address.isEmpty else { return nil }
            if let claimedAt = claims[member.name], member.state == .alive,
                !isSettled(claimedAt, member.name, isLocal: roster.snapshot.isLocal(member))
            {
                return claimed(member, observations[member.name] ?? [], since: claimedAt)
            }
            guard !roster.snapshot.isLocal(member) else { return nil }
            let cause = roster.causes[member.name]
            let seen: [MemberObservation] = observations[member.name] ?? []
            var trouble: MemberTrouble? = trouble(of: member, seen, cause)
            if let witness = seen.witnesses.first,
                roster.snapshot.member(named: witness)?.hasLanes == false
            {
                let diagnosis: Diagnosis? = trouble?.diagnosis?.withoutWitness
                trouble?.diagnosis = diagnosis
            }
            return trouble
        }
    }

    /// When the names that two nodes use were claimed last, in milliseconds since 1970.
    ///
    /// A claim is over once the claimant is a member under another name. One from before a restart
    /// counts only if it is heard again, since this node may be the one that was renamed.
    private func claims(beside roster: MemberSnapshot) -> [String: Int64] {
        // A claim lies ahead if the time of day was set back.
        let recent = history.conflicts.filter { abs(now - $0.at) <= Self.claimMemory }
        guard !recent.isEmpty else { return [:] }
        let living: [String: String] = roster.members.reduce(into: [:]) { names, member in
            if member.state == .alive { names[member.address] = member.name }
        }
        let open: [HistoryEntry] = recent.filter { entry in
            entry.claimant.map { living[$0] ?? entry.member == entry.member } ?? false
        }
        return Dictionary(open.map { ($0.member, $0.at) }) { first, _ in first }
    }

    /// Whether the name was given anew after the claim, as to a node that has moved.
    private func isSettled(_ claimedAt: Int64, _ name: String, isLocal: Bool) -> Bool {
        if isLocal { return acceptedAt.map { time($0) >= claimedAt } ?? false }
        return history.latest(of: name, limit: 5)
            .prefix { $0.type != HistoryType.nameConflict.rawValue }
            .contains { $0.type == HistoryType.memberJoin.rawValue }
    }

    private func claimed(
        _ member: Member,
        _ observations: [MemberObservation],
        since: Int64
    ) -> MemberTrouble {
        let latest = history.latest(of: member.name, limit: 5)
            .first { $0.type == HistoryType.nameConflict.rawValue }
        let votes = observations.filter { $0.vote != nil }
        return MemberTrouble(
            name: member.name,
            address: member.address,
            state: member.state,
            since: since,
            diagnosis: Diagnosis(.nameClaimed, of: member.name, at: member.address, observations),
            evidence: [latest?.summary].compactMap(\.self)
                + Self.evidence(Array(votes.suffix(1)))
        )
    }

    /// `nil` for a member that is well.
    ///
    /// `knownCause` is why a dead member died, as the history has it after a restart.
    private func trouble(
        of member: Member,
        _ observations: [MemberObservation],
        _ knownCause: String?
    ) -> MemberTrouble? {
        let record = links[member.name]
        let (cause, start) = judge(member, observations, record)
        if member.state == .alive {
            // A member that has contradicted the others is well, and so is one that this node could
            // not reach while it stood still itself.
            guard let cause, !cause.isHearsay else { return nil }
            // The next probe, which would refute a miss from that load, may be minutes away.
            if cause == .unresponsive, let formedAt,
                observations.last?.at.instant ?? .distantFuture <= formedAt
            {
                return nil
            }
        }
        let statistics = record.map {
            LinkStatistics($0, since: start, probeTimeout: probeTimeout, at: instant)
        }
        let diagnosis = (cause ?? knownCause.flatMap(MemberCause.init(rawValue:))).map {
            Diagnosis(
                $0,
                of: member.name,
                at: member.address,
                observations,
                statistics: statistics ?? .init()
            )
        }
        // Without a record, a trouble began with the first observation of it.
        let first = (start ?? observations.first?.at.instant).map(time)
        let changed = member.state == .alive ? nil : member.sinceUnixMilliseconds
        return MemberTrouble(
            name: member.name,
            address: member.address,
            state: member.state,
            since: [first, changed].compactMap(\.self).min() ?? now,
            diagnosis: diagnosis,
            evidence: Self.evidence(observations)
        )
    }

    /// Judges the latest observations of a member together with the longer record of its link.
    private func judge(
        _ member: Member,
        _ observations: [MemberObservation],
        _ record: LinkRecord?
    ) -> (cause: MemberCause?, since: Instant?) {
        let observed = MemberCause.judge(observations)
        guard let record else { return (observed, nil) }
        if observed?.isMismatch != true, observed != .nameClaimed,
            let lasting = record.trouble(isAlive: member.state == .alive, at: instant)
        {
            return lasting
        }
        guard member.state != .dead else {
            return (renewed(observed, observations, by: record.lastFailure), record.silentSince)
        }
        // A few missed pings in a row do not show a block: a link that loses many has them too.
        let blocks: [MemberCause?] =
            [.udpBlocked, .oneWay] + (member.state == .alive ? [.unreachable] : [])
        let isEarly = blocks.contains(observed) && !record.isBlocked
        return (isEarly ? .lossy : observed, record.silentSince)
    }

    /// The cause of a death after the latest attempt to connect, if that is newer than `observed`.
    private func renewed(
        _ observed: MemberCause?,
        _ observations: [MemberObservation],
        by failure: ConnectionFailure?
    ) -> MemberCause? {
        guard let failure else { return observed }
        let later = failure.at - (observations.last?.at.instant ?? .origin)
        guard later > .zero || observed?.isHearsay != false else { return observed }
        if observed == .oneWay, later < Self.oneWayMemory { return observed }
        switch failure.result {
        case .refused: return .processEnded
        case .unanswered: return .unresponsive
        case .otherKey: return .otherKey
        case .stranger: return observed?.isMismatch == true ? observed : .wrongAddress
        case .timedOut, .noRoute:
            // Silence refutes a port that hung up before, but not packets from another address.
            let isHeard: Bool = observations.contains { $0.otherSource != nil }
            return observed == .wrongAddress && isHeard ? observed : .unreachable
        case .answered, .notTried: return observed
        }
    }

    private func time(_ earlier: Instant) -> Int64 {
        now - Int64((instant - earlier) / .milliseconds(1))
    }

    /// The newest observations in words, each sentence once.
    private static func evidence(_ observations: [MemberObservation]) -> [String] {
        var sentences: [String] = []
        for body in observations.reversed().flatMap({ EvidenceBody.describing($0) })
        where !sentences.contains(body.text) && sentences.count < Self.sentences {
            sentences.append(body.text)
        }
        return sentences
    }
}
