// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Membership
import Metrics
import Reactor
import Serf
import Wire

/// memberlist's metrics (protocol §21), for the metrics backend of the program.
///
/// The node counts in plain numbers, and reports their growth every 5 seconds, so that a packet
/// costs no call of the backend. Unlike in memberlist, `size.local` and `size.remote` are the bytes
/// of the state's whole frame, encrypted or not.
struct NodeMetrics {
    static let interval = Duration.seconds(5)

    private let counters: [Counter]
    /// The last reported value of each counter.
    private var reported: [UInt64]
    private let health: Gauge
    private var reportedHealth: Int?
    private let localSize: Gauge
    private let remoteSize: Recorder
    private let broadcasts: Recorder
    /// In the order of `MemberState.allCases`.
    private let instances: [Gauge]
    private let probe: Timer
    private let roundTrip: Timer
    private let gossip: Timer
    private let pushPull: Timer
    private var drops: DropMetrics
    private var roundTrips: [Duration] = []

    init(_ settings: NodeSettings) {
        let factory = settings.metricsFactory ?? MetricsSystem.factory
        let labels = settings.metricLabels.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        func name(_ suffix: String) -> String { "memberlist.\(suffix)" }
        func gauge(_ suffix: String, _ more: [(String, String)] = []) -> Gauge {
            Gauge(label: name(suffix), dimensions: labels + more, factory: factory)
        }
        func sample(_ suffix: String) -> Recorder {
            Recorder(label: name(suffix), dimensions: labels, aggregate: true, factory: factory)
        }
        func timer(_ suffix: String) -> Timer {
            Timer(label: name(suffix), dimensions: labels, factory: factory)
        }
        counters = Self.counted.map { suffix, _ in
            Counter(label: name(suffix), dimensions: labels, factory: factory)
        }
        reported = Array(repeating: 0, count: Self.counted.count)
        health = gauge("health.score")
        localSize = gauge("size.local")
        remoteSize = sample("size.remote")
        broadcasts = sample("queue.broadcasts")
        instances = MemberState.allCases.map { gauge("node.instances", [("node_state", "\($0)")]) }
        probe = timer("probeNode")
        roundTrip = timer("probe.roundTrip")
        gossip = timer("gossip")
        pushPull = timer("pushPullNode")
        drops = DropMetrics(factory, labels)
    }

    /// The counters that have a label of memberlist's; each is one number.
    private static let counted: [(suffix: String, metric: Metric<NodeLoop>)] =
        NodeLoop.allMetrics.compactMap { metric in
            metric.declaration.family?.swiftMetricsLabel.map { ($0, metric) }
        }

    /// Reports the growth of the counters since the last call, and the number of members.
    mutating func publish(_ node: NodeLoop) {
        for (index, (_, metric)) in Self.counted.enumerated() {
            let present = metric.read(node).first?.value ?? 0
            guard present > reported[index] else { continue }
            counters[index].increment(by: Int64(clamping: present - reported[index]))
            reported[index] = present
        }
        drops.publish(node)
        record(node.participant)
    }

    private func record(_ participant: Participant) {
        for (gauge, state) in zip(instances, MemberState.allCases) {
            gauge.record(participant.count(of: state))
        }
    }

    /// Reports the health score if it has changed.
    mutating func healthScore(is score: Int) {
        guard score != reportedHealth else { return }
        reportedHealth = score
        health.record(score)
    }

    /// This node has sent its state in a push/pull.
    func sent(stateBytes: Int, of participant: Participant) {
        localSize.record(stateBytes)
        record(participant)
    }

    /// Another node's state has arrived.
    func received(stateBytes: Int) { remoteSize.record(stateBytes) }

    func sampled(broadcasts count: Int) { broadcasts.record(count) }

    func probeEnded(_ duration: Duration) { probe.recordNanoseconds(duration.nanoseconds) }

    /// A direct ack has arrived in time; memberlist has no metric for that.
    mutating func probeAnswered(_ duration: Duration) {
        roundTrip.recordNanoseconds(duration.nanoseconds)
        if roundTrips.count < NodeActivity.roundTripLimit { roundTrips.append(duration) }
    }

    /// Takes the round trips that have been recorded since the last call.
    mutating func takeRoundTrips() -> [Duration] {
        defer { roundTrips.removeAll(keepingCapacity: true) }
        return roundTrips
    }

    /// A round of gossip has been put into the outbox.
    func gossipEnded(_ duration: Duration) { gossip.recordNanoseconds(duration.nanoseconds) }

    /// A push/pull that this node began has been answered.
    func pushPullEnded(_ duration: Duration) { pushPull.recordNanoseconds(duration.nanoseconds) }
}

extension NodeLoop {
    func publishMetricsPeriodically() {
        metrics.publish(self)
        loop.schedule(at: loop.now + NodeMetrics.interval) { [weak self] in
            self?.lanes.collectFigures { $0.publishMetricsPeriodically() }
        }
    }

    /// Samples the length of the broadcast queue (memberlist's QueueCheckInterval).
    func checkQueuesPeriodically() {
        guard settings.queueCheckInterval > .zero else { return }
        loop.schedule(at: loop.now + settings.queueCheckInterval) { [weak self] in
            guard let self else { return }
            let waiting = participant.queuedBroadcasts + participant.queuedUserBroadcasts
            metrics.sampled(broadcasts: waiting)
            checkQueuesPeriodically()
        }
    }
}

/// Metrics of drops, by reason, and of sources in quarantine, which memberlist does not have.
struct DropMetrics {
    private let factory: any MetricsFactory
    private let labels: [(String, String)]
    private let packetSources: Gauge
    private let streamSources: Gauge
    /// One counter for each reason; the reasons are a few fixed texts of this library.
    private var counters: [String: (counter: Counter, reported: UInt64)] = [:]

    init(_ factory: any MetricsFactory, _ labels: [(String, String)]) {
        func gauge(_ kind: String) -> Gauge {
            let dimensions = labels + [("kind", kind)]
            return Gauge(label: "memberlist.quarantine", dimensions: dimensions, factory: factory)
        }
        self.factory = factory
        self.labels = labels
        packetSources = gauge("packet")
        streamSources = gauge("stream")
    }

    /// Reports the growth of the counters since the last call.
    mutating func publish(_ node: NodeLoop) {
        packetSources.record(node.quarantine.packetSources)
        streamSources.record(node.quarantine.streamSources)
        for (reason, value) in node.drops { publish(reason, value) }
    }

    private mutating func publish(_ reason: String, _ value: UInt64) {
        let reported = counters[reason]?.reported ?? 0
        // A new counter is reported even at zero. Otherwise a rate would miss the first drop.
        guard value > reported || counters[reason] == nil else { return }
        let counter =
            counters[reason]?.counter
            ?? Counter(
                label: "memberlist.dropped",
                dimensions: labels + [("reason", reason)],
                factory: factory
            )
        counter.increment(by: Int64(clamping: value - reported))
        counters[reason] = (counter, value)
    }
}
