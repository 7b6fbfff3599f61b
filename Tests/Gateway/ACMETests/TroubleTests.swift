// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Foundation
import TestSupport
import Testing

/// What gateways make of one trouble at a time.
@Suite(.scoped) struct TroubleTests {
    private static let day: Int64 = 86_400

    private func names(_ prefix: String, _ count: Int) -> Set<String> {
        Set((0..<count).map { "\(prefix)\($0)" })
    }

    private func history(_ world: ModelGateways, _ host: String = "a") throws -> OrderHistory {
        try #require(world.live.first?.table?.hosts[host]?.history)
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `a CA of any manner issues one certificate, and says why a host gets none`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let world = ModelGateways(2, hosts: ["a", "dead"], .init(&random), seed: seed)
        world.broken = ["dead"]
        world.run(for: 1_200)
        #expect(world.gateways.allSatisfy { world.served("a", at: $0) != nil })
        #expect(world.ca.certificates.count == 1 && world.ca.excesses == [])
        if world.ca.manner.flakiness == 0 {
            #expect(try history(world, "dead").failure?.words == "connection: no route")
            #expect(try history(world, "dead").failure?.cause == .validation)
        }
    }

    @Test(arguments: ModelCA.Outage.all.indices)
    func `an outage of three hours costs no certificate, and ends within an hour`(index: Int) {
        let world = ModelGateways(3, hosts: ["a"])
        world.ca.outage = ModelCA.Outage.all[index]
        world.run(for: 10_800)
        #expect(world.served("a") == nil)
        world.ca.outage = nil
        world.run(for: 3_600)
        #expect(world.served("a") != nil && world.ca.certificates.count == 1)
    }

    @Test func `certificates that cannot be fetched for days lead to no long pause`() {
        let world = ModelGateways(1, hosts: ["a"])
        world.ca.outage = .missingCertificates
        world.run(for: 3 * Self.day)
        world.ca.outage = nil
        world.run(for: 1_000)
        #expect(world.served("a") != nil && world.ca.certificates.count == 2)
    }

    @Test(arguments: 1...9)
    func `a crash at any step costs no certificate`(fatal: Int) {
        var manner = ModelCA.Manner()
        manner.signingTime = 2
        let world = ModelGateways(1, hosts: ["a"], manner)
        var steps = 0
        world.crashes = { _, _ in
            steps += 1
            return steps == fatal
        }
        world.run(for: 60)
        #expect(world.live.isEmpty)
        world.start(world.gateways[0])
        world.run(for: 60)
        #expect(world.served("a") != nil && world.ca.certificates.count == 1)
    }

    @Test func `a trial leaves the trusted certificate in service, and the return orders nothing`()
        throws
    {
        let world = ModelGateways(2, hosts: ["a"])
        world.run(for: 60)
        let trusted = try #require(world.served("a")).fingerprint
        world.directory = "staging"
        world.hosts.insert("new")
        world.reloadAll()
        world.run(for: 60)
        for gateway in world.gateways {
            world.crash(gateway)
            world.start(gateway)
            #expect(world.served("a", at: gateway)?.fingerprint == trusted)
            #expect(gateway.table?.hosts["a"]?.current?.isTrusted == false)
        }
        #expect(world.served("new")?.isTrusted == false)
        world.directory = "ca"
        world.reloadAll()
        world.run(for: 60)
        #expect(world.ca.certificates.map(\.host) == ["a", "new"])
        #expect(world.served("new")?.isTrusted == true)
        #expect(world.ca.accounts.isDisjoint(with: world.authorities["staging"]?.accounts ?? []))
    }

    @Test func `each CA has its own budget, and only accepted orders use it`() {
        let world = ModelGateways(1, hosts: names("h", 255))
        world.directory = "staging"
        world.reloadAll()
        world.run(for: 150)
        #expect((250..<255).contains(world.ca.orders))
        world.directory = "ca"
        world.ca.outage = .refusing("new", retryAfter: nil)
        world.reloadAll()
        world.run(for: 100)
        world.ca.outage = nil
        world.reloadAll()
        world.run(for: 150)
        #expect((250..<255).contains(world.ca.orders))
        // A step of the clock refills nothing.
        let orders = world.ca.orders
        world.gateways[0].skew = 3_000
        world.change(world.gateways[0]) { _ in }
        world.run(for: 1)
        #expect(world.ca.orders <= orders + 1)
    }

