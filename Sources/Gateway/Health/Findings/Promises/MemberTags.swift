// SPDX-License-Identifier: Apache-2.0

package import Messaging

/// The tags that only pingd sets, beside `pingd` itself and the tag of services.
package enum ReservedTag: String, CaseIterable, Sendable {
    /// Of a member with a disk for jobs; see `JobTag`.
    case jobs = "pingd.jobs"
    /// Which findings the member has; see `FindingTag`.
    case findings = "pingd.found"
    /// Of a gateway: a digest of how it serves its sites.
    case sites = "pingd.sites"
    /// Of a gateway that orders certificates; changes at each start.
    case certificates = "pingd.acme"
    /// Of a node that ends: a `MemberEnding`.
    case ending = "pingd.end"
    /// The services that have stopped or crashed at the member; see `ServiceLoss`.
    case lostServices = "pingd.idle"
    /// The member's services, in the room that the other tags leave; see `ServiceTag`.
    case services = "pingd.svc"
    /// Whether the member has lanes, and where its API is; see `NodeAdvertisement`.
    case node = "pingd"

    /// The tags that are left out, in this order, until the metadata fits.
    ///
    /// Earlier releases gave their room to the operator's tags. Without `ending`, other members
    /// take a leave for a stop; without `findings`, they ask for them.
    package static let dispensable: [Self] = [.lostServices, .sites, .ending, .findings, .jobs]

    /// Whether only pingd itself may set the tag; lists for people leave it out.
    package static func contains(_ key: String) -> Bool { Self(rawValue: key) != nil }
}

/// What a member's tags say of its duties, which is known also from outside.
package struct MemberTags: Sendable {
    /// The members that have the same tag `role`, in one region or data centre.
    struct Group: Hashable, Sendable {
        let role: String?
        let place: String?
    }

    /// The values of `expect` that are read.
    private static let groupSizes: ClosedRange<Int> = 1...1_000

    package var ending: MemberEnding?
    package var lostServices: [String: ServiceLoss] = [:]
    /// Whether the member has lost more services than its tag names.
    var hasMoreLosses: Bool = false
    private var hasServices: Bool = false
    /// The digest of a gateway's sites.
    package var sites: String?
    var group = Group(role: nil, place: nil)
    /// How many members the group should have.
    var expected: Int?
    var sharesFindings: Bool = false
    /// Whether the member announces findings, or that it could not check something.
    var hasFindings: Bool = false
    /// The severity of the worst finding that the member announces.
    package var announced: Severity?
    var hasDisk: Bool = false
    /// Whether the member has stopped serving the jobs on its disk.
    package var hasStoppedJobs: Bool = false

    package init() {}

    package init(_ tags: [String: String]) {
        ending = MemberEnding(tags: tags)
        (lostServices, hasMoreLosses) =
            ServiceLoss.losses(inTag: tags[ReservedTag.lostServices.rawValue] ?? "")
        hasServices = tags[ReservedTag.services.rawValue] != nil
        sites = tags[ReservedTag.sites.rawValue]
        // Nomad's servers count across the data centres of a region; Consul has no regions.
        group = Group(role: tags["role"], place: tags["region"] ?? tags["dc"])
        expected = tags["expect"].flatMap { Int($0) }
            .flatMap { Self.groupSizes.contains($0) ? $0 : nil }
        sharesFindings = tags[ReservedTag.findings.rawValue] != nil
        hasFindings = tags[ReservedTag.findings.rawValue].map { $0 != "0" } == true
        announced = tags[ReservedTag.findings.rawValue]?.first.flatMap {
            ["e": .error, "w": .warning][$0]
        }
        hasDisk = tags[ReservedTag.jobs.rawValue] != nil
        hasStoppedJobs = tags[ReservedTag.jobs.rawValue]?.hasPrefix("s-") == true
    }

    var isGateway: Bool { sites != nil }
    package var isRetired: Bool { ending == .leave }
    /// Whether a site, a service or a group can miss the member.
    package var hasDuties: Bool {
        isGateway || hasServices || !lostServices.isEmpty || hasExpectation
    }
    /// Whether the member belongs to a group of a wanted size.
    package var hasExpectation: Bool { expected != nil }
}

extension MemberFacts {
    /// Whether the member ends or has ended without being retired.
    ///
    /// A member of another program counts too, since its group may miss it.
    var isStopped: Bool {
        state == .left ? !tags.isRetired : state == .alive && tags.ending == .stop
    }

    /// Whether the member is alive, and does not end.
    var isServing: Bool { state == .alive && tags.ending == nil }
    /// Whether the member has stopped or died, or is retired and may not have been replaced.
    var isAbsent: Bool { isStopped || isUnreplaced || state == .dead && !tags.isRetired }
    var isFailing: Bool { state == .dead || state == .suspect }
}

extension MemberIndex {
    var promise: PromiseCheck {
        let failing: [String] = notable.filter(\.isFailing).map(\.name)
        guard failing.isEmpty else {
            let verb: String = failing.count == 1 ? "does" : "do"
            return PromiseCheck(.members, nil, .fails, "\(failing.inWords) \(verb) not answer.")
        }
        let alive: String = counted(aliveCount, "member is", "members are")
        return PromiseCheck(.members, nil, .holds, "\(alive) alive, and none has failed.")
    }

    /// What a look from outside cannot check, a sentence at most.
    var unseenWork: [String] {
        guard first(where: { $0.tags.isGateway || $0.tags.hasDisk }) != nil else { return [] }
        return ["Sites and queues, beyond what the members' tags say; pingctl status checks them."]
    }

    /// What the tags show of troubles that only a member can ask about, a sentence each.
    ///
    /// Without these, a look from outside would be "well" while `status` is not.
    var announcedTroubles: [String] {
        let troubled: [String] =
            notable.filter { $0.state == .alive && $0.tags.hasFindings }.map(\.name)
        let stopped: [String] = notable.filter { $0.tags.hasStoppedJobs }.map(\.name)
        let advice: String = "pingctl status at a member says more."
        return [
            troubled.isEmpty
                ? nil : "The tags of \(troubled.inWords) announce a trouble; \(advice)",
            stopped.isEmpty ? nil : "The jobs at \(stopped.inWords) are not served; \(advice)",
        ].compactMap(\.self)
    }
}
