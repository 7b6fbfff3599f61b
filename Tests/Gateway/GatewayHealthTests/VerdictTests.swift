// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import Journal
import Reactor
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayTestSupport
@testable import Memberlist

/// Draws what happens to five hosts over weeks, and holds each node's verdict against the truth.
@Suite(.scoped) struct VerdictTests {
    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 2, full: 40))
    func `at rest all nodes give the same verdict, and it is true`(seed: UInt64) async throws {
        let cluster = try await VerdictCluster(seed: seed)
        for _ in 0..<40 {
            try await cluster.step()
            let verdicts = try cluster.rest()
            let truth: Verdict = cluster.isWell ? .well : .wrong
            let words = verdicts.map { $0.unchecked + $0.findings.map(\.summary) }
            try #require(
                verdicts.allSatisfy { $0.verdict == truth },
                "\(cluster.story) should be \(truth): \(words)"
            )
        }
    }
}

private final class VerdictCluster {
    /// What has really happened to a host, without any code of the node.
    private struct Truth {
        enum Shop { case none, running, stopped, crashed }

        var shop = Shop.none
        /// When a host went down that is expected back.
        var absence: (since: Int64, isDeath: Bool)?
        /// Whether the host was retired, and has been the last one of something ever since.
        var isUnreplaced = false
    }

    private static let hour: Int64 = 3_600_000
    private static let siteChoices = [[], ["a.test"], ["a.test", "b.test"]]

    private(set) var story: [String] = []
    private let clock = HandClock()
    private var chance: SplitMix64
    private var hosts: [VerdictHost] = []
    private var truths: [String: Truth] = [:]

    private var running: [VerdictHost] { hosts.filter(\.isUp) }

    init(seed: UInt64) async throws {
        chance = SplitMix64(seed: seed)
        // A loss has the real time of day.
        clock.setWall(by: UnixTime.now.seconds * 1_000 + Self.hour - clock.reading.wall)
        for number in 1...5 {
            let sites = number % 2 == 1 ? ["a.test"] : []
            hosts.append(try VerdictHost("h\(number)", sites: sites, hasDisk: number < 5, clock))
            truths["h\(number)"] = Truth()
        }
        for host in hosts { try await start(host) }
        for host in hosts.prefix(3) { try startShop(at: host) }
        _ = try rest()
    }

    // MARK: The truth

    private var shops: Int { running.count { truths[$0.name]?.shop == .running } }

    private func isMissed(_ host: VerdictHost) -> Bool {
        truths[host.name]?.shop != Truth.Shop.none && shops < 2
            || host.sites.contains { site in running.count { $0.sites.contains(site) } < 2 }
    }

    private func isLast(_ host: VerdictHost) -> Bool {
        truths[host.name]?.shop != Truth.Shop.none && shops == 0
            || host.sites.contains { site in !running.contains { $0.sites.contains(site) } }
    }

    var isWell: Bool {
        hosts.allSatisfy { host in
            let truth = truths[host.name] ?? Truth()
            if let absence = truth.absence { return !absence.isDeath && !isMissed(host) }
            if truth.isUnreplaced { return false }
            return !host.isUp || truth.shop != .crashed && (truth.shop != .stopped || shops > 1)
        }
    }

    // MARK: What happens

