// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MemberTraits
import TextForms

/// The sites of the cluster's gateways, and what each gateway has checked of its own.
package struct GatewayFacts: Sendable {
    /// Why a visitor of a host does not get the application's page; the raw value is on the wire.
    package enum Fault: String, Sendable {
        case notReady = "not-ready"
        case noCertificate = "no-certificate"
        case expired
        case notYetValid = "not-yet-valid"
        case untrusted
        case maintenance
        case noInstance = "no-instance"
        /// A fault that only a later release knows.
        case other
    }

    package enum Report: Equatable, Sendable {
        /// The faults by host; `GatewayFacts.anyHost` stands for the hosts without an entry.
        case checked([String: Fault])
        /// One of the two nodes has no lanes.
        case unable
        case silent
    }

    package struct Site: Sendable {
        /// None for a host that is only redirected.
        package var services: Set<String> = []
        /// In any state, except the retired ones that were replaced.
        package var gateways: [String] = []

        package init() {}
    }

    package static let anyHost: String = "*"

    /// The key of a site in a `Report`; that of the site `*` must differ from `anyHost`.
    package static func key(of host: String) -> String { host == anyHost ? "*." : host }

    /// The services that a gateway shows only after a login.
    package var guarded: Set<String> = []
    /// By host or wildcard.
    package var sites: [String: Site] = [:]
    /// The gateways whose sites are not known.
    package var unlisted: [String] = []
    /// Of the gateways that were asked.
    package var reports: [String: Report] = [:]
    /// Whether all living gateways were asked; otherwise only this node's own sites are judged.
    package var isClusterWide: Bool = false
    package var age: Duration = .zero

    package init() {}

    /// The gateways that publish each service.
    package var publishers: [String: Set<String>] {
        sites.values.reduce(into: [:]) { publishers, site in
            for service in site.services {
                publishers[service, default: []].formUnion(site.gateways)
            }
        }
    }

    /// Whether a gateway that was asked has a site in maintenance.
    package var hasMaintenance: Bool {
        reports.values.contains {
            if case .checked(let faults) = $0 {
                faults.values.contains(.maintenance)
            } else {
                false
            }
        }
    }

    /// What the gateways cannot tell, a sentence each.
    var unseen: [String] {
        let unable: [String] = reports.filter { $1 == .unable }.keys.sorted()
        guard !unable.isEmpty else { return [] }
        return [
            "Whether \(unable.inWords) can serve clients with a trusted certificate: that takes "
                + "lanes."
        ]
    }

    /// A note for each site that is in maintenance at some gateway.
    var reminders: [FindingBody] {
        var closed: [String: [String]] = [:]
        for case (let gateway, .checked(let faults)) in reports {
            for (host, fault) in faults where fault == .maintenance {
                closed[host == Self.key(of: Self.anyHost) ? Self.anyHost : host, default: []]
                    .append(gateway)
            }
        }
        return firstFindings(of: closed.sorted { $0.key < $1.key }) { host, gateways in
            FindingBody(
                .siteInMaintenance,
                about: host,
                "\(host) is in maintenance at \(gateways.sorted().inWords).",
                advice: "To open the site, remove it from public-maintenance, and reload."
            )
        }
    }

    /// Names the sites without a gateway, unless their gateways may only be restarting.
    func findings(among members: MemberIndex, at now: Int64) -> [FindingBody] {
        guard members.notable.contains(where: { $0.isAbsent && $0.tags.isGateway }) else {
            return []
        }
        func isPresent(_ name: String) -> Bool { members[name]?.isAbsent == false }
        // A gateway whose sites are not known may serve any of them.
        guard !unlisted.contains(where: isPresent) else { return [] }
        let lost: [(host: String, gone: [MemberFacts])] = sites.compactMap { host, site in
            let all: [MemberFacts] = site.gateways.compactMap { members[$0] }
            guard !all.isEmpty, all.allSatisfy(\.isAbsent) else { return nil }
            let dead: [MemberFacts] = all.filter { $0.state == .dead }
            let isFinal: Bool = all.allSatisfy {
                $0.isUnreplaced || $0.state == .left && Shortage.isOverdue($0.since, at: now)
            }
            return !dead.isEmpty ? (host, dead) : isFinal ? (host, all) : nil
        }
        return firstFindings(of: lost.sorted { $0.host < $1.host }) { host, gone in
            let names: [String] = gone.map(\.name)
            let verbs: [String] =
                gone[0].state == .dead ? ["is dead", "are dead"] : ["has left", "have left"]
            return FindingBody(
                .siteDown,
                about: host,
                since: gone.map(\.since).max(),
                "No gateway serves \(host): \(names.inWords) \(verbs[gone.count == 1 ? 0 : 1]).",
                advice: "Start \(names[0]) again, or publish the site at another node. If the site "
                    + "is no longer needed, \(forgetting(names[0]))"
                    + (gone.count == 1 ? "." : ", and the others likewise.")
            )
        }
    }

    func promises(among members: MemberIndex) -> [PromiseCheck] {
        let failing = Set<String>(members.notable.filter(\.isFailing).map(\.name))
        var all: [PromiseCheck] = sites.sorted { $0.key < $1.key }.compactMap { host, site in
            guard isClusterWide || site.gateways.contains(where: { reports[$0] != nil }) else {
                return nil
            }
            let (observation, seen) = observe(host, at: site.gateways, failing: failing)
            var promise = PromiseCheck(.site, host, observation, seen).depending(on: site.gateways)
            promise.services = site.services
            return promise
        }
        let unknown: [String] = unlisted.filter { reports[$0] ?? .unable != .unable }
        if !unknown.isEmpty {
            let seen: String = "The sites of \(unknown.inWords) are not known."
            all.append(PromiseCheck(.site, nil, .unknown, seen).depending(on: unknown))
        }
        return all.map { $0.aged(age) }
    }

    private func observe(_ host: String, at gateways: [String], failing: Set<String>)
        -> (PromiseCheck.Observation, String)
    {
        let asked: [String] = gateways.filter { reports[$0] != nil }
        if let failed = gateways.first(where: failing.contains) {
            return asked.allSatisfy(failing.contains)
                ? (.fails, "No gateway serves \(host): \(failed) does not respond.")
                : (.fails, "\(failed), a gateway of \(host), does not respond.")
        }
        guard !asked.isEmpty else { return (.fails, "No gateway serves \(host).") }
        let faults: [(gateway: String, fault: Fault)] = asked.compactMap { gateway in
            guard case .checked(let faults) = reports[gateway] else { return nil }
            return (faults[Self.key(of: host)] ?? faults[Self.anyHost]).map { (gateway, $0) }
        }
        // Maintenance at every gateway is what the operator wants visitors to see.
        let checked: Int = asked.count { reports[$0] != .unable }
        if checked > 0, faults.count(where: { $0.fault == .maintenance }) == checked {
            return (.holds, "\(host) is in maintenance at \(faults.map(\.gateway).inWords).")
        }
        if let (gateway, fault) = faults.first { return (.fails, fault.sentence(host, gateway)) }
        if case let silent = asked.filter({ reports[$0] == .silent }), !silent.isEmpty {
            return (.unknown, "It is not known whether \(host) works at \(silent.inWords).")
        }
        return (.holds, "\(host) is published at \(asked.inWords).")
    }
}

extension GatewayFacts.Fault {
    fileprivate func sentence(_ host: String, _ gateway: String) -> String {
        switch self {
        case .notReady: "\(gateway) is not ready for clients."
        case .noCertificate: "\(gateway) has no certificate for \(host) yet."
        case .expired: "The certificate of \(host) at \(gateway) has expired."
        case .notYetValid: "The certificate of \(host) is not yet valid by the clock of \(gateway)."
        case .untrusted: "Browsers do not trust the certificate of \(host) at \(gateway)."
        case .maintenance: "\(host) is in maintenance at \(gateway), but not at every gateway."
        case .noInstance: "\(gateway) reaches no healthy instance for \(host)."
        case .other: "\(gateway) does not serve \(host)."
        }
    }
}
