// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPClient
import HTTPServer
import Memberlist
import Messaging
import Reactor
import ServiceRouting

/// The decisions of an `IngressExchange`: it chooses, limits and counts.
///
/// Until a response begins, the body is kept. So the request can move to another instance of its
/// service, or wait for a member that restarts if there is no other.
struct Ingress: ~Copyable {
    enum Step {
        /// Make an attempt at the member that the ingress has chosen.
        case send
        /// Search again when `outlook` has changed, because a member restarts.
        case wait
        /// Answer with the ingress's error.
        case refuse
    }

    /// A client that leaves earlier has changed its mind, and has not given up.
    private static let givingUpTime: Duration = .seconds(3)

    let proxy: RequestProxy
    private let entrance: Entrance
    private let request: Request
    private let destination: RequestProxy.Destination
    private let key: Affinity?
    var outcome: RequestOutcome
    private var permit: StreamLimit.Permit?
    private var ticket: OpenRequests.Ticket?
    private var history: AttemptHistory
    /// Where the present attempt goes; `nil` between two, and after the response's end.
    private var member: String?
    /// The same for a service; always `nil` for a member's upstream.
    private(set) var attempt: ServiceRoute.Attempt?
    /// The body so far; `nil` before its first byte, and unless the request `isRepeatable`.
    var body: KeptBody?
    @Rare private var setbacks: Setbacks
    /// False once the body has become too large to keep, or a response has begun.
    private(set) var isRepeatable: Bool = true
    private var isLocal: Bool = false

    init(
        _ request: consuming Request,
        as head: borrowing Head,
        _ entrance: Entrance,
        _ outcome: consuming RequestOutcome,
        to destination: RequestProxy.Destination,
        key: Affinity?,
        of proxy: RequestProxy
    ) {
        let method: HTTPMethod = head.method
        ticket = proxy.openRequests.add(method, from: .listener(request.listener))
        let kind: AttemptHistory.Method =
            switch method {
            case .put, .delete: .idempotent
            default: method.isIdempotent ? .safe : .other
            }
        history = AttemptHistory(kind, targetHash: head.targetHash)
        if outcome.isVisitors, case .site(let view) = entrance {
            outcome.visit = view.visit(of: request)
        } else {
            outcome.visit.isChange = method.isChange
        }
        self.request = request
        self.entrance = entrance
        self.outcome = outcome
        self.destination = destination
        self.key = key
        self.proxy = proxy
    }

    /// `nil` unless the client is a visitor.
    var site: SiteView? { entrance.site }
    var roster: Roster { proxy.traffic.roster }
    /// What the request has last had to wait for.
    var outlook: RestartOutlook? { setbacks.outlook }

    // MARK: Attempts

    mutating func begin() -> Step {
        proxy.counts.requests.increment()
        do throws(Problem) { permit = try proxy.permit(for: destination) } catch {
            return giveUp(error)
        }
        return search()
    }

    /// Chooses for the first attempt, or for the first after a wait.
    mutating func search() -> Step {
        if !isRepeatable, let obstacle = setbacks.obstacle { return giveUp(obstacle) }
        do throws(Problem) { return try choose() } catch {
            if beginWait(for: nil, after: error) { return .wait }
        }
        // The restart may have ended between the two looks at the roster.
        do throws(Problem) { return try choose() } catch { return giveUp(error) }
    }

    private mutating func choose() throws(Problem) -> Step {
        switch destination {
        case .member(let name):
            guard try roster.member(named: name).isAddressable else { throw .proxyNotAlive(name) }
            return send(to: name)
        case .service(let route):
            if key != nil, let step = chooseHome(on: route) { return step }
            attempt = try proxy.traffic.begin(on: route, key: key)
            return send(to: attempt?.member ?? "")
        }
    }

    /// Keeps a sticky client at an instance whose node restarts; `nil` for any other client.
    private mutating func chooseHome(on route: ServiceRoute) -> Step? {
        guard let home = StickyHome(of: key, at: route.name, isTCP: false, proxy.traffic) else {
            return nil
        }
        guard let candidates = home.candidates else {
            return beginWait(for: home.member, after: .proxyNotAlive(home.member)) ? .wait : nil
        }
        attempt = proxy.traffic.begin(on: route, among: candidates, key: key)
        return send(to: home.member)
    }

