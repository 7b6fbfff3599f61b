// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist

/// Finds the members that are in trouble, as this node sees them.
struct MemberWatch: Sendable {
    /// Sentences of evidence for one member.
    private static let sentences = 8
    /// For how long a claim to a member's name counts; it is reported at most once a minute.
    private static let claimMemory: Int64 = 3 * 60_000
    /// Names whose claims are looked up.
    private static let claimedNames = 100

    let history: MemberHistory

    /// The members that this node knows to be in trouble, sorted by name.
    func troubles(in roster: RosterSnapshot, at now: Int64) -> [MemberTrouble] {
        let observations = history.troubles
        let claims = claims(at: now)
        return roster.snapshot.members.compactMap { member in
            guard member.state != .left else { return nil }
            if let claimedAt = claims[member.name], member.state == .alive {
                return claimed(member, observations[member.name] ?? [], since: claimedAt)
            }
            guard !roster.snapshot.isLocal(member) else { return nil }
            let cause = roster.causes[member.name]
            return trouble(of: member, observations[member.name] ?? [], cause)
        }
    }

    /// When the names that two nodes use were claimed last, in milliseconds since 1970.
    private func claims(at now: Int64) -> [String: Int64] {
        let filter = HistoryFilter(
            types: [.nameConflict],
            since: now - Self.claimMemory,
            limit: Self.claimedNames
        )
        return Dictionary(
            history.page(filter).entries.map { ($0.member, $0.at) },
            uniquingKeysWith: { first, _ in first }
        )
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
        var diagnosis = Diagnosis(observations, of: member.name, at: member.address)
        if member.state == .alive {
            // A member that has contradicted the others is well, and so is one that this node could
            // not reach while it stood still itself.
            guard let cause = diagnosis?.cause, cause != .reportedByOthers, cause != .selfImpaired
            else { return nil }
        } else if diagnosis == nil, let cause = knownCause.flatMap(MemberCause.init(rawValue:)) {
            diagnosis = Diagnosis(cause, of: member.name, at: member.address)
        }
        // The trouble of a living member began with the first ping that it missed.
        let start = member.state == .alive ? observations.first?.atUnixMilliseconds : nil
        return MemberTrouble(
            name: member.name,
            address: member.address,
            state: member.state,
            since: start ?? member.sinceUnixMilliseconds,
            diagnosis: diagnosis,
            evidence: Self.evidence(observations)
        )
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
