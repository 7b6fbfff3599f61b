// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import MemberTraits
import TestSupport
import Testing

/// The table of promises, from which the verdict follows.
@Suite(.scoped) struct PromiseTests {
    private func member(
        _ name: String,
        _ state: MemberFacts.State = .alive,
        _ tags: [String: String] = [:]
    ) -> MemberFacts {
        var member = MemberFacts(name, at: "\(name):7946", state, since: 0)
        member.tags = MemberTags(tags)
        return member
    }

    private func facts(
        _ members: [MemberFacts],
        after seconds: Int64 = 0,
        from viewpoint: FindingCode.Viewpoint = .inside
    ) -> ClusterFacts {
        var facts = ClusterFacts(from: viewpoint)
        facts.members = .known(MemberIndex(members))
        facts.time = seconds * 1_000
        return facts
    }

    private func shop(_ healths: [String: ServiceFacts.Health]) -> Collected<[ServiceFacts]> {
        .known([ServiceFacts("shop", healths.map { .init(at: $0, $1, since: 0, evidence: "") })])
    }

    private func site(_ reports: [String: GatewayFacts.Report], stopped: [String] = [])
        -> GatewayFacts
    {
        var (facts, site) = (GatewayFacts(), GatewayFacts.Site())
        site.gateways = (reports.keys + stopped).sorted()
        site.services = ["shop"]
        (facts.sites, facts.reports, facts.isClusterWide) = (["a.test": site], reports, true)
        return facts
    }

    /// The rows that are not kept.
    private func open(_ facts: ClusterFacts) -> [String] {
        Assessment(facts).promises.filter { $0.kind != .kept }
            .map { "\($0.state) \($0.subject) \($0.name ?? "-")" }
    }

    @Test func `an empty table proves nothing`() {
        #expect(Verdict([PromiseBody]()) == .unknown)
    }

    @Test(arguments: FindingCode.allCases)
    func `every warning breaks a promise, and no note does`(code: FindingCode) {
        var facts = facts([member("a")])
        facts.measured = [FindingBody(code, as: .warning, of: "a", about: "x", "S.", advice: "")]
        let broken = Assessment(facts).promises.filter { $0.kind == .broken }
        #expect(broken.map(\.findings) == [[code.rawValue]] && Assessment(facts).verdict == .wrong)
        facts.measured[0].severity = "note"
        #expect(Assessment(facts).verdict == .well)
    }

    @Test(arguments: [MemberFacts.State.dead, .suspect])
    func `a failed member is not well, even if no other rule reports it`(state: MemberFacts.State) {
        #expect(open(facts([member("a"), member("b", state)])) == ["broken members -"])
    }

