// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayACME
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import Synchronization
import TLS
import TextForms

/// All that the public listeners serve: the published services, the redirects, the challenges of
/// ACME, and the readiness path.
final class PublicRoute: Sendable {
    /// A class, so that a request takes one reference under the lock.
    private final class Rules: Sendable {
        let settings: PublicSettings
        let sites: SiteTable
        let list: SiteList
        let flaws: [SiteFault]
        /// See `SiteRuleCheck.awaited`.
        let awaited: [SiteFault]
        /// The services that are published.
        let services: Set<ServiceName>
        /// For the visitors of hosts that are not served.
        let strangers: SiteView
        /// The sites before the last reload, by which open requests were admitted.
        let former: SiteTable?

        init(_ settings: PublicSettings, _ proxy: RequestProxy, after former: SiteTable? = nil) {
            self.former = former
            self.settings = settings
            let check = SiteRuleCheck(settings)
            let all: [SiteFault] = check.flaws
            awaited = check.awaited.reported
            var served: PublicSettings = settings
            served.closedWays = Dictionary(grouping: Set(all.compactMap(\.way)), by: \.place.host)
            sites = SiteTable(served, .init(route: proxy.traffic.route, tally: proxy.monitor.tally))
            list = SiteList(settings)
            flaws = all.reported
            services = Set(settings.publications.map(\.service))
            strangers = SiteView(settings, isSecure: false)
        }

        /// The same rules with other certificates, which come one by one for thousands of hosts.
        init(_ rules: Rules, withCertificatesOf settings: PublicSettings) {
            var (sites, list): (SiteTable, SiteList) = (rules.sites, rules.list)
            sites.adoptCertificates(of: settings)
            list.adoptCertificates(of: settings)
            self.settings = settings
            self.sites = sites
            self.list = list
            (flaws, awaited) = (rules.flaws, rules.awaited)
            services = rules.services
            strangers = rules.strangers
            former = rules.sites
        }
    }

    /// What the rules are made of.
    private struct Sources: Sendable {
        var given = PublicSettings()
        var givenAt: Instant = MonotonicClock.now
        var ordered = HostCertificates()
        var servers: [Server] = []
    }

    let proxy: RequestProxy
    let challenges = ChallengeRoute()
    let missing = MissingSites()
    let systemTrust = CertificateTrust(named: nil)
    private let monitor: RequestMonitor
    private let visitors: VisitorQuota
    private let gate: SiteGate
    private let rules: Mutex<Rules>
    private let sources = Mutex(Sources())
    /// When the listeners may close; `nil` until the node begins to stop.
    private let closing = Mutex<ContinuousClock.Instant?>(nil)

    init(proxy: RequestProxy) {
        self.proxy = proxy
        monitor = proxy.monitor
        gate = SiteGate(proxy)
        rules = Mutex(Rules(PublicSettings(), proxy))
        visitors = VisitorQuota(proxy.streams.budget)
    }

    var quota: any ConnectionQuota { visitors }
    /// What is served, with the ordered certificates.
    var settings: PublicSettings { rules.withLock { $0 }.settings }
    /// The same with only the certificates of files.
    var given: PublicSettings { sources.withLock(\.given) }
    var siteList: SiteList { rules.withLock { $0 }.list }
    /// The time of the start, or of the last reload.
    var givenAt: Instant { sources.withLock(\.givenAt) }

    /// Whether the node has found its cluster, and has not begun to stop.
    var isReady: Bool { closing.withLock { $0 == nil } && proxy.access.roster.isReady }

    /// Whether each site is in maintenance.
    var maintenance: [SiteKey: Bool] {
        let rules: Rules = rules.withLock { $0 }
        let sites = rules.sites.keys.map { ($0.key, rules.settings.isInMaintenance($0.host)) }
        return Dictionary(sites) { first, _ in first }
    }

