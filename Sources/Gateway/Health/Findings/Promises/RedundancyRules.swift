// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Finds the members whose mere stop has left too few for a site, a service or a group.
///
/// To gossip, a stopped member has left. Its tags still say what it did, and why it ended.
struct RedundancyRules {
    /// How long a stop may last before it is a warning: enough for an upgrade or a reboot.
    private static let restartTime: Duration = .seconds(120)
    /// How long a stopped instance is missed: the default of `--keep-left`.
    private static let instanceMemory: Duration = .seconds(86_400)

    private(set) var promises: [PromiseCheck] = []
    private(set) var findings: [FindingBody] = []
    private let members: [MemberFacts]
    /// The names of the members that have left, and whose tags are not known.
    private let untagged: [String]
    private let serving: Set<String>
    private let stopped: [String: MemberFacts]
    /// What each stopped member is missed for, like `the site a.test has only web1 left`.
    private var losses: [String: [String]] = [:]
    /// The members that are left in the place of each.
    private var survivors: [String: Set<String>] = [:]

    /// `now` is in milliseconds since 1970.
    init(
        unlistedLeaves: [String],
        members: [MemberFacts],
        services: [ServiceFacts],
        gateways: GatewayFacts?,
        at now: Int64
    ) {
        self.members = members
        untagged =
            unlistedLeaves + members.filter { $0.state == .left && $0.address.isEmpty }.map(\.name)
        serving = Set(members.filter(\.isServing).map(\.name))
        stopped = Dictionary(members.filter(\.isStopped).map { ($0.name, $0) }) { first, _ in first
        }
        if !stopped.isEmpty {
            judgeSites(gateways)
            for service in services {
                let healthy: [String] = service.healthyMembers.filter(serving.contains)
                let wanted: [String] = service.instances.map(\.member)
                note("the service \(service.name)", wanted: wanted, left: healthy)
            }
        }
        judgeGroups()
        judgeStoppedInstances(of: services, at: now)
        let missed: [MemberFacts] = losses.keys.sorted().compactMap { stopped[$0] }
        findings += firstFindings(of: missed) { finding(about: $0, at: now) }
        promises += missed.map {
            PromiseCheck(.redundancy, $0.name, .fails, summary(of: $0)).depending(
                on: survivors[$0.name, default: []].union([$0.name])
            )
        }
        if promises.isEmpty, !services.isEmpty || gateways?.sites.isEmpty == false {
            let seen: String = "No stop has left a site or a service with its last member."
            promises = [PromiseCheck(.redundancy, nil, .holds, seen)]
        }
    }

    /// Notes the stopped members among `wanted`, if at most one member is left.
    private mutating func note(_ thing: String, wanted: [String], left: [String]) {
        guard left.count <= 1 else { return }
        let words: String = "\(thing) has \(Self.words(left: left))"
        for name in Set(wanted) where stopped[name] != nil {
            losses[name, default: []].append(words)
            survivors[name, default: []].formUnion(left)
        }
    }

    /// Judges the services that have stopped at a member, whatever has become of that member.
    private mutating func judgeStoppedInstances(of services: [ServiceFacts], at now: Int64) {
        let idle = members.filter { !$0.tags.stoppedServices.isEmpty && !$0.tags.isRetired }
        guard !idle.isEmpty else { return }
        let known = Dictionary(services.map { ($0.name, $0) }) { first, _ in first }
        var found: [FindingBody] = []
        for member in idle {
            for (service, seconds) in member.tags.stoppedServices.sorted(by: <) {
                let since = Int64(seconds) * 1_000
                let left: [String] = known[service]?.healthyMembers.filter(serving.contains) ?? []
                guard left.count <= 1, left != [member.name],
                    .milliseconds(now - since) < Self.instanceMemory
                else { continue }
                if stopped[member.name] != nil {
                    note("the service \(service)", wanted: [member.name], left: left)
                    continue
                }
                let seen: String =
                    "The service \(service) has stopped at \(member.name), and has "
                    + "\(Self.words(left: left))."
                promises.append(
                    PromiseCheck(.redundancy, service, .fails, seen).depending(on: [member.name])
                )
                found.append(
                    FindingBody(
                        .redundancyLost,
                        as: .milliseconds(now - since) >= Self.restartTime ? nil : .note,
                        of: member.name,
                        about: service,
                        since: since,
                        seen,
                        advice: "Start it again. If it is no longer needed there, type on "
                            + "\(member.name): pingctl services retire \(service)"
                    )
                )
            }
        }
        findings += firstFindings(of: found) { $0 }
    }

