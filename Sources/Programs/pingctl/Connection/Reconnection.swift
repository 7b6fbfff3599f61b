// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI

/// Decides when a broken connection is tried again, and when it is given up.
///
/// Commands that keep running use it.
struct Reconnection {
    private static let shortestPause = Duration.milliseconds(50)
    /// For so long after a break, a try comes at least every second.
    ///
    /// A node that has restarted holds calls for only 5 s until their workers are back.
    private static let restartTime = Duration.seconds(10)

    /// The pauses between tries grow from the first to the last of these.
    var pauses: ClosedRange<Duration> = .seconds(1)...Duration.seconds(10)
    /// Whether to wait also for a node that was never connected, and after any error of the server.
    var isPersistent: Bool = false
    /// How long to try before giving up; zero: not at all; `nil`: without a limit.
    private let limit: Duration?
    private let node: NodeURL?
    private let complain: (String) -> Void
    private var wasConnected = false
    private var brokenAt: ContinuousClock.Instant?
    private var backoff: Backoff?
    /// The problem that `complain` was given last.
    private var reported: String?

    /// `complain` is given a sentence when the connection breaks, and when it is back; `node` is
    /// named in them where there are several.
    init(limit: Duration?, of node: NodeURL? = nil, complain: @escaping (String) -> Void) {
        self.limit = limit
        self.node = node
        self.complain = complain
    }

    /// Whether the latest try has failed.
    var isBroken: Bool { brokenAt != nil }

    /// An answer came.
    mutating func succeed() {
        if brokenAt != nil { complain("connected again" + (node.map { " to \($0)" } ?? "")) }
        wasConnected = true
        brokenAt = nil
        backoff = nil
    }

    /// A try failed; returns when the next one is due.
    ///
    /// `retry` is the pause that the server asks for. The pause doubles with every failure, and a
    /// fifth of it is random, so that many clients do not come back at once.
    ///
    /// - Throws: the error itself when trying again is no use, or when the limit is reached. A node
    ///   that was never connected is waited for only if `isPersistent`.
    mutating func fail(
        _ error: PingctlError,
        at now: ContinuousClock.Instant = .now,
        retry: Duration? = nil
    ) throws(PingctlError) -> ContinuousClock.Instant {
        let begin = brokenAt ?? now
        let end: ContinuousClock.Instant? = limit.map { begin + $0 }
        guard passes(error), end.map({ now < $0 }) ?? true else { throw error }
        let problem: String = error.problem(at: node)
        // A node that was down may then lack its cluster, and a wait without an end must say so.
        if brokenAt == nil || limit == nil && problem != reported {
            let time: String = limit.map { " for \($0.text) (--reconnect)" } ?? ""
            complain("\(problem); trying again\(time)")
            reported = problem
        }
        brokenAt = begin
        let first: Duration = max(retry ?? pauses.lowerBound, Self.shortestPause)
        var later: Backoff = backoff ?? Backoff(first, atMost: pauses.upperBound)
        var next: Duration = later.next()
        backoff = later
        if now - begin < Self.restartTime { next = min(next, max(first, .seconds(1))) }
        let due: ContinuousClock.Instant = now + next * Double.random(in: 0.8...1)
        return min(due, end ?? due)
    }

    private func passes(_ error: PingctlError) -> Bool {
        guard isPersistent else { return wasConnected && error.mayPass }
        guard case .problem(let problem) = error else { return error.mayPass }
        return error.mayPass || problem.retryable || problem.status >= 500
    }
}

/// Sends one request after the other, over breaks of the connection.
///
/// The node holds such a request until it has news, or the time is over that the request names.
struct Polling {
    private enum State {
        /// Before the next request; can go to `asking`.
        case waiting(until: ContinuousClock.Instant)
        /// Can go to `waiting`, with an answer or without.
        case asking(Transfer)
    }

    /// How long the node is asked to hold a request while no work comes.
    static let usualWait: Duration = .seconds(30)
    /// A server that does not hold requests must not be asked in a tight loop.
    private static let shortestRound = Duration.seconds(1)

    let client: NodeClient
    var reconnection: Reconnection
    private var state = State.waiting(until: .now)
    private var askedAt = ContinuousClock.now

    init(_ client: NodeClient, _ reconnection: Reconnection) {
        self.client = client
        self.reconnection = reconnection
    }

    /// When `advance` has work again; `nil`: not before the answer comes.
    var nextDeadline: ContinuousClock.Instant? {
        if case .waiting(let until) = state { until } else { nil }
    }

    /// When the request was sent that has no answer yet; `nil` between requests.
    var askingSince: ContinuousClock.Instant? { if case .asking = state { askedAt } else { nil } }

    /// Sends the request if it is due, and returns the answer if it has come.
    ///
    /// Wait in the pool before the next call, at most until `nextDeadline`.
    mutating func advance<Answer>(
        _ request: @autoclosure () -> TransferRequest,
        read: (HTTPReply) throws(PingctlError) -> Answer
    ) throws(PingctlError) -> Answer? {
        switch state {
        case .waiting(let until):
            guard until <= .now else { return nil }
            askedAt = .now
            state = .asking(try client.pool.start(request()))
        case .asking(let transfer):
            guard let outcome = transfer.outcome else { return nil }
            do throws(PingctlError) {
                let answer = try read(outcome.get())
                reconnection.succeed()
                state = .waiting(until: .now)
                return answer
            } catch {
                state = .waiting(until: try reconnection.fail(error))
            }
        }
        return nil
    }

    /// Sends the request, and waits for its answer.
    ///
    /// - Returns: `nil` if `isStoppable` and SIGINT or SIGTERM has come, see `Signals`.
    mutating func next<Body>(
        _ request: TransferRequest,
        for type: Body.Type,
        isStoppable: Bool = true
    ) throws(PingctlError) -> NodeClient.DecodedReply<Body>? {
        let client = client
        while !isStoppable || !Signals.haveInterrupted {
            let answer = try advance(request) { reply throws(PingctlError) in
                try client.answer(to: reply, for: type)
            }
            if let answer { return answer }
            try client.pool.turn(until: nextDeadline)
        }
        cancel()
        return nil
    }

    /// Delays the next request; to be called after an answer without news.
    mutating func slowDown() { state = .waiting(until: askedAt + Self.shortestRound) }

    /// Gives the present request up.
    mutating func cancel() {
        if case .asking(let transfer) = state { client.pool.cancel(transfer) }
        state = .waiting(until: .now)
    }
}