    /// The rules that do not do what they say, by the settings or by their visitors.
    var flaws: [SiteFacts.Flaw] {
        let (rules, now): (Rules, Instant) = (rules.withLock { $0 }, MonotonicClock.now)
        func facts(_ faults: [SiteFault], isLockout: Bool) -> [SiteFacts.Flaw] {
            faults.reported.map {
                let kind: SiteFacts.Flaw.Kind =
                    isLockout ? .lockout : $0.key.isOfGuard ? .openGuard : .other
                return SiteFacts.Flaw(kind, at: $0.place.text, $0.effect, remedy: $0.remedy)
            }
        }
        let watch: RuleWatch = rules.sites.watch
        return facts(watch.openGuards(in: rules.settings, at: now) + rules.flaws, isLockout: false)
            + facts(watch.closedLogins(in: rules.settings, at: now), isLockout: true)
            + rules.awaited.map { .init(.other, at: $0.place.text, $0.problem, remedy: $0.remedy) }
    }

    func sendsProxyHeader(_ peer: SocketAddress) -> Bool {
        rules.withLock { $0 }.settings.balancers.contains(peer)
    }

    var offersHTTP2: Bool { rules.withLock { $0 }.settings.offersHTTP2 }

    /// Counts a visitor whose connection has ended before it could send a request.
    func note(_ failure: ArrivalFailure, of client: SocketAddress) {
        switch failure {
        case .noProxyHeader: monitor.noteUnserved(client, of: nil, for: .proxyHeader)
        case .nameUnknown(let host): missing.note(host, at: MonotonicClock.now)
        case .certificateRefused(let host): noteRefusal(at: host, by: client)
        }
    }

    /// The sites of other gateways for which clients have asked here in vain, with such a gateway.
    var missingSites: [String: String] {
        let sites: SiteTable = rules.withLock { $0 }.sites
        return missing.recent(at: MonotonicClock.now) { sites.site(at: $0) != nil }
    }

    private func noteRefusal(at host: String, by client: SocketAddress) {
        let rules: Rules = rules.withLock { $0 }
        // The certificate of another host is rightly refused.
        guard let (name, site) = rules.sites.site(at: host),
            rules.settings.certificates.cover(name),
            let tally = site.routes.last(where: { $0.tally != nil })?.tally
        else { return }
        monitor.noteUnserved(client, of: tally, for: .certificate)
    }

    /// Has a listener show the present certificates from now on.
    func showCertificates(at server: Server) {
        change { $0.servers.append(server) }
    }

    func show(_ ordered: HostCertificates) { change { $0.ordered = ordered } }

    private func change(isReload: Bool = false, _ body: (inout Sources) -> Void) {
        sources.withLock { sources in
            body(&sources)
            var settings = sources.given
            if settings.acme != nil || settings.identity != nil {
                settings.certificates = settings.certificates.adding(sources.ordered)
                settings.identity = try? ServerIdentity(choosingAmong: settings.certificates)
            }
            // No visitor may be redirected to HTTPS before its certificate is there.
            if let identity = settings.identity {
                for server in sources.servers { server.replaceIdentity(with: identity) }
            }
            let former: Rules = rules.withLock { $0 }
            let next: Rules =
                isReload
                ? Rules(settings, proxy, after: former.sites)
                : Rules(former, withCertificatesOf: settings)
            rules.withLock { $0 = next }
        }
    }

    func adopt(_ settings: PublicSettings, ordered: HostCertificates) {
        change(isReload: true) { sources in
            sources.given = settings
            sources.givenAt = MonotonicClock.now
            sources.ordered = ordered
        }
        visitors.adopt(settings)
        let byAddress = Set<ServiceName>(settings.stickiness.filter { $1 == .address }.keys)
        proxy.traffic.stickyForwards.withLock { $0 = byAddress }
        if !settings.listeners.isEmpty { proxy.disk.set(limit: settings.bufferBytes) }
    }

    /// How long `withdraw` takes at most.
    var delay: Duration { settings.readyPath == nil ? .zero : settings.shutdownDelay }

    /// Fails the readiness path, and returns when a balancer has had the time to notice.
    func withdraw(within limit: Duration? = nil) async {
        let wanted: ContinuousClock.Instant = .now + min(delay, limit ?? delay)
        let end: ContinuousClock.Instant = closing.withLock { end in
            end = end ?? wanted
            return end ?? wanted
        }
        if end > .now { try? await Task.sleep(until: end) }
    }