    private static func words(left: [String]) -> String {
        "\(left.first.map { "only \($0)" } ?? "no member") left"
    }

    private mutating func judgeSites(_ gateways: GatewayFacts?) {
        let all: [String] = members.filter(\.tags.isGateway).map(\.name)
        let unlisted: [String] = gateways?.unlisted ?? all
        // A gateway whose sites are not known may serve any of them.
        let possible: [String] = unlisted.filter(serving.contains)
        let unsure: [String] = unlisted.filter { stopped[$0] != nil }
        for (host, site) in (gateways?.sites ?? [:]).sorted(by: { $0.key < $1.key })
        where possible.isEmpty {
            let left: [String] = site.gateways.filter(serving.contains)
            note("the site \(host)", wanted: site.gateways, left: left)
        }
        let left: [String] = all.filter(serving.contains)
        guard left.count > 1 else { return note("each of its sites", wanted: unsure, left: left) }
        guard gateways?.isClusterWide == true else { return }
        promises += unsure.map { name in
            let seen: String =
                "\(name) has stopped, and its sites are not known. Start it, or "
                + "\(forgetting(name))."
            return PromiseCheck(.redundancy, name, .unknown, seen)
        }
    }

    private mutating func judgeGroups() {
        let groups = Dictionary(grouping: members, by: \.tags.group).map { group, all in
            // Without a role, only the tag itself makes a member one of the group.
            (name: group.words, members: all.filter { group.role != nil || $0.tags.hasExpectation })
        }
        for (name, group) in groups.sorted(by: { $0.name < $1.name }) {
            let wanted: [MemberFacts] = group.filter { !$0.tags.isRetired }
            guard let size = wanted.compactMap(\.tags.expected).max() else { continue }
            let count: Int = group.count(where: \.isServing)
            let words: String = "\(name) has \(count) of \(size) expected members"
            let sentence: String = words.prefix(1).uppercased() + words.dropFirst() + "."
            let failing: [String] = group.filter(\.isFailing).map(\.name)
            let absent: [String] = group.filter(\.isStopped).map(\.name)
            if count < size, !absent.isEmpty {
                for member in absent {
                    losses[member, default: []].append(words)
                    survivors[member, default: []].formUnion(group.map(\.name))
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
        return "\(member.name) \(member.state == .left ? "has stopped" : "is stopping"), so "
            + "\(all.prefix(2).joined(separator: ", and ")).\(rest)"
    }

    private func finding(about member: MemberFacts, at now: Int64) -> FindingBody {
        let hasLeft: Bool = member.state == .left
        let isOverdue: Bool = hasLeft && .milliseconds(now - member.since) >= Self.restartTime
        let removal: String? = member.program().removal(of: member.name)
        return FindingBody(
            .redundancyLost,
            as: isOverdue ? nil : .note,
            of: member.name,
            since: hasLeft ? member.since : nil,
            summary(of: member),
            advice: "Start it again, or read in its log why it does not start. If it is gone for "
                + "good, \(removal.map { "remove it with \($0)" } ?? forgetting(member.name))."
        )
    }
}

extension MemberTags.Group {
    fileprivate var words: String {
        (role.map { "the role \($0)" } ?? "the group") + (place.map { " in \($0)" } ?? "")
    }
}
