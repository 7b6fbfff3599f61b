// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MemberTraits
import TextForms

/// Finds the stops and crashes that have left too few members for a site, a service or a group.
///
/// To gossip, a stopped member has left. Its tags still say what it did, and why it ended. No time
/// ends such a loss: it lasts until enough members are seen to serve, or an operator ends it. A
/// retired member is missed only if it was the last one: its sites and services were not retired.
///
/// A stopped member that is missed stays listed beyond `keep-left` and `keep-dead`. The leave of
/// another implementation looks like a stop. An instance of `pingctl run` counts as stopped after
/// SIGTERM, SIGHUP or exit code 0, but not after Ctrl-C, a persistent drain or its replacement.
///
/// With `--data-dir`, a node remembers its losses across a restart. If it returns with an empty
/// directory, other members tell it which services it had, and these count as stopped. Its tags
/// have the four newest losses, so with more the verdict is unknown while it is stopped.
struct RedundancyRules {
    private(set) var promises: [PromiseCheck] = []
    private(set) var findings: [FindingBody] = []

    private let members: MemberIndex
    private let notable: [MemberFacts]
    /// The names of the members that have left, and whose tags are not known.
    private let untagged: [String]
    /// The members that have stopped or died, or are retired and may not have been replaced.
    private let absent: [String: MemberFacts]
    /// The members whose tags name lost services.
    private let losers: [MemberFacts]
    /// Milliseconds since 1970.
    private let now: Int64
    /// What each absent member is missed for.
    private var losses: [String: [Shortage]] = [:]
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
        losers = notable.filter {
            !$0.tags.lostServices.isEmpty && (!$0.tags.isRetired || $0.isUnreplaced)
        }
        let services: [ServiceFacts] = facts.services.known ?? []
        if facts.services.known == nil { doubtful = Set(absent.keys) }
        if !absent.isEmpty {
            judgeSites(facts.gateways)
            for service in services {
                guard let shortage = shortage(of: service.name, service) else { continue }
                note(shortage, missing: service.instances.map(\.member), left: serving(service))
            }
        }
        judgeGroups()
        judgeLostInstances(of: services, from: facts.viewpoint)
        // A death is an error already, so its effects are listed only once it lasts.
        let missed: [MemberFacts] = losses.keys.sorted().compactMap { absent[$0] }
        findings += firstFindings(
            of: missed.filter { $0.state != .dead || severity(of: $0) != .note },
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
    private func serving(_ service: ServiceFacts?) -> [String] {
        var left: [String] = []
        for name in service?.healthyMembers ?? [] where members.isServing(name) {
            left.append(name)
            if left.count == 2 { break }
        }
        return left
    }

    /// When an absent member has ended; `nil` if it is not absent, or not expected back.
    private func end(of name: String) -> Int64? {
        absent[name].flatMap { $0.tags.isRetired ? nil : $0.state == .alive ? now : $0.since }
    }

    private func shortage(of name: String, _ service: ServiceFacts?) -> Shortage? {
        let left: [String] = serving(service)
        guard left.count < 2 else { return nil }
        var ends: [String: Int64] = [:]
        for instance in service?.instances ?? [] {
            ends[instance.member] = instance.health == .left ? nil : instance.since
        }
        // A loss outranks an instance that tries to start, again and again.
        for member in losers {
            if let loss = member.tags.lostServices[name] { ends[member.name] = loss.time * 1_000 }
        }
        for member in Set(ends.keys).union(service?.instances.map(\.member) ?? [])
        where absent[member] != nil || left.contains(member) {
            ends[member] = end(of: member)
        }
        return Shortage(of: "the service \(name)", left: left, ends: Array(ends.values), at: now)
    }

    /// Notes the absent members among `missing`.
    private mutating func note(_ shortage: Shortage, missing: [String], left: [String]) {
        for name in Set(missing) {
            guard let member = absent[name], shortage.isTotal || !member.tags.isRetired,
                losses[name]?.contains(where: { $0.words == shortage.words }) != true
            else { continue }
            losses[name, default: []].append(shortage)
            survivors[name, default: []].formUnion(left)
        }
    }

    /// Judges the services that a member has lost, whatever has become of that member.
    private mutating func judgeLostInstances(
        of services: [ServiceFacts],
        from viewpoint: FindingCode.Viewpoint
    ) {
        guard !losers.isEmpty else { return }
        let known = Dictionary(services.map { ($0.name, $0) }) { first, _ in first }
        let names = Set<String>(losers.flatMap(\.tags.lostServices.keys))
        let shortages: [String: Shortage] = names.reduce(into: [:]) {
            $0[$1] = shortage(of: $1, known[$1])
        }
        var found: [FindingBody] = []
        for member in losers {
            for (service, loss) in member.tags.lostServices.sorted(by: { $0.key < $1.key }) {
                let left: [String] = serving(known[service])
                let shortage: Shortage? = shortages[service]
                guard absent[member.name] == nil else {
                    if let shortage { note(shortage, missing: [member.name], left: left) }
                    continue
                }
                guard !left.contains(member.name) else { continue }
                let finding: FindingBody =
                    finding(about: loss, of: service, at: member.name, shortage, left: left)
                // Members get the finding `instance-expired` from the node of the crash.
                let isNews: Bool = !loss.isCrash || viewpoint == .outside
                if isNews, shortage != nil || Shortage.isOverdue(loss.time * 1_000, at: now) {
                    found.append(finding)
                }
                guard shortage != nil else { continue }
                var promise = PromiseCheck(.redundancy, service, .fails, finding.summary)
                promise.services = [service]
                promises.append(promise.depending(on: [member.name]))
            }
            if member.tags.hasMoreLosses, absent[member.name]?.tags.isRetired == false {
                doubt(member.name, "not all of its services are known")
            }
        }
        findings += firstFindings(of: found.bySeverity) { $0 }
    }

    /// A loss without a shortage is a note, which asks for the retirement while all is well.
    private func finding(
        about loss: ServiceLoss,
        of service: String,
        at member: String,
        _ shortage: Shortage?,
        left: [String]
    ) -> FindingBody {
        let severity: Severity? = shortage.map {
            Shortage.isOverdue(loss.time * 1_000, at: now) && $0.severity != .note
                ? $0.severity : loss.isCrash ? .warning : .note
        }
        let rest: String = shortage == nil ? "other members" : Shortage.words(left: left)
        return FindingBody(
            .redundancyLost,
            as: severity ?? .note,
            of: member,
            about: service,
            since: loss.time * 1_000,
            "The service \(service) has \(loss.isCrash ? "crashed" : "stopped") at \(member), "
                + "and has \(rest).",
            advice: "Start it again, or read in its log why it does not start. If it is no longer "
                + "needed there, type on \(member): pingctl services retire \(service)"
        )
    }

    /// Notes an absent member that may be missed.
    private mutating func doubt(_ name: String, _ reason: String) {
        doubtful.insert(name)
        guard let member = absent[name], member.state != .dead else { return }
        let seen: String = "\(name) has stopped, and \(reason). Start it, or \(forgetting(name))."
        promises.append(PromiseCheck(.redundancy, name, .unknown, seen))
    }

    private mutating func note(_ sites: String, gateways: [String], left: [String]) {
        let ends: [Int64] = gateways.compactMap(end)
        guard let shortage = Shortage(of: sites, left: left, ends: ends, at: now) else { return }
        note(shortage, missing: gateways, left: left)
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
            note("the site \(host)", gateways: site.gateways, left: left)
        }
        let left: [String] = all.filter(members.isServing)
        guard left.count > 1 else { return note("each of its sites", gateways: unsure, left: left) }
        guard gateways?.isClusterWide == true else { return }
        for name in unsure { doubt(name, "its sites are not known") }
    }