    /// The routes of one listener; `redirect` is for one without TLS beside one with it.
    func router(redirect: SecureRedirect?) -> Router {
        var router = Router()
        router.problem = { .bare($0.status) }
        router.onEverything("public") { self.serve($0, $1, redirect) }
        router.admission = { self.admits($0) ? nil : .bare(.notFound) }
        router.whenStreamIsRefused = { [monitor] in
            monitor.note(RequestOutcome($0), of: .refusedStream($0))
        }
        return router
    }

    /// Whether an open request may go on after a reload.
    private func admits(_ head: RequestHeadInfo) -> Bool {
        let rules: Rules = rules.withLock { $0 }
        guard let site = rules.sites.site(of: head.fields)?.site,
            let route = site.route(to: head.path),
            route.key != nil || site.isRedirected, head.path.hasPrefix("/")
        else { return ChallengeFiles.isChallenge(head.path) }
        let former: SitePolicy? = rules.former?.site(of: head.fields)?.site.route(to: head.path)?
            .policy
        // No login server has admitted a request from before its rule.
        let hasSameLogin: Bool =
            route.policy.login == former?.login && route.policy.loginHeaders == former?.loginHeaders
            && route.policy.loginHost == former?.loginHost
        guard !route.policy.isHidden, route.policy.login == nil || hasSameLogin else {
            return false
        }
        let visitor = head.client.flatMap {
            rules.settings.proxies.address(of: $0, head.fields)
        }
        return route.policy.allows(visitor)
            && route.policy.passwords.map { gate.passwords.mayBeRight(head.fields, in: $0) }
                != false
    }

    private func serve(_ request: Request, _ client: RemoteClient, _ redirect: SecureRedirect?)
        -> StreamedReply
    {
        let rules: Rules = rules.withLock { $0 }
        if let path = rules.settings.readyPath, request.head.hasPath(path) {
            let canServe: Bool = isReady && !proxy.access.roster.isCutOff(from: rules.services)
            return .now(.bare(canServe ? .ok : .serviceUnavailable))
        }
        let isChallenge: Bool = ChallengeFiles.isChallenge(request.head)
        if isChallenge, let reply = challenges.reply(request, client, rules.settings) {
            return reply
        }
        guard let (host, site) = rules.sites.site(of: request.head.fields) else {
            missing.note(SiteTable.host(of: request.fields[.host] ?? ""), at: MonotonicClock.now)
            // A browser reuses a connection for each host of its certificate, until it gets 421.
            let status: HTTPStatus = request.isHTTP2 ? HTTPStatus(421) : .notFound
            return gate.answer(request, nil, rules.strangers, .bare(status), error: "not-found")
        }
        let found: SiteRoute? = site.route(to: request.path)
        let view: SiteView = (found ?? site.whole).view(
            isSecure: rules.settings.proxies.isSecure(request)
        )
        func reply(_ response: Response, error: String? = nil) -> StreamedReply {
            gate.answer(request, found, view, response, error: error)
        }
        guard let route = found else { return reply(.bare(.badRequest), error: "bad-request") }
        let upgrade: SecureRedirect? = isChallenge ? nil : redirect
        let namesPath: Bool = !request.head.hasPath("*")
        guard route.service != nil || route.policy.answer != nil, namesPath else {
            guard site.isRedirected, namesPath, let target = rules.settings.redirect(of: host)
            else { return reply(.bare(.notFound), error: "not-found") }
            return reply(
                target.response(
                    to: request,
                    isSecure: view.isSecure,
                    upgrade: upgrade,
                    rules.settings
                )
            )
        }
        // A site that waits for its certificate must not take a login in clear text.
        if let upgrade, !view.isSecure,
            site.requiresTLS ?? rules.settings.requiresTLS(host) || rules.settings.isOrdered(host)
        {
            return reply(upgrade.response(to: request, at: host))
        }
        if !isChallenge, site.isInMaintenance ?? rules.settings.isInMaintenance(host) {
            return reply(rules.settings.pages.maintenance(at: host), error: "maintenance")
        }
        if let refusal = request.refusalOfGRPC { return reply(refusal, error: "grpc") }
        guard route.policy.isGuarded else { return gate.pass(request, client, route, view) }
        return gate.check(request, client, route, view, behind: rules.settings.proxies)
    }
}
