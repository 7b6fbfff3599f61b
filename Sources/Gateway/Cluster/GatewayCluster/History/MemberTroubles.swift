// SPDX-License-Identifier: Apache-2.0

import Determinism
import Memberlist

/// What this node has observed of each member since the member last answered it directly.
struct MemberTroubles: Sendable {
    /// Observations of one kind that are kept of a member.
    ///
    /// Each kind has room of its own: in a large cluster, hundreds of accusations would otherwise
    /// push out this node's own probes.
    static let ofOneKind = 4
    /// Observations of all members together; above it the members heard of longest ago go.
    static let limit = 32_768

    private(set) var observations: [String: [MemberObservation]] = [:]
    private var count = 0

    /// - `lastAnswer`: when the member last answered directly.
    mutating func add(_ new: MemberObservation, lastAnswer: NodeTime?) {
        // Taken out, so that the array is changed in place.
        var known = observations.removeValue(forKey: new.name) ?? []
        count -= known.count
        known = Self.current(known, lastAnswer)
        if let update = new.update {
            // Ignores the update if a direct answer has removed its report.
            if let last = known.lastIndex(where: { $0.fact.kind == new.fact.kind }) {
                known[last] = known[last].replaced(by: update)
            }
        } else {
            let alike = known.indices.filter { known[$0].fact.kind == new.fact.kind }
            if alike.count >= Self.ofOneKind { known.remove(at: alike[0]) }
            known.append(new)
        }
        count += known.count
        if !known.isEmpty { observations[new.name] = known }
        if count > Self.limit { removeOldest() }
    }

    mutating func remove(_ name: String) {
        count -= observations.removeValue(forKey: name)?.count ?? 0
    }

    /// The observations of a member that are newer than its last direct answer.
    func of(_ name: String, lastAnswer: NodeTime?) -> [MemberObservation] {
        Self.current(observations[name] ?? [], lastAnswer)
    }

    static func current(
        _ observations: [MemberObservation],
        _ lastAnswer: NodeTime?
    ) -> [MemberObservation] {
        guard let lastAnswer else { return observations }
        return observations.filter { $0.at.instant > lastAnswer.instant }
    }

    /// Removes half of the members at once, so that the next additions need not search again.
    private mutating func removeOldest() {
        let times = observations.values.compactMap(\.last?.at.instant).sorted()
        let middle = times[times.count / 2]
        observations = observations.filter { $0.value.last?.at.instant ?? .origin > middle }
        count = observations.values.reduce(0) { $0 + $1.count }
    }
}

extension MemberObservation {
    /// The probe, if this tells more of one that was reported before.
    fileprivate var update: MissedProbe? {
        if case .probeMissed(let probe) = fact, probe.isUpdate { probe } else { nil }
    }

    /// The first report of a probe, with what has become known since.
    fileprivate func replaced(by update: MissedProbe) -> MemberObservation {
        var probe = update
        probe.isUpdate = false
        return MemberObservation(name: name, address: address, at: at, fact: .probeMissed(probe))
    }
}

extension MemberObservation.Fact {
    fileprivate var kind: Int {
        switch self {
        case .probeMissed: 0
        case .accused: 1
        case .suspicionExpired: 2
        case .declaredDead, .crashed: 3
        case .refuted: 4
        case .nameClaimed: 5
        case .nameVoted: 6
        }
    }
}
