// SPDX-License-Identifier: Apache-2.0

package import Counting
import HTTP1
import Synchronization

/// The statistics that all loops of a server count together, for `GET /self` and `GET /metrics`.
final class ServerCounters: Sendable {
    /// See `HTTPLimits.arrivingBytes`.
    let arrivingBytes = Atomic<Int>(0)
    // Atomic, because each connection or request changes them.
    let connections = Counter()
    let accepted = Counter()
    let requests = Counter()
    private let informational = Counter()
    private let successful = Counter()
    private let redirected = Counter()
    private let clientErrors = Counter()
    private let serverErrors = Counter()
    private let rare = Mutex(ServerStatistics())

    func add(_ status: HTTPStatus) {
        switch status.code {
        case ..<200: informational.increment()
        case ..<300: successful.increment()
        case ..<400: redirected.increment()
        case ..<500: clientErrors.increment()
        default: serverErrors.increment()
        }
    }

    /// Counts a rare event, under a lock.
    func count(_ change: (inout ServerStatistics) -> Void) { rare.withLock { change(&$0) } }

    var snapshot: ServerStatistics {
        var statistics = rare.withLock { $0 }
        statistics.connectionsOpen = connections.count
        statistics.connectionsAccepted = accepted.count
        statistics.requests = requests.count
        statistics.responsesByClass = [
            informational.count, successful.count, redirected.count, clientErrors.count,
            serverErrors.count,
        ]
        return statistics
    }
}

/// An atomic number that several threads change, and that orders no other memory access.
struct Counter: ~Copyable, Sendable {
    private let value = Atomic<Int>(0)

    func increment() { value.add(1, ordering: .relaxed) }

    func decrement() { value.subtract(1, ordering: .relaxed) }

    var count: Int { value.load(ordering: .relaxed) }
}

/// The numbers of a server since its start.
package struct ServerStatistics: Equatable, Sendable {
    /// Connections that are open now.
    package var connectionsOpen = 0
    package var connectionsAccepted = 0
    /// Connections that got 503, because there were too many.
    package var connectionsRefused = 0
    /// Connections that got 503, because their address had too many.
    package var connectionsRefusedForAddress = 0
    /// Connections that the system could not accept, mostly for lack of descriptors.
    package var acceptFailures = 0
    /// TLS handshakes that failed, or were not complete in time.
    package var handshakeFailures = 0
    /// Connections closed because their PROXY header was malformed or missing.
    package var proxyHeadersMalformed = 0
    /// Connections closed because their PROXY header was not complete in time.
    package var proxyHeadersLate = 0
    /// Requests without malformed ones.
    package var requests = 0
    /// Responses by the first digit of their status, 1 to 5, at index digit - 1.
    package var responsesByClass = [0, 0, 0, 0, 0]
    /// Refused requests by `HTTPFault.reason`.
    package var faults: [String: Int] = [:]
    /// Requests that did not arrive in time.
    package var timeouts = 0
    /// Connections closed because the client did not take its responses.
    package var writeStalls = 0
    /// Connections closed because all waiting responses together took too much memory.
    package var cutForMemory: Int = 0
    /// Connections closed because no request arrived.
    package var idleTimeouts = 0
    /// Connections closed because the rest of a body, whose request had its response already, was
    /// late, too large or malformed.
    package var bodiesCutOff = 0
    /// Requests that had to wait until the client took earlier responses.
    package var pipelinesHeld = 0
    /// Connections on which the client has chosen HTTP/2.
    package var http2Connections: Int = 0
    /// Connections of HTTP/2 that were ended for their client's conduct, by `HTTP2Fault`.
    package var http2Faults: [String: Int] = [:]
    /// Streams of HTTP/2 that got 503, or were refused, because there were too many.
    package var http2StreamsRefused: Int = 0
    /// Requests that are parked now.
    package var parked = 0
    /// Streams that are open now.
    package var streams = 0

    package init() {}

    /// Adds the numbers of another server.
    package mutating func add(_ other: ServerStatistics) {
        let numbers: [WritableKeyPath<Self, Int>] = [
            \.connectionsOpen, \.connectionsAccepted, \.connectionsRefused,
            \.connectionsRefusedForAddress, \.acceptFailures, \.handshakeFailures, \.requests,
            \.timeouts, \.writeStalls, \.idleTimeouts, \.bodiesCutOff, \.pipelinesHeld, \.parked,
            \.streams, \.proxyHeadersMalformed, \.proxyHeadersLate, \.http2Connections,
            \.http2StreamsRefused, \.cutForMemory,
        ]
        for number in numbers { self[keyPath: number] += other[keyPath: number] }
        responsesByClass = zip(responsesByClass, other.responsesByClass).map { $0 + $1 }
        faults.merge(other.faults, uniquingKeysWith: +)
        http2Faults.merge(other.http2Faults, uniquingKeysWith: +)
    }
}

