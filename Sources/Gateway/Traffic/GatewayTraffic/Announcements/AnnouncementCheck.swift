// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import TextForms

/// Decides which claimed hostnames a gateway serves beside its own sites.
///
/// The operator's settings always win: a hostname is left out if they publish it, or if it would
/// lead around one of their guards.
struct AnnouncementCheck: Sendable {
    /// Why a hostname is not served; both are parts of a sentence.
    struct Refusal: Equatable, Sendable {
        let problem: String
        let remedy: String
        var isOfGuard: Bool = false
    }

    private let own: PublicSettings
    private(set) var served: [Publication] = []
    /// By hostname.
    private(set) var refusals: [String: Refusal] = [:]

    init(_ claims: HostnameClaims, beside own: PublicSettings) {
        self.own = own
        var wanted: [Publication] = []
        for claim in claims.owners where own.takesAnnouncement(of: claim.host) {
            if let name = own.nameThatServes(all: claim.host) {
                guard own.publication(of: claim.host, "")?.service != claim.service else {
                    continue
                }
                refusals[claim.host] = Refusal(
                    problem: "the gateway's own settings serve \(name)",
                    remedy: "remove it from publish or public-redirect, or announce another name"
                )
            } else if let publication = Publication(claim.host, service: claim.service) {
                wanted.append(publication)
            }
        }
        guard !wanted.isEmpty, !own.rules.isEmpty else {
            served = wanted
            return
        }
        // Otherwise a service could shed the guards of its hostname by changing to another.
        let guarded = Set<String>(own.rules.keys.map(\.host))
        let former: [Publication] = claims.formerOwners
            .filter { guarded.contains($0.host) && own.nameThatServes(all: $0.host) == nil }
            .compactMap { Publication($0.host, service: $0.service) }
        let leaks = GuardBypass(own.adding(wanted + former)).leaks(at: Set(wanted.map(\.host)))
        for (host, fault) in leaks { refusals[host] = Refusal(fault) }
        admit(wanted.filter { leaks[$0.host] == nil }[...])
    }

    /// Serves those with which the rules have no new fault; most groups need one check.
    private mutating func admit(_ group: ArraySlice<Publication>) {
        guard let first = group.first else { return }
        let check = SiteRuleCheck(own.adding(served + group))
        guard let fault = check.fault ?? check.newFlawOfGuard(beside: own) else {
            return served += group
        }
        guard group.count > 1 else { return refusals[first.host] = Refusal(fault) }
        admit(group.prefix(group.count / 2))
        admit(group.dropFirst(group.count / 2))
    }
}

extension AnnouncementCheck.Refusal {
    fileprivate init(_ fault: SiteFault) {
        self.init(problem: fault.problem, remedy: fault.remedy, isOfGuard: true)
    }
}

extension PublicSettings {
    /// Whether `public-domain` has the host, or a host that this wildcard stands for.
    func takesAnnouncement(of host: String) -> Bool {
        domains.contains { HostName.lies(host, in: $0) || Publication.wildcard(of: $0) == host }
    }

    /// Whether the host is published, or a service may announce it.
    package func mayServe(_ host: String) -> Bool {
        publishedName(of: host) != nil || takesAnnouncement(of: host)
    }

    /// The entry of the settings that leaves no path of the host to an announcement.
    ///
    /// The entries of a host hide those of its wildcard, so any prefix of that counts.
    fileprivate func nameThatServes(all host: String) -> String? {
        guard let name = servingName(of: host), name != Publication.anyHost else { return nil }
        let isWhole: Bool =
            name != host || redirects[host] != nil || publication(of: host, "") != nil
        return isWhole ? name : nil
    }

    func adding(_ announced: [Publication]) -> PublicSettings {
        var settings: PublicSettings = self
        if !announced.isEmpty { settings.publications += announced }
        return settings
    }
}