    private mutating func judgeGroups() {
        let groups = Dictionary(grouping: notable.filter(\.isInGroup), by: \.tags.group)
        for (key, group) in groups.sorted(by: { $0.key.words < $1.key.words }) {
            let wanted: [MemberFacts] = group.filter { !$0.tags.isRetired || $0.isUnreplaced }
            guard let size = wanted.compactMap(\.tags.expected).max() else { continue }
            let count: Int =
                key.role == nil ? group.count(where: \.isServing) : members.servingCount(in: key)
            let words: String = "\(key.words) has \(count) of \(size) expected members"
            let sentence: String = words.prefix(1).uppercased() + words.dropFirst() + "."
            let failing: [String] = group.filter(\.isFailing).map(\.name)
            let stopped: [String] =
                group.filter { $0.isStopped || $0.isUnreplaced && count == 0 }.map(\.name)
            if count < size { doubtful.formUnion(failing) }
            if count < size, !stopped.isEmpty {
                let all: [MemberFacts] = members.all.filter { $0.isInGroup && $0.tags.group == key }
                let ends: [Int64] = (stopped + failing).compactMap(end)
                let shortage = Shortage(words, serving: count, of: size, ends: ends, at: now)
                note(shortage, missing: stopped, left: all.map(\.name))
            } else if count < size, !failing.isEmpty {
                promises.append(
                    PromiseCheck(.redundancy, nil, .fails, sentence).depending(on: failing)
                )
            } else if count < size, let first = untagged.first {
                let removal: String? = wanted.first?.program().removal(of: first)
                let seen: String =
                    "\(sentence) It may miss a member that has left: \(untagged.inWords). Start "
                    + "that again. If all are gone permanently, remove each; for example, "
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
        let all: [String] = losses[member.name]?.map(\.words) ?? []
        let rest: String = all.count > 2 ? " The same holds for \(all.count - 2) more." : ""
        let end: String =
            switch member.state {
            case .dead: "is dead"
            case .left: member.tags.isRetired ? "was retired" : "has stopped"
            case .alive, .suspect: "is stopping"
            }
        return "\(member.name) \(end), so "
            + "\(all.prefix(2).joined(separator: ", and ")).\(rest)"
    }

    /// That of the worst shortage, once the member itself has had its time for a restart.
    private func severity(of member: MemberFacts) -> Severity {
        let all: [Severity] = losses[member.name]?.map(\.severity) ?? []
        guard end(of: member.name).map({ Shortage.isOverdue($0, at: now) }) ?? true,
            let worst = Severity.allCases.first(where: all.contains)
        else { return .note }
        // The death is the error.
        return worst == .error && member.state == .dead ? .warning : worst
    }

    private func finding(about member: MemberFacts) -> FindingBody {
        let removal: String =
            member.program().removal(of: member.name).map { "remove it with \($0)" }
            ?? forgetting(member.name)
        return FindingBody(
            .redundancyLost,
            as: severity(of: member),
            of: member.name,
            since: member.state == .alive ? nil : member.since,
            summary(of: member),
            advice: member.tags.isRetired
                ? "Start a member in its place. If nothing that it served is needed, \(removal)."
                : "Start it again, or read in its log why it does not start. If it is gone for "
                    + "good, \(removal)."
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
