// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayCluster
import Memberlist
import Reactor
import ServiceRouting
import TLS
import TextForms

/// Checks what a visitor of each host would get at this gateway now.
struct SiteCheck: Sendable {
    /// The body of `pingd.sites` that asks for the check.
    static let request: [UInt8] = Array("check".utf8)
    private static let firstLine: String = "checked"
    /// Hosts that a reply names; further faults count for all hosts.
    private static let faultLimit: Int = 1_000

    let route: PublicRoute
    let access: NodeAccess

    /// By host or wildcard.
    var faults: [String: GatewayFacts.Fault] {
        guard route.isReady else { return [GatewayFacts.anyHost: .notReady] }
        let settings: PublicSettings = route.settings
        var faults: [String: GatewayFacts.Fault] = [:]
        let catalog: ServiceCatalog = access.roster.servicesSoFar
        let routes: [String: LaneRoute] = access.node.routes.all
        let needs: [(host: String, service: ServiceName)] =
            settings.publications.map { ($0.host, $0.service) }
            + settings.logins.map { (settings.servingName(of: $0.host) ?? $0.host, $1) }
        for (host, service) in needs {
            let instances = catalog[service]?.candidates.all ?? []
            if settings.isInMaintenance(host) {
                faults[GatewayFacts.key(of: host)] = .maintenance
            } else if instances.allSatisfy({ routes[$0.key.member] == .unreachable }) {
                faults[GatewayFacts.key(of: host)] = .noInstance
            }
        }
        // A host that only a wildcard serves has no publication.
        for host in settings.maintenance { faults[GatewayFacts.key(of: host)] = .maintenance }
        guard settings.listeners.contains(where: \.isSecure) else { return faults }
        let now: Int64 = UnixTime.now.seconds
        let untrusted = route.untrustedHosts(at: now)
        for host in settings.hosts {
            guard let shown = settings.certificates.shown(for: host, at: now) else {
                // Without a CA and a file, the operator has chosen plain HTTP for this host.
                if settings.acme != nil || settings.requiresTLS(host)
                    || settings.listeners.allSatisfy(\.isSecure)
                {
                    faults[host] = .noCertificate
                }
                continue
            }
            if untrusted.contains(host) { faults[host] = .untrusted }
            if now < shown.validity.from { faults[host] = .notYetValid }
            if shown.validity.until <= now { faults[host] = .expired }
        }
        return faults
    }

    static func reply(_ faults: [String: GatewayFacts.Fault]) -> [UInt8] {
        let all = faults.sorted { $0.key < $1.key }
        var lines: [String] = all.prefix(faultLimit).map { "fault \($0) \($1.rawValue)" }
        if all.count > faultLimit {
            lines.append("fault \(GatewayFacts.anyHost) \(all[faultLimit].value.rawValue)")
        }
        return Array(([firstLine] + lines).map { $0 + "\n" }.joined().utf8)
    }

    /// Reads another gateway's reply, and ignores the lines that a later release adds.
    static func report(_ result: CallResult) -> GatewayFacts.Report {
        guard case .success(let reply) = result else {
            if case .failure(.notCapable) = result { return .unable }
            return .silent
        }
        let lines: [Substring] = String(decoding: reply, as: UTF8.self).split(separator: "\n")
        guard lines.first.map(String.init) == firstLine else { return .unable }
        var faults: [String: GatewayFacts.Fault] = [:]
        for line in lines.dropFirst() {
            let words: [String] = line.split(separator: " ").map(String.init)
            guard words.count >= 3, words[0] == "fault" else { continue }
            faults[words[1]] = GatewayFacts.Fault(rawValue: words[2]) ?? .other
        }
        return .checked(faults)
    }
}