    @Test(arguments: [FindingCode.Viewpoint.inside, .outside])
    func `a stop that leaves one member is recovering, then a warning, and never well`(
        viewpoint: FindingCode.Viewpoint
    ) {
        func judged(after seconds: Int64, _ tags: [String: String] = [:]) -> Assessment {
            var facts = facts(
                [member("a"), member("b", .left, tags)],
                after: seconds,
                from: viewpoint
            )
            facts.services = shop(["a": .healthy, "b": .left])
            return Assessment(facts)
        }
        #expect(judged(after: 119).verdict == .unknown)
        #expect(
            judged(after: 119).unchecked == ["b has stopped, so the service shop has only a left."]
        )
        #expect(judged(after: -3_600).verdict == .unknown)
        #expect(judged(after: 120).findings.map(\.severity) == ["warning"])
        #expect(judged(after: 120).verdict == .wrong)
        #expect(judged(after: 120, ["pingd.end": "leave"]).verdict == .well)
    }

    @Test(arguments: [
        ["pingd.svc": "shop"], ["pingd.idle": "shop:1"], ["pingd.sites": "x"], ["expect": "2"],
    ])
    func `the last member that is retired is an error at once`(duty: [String: String]) {
        var retired = member("b", .left, duty.merging(["pingd.end": "leave"]) { $1 })
        func judged(beside other: [String: String]) -> Assessment {
            var facts = facts([member("a", .alive, other), retired])
            var healths: [String: ServiceFacts.Health] = other.isEmpty ? [:] : ["a": .healthy]
            if duty["pingd.svc"] != nil { healths["b"] = .left }
            facts.services = shop(healths)
            if duty["pingd.sites"] != nil {
                facts.gateways = site(
                    other.isEmpty ? [:] : ["a": .checked([:])],
                    stopped: retired.isUnreplaced ? ["b"] : []
                )
                if !retired.isUnreplaced { facts.gateways = nil }
            }
            return Assessment(facts)
        }
        #expect(judged(beside: [:]).verdict == .well)
        retired.isUnreplaced = true
        #expect(
            judged(beside: [:]).findings.first?.isError == true && judged(beside: [:]).spare == []
        )
        #expect(judged(beside: duty).verdict == .well && judged(beside: duty).spare == ["b"])
    }

    @Test(arguments: [MemberFacts.State.alive, .left])
    func `an old loss beside two members does not make the next restart a warning`(
        state: MemberFacts.State
    ) {
        let mover = member("b", state, ["pingd.idle": "shop:1"])
        var facts = facts([member("a"), mover, member("c")], after: 9_000)
        facts.services = shop(["a": .healthy, "c": .healthy])
        #expect(Assessment(facts).verdict == .well)
        #expect(
            Assessment(facts).findings.count { $0.advice.contains("retire shop") }
                == (state == .alive ? 1 : 0)
        )
        let stopped = MemberFacts("a", at: "a:7946", .left, since: 9_000_000)
        facts.members = .known([stopped, mover, member("c")])
        facts.services = shop(["a": .left, "c": .healthy])
        #expect(Assessment(facts).verdict == .unknown)
        facts.time += 120_000
        #expect(Assessment(facts).findings.map(\.severity) == ["warning", "warning"])
    }

    @Test func `a drain and maintenance are shown, and are well`() {
        var facts = facts([member("a"), member("b")])
        facts.services = shop(["a": .healthy, "b": .paused])
        facts.gateways = site(["a": .checked(["a.test": .maintenance])])
        let judged = Assessment(facts)
        #expect(
            judged.findings.map(\.code).sorted() == ["instance-drained", "site-in-maintenance"]
        )
        #expect(judged.verdict == .well && judged.unseen.isEmpty)
    }

    @Test func `a stop counts from its announcement, and not while two members are left`() {
        let stopping = member("b", .alive, ["pingd.end": "stop"])
        var facts = facts([member("a"), stopping, member("c")], after: 600)
        facts.services = shop(["a": .healthy, "b": .healthy])
        #expect(open(facts) == ["recovering redundancy b"])
        facts.services = shop(["a": .healthy, "b": .healthy, "c": .healthy])
        #expect(open(facts) == [])
    }

    @Test func `a stopped instance stays missed, also when its member stops too`() throws {
        let tags = [
            "pingd.idle": try #require(ServiceLoss.tag(of: ["shop": .init(at: 100)])) + ";$(x):1;y"
        ]
        func judged(after seconds: Int64, _ state: MemberFacts.State = .alive, _ left: String...)
            -> [String]
        {
            var facts = facts([member("a"), member("b", state, tags), member("c")], after: seconds)
            facts.services = shop(Dictionary(uniqueKeysWithValues: left.map { ($0, .healthy) }))
            return open(facts)
        }
        #expect(judged(after: 219, .alive, "a") == ["recovering redundancy shop"])
        #expect(judged(after: 220, .alive, "a") == ["broken redundancy shop"])
        #expect(judged(after: 220, .alive) == ["broken redundancy shop"])
        #expect(judged(after: 220, .left, "a") == ["broken redundancy b"])
        #expect(judged(after: 220, .alive, "a", "c") == [])
        #expect(judged(after: 864_000, .alive, "a") == ["broken redundancy shop"])
    }

    @Test func `a crash counts at once from outside, and more losses than fit leave a doubt`()
        throws
    {
        let crash = try #require(ServiceLoss.tag(of: ["shop": .init(at: 0, isCrash: true)]))
        var outside = facts(
            [member("a"), member("b", .alive, ["pingd.idle": crash])],
            from: .outside
        )
        outside.services = shop(["a": .healthy])
        #expect(open(outside) == ["broken redundancy shop"])
        let five = Dictionary(uniqueKeysWithValues: (1...5).map { ("s\($0)", ServiceLoss(at: $0)) })
        let tag = try #require(ServiceLoss.tag(of: five))
        #expect(tag == "s2:2;s3:3;s4:4;s5:5;+")
        var inside = facts([member("a"), member("b", .left, ["pingd.idle": tag]), member("c")])
        inside.services = .known(
            (2...5).map {
                ServiceFacts(
                    "s\($0)",
                    ["a", "c"].map { .init(at: $0, .healthy, since: 0, evidence: "") }
                )
            }
        )
        #expect(open(inside) == ["unknown redundancy b"] && Assessment(inside).spare == [])
    }

    @Test func `records that a viewpoint never fetches are unseen, and leave it well`() {
        var facts = facts([member("a")], from: .outside)
        facts.services = shop(["a": .healthy])
        facts.missingRecords.notFetched = ["a"]
        #expect(Assessment(facts).verdict == .well && Assessment(facts).unseen.count == 1)
        facts.missingRecords.awaited = ["a"]
        #expect(Assessment(facts).verdict == .unknown)
    }

    @Test func `a restarted member counts once its instance is healthy, but a drain is meant`() {
        var paused = ServiceFacts.Instance(at: "b", .paused, since: 0, evidence: "")
        let healthy = ServiceFacts.Instance(at: "a", .healthy, since: 0, evidence: "")
        var facts = facts([member("a"), member("b")])
        facts.services = .known([ServiceFacts("shop", [healthy, paused])])
        #expect(open(facts) == [])
        paused.isStarting = true
        facts.services = .known([ServiceFacts("shop", [healthy, paused])])
        #expect(open(facts) == ["recovering service shop"])
    }

    @Test(arguments: [
        ("3", false), ("03", false), ("2", true), ("0", true), ("-3", true), ("three", true),
        ("3.5", true), ("", true), ("1001", true), ("99999999999999999999", true),
    ])
    func `a group is missed below its tag expect, if that is a sensible number`(
        expect: String,
        isWell: Bool
    ) {
        let tags = ["role": "consul", "dc": "dc1", "expect": expect]
        let elsewhere = member("d", .alive, ["role": "consul", "dc": "dc2"])
        let all = [member("a", .alive, tags), member("b", .alive, tags), member("c", .left, tags)]
        #expect(
            open(facts(all + [elsewhere], after: 600)) == (isWell ? [] : ["broken redundancy c"])
        )
        #expect(open(facts(Array(all.prefix(2)), after: 600)) == [])
    }

    @Test(arguments: [
        GatewayFacts.Fault.notReady, .noCertificate, .expired, .untrusted, .maintenance,
        .noInstance, .notYetValid, .other,
    ])
    func `a site is not well while one of its gateways has a fault`(fault: GatewayFacts.Fault) {
        var facts = facts([member("a"), member("b")])
        for host in ["a.test", GatewayFacts.anyHost] {
            facts.gateways = site(["a": .checked([:]), "b": .checked([host: fault])])
            #expect(open(facts) == ["recovering site a.test"])
        }
        facts.gateways = site(["a": .checked([:]), "b": .checked(["b.test": fault])])
        #expect(open(facts) == [])
    }

    @Test func `a silent gateway is not known, and one without lanes is named`() {
        var facts = facts([member("a"), member("b")])
        facts.gateways = site(["a": .checked([:]), "b": .silent])
        #expect(open(facts) == ["unknown site a.test"])
        facts.gateways = site(["a": .checked([:]), "b": .unable])
        #expect(open(facts) == [] && Assessment(facts).unseen.joined().contains("Whether b can"))
        let paused = GatewayFacts.Report.checked(["a.test": .maintenance])
        facts.gateways = site(["a": paused, "b": paused])
        #expect(open(facts) == [])
    }

    @Test func `a stopped gateway is missed also where its sites are not known`() {
        let tags = ["pingd.sites": "x"]
        let all = [member("a", .alive, tags), member("b", .left, tags)]
        var inside = facts(all, after: 600)
        inside.gateways = site(["a": .checked([:])], stopped: ["b"])
        #expect(
            Assessment(inside).findings.map(\.summary)
                == ["b has stopped, so the site a.test has only a left."]
        )
        #expect(open(facts(all, after: 600, from: .outside)) == ["broken redundancy b"])
    }

    @Test(arguments: [["pingd.found": "w1"], ["pingd.found": "u1"], ["pingd.jobs": "s-1"]])
    func `a look from outside is not well while a member's tags say otherwise`(
        tags: [String: String]
    ) {
        #expect(Assessment(facts([member("a", .alive, tags)], from: .outside)).verdict == .unknown)
        let quiet = member("a", .alive, ["pingd.found": "0", "pingd.jobs": "h-1"])
        #expect(Assessment(facts([quiet], from: .outside)).verdict == .well)
    }

    @Test func `only the members that are left in its place tell of a stop`() {
        var facts = facts([member("a"), member("b", .left), member("c")])
        facts.services = shop(["a": .healthy, "b": .left])
        facts.node = .known(NodeFacts(name: "a"))
        #expect(Assessment(facts).recovering.count == 1)
        facts.node = .known(NodeFacts(name: "c"))
        #expect(Assessment(facts).recovering == [] && Assessment(facts).verdict == .unknown)
    }

    @Test func `one member keeps telling of a death, and its words are not shown twice`() {
        let tags = ["pingd.found": "0"]
        var facts = facts([
            member("a", .dead, tags), member("b", .alive, tags), member("c", .alive, tags),
        ])
        facts.node = .known(NodeFacts(name: "b"))
        let told = Assessment(facts).recovering
        #expect(told == ["a does not respond."])
        (facts.node, facts.gaps) = (.known(NodeFacts(name: "c")), told)
        #expect(Assessment(facts).recovering == [] && Assessment(facts).unchecked == [])
    }

    @Test func `a long table is folded, and keeps its worst rows`() {
        var facts = facts([member("a")])
        facts.services = .known(
            (1...1_000).map { number in
                let health: ServiceFacts.Health = number == 1_000 ? .failing : .healthy
                return ServiceFacts("s\(number)", [.init(at: "a", health, since: 0, evidence: "")])
            }
        )
        let rows = Assessment(facts).promises.filter { $0.subject == "service" }
        #expect(rows.count == 51 && rows[0].name == "s1000" && rows[0].kind == .broken)
        #expect(rows.reduce(0) { $0 + ($1.count ?? 1) } == 1_000)
    }

    @Test func `a group that is too small is not well while a member has left with unknown tags`() {
        let group = ["a", "b"].map { member($0, .alive, ["expect": "3"]) }
        var inside = facts(group)
        inside.unlistedLeaves = ["c"]
        #expect(open(inside) == ["unknown redundancy -"])
        #expect(open(facts(group + [MemberFacts("c", at: "", .left, since: 0)])) == open(inside))
        inside.members = .known(MemberIndex(group + [member("d", .alive, ["expect": "3"])]))
        #expect(open(inside) == [])
    }

    private func pass(_ seconds: Int, in facts: inout ClusterFacts) {
        let assessment = Assessment(facts)
        facts.openPromises.update(with: assessment, after: .seconds(seconds))
    }

    @Test(arguments: [GatewayFacts.Report.checked(["a.test": .maintenance]), .silent])
    func `a promise that stays open for ten minutes is a warning, until it holds`(
        report: GatewayFacts.Report
    ) {
        var facts = facts([member("a"), member("b")])
        facts.gateways = site(["a": .checked([:]), "b": report])
        for seconds in [3_600, 599] { pass(seconds, in: &facts) }
        #expect(Assessment(facts).verdict == .unknown)
        for _ in 0..<3 {
            pass(1, in: &facts)
            #expect(open(facts) == ["broken site a.test"])
        }
        facts.shared = Assessment(facts).findings.filter { !$0.isNote }
        #expect(Assessment(facts).findings.count { $0.code == "not-recovering" } == 1)
        facts.shared = []
        let troubled = facts.gateways
        facts.gateways = site(["a": .checked([:]), "b": .checked([:])])
        #expect(Assessment(facts).verdict == .well)
        pass(1, in: &facts)
        facts.gateways = troubled
        #expect(Assessment(facts).verdict == .unknown)
    }

    @Test(arguments: [(MemberFacts.State.alive, true), (.dead, false)])
    func `what is not known becomes a warning, unless an error may explain it`(
        state: MemberFacts.State,
        warns: Bool
    ) {
        var facts = facts([member("a"), member("b", state)])
        facts.gaps = ["Something is not known."]
        for _ in 0..<3 { pass(600, in: &facts) }
        #expect(Assessment(facts).findings.contains { $0.code == "not-recovering" } == warns)
    }
}
