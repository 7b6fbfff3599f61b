// SPDX-License-Identifier: Apache-2.0

import Counting
import GatewayCluster
import GatewayJobs
import GatewayRequests
import GatewayTraffic
import HTTP1
import HTTPServer
import Memberlist
import PrometheusText
import ServiceRouting
import Synchronization

/// `GET /metrics`: every count, for Prometheus.
///
/// The route asks the node and all HTTP threads for their present counts. If one of them does not
/// answer, only its counts are missing: an operator needs the others most at such a time.
struct MetricsRoute: Sendable {
    /// Well below the 10 s that Prometheus gives a scrape.
    private static let timeout: Duration = .seconds(2)

    let roster: Roster
    let server: ServerReference
    let counts: NamedCounts
    let admission: AccessControl
    let version: String
    /// `nil` for an observer, which has no node to ask.
    let findings: OwnFindings?
    let verdict: @Sendable () -> VerdictMetrics
    private let omitted = OmittedQueues()

    private var access: NodeAccess? { findings?.selfCheck.access }
    private var queues: QueueWatch? { findings?.selfCheck.queues.watch }
    private var traffic: TrafficFeature? { findings?.selfCheck.traffic }

    func add(to router: inout Router) {
        router.on(.get, "/metrics", for: .status, handle: metrics)
    }

    private func metrics(_ request: Request) -> Handling {
        let scrape = Scrape()
        let isReader: Bool = admission.permissions(of: request).contains(.read)
        let reply: @Sendable () -> Response = { response(scrape.now, isForReader: isReader) }
        return .callback(Deadline(Self.timeout) { reply() }) { responder in
            if access == nil { _ = scrape.add(nil as NodeReport?) }
            access?.report { report in
                if scrape.add(report) { responder.complete(reply) }
            }
            Task {
                let own = await queues?.ownQueues()
                if scrape.add(queues: own) { responder.complete(reply) }
            }
            server.measure { measurements in
                if scrape.add(measurements) { responder.complete(reply) }
            }
        }
    }

    private func response(_ found: Scrape.Found, isForReader: Bool) -> Response {
        let requests = traffic?.snapshot(beside: roster.servicesSoFar) ?? TrafficSnapshot()
        let series: Int = requests.table.tallies.count + requests.sites.count
        var writer = ExpositionWriter(capacity: (48 + 2 * series) * 1_024)
        writeNode(found.report, to: &writer)
        let members = memberCounts
        writer.begin(.gauge("pingd_members", "Members that GET /members lists.").by(["state"]))
        for (state, count) in members { writer.sample(count, LabelText([("state", state)])) }
        roster.servicesSoFar.write(to: &writer)
        requests.write(to: &writer)
        writer.write(traffic?.expectations ?? [])
        verdict().write(to: &writer)
        if queues != nil {
            let metrics = QueueMetrics(of: roster.localName, found.queues)
            metrics.write(to: &writer)
            omitted.count.add(UInt64(metrics.omitted), ordering: .relaxed)
        }
        var readings = counts.now(with: found.report, isForReader: isForReader)
        // An observer has no node, but a view that an alert compares with the others.
        for (state, count) in access == nil ? members : [] {
            readings.gauges[CountName.members(state).text] = count
        }
        writer.write(readings)
        writeRequests(found.measurements, to: &writer)
        ProcessStatistics.now.write(to: &writer)
        let help = "Job queues whose series a scrape left out, because there were too many."
        writer.write(
            .counter("pingd_metrics_refused_series", help),
            omitted.count.load(ordering: .relaxed)
        )
        return Response(
            fields: [
                "Content-Type": ExpositionWriter.contentType, "Cache-Control": "no-store",
            ],
            body: writer.bytes
        )
    }

    private func writeNode(_ report: NodeReport?, to writer: inout ExpositionWriter) {
        writer.begin(
            .gauge("pingd_build_info", "Always 1; the label has the version.").by(["version"])
        )
        writer.sample(1.0, LabelText([("version", version)]))
        writer.write(.gauge("pingd_node_ready", "1 if GET /readyz returns 200."), roster.isReady)
        guard access != nil else { return }
        let answered =
            "1 if the node's thread responded within 2 s; if 0, its series are missing."
        writer.write(.gauge("pingd_node_responding", answered), report != nil)
        let readiness = roster.readiness
        writer.write(
            .gauge(
                "pingd_node_joined",
                "1 if the node has reached another member since its start."
            ),
            readiness.hasJoined
        )
        writer.write(
            .gauge("pingd_node_leaving", "1 if the node is leaving the cluster, or has left."),
            readiness.isLeaving
        )
        let incarnation =
            "This node's incarnation, which grows when it refutes a suspicion."
        writer.write(
            .gauge("pingd_node_incarnation", incarnation),
            report.map { UInt64($0.incarnation) }
        )
    }

