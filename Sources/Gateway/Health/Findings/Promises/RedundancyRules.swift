// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Finds the stops and crashes that have left too few members for a site, a service or a group.
///
/// To gossip, a stopped member has left. Its tags still say what it did, and why it ended. No time
/// ends such a loss: it lasts until enough members are seen to serve, or an operator retires it.
struct RedundancyRules {
    /// How long a stop may last before it is a warning: enough for an upgrade or a reboot.
    private static let restartTime: Duration = .seconds(120)

    private(set) var promises: [PromiseCheck] = []
    private(set) var findings: [FindingBody] = []

    private let members: MemberIndex
    private let notable: [MemberFacts]
    /// The names of the members that have left, and whose tags are not known.
    private let untagged: [String]
    /// The members that have stopped or died.
    private let absent: [String: MemberFacts]
    /// Milliseconds since 1970.
    private let now: Int64
    /// What each absent member is missed for, like `the site a.test has only web1 left`.
    private var losses: [String: [String]] = [:]
    /// The members that are left in the place of each.
    private var survivors: [String: Set<String>] = [:]
    /// The absent members of which it is not known whether something misses them.
    private var doubtful: Set<String> = []

    /// The absent members that nothing misses.
    var spare: Set<String> { Set(absent.keys).subtracting(losses.keys).subtracting(doubtful) }

    init(_ facts: ClusterFacts) {
        members = facts.members.known ?? facts.surveyed ?? []
        notable = members.notable
        now = facts.time
        untagged =
            facts.unlistedLeaves
            + notable.filter { $0.state == .left && $0.address.isEmpty }.map(\.name)
        absent = Dictionary(notable.filter(\.isAbsent).map { ($0.name, $0) }) { first, _ in first }
        let services: [ServiceFacts] = facts.services.known ?? []
        if facts.services.known == nil { doubtful = Set(absent.keys) }
        if !absent.isEmpty {
            judgeSites(facts.gateways)
            for service in services {
                guard case let left = serving(service), left.count <= 1 else { continue }
                let wanted: [String] = service.instances.map(\.member)
                note("the service \(service.name)", wanted: wanted, left: left)
            }
        }
        judgeGroups()
        judgeLostInstances(of: services, from: facts.viewpoint)
        // A death is an error already, so its effects are listed only once it lasts.
        let missed: [MemberFacts] = losses.keys.sorted().compactMap { absent[$0] }
        findings += firstFindings(
            of: missed.filter { $0.isStopped || isOverdue($0.since) },
            finding
        )
        promises += missed.map {
            PromiseCheck(.redundancy, $0.name, .fails, summary(of: $0)).depending(
                on: survivors[$0.name, default: []].union([$0.name])
            )
        }
        if promises.isEmpty, !services.isEmpty || facts.gateways?.sites.isEmpty == false {
            let seen: String = "No stop has left a site or a service with its last member."
            promises = [PromiseCheck(.redundancy, nil, .holds, seen)]
        }
    }

    /// Up to two members that serve with a healthy instance; two are enough for a stop.
    private func serving(_ service: ServiceFacts) -> [String] {
        var left: [String] = []
        for name in service.healthyMembers where members.isServing(name) {
            left.append(name)
            if left.count == 2 { break }
        }
        return left
    }

    private func isOverdue(_ since: Int64) -> Bool {
        .milliseconds(now - since) >= Self.restartTime
    }

    /// Notes the absent members among `wanted`, if at most one member is left.
    private mutating func note(_ thing: String, wanted: [String], left: [String]) {
        guard left.count <= 1 else { return }
        let words: String = "\(thing) has \(Self.words(left: left))"
        for name in Set(wanted) where absent[name] != nil {
            if losses[name]?.contains(words) != true { losses[name, default: []].append(words) }
            survivors[name, default: []].formUnion(left)
        }
    }

    /// Judges the services that a member has lost, whatever has become of that member.
    private mutating func judgeLostInstances(
        of services: [ServiceFacts],
        from viewpoint: FindingCode.Viewpoint
    ) {
        let losers = notable.filter { !$0.tags.lostServices.isEmpty && !$0.tags.isRetired }
        guard !losers.isEmpty else { return }
        let known = Dictionary(services.map { ($0.name, $0) }) { first, _ in first }
        var found: [FindingBody] = []
        for member in losers {
            for (service, loss) in member.tags.lostServices.sorted(by: { $0.key < $1.key }) {
                let left: [String] = known[service].map(serving) ?? []
                guard left.count <= 1, left != [member.name] else { continue }
                if absent[member.name] != nil {
                    note("the service \(service)", wanted: [member.name], left: left)
                    continue
                }
                let finding: FindingBody = finding(about: loss, of: service, at: member, left: left)
                var promise = PromiseCheck(.redundancy, service, .fails, finding.summary)
                promise.services = [service]
                promises.append(promise.depending(on: [member.name]))
                // Members get the finding `instance-expired` from the node of the crash.
                if !loss.isCrash || viewpoint == .outside { found.append(finding) }
            }
            if member.tags.hasMoreLosses, absent[member.name] != nil {
                doubt(member.name, "not all of its services are known")
            }
        }
        findings += firstFindings(of: found) { $0 }
    }

