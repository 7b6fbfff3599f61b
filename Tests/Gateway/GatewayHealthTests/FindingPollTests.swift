// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import TestSupport
import Testing

@testable import GatewayHealth

/// Which members `status` asks for their findings, and what it makes of their answers.
@Suite(.scoped) struct FindingPollTests {
    private static let names = (100..<200).map { "n\($0)" }

    private func told(_ code: FindingCode, by name: String, about subject: String? = nil)
        -> SharedFindings
    {
        var shared = SharedFindings()
        shared.findings = [FindingBody(code, of: name, about: subject, "\(name).", advice: "")]
        return shared
    }

    /// Returns the number of calls, and the result.
    private func poll(
        _ tags: [String: FindingTag?],
        copies: inout TaggedDocuments<FindingPoll.Copy>,
        at now: Int64 = 0,
        answer: (String) -> FindingPoll.Answer
    ) -> (calls: Int, reports: MemberReports, assessment: Assessment) {
        var poll = FindingPoll(tags.sorted { $0.key < $1.key }.map { ($0.key, $0.value, true) })
        let first = poll.firstRound
        for name in first { poll.take(answer(name), of: name) }
        let second = poll.secondRound(after: first.count)
        for name in second { poll.take(answer(name), of: name) }
        let reports = poll.result(copies: &copies, at: now)
        var facts = ClusterFacts(from: .inside)
        facts.shared = reports.findings
        facts.gaps = reports.unchecked
        return (first.count + second.count, reports, Assessment(facts))
    }

    private func tags(_ names: [String], _ shared: (String) -> SharedFindings)
        -> [String: FindingTag?]
    {
        Dictionary(uniqueKeysWithValues: names.map { ($0, FindingTag(shared($0), toldBy: $0)) })
    }

    @Test func `a member whose latest change gossip has not brought is not known`() throws {
        var told = SharedFindings()
        told.incarnation = 7
        var poll = FindingPoll([("b", .nothing, true)], asksQuiet: true)
        #expect(poll.firstRound == ["b"])
        for (heard, gaps) in [(UInt32(6), 1), (7, 0), (8, 0)] {
            var (read, copies) = (
                try SharedFindings(json: told.json), TaggedDocuments<FindingPoll.Copy>()
            )
            read.compare(with: heard, of: "b")
            poll.take(.findings(read), of: "b")
            #expect(poll.result(copies: &copies, at: 0).unchecked.count == gaps)
        }
    }

    @Test func `a healthy cluster needs no call`() {
        var copies = TaggedDocuments<FindingPoll.Copy>()
        let result = poll(tags(Self.names) { _ in SharedFindings() }, copies: &copies) { _ in
            .silent
        }
        #expect(result.calls == 0 && result.assessment.verdict == .well)
        #expect(result.reports.coverage.current == 101)
    }

    @Test(arguments: [FindingCode.serviceMissing, .reloadFailed])
    func `a fault that a hundred members see takes three calls, and is one finding`(
        code: FindingCode
    ) {
        var copies = TaggedDocuments<FindingPoll.Copy>()
        let shared = { told(code, by: $0, about: "shop") }
        let result = poll(tags(Self.names, shared), copies: &copies) { .findings(shared($0)) }
        #expect(result.calls == 3 && result.assessment.unchecked == [])
        #expect(result.assessment.findings.map { $0.reportedBy?.sorted() } == [Self.names])
    }

    @Test func `members whose tags are outdated do not speak for others`() {
        var copies = TaggedDocuments<FindingPoll.Copy>()
        let shared = { told(.reloadFailed, by: $0) }
        let result = poll(tags(Self.names, shared), copies: &copies) {
            .findings($0 == "n150" ? shared($0) : SharedFindings())
        }
        #expect(result.calls == 100 && result.assessment.findings.map(\.member) == ["n150"])
    }

