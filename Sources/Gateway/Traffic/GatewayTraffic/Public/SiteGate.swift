// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting

/// Leads a visitor's request through the guards of its route, and then to the service.
struct SiteGate: Sendable {
    /// A request that has to pass a password or a login server, and where it leads.
    private final class Arrival {
        let request: Request
        let client: RemoteClient
        let route: SiteRoute
        let view: SiteView

        init(_ request: Request, _ client: RemoteClient, _ route: SiteRoute, _ view: SiteView) {
            (self.request, self.client, self.route, self.view) = (request, client, route, view)
        }
    }

    let passwords = PasswordGate()
    /// Outlasts a reload, so that only a changed rule begins to count anew.
    private let limiter = RateLimiter()
    private let proxy: RequestProxy
    private let monitor: RequestMonitor

    init(_ proxy: RequestProxy) {
        self.proxy = proxy
        monitor = proxy.monitor
    }

    /// Passes the request on if the visitor's address may make it, and it has the password.
    func check(
        _ request: Request,
        _ client: RemoteClient,
        _ route: SiteRoute,
        _ view: SiteView,
        behind proxies: TrustedProxies
    ) -> StreamedReply {
        let visitor: SocketAddress? = proxies.address(of: request.client, request.fields)
        guard route.policy.allows(visitor) else {
            return answer(request, route, view, .bare(.forbidden), error: "forbidden")
        }
        if let visitor, route.policy.hasNetworks,
            route.watch.findsStranger(in: request, behind: visitor, by: route.policy, proxies)
        {
            return answer(request, route, view, .bare(.forbidden), error: "forbidden")
        }
        if let (limit, rule) = route.policy.rateLimit(of: request.method),
            let wait = limiter.take(.init(visitor, under: rule), of: limit, at: MonotonicClock.now)
        {
            return answer(
                request,
                route,
                view,
                .tooManyRequests(retryAfter: wait),
                error: "rate-limited"
            )
        }
        guard route.policy.passwords != nil || route.policy.login != nil else {
            return pass(request, client, route, view)
        }
        let arrival = Arrival(request, client, route, view)
        guard let file = route.policy.passwords else { return ask(about: arrival) }
        let source = PasswordGate.Source(visitor, under: route.key.hashValue)
        if let verdict = passwords.check(request.fields, of: source, in: file, later: nil) {
            return follow(.password(verdict), arrival)
        }
        let login = PendingLogin(
            holding: proxy.openRequests.add(request.method, from: .listener(request.listener)),
            overdue: .password(.busy),
            check: { [passwords] _, address in
                passwords.check(arrival.request.fields, of: source, in: file) {
                    PendingLogin.conclude(.password($0), at: address)
                }
                .map { .password($0) }
            },
            then: { self.follow($0, arrival) }
        )
        return .attach(timeout: proxy.timeout(of: view), login)
    }

    /// Passes the request on if the policy's login server admits it; nothing of its body is read.
    private func ask(about arrival: Arrival) -> StreamedReply {
        let (route, view): (SiteRoute, SiteView) = (arrival.route, arrival.view)
        guard let server = route.policy.login, let service = route.login,
            let asking = route.loginView(isSecure: view.isSecure)
        else {
            return pass(arrival.request, arrival.client, route, view)
        }
        let start: Instant = MonotonicClock.now
        let listener: ObjectIdentifier? = arrival.request.listener
        let login = PendingLogin(
            holding: proxy.openRequests.add(arrival.request.method, from: .listener(listener)),
            overdue: .server(.overdue),
            check: { [proxy] loop, address in
                let head: Head = asking.question(
                    about: arrival.request,
                    to: server,
                    in: view,
                    usesOwnName: proxy.traffic.mayUseTLS(service)
                )
                let key: Affinity? = asking.key(of: arrival.request)
                let exchange: IngressExchange =
                    proxy.exchange(head, for: arrival.request, at: asking, to: service, key: key)
                LoginQuestion(on: loop, for: address).ask(through: exchange, isSticky: key != nil)
                return nil
            },
            then: { self.follow($0, arrival, since: start) }
        )
        return .attach(timeout: max(proxy.timeout(of: view), proxy.timeout(of: nil)), login)
    }

