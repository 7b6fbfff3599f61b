// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import Memberlist
import Messaging
import Reactor
import ServiceRouting

/// Leads one client's connection to an instance of a service.
///
/// No byte is read before an application has accepted the connection. So until then, any failure
/// can go on to another instance.
final class ForwardIngress: ForwardEnd, AttemptWatcher {
    /// How long a member may take to connect to its application.
    private static let attemptTime: Duration = .seconds(15)

    let forward: Forward
    private(set) var member: String?
    private let handle: ForwardHandle
    private let forwarder: Forwarder
    private let connections: ForwardedConnections
    private let key: Affinity?
    private let client: SocketAddress
    private var outcome: RequestOutcome
    private var history = AttemptHistory(.other, targetHash: 0)
    private var current: (attempt: ServiceRoute.Attempt, call: CallHandle)?
    private let route: ServiceRoute
    private var permit: StreamLimit.Permit?
    private(set) var pump: StreamPump?
    /// The other end, if the instance is on this host.
    private weak var localEnd: ForwardEgress?
    private var timer: TimerID?
    /// `nil` unless the connection has had to wait for an instance.
    private var wait: InstanceWait?
    /// The server's events, while copies of the client's `PostgresCancel` are under way.
    private var heldEvents: [CallEvent]?

    private var loop: EventLoop { connections.loop }
    private var traffic: ServiceTraffic { forwarder.traffic }
    private var roster: Roster { forwarder.access.roster }

    init(
        from client: SocketAddress,
        at forward: Forward,
        _ forwarder: Forwarder,
        among connections: ForwardedConnections
    ) {
        self.forward = forward
        self.forwarder = forwarder
        self.connections = connections
        handle = ForwardHandle(remote: connections.loop.remote)
        route = forwarder.traffic.route(to: forward.service)
        key = forwarder.traffic.affinity(of: client, forwardedTo: forward.service)
        outcome = RequestOutcome(service: route.series)
        self.client = client
    }

    func start(_ socket: consuming StreamSocket) {
        connections.add(self, as: handle)
        forwarder.counts.forwards.increment()
        pump = try? StreamPump(socket, facesClient: true, on: loop, for: self)
        traffic.loops.add(loop)
        permit = route.streams.admit()
        guard pump != nil, permit != nil else {
            return refuse(.tooManyStreams(to: forward.service.text))
        }
        search()
    }

    // MARK: Finding an instance

    private func search() {
        guard !forwarder.access.node.readiness.isLeaving else { return refuse(.leaving) }
        let home = StickyHome(of: key, at: forward.service, isTCP: true, traffic)
        if let home, home.candidates == nil, beginWait(for: home.member) { return }
        let catalog: ServiceCatalog = roster.servicesSoFar
        do throws(Problem) {
            let service: Service = try catalog.service(forward.service)
            let all: Candidates = home?.candidates ?? service[isTCP: true]
            if let first = traffic.begin(on: route, among: all, key: key) {
                return call(first)
            }
            let hasTCP: Bool = service.instances.contains { $0.offer.scheme == .tcp }
            throw hasTCP ? .noHealthyInstance(service) : .notForwarded(service.name)
        } catch {
            // The restart may have ended since the catalogue was read.
            let isOutdated: Bool = roster.version != catalog.version
            if !beginWait(for: nil, isHopeful: isOutdated || mayGetInstance(in: catalog)) {
                refuse(error)
            }
        }
    }

    /// Searches again after news; returns false if neither an instance nor `member` is expected.
    ///
    /// - `isHopeful`: waits also without a restart, since no 503 can tell the client to try again.
    private func beginWait(for member: String?, isHopeful: Bool = false) -> Bool {
        let outlook = roster.outlook(for: RestartSubject(service: forward.service, member: member))
        let limit: Duration =
            outlook.isExpected ? forwarder.timeout : isHopeful ? Startup.limit : .zero
        guard loop.now < outcome.start + limit, limit > .zero else { return false }
        endAttempt(hasFailed: false)
        wait = wait ?? InstanceWait(roster, on: loop)
        wait?.begin(after: outlook, until: outcome.start + limit) { [self] in search() }
        return true
    }

    /// A node that has just started without a join list does not know that others will join it.
    private func mayGetInstance(in catalog: ServiceCatalog) -> Bool {
        let service: Service? = catalog[forward.service]
        return !catalog.isComplete || catalog.mayHide(forward.service)
            || service?.instances.contains { [.starting, .draining, .dead].contains($0.health) }
                ?? (loop.now < forwarder.start + Startup.limit)
    }

    private func call(_ attempt: ServiceRoute.Attempt) {
        outcome.attempts += 1
        outcome.instance = attempt.target.series
        let listener: CallListener = handle.listener(attempt: attempt.number)
        let isLocal: Bool = attempt.target.isLocal
        current = (
            attempt, isLocal ? connectHere(attempt, listener) : callMember(attempt, listener)
        )
        timer = loop.schedule(at: loop.now + Self.attemptTime) { [self] in
            interrupt(after: .timedOut, isCertain: true)
        }
    }

    private func callMember(_ attempt: ServiceRoute.Attempt, _ listener: @escaping CallListener)
        -> CallHandle
    {
        var outgoing = OutgoingCall(
            attempt.member,
            PeerMethod.connect.rawValue,
            body: ServiceCall.body(for: attempt.service, attempt.instance.id, []),
            isStreamed: true,
            timeout: nil
        )
        outgoing.failsFast = true
        outgoing.needsRoute = true
        outgoing.share = attempt.service.text
        return forwarder.access.node.call(outgoing, listener)
    }

