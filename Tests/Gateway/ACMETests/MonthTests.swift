// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Foundation
import TestSupport
import Testing

/// Gateways that live for months with a drawn CA and drawn troubles.
@Suite(.scoped) struct MonthTests {
    /// `PINGD_CERTIFICATE_SEEDS` asks for more.
    private static let seeds: UInt64 =
        ProcessInfo.processInfo.environment["PINGD_CERTIFICATE_SEEDS"].flatMap { UInt64($0) }
        ?? (TestRun.isFull ? 3 : 1)

    @Test(.longerWhenAsked, arguments: 0..<seeds)
    func `no limit is exceeded, and an hour after any trouble each healthy host is served`(
        seed: UInt64
    ) {
        let months = Months(seed: seed)
        months.live(days: Self.seeds > 1 ? 70 : 20)
        #expect(months.world.ca.excesses == [])
        #expect(months.complaint == nil)
        #expect(months.checks > 1_000 && months.world.ca.certificates.count > 4)
    }
}

private final class Months {
    private static let hour: Int64 = 3_600

    let world: ModelGateways
    private(set) var complaint: String?
    private(set) var checks: Int = 0
    private var random: SplitMix64
    /// Since when the CA works, and a gateway with the right time runs.
    private var calmSince: Int64 = ModelGateways.start
    private var healthySince: [String: Int64] = [:]
    /// When each gateway was last down or had a wrong clock.
    private var sickUntil: [String: Int64] = [:]
    private var nextCheck: Int64 = 0
    /// What ends the present troubles, and when.
    private var endings: [(time: Int64, end: () -> Void)] = []

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        let hosts = Set((1...4).map { "h\($0)" })
        let count = 1 + random.index(below: 3)
        world = ModelGateways(count, hosts: hosts, .init(&random), seed: seed)
        world.broken = ["h1"]
        world.crashes = { [unowned self] gateway, _ in
            guard random.index(below: 300) == 0 else { return false }
            after(draw(1, 10, 600)) { [unowned self] in world.start(gateway) }
            return true
        }
    }

    func live(days: Int64) {
        let end = world.now + days * 24 * Self.hour
        var nextTrouble = world.now
        while world.now < end, complaint == nil {
            if nextTrouble <= world.now {
                beginTrouble()
                nextTrouble =
                    world.now + draw(5, 600, 5 * Self.hour, 20 * Self.hour, 50 * Self.hour)
            }
            // A crash adds its ending while the gateways run.
            let next = min(
                endings.map(\.time).min() ?? .max,
                nextTrouble,
                world.now + Self.hour / 2
            )
            world.run(for: max(1, next - world.now), check: check)
            noteTroubles()
            let due = endings.filter { $0.time <= world.now }
            endings.removeAll { $0.time <= world.now }
            for ending in due { ending.end() }
        }
    }

    private func draw<Value>(_ values: Value...) -> Value {
        values[random.index(below: values.count)]
    }

    private func after(_ seconds: Int64, _ end: @escaping () -> Void) {
        endings.append((world.now + seconds, end))
    }

    private func beginTrouble() {
        let world = world
        let gateway = world.gateways[random.index(below: world.gateways.count)]
        let host = world.hosts.sorted()[random.index(below: world.hosts.count)]
        switch random.index(below: 12) {
        case 0..<3 where world.ca.outage == nil:
            world.ca.outage = ModelCA.Outage.all.randomElement(using: &random)
            after(draw(30, 4_500, 9 * Self.hour, 60 * Self.hour)) { world.ca.outage = nil }
            addHost()
        case 3 where gateway.skew == 0:
            gateway.skew = draw(-400, -3, 2, 40, 100) * draw(Self.hour, 24 * Self.hour)
            world.change(gateway) { _ in }
            after(draw(20, 1_200, 6 * Self.hour)) {
                gateway.skew = 0
                world.change(gateway) { _ in }
            }
        case 4, 5: world.reloadAll()
        case 6 where gateway.table != nil:
            world.crash(gateway)
            after(draw(1, 300, 5 * Self.hour)) { world.start(gateway) }
        case 7 where !world.broken.contains(host):
            world.broken.insert(host)
            after(draw(600, 30 * Self.hour, 200 * Self.hour)) { [unowned self] in
                world.broken.remove(host)
                // A real driver has a round every few seconds, and so repeats the test.
                after(31) { for one in world.live { world.change(one) { _ in } } }
            }
        // During an outage, this would lose certificates for good, which rightly leads to a pause.
        case 8 where world.ca.outage == nil: world.ca.closeAccounts()
        case 9:
            let newest = world.ca.certificates.lastIndex { $0.host == host }
            if let newest { world.ca.certificates[newest].isRevoked = true }
        default: addHost()
        }
    }

    /// Publishes a new host in the place of the oldest added one.
    private func addHost() {
        if world.hosts.count >= 6, let old = world.hosts.filter({ $0.hasPrefix("n") }).min() {
            world.hosts.remove(old)
        }
        world.hosts.insert("n\(world.now)")
        healthySince["n\(world.now)"] = world.now
        world.reloadAll()
    }

    private func noteTroubles() {
        let sick = world.gateways.filter { $0.table == nil || $0.skew != 0 }
        for gateway in sick { sickUntil[gateway.name] = world.now }
        if world.ca.outage != nil || sick.count == world.gateways.count { calmSince = world.now }
        for host in world.broken { healthySince[host] = world.now }
    }

    private func check() {
        let now = world.now
        noteTroubles()
        guard now >= max(nextCheck, calmSince + Self.hour) else { return }
        nextCheck = now + 300
        for gateway in world.live where now - (sickUntil[gateway.name] ?? 0) > 60 {
            for host in world.hosts where now - (healthySince[host] ?? 0) > Self.hour {
                checks += 1
                guard world.served(host, at: gateway)?.summary.isValid(at: now) != true else {
                    continue
                }
                let state = gateway.table?.hosts[host]
                complaint = "\(gateway.name) does not serve \(host) at \(now): \(state as Any)"
            }
        }
    }
}
