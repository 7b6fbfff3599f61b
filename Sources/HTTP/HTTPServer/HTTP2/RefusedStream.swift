// SPDX-License-Identifier: Apache-2.0

package import HTTP1
import HTTP2
package import Reactor

/// A request over HTTP/2 that has reached no handler.
package struct RefusedStream: Sendable {
    enum Cause {
        case problem(ServerProblem)
        case reset(StreamReset)
    }

    package let client: SocketAddress
    package let request: RequestSummary
    /// `nil` if the stream was reset.
    package let status: HTTPStatus?
    package let sentence: String

    init(_ request: RequestSummary, of client: SocketAddress, _ cause: Cause) {
        self.client = client
        self.request = request
        status = if case .problem(let problem) = cause { problem.status } else { nil }
        sentence =
            switch cause {
            case .problem(let problem): problem.sentence
            case .reset(.needsHTTP1): "The request needs HTTP/1.1."
            case .reset(.refused): "The connection has too many streams."
            case .reset: "The headers are malformed, or far too large."
            }
    }
}

extension RequestSummary {
    init(_ head: Head) {
        self.init(method: head.method.name, host: head.fields[.host], path: head.path)
    }
}
