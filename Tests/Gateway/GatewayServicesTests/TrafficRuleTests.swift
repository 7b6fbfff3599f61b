// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayTraffic

/// When requests count as failing and instances as flapping, on a virtual clock.
@Suite(.scoped) struct TrafficRuleTests {
    private let good = RequestResult(status: 200, nanoseconds: 9_000_000)
    private let bad = RequestResult(
        status: 500,
        failure: RequestFailure("status 500"),
        nanoseconds: 900_000_000
    )
    private let api: ServiceName

    init() throws { api = try #require(ServiceName("api")) }

    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    @Test(arguments: [(2_000, 0), (100, 1), (1, 1)])
    func `only frequent errors are trouble, which begins once`(every: Int, onsets: Int) {
        var tally = RequestTally()
        let found = (0..<12_000).count { tally.add($0 % every == 0 ? bad : good, at: at($0 / 500)) }
        #expect(found == onsets)
    }

    @Test(arguments: [3, 50], 1...3 as ClosedRange<UInt64>)
    func `an ejected instance fails without a gap, until its repair`(rate: Int, seed: UInt64) throws
    {
        let candidates = Candidates(["a", "b", "c"].map { .init(InstanceKey($0)) })
        var (balancer, table) = (Balancer(seed: seed), TrafficTable())
        for step in 0..<240 * rate {
            let (now, second) = (Instant.origin + .seconds(step) / rate, step / rate)
            let chosen = balancer.begin(among: candidates, at: now)
            let key = try #require(chosen)
            let fails = key.member == "a" && (30..<180).contains(second)
            balancer.responded(key, status: fails ? 500 : 200, after: .milliseconds(1), at: now)
            balancer.end(at: key)
            _ = table.add(fails ? bad : good, to: TrafficKey(api, key), at: now)
            let isFailing = table.tallies.values.contains { $0.failingTime(at: now) != nil }
            if (36..<180).contains(second) { try #require(isFailing, "at \(second) s") }
            if second >= 215 { try #require(!isFailing, "at \(second) s") }
        }
    }

    @Test(arguments: [0, 1, 40], [50, 600])
    func `rare orders that all fail are trouble in between, until one succeeds`(
        pages: Int,
        gap: Int
    ) {
        var (tally, order) = (RequestTally(), bad)
        order.visit.isChange = true
        for second in 0...4 * gap {
            for _ in 0..<pages { _ = tally.add(good, at: at(second)) }
            if second % gap == 0 { _ = tally.add(order, at: at(second)) }
            if (tally.failingTime(at: at(second)) != nil) != (second >= gap) {
                Issue.record("at \(second) s")
                return
            }
        }
        #expect(tally.failingTime(at: at(6 * gap)) == nil)
        order = good
        order.visit.isChange = true
        _ = tally.add(order, at: at(5 * gap))
        #expect(tally.failingTime(at: at(5 * gap)) == nil)
    }

    @Test func `the statistics are those of the last minute`() {
        var tally = RequestTally()
        for step in 0..<1_200 { _ = tally.add(step < 50 ? bad : good, at: at(step / 10)) }
        let minute = tally.lastMinute(at: at(120))
        #expect(minute.perSecond == 10 && minute.failures == 0)
        #expect(minute.times.percentile(99) == 10 && tally.total.times.percentile(99) == 1_000)
        #expect(tally.lastMinute(at: at(180)) == RequestStatistics())
    }

    @Test func `instances that come and go take bounded room, and leave some for services`() {
        var table = TrafficTable()
        let keys = (0..<3_000).map { TrafficKey(api, InstanceKey("a", InstanceID("v\($0)"))) }
        for key in keys + [TrafficKey(api)] { _ = table.add(good, to: key, at: at(0)) }
        #expect(table.uncounted == 1_000 && table.tallies[TrafficKey(api)] != nil)
        #expect(!TrafficReport(table, at: at(1)).isComplete)
        table.prune(keeping: [keys[0]], at: at(121))
        #expect(Array(table.tallies.keys) == [keys[0]])
    }

    @Test(
        arguments: [
            ([.failing(.refused)], true), ([.failing(.busy), .failing(.timeout)], true),
            ([.draining, .failing(.refused)], false), ([.starting, .failing(.refused)], false),
            ([.failing(.refused), nil], false), ([.failing(.busy)], false),
        ] as [([ServiceState?], Bool)]
    )
    func `a deploy or a drain is no flap`(round: [ServiceState?], flaps: Bool) {
        var table = FlapTable()
        let states = (0..<3).flatMap { _ in [.healthy] + round }
        for (former, state) in zip(states, states.dropFirst()) {
            _ = table.change(TrafficKey(api), from: former, to: state, at: at(0))
        }
        #expect(table.entries.values.contains { $0.isFlapping } == flaps)
        table.prune(at: at(600))
        #expect(table.entries.isEmpty)
    }

    @Test(arguments: [(1, "warning"), (31, "note")])
    func `a flap that two members see is one finding`(calm: Int, severity: String) {
        var (asker, host) = (NodeFacts(name: "a"), NodeFacts(name: "b"))
        host.traffic.flaps = [("api", "b", "b/blue", 3, .seconds(calm))]
        asker.traffic = host.traffic
        for reported in [[], host.findings] {
            var facts = ClusterFacts(from: .inside)
            (facts.node, facts.reported) = (.known(asker), reported)
            #expect(Assessment(facts).findings.map(\.severity) == [severity])
        }
    }

    @Test func `a finding has each reason once, within the evidence that members pass on`() throws {
        var host = NodeFacts(name: "a")
        host.traffic.failures["api"] = (0..<20).map { number in
            var found = TrafficFacts.Failures(2, of: 9, codes: ["timeout"], since: 0)
            found.reasons = ["Same.", "Number \(number)."]
            return found
        }
        let evidence: [String] = try #require(host.findings.first).evidence
        #expect(evidence.count == 7 && evidence.suffix(3) == ["Same.", "Number 0.", "Number 1."])
        #expect(FailureReason(String(repeating: "é", count: 999)).sentence.utf8.count < 450)
    }

    @Test func `errors that are over are told in the past tense, with advice for the present`()
        throws
    {
        func finding(_ code: String, _ change: (inout TrafficFacts.Failures) -> Void) throws
            -> String
        {
            var (host, found) = (
                NodeFacts(name: "a"), TrafficFacts.Failures(20, of: 20, codes: [code], since: 0)
            )
            change(&found)
            host.traffic.failures["api"] = [found]
            let finding = try #require(host.findings.first)
            return "\(finding.severity): \(finding.summary) \(finding.advice)"
        }
        #expect(try finding("no-healthy-instance") { _ in }.contains("api fail. Start, repair"))
        let over = try finding("no-healthy-instance") {
            ($0.isServiceUp, $0.calm) = (true, .seconds(3))
        }
        #expect(over.hasPrefix("note") && over.contains("failed until 3 s ago. Nothing is left"))
        #expect(try finding("500") { $0.calm = .seconds(9) }.hasPrefix("error"))
        #expect(
            try finding("500") { ($0.successes, $0.calm) = (1, .seconds(1)) }.contains("api fail.")
        )
        #expect(
            try finding("500") { ($0.successes, $0.calm) = (1, .seconds(9)) }.contains("until 9 s")
        )
    }

    @Test func `a failure at the node's own instance names the site, and each fact once`() throws {
        var host = NodeFacts(name: "web1")
        let sum = TrafficFacts.Failures(20, of: 20, codes: ["status 500"], since: 0)
        var own = sum
        own.instance = "web1"
        (host.traffic.failures["api"], host.traffic.failingSites["api"]) = ([sum, own], ["a.test"])
        let finding = try #require(host.findings.first)
        #expect(finding.summary == "Requests for a.test to the service api fail at web1.")
        #expect(finding.evidence.count == 1)
    }

    @Test(arguments: [(404, 9, true), (404, 1, false), (301, 9, false), (200, 9, false)])
    func `an instance gets a note if nothing succeeds for several addresses`(
        status: Int,
        addresses: Int,
        isNoted: Bool
    ) throws {
        var sum = TrafficSum()
        for gateway in ["a", "b"] {
            var (table, result) = (TrafficTable(), RequestResult(status: status))
            for step in 0..<10 {
                result.visit.visitor = UInt64(1 + step % addresses)
                _ = table.add(result, to: TrafficKey(api, InstanceKey("c")), at: at(0))
            }
            sum.add(try TrafficReport(json: TrafficReport(table, at: at(1)).json), of: gateway)
        }
        #expect(sum.unsuccessful.isEmpty != isNoted)
    }

    @Test func `the responses with 4xx of several gateways are added up`() throws {
        var table = TrafficTable()
        for status in [200, 302, 400, 404] {
            _ = table.add(RequestResult(status: status), to: TrafficKey(api), at: at(0))
        }
        var sum = TrafficSum()
        for name in ["a", "b"] {
            sum.add(try TrafficReport(json: TrafficReport(table, at: at(1)).json), of: name)
        }
        #expect(sum.body.services.map(\.refused) == [4])
    }

    @Test func `a report is read as written, and a damaged one cannot overflow a sum`() throws {
        var table = TrafficTable()
        _ = table.add(good, to: TrafficKey(api), at: at(0))
        _ = table.add(bad, to: TrafficKey(api, InstanceKey("\"é", InstanceID("b"))), at: at(0))
        let report = TrafficReport(table, at: at(2))
        #expect(try TrafficReport(json: report.json) == report)
        #expect(throws: DecodingError.self) { try TrafficReport(json: Array("{}".utf8)) }
        var (random, sum) = (SplitMix64(seed: 1), RequestStatistics())
        let pieces = [
            "\(UInt64.max)", "-1", "1e99", "\"", "", String(repeating: "1,", count: 99) + "1",
        ]
        for round in 0..<1_000 {
            var bytes = report.json
            let index = Int(random.next() % UInt64(bytes.count))
            bytes.replaceSubrange(index...index, with: pieces[round % pieces.count].utf8)
            for (_, row) in (try? TrafficReport(json: bytes))?.statistics ?? [:] {
                sum.include(row)
            }
        }
        #expect(sum.failures <= sum.requests && sum.times.percentile(99) != nil)
    }
}

extension TrafficTable {
    fileprivate mutating func add(_ result: RequestResult, to key: TrafficKey, at now: Instant)
        -> Bool
    {
        var bookmark: Bookmark?
        return add(result, to: key, &bookmark, at: now)
    }
}
