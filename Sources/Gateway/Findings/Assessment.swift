// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI

/// Applies the rules to the facts; the findings of every command pass through here.
package struct Assessment: Sendable {
    /// The most severe first, without those that another finding explains.
    package private(set) var findings: [FindingBody]
    /// What could not be judged, a sentence each.
    package private(set) var unchecked: [String]

    package var verdict: Verdict { Verdict(findings, unchecked: unchecked) }

    package init(_ facts: ClusterFacts) {
        (findings, unchecked) = (facts.measured, facts.gaps)
        if let members = value(of: facts.members) {
            let rules: MemberRules = MemberRules(members: members)
            // A node explains each absence with its own links.
            if facts.viewpoint == .outside { findings += rules.absences(beside: facts.measured) }
            if let joins = value(of: facts.unansweredJoins) { unchecked += rules.gaps(in: joins) }
            if let returns = value(of: facts.refusedReturns) {
                let judged: (findings: [FindingBody], unchecked: [String]) = rules.judge(returns)
                findings += judged.findings
                unchecked += judged.unchecked
            }
        }
        if let services = value(of: facts.services) {
            let starved: [String] = findings.filter(\.disablesChecks).compactMap(\.member)
            findings += ServiceRules(services: services, starved: Set(starved)).findings
            findings += facts.missingRecords.findings
            unchecked += facts.missingRecords.unchecked
        }
        if let rings = value(of: facts.rings) {
            let partitions: PartitionRules = PartitionRules(rings)
            findings += RingRules(instances: rings.instances).findings + partitions.findings
            unchecked += partitions.unchecked
        }
        findings = findings.withoutEffects.bySeverity
    }

    /// Returns a part that is known, and notes one that is missing.
    private mutating func value<Value>(of part: Collected<Value>) -> Value? {
        switch part {
        case .known(let value): return value
        case .unknown(let reason): unchecked.append(reason)
        case .notAsked: break
        }
        return nil
    }
}

extension [FindingBody] {
    /// Leaves out what only follows from another finding about the same member.
    fileprivate var withoutEffects: [FindingBody] {
        var causes: [String?: Set<FindingCode.Cause>] = [:]
        for finding in self {
            guard let kind = finding.kind else { continue }
            causes[finding.member, default: []].insert(.finding(kind))
            if finding.isError { causes[finding.member, default: []].insert(.error(kind)) }
        }
        return filter { causes[$0.member, default: []].isDisjoint(with: $0.kind?.row.causes ?? []) }
    }

    /// The most severe first, otherwise in the same order.
    var bySeverity: [FindingBody] {
        filter(\.isError) + filter { !$0.isError && !$0.isNote } + filter(\.isNote)
    }
}