    private func finding(
        about loss: ServiceLoss,
        of service: String,
        at member: MemberFacts,
        left: [String]
    ) -> FindingBody {
        FindingBody(
            .redundancyLost,
            as: loss.isCrash || isOverdue(loss.time * 1_000) ? nil : .note,
            of: member.name,
            about: service,
            since: loss.time * 1_000,
            "The service \(service) has \(loss.isCrash ? "crashed" : "stopped") at "
                + "\(member.name), and has \(Self.words(left: left)).",
            advice: "Start it again, or read in its log why it does not start. If it is no longer "
                + "needed there, type on \(member.name): pingctl services retire \(service)"
        )
    }

    /// Notes an absent member that may be missed.
    private mutating func doubt(_ name: String, _ reason: String) {
        doubtful.insert(name)
        guard absent[name]?.isStopped == true else { return }
        let seen: String = "\(name) has stopped, and \(reason). Start it, or \(forgetting(name))."
        promises.append(PromiseCheck(.redundancy, name, .unknown, seen))
    }

    private static func words(left: [String]) -> String {
        "\(left.first.map { "only \($0)" } ?? "no member") left"
    }

    private mutating func judgeSites(_ gateways: GatewayFacts?) {
        let all: [String] = notable.filter(\.tags.isGateway).map(\.name)
        let unlisted: [String] = gateways?.unlisted ?? all
        // A gateway whose sites are not known may serve any of them.
        let possible: [String] = unlisted.filter(members.isServing)
        let unsure: [String] = unlisted.filter { absent[$0] != nil }
        if gateways != nil { doubtful.formUnion(possible.isEmpty ? unsure : all) }
        for (host, site) in (gateways?.sites ?? [:]).sorted(by: { $0.key < $1.key })
        where possible.isEmpty {
            let left: [String] = site.gateways.filter(members.isServing)
            note("the site \(host)", wanted: site.gateways, left: left)
        }
        let left: [String] = all.filter(members.isServing)
        guard left.count > 1 else { return note("each of its sites", wanted: unsure, left: left) }
        guard gateways?.isClusterWide == true else { return }
        for name in unsure { doubt(name, "its sites are not known") }
    }

    private mutating func judgeGroups() {
        let groups = Dictionary(grouping: notable.filter(\.isInGroup), by: \.tags.group)
        for (key, group) in groups.sorted(by: { $0.key.words < $1.key.words }) {
            let wanted: [MemberFacts] = group.filter { !$0.tags.isRetired }
            guard let size = wanted.compactMap(\.tags.expected).max() else { continue }
            let count: Int =
                key.role == nil ? group.count(where: \.isServing) : members.servingCount(in: key)
            let words: String = "\(key.words) has \(count) of \(size) expected members"
            let sentence: String = words.prefix(1).uppercased() + words.dropFirst() + "."
            let failing: [String] = group.filter(\.isFailing).map(\.name)
            let stopped: [String] = group.filter(\.isStopped).map(\.name)
            if count < size { doubtful.formUnion(failing) }
            if count < size, !stopped.isEmpty {
                let all: [MemberFacts] = members.all.filter { $0.isInGroup && $0.tags.group == key }
                for member in stopped {
                    losses[member, default: []].append(words)
                    survivors[member, default: []].formUnion(all.map(\.name))
                }
            } else if count < size, !failing.isEmpty {
                promises.append(
                    PromiseCheck(.redundancy, nil, .fails, sentence).depending(on: failing)
                )
            } else if count < size, let first = untagged.first {
                let removal: String? = wanted.first?.program().removal(of: first)
                let seen: String =
                    "\(sentence) It may miss a member that has left: \(untagged.inWords). Start "
                    + "that again. If all are gone for good, remove each; for example, "
                    + "\(removal.map { "remove \(first) with \($0)" } ?? forgetting(first))."
                promises.append(PromiseCheck(.redundancy, nil, .unknown, seen))
            } else {
                promises.append(PromiseCheck(.redundancy, nil, .holds, sentence))
                if count < size { findings.append(Self.shortfall(sentence)) }
            }
        }
    }

    /// A note: the missing members were retired, or have never been seen.
    private static func shortfall(_ sentence: String) -> FindingBody {
        FindingBody(
            .redundancyLost,
            as: .note,
            sentence,
            advice: "Add members, or lower their tag expect."
        )
    }

    private func summary(of member: MemberFacts) -> String {
        let all: [String] = losses[member.name] ?? []
        let rest: String = all.count > 2 ? " The same holds for \(all.count - 2) more." : ""
        let end: String =
            member.state == .dead
            ? "is dead" : member.state == .left ? "has stopped" : "is stopping"
        return "\(member.name) \(end), so "
            + "\(all.prefix(2).joined(separator: ", and ")).\(rest)"
    }

    private func finding(about member: MemberFacts) -> FindingBody {
        let hasEnded: Bool = member.state != .alive
        let removal: String? = member.program().removal(of: member.name)
        return FindingBody(
            .redundancyLost,
            as: hasEnded && isOverdue(member.since) ? nil : .note,
            of: member.name,
            since: hasEnded ? member.since : nil,
            summary(of: member),
            advice: "Start it again, or read in its log why it does not start. If it is gone for "
                + "good, \(removal.map { "remove it with \($0)" } ?? forgetting(member.name))."
        )
    }
}

extension MemberFacts {
    /// Without a role, only the tag `expect` itself makes a member one of a group.
    fileprivate var isInGroup: Bool { tags.group.role != nil || tags.hasExpectation }
}

extension MemberTags.Group {
    fileprivate var words: String {
        (role.map { "the role \($0)" } ?? "the group") + (place.map { " in \($0)" } ?? "")
    }
}
