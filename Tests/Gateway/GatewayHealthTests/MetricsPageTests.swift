// SPDX-License-Identifier: Apache-2.0

import Findings
import Foundation
import GatewayAPI
import Journal
import Logging
import PrometheusText
import TestNodes
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// What a real node serves, and what is written about it.
@Suite(.scoped) struct MetricsPageTests {
    /// One of two real nodes, offered over HTTP, after some of all that it can do.
    private static func withNode(_ body: (ServedNode) async throws -> Void) async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let feed = try await Feed.keeping(in: journal, logger: quiet)
        var parts = GatewayParts(feed: feed)
        parts.hooks.journal = journal
        let station = try await Station.start(
            .forTest("node1"),
            GatewaySettings(version: "1.2.3"),
            parts
        )
        let (first, gateway, served) = (station.node, station.gateway, station.served)
        let second = try await Node.forTest("node2")
        var failure: (any Error)?
        do {
            try #require(await first.join([second.boundAddress]).contacted == 1)
            _ = try served.post(#"{"text":"x"}"#)
            _ = try served.post(#"{"text":"x","to":"node1"}"#)
            _ = try served.post(#"{"text":"x","reliable":false}"#)
            _ = try served.post(#"{"text":"x"}"#, to: "/broadcast")
            _ = try served.ask("GET /members", host: nil)
            try await body(served)
        } catch {
            failure = error
        }
        await gateway.shutdown(grace: .zero)
        await first.shutdown()
        await second.shutdown()
        await journal.close()
        if let failure { throw failure }
    }

    private static let quiet = Logger.silent

    private static let root = Repository.root

    private static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8)
    }

    @Test func `every family has a value, unless it waits for its first reason or for TLS`()
        async throws
    {
        let endings = [
            "refused_total", "ended_total", "_timestamp_seconds", "service_instances",
            "pingd_findings", "goaways_total", "_trouble", "_troubles_omitted", "_trouble_info",
            "events_published_total", "user_events_received_total",
        ]
        let ofUse =
            #/_(service|instance|site)_(requests|errors|response|flaps|missing|crash)|_job_queue_/#
        for family in try await Self.page().families.filter({ !$0.name.contains(ofUse) })
        where !endings.contains(where: family.name.hasSuffix) && !family.name.contains("_observer_")
        {
            #expect(!family.samples.isEmpty, "\(family.name) has no value")
        }
    }

    @Test func `a counter is not confused with the queue of the same name`() async throws {
        try await Self.withNode { served in
            let broadcasts = try served.ask("GET /self").decoded(SelfBody.self).counters[
                "user-broadcasts"
            ]
            try #require(broadcasts == 1)
            try eventually {
                try served.metrics().value("pingd_queue_depth", ["queue": "user-broadcasts"]) == 0
            }
            #expect(try served.metrics().value("pingd_broadcasts_total") == 1)
        }
    }

    @Test func `what the node says twice is the same`() async throws {
        try await Self.withNode { served in
            let page = try served.metrics()
            let me: SelfBody = try served.ask("GET /self").decoded()
            for (name, counter) in [
                ("memberlist_tcp_accept_total", "streams-accepted"),
                ("memberlist_tcp_connect_total", "push-pulls-dialled"),
                ("memberlist_msg_dead_total", "dead-accepted"),
            ] {
                #expect(page.value(name).map { UInt64($0) } == me.counters[counter], "\(name)")
            }
            let joined = ["carrier": "stream", "type": "push-pull"]
            for direction in ["sent", "received"] {
                let labels = joined.merging(["direction": direction]) { $1 }
                #expect(page.value("pingd_gossip_messages_total", labels) ?? 0 >= 1)
            }
            let alive = page.value("memberlist_node_instances", ["node_state": "alive"])
            #expect(alive == 2)
            for carrier in ["stream", "packet", "local"] {
                let labels = ["carrier": carrier, "outcome": "sent"]
                #expect(page.value("pingd_message_copies_total", labels) == 1)
            }
            let users = ["carrier": "packet", "type": "user", "direction": "sent"]
            #expect(page.value("pingd_gossip_messages_total", users) ?? 0 >= 1)
        }
    }

    @Test func `statistics of the process are its own`() async throws {
        let page = try await Self.page()
        let now = Date().timeIntervalSince1970
        let start = try #require(page.value("process_start_time_seconds"))
        #expect(start < now && start > now - 7 * 24 * 3_600)
        let (open, limit) = (page.value("process_open_fds"), page.value("process_max_fds"))
        #expect(open ?? 0 > 5 && open ?? 0 < limit ?? 0)
        let resident = try #require(page.value("process_resident_memory_bytes"))
        #expect(resident > 1_000_000)
        #expect(resident < page.value("process_virtual_memory_bytes") ?? 0)
        #expect(page.value("process_cpu_seconds_total") ?? 0 > 0)
    }

    @Test func `each released metric is still served, with its type`() async throws {
        let served = try await Self.page().families.map { "\($0.name) \($0.type)" }
        let released = try Self.text("Tests/Released/metrics.txt").components(separatedBy: "\n")
        #expect(released.count > 100 && Set(released).subtracting(served) == [""])
    }

    @Test func `names are those that Prometheus's habits ask for`() async throws {
        for family in try await Self.page().families {
            #expect(family.name.wholeMatch(of: #/[a-z][a-z0-9]*(_[a-z0-9]+)*/#) != nil)
            #expect(family.name.hasSuffix("_total") == (family.type == "counter"), "\(family.name)")
            #expect(family.help.hasSuffix("."), "\(family.name)")
            #expect(
                ["pingd_", "memberlist_", "process_"].contains { family.name.hasPrefix($0) },
                "\(family.name)"
            )
        }
    }

