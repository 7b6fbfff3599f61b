// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import LinkDiagnosis
import MemberTraits
import Messaging
import TestSupport
import Testing

/// From facts to findings and the verdict.
@Suite(.scoped) struct AssessmentTests {
    private func finding(_ code: FindingCode, _ member: String, _ severity: Severity? = nil)
        -> FindingBody
    {
        FindingBody(code, as: severity, of: member, "Summary.", advice: "Advice.")
    }

    private func found(_ facts: ClusterFacts) -> [String] {
        Assessment(facts).findings.map { "\($0.code) \($0.member ?? "-")" }
    }

    private func service(_ healths: [String: ServiceFacts.Health]) -> Collected<[ServiceFacts]> {
        .known([ServiceFacts("api", healths.map { .init(at: $0, $1, since: 0, evidence: "") })])
    }

    @Test func `each cause of a failing link is in the catalogue`() {
        #expect(
            FindingCode.codes(from: .inside).isSuperset(of: MemberCause.allCases.map(\.rawValue))
        )
    }

    @Test func `a part that is not known is named, and is not well`() {
        var facts = ClusterFacts(from: .inside)
        #expect(Assessment(facts).verdict == .well)
        facts.services = .unknown("Why.")
        #expect(Assessment(facts).verdict == .unknown && Assessment(facts).unchecked == ["Why."])
    }

    @Test func `messages for an absent member are reported, and so is the member at its address`() {
        var storage = StorageFacts(readerTimeout: .seconds(60))
        storage.outbox = [
            ("old", 20, false, .seconds(5), .seconds(99), .memberAway),
            ("forgotten", 3, false, .seconds(60), .seconds(99), .memberAway),
        ]
        var node = NodeFacts(name: "front")
        node.storage = storage
        var facts = ClusterFacts(from: .inside)
        facts.node = .known(node)
        facts.members = .known([
            MemberFacts("old", at: "10.0.0.2:7946", .dead, since: 0),
            MemberFacts("new", at: "10.0.0.2:7946", .alive, since: 0),
        ])
        facts.measured = [finding(.wrongAddress, "old", .error)]
        let findings = Assessment(facts).findings
        #expect(found(facts) == ["wrong-address old", "outbox-blocked front"])
        #expect(findings[0].summary.contains("new has its address"))
        #expect(findings[0].summary.hasSuffix("keeps 20 durable messages for old."))
        #expect(findings[1].subject == "forgotten")
    }

    @Test func `a cause hides its effects at the same member only, and errors come first`() {
        var facts = ClusterFacts(from: .inside)
        facts.measured = [
            finding(.unreachable, "a"), finding(.unreachable, "b"), finding(.selfImpaired, "b"),
            finding(.addressLost, "a"),
        ]
        #expect(found(facts) == ["address-lost a", "unreachable b"])
    }

    @Test func `a member without descriptors is the cause, but one with few is not`() {
        var facts = ClusterFacts(from: .inside)
        facts.services = service(["a": .failing, "b": .healthy])
        let effects = [finding(.tcpBlocked, "a"), finding(.connectionsRefused, "a")]
        facts.measured = effects + [finding(.descriptorsLow, "a")]
        #expect(found(facts).count == 4)
        facts.measured = effects + [finding(.descriptorsLow, "a", .error)]
        #expect(found(facts) == ["descriptors-low a"])
        facts.services = service(["a": .failing])
        #expect(found(facts) == ["descriptors-low a", "service-down -"])
    }

    @Test func `a silent join address is not known, unless a member has left from there`() {
        var facts = ClusterFacts(from: .inside)
        facts.members = .known([MemberFacts("a", at: "10.0.0.1:1", .left, since: 0)])
        facts.unansweredJoins = .known(["10.0.0.1:1": "timed out"])
        #expect(Assessment(facts).verdict == .well)
        facts.unansweredJoins = .known(["10.0.0.2:1": "timed out"])
        #expect(Assessment(facts).verdict == .unknown)
    }

    @Test func `a refused return names a member only if it is away, and alone on its machine`() {
        var facts = ClusterFacts(from: .inside)
        facts.refusedReturns = .known(["w": RefusedReturns(otherKey: ["a"])])
        let away = MemberFacts("a", at: "10.0.0.1:1", .left, since: 0)
        facts.members = .known([away])
        #expect(found(facts) == ["other-key a"])
        facts.members = .known([away, MemberFacts("b", at: "10.0.0.1:2", .alive, since: 0)])
        #expect(Assessment(facts).verdict == .unknown)
        facts.members = .known([MemberFacts("a", at: "10.0.0.1:1", .alive, since: 0)])
        #expect(Assessment(facts).verdict == .well)
    }

    @Test(arguments: [FindingCode.Viewpoint.inside, .outside])
    func `a member and an observer judge a service alike`(viewpoint: FindingCode.Viewpoint) {
        var facts = ClusterFacts(from: viewpoint)
        facts.services = service(["a": .failing, "b": .healthy])
        #expect(found(facts) == ["instance-failing -"])
        facts.services = service(["a": .failing, "b": .left])
        #expect(found(facts) == ["service-down -"])
        facts.services = service(["b": .left])
        #expect(Assessment(facts).verdict == .well)
    }

    @Test func `a dead member is an error from outside too`() {
        var facts = ClusterFacts(from: .outside)
        facts.members = .known([MemberFacts("a", at: "10.0.0.1:1", .dead, since: 0)])
        #expect(Assessment(facts).findings.map(\.isError) == [true])
    }

    @Test func `unreadable packets are a note, which their sender's finding hides`() {
        var (facts, node) = (ClusterFacts(from: .inside), NodeFacts(name: "a"))
        node.counts.drops = ["packet-no-key-fits": 10]
        facts.node = .known(node)
        #expect(found(facts) == ["foreign-packets a"] && node.findings.map(\.isNote) == [true])
        facts.measured = [finding(.otherKey, "b")]
        #expect(found(facts) == ["other-key b"])
    }

    @Test func `incompatible versions are an error only while they come`() {
        var node = NodeFacts(name: "a")
        node.counts.incompatibleMessages = 3
        node.latest = node.counts
        #expect(node.findings.map(\.isError) == [true])
        node.latest = NodeFacts.Counts()
        #expect(node.findings.map(\.isNote) == [true])
    }

    @Test func `a lane's route refutes a guess about a living member, but not a test`() {
        func judge(
            _ code: FindingCode,
            _ route: RouteFacts.Route,
            _ state: MemberFacts.State = .alive,
            tested: Bool = false
        ) -> [String] {
            var facts = ClusterFacts(from: .inside)
            facts.members = .known([MemberFacts("b", at: "10.0.0.1:1", state, since: 0)])
            facts.routes = .known(RouteFacts(of: "a", ["b": route], linksAreTested: tested))
            facts.measured = [finding(code, "b")]
            return found(facts)
        }
        #expect(judge(.unreachable, .detour("c")) == ["detour a"])
        #expect(judge(.lossyLink, .detour("c")) == ["detour a"])
        #expect(judge(.messagesStuck, .unreachable) == ["no-route a"])
        #expect(judge(.messagesStuck, .detour("c")) == ["messages-stuck b", "detour a"])
        #expect(judge(.unreachable, .unreachable) == ["unreachable b"])
        #expect(judge(.unreachable, .detour("c"), .dead) == ["unreachable b"])
        #expect(judge(.lossyLink, .detour("c"), tested: true) == ["lossy-link b", "detour a"])
    }

    @Test func `a member that stops is not said to lack a route`() {
        var (facts, member) = (
            ClusterFacts(from: .inside), MemberFacts("b", at: "10.0.0.1:1", .alive, since: 0)
        )
        facts.routes = .known(RouteFacts(of: "a", ["b": .unreachable], linksAreTested: false))
        facts.members = .known([member])
        #expect(found(facts) == ["no-route a"])
        member.tags.ending = .stop
        facts.members = .known([member])
        #expect(!found(facts).contains("no-route a"))
    }

    @Test func `six consumers of one member are not six members`() {
        var facts = ClusterFacts(from: .inside)
        facts.reported = (1...6).map { _ in finding(.consumerBehind, "a") }
        #expect(found(facts).count == 6)
        facts.reported = (1...6).map { finding(.consumerBehind, "m\($0)") }
        #expect(found(facts) == ["consumer-behind -"])
    }

    @Test func `the finding about a service stays the same when it fails at a further member`() {
        var (facts, tracker) = (ClusterFacts(from: .inside), FindingTracker())
        facts.services = service(["a": .failing, "c": .healthy])
        let begun = tracker.update(Assessment(facts).findings, knowsMembers: true, at: 0)
        #expect(begun.map(\.finding.subject) == ["api"])
        facts.services = service(["a": .failing, "b": .failing, "c": .healthy])
        #expect(tracker.update(Assessment(facts).findings, knowsMembers: true, at: 0) == [])
    }
}