    /// Counts the members that `GET /members` lists.
    ///
    /// `memberlist_node_instances` forgets a dead member after half a minute, before an alert can
    /// fire.
    private var memberCounts: [(state: String, count: UInt64)] {
        let known = roster.soFar
        // An observer that gets no answer knows no number; zero would mean an empty cluster.
        let states: [Member.State] = access != nil || known.isComplete ? Member.State.allCases : []
        return states.map { state in
            (state.rawValue, UInt64(known.snapshot.members.count { $0.state == state }))
        }
    }

    private func writeRequests(
        _ measurements: ServerMeasurements?,
        to writer: inout ExpositionWriter
    ) {
        let answered =
            "HTTP responses. The route is an API pattern, public, unmatched or malformed."
        writer.begin(.counter("pingd_http_requests", answered).by(["route", "method", "code"]))
        let requests = measurements?.requests.sorted { a, b in
            (a.key.route, a.key.method, a.key.status) < (b.key.route, b.key.method, b.key.status)
        }
        for (kind, count) in requests ?? [] {
            let status = kind.status == 0 ? "other" : "\(kind.status)"
            let labels = [("route", kind.route), ("method", kind.method), ("code", status)]
            writer.sample(count, LabelText(labels))
        }
        let durations = MetricDescription(
            "pingd_http_request_duration_seconds",
            .histogram,
            "Latency from the complete request to its response, including long polls' waits."
        )
        writer.begin(durations.by(["route"]))
        for (route, latencies) in measurements?.latencies.sorted(by: { $0.key < $1.key }) ?? [] {
            let histogram = HistogramCounts(
                BucketBounds(ServerMeasurements.bounds),
                buckets: latencies.buckets,
                sum: latencies.seconds
            )
            if let histogram { writer.sample(histogram, LabelText([("route", route)])) }
        }
        let waiting =
            "Requests in progress, including this scrape and long polls."
        writer.write(
            .gauge("pingd_http_requests_in_flight", waiting),
            measurements.map { Double($0.inFlight) }
        )
        writer.write(
            .counter("pingd_http_received_bytes", "Bytes received from HTTP clients."),
            measurements?.bytesReceived
        )
        writer.write(
            .counter("pingd_http_sent_bytes", "Bytes sent to HTTP clients."),
            measurements?.bytesSent
        )
    }
}

extension MetricDescription {
    /// Describes a counter; `_total` is added to its name.
    static func counter(_ name: String, _ help: String) -> MetricDescription {
        MetricDescription("\(name)_total", .counter, help)
    }

    static func gauge(_ name: String, _ help: String) -> MetricDescription {
        MetricDescription(name, .gauge, help)
    }
}

/// Families of one series; without a value only the description is written.
extension ExpositionWriter {
    mutating func write(_ description: MetricDescription, _ value: UInt64?) {
        begin(description)
        if let value { sample(value) }
    }

    mutating func write(_ description: MetricDescription, _ value: Double?) {
        begin(description)
        if let value { sample(value) }
    }

    mutating func write(_ description: MetricDescription, _ isTrue: Bool) {
        write(description, isTrue ? 1.0 : 0.0)
    }
}

private final class OmittedQueues: Sendable {
    let count = Atomic<UInt64>(0)
}

/// Collects what one scrape waits for: the node's report, its queues and the HTTP threads' counts.
private final class Scrape: Sendable {
    struct Found: Sendable {
        /// `nil` until the node has answered, and when it has stopped.
        var report: NodeReport?
        var measurements: ServerMeasurements?
        var queues: QueueReport?
        fileprivate var missing = 3
    }

    private let found = Mutex(Found())

    var now: Found { found.withLock { $0 } }

    /// - Returns: whether nothing is missing any more.
    func add(_ report: NodeReport?) -> Bool { add { $0.report = report } }

    func add(_ measurements: ServerMeasurements) -> Bool { add { $0.measurements = measurements } }

    func add(queues: QueueReport?) -> Bool { add { $0.queues = queues } }

    private func add(_ change: (inout Found) -> Void) -> Bool {
        found.withLock { found in
            change(&found)
            found.missing -= 1
            return found.missing == 0
        }
    }
}
