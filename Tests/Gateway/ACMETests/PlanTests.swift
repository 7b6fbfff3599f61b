// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Foundation
import TestSupport
import Testing

@Suite(.scoped) struct PlanTests {
    private static let day: Int64 = 86_400
    private static let start: Int64 = 1_609_459_200

    private func certificate(days: Int64, from: Int64 = start, _ digit: String = "a")
        -> CertificateSummary
    {
        .init(
            fingerprint: String(repeating: digit, count: 64),
            from: from,
            until: from + days * Self.day,
            obtained: from
        )
    }

    private func window(_ start: String, _ end: String) -> RenewalWindow? {
        let text = #"{"suggestedWindow":{"start":"\#(start)T00:00:00Z","end":"\#(end)T00:00:00Z"}}"#
        return RenewalWindow(ACMEResponse(200, body: Array(text.utf8)))
    }

    /// The times at which three gateways order in a week, if each order goes as `outcome` says.
    ///
    /// After each order, its gateway starts again from what it has stored.
    private func week(_ outcome: (inout OrderHistory, Int64) -> Void) throws -> [Int64] {
        var entries = ["a": HostEntry("x.com"), "b": HostEntry("x.com"), "c": HostEntry("x.com")]
        var orders: [Int64] = []
        for now in stride(from: Self.start, to: Self.start + 7 * Self.day, by: 60) {
            for name in ["a", "b", "c"] {
                var own = try #require(entries[name])
                let plan = HostPlan(at: name, own: own, peers: entries.filter { $0.key != name })
                own.history = plan.history
                if plan.action(at: now) == .order(by: name) {
                    orders.append(now)
                    own.history.begin(testFailure: nil, at: now)
                    own.history.beginValidation(at: now)
                    outcome(&own.history, now)
                    own = try JSONDecoder().decode(HostEntry.self, from: JSONEncoder().encode(own))
                }
                entries[name] = own
            }
        }
        return orders
    }

    private func most(_ times: [Int64], within seconds: Int64) -> Int {
        times.map { first in times.count { (first..<first + seconds).contains($0) } }.max() ?? 0
    }

    @Test func `a week with a broken challenge has few orders, and goes on trying`() throws {
        let orders = try week { $0.fail(OrderFailure(.validation, ""), expiry: nil, at: $1) }
        #expect(most(orders, within: 3_600) == 4 && orders.count < 20)
        #expect(orders.last ?? 0 >= Self.start + 6 * Self.day)
    }

    @Test func `reloads and crashes stay below five validations an hour`() throws {
        let reloaded = try week {
            $0.fail(OrderFailure(.validation, ""), expiry: nil, at: $1)
            $0.hurry(at: $1)
        }
        #expect(most(reloaded, within: 3_600) == 4)
        #expect(most(try week { _, _ in }, within: 3_600) <= 4)
    }

    @Test(arguments: [false, true])
    func `lost or prematurely replaced certificates are at most five a week`(succeeds: Bool) throws
    {
        let orders = try week {
            $0.noteCertificate(at: $1)
            if succeeds { $0.succeed(isEarly: true, youth: 22 * Self.day, at: $1) }
        }
        #expect(orders.count == 5)
    }

    @Test func `a reload ends the pause after any number of failures without a validation`() {
        var history = OrderHistory()
        for now in Self.start..<Self.start + 9 {
            history.begin(testFailure: nil, at: now)
            history.fail(OrderFailure(.account, ""), expiry: nil, at: now)
            #expect(history.nextOrder() >= now + 60)
            history.hurry(at: now)
            #expect(history.nextOrder() == now)
        }
    }

    @Test func `nothing ends the pause that the CA has asked for`() throws {
        var failure = OrderFailure(.rateLimited, "")
        failure.retryAfter = 2 * Self.day
        let orders = try week {
            $0.fail(failure, expiry: nil, at: $1)
            $0.hurry(at: $1)
            $0.passTest(at: $1)
        }
        #expect(orders == [0, 2, 4, 6].map { Self.start + $0 * Self.day })
    }

    @Test func `a certificate of six days gets many attempts before it expires`() throws {
        let expiry = Self.start + 2 * Self.day
        var late = OrderHistory()
        for _ in 0..<2 {
            late.begin(testFailure: nil, at: expiry - 200)
            late.fail(OrderFailure(.validation, ""), expiry: expiry, at: expiry - 200)
        }
        #expect(late.nextOrder() == expiry - 140)
        let orders = try week { $0.fail(OrderFailure(.validation, ""), expiry: expiry, at: $1) }
        #expect(orders.count { (expiry - Self.day..<expiry).contains($0) } >= 12)
    }

    @Test func `an account orders no more than its CA refills`() {
        var (budget, orders) = (OrderBudget(), 0)
        for second in 0..<Int64(20_000) {
            while budget.nextOrder(at: Self.start + second) <= Self.start + second {
                budget.spend(at: Self.start + second)
                orders += 1
            }
            #expect(orders >= 250 && orders <= 300 + second / 36)
        }
    }

    @Test func `one gateway orders, the next after a failure, and none beside a claim`() {
        var entries = ["a": HostEntry("x.com"), "b": HostEntry("x.com"), "c": HostEntry("x.com")]
        func plans() -> [HostPlan] {
            entries.map { name, own in
                HostPlan(at: name, own: own, peers: entries.filter { $0.key != name })
            }
        }
        func actions() -> [HostPlan.Action] {
            plans().map { $0.action(at: Self.start) }
        }
        let first = actions()
        #expect(first == [first[0], first[0], first[0]])
        entries["a"]?.history.begin(testFailure: nil, at: Self.start)
        #expect(!actions().contains(first[0]) && actions()[0] == actions()[2])
        entries["b"]?.orderingSince = Self.start
        #expect(actions().allSatisfy { $0 == .awaitOrder(of: "b") })
        entries["a"]?.certificate = certificate(days: 90)
        #expect(actions().count { $0 == .fetch(from: "a") } == 2)
    }

