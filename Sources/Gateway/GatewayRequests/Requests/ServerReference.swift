// SPDX-License-Identifier: Apache-2.0

import HTTPServer
import Synchronization
import TLS

/// Leads the routes to the HTTP server, which starts after they are made.
final class ServerReference: Sendable {
    private struct State: Sendable {
        weak var server: Server?
    }

    private let state = Mutex(State())

    func set(_ server: Server) { state.withLock { $0.server = server } }

    /// `nil` until the server has started.
    var server: Server? { state.withLock { $0.server } }

    /// Where the API listens; `nil` until the server has started.
    var address: String? { server?.boundAddress }

    /// See `Server.identity`.
    var identity: ServerIdentity? { server?.identity }

    var speaksTLS: Bool { server?.speaksTLS ?? false }

    /// See `Server.measure`.
    func measure(_ completion: @escaping @Sendable (ServerMeasurements) -> Void) {
        server?.measure(completion: completion)
    }

}
