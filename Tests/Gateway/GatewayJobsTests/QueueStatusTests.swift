// SPDX-License-Identifier: Apache-2.0

import Dispatch
import GatewayAPI
import GatewayCluster
import GatewayRequests
import Journal
import Memberlist
import Messaging
import PrometheusText
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayHealth
@testable import GatewayJobs
@testable import GatewayMessages
@testable import GatewayTestSupport

/// What `status --local`, the doctor and the metrics of real nodes say of job queues.
@Suite(.scoped) struct QueueStatusTests {
    private struct Cluster {
        /// Has no disk.
        let front: Station
        let holders: [Station]
        let journals: [JournalStore]
        /// Milliseconds by which the holders' journals are ahead of the machine's clocks.
        let skipped: Counted
    }

    private func start(holders count: Int) async throws -> Cluster {
        let front = try await Station.start("front")
        let skipped = Counted()
        var (holders, journals) = ([Station](), [JournalStore]())
        for name in (1...count).map({ "back\($0)" }) {
            let path = try DataFolder().path + "/data"
            let journal = try JournalStore(directory: path, member: name, identity: 1) {
                var now = ClockReading.now
                now.steady += Int64(skipped.value)
                return now
            }
            TestScope.atEnd { await journal.close() }
            var parts = GatewayParts(feed: try await Feed.keeping(in: journal, logger: .silent))
            (parts.hooks.journal, parts.jobTag) = (journal, JobTag(.holding, run: 1))
            var settings = NodeSettings.forTest(name)
            settings.profile.tcpTimeout = .waitLimit
            settings.lanes = true
            settings.join = [front.node.boundAddress]
            settings.metadata = NodeAdvertisement.metadata(tags: [], nil, jobs: parts.jobTag)
            holders.append(
                try await Station.start(settings, GatewaySettings(version: "9.8.7"), parts)
            )
            journals.append(journal)
        }
        for station in holders + [front] {
            for holder in holders { try station.sees(holder.node.snapshot.localName, as: .alive) }
            try expect([], at: station)
        }
        return Cluster(front: front, holders: holders, journals: journals, skipped: skipped)
    }

    private func add(at station: Station) throws {
        let response = try station.served.post(#"{"text":"17"}"#, to: "/queues/orders/jobs")
        try #require(response.status / 100 == 2)
    }

    /// Waits for these errors and warnings, with nothing unchecked.
    private func expect(_ findings: [String], at station: Station) throws {
        try eventually("\(findings) at \(station.node.snapshot.localName)") {
            let status: StatusBody = try station.served.ask("GET /status?local=true").decoded()
            return Self.problems(status.findings) == findings && status.ok == findings.isEmpty
        }
    }

    private static func problems(_ findings: [FindingBody]) -> [String] {
        findings.filter { $0.severity != "note" }.map {
            "\($0.code) \($0.subject ?? $0.member ?? "")"
        }
    }

    @Test func `jobs without a worker are a warning at their sender, and once for the doctor`()
        async throws
    {
        let cluster = try await start(holders: 2)
        try add(at: cluster.front)
        cluster.skipped.add(60_000)
        try expect(["queue-without-worker orders"], at: cluster.front)
        let queue: QueueBody = try cluster.front.served.ask("GET /queues/orders").decoded()
        for holder in cluster.holders where holder.node.snapshot.localName == queue.holders.first {
            try expect(["queue-without-worker orders"], at: holder)
        }
        // The second holder has no part of the queue, and no client of it has added a job.
        let second = try #require(
            cluster.holders.first { $0.node.snapshot.localName == queue.holders.last }
        )
        try eventually("the doctor's finding") {
            let doctor = try second.doctor()
            return Self.problems(doctor.findings) == ["queue-without-worker orders"]
        }
        try eventually("one job in the sum of all nodes") {
            let labels = ["queue": "orders", "state": "waiting"]
            return try (cluster.holders + [cluster.front])
                .compactMap { try $0.served.metrics().value("pingd_job_queue_jobs", labels) } == [1]
        }
        let lease = try cluster.front.served.ask("POST /queues/orders/lease?lease=1h")
        try #require(lease.status == 200)
        try expect([], at: cluster.front)
    }