    @Test func `broken hosts that fill the budget and all places delay no renewal`() throws {
        var manner = ModelCA.Manner()
        manner.validationTime = 25
        let world = ModelGateways(1, hosts: ["z"], manner)
        world.run(for: 60)
        let first = try #require(world.served("z"))
        world.run(for: first.renewal - world.now - 200)
        world.broken = names("dead", 300)
        world.hosts.formUnion(world.broken)
        world.reloadAll()
        let renewal = try #require(world.served("z")).renewal
        world.run(for: renewal - world.now + 30)
        #expect(world.ca.orders > 250 && world.served("z")?.fingerprint != first.fingerprint)
        #expect(world.ca.excesses == [])
    }

    @Test func `orders that only wait hold up no other`() {
        var manner = ModelCA.Manner()
        manner.signingTime = 500
        let world = ModelGateways(1, hosts: names("h", 40), manner)
        world.run(for: 20)
        #expect(world.ca.certificates.count == 40)
    }

    @Test func `an operator's request orders at once through any pause, with a new key`() throws {
        let world = ModelGateways(3, hosts: ["a"])
        world.run(for: 60)
        for gateway in world.gateways + [world.gateways[0]] {
            let count = world.ca.certificates.count
            world.change(gateway) { $0.requestRenewal(of: "a") }
            world.run(for: 0)
            world.change(gateway) { $0.requestRenewal(of: "a") }
            world.run(for: 10)
            #expect(world.ca.certificates.count == count + 1)
            #expect(
                world.gateways.allSatisfy { world.served("a", at: $0)?.record.pem == "\(count)" }
            )
        }
        #expect(Set(world.ca.certificates.map(\.key)).count == 5)
        #expect(try history(world).certificates(inWeekBefore: world.now) == 5)
    }

    @Test func `a request outlives the gateway that has taken it`() {
        let world = ModelGateways(2, hosts: ["a"])
        world.run(for: 60)
        world.ca.outage = .unreachable
        world.change(world.gateways[0]) { $0.requestRenewal(of: "a") }
        world.run(for: 5)
        world.crash(world.gateways[0])
        world.ca.outage = nil
        world.run(for: 400)
        #expect(world.served("a")?.record.pem == "1")
    }

    @Test(arguments: [400, 401, 403, 500])
    func `an account that is gone is replaced without a failed order`(status: Int) throws {
        var manner = ModelCA.Manner()
        manner.goneStatus = status
        let world = ModelGateways(1, hosts: ["a"], manner)
        world.run(for: 60)
        let former = world.ca.accounts
        world.ca.closeAccounts()
        world.change(world.gateways[0]) { $0.requestRenewal(of: "a") }
        world.run(for: 10)
        #expect(world.served("a")?.record.pem == "1")
        #expect(world.ca.accounts.count == 1 && world.ca.accounts != former)
    }

    @Test(arguments: [-400, 400] as [Int64])
    func `a wrong clock costs no certificate, and leaves no long pause`(days: Int64) throws {
        let world = ModelGateways(1, hosts: ["a"])
        world.run(for: 60)
        let gateway = world.gateways[0]
        world.hosts.insert("new")
        gateway.skew = days * Self.day
        world.reloadAll()
        world.run(for: 3 * Self.day)
        #expect(try history(world, "new").failure?.remedy == .clock)
        world.crash(gateway)
        gateway.skew = 0
        world.start(gateway)
        #expect(world.served("a")?.record.pem == "0")
        world.run(for: 1_000)
        #expect(world.served("new") != nil && world.ca.certificates.count { $0.host == "new" } == 1)
    }

    @Test func `a first certificate that is due at once is renewed, and its successor is held`() {
        let world = ModelGateways(1, hosts: [])
        let gateway = world.gateways[0]
        gateway.skew = 65 * Self.day
        world.hosts.insert("a")
        world.reloadAll()
        world.run(for: 600)
        #expect(world.ca.certificates.count == 2)
        world.crash(gateway)
        world.start(gateway)
        world.run(for: 2 * Self.day)
        #expect(world.ca.certificates.count == 2)
    }

    @Test func `a CA that revokes each certificate gets no more orders than it allows`() {
        let world = ModelGateways(2, hosts: ["a"])
        world.run(for: 14 * Self.day) {
            for index in world.ca.certificates.indices {
                world.ca.certificates[index].isRevoked = true
            }
        }
        #expect(world.ca.excesses == [] && world.ca.certificates.count > 5)
    }

    @Test func `a gateway that does not use its turn is passed over`() throws {
        var tables = ["a", "b"].map {
            CertificateTable(name: $0, run: 1, at: Moment(wall: ModelGateways.start, steady: 100))
        }
        for index in 0..<2 {
            _ = tables[index].adopt(authority: "ca", ordered: ["x"], covered: [])
            tables[index].restore("x", from: nil, [])
        }
        let idle = try #require(
            (0..<2).first { index in
                HostPlan(at: "a", own: HostEntry("x"), peers: ["b": HostEntry("x")]).action(at: 0)
                    == .order(by: tables[index].name)
            }
        )
        var table = tables[1 - idle]
        table.sharing = [tables[idle].name]
        _ = table.reports.receive(
            tables[idle].reports.report(for: table.name),
            from: tables[idle].name
        )
        let round = Round(&table, mayOrder: true)
        #expect(round.orders.isEmpty && round.pause == 120)
        table.advance(to: Moment(wall: ModelGateways.start + 120, steady: 220))
        #expect(Round(&table, mayOrder: true).orders.count == 1)
    }

    @Test func `a file of the release before keeps its certificate, and loses its guesses`() throws
    {
        let world = ModelGateways(1, hosts: ["a"])
        world.run(for: 60)
        let (gateway, now) = (world.gateways[0], world.now)
        world.crash(gateway)
        let account = Data(
            #"{"key":"\#(world.ca.certificates[0].account)","budget":{"refilled":0}}"#.utf8
        )
        let file = Data(
            """
            {"authority":"ca","certificate":{"pem":"0","authority":"ca","nextAdvice":0,
            "obtained":\(now + 900 * Self.day)},
            "history":{"stamp":\(now),"failures":0,"starts":[],"pausedUntil":0,
            "refusedUntil":0,"wasted":[\(now),\(now),\(now)]}}
            """.utf8
        )
        gateway.accountsFile = try JSONDecoder().decode(StoredAccounts.self, from: account)
        gateway.files["a"] = try JSONDecoder().decode(StoredHost.self, from: file)
        world.start(gateway)
        world.run(for: Self.day)
        #expect(
            try world.ca.orders == 1 && world.served("a") != nil && history(world).nextOrder() == 0
        )
        world.run(for: 65 * Self.day)
        #expect(world.ca.certificates.count == 2 && world.ca.accounts.count == 1)
    }

    @Test func `a certificate that is dated before its predecessor replaces it everywhere`() {
        let world = ModelGateways(2, hosts: ["a"])
        world.run(for: 60)
        world.ca.manner.backdating = 7_200
        world.change(world.gateways[0]) { $0.requestRenewal(of: "a") }
        world.run(for: 600)
        world.crash(world.gateways[0])
        world.start(world.gateways[0])
        world.run(for: 600)
        #expect(world.gateways.map { world.served("a", at: $0)?.record.pem } == ["1", "1"])
        #expect(world.ca.certificates.count == 2)
    }

    @Test func `a certificate of a CA whose clock is ahead is served once it has begun`() {
        let world = ModelGateways(2, hosts: ["a"])
        world.run(for: 60)
        world.ca.manner.backdating = -1_800
        world.change(world.gateways[0]) { $0.requestRenewal(of: "a") }
        for pem in ["0", "1"] {
            world.run(for: 1_000)
            #expect(world.gateways.map { world.served("a", at: $0)?.record.pem } == [pem, pem])
        }
    }

    @Test(arguments: [false, true])
    func `a request at one gateway ends the older order of another`(isRequestedToo: Bool) {
        let world = ModelGateways(2, hosts: ["a"])
        world.ca.manner.signingTime = 300
        if isRequestedToo { world.change(world.gateways[0]) { $0.requestRenewal(of: "a") } }
        world.run(for: 100)
        world.ca.manner.signingTime = 0
        for gateway in world.gateways where gateway.table?.hosts["a"]?.order == nil {
            world.change(gateway) { $0.requestRenewal(of: "a") }
        }
        for seconds in [10, 1_000] as [Int64] {
            world.run(for: seconds)
            #expect(world.gateways.map { world.served("a", at: $0)?.record.pem } == ["1", "1"])
        }
    }

    @Test func `a renewal that ends with the same issuer is a failure, until the CA has a new one`()
        throws
    {
        let world = ModelGateways(1, hosts: ["a"])
        world.ca.manner.hasAdvice = false
        world.ca.manner.issuerEnd = world.now + 30 * Self.day
        world.run(for: 21 * Self.day)
        #expect(
            try history(world).failure?.remedy == .person && world.served("a")?.record.pem == "0"
        )
        world.ca.manner.issuerEnd = .max
        world.run(for: 4 * Self.day)
        #expect(world.served("a")?.summary.until ?? 0 > world.now + 80 * Self.day)
        #expect(world.ca.excesses == [])
    }
}