    // MARK: scripts/packaging

    @Test func `the dashboard is JSON, and shows metrics that there are`() async throws {
        let data = try Data(
            contentsOf: Self.root.appendingPathComponent("scripts/packaging/grafana-dashboard.json")
        )
        let dashboard = try #require(
            try JSONSerialization.jsonObject(with: data) as? [String: Any]
        )
        let panels = try #require(dashboard["panels"] as? [[String: Any]])
        let ids = panels.compactMap { $0["id"] as? Int }
        #expect(Set(ids).count == panels.count)
        var expressions: [String] = []
        for panel in panels where panel["type"] as? String != "row" {
            let targets = try #require(panel["targets"] as? [[String: Any]])
            expressions += targets.compactMap { $0["expr"] as? String }
        }
        #expect(expressions.count >= 30)
        let shown = Self.metrics(in: expressions)
        try await Self.expect(shown)
    }

    @Test func `alerts look at metrics that there are, and each says what to do`() async throws {
        let rules = try Self.text("scripts/packaging/pingd.rules.yml")
        let shown = Self.metrics(in: [
            rules.components(separatedBy: "\n").filter { !$0.hasPrefix("#") }.joined(
                separator: "\n"
            )
        ])
        try await Self.expect(shown)
        let alerts = rules.matches(of: #/ alert: Pingd(\w+)/#).map { String($0.1) }
        #expect(Set(alerts).count == alerts.count && Set(Self.releasedAlerts).isSubset(of: alerts))
        #expect(rules.components(separatedBy: "annotations:").count - 1 == alerts.count)
    }

    /// `AlertTests` has Prometheus itself show the same.
    @Test func `a finding that the general alerts leave out has one of its own`() throws {
        let rules = try Self.text("scripts/packaging/pingd.rules.yml")
        func codes(after comparison: Regex<Substring>) -> Set<String> {
            let lists = rules.ranges(of: comparison).map {
                rules[$0.upperBound...].prefix { $0 != "\"" }
            }
            return Set(lists.flatMap { $0.split(separator: "|") }.map(String.init))
        }
        let (named, leftOut) = (codes(after: #/code=~?"/#), codes(after: #/code![=~]"/#))
        #expect(named.subtracting(FindingCode.allCases.map(\.rawValue)) == [])
        #expect(!leftOut.isEmpty && leftOut.subtracting(named) == [])
        let last = rules.matches(of: #/ alert: (\w+)/#).suffix(2).map { String($0.1) }
        #expect(last == ["PingdFindsError", "PingdFindsWarning"])
    }

    /// People route by these names.
    private static let releasedAlerts = """
        Down NodeHung NotReady FindsError RedundancyLost Restarts ViewShrinking ViewsDiffer
        MembersDead NameConflict ObservedTrouble ObservedUnknown Unhealthy Paused PacketsLost
        ProbesFail Refutes KeyOrLabelDiffers Drops Quarantine MessagesFail MessagesWait
        InboxLosesMessages ReaderLosesMessages InboxFull ConsumerStuck MessagesPileUp JournalFails
        OutboxGrows QueueWithoutWorker QueueBehind QueueFills JobsFailing JobsDead JobsOnOneDisk
        HolderAway NoHolder QueuesNotCounted HTTPErrors HTTPConnectionsRefused ReloadFailed
        CertificateExpires CertificateFails ServiceDown ServiceCrashes RequestsFail InstanceFails
        InstanceFlaps AccessLogLosesLines DescriptorsRunOut MetricsMissing
        """.split(whereSeparator: \.isWhitespace).map(String.init)

    private static func page() async throws -> Exposition {
        var page: Exposition?
        try await withNode { page = try $0.metrics() }
        return try #require(page)
    }

    /// Names of our metrics in expressions, without what a histogram adds to them.
    private static func metrics(in expressions: [String]) -> Set<String> {
        var names: Set<String> = []
        for expression in expressions {
            for match in expression.matches(
                of: #/\b(?:pingd|memberlist|process)_[a-z_]+\b/#.wordBoundaryKind(.simple)
            ) {
                var name = String(match.0)
                for ending in ["_bucket", "_sum", "_count"] where name.hasSuffix(ending) {
                    name.removeLast(ending.count)
                }
                names.insert(name)
            }
        }
        return names
    }

    private static func expect(_ names: Set<String>) async throws {
        #expect(names.count >= 12)
        let served = Set(try await page().families.map(\.name))
        #expect(names.subtracting(served) == [])
    }
}