    private mutating func send(to next: String) -> Step {
        let instance: RouteInstance? = attempt?.target
        member = next
        isLocal = (instance?.isLocal ?? roster.isLocal(next)) && proxy.services.proxy != nil
        outcome.attempts += 1
        outcome.instance =
            instance?.series ?? TrafficSeries(TrafficKey(.upstream, InstanceKey(next)))
        return .send
    }

    /// Returns false if neither the destination nor `member` is expected back.
    private mutating func beginWait(for member: String?, after problem: Problem) -> Bool {
        let subject: RestartSubject =
            switch destination {
            case .member(let name): RestartSubject(member: name)
            case .service(let route): RestartSubject(service: route.name, member: member)
            }
        let outlook: RestartOutlook = roster.outlook(for: subject)
        guard outlook.isExpected else { return false }
        setbacks.outlook = outlook
        setbacks.obstacle = problem
        return true
    }

    private mutating func giveUp(_ last: Problem) -> Step {
        setbacks.last = setbacks.doubt ?? last
        return .refuse
    }

    /// Admits the attempt at an application on this host; `nil` if its member is another.
    mutating func admitHere() throws(TransportFailure) -> ApplicationUse? {
        guard isLocal, let member else { return nil }
        do throws(ProxyRefusal) {
            guard let instance = attempt?.target else {
                return try proxy.services.use(.upstream, for: member)
            }
            return try proxy.services.use(instance)
        } catch {
            throw .refused(error)
        }
    }

    /// Makes the attempt at another member.
    func call(_ head: Head, for exchange: IngressExchange) throws(TransportFailure)
        -> any Transport
    {
        try LaneTransport(
            head,
            to: member ?? "",
            attempt,
            by: proxy.access.node,
            for: exchange
        )
    }

    /// Whether the attempt cannot have left this node, because its member's port refuses.
    var isAtRefusingMember: Bool { member.flatMap(proxy.access.node.routes.refusedUntil) != nil }

    /// Ends a failed attempt, or the wait for one.
    mutating func conclude(_ failure: TransportFailure) -> Step {
        guard let member = member.take() else {
            return giveUp(setbacks.obstacle ?? .server(.shuttingDown))
        }
        let problem: Problem = failure.problem(
            at: member,
            isIdempotent: request.method.isIdempotent
        )
        let mayWait: Bool = failure.isAbsence && isRepeatable
        let isAtHome: Bool =
            mayWait && attempt?.isAtRestartingHome(of: key, isTCP: false, proxy.traffic) == true
        if !isAtHome, move(after: failure.kind, problem) { return .send }
        if mayWait, beginWait(for: member, after: problem) {
            endAttempt()
            return .wait
        }
        outcome.noteLastAttempt(problem, failure.kind)
        endAttempt(after: outcome.isClientsFault ? .final : failure.kind)
        if failure.isClientsFault, setbacks.doubt == nil, !outcome.isLoginQuestion {
            outcome.isClientsFault = true
        }
        return giveUp(problem)
    }

    /// Whether the request could go to another instance, if the present one has not got it.
    var hasAlternative: Bool {
        guard let attempt, isRepeatable, let service = roster.servicesSoFar[attempt.service] else {
            return false
        }
        return history.hasAlternative(to: attempt.instance, among: service.candidates)
    }

    /// Chooses another instance than one that hangs; returns false if the request stays.
    mutating func move(after failure: AttemptFailure) -> Bool {
        guard let member else { return false }
        return move(
            after: failure,
            .proxyTimeout(member, isIdempotent: request.method.isIdempotent)
        )
    }

    private mutating func move(after failure: AttemptFailure, _ problem: Problem) -> Bool {
        guard let former = attempt, isRepeatable,
            let next = proxy.traffic.retry(former, key: key, after: failure, &history)
        else { return false }
        endAttempt(after: failure)
        if failure.leavesDoubt { setbacks.doubt = problem }
        outcome.noteRetry(after: problem, of: .request(request, at: site), proxy.monitor)
        attempt = next
        _ = send(to: next.member)
        return true
    }

    /// Ends the present attempt, if that has not happened yet.
    private mutating func endAttempt(after failure: AttemptFailure? = nil) {
        guard let attempt = attempt.take() else { return }
        attempt.route.end(attempt, hasFailed: failure != nil && failure != .final)
    }