    @Test func `a thousand different faults take a bounded number of calls, errors first`() {
        var copies = TaggedDocuments<FindingPoll.Copy>()
        let names = (1_000..<2_000).map { "n\($0)" }
        let shared = { told($0 == "n1999" ? .journalFailing : .consumerStuck, by: $0, about: $0) }
        let result = poll(tags(names, shared), copies: &copies) { .findings(shared($0)) }
        #expect(result.calls == FindingPoll.callLimit)
        #expect(result.assessment.findings.map(\.code) == ["journal-failing", "consumer-stuck"])
        #expect(result.reports.coverage.missing.count == 1_000 - FindingPoll.callLimit)
    }

    @Test func `a silent member keeps its last findings with their age, and is never well`() {
        var copies = TaggedDocuments<FindingPoll.Copy>()
        let full = tags(["a"]) { told(.journalFailing, by: $0) }
        _ = poll(full, copies: &copies, at: 1_000) { .findings(told(.journalFailing, by: $0)) }
        let old = poll(full, copies: &copies, at: 9_000) { _ in .silent }
        #expect(old.assessment.findings.map(\.reportedAt) == ["1970-01-01T00:00:01.000Z"])
        #expect(old.reports.coverage.missing == ["a"])

        let other = poll(tags(["a"]) { told(.addressLost, by: $0) }, copies: &copies) { _ in .silent
        }
        #expect(
            other.assessment.findings.map { "\($0.severity) \($0.code)" } == [
                "error findings-missing"
            ]
        )
        #expect(poll(["a": nil], copies: &copies) { _ in .silent }.assessment.verdict == .unknown)
    }

    @Test func `a node tells only what others cannot see`() {
        let now: Int64 = 100_000
        let all = [
            FindingBody(.serviceDown, about: "shop", "", advice: ""),
            FindingBody(.processEnded, of: "dead", since: 0, "", advice: ""),
            FindingBody(.lossyLink, of: "b", since: now - 5_000, "", advice: ""),
            FindingBody(.holderUnannounced, of: "a", "", advice: ""),
            FindingBody(.udpBlocked, of: "b", since: now - 20_000, "", advice: ""),
            FindingBody(.jobsDead, about: "orders", "", advice: ""),
            FindingBody(.reloadFailed, of: "a", "", advice: ""),
        ]
        let shared = SharedFindings(
            all,
            of: NodeFacts(name: "a"),
            isAlive: ["a", "b"].contains,
            at: now
        )
        #expect(shared.findings.map(\.code) == ["udp-blocked", "jobs-dead", "reload-failed"])
    }

    @Test func `a member's findings are bounded, and a code of a later release keeps its text`()
        throws
    {
        let long = String(repeating: "x", count: 3_000)
        var sent = SharedFindings()
        let finding =
            FindingBody(code: "later", severity: "fatal", since: "soon", summary: long, advice: "")
        sent.findings = Array(repeating: finding, count: 50)
        let shared = try SharedFindings(json: sent.json)
        #expect(shared.findings.count == 32 && shared.findings[0].since == nil)
        var copies = TaggedDocuments<FindingPoll.Copy>()
        let shown = poll(["a": nil], copies: &copies) { _ in .findings(shared) }.assessment
        #expect(shown.verdict == .wrong && shown.findings.map(\.summary.count) == [1_024])
    }

    @Test func `no damaged reply traps`() throws {
        var shared = told(.reloadFailed, by: "a", about: "b")
        shared.findings[0].since = "2026-01-01T00:00:00.000Z"
        shared.unchecked = ["c"]
        #expect(try SharedFindings(json: shared.json) == shared)
        var chance = SplitMix64(seed: 63)
        for _ in 0..<2_000 {
            var bytes = shared.json
            bytes[Int.random(in: bytes.indices, using: &chance)] = .random(
                in: 0...255,
                using: &chance
            )
            #expect(((try? SharedFindings(json: bytes))?.findings.count ?? 0) <= 1)
        }
    }
}
