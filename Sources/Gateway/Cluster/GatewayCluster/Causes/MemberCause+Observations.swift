// SPDX-License-Identifier: Apache-2.0

package import LinkDiagnosis
package import Memberlist

/// Finds the cause of a trouble in what this node has observed of a member.
extension MemberCause {
    /// Missed pings in a row that make a living member one in trouble; a single one gets lost
    /// anywhere.
    static let missedPingsOfLiving = 3

    /// Judges what is known of one member, the oldest observation first; `nil` if that explains
    /// nothing.
    ///
    /// The newest observation that explains something counts: a machine may go off after its
    /// program has ended.
    package static func judge(_ observations: [MemberObservation]) -> MemberCause? {
        // A refutation shows that the member lives. What came before is then no more than a
        // missed ping.
        let refuted = observations.lastIndex { $0.fact == .refuted }
        let missed = observations.count { $0.missedProbe.map { !$0.isUpdate } ?? false }
        var isSelfImpaired = false
        for (index, observation) in observations.enumerated().reversed() {
            // This node's own check stands before the verdict, and may know more by now.
            if case .crashed = observation.fact, index > refuted ?? -1,
                index == 0 || observations[index - 1].missedProbe?.streamPing != .refused
            {
                return .processEnded
            }
            guard let probe = observation.missedProbe else { continue }
            let hasFailed = probe.isFailed && refuted.map { index > $0 } ?? true
            guard hasFailed || missed >= missedPingsOfLiving, let cause = judge(probe) else {
                continue
            }
            switch cause {
            // A missed ping before the pause may be certain.
            case .selfImpaired: isSelfImpaired = true
            // The pings of a namesake come from another address, too.
            case .wrongAddress where observations.contains(where: \.isClaim): return .nameClaimed
            default: return cause
            }
        }
        if observations.contains(where: \.isClaim) { return .nameClaimed }
        let sinceRefutation = observations[(refuted.map { $0 + 1 } ?? 0)...]
        if sinceRefutation.contains(where: \.isByOthers) { return .reportedByOthers }
        return isSelfImpaired ? .selfImpaired : nil
    }

    /// Judges one probe by the most certain of its results.
    private static func judge(_ probe: MissedProbe) -> MemberCause? {
        switch probe.contact {
        case .otherKey: return .otherKey
        case .otherLabel: return .otherLabel
        // An answer at the advertised address proves that address, wherever packets come from.
        case .heardFrom where probe.streamPing != .answered: return .wrongAddress
        case .none, .heard, .heardFrom: break
        }
        if probe.streamPing == .refused { return .processEnded }
        // The answers may have come while this process stood still.
        if probe.pause != nil { return .selfImpaired }
        let isHeard = probe.contact == .heard
        switch probe.streamPing {
        case .refused: return .processEnded
        case .answered: return .udpBlocked
        case .unanswered: return .unresponsive
        case .stranger: return .wrongAddress
        case .timedOut, .noRoute: return isHeard ? .oneWay : .unreachable
        case .notTried: return probe.isFailed ? (isHeard ? .oneWay : .unreachable) : nil
        }
    }
}

extension MemberObservation {
    var missedProbe: MissedProbe? {
        if case .probeMissed(let probe) = fact { probe } else { nil }
    }

    /// Whether another node claims the member's name.
    var isClaim: Bool { if case .nameClaimed = fact { true } else { false } }

    /// Whether another member says that this one is silent.
    var isByOthers: Bool {
        switch fact {
        case .accused, .declaredDead: true
        case .crashed(let name): name != nil
        case .suspicionExpired(_, let confirmations): confirmations > 0
        case .probeMissed, .refuted, .nameClaimed, .nameVoted: false
        }
    }
}
