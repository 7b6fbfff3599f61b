// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor

/// Requests that come from within the process, and not over a connection.
extension Router {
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
            let outcome = await Reply.response(of: { handler(request, $0) }, within: limit)
            // The rules may have changed while the request waited.
            return routed.refusal(by: self) ?? outcome?.response ?? notFound
        }
    }
}
