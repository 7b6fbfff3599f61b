// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import MemberTraits
import TextForms

/// Makes the table of promises and the findings; the verdict of every command comes from here.
///
/// A verdict from findings alone would be "well" whenever no rule complains: also while a rule
/// waits out its grace period, or lacks its facts. So each thing that "well" stands for is a
/// *promise*, which is seen to hold, seen to fail, or not known. Findings only explain promises
/// that fail. For example, when one of a site's two gateways stops, there is no warning for two
/// minutes, but the promise of redundancy fails at once, and the verdict is not "well".
package struct Assessment: Sendable {
    /// The most severe first, without those that another finding explains.
    package private(set) var findings: [FindingBody]
    /// What is recovering, and what could not be judged, a sentence each.
    package private(set) var unchecked: [String] = []
    /// What the verdict does not cover, a sentence each.
    package let unseen: [String]
    package private(set) var promises: [PromiseBody] = []
    /// What the node that is asked sees not to hold, and others may not know; a sentence each.
    package private(set) var recovering: [String] = []

    /// The rows that fail or are not known, and that at most `not-recovering` explains.
    private(set) var unexplained: [PromiseBody] = []

    /// The members that have ended, and that no site, service or group misses.
    package let spare: Set<String>
    /// Whether a member has died, or has stopped and may be missed.
    package let isMissingMember: Bool

    package var verdict: Verdict { Verdict(promises) }

    package init(_ facts: ClusterFacts) {
        findings = facts.measured
        let members: MemberIndex? = facts.members.known ?? facts.surveyed
        unseen =
            (facts.gateways?.unseen ?? []) + facts.missingRecords.unseen
            + (facts.viewpoint == .outside ? members?.unseenWork ?? [] : [])
        let redundancy = RedundancyRules(facts)
        spare = redundancy.spare
        let holders: [String] = facts.queues.known?.absent ?? []
        isMissingMember =
            !holders.isEmpty
            || members?.notable.contains { [spare] in
                $0.state == .dead || $0.state == .left && $0.isAbsent && !spare.contains($0.name)
            } == true
        let sites: [FindingBody]? = facts.gateways?.findings(among: members ?? [], at: facts.time)
        find(
            in: facts,
            beside: (sites ?? []) + redundancy.findings + (facts.gateways?.reminders ?? [])
        )
        findings += facts.unsuccessful.notes(beside: findings)
        if facts.viewpoint == .outside { unchecked += members?.announcedTroubles ?? [] }
        let services: [PromiseCheck] = facts.services.known?.promises(among: members ?? []) ?? []
        let gossiped: [PromiseCheck] =
            (members.map { [$0.promise] } ?? []) + services + redundancy.promises
        let asked: [PromiseCheck] =
            (facts.gateways?.promises(among: members ?? []) ?? [])
            + (facts.queues.known?.promises ?? [])
        conclude(gossiped.map { $0.aged(facts.gossipAge) } + asked, facts)
    }

    /// Makes the table, with a row for what no other row has checked.
    private mutating func conclude(_ observed: [PromiseCheck], _ facts: ClusterFacts) {
        var seen = Set<String>(observed.map(\.seen))
        let gaps: [String] = unchecked.filter { seen.insert($0).inserted }
        let quiet: String =
            facts.viewpoint == .inside
            ? "No node that was asked reports a fault." : "The members' responses show no fault."
        let nodes: [PromiseCheck] =
            gaps.isEmpty
            ? [PromiseCheck(.nodes, nil, .holds, quiet)]
            : gaps.map { PromiseCheck(.nodes, nil, .unknown, $0) }
        let all: [PromiseCheck] = observed + nodes.map { $0.aged(facts.reportAge) }
        promises = PromiseTable(all, explainedBy: findings).rows
        unexplained = promises.filter(\.isOpen)
        let overdue: [FindingBody] = facts.openPromises.findings(among: unexplained).filter { own in
            !findings.contains { $0.cause == own.cause }
        }
        if !overdue.isEmpty {
            findings = (findings + overdue).bySeverity
            promises = PromiseTable(all, explainedBy: findings).rows
        }
        let open: [PromiseBody] = promises.filter(\.isOpen)
        let others: [PromiseBody] = open.filter {
            $0.subject != PromiseCheck.Subject.nodes.rawValue
        }
        seen = []
        unchecked = others.map(\.seen).filter { seen.insert($0).inserted } + gaps
        guard let name = facts.node.known?.name else { return }
        // If all members told of a stop, each restart would change every member's tag twice.
        let own = Set<String>(observed.filter { $0.members.contains(name) }.map(\.seen))
        recovering = open.filter { $0.kind == .recovering && own.contains($0.seen) }.map(\.seen)
        // The tables forget a death, so one member's tag keeps `inspect` from saying "well".
        if let members = facts.members.known,
            members.notable.contains(where: { $0.state == .dead }),
            members.first(where: { $0.isServing && $0.tags.sharesFindings })?.name == name
        {
            recovering.append(members.promise.seen)
        }
    }

    /// Applies the rules that explain broken promises.
    private mutating func find(in facts: ClusterFacts, beside redundancy: [FindingBody]) {
        var nodes: [FindingBody] = facts.reported
        if let node = value(of: facts.node) {
            nodes = node.findings + nodes
            nodes += TrafficRules(node: node).others(beside: nodes)
            unchecked += NodeRules.unchecked(node)
        }
        unchecked += facts.gaps
        if let members = value(of: facts.members) { judge(members, in: facts) }
        if let views = value(of: facts.views) { findings += ViewRules(views: views).findings }
        var applications: [FindingBody] = redundancy
        if let services = value(of: facts.services) {
            let starved: [String] = (findings + nodes + facts.shared).filter(\.disablesChecks)
                .compactMap(\.member)
            let ending: [String] = (facts.members.known ?? facts.surveyed ?? []).notable
                .filter { !$0.isServing }.map(\.name)
            var rules = ServiceRules(services: services, starved: Set(starved), ending: Set(ending))
            rules.ownPlaces = facts.node.known?.traffic.places ?? [:]
            applications += rules.findings
            applications += facts.missingRecords.findings
            unchecked += facts.missingRecords.unchecked
        }
        if let queues = value(of: facts.queues) {
            applications += QueueRules(facts: queues).findings
        }
        if let rings = value(of: facts.rings) {
            let partitions = PartitionRules(rings)
            applications += RingRules(instances: rings.instances).findings + partitions.findings
            unchecked += partitions.unchecked
        }
        var merger = FindingMerger(Self.news(in: facts.shared, beside: findings))
        findings = merger.absorb(into: findings)
        applications = merger.absorb(into: applications)
        nodes = merger.absorb(into: nodes) + merger.rest
        let causes = PresentCauses(findings + nodes + applications)
        findings =
            causes.withoutEffects(findings)
            + FindingMerger.bounded(causes.withoutEffects(nodes).summarised)
        findings = (findings + causes.withoutEffects(applications)).bySeverity
        guard let members = facts.members.known ?? facts.surveyed else { return }
        findings = MemberRules(members: members, hasList: facts.surveyed == nil)
            .completing(findings)
    }

    /// Leaves out the other explanations for members whose trouble this node has explained itself.
    private static func news(in shared: [FindingBody], beside links: [FindingBody])
        -> [FindingBody]
    {
        let causes = Set(links.map(\.cause))
        let explained = Set(links.filter { !$0.isNote && $0.members == nil }.compactMap(\.member))
        return shared.filter { finding in
            guard let member = finding.member, finding.reportedBy != [member] else { return true }
            return causes.contains(finding.cause) || !explained.contains(member)
        }
    }

    /// Applies the rules that need the list of members.
    private mutating func judge(_ members: MemberIndex, in facts: ClusterFacts) {
        if let routes = value(of: facts.routes) {
            let serving = Set<String>(routes.routes.keys.filter(members.isServing))
            let rules = RouteRules(facts: routes, serving: serving)
            findings.removeAll(where: rules.isRefuted)
            findings += rules.findings(beside: findings)
        }
        let rules = MemberRules(members: members)
        if case .known(let node) = facts.node {
            findings = rules.namingSuccessors(in: findings, outbox: node.storage?.outbox ?? [])
        }
        if let joins = value(of: facts.unansweredJoins) { unchecked += rules.gaps(in: joins) }
        if let returns = value(of: facts.refusedReturns) {
            let judged: (findings: [FindingBody], unchecked: [String]) = rules.judge(returns)
            findings += judged.findings
            unchecked += judged.unchecked
        }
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

/// The findings of one assessment, as causes of others.
private struct PresentCauses {
    private var byMember: [String?: Set<FindingCode.Cause>] = [:]
    private var anywhere: Set<FindingCode.Cause> = []
    /// The services that an error shows to have no healthy instance.
    private var outages: Set<String?> = []

    init(_ findings: [FindingBody]) {
        for finding in findings {
            guard let kind = finding.kind else { continue }
            anywhere.insert(.atAnyMember(kind))
            if finding.isError, [.serviceDown, .serviceMissing].contains(kind) {
                outages.insert(finding.subject)
            }
            byMember[finding.member, default: []].insert(.finding(kind))
            if finding.isError { byMember[finding.member, default: []].insert(.error(kind)) }
        }
    }

    /// Leaves out what only follows from another finding.
    func withoutEffects(_ findings: [FindingBody]) -> [FindingBody] {
        findings.filter { finding in
            let causes: [FindingCode.Cause] = finding.kind?.row.causes ?? []
            return anywhere.isDisjoint(with: causes)
                && byMember[finding.member, default: []].isDisjoint(with: causes)
                && !repeatsOutage(finding)
        }
    }

    private func repeatsOutage(_ finding: FindingBody) -> Bool {
        guard !finding.isError, outages.contains(finding.subject) else { return false }
        return finding.kind == .requestsFailing || finding.kind == .serviceHanging
            || finding.kind == .serviceDown && finding.isNote
    }
}

extension [FindingBody] {
    /// Members with the same finding that get one each.
    private static let shownOfOneKind: Int = 5

    /// Makes one finding of those that many members have.
    fileprivate var summarised: [FindingBody] {
        // By severity too, or one member's note would stand for the warnings of the others.
        var kinds: [[String]: [FindingBody]] = Dictionary(grouping: self) {
            [$0.code, $0.severity]
        }
        return flatMap { first -> [FindingBody] in
            let alike: [FindingBody] =
                kinds.removeValue(forKey: [first.code, first.severity]) ?? []
            let names: [String] = Set(alike.compactMap(\.member)).sorted()
            guard names.count > Self.shownOfOneKind else { return alike }
            var all: FindingBody = first
            all.member = nil
            all.subject = nil
            all.summary = "\(names.count) members have the same problem. The first: \(all.summary)"
            all.evidence = ["The members are \(names.inWords)."]
            let reporters = Set(alike.flatMap { $0.reportedBy ?? [] })
            all.reportedBy = reporters.isEmpty ? nil : reporters.sorted()
            return [all]
        }
    }

    /// The most severe first, otherwise in the same order; a lost site comes before its cause.
    package var bySeverity: [FindingBody] {
        let errors: [FindingBody] = filter(\.isError)
        return errors.filter { $0.kind == .siteDown } + errors.filter { $0.kind != .siteDown }
            + filter { !$0.isError && !$0.isNote } + filter(\.isNote)
    }
}
