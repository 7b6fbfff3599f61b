// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import TextForms

/// A service, as its members announce it.
package struct ServiceFacts: Sendable {
    package enum Health: Sendable {
        case healthy
        /// The application fails its check.
        case failing
        /// The instance starts or drains.
        case paused
        /// The member is suspect or dead.
        case absent
        case left
        case unknown
    }

    package struct Instance: Sendable {
        package let member: String
        package let health: Health
        /// When `health` began, in milliseconds since 1970.
        let since: Int64
        /// The member and the reason of its health, as a sentence.
        let evidence: String
        package var id: String?
        /// Whether the check passes only by a redirect.
        package var isRedirected: Bool = false
        /// Whether a former address serves, because the new one fails its check.
        package var isOutdated: Bool = false
        /// Whether the resolver is silent about its host name.
        package var isNameUnconfirmed: Bool = false
        /// Whether its host name has more addresses than its member uses.
        package var hasUnusedAddresses: Bool = false
        /// Whether a paused instance starts; otherwise it drains.
        package var isStarting: Bool = false

        var label: String { id.map { "\(member)/\($0)" } ?? member }

        package init(at member: String, _ health: Health, since: Int64, evidence: String) {
            self.member = member
            self.health = health
            self.since = since
            self.evidence = evidence
        }
    }

    let name: String
    let instances: [Instance]
    /// The instances that are not simply healthy.
    package let notable: [Instance]
    /// Sorted, and each name once.
    let healthyMembers: [String]
    /// Whether a record that has not arrived may have a healthy instance.
    package var mayHaveMore: Bool = false

    package init(_ name: String, _ instances: [Instance]) {
        self.name = name
        self.instances = instances
        notable = instances.filter {
            $0.health != .healthy || $0.isRedirected || $0.isOutdated || $0.isNameUnconfirmed
                || $0.hasUnusedAddresses
        }
        // The instances come nearly sorted, which the sort finds in one pass.
        healthyMembers = instances.filter { $0.health == .healthy }.map(\.member).sorted()
            .reduce(into: []) { names, name in if names.last != name { names.append(name) } }
    }

    /// `nil` for a service whose members are all retired, and were replaced once.
    fileprivate func promise(stopped: Set<String>) -> PromiseCheck? {
        let wanted: [Instance] = notable.filter {
            $0.health != .left || stopped.contains($0.member)
        }
        let healthy: [String] = healthyMembers
        guard !wanted.isEmpty || !healthy.isEmpty else { return nil }
        let starting: String? = wanted.first { $0.isStarting && $0.member != healthy.first }?.member
        let (observation, seen): (PromiseCheck.Observation, String) =
            if healthy.isEmpty, mayHaveMore || wanted.contains(where: { $0.health == .unknown }) {
                (.unknown, "No instance of the service \(name) is known to be healthy.")
            } else if healthy.isEmpty {
                (.fails, "The service \(name) has no healthy instance.")
            } else if healthy.count == 1, let starting {
                // In a rolling restart, the next stop would take the last healthy instance.
                (
                    .fails,
                    "The service \(name) is starting at \(starting), and has only \(healthy[0])."
                )
            } else {
                (.holds, "\(name) is healthy at \(healthy.inWords).")
            }
        return PromiseCheck(.service, name, observation, seen)
            .depending(on: observation == .holds ? [] : wanted.map(\.member) + healthy)
    }
}

extension [ServiceFacts] {
    func promises(among members: MemberIndex) -> [PromiseCheck] {
        let stopped = Set<String>(members.notable.filter(\.isAbsent).map(\.name))
        return compactMap { $0.promise(stopped: stopped) }
    }
}

/// Finds services without a healthy instance, and instances that fail their check.
///
/// An instance whose member is in trouble has the finding of that member.
struct ServiceRules: Sendable {
    /// Findings in all; members can announce any number of names.
    private static let findingLimit: Int = 50
    /// Instances in the evidence of one finding.
    private static let namedInstances: Int = 20

    let services: [ServiceFacts]
    /// The members whose checks fail for a lack of descriptors, whatever the application does.
    let starved: Set<String>
    /// The members that stop or leave, and have drained their instances for that.
    var ending: Set<String> = []
    /// See `TrafficFacts.places`.
    var ownPlaces: [String: String] = [:]

    var findings: [FindingBody] {
        var all: [FindingBody] = []
        for service in services {
            let isUp: Bool = !service.healthyMembers.isEmpty
            for case var finding? in [
                isUp ? failures(service) : outage(service), redirects(service), changes(service),
                isUp ? drains(service) : nil, unconfirmedNames(service), unusedAddresses(service),
            ] {
                finding.subject = service.name
                all.append(finding)
            }
        }
        return firstFindings(of: all.bySeverity, limit: Self.findingLimit) { $0 }
    }

    private func failures(_ service: ServiceFacts) -> FindingBody? {
        let failing: [ServiceFacts.Instance] = service.notable.filter {
            $0.health == .failing && !starved.contains($0.member)
        }
        guard !failing.isEmpty else { return nil }
        return FindingBody(
            .instanceFailing,
            since: failing.map(\.since).min(),
            "The service \(service.name) fails its check at \(failing.map(\.label).inWords).",
            advice: "Start or repair the application there; other instances get its requests.",
            evidence: evidence(of: failing, in: service)
        )
    }

    private func evidence(of instances: [ServiceFacts.Instance], in service: ServiceFacts)
        -> [String]
    {
        (ownPlaces[service.name].map { ["At this node: \($0)"] } ?? [])
            + instances.prefix(Self.namedInstances).map(\.evidence)
    }