    /// Repairs are drawn more often than faults, so that the cluster is often well.
    func step() async throws {
        let host = hosts[chance.index(below: hosts.count)]
        let shop = truths[host.name]?.shop
        switch (chance.index(below: 10), host.isUp) {
        case (0, _), (1, false):
            let hours = [25, 50, 100][chance.index(below: 3)] as Int64
            story.append("\(hours) h pass")
            clock.pass(hours * Self.hour)
        case (2...4, false): forget(host)
        case (_, false): try await start(host)
        case (1...4, true) where running.count > 1:
            let ending = ["stop", "stop", "leave", nil][chance.index(below: 4)]
            await end(host, as: ending)
            if chance.index(below: 3) == 0 { try await start(host) }
        case (5, true):
            host.sites = Self.siteChoices[chance.index(below: 3)]
            update(host, "serves \(host.sites)")
        case _ where host.journal == nil: break
        case (6...7, true) where shop == .running:
            let hasCrashed = chance.index(below: 2) == 0
            host.endShop(hasCrashed: hasCrashed)
            truths[host.name]?.shop = hasCrashed ? .crashed : .stopped
            update(host, hasCrashed ? "shop crashes" : "shop stops")
        case _ where shop == .running: break
        case (6...7, true):
            try host.startShop(succeeds: false)
            update(host, "shop fails to start")
        case (8, true) where shop != Truth.Shop.none:
            try host.retireShop()
            truths[host.name]?.shop = .none
            update(host, "retires the shop")
        default: try startShop(at: host)
        }
    }

    private func startShop(at host: VerdictHost) throws {
        try host.startShop(succeeds: true)
        truths[host.name]?.shop = .running
        update(host, "shop starts")
    }

    private func update(_ host: VerdictHost, _ words: String) {
        story.append("\(host.name) \(words)")
        host.announce()
        gossip(.updated(host.member), of: host)
    }

    private func start(_ host: VerdictHost) async throws {
        story.append("\(host.name) starts")
        clock.pass(1_000)
        try await host.boot()
        for other in running { host.history.hear(.changed(.joined(other.member), isSelf: false)) }
        host.announce()
        gossip(.joined(host.member), of: host)
        _ = host.history.declareUnheardMembersDead()
        try host.inquire(among: hosts, afterJoin: true)
        truths[host.name]?.absence = nil
        truths[host.name]?.isUnreplaced = false
    }

    /// Without an ending, the node crashes.
    private func end(_ host: VerdictHost, as ending: String?) async {
        story.append("\(host.name) \(ending ?? "crash")")
        host.announce(ending == nil ? .dead : .left, ending: ending)
        gossip(ending == nil ? .died(host.member) : .left(host.member), of: host)
        await host.save()
        truths[host.name]?.isUnreplaced = ending == "leave"
        if ending != "leave" { truths[host.name]?.absence = (clock.reading.wall, ending == nil) }
    }

    private func forget(_ host: VerdictHost) {
        story.append("forget \(host.name)")
        for node in running {
            _ = node.history.remove(host.name, from: node.roster(among: hosts).snapshot)
        }
        truths[host.name]?.absence = nil
        truths[host.name]?.isUnreplaced = false
    }

    private func gossip(_ event: MemberEvent, of host: VerdictHost) {
        for node in running where node !== host {
            node.history.hear(.changed(event, isSelf: false))
        }
    }

    /// Lets all grace periods end, and returns what `status` says at each node that runs.
    func rest() throws -> [Assessment] {
        clock.pass(180_000)
        for host in hosts where !isLast(host) { truths[host.name]?.isUnreplaced = false }
        for host in hosts {
            guard let (since, isDeath) = truths[host.name]?.absence, !isMissed(host),
                clock.reading.wall - since >= (isDeath ? 72 : 24) * Self.hour
            else { continue }
            truths[host.name]?.absence = nil
        }
        for host in running where Assessment(host.check(among: hosts)).isMissingMember {
            try host.inquire(among: hosts, afterJoin: false)
        }
        let all = running.map { (name: $0.name, facts: $0.check(among: hosts)) }
        let alive = Set(all.map(\.name))
        let told = all.flatMap { name, facts in
            SharedFindings(
                Assessment(facts).findings,
                of: .init(name: name),
                isAlive: alive.contains,
                at: facts.time
            )
            .attributed(to: name, at: facts.time)
        }
        return all.map { name, facts in
            var facts = facts
            facts.shared = told.filter { $0.reportedBy != [name] }
            return Assessment(facts)
        }
    }
}