    @Test func `a renewal is after two thirds, or in the window, and never too late`() {
        #expect(certificate(days: 6).renewal(within: nil) == Self.start + 4 * Self.day)
        let times = ["a", "b", "c"].map {
            certificate(days: 90, $0).renewal(within: window("2021-01-03", "2021-01-07"))
        }
        #expect(Set(times).count == 3)
        #expect(times.allSatisfy((Self.start + 2 * Self.day..<Self.start + 6 * Self.day).contains))
        let late = certificate(days: 90).renewal(within: window("2099-01-03", "2099-01-07"))
        #expect(late == Self.start + 75 * Self.day)
        #expect(window("2021-01-03", "2021-01-03") == nil && window("soon", "2021-01-03") == nil)
    }

    @Test func `the earliest renewal of all holders counts`() {
        var (own, peer) = (HostEntry("x.com"), HostEntry("x.com"))
        (own.certificate, own.renewal) = (certificate(days: 90), Self.start + Self.day)
        (peer.certificate, peer.renewal) = (own.certificate, Self.start)
        #expect(HostPlan(at: "a", own: own, peers: ["b": peer]).renewal == Self.start)
        peer.certificate = certificate(days: 90, from: Self.start - 1, "b")
        #expect(HostPlan(at: "a", own: own, peers: ["b": peer]).renewal == own.renewal)
    }

    @Test func `a request for the window is repeated six times, with growing pauses`() {
        var held = HeldCertificate(
            CertificateRecord(pem: "", authority: "", obtained: 0),
            fingerprint: "",
            validity: 0..<90 * Self.day,
            renewalIdentifier: "a",
            isTrusted: true
        )
        let pauses = (0..<7).map { _ in
            held.take(advice: .success(ACMEResponse(503, body: [])), at: 0)
            return held.record.nextAdvice
        }
        #expect(pauses == [60, 120, 240, 480, 960, 1_920, 21_600])
    }

    @Test func `the failures of an outage do not lengthen the pause after a failed validation`() {
        var history = OrderHistory()
        for cause in Array(repeating: .unavailable, count: 20) + [OrderFailure.Cause.validation] {
            history.begin(testFailure: nil, at: Self.start)
            history.fail(OrderFailure(cause, ""), expiry: nil, at: Self.start)
            #expect(history.nextOrder() <= Self.start + 900)
        }
        #expect(history.nextOrder() == Self.start + 60)
    }

    @Test func `a certificate is named as in the example of RFC 9773`() {
        let key: [UInt8] = [
            0x69, 0x88, 0x5B, 0x6B, 0x87, 0x46, 0x40, 0x41, 0xE1, 0xB3, 0x7B, 0x84, 0x7B, 0xA0,
            0xAE,
            0x2C, 0xDE, 0x01, 0xC8, 0xD4,
        ]
        let name = RenewalWindow.identifier(authorityKey: key, serial: [0, 0x87, 0x65, 0x43, 0x21])
        #expect(name == "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE")
    }

    @Test(
        arguments: [
            ("*.a.com", HostFailure.wildcard, true), ("10.0.0.1", .address, true),
            ("[::1]", .address, true),
            ("localhost", .privateName, false), ("shop.internal", .privateName, false),
            ("1.a.com", nil, false),
        ] as [(String, HostFailure?, Bool)]
    )
    func `some hosts get no order`(host: String, failure: HostFailure?, holdsAlways: Bool) {
        #expect(HostFailure(of: host, atPublicAuthority: true) == failure)
        #expect((HostFailure(of: host, atPublicAuthority: false) != nil) == holdsAlways)
    }

    @Test(arguments: 0..<10 as Range<UInt64>)
    func `reports agree after lost, late and repeated messages, and restarts`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var sides = [CertificateReports(run: 1), CertificateReports(run: 2)]
        var sent: [(to: Int, report: HostReport)] = []
        let hosts = (0..<8).map { "h\($0)" }
        for step in 0..<300 {
            let side = random.index(below: 2)
            switch random.index(below: 20) {
            case 0: sides[side] = CertificateReports(run: UInt64(step + 3))
            case 1: sides[side].forget("peer")
            case 2..<9:
                sides[side].change(hosts[random.index(below: 8)]) {
                    $0.isWanted = step % 4 > 0
                    $0.orderingSince = Int64(step)
                }
            case 9..<14: sent.append((1 - side, sides[side].report(for: "peer")))
            default:
                guard let (to, report) = sent.suffix(6).randomElement(using: &random) else {
                    continue
                }
                _ = sides[to].receive(report, from: "peer")
            }
        }
        for side in [0, 1, 0, 1] {
            _ = sides[1 - side].receive(
                sides[side].report(for: "peer"),
                from: "peer"
            )
        }
        for (side, host) in [0, 1].flatMap({ side in hosts.map { (side, $0) } }) {
            let own = sides[side].own[host].flatMap { $0.isWanted ? $0 : nil }
            #expect(sides[1 - side].entry(for: host, at: "peer") == own)
        }
    }

    @Test func `a report with times that would overflow is refused`() {
        var (sender, receiver) = (CertificateReports(run: 1), CertificateReports(run: 2))
        sender.change("a.com") {
            $0.certificate = .init(
                fingerprint: certificate(days: 1).fingerprint,
                from: .min,
                until: .max,
                obtained: 0
            )
        }
        let isTaken = receiver.receive(sender.report(for: "r"), from: "s")
        #expect(!isTaken && receiver.entry(for: "a.com", at: "s") == nil)
    }
}
