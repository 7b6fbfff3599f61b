// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPClient
import HTTPServer
import Memberlist
import Reactor
import ServiceRouting

/// The part of an `Exchange` that only the client's own node has: it chooses, limits and counts.
struct Ingress: ~Copyable {
    enum Step {
        /// Make an attempt at the member that the ingress has chosen.
        case send
        /// Search again after `Failover.pause`, because a member restarts.
        case wait
        /// Answer with the ingress's error.
        case refuse
    }

    let proxy: RequestProxy
    private let entrance: Entrance
    var record: RequestRecord
    var failover: Failover
    private let request: Request
    private var permit: StreamLimit.Permit?
    private var ticket: OpenRequests.Ticket?
    /// Where the present attempt goes; `nil` between two, and after the response's end.
    private var member: String?
    private var isLocal: Bool = false
    /// Why the request has had its last attempt.
    @Rare private var problem: Problem?

    init(
        _ request: consuming Request,
        _ entrance: Entrance,
        _ record: consuming RequestRecord,
        _ failover: consuming Failover,
        of proxy: RequestProxy
    ) {
        ticket = proxy.openRequests.add(
            request.head.method,
            from: entrance.site == nil ? .programs : .visitors
        )
        self.request = request
        self.entrance = entrance
        self.record = record
        self.failover = failover
        self.proxy = proxy
    }

    /// `nil` unless the client is a visitor.
    var site: SiteView? { entrance.site }

    // MARK: Attempts

    mutating func begin() -> Step {
        proxy.counts.requests.increment()
        do throws(Problem) { permit = try proxy.permit(for: failover.destination) } catch {
            return giveUp(error)
        }
        return search()
    }

    /// Chooses for the first attempt, or for the first after a wait.
    mutating func search() -> Step {
        do throws(Problem) {
            guard let next = try failover.begin() else { return .wait }
            return attempt(at: next)
        } catch {
            return giveUp(error)
        }
    }

    private mutating func attempt(at next: String) -> Step {
        let instance: RouteInstance? = failover.attempt?.target
        member = next
        isLocal =
            (instance?.isLocal ?? proxy.access.roster.isLocal(next)) && proxy.services.proxy != nil
        record.attempts += 1
        record.instance =
            instance?.series ?? TrafficSeries(TrafficKey(.upstream, InstanceKey(next)))
        return .send
    }

    private mutating func giveUp(_ last: Problem) -> Step {
        problem = failover.doubt ?? last
        return .refuse
    }

    /// Admits the attempt at an application on this host; `nil` if its member is another.
    mutating func admitHere() throws(TransportFailure) -> ApplicationUse? {
        guard isLocal, let member else { return nil }
        do throws(ProxyRefusal) {
            guard let instance = failover.attempt?.target else {
                return try proxy.services.use(.upstream, for: member)
            }
            return try proxy.services.use(instance)
        } catch {
            throw .refused(error)
        }
    }

    /// Makes the attempt at another member.
    func call(_ head: ClientRequest, for exchange: Exchange) throws(TransportFailure)
        -> any Transport
    {
        try LaneTransport(
            head,
            to: member ?? "",
            failover.attempt,
            by: proxy.access.node,
            for: exchange
        )
    }

    /// Ends a failed attempt, or the wait for one.
    mutating func conclude(_ failure: TransportFailure) -> Step {
        guard let member = member.take() else {
            return giveUp(failover.obstacle ?? .server(.shuttingDown))
        }
        let problem: Problem = failure.problem(
            at: member,
            isIdempotent: request.method.isIdempotent
        )
        if move(after: failure.kind, problem) { return .send }
        if failover.awaitsRestart(of: member, after: failure, problem) { return .wait }
        record.noteLastAttempt(problem, failure.kind)
        failover.end(after: record.isClientsFault ? .final : failure.kind)
        if failure.isClientsFault, failover.doubt == nil { record.isClientsFault = true }
        return giveUp(problem)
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
        guard let next = failover.move(after: failure, problem) else { return false }
        record.noteRetry(after: problem, proxy.monitor)
        _ = attempt(at: next)
        return true
    }

    /// Keeps those of the client's trailers that may follow its head, and returns them.
    mutating func keep(trailers sent: HeaderFields) -> HeaderFields {
        let trailers: HeaderFields = sent.trailers(after: request.fields)
        failover.keep(trailers: trailers)
        return trailers
    }

    // MARK: The response

    /// Notes a response whose content follows; returns its download if a spool may take that.
    mutating func follow(_ head: ResponseHead, to reader: StreamEnding.Client) -> Download? {
        ticket.follow(head, to: reader)
        return site?.policy.buffers == true && !head.isStream ? Download(watching: head) : nil
    }

    /// Changes the head for the client, and notes it.
    mutating func prepare(_ head: ResponseHead) {
        record.status = Int(head.status.code)
        record.respond(attemptedAt: failover.attempt?.start, isStream: head.isStream, proxy.monitor)
        switch entrance {
        case .site(let view): view.prepare(head, to: request) { failover.home }
        case .api(let view): view.prepare(head, home: failover.home, relay: relay)
        }
        failover.responded(head.status, at: record.response?.at ?? MonotonicClock.now)
    }

    /// The third member through which the attempt goes; `nil` on a direct route.
    private var relay: String? { isLocal ? nil : member.flatMap(proxy.access.node.routes.relay) }

    // MARK: The end

    /// Notes that the instance has sent all, while the client may need the spool for long.
    mutating func leaveInstance() {
        member = nil
        failover.end()
    }

    /// Notes an error, by default that of the attempts; returns its response if one `isAwaited`.
    mutating func refuse(_ other: Problem?, isAwaited: Bool) -> Response? {
        let problem: Problem = other ?? problem ?? .server(.shuttingDown)
        proxy.counts.failed.increment()
        record.fail(with: problem)
        guard isAwaited else { return nil }
        let response: Response = site?.response(for: problem, to: request) ?? problem.response
        record.status = Int(response.status.code)
        return response
    }

    mutating func leave(_ departure: ClientEnd, isFailure: Bool) {
        guard isFailure else { return record.departure = departure }
        proxy.counts.failed.increment()
        record.leave(departure)
    }

    /// `withoutBytes` have been counted as content, and have never left a spool.
    mutating func finish(withoutBytes unsent: Int) {
        failover.end()
        record.bytesOut -= unsent
        if proxy.monitor.isLogging { record.describe(request, at: site) }
        proxy.monitor.note(record)
    }
}