    private func changes(_ service: ServiceFacts) -> FindingBody? {
        let outdated: [String] = service.notable.filter { $0.health == .healthy && $0.isOutdated }
            .map(\.label)
        guard !outdated.isEmpty else { return nil }
        return FindingBody(
            .newAddressFailing,
            "The service \(service.name) still uses its previous address at \(outdated.inWords), "
                + "because the new one fails its check.",
            advice:
                "Keep the old application running, and start the new one or correct its address."
        )
    }

    /// The members that have such a healthy instance; `nil` if there is none.
    private func members(of service: ServiceFacts, with trait: (ServiceFacts.Instance) -> Bool)
        -> String?
    {
        let found: [ServiceFacts.Instance] = service.notable.filter {
            $0.health == .healthy && trait($0)
        }
        return found.isEmpty ? nil : Set(found.map(\.member)).sorted().inWords
    }

    private func unconfirmedNames(_ service: ServiceFacts) -> FindingBody? {
        members(of: service, with: \.isNameUnconfirmed).map {
            FindingBody(
                .nameNotResolving,
                "The hostname of the service \(service.name) does not resolve at \($0), because "
                    + "the resolver does not respond. Its last addresses serve.",
                advice: "Repair the resolver there. Until then, an application that restarts "
                    + "gets no requests."
            )
        }
    }

    private func unusedAddresses(_ service: ServiceFacts) -> FindingBody? {
        members(of: service, with: \.hasUnusedAddresses).map {
            FindingBody(
                .addressesUnused,
                "The hostname of the service \(service.name) has more addresses than \($0) "
                    + "can use.",
                advice: "A name has at most 64 instances. Divide the addresses among several "
                    + "names or nodes."
            )
        }
    }

    private func drains(_ service: ServiceFacts) -> FindingBody? {
        let drained: [ServiceFacts.Instance] = service.notable.filter {
            $0.health == .paused && !$0.isStarting && !ending.contains($0.member)
        }
        guard !drained.isEmpty else { return nil }
        return FindingBody(
            .instanceDrained,
            since: drained.map(\.since).min(),
            "The service \(service.name) is drained at \(drained.map(\.label).inWords).",
            advice: "To end a drain, type on its host: pingctl services resume \(service.name)"
        )
    }

    private func redirects(_ service: ServiceFacts) -> FindingBody? {
        let redirected: [ServiceFacts.Instance] = service.notable.filter {
            $0.health == .healthy && $0.isRedirected
        }
        guard !redirected.isEmpty else { return nil }
        return FindingBody(
            .checkRedirected,
            since: redirected.map(\.since).min(),
            "The check of the service \(service.name) passes only by a redirect at "
                + "\(redirected.map(\.label).inWords).",
            advice: "Check the path or host that the redirect names; a broken application "
                + "may redirect too.",
            evidence: []
        )
    }

    private func outage(_ service: ServiceFacts) -> FindingBody? {
        let healths = Set<ServiceFacts.Health>(service.instances.map(\.health))
        guard !healths.isEmpty else { return nil }
        let name: String = service.name
        let isIntended: Bool = healths.isSubset(of: [.left, .paused])
        let isKnown: Bool = !healths.contains(.unknown) && !service.mayHaveMore
        let unchecked: [String] = service.instances
            .filter { $0.health == .failing && starved.contains($0.member) }.map(\.member)
        let remedy: String =
            if healths.contains(.failing) {
                "Check that the application runs, listens at its address, and passes its check."
            } else if service.instances.contains(where: \.isStarting) {
                "Wait for the application; if it stays starting, read its log."
            } else {
                healths.contains(.paused) ? "Resume or start an instance." : "Start an instance."
            }
        return FindingBody(
            .serviceDown,
            as: healths == [.left] ? .note : isIntended || !isKnown ? .warning : .error,
            since: service.instances.map(\.since).max(),
            isKnown
                ? "The service \(name) has no healthy instance."
                : "No instance of the service \(name) is known to be healthy.",
            advice: unchecked.isEmpty
                ? "\(remedy) To list the instances: pingctl services \(name)."
                : "Free file descriptors at \(Set(unchecked).sorted().inWords); a check needs one.",
            evidence: evidence(of: service.instances, in: service)
        )
    }
}

/// The members whose latest record of instances is missing, by the reason.
package struct MissingRecords: Sendable {
    package var awaited: [String] = []
    /// Asked of an observer or a node without lanes.
    package var notFetched: [String] = []
    package var malformed: [String] = []
    package var withoutRoom: [String] = []

    package init() {}

    var unchecked: [String] {
        guard !awaited.isEmpty else { return [] }
        return [
            "The instances of \(awaited.inWords) are not known: their latest record has not "
                + "arrived."
        ]
    }

    /// The tags still show whether a service is healthy, so these members leave no doubt.
    var unseen: [String] {
        guard !notFetched.isEmpty else { return [] }
        return [
            "The instances at \(notFetched.inWords), beyond what the tags say of each service; "
                + "only a member with lanes gets their record."
        ]
    }

    /// One for each reason, however many members have it.
    var findings: [FindingBody] {
        [
            (malformed, "is malformed or too large", "Restart pingd there, and report the fault."),
            (withoutRoom, "exceeds the memory for all records", "Announce fewer instances."),
        ]
        .filter { !$0.0.isEmpty }
        .map { members, reason, advice in
            FindingBody(
                .recordRefused,
                since: nil,
                "The instances of \(members.inWords) are not known: their record \(reason).",
                advice: advice,
                evidence: []
            )
        }
    }
}

extension FindingBody {
    /// Whether the member of this finding cannot check its applications.
    package var disablesChecks: Bool { kind == .descriptorsLow && isError }
}
