// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1

/// Counts the requests of one loop by route, method and status, and their latencies by route.
///
/// Only the loop's thread uses it. `GET /metrics` shows the numbers.
final class RequestCounter {
    /// A request that waits for its response.
    struct Measured {
        fileprivate let route: Int
        fileprivate let method: Int
        fileprivate let began: Instant
    }

    /// The numbers of one route.
    private struct Route {
        /// Responses by method, then by the index of the status.
        var responses: [UInt64] = Array(repeating: 0, count: methods.count * statusLimit)
        /// Requests by latency bucket.
        var latencies: [UInt64] = Array(repeating: 0, count: bounds.count + 1)
        /// The sum of the latencies.
        var nanoseconds: UInt64 = 0

        mutating func add(response index: Int, nanoseconds taken: Int64) {
            responses[index] &+= 1
            latencies[bounds.firstIndex { taken <= $0 } ?? bounds.count] &+= 1
            nanoseconds &+= UInt64(taken)
        }
    }

    /// The names of the methods by their `number`; the last one stands for all others.
    private static let methods: [String] = [
        "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "other",
    ]
    /// The number of statuses that are counted apart; further ones are counted together, as 0.
    static let statusLimit = 32
    /// The upper bounds of the latency buckets in nanoseconds; the last bucket has none.
    fileprivate static let bounds: [Int64] = [
        50_000, 100_000, 250_000, 500_000, 1_000_000, 5_000_000, 10_000_000, 50_000_000,
        100_000_000, 1_000_000_000, 10_000_000_000, 60_000_000_000,
    ]

    /// `nil` until the route's first response, so that unused routes cost no memory.
    private var routes: [Route?]
    /// The statuses that are counted apart, in the order in which they occurred.
    private var statuses: [UInt16] = []
    private var inFlight = 0
    private var bytesReceived: UInt64 = 0
    private var bytesSent: UInt64 = 0

    /// `routes` is the number of routes.
    init(routes: Int) { self.routes = Array(repeating: nil, count: routes) }

    func received(_ bytes: Int) { bytesReceived &+= UInt64(bytes) }

    func sent(_ bytes: Int) { bytesSent &+= UInt64(bytes) }

    /// Counts a complete request; `method` is `nil` if it is malformed.
    func begin(_ route: Int, _ method: HTTPMethod?, at now: Instant) -> Measured {
        inFlight += 1
        let index: Int = method?.number.map(Int.init) ?? Self.methods.count - 1
        return Measured(route: route, method: index, began: now)
    }

    func end(_ request: Measured, _ status: HTTPStatus, at now: Instant) {
        inFlight -= 1
        let response = request.method * Self.statusLimit + index(of: status)
        let taken = max(0, now.nanoseconds &- request.began.nanoseconds)
        if routes[request.route] == nil { routes[request.route] = Route() }
        routes[request.route]?.add(response: response, nanoseconds: taken)
    }

    /// Ends a request whose client has disconnected before the response.
    func abandon(_ request: Measured) { inFlight -= 1 }

    private func index(of status: HTTPStatus) -> Int {
        if let index = statuses.firstIndex(of: status.code) { return index }
        guard statuses.count < Self.statusLimit - 1 else { return statuses.count }
        statuses.append(status.code)
        return statuses.count - 1
    }

    /// Adds all numbers to `sum`; `routes` are the names of the routes.
    func add(to sum: inout ServerMeasurements, routes: [String]) {
        sum.inFlight += inFlight
        sum.bytesReceived &+= bytesReceived
        sum.bytesSent &+= bytesSent
        for (route, numbers) in zip(routes, self.routes) {
            guard let numbers else { continue }
            for (index, count) in numbers.responses.enumerated() where count > 0 {
                let (method, column) = index.quotientAndRemainder(dividingBy: Self.statusLimit)
                let kind = ServerMeasurements.Kind(
                    route: route,
                    method: Self.methods[method],
                    status: column < statuses.count ? statuses[column] : 0
                )
                sum.requests[kind, default: 0] += count
            }
            var total = sum.latencies[route] ?? ServerMeasurements.Latencies()
            for (bucket, count) in numbers.latencies.enumerated() { total.buckets[bucket] += count }
            total.seconds += Double(numbers.nanoseconds) / 1e9
            sum.latencies[route] = total
        }
    }
}

/// The numbers of all `RequestCounter`s of a server.
package struct ServerMeasurements: Equatable, Sendable {
    /// The labels by which responses are counted; each has few values.
    package struct Kind: Hashable, Sendable {
        /// The pattern of the route, `unmatched`, or `malformed`.
        package let route: String
        /// The method in capitals; `other` for methods that `HTTPMethod` does not name.
        package let method: String
        /// The status; 0 for those beyond the first 31.
        package let status: UInt16
    }

    /// The time from complete requests to their responses, or to the head of a streamed response.
    package struct Latencies: Equatable, Sendable {
        /// The requests of each bucket, without those of lower ones; see `bounds`.
        package var buckets = [UInt64](repeating: 0, count: bounds.count + 1)
        /// The sum of the latencies.
        package var seconds = 0.0
    }

    /// The upper bounds of the latency buckets in seconds; the last bucket has none.
    package static let bounds = RequestCounter.bounds.map { Double($0) / 1e9 }

    /// Responses, without kinds that did not occur.
    package fileprivate(set) var requests: [Kind: UInt64] = [:]
    /// Latencies by route, without routes that had no request.
    package fileprivate(set) var latencies: [String: Latencies] = [:]
    /// Requests that wait for their response, including parked ones.
    package fileprivate(set) var inFlight = 0
    package fileprivate(set) var bytesReceived: UInt64 = 0
    package fileprivate(set) var bytesSent: UInt64 = 0
}
