// SPDX-License-Identifier: Apache-2.0

package import HTTPServer
import Synchronization
package import TLS

/// Leads the routes to the HTTP server, which starts after they are made.
package final class ServerReference: Sendable {
    private struct State: Sendable {
        weak var server: Server?
    }

    private let state = Mutex(State())

    package init() {}

    package func set(_ server: Server) { state.withLock { $0.server = server } }

    /// `nil` until the server has started.
    package var server: Server? { state.withLock { $0.server } }

    /// Where the API listens; `nil` until the server has started.
    package var address: String? { server?.boundAddress }

    /// See `Server.identity`.
    package var identity: ServerIdentity? { server?.identity }

    package var speaksTLS: Bool { server?.speaksTLS ?? false }

    /// See `Server.measure`.
    package func measure(_ completion: @escaping @Sendable (ServerMeasurements) -> Void) {
        server?.measure(completion: completion)
    }

}