    /// Makes the other end on this loop, so that the two pumps can splice their sockets.
    private func connectHere(_ attempt: ServiceRoute.Attempt, _ listener: @escaping CallListener)
        -> CallHandle
    {
        let egress = ForwardEgress(.direct(to: listener), among: connections)
        let target = ServiceCall.Target(service: attempt.service, id: attempt.instance.id)
        egress.start(for: attempt.member, to: target, forwarder)
        localEnd = egress
        return .direct(to: egress.listener)
    }

    var awaitedAttempt: ServiceRoute.Attempt? { member == nil ? current?.attempt : nil }

    /// Leaves a member that hangs; without another instance, only if `isCertain`.
    func interrupt(after _: AttemptFailure, isCertain: Bool) {
        guard let attempt = awaitedAttempt else { return }
        let problem: Problem = .proxy(CallFailure.unreachable, attempt.member, isIdempotent: true)
        if !move(after: problem), isCertain { refuse(problem) }
    }

    /// Calls another instance; returns whether there is one.
    private func move(after problem: Problem) -> Bool {
        guard let former = current?.attempt,
            let next = traffic.retry(
                former,
                key: key,
                after: .notReached,
                &history,
                isTCP: true
            )
        else { return false }
        outcome.noteRetry(after: problem, of: .connection(from: client), forwarder.monitor)
        endAttempt(hasFailed: true)
        call(next)
        return true
    }

    // MARK: Events

    func ready(_ readiness: Readiness) { pump?.ready(readiness) }

    func receive(_ event: CallEvent, attempt number: UInt64) {
        guard let (attempt, call) = current, attempt.number == number else { return }
        guard heldEvents == nil else { return heldEvents?.append(event) ?? () }
        guard member == nil else { return pump?.receive(event) ?? () }
        let problem: Problem
        var isAbsence: Bool = false
        switch event {
        case .reply(.ok, let body, let isStreamed):
            guard case .refused(let refusal) = ConnectReply(body, isStreamed: isStreamed) else {
                return connected(attempt, call)
            }
            problem = .proxy(refusal, attempt.member, isIdempotent: true)
        case .reply(let status, _, _):
            problem = .proxy(status, attempt.member, isIdempotent: true)
            isAbsence = status == .busy
        case .ended(let failure):
            problem = .proxy(failure, attempt.member, isIdempotent: true)
            isAbsence = failure != .overloaded
        case .body, .taken, .stopped: return
        }
        let isAtHome: Bool = isAbsence && attempt.isAtRestartingHome(of: key, isTCP: true, traffic)
        guard isAtHome || !move(after: problem) else { return }
        if !isAbsence || !beginWait(for: attempt.member) { refuse(problem) }
    }

    private func connected(_ attempt: ServiceRoute.Attempt, _ call: CallHandle) {
        attempt.responded(to: history.target, status: 200, at: MonotonicClock.now)
        current = (attempt, call)
        timer.take().map(loop.cancel)
        member = attempt.member
        if let other = localEnd?.pump { pump?.pair(with: other) }
        connections.watch(attempt.member)
        outcome.respond(attemptedAt: attempt.start, isStream: true, forwarder.monitor)
        var reader = PostgresCancelReader()
        pump?.observer = { [weak self] bytes in
            let result: PostgresCancelReader.Result = reader.read(bytes)
            if case .request(let request) = result {
                self?.sendCopies(of: PostgresCancel(request: request, original: attempt))
            }
            return result == .undecided
        }
        pump?.start(call) { [self] end in
            switch end {
            case .complete:
                // The call ends by itself; a cancel would drop the bytes that the lane still has.
                current = nil
                route.end(attempt, hasFailed: false)
                close()
            case .socketFailed: abort(RequestOutcome.clientLeft)
            case .callFailed: abort("connection-reset")
            }
        }
    }

    /// Holds back the server's close meanwhile: after it, a copy could cancel the next query.
    private func sendCopies(of cancel: PostgresCancel) {
        heldEvents = []
        Task { [handle, access = forwarder.access] in
            await cancel.sendCopies(through: access)
            handle.post { ($0 as? ForwardIngress)?.releaseEvents() }
        }
    }

    private func releaseEvents() {
        for event in heldEvents.take() ?? [] { pump?.receive(event) }
    }

    // MARK: The end

    private func refuse(_ problem: Problem) {
        forwarder.refused(at: forward, problem)
        outcome.fail(with: problem)
        endAttempt(hasFailed: true)
        abort(problem.body.code)
    }

    func abort(_ code: String) {
        outcome.words.error = code
        endAttempt(hasFailed: false)
        close()
    }

    private func endAttempt(hasFailed: Bool) {
        timer.take().map(loop.cancel)
        guard let (attempt, call) = current.take() else { return }
        call.perform(.cancel(.cancelled))
        route.end(attempt, hasFailed: hasFailed)
    }

    private func close() {
        guard connections.remove(handle) else { return }
        wait?.cancel()
        outcome.bytesIn = pump?.bytesRead ?? 0
        outcome.bytesOut = pump?.bytesWritten ?? 0
        pump.take()?.stop()
        forwarder.monitor.note(outcome, of: .connection(from: client))
    }
}

/// Reasons that only the log shows, because a forward has no responses.
extension Problem {
    fileprivate static func notForwarded(_ service: ServiceName) -> Problem {
        let detail: String =
            "The service \"\(service)\" has only HTTP instances; give it a tcp:// address."
        return Problem(.serviceUnavailable, .noHealthyInstance, detail)
    }
}
