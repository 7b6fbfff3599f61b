// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor

/// Requests that come from within the process, and not over a connection.
extension Router {
    /// How often a request that waits for news looks for it.
    private static let lookInterval = Duration.milliseconds(100)

    /// Responds to a GET of `target`, a percent-encoded path and perhaps a query.
    ///
    /// Waits for news for at most `limit`. Routes that answer with a stream are not found.
    package func respond(toGet target: String, within limit: Duration) async -> Response {
        let routed: RoutedRequest
        do throws(HTTPFault) {
            routed = RoutedRequest(try .get(target), router: self)
        } catch {
            return problem(ServerProblem(error))
        }
        let notFound = problem(.notFound(path: routed.path))
        switch routed.step {
        case .respond(let response): return response
        case .pass: return notFound
        case .run(let handler):
            let request = Request(routed, body: [], id: "internal", from: .unix(path: ""))
            let response = await reply(to: request, of: handler, within: limit)
            // The rules may have changed while the request waited.
            return routed.refusal(by: self) ?? response ?? notFound
        }
    }

    /// Runs a handler and returns its response; `nil` if that would be a stream.
    private func reply(
        to request: Request,
        of handler: Handler,
        within limit: Duration
    ) async -> Response? {
        let (responses, continuation) = AsyncStream<Response>.makeStream()
        let responder = Responder { continuation.yield($0) }
        switch handler(request, responder) {
        case .now(let response): return response
        case .stream: return nil
        case .parked(_, let deadline, let check):
            let end = ContinuousClock.now + min(deadline, limit)
            while ContinuousClock.now < end, !Task.isCancelled {
                if let response = check(false) { return response }
                try? await Task.sleep(for: Self.lookInterval)
            }
            return check(true) ?? problem(.overloaded)
        case .later(let deadline, let whenGone, let onDeadline):
            let alarm = Task {
                try await Task.sleep(for: min(deadline, limit))
                continuation.yield(onDeadline())
            }
            defer { alarm.cancel() }
            for await response in responses { return response }
            // The task was cancelled, because nobody waits any more.
            whenGone?()
            return onDeadline()
        }
    }
}
