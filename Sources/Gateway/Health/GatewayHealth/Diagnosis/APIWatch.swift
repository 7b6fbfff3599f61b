// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayRequests
import HTTPServer
import Synchronization

/// Notices when the API keeps responding with 5xx, by a look at its counts each minute.
final class APIWatch: Sendable {
    private typealias Counts = (failed: UInt64, all: UInt64)

    /// Their status tells of something else: a site's application, or the node's readiness.
    private static let otherRoutes: Set<String> = ["public", "/readyz", "/healthz"]
    /// Minutes in a row; a restart of another member fails requests for much less.
    private static let minutes: Int = 5

    private let state = Mutex<(last: [String: Counts], bad: [APIFailures])>(([:], []))

    /// The sum of the last five minutes, if over a twentieth of the responses failed in each.
    var failures: APIFailures? {
        let bad: [APIFailures] = state.withLock { $0.bad }
        guard bad.count == Self.minutes, let route = bad.last?.route else { return nil }
        let failed: UInt64 = bad.reduce(0) { $0 + $1.failed }
        return APIFailures(failed, of: bad.reduce(0) { $0 + $1.responses }, mostAt: route)
    }

    func follow(_ server: ServerReference) {
        Task { [weak self] in
            while (try? await Task.sleep(for: .seconds(60))) != nil, let self, !server.isEnding {
                server.measure { self.add($0.requests.map { ($0.route, $0.status, $1) }) }
            }
        }
    }

    /// Takes the counts since the node's start.
    func add(_ responses: [(route: String, status: UInt16, count: UInt64)]) {
        var routes: [String: Counts] = [:]
        for (route, status, count) in responses where !Self.otherRoutes.contains(route) {
            routes[route, default: (0, 0)].all += count
            if status >= 500 { routes[route]?.failed += count }
        }
        state.withLock { state in
            let last: [String: Counts] = exchange(&state.last, with: routes)
            let failed: [(route: String, count: UInt64)] = routes.map { route, counts in
                (route, counts.failed - min(counts.failed, last[route]?.failed ?? 0))
            }
            let sum: UInt64 = failed.reduce(0) { $0 + $1.count }
            let all: UInt64 = routes.reduce(0) {
                $0 + $1.value.all - min($1.value.all, last[$1.key]?.all ?? 0)
            }
            guard sum > all / 20, let worst = failed.max(by: { $0.count < $1.count }) else {
                return state.bad = []
            }
            state.bad.append(APIFailures(sum, of: all, mostAt: worst.route))
            state.bad = state.bad.suffix(Self.minutes)
        }
    }
}
