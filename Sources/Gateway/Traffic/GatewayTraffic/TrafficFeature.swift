// SPDX-License-Identifier: Apache-2.0

package import Counting
import GatewayACME
package import GatewayCluster
package import GatewayRequests
package import HTTPServer
package import Logging
package import Memberlist
package import Messaging
package import Reactor
import ServiceRouting
import TextForms

/// A node's part in the requests and connections to applications, from its start to its stop.
package final class TrafficFeature: NodeFeature {
    /// What the program makes from its settings and its journal.
    package struct Parts: Sendable {
        /// `nil` for a node that proxies no requests to an application.
        package var proxy: ProxySettings?
        /// `nil` without a journal.
        package var instances: InstanceStore?
        /// `nil` without a data directory.
        package var claims: ClaimFile?
        /// Whether `--service-allow` is set, so that requests must not come before the services.
        package var hasServiceRules: Bool = false
        package var accessLog = AccessLog()

        package init() {}
    }

    /// For the listener of `--proxy-listen`.
    package let proxyAdmission: AccessControl
    let services: LocalServices
    let requests: RequestProxy
    let sites: PublicRoute
    let certificates: CertificateDriver
    let expected: ExpectedServices
    let gateways: SiteSurvey
    let announced: AnnouncedSites
    let figures: TrafficRoute
    private let forwarder: Forwarder
    private let admission: AccessControl
    private let settings: GatewaySettings
    private let all: [any NodeFeature]

    package init(
        _ access: NodeAccess,
        _ settings: GatewaySettings,
        _ parts: Parts,
        _ editor: MetadataEditor,
        _ announcer: ServiceAnnouncer,
        _ admission: AccessControl,
        _ sockets: ListenerStore,
        logger: Logger
    ) {
        self.settings = settings
        self.admission = admission
        let policy = AccessPolicy(forApplicationsOf: settings)
        proxyAdmission = AccessControl(policy, admission.refusedTokens)
        services = LocalServices(access, parts, announcer, logger: logger)
        let monitor = RequestMonitor(log: parts.accessLog)
        requests = RequestProxy(access, services, monitor, logger: logger)
        forwarder = Forwarder(beside: requests, sockets: sockets, logger: logger)
        sites = PublicRoute(proxy: requests)
        certificates = CertificateDriver(access, editor, sites, settings.version, logger: logger)
        sites.challenges.answer(with: certificates.answers)
        gateways = SiteSurvey(sites, access: access, names: services.siteNames)
        expected = ExpectedServices(sites: sites, gateways: gateways, forwarder: forwarder)
        announced = AnnouncedSites(sites, certificates, gateways, file: parts.claims)
        figures = TrafficRoute(access: access, monitor: monitor, sites: sites)
        all = [
            monitor, certificates, services, forwarder, expected, gateways, announced, figures,
            InstancesRoute(roster: access.roster, services: services, gateways: gateways),
            RequestsRoute(access: access, monitor: monitor, admission: admission),
        ]
    }

    /// Applications are served here unless they have another origin: a listener or a host name.
    package func add(to router: inout Router) {
        for feature in all { feature.add(to: &router) }
        let scope: ProxyRoute.Scope =
            switch settings.proxyPlace {
            case .api: .besideAPI
            case .host(let name): .host(HostName.canonical(name))
            case .listener(let listener): .elsewhere("\(listener)")
            }
        ProxyRoute(scope, requests, admission).add(to: &router, hosts: admission)
    }

    package func add(to methods: inout PeerMethods) { for one in all { one.add(to: &methods) } }
    package var readings: Readings { all.reduce(requests.counts.readings) { $0 + $1.readings } }
    package func membersChanged() { for feature in all { feature.membersChanged() } }

    // MARK: Listeners

    /// Everything that the listener for applications serves.
    package var proxyRoutes: Router {
        var router: Router = proxyAdmission.makeRouter()
        ProxyRoute(.all, requests, admission).add(to: &router, hosts: proxyAdmission)
        return router
    }

    /// What a public listener serves; a plain one redirects to `secure`, if that exists.
    package func visitorRoutes(at address: String, redirectingTo secure: String?) -> Router {
        sites.router(redirect: secure.map { SecureRedirect(from: address, to: $0) })
    }

    /// Sets the certificates and limits of a public listener.
    package func adapt(_ server: inout ServerSettings, beside gateway: GatewaySettings) {
        server.identity = published.identity
        server.quota = sites.quota
        server.sendsProxyHeader = { [sites] in sites.sendsProxyHeader($0) }
        server.whenConnectionFails = { [sites] in sites.note($0, of: $1) }
        server.offersHTTP2 = { [sites] in sites.offersHTTP2 }
        published.limits.raised(to: gateway.limits).apply(to: &server)
        // A refused visitor holds a descriptor too, until it has its 503.
        let loops: Int = max(1, gateway.trafficThreads * published.listeners.count)
        server.turnedAway = min(server.turnedAway, max(1, Descriptor.limit / 64 / loops))
    }

    package func showCertificates(at server: Server) { sites.showCertificates(at: server) }

    // MARK: Settings

    /// What the public listeners serve now.
    package var published: PublicSettings { sites.settings }

    /// Why a reload to these settings would close a site that a service has announced.
    package func closing(by settings: PublicSettings) -> (problem: String, remedy: String)? {
        announced.closing(by: settings).map { ($0.problem, $0.remedy) }
    }

    package func publish(_ settings: PublicSettings) {
        requests.access.record(.maintenance(sites: settings.maintenance.sorted()))
        announced.adopt(settings.withJudgedFiles)
    }

    package func adopt(_ settings: ServiceSettings) throws(Problem) {
        var settings: ServiceSettings = settings
        settings.listeners += forwarder.addresses
        try services.adopt(settings)
    }

    /// Binds the addresses that are new; the returned function then replaces the forwards.
    package func prepare(_ forwards: [Forward]) throws(ForwardError) -> () -> Void {
        let plan: Forwarder.Plan = try forwarder.prepare(forwards)
        return { [forwarder] in forwarder.adopt(plan) }
    }

    /// Returns when the instances have had their first check, or after a moment.
    ///
    /// A node that joins before that announces them as starting, and their requests must wait.
    package func awaitFirstChecks() async { await services.awaitFirstChecks() }

    // MARK: Ending

    /// How long a stop serves visitors while a balancer notices it.
    package var visitorDelay: Duration { sites.delay }

    /// Fails the readiness path, and returns after `visitorDelay`.
    package func withdraw(within time: Duration? = nil) async { await sites.withdraw(within: time) }

    /// Takes the instances out, and waits until the members have heard that.
    package func drain(for ending: MemberEnding) async { await services.drain(for: ending) }

    /// Where a stop counts a member's call.
    package static func source(of call: IncomingCall) -> OpenRequests.Source {
        switch PeerMethod(rawValue: call.method) {
        case .service: .service(ServiceCall(call.body)?.target.service.text ?? "")
        case .proxy: .service(ServiceName.upstream.text)
        default: .method(call.method)
        }
    }

    /// Waits for the exchanges that are under way on forwarded connections.
    package func finishForwards(within limit: Duration) async {
        await forwarder.finishExchanges(within: limit)
    }

    /// Closes the forwards, and ends the WebSockets and event streams of all instances.
    package func close() async {
        await forwarder.close()
        services.endStreams()
    }

    package func stop() {
        services.stop()
        announced.stop()
        certificates.stop()
        services.proxy?.stop()
    }
}
