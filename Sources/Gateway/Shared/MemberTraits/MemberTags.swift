// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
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
    /// They give their room to the operator's tags. Without `ending`, other members
    /// take a leave for a stop; without `findings`, they ask for them.
    package static let dispensable: [Self] = [.lostServices, .sites, .ending, .findings, .jobs]

    /// Whether only pingd itself may set the tag; lists for people leave it out.
    package static func contains(_ key: String) -> Bool { Self(rawValue: key) != nil }
}

/// What a member's tags say of its duties, which is known also from outside.
package struct MemberTags: Sendable {
    /// The members that have the same tag `role`, in one region or data centre.
    package struct Group: Hashable, Sendable {
        package let role: String?
        package let place: String?
    }

    /// The values of `expect` that are read.
    private static let groupSizes: ClosedRange<Int> = 1...1_000

    package var ending: MemberEnding?
    package var lostServices: [String: ServiceLoss] = [:]
    /// Whether the member has lost more services than its tag names.
    package var hasMoreLosses: Bool = false
    private var hasServices: Bool = false
    /// The digest of a gateway's sites.
    package var sites: String?
    package var group = Group(role: nil, place: nil)
    /// How many members the group should have.
    package var expected: Int?
    package var sharesFindings: Bool = false
    /// Whether the member announces findings, or that it could not check something.
    package var hasFindings: Bool = false
    /// The severity of the worst finding that the member announces.
    package var announced: Severity?
    package var hasDisk: Bool = false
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

    package var isGateway: Bool { sites != nil }
    package var isRetired: Bool { ending == .leave }
    /// Whether a site, a service or a group can miss the member.
    package var hasDuties: Bool {
        isGateway || hasServices || !lostServices.isEmpty || hasExpectation
    }
    /// Whether the member belongs to a group of a wanted size.
    package var hasExpectation: Bool { expected != nil }
}
