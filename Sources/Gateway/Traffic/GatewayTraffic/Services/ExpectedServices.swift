// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import Reactor
import ServiceRouting
import Synchronization

/// Holds the catalogue against what this node expects: its sites, its forwards, and the services
/// that it has had until they crashed.
///
/// The catalogue alone has nothing to say about a service without any instance.
final class ExpectedServices: NodeFeature {
    /// How long a service may be missing after the settings have named it, as at a first start.
    private static let startTime: Duration = .seconds(10)

    private let roster: Roster
    private let sites: PublicRoute
    private let gateways: SiteSurvey
    private let forwarder: Forwarder
    private let services: LocalServices
    /// Since when the settings have named each service.
    private let named = Mutex<[ServiceName: Instant]>([:])

    init(sites: PublicRoute, gateways: SiteSurvey, forwarder: Forwarder) {
        self.gateways = gateways
        self.sites = sites
        self.forwarder = forwarder
        roster = forwarder.access.roster
        services = forwarder.services
    }

    func add(to router: inout Router) {
        router.on(.post, "/services/{name}/retire", for: .operate, handle: retire)
    }

    private func retire(_ request: Request) throws(Problem) -> Handling {
        try request.query.allow()
        try request.requireNoMembers(of: "a retirement")
        let name = try InstancesRoute.service(in: request)
        let wasLost: Bool = services.retire(name)
        return .task(.node(after: .seconds(4))) { [gateways] in
            let (ended, silent) = await gateways.retire(name)
            var body = RetirementBody(service: name.text, retired: wasLost || !ended.isEmpty)
            body.hostnames = ended.isEmpty ? nil : ended
            body.notKnown = silent.isEmpty ? nil : silent
            return Response(json: body)
        }
    }

    /// Whether this node has sites or forwards.
    var hasUsers: Bool {
        let settings: PublicSettings = sites.given
        return !settings.publications.isEmpty || !settings.domains.isEmpty
            || !forwarder.forwards.isEmpty
    }

    /// One for each service that is expected, or has an instance here; sorted by name.
    var all: [ServiceExpectation] {
        let now = MonotonicClock.now
        let catalog = roster.servicesSoFar
        var found = namedInSettings(catalog, at: now)
        let crashes = services.table.losses.recentCrashes(at: now)
        let lost = services.expired
        // A count is there before the first crash, so that a rate can begin at zero.
        let own = services.table.all.map(\.name.service).filter { $0 != .upstream }
        for name in Set(own).union(crashes.keys).union(lost.keys) {
            var expectation = found[name] ?? ServiceExpectation(name.text)
            expectation.lostInstance = lost[name]?.text
            expectation.isEmptied = lost[name] != nil && catalog.has(name) == false
            expectation.crashes = crashes[name, default: []].map { now - $0 }
            found[name] = expectation
        }
        return found.sorted { $0.key.text < $1.key.text }.map(\.value)
    }

    private func namedInSettings(_ catalog: ServiceCatalog, at now: Instant)
        -> [ServiceName: ServiceExpectation]
    {
        let settings = sites.given
        let published = settings.publications.filter { !settings.maintenance.contains($0.host) }
        let uses: [(service: ServiceName, isTCP: Bool, user: String)] =
            published.map { ($0.service, false, $0.host + $0.prefix) }
            + settings.logins.map { ($1, false, $0.text) }
            + forwarder.forwards.map { ($0.service, true, "\($0.address)") }
        let reload = sites.givenAt
        let since = named.withLock { named in
            named = Dictionary(uses.map { ($0.service, named[$0.service] ?? reload) }) { first, _ in
                first
            }
            return named
        }
        var found: [ServiceName: ServiceExpectation] = [:]
        for (service, isTCP, user) in uses {
            var expectation = found.removeValue(forKey: service) ?? ServiceExpectation(service.text)
            if catalog.has(service, isTCP: isTCP) == false {
                if isTCP {
                    expectation.forwards.append(user)
                } else {
                    expectation.sites.append(user)
                    if settings.announcedHosts.contains(user) { expectation.isAnnounced = true }
                }
                expectation.hasOtherKind = catalog.has(service) == true
                expectation.isNew = now < (since[service] ?? now) + Self.startTime
            }
            found[service] = expectation
        }
        return found
    }
}

extension ServiceCatalog {
    /// Whether a member that has not left, or is restarting, has an instance; `nil` if not known.
    fileprivate func has(_ name: ServiceName, isTCP: Bool? = nil) -> Bool? {
        let isThere = self[name]?.instances.contains {
            ($0.health != .left || $0.member.isAddressable)
                && (isTCP == nil || isTCP == ($0.offer.scheme == .tcp))
        }
        return isThere == true ? true : isComplete && !mayHide(name) ? false : nil
    }
}
