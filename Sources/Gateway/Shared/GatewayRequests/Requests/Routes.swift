// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import HTTPServer
import Reactor

/// Adds routes: functions that return a response, or throw a `Problem`.
extension Router {
    /// Adds a route that responds at once, on the thread of its connection; it must not block.
    package mutating func on(
        _ method: HTTPMethod,
        _ pattern: String,
        for group: RouteGroup,
        respond: @escaping @Sendable (Request) throws(Problem) -> Response
    ) {
        on(method, pattern, for: group) { request, responder in
            Reply(to: responder) { () throws(Problem) in .now(try respond(request)) }
        }
    }

    /// Adds a route that waits, in a task of its own.
    package mutating func on(
        _ method: HTTPMethod,
        _ pattern: String,
        for group: RouteGroup,
        within deadline: Deadline,
        respond: @escaping @Sendable (Request) async throws(Problem) -> Response
    ) {
        on(method, pattern, for: group) { request, responder in
            Reply(to: responder) {
                .task(deadline) { () async throws(Problem) in try await respond(request) }
            }
        }
    }

    /// Adds a route whose request decides whether it waits, and for how long.
    package mutating func on(
        _ method: HTTPMethod,
        _ pattern: String,
        for group: RouteGroup,
        handle: @escaping @Sendable (Request) throws(Problem) -> Handling
    ) {
        on(method, pattern, for: group) { request, responder in
            Reply(to: responder) { () throws(Problem) in try handle(request) }
        }
    }
}

extension Reply {
    /// Runs a route and starts its work; a `Problem` that either throws becomes the response.
    package init(to responder: Responder, _ route: () throws(Problem) -> Handling) {
        do { self = try route().start(for: responder) } catch { self = .now(error.response) }
    }
}

/// How long a request waits for its response, and what it gets after that.
package struct Deadline: Sendable {
    package let time: Duration
    /// Whether the work is cancelled when the client leaves, or the time is over.
    let cancelsWork: Bool
    let response: @Sendable () -> Response
    /// What the request gets instead of `response` if the server stops before the time is over.
    private(set) var atStop: Problem?

    package init(
        _ time: Duration,
        cancelsWork: Bool = false,
        response: @escaping @Sendable () -> Response
    ) {
        self.time = time
        self.cancelsWork = cancelsWork
        self.response = response
    }

    package init(
        _ time: Duration,
        or problem: @autoclosure @escaping @Sendable () -> Problem,
        cancelsWork: Bool = false
    ) {
        self.init(time, cancelsWork: cancelsWork) { problem().response }
    }

    /// How long the node's thread may take to answer.
    package static let nodeTimeout = Duration.seconds(2)
    /// How long the journal may take to answer.
    static let journalTimeout = Duration.seconds(5)

    /// For work that the node ends by itself after `timeout`.
    package static func node(after timeout: Duration = .zero, cancelsWork: Bool = false) -> Deadline
    {
        Deadline(timeout + nodeTimeout, or: .nodeUnresponsive, cancelsWork: cancelsWork)
    }

    /// For work that asks the journal for the last time after `wait`.
    package static func journal(after wait: Duration = .zero, cancelsWork: Bool = false) -> Deadline
    {
        var deadline = Deadline(
            wait + journalTimeout,
            or: .journalUnresponsive,
            cancelsWork: cancelsWork
        )
        deadline.atStop = .nodeStopping
        return deadline
    }

    /// Returns what makes the response of a request that begins now.
    fileprivate func start() -> @Sendable () -> Response {
        guard let atStop else { return response }
        // The loop's clock, which decides that the time is over, may be a turn behind this one.
        let end = ContinuousClock.now + time - .milliseconds(500)
        return { .now < end ? atStop.response : response() }
    }
}

/// What a route does with a request that it has read.
package enum Handling: Sendable {
    case now(Response)
    /// Responds with the result of an async function.
    case task(Deadline, @Sendable () async throws(Problem) -> Response)
    /// Like `task`, but runs on the loop if `bytes` is below `ShortWork.byteLimit`.
    case shortTask(Deadline, bytes: Int, @Sendable () async throws(Problem) -> Response)
    /// Starts work that responds from any thread.
    ///
    /// It is for routes to which a task would add too much time, and for those that must respond
    /// while the pool of tasks is stuck.
    case callback(Deadline, @Sendable (Responder) throws(Problem) -> Void)
    /// Runs an async function that responds by itself, or begins a stream.
    case respondingTask(Deadline, @Sendable (Responder) async throws(Problem) -> Void)
    /// See `Reply.parked`.
    case parked(on: Topic, deadline: Duration, check: @Sendable (_ last: Bool) -> Response?)
    /// See `Reply.stream`.
    case stream(Response, ResponseStream)

    /// Starts the work, and tells the server how to wait for it.
    fileprivate func start(for responder: Responder) throws(Problem) -> Reply {
        switch self {
        case .now(let response): return .now(response)
        case .parked(let topic, let time, let check):
            return .parked(on: topic, deadline: time, check: check)
        case .stream(let head, let stream): return .stream(head, stream)
        case .callback(let deadline, let work):
            try work(responder)
            return .later(deadline: deadline.time, onDeadline: deadline.response)
        case .task(let deadline, let work):
            return try Handling.shortTask(deadline, bytes: .max, work).start(for: responder)
        case .shortTask(let deadline, let bytes, let work):
            let executor: (any TaskExecutor)? = ShortWork.executor(for: bytes)
            return Self.run(within: deadline, for: responder, on: executor) {
                () async throws(Problem) in
                let response = try await work()
                responder.complete { response }
            }
        case .respondingTask(let deadline, let work):
            return Self.run(within: deadline, for: responder) { () async throws(Problem) in
                try await work(responder)
            }
        }
    }

    private static func run(
        within deadline: Deadline,
        for responder: Responder,
        on executor: (any TaskExecutor)? = nil,
        _ work: @escaping @Sendable () async throws(Problem) -> Void
    ) -> Reply {
        let task = Task(executorPreference: executor) {
            do throws(Problem) { try await work() } catch { responder.complete { error.response } }
        }
        let response = deadline.start()
        guard deadline.cancelsWork else {
            return .later(deadline: deadline.time, onDeadline: response)
        }
        return .later(
            deadline: deadline.time,
            whenGone: { task.cancel() },
            onDeadline: {
                task.cancel()
                return response()
            }
        )
    }
}