    /// Does what the password file or the login server has said.
    private func follow(
        _ verdict: PendingLogin.Verdict,
        _ arrival: Arrival,
        since start: Instant = .origin
    ) -> StreamedReply {
        let (route, view): (SiteRoute, SiteView) = (arrival.route, arrival.view)
        switch verdict {
        case .password(let verdict):
            guard let (response, error) = verdict.refusal(in: route.realm) else {
                return ask(about: arrival)
            }
            return answer(arrival.request, route, view, response, error: error)
        case .server(.admitted(let fields)):
            route.watch.noteLogin(isNotFound: false, by: route.policy)
            return pass(arrival.request, arrival.client, route, view.admitting(with: fields))
        case .server(.refused(let response)):
            let isNotFound: Bool = response.status == .notFound
            route.watch.noteLogin(isNotFound: isNotFound, by: route.policy)
            let reason: String? = isNotFound ? "The login server has returned 404." : nil
            return turnAway(arrival, response, error: "unauthorized", because: reason, since: start)
        case .server(.unknown(let reason)):
            let response: Response = view.unavailable(for: arrival.request)
            let error: String = RequestOutcome.loginFailed
            return turnAway(arrival, response, error: error, because: reason, since: start)
        }
    }

    /// Passes the request to the route's service, unless a rule answers it.
    func pass(
        _ request: Request,
        _ client: RemoteClient,
        _ route: SiteRoute,
        _ view: SiteView
    ) -> StreamedReply {
        if let fixed = route.policy.fixedResponse(to: request) {
            return answer(request, route, view, fixed, error: nil)
        }
        if case .bytes(let count) = request.length, count > route.policy.maxBody {
            return answer(
                request,
                route,
                view,
                .bare(.contentTooLarge),
                error: RequestOutcome.bodyTooLarge
            )
        }
        guard let service = route.service else { return .now(.bare(.notFound)) }
        return proxy.serve(
            request,
            client,
            at: .site(view),
            to: .service(service),
            for: route.tally
        )
    }

    /// Responds in place of an application; the response is counted and logged all the same.
    func answer(
        _ request: Request,
        _ route: SiteRoute?,
        _ view: SiteView,
        _ response: Response,
        error: String?
    ) -> StreamedReply {
        var outcome = RequestOutcome(response, to: request, route, view)
        outcome.words.error = error
        if error == nil, request.method != .head { outcome.bytesOut = response.body.count }
        monitor.note(outcome, of: .request(request, at: view))
        return .now(view.applied(to: response))
    }

    /// The same after a question to a login server, whose redirect no cache may keep.
    private func turnAway(
        _ arrival: Arrival,
        _ response: Response,
        error: String,
        because reason: String? = nil,
        since start: Instant
    ) -> StreamedReply {
        let (request, view): (Request, SiteView) = (arrival.request, arrival.view)
        var outcome = RequestOutcome(response, to: request, arrival.route, view)
        outcome.start = start
        outcome.words.error = error
        if error != RequestOutcome.loginFailed, request.method != .head {
            outcome.bytesOut = response.body.count
        }
        outcome.words.reason = reason.map { FailureReason($0) }
        monitor.note(outcome, of: .request(request, at: view))
        var shown: Response = view.applied(to: response)
        shown.fields.set("Cache-Control", "no-store")
        return .now(shown)
    }
}

extension RequestOutcome {
    /// Begins the outcome of a response that the gateway makes itself.
    fileprivate init(
        _ response: Response,
        to request: Request,
        _ route: SiteRoute?,
        _ view: SiteView
    ) {
        let status = Int(response.status.code)
        self.init(site: route?.tally, visit: view.visit(of: request), isVisitors: true)
        self.status = status
        visit.isLoop = request.isLoop(status, response.fields, isSecure: view.isSecure)
    }
}