    // MARK: The request's body

    mutating func keep(_ content: [UInt8]) {
        if keptBody()?.add(content) == false { (isRepeatable, body) = (false, nil) }
    }

    /// Keeps those of the client's trailers that may follow its head, and returns them.
    mutating func keep(trailers sent: HeaderFields) -> HeaderFields {
        var trailers: HeaderFields = sent.trailers(after: request.fields)
        if !trailers.isEmpty, let site { trailers.remove(spellingsOf: site.withheld) }
        keptBody()?.trailers = trailers
        return trailers
    }

    private mutating func keptBody() -> KeptBody? {
        if isRepeatable, body == nil { body = KeptBody(held: 0) }
        return body
    }

    // MARK: The response

    /// Notes a response whose content follows; returns its download if a spool may take that.
    mutating func follow(_ head: Head, to reader: StreamEnding.Client) -> Download? {
        ticket.follow(head, to: reader)
        return site?.policy.buffers == true && !head.isStream ? Download(watching: head) : nil
    }

    /// Notes that the client has left while it waited for the response.
    mutating func endWait() {
        outcome.visit.hasGivenUp =
            MonotonicClock.now - outcome.start >= Self.givingUpTime && !request.isBackground
            && !outcome.isLoginQuestion
    }

    /// Changes the head for the client, and notes it; from now on the request has no retry.
    mutating func prepare(_ head: inout Head) {
        let status = Int(head.status.code)
        outcome.status = status
        if status >= 300, outcome.isVisitors, let site {
            outcome.visit.isLoop = request.isLoop(status, head.fields, isSecure: site.isSecure)
        }
        outcome.respond(attemptedAt: attempt?.start, isStream: head.isStream, proxy.monitor)
        switch entrance {
        case .site(let view): view.prepare(&head, to: request) { home }
        case .api(let view): head.changeFields { view.prepare(&$0, home: home, relay: relay) }
        }
        (isRepeatable, body) = (false, nil)
        let (target, now) = (history.target, outcome.response?.at ?? MonotonicClock.now)
        attempt?.responded(to: target, status: status, at: now)
    }

    /// The instance that the client should come back to; `nil` if its own is only passed over now.
    private var home: InstanceKey? {
        guard let attempt, case .instance(let wanted) = key, !wanted.matches(attempt.instance)
        else { return attempt?.instance }
        return proxy.traffic.has(wanted, in: attempt.service) ? nil : attempt.instance
    }

    /// The third member through which the attempt goes; `nil` on a direct route.
    private var relay: String? { isLocal ? nil : member.flatMap(proxy.access.node.routes.relay) }

    // MARK: The end

    /// Notes that the instance has sent all, while the client may need the spool for long.
    mutating func leaveInstance() {
        member = nil
        endAttempt()
    }

    /// Notes an error, by default that of the attempts; returns its response if one `isAwaited`.
    mutating func refuse(_ other: Problem?, isAwaited: Bool) -> Response? {
        let problem: Problem = other ?? setbacks.last ?? .server(.shuttingDown)
        proxy.counts.failed.increment()
        outcome.fail(with: problem)
        guard isAwaited else { return nil }
        let response: Response = site?.response(for: problem, to: request) ?? problem.response
        outcome.status = Int(response.status.code)
        return response
    }

    mutating func leave(_ departure: ClientEnd, isFailure: Bool) {
        guard isFailure else { return outcome.departure = departure }
        proxy.counts.failed.increment()
        outcome.leave(departure)
    }

    mutating func finish(bytesOut: Int) {
        endAttempt()
        outcome.bytesOut = bytesOut
        if outcome.isLoginQuestion { outcome.blameLoginServer() }
        let monitor: RequestMonitor = proxy.monitor
        if monitor.count(outcome) { monitor.record(outcome, of: .request(request, at: site)) }
    }
}

/// What has kept a request from its response.
private struct Setbacks: Blank {
    var outlook: RestartOutlook?
    /// Why the request has last had to wait.
    var obstacle: Problem?
    /// The error of an attempt that may have been carried out.
    ///
    /// The client gets it in place of a later error, which could say that nothing was done.
    var doubt: Problem?
    /// Why the request has had its last attempt.
    var last: Problem?
}
