// SPDX-License-Identifier: Apache-2.0

package import HTTPServer
import Synchronization
package import TLS

/// Leads the routes to the HTTP servers, which start after they are made.
package final class ServerReference: Sendable {
    private struct Entry: Sendable {
        weak var server: Server?
    }

    private let entries = Mutex<[Entry]>([])
    private let hasEndBegun = Atomic<Bool>(false)

    package init() {}

    package var isEnding: Bool { hasEndBegun.load(ordering: .relaxed) }

    package func announceEnd() {
        hasEndBegun.store(true, ordering: .relaxed)
        for server in all { server.closeAfterResponses() }
    }

    /// The first server is that of the API.
    package func add(_ server: Server) { entries.withLock { $0.append(Entry(server: server)) } }

    /// The server of the API; `nil` until it has started.
    package var server: Server? { entries.withLock { $0.first?.server } }

    private var all: [Server] { entries.withLock { $0.compactMap(\.server) } }

    /// The numbers of all servers together.
    package var statistics: ServerStatistics {
        all.reduce(into: ServerStatistics()) { $0.add($1.statistics) }
    }

    /// Where the API listens; `nil` until the server has started.
    package var address: String? { server?.boundAddress }

    /// The certificate of all servers that has to be renewed first.
    package var identity: ServerIdentity? {
        all.compactMap(\.identity).filter { $0.expiry < .max }.min { $0.renewal < $1.renewal }
    }

    package var speaksTLS: Bool { server?.speaksTLS ?? false }

    /// See `Server.measure`.
    package func measure(_ completion: @escaping @Sendable (ServerMeasurements) -> Void) {
        server?.measure(with: Array(all.dropFirst()), completion: completion)
    }
}