    @Test func `a node asks about a queue only while it may have jobs`() async throws {
        struct Leased: Decodable { let jobs: [Job] }
        struct Job: Decodable { let token: String }
        let front = try await start(holders: 1).front
        func calls() throws -> Double {
            try front.served.metrics().families.filter { $0.name == "pingd_calls_total" }
                .flatMap(\.samples).reduce(0) { $0 + $1.value }
        }
        #expect(try calls() == 0)
        try add(at: front)
        let leased: Leased = try front.served.ask("POST /queues/orders/lease").decoded()
        let token = try #require(leased.jobs.first).token
        _ = try front.served.post(#"{"tokens":["\#(token)"]}"#, to: "/queues/orders/ack")
        let added = try #require(front.gateway.core.node).queues.watch.client.added
        #expect(try added.all.names == ["orders"] && calls() > 0)
        try eventually("the empty queue to be forgotten") {
            try front.served.ask("GET /status?local=true").status == 200 && added.all.names.isEmpty
        }
    }

    @Test func `the only holder notes one disk, and is missed when it stops`() async throws {
        let cluster = try await start(holders: 1)
        try add(at: cluster.front)
        try #require(
            try cluster.front.served.ask("POST /queues/orders/lease?lease=1h").status == 200
        )
        try eventually("a note beside well") {
            let status: StatusBody = try cluster.front.served.ask("GET /status").decoded()
            return status.ok && status.findings.map(\.code) == ["jobs-on-one-disk"]
        }
        await cluster.holders[0].gateway.core.node?.queues.retire()
        try expect(["holder-away back1"], at: cluster.front)
        #expect(
            try cluster.front.served.metrics().value("pingd_job_holders", ["state": "stopped"]) == 1
        )
    }

    @Test func `a holder explains missing copies from the moment it announces its stop`()
        async throws
    {
        let cluster = try await start(holders: 1)
        func isAway() throws -> Bool? {
            let member = try #require(cluster.front.node.snapshot.member(named: "back1"))
            return QueueReport.change(of: member, age: .seconds(3_600))?.isAway
        }
        #expect(try isAway() == nil)
        await cluster.holders[0].gateway.core.node?.metadata.announce(.stop, within: .zero)
        try eventually { try isAway() == true }
    }

    @Test func `a hanging disk leaves the queues out of a scrape, and nothing else`() async throws {
        let cluster = try await start(holders: 1)
        let served = cluster.holders[0].served
        try add(at: cluster.front)
        try eventually { try served.metrics().value("pingd_job_queues") == 1 }
        let disk = DispatchSemaphore(value: 0)
        defer { disk.signal() }
        cluster.journals[0].after(.zero) { disk.wait() }
        try eventually {
            let page = try served.metrics()
            return page.value("pingd_job_queues") == nil
                && page.value("pingd_job_queue_bytes", ["queue": "orders"]) == nil
                && page.value("pingd_job_holders", ["state": "holding"]) == 1
        }
    }

    @Test func `of too many queues, the fullest have series`() throws {
        let queues = (0...QueueMetrics.queueLimit).map { number in
            var queue = QueueBody(name: "q\(number)")
            queue.bytes = number
            return queue
        }
        var writer = ExpositionWriter(capacity: 1_024)
        let metrics = QueueMetrics(name: "a", queues: queues, holders: nil)
        metrics.write(to: &writer)
        #expect(metrics.omitted == 1)
        let lines = String(decoding: writer.bytes, as: UTF8.self).split(separator: "\n")
        #expect(lines.contains("pingd_job_queues 1001"))
        #expect(lines.contains(#"pingd_job_queue_bytes{queue="q1"} 1"#))
        #expect(!lines.contains(#"pingd_job_queue_bytes{queue="q0"} 0"#))
        #expect(!lines.contains { $0.hasPrefix("pingd_job_queue_limit_bytes") })
    }

    @Test(.whenAsked) func `a scrape counts the queues that it leaves out`() async throws {
        let served = try await start(holders: 1).holders[0].served
        for number in 0...QueueMetrics.queueLimit {
            try #require(
                try served.post(#"{"text":"17"}"#, to: "/queues/q\(number)/jobs").status == 200
            )
        }
        try eventually { try served.metrics().value("pingd_metrics_refused_series_total") ?? 0 > 0 }
    }

    @Test func `the newest queues are remembered, also one that got a job during a count`() {
        let added = RecentlyUsedQueues()
        for number in 0...RecentlyUsedQueues.limit { added.note("q\(number)") }
        let (names, addition) = added.all
        #expect(names.contains("q1000") && !names.contains("q0"))
        added.note("q999")
        added.forget(names, upTo: addition)
        #expect(added.all.names == ["q999"])
    }
}
