// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import HTTP1
import Memberlist
import Messaging
import Reactor
import ServiceRouting
import Synchronization

/// The way of one request to a member, or through the instances of a service, until one responds.
///
/// The body is kept meanwhile. So the request can move to another instance, or wait for a member
/// that restarts if there is no other.
struct Failover: ~Copyable {
    /// The header with which a client keeps its requests at one instance.
    static let keyField: String = "Pingd-Key"
    /// The time between two tries of a request that waits for a restart.
    static let pause: Duration = .milliseconds(25)

    private let traffic: ServiceTraffic
    let destination: RequestProxy.Destination
    private let key: Affinity?
    private var history: AttemptHistory
    private var waitingSince: Instant?
    /// `nil` for a member's upstream, between two attempts, and once the request has ended.
    private(set) var attempt: ServiceRoute.Attempt?
    /// False once the body has become too large to keep, or a response has begun.
    private(set) var isRepeatable: Bool = true
    /// The body so far; `nil` before its first byte, and unless the request `isRepeatable`.
    private(set) var body: KeptBody?
    /// The error of an attempt that may have been carried out.
    ///
    /// The client gets it in place of a later error, which could say that nothing was done.
    @Rare private(set) var doubt: Problem?
    /// Why the request has last had to wait.
    @Rare private(set) var obstacle: Problem?

    private var roster: Roster { traffic.roster }

    init(
        _ head: ClientRequest,
        to destination: RequestProxy.Destination,
        key: Affinity?,
        _ body: KeptBody?,
        _ traffic: ServiceTraffic
    ) {
        self.traffic = traffic
        self.destination = destination
        self.key = key
        self.body = body
        let method: AttemptHistory.Method =
            switch head.method {
            case .put, .delete: .idempotent
            default: head.method.isIdempotent ? .safe : .other
            }
        history = AttemptHistory(method, targetHash: head.targetHash)
    }

    /// Returns the member for an attempt; `nil` if the request should wait, and then begin again.
    mutating func begin() throws(Problem) -> String? {
        if !isRepeatable, let obstacle { throw obstacle }
        do { return try choose() } catch {
            let isExpected: Bool =
                if case .service(let route) = destination {
                    roster.expectsInstance(of: route.name)
                } else {
                    roster.isStarting
                }
            // The restart may have ended between the two looks at the roster.
            return isExpected && beginWait(for: error) ? nil : try choose()
        }
    }

    private mutating func choose() throws(Problem) -> String {
        switch destination {
        case .member(let name):
            guard try roster.member(named: name).isAddressable else { throw .proxyNotAlive(name) }
            return name
        case .service(let route):
            let resolved: ServiceRoute.Resolved =
                try route.resolve(in: roster, needsAllMembers: key?.needsAllMembers == true)
            guard let first = traffic.begin(on: route, among: resolved.candidates, key: key) else {
                throw .noHealthyInstance(resolved.service)
            }
            let member: String = first.member
            attempt = first
            return member
        }
    }

    /// Ends a failed attempt if its member restarts; returns whether the request should wait.
    mutating func awaitsRestart(
        of member: String,
        after failure: TransportFailure,
        _ problem: Problem
    )
        -> Bool
    {
        // The member's stop has limits of its own, so the time counts from its end.
        if case .rejected(.busy) = failure, roster.isEnding(member) { waitingSince = nil }
        guard failure.isAbsence, isRepeatable, roster.isRestarting(member), beginWait(for: problem)
        else { return false }
        end()
        return true
    }

    /// Returns false if the request has waited for long enough.
    private mutating func beginWait(for problem: Problem) -> Bool {
        let now: Instant = MonotonicClock.now
        let start: Instant = waitingSince ?? now
        (waitingSince, obstacle) = (start, problem)
        return now - start < Roster.restartLimit
    }

    /// The instance that the client should come back to; `nil` if its own is only passed over now.
    var home: InstanceKey? {
        guard let attempt, case .instance(let wanted) = key, !wanted.matches(attempt.instance)
        else {
            return attempt?.instance
        }
        return traffic.has(wanted, in: attempt.service) ? nil : attempt.instance
    }

    mutating func keep(_ content: [UInt8]) {
        if keptBody()?.add(content) == false { (isRepeatable, body) = (false, nil) }
    }

    mutating func keep(trailers: HeaderFields) { keptBody()?.trailers = trailers }

    private mutating func keptBody() -> KeptBody? {
        if isRepeatable, body == nil { body = KeptBody(held: 0) }
        return body
    }

    /// Notes the head of the response, after which the request has no retry.
    mutating func responded(_ status: HTTPStatus, at now: Instant) {
        (isRepeatable, body) = (false, nil)
        let target: QuickTargets.Digest = history.target
        attempt?.responded(to: target, status: Int(status.code), at: now)
    }

    /// Moves the request to another instance; returns its member, or `nil` if the request stays.
    mutating func move(after failure: AttemptFailure, _ problem: Problem)
        -> String?
    {
        guard let former = attempt, isRepeatable,
            let next = traffic.retry(former, key: key, after: failure, &history)
        else { return nil }
        end(after: failure)
        if failure.leavesDoubt { doubt = problem }
        attempt = next
        return next.member
    }

    /// Ends the present attempt, if that has not happened yet.
    mutating func end(after failure: AttemptFailure? = nil) {
        guard let attempt = attempt.take() else { return }
        attempt.route.end(attempt, hasFailed: failure != nil && failure != .final)
    }
}

/// The body of a request, kept so that another instance can get it.
final class KeptBody {
    /// Bytes of one body.
    static let limit: Int = 1 << 20
    /// Bytes of all bodies of the process.
    private static let totalLimit: Int = 64 << 20
    private static let total = Atomic<Int>(0)

    private(set) var content: [UInt8] = []
    /// `nil` until the body has ended.
    var trailers: HeaderFields?
    /// The bytes that this body has taken of `total`.
    private var share: Int = 0
    /// The first bytes, which a `HeldUpload` has counted against its own limits.
    private let held: Int

    init(held: Int) { self.held = held }

    deinit { Self.total.subtract(share, ordering: .relaxed) }

    /// Returns false if the body has become too large to keep.
    func add(_ bytes: [UInt8]) -> Bool {
        let beyond: Int = content.count + bytes.count - held
        guard beyond <= Self.limit else { return false }
        if case let count = min(beyond, bytes.count), count > 0 {
            share += count
            guard Self.total.add(count, ordering: .relaxed).newValue <= Self.totalLimit else {
                return false
            }
        }
        if content.isEmpty { content = bytes } else { content += bytes }
        return true
    }
}
