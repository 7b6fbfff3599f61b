// SPDX-License-Identifier: Apache-2.0

import Determinism

/// A cluster with drawn faults, and the judge of what the doctor says about it.
///
/// The simulator and `scripts/soak --doctor`, which runs real nodes, share it.
package struct DoctorDraw: Sendable {
    /// What a doctor has said.
    package struct Answer: Sendable {
        package var isWell: Bool = false
        /// The members in the asker's roster.
        package var known: Set<Int> = []
        /// Errors and warnings, with the members that each is about.
        package var findings: [(code: String, members: Set<Int>)] = []

        package init() {}
    }

    /// How good an answer is.
    package struct Score: Equatable, Sendable {
        /// Whether all faults were there during the doctor's first round, among known members.
        package let isJudged: Bool
        /// Whether each fault has a finding with its members and its cause.
        package let isRight: Bool
        package let isWronglyWell: Bool
        package let blamesHealthy: Bool
    }

    /// For how long a fault must last after the question, to be there when the doctor tests.
    private static let firstRound: Duration = .seconds(1)

    package let seed: UInt64
    package let members: Int
    package let asker: Int
    package let faults: [DrawnFault]
    /// Whether all members but the asker leave and start again, one after the other.
    package let restartsAll: Bool
    /// When the doctor is asked.
    package let question: Duration

    /// - Parameters:
    ///   - seed: determines everything.
    ///   - count: the faults, 0 to 2; half of the clusters without one have a rolling restart.
    ///   - most: the largest number of members, at least 5.
    package init(seed: UInt64, faults count: Int, members most: Int) {
        var random = SplitMix64(seed: seed)
        let least = count > 1 ? 5 : 3
        self.seed = seed
        members = least + random.index(below: most - least + 1)
        asker = random.index(below: members)
        var drawn: [DrawnFault] = []
        for _ in 0..<count {
            let hit = drawn.flatMap { $0.isOfPair ? $0.nodes.union($0.others) : $0.nodes }
            drawn.append(
                DrawnFault(among: members, asker: asker, sparing: Set(hit), using: &random)
            )
        }
        faults = drawn
        restartsAll = count == 0 && random.next() & 1 == 1
        // A loop shows only after some turns.
        let repeats = drawn.contains { $0.when != .start && $0.when != .later }
        let wait = repeats || drawn.contains { $0.what == .machine(.crashLoop) } ? 44 : 12
        question = .seconds(wait) + random.part(of: .seconds(wait == 12 ? 30 : 12))
    }

    /// When all is over.
    package var end: Duration { question + .seconds(12) }

    /// When each member leaves in a rolling restart; it starts again three seconds later.
    package var departures: [(member: Int, at: Duration)] {
        guard restartsAll else { return [] }
        let others = (0..<members).filter { $0 != asker }
        return stride(from: 8, to: Int(end / .seconds(1)), by: 5).enumerated()
            .map { (others[$0 % others.count], .seconds($1)) }
    }

    package func score(_ answer: Answer) -> Score {
        let present = faults.filter { isPresent($0, answer) }
        let named = { (fault: DrawnFault) in self.isNamed(fault, in: answer) }
        return Score(
            isJudged: present.count == faults.count,
            isRight: faults.isEmpty ? answer.findings.isEmpty : faults.allSatisfy(named),
            isWronglyWell: answer.isWell && !present.isEmpty,
            blamesHealthy: answer.findings.contains { finding in
                !isOwnFailureToJoin(finding) && !isAboutFault(finding.members, answer)
            }
        )
    }

    /// A node that the fault has kept from joining is not in the cluster, and does no harm.
    private func isPresent(_ fault: DrawnFault, _ answer: Answer) -> Bool {
        let isOn = fault.periods(until: end).contains { period in
            period.lowerBound <= question && question + Self.firstRound < period.upperBound
        }
        let isKnown = [fault.nodes, fault.others].allSatisfy { !$0.isDisjoint(with: answer.known) }
        let isAlone = answer.known.count <= 1 && fault.nodes.union(fault.others).contains(asker)
        return (isOn || fault.what == .machine(.crashLoop)) && (isKnown || isAlone)
    }

    private func isOwnFailureToJoin(_ finding: (code: String, members: Set<Int>)) -> Bool {
        finding.code == "not-joined" && finding.members == [asker]
            && faults.contains { $0.when == .start || $0.nodes == [asker] }
    }

    private func isNamed(_ fault: DrawnFault, in answer: Answer) -> Bool {
        if answer.known.count <= 1 { return answer.findings.contains(where: isOwnFailureToJoin) }
        let found = answer.findings.filter { fault.codes.contains($0.code) }.map(\.members)
        return sides(of: fault, answer).contains { side in
            // Members that refuse or hang are named one by one, since each may have ended.
            let parts = found.filter { $0.isSubset(of: side) }
            return fault.isOfPair ? parts.contains(side) : Set(parts.joined()) == side
        }
    }

    /// The sets of members that a right finding may name.
    private func sides(of fault: DrawnFault, _ answer: Answer) -> [Set<Int>] {
        if fault.isOfPair { return [fault.nodes.union(fault.others)] }
        let sides = fault.who == .group ? [fault.nodes, fault.others] : [fault.nodes]
        // A member with a fault of its own hides its part in a group.
        let hidden = faults.filter { !$0.isOfPair && $0.nodes != fault.nodes }.flatMap(\.nodes)
        return sides.map { $0.intersection(answer.known) }
            .flatMap { [$0, $0.subtracting(hidden)] }.filter { !$0.isEmpty }
    }

    /// Whether these members are hit by faults, or are a pair with a fault between them.
    private func isAboutFault(_ members: Set<Int>, _ answer: Answer) -> Bool {
        let isCutPair = faults.contains { fault in
            members.count == 2 && !members.isDisjoint(with: fault.nodes)
                && !members.isDisjoint(with: fault.others)
        }
        let hit = Set(faults.filter { !$0.isOfPair }.flatMap(\.nodes))
        let isSide = faults.contains { sides(of: $0, answer).contains(members) }
        // Members that refuse are named one by one, also those of a group's far side.
        let isBeyond = faults.contains {
            $0.who == .group && $0.nodes.contains(asker) && members.isSubset(of: $0.others)
        }
        return isCutPair || isSide || isBeyond || members.isSubset(of: hit)
    }
}