extension ServerStatistics {
    package static let metrics: [Metric<Self>] = connections + requests + responses + http2

    private static let connections: [Metric<Self>] = [
        .gauge("http_connections", "HTTP connections open now.") { $0.connectionsOpen },
        .counter("http_connections_accepted", "HTTP connections accepted.") {
            $0.connectionsAccepted
        },
        .counter(
            "http_connections_refused",
            "HTTP connections rejected with 503 or closed; they count as no request.",
            by: "reason",
            series: [
                .init("too-many", named: .connectionsRefused) { $0.connectionsRefused },
                .init("too-many-from-address", named: .connectionsRefusedForAddress) {
                    $0.connectionsRefusedForAddress
                },
            ]
        ),
        .counter(
            "http_connections_cut",
            "HTTP connections closed without a response.",
            by: "reason",
            series: [
                .init("idle", named: "http-idle-timeouts") { $0.idleTimeouts },
                .init("write-stall", named: "http-write-stalls") { $0.writeStalls },
                .init("memory", named: .cutForMemory) { $0.cutForMemory },
                .init("unread-body", named: "http-bodies-cut-off") { $0.bodiesCutOff },
            ]
        ),
        .counter(
            "http_accept_failures",
            "Times accepting a connection failed.",
            named: .acceptFailures
        ) { $0.acceptFailures },
        .counter("http_tls_failures", "TLS handshakes that failed or took too long.") {
            $0.handshakeFailures
        },
        .counter(
            "http_proxy_header_failures",
            "Connections closed for a missing or invalid PROXY header.",
            by: "reason",
            series: [
                .init("malformed", named: "http-proxy-headers-malformed") {
                    $0.proxyHeadersMalformed
                },
                .init("timeout", named: "http-proxy-headers-late") { $0.proxyHeadersLate },
            ]
        ),
    ]

    private static let requests: [Metric<Self>] = [
        .counter(
            "http_pipelines_held",
            "Times a client had to read its responses before its next request was handled."
        ) { $0.pipelinesHeld },
        .counter(
            "http_malformed_requests",
            "Malformed requests.",
            by: "reason",
            prefix: "http-faults-"
        ) { $0.faults },
        .gauge("http_parked_requests", "Long polls that are waiting.", named: "http-parked") {
            $0.parked
        },
        .gauge("http_streams", "Event streams open now.") { $0.streams },
        // One of the reasons of malformed requests.
        .counter(named: "http-timeouts") { $0.timeouts },
        // Prometheus gets requests and responses from `RequestCounter`, by route and status.
        .counter(named: "http-requests") { $0.requests },
    ]

    private static let http2: [Metric<Self>] = [
        .counter("http2_connections", "Connections that negotiated HTTP/2.") {
            $0.http2Connections
        },
        .counter(
            "http2_goaways",
            "HTTP/2 connections closed because the client misbehaved.",
            by: "reason",
            prefix: "http2-goaways-"
        ) { $0.http2Faults },
        .counter(
            "http2_streams_refused",
            "HTTP/2 streams rejected by the public listeners' limits."
        ) {
            $0.http2StreamsRefused
        },
    ]

    private static let responses: [Metric<Self>] = (1...5).map { digit in
        .counter(named: "http-responses-\(digit)xx") { $0.responsesByClass[digit - 1] }
    }
}

extension CountName {
    package static let connectionsRefused: Self = "http-connections-refused"
    package static let connectionsRefusedForAddress: Self = "http-connections-refused-for-address"
    package static let cutForMemory: Self = "http-connections-cut-for-memory"
    package static let acceptFailures: Self = "http-accept-failures"
}
