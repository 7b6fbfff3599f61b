// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import MemberTraits
import PrometheusText
import TestSupport
import Testing

@testable import GatewayHealth

/// The series on which the alerts rest, and the finding that only an alert used to know.
@Suite(.scoped) struct VerdictMetricsTests {
    private func lines(_ findings: [FindingBody], _ members: [MemberFacts] = []) -> [String] {
        var writer = ExpositionWriter(capacity: 1_024)
        VerdictMetrics(
            name: "a",
            verdict: .wrong,
            findings: findings,
            members: MemberIndex(members)
        )
        .write(to: &writer)
        return String(decoding: writer.bytes, as: UTF8.self).split(separator: "\n").map(String.init)
    }

    @Test func `names stay text, and what has no series is counted`() {
        let queues = (0..<150).map { "\"}\n\($0)" }
        let findings = firstFindings(of: queues, limit: 130) {
            FindingBody(.jobsDead, about: $0, "S.", advice: "")
        }
        let page = lines(findings + [FindingBody(.queuePaused, "S.", advice: "")])
        #expect(page.count { $0.hasPrefix("pingd_trouble{") } == VerdictMetrics.limit)
        #expect(page.contains { $0.contains(#"subject="\"}\n7""#) })
        #expect(page.contains(#"pingd_troubles_omitted{code="jobs-dead"} 50"#))
        #expect(
            page.allSatisfy {
                ($0.hasPrefix("pingd_") || $0.hasPrefix("#")) && !$0.contains("paused")
            }
        )
    }

    @Test func `each dead member has a series, and so has one that announces a trouble`() {
        var group = FindingBody(.unreachable, as: .error, "S.", advice: "")
        group.members = ["b", "c"]
        var troubled = MemberFacts("d", at: "d:1", .alive, since: 0)
        troubled.tags = MemberTags(["pingd.found": "w1"])
        let dead = ["b", "c"].map { MemberFacts($0, at: "\($0):1", .dead, since: 0) }
        let page = lines([group], dead + [troubled])
        #expect(page.count { $0.contains(#"state="dead""#) } == 2)
        #expect(page.contains(#"pingd_member_trouble{member="d",severity="warning"} 1"#))
    }

    @Test func `an API that fails for five minutes is a finding, until a good minute`() {
        let watch = APIWatch()
        func pass(_ minute: UInt64, failed: UInt64) {
            watch.add([
                ("/send", 200, minute * 90), ("/rpc", 504, failed), ("public", 503, minute * 500),
            ])
        }
        for minute in 1...4 as ClosedRange<UInt64> { pass(minute, failed: minute * 10) }
        #expect(watch.failures == nil)
        pass(5, failed: 50)
        #expect(watch.failures == APIFailures(50, of: 500, mostAt: "/rpc"))
        pass(6, failed: 54)
        #expect(watch.failures == nil)
    }

    @Test func `a summary makes a new series only after minutes, or with another severity`() {
        var summaries = TroubleSummaries()
        func shown(_ text: String, as severity: Severity = .warning, at second: Int) -> String? {
            let finding = FindingBody(.jobsDead, as: severity, about: "q", text, advice: "")
            summaries.update(with: [finding], at: .origin + .seconds(second))
            return summaries[finding]
        }
        #expect([shown("1", at: 0), shown("2", at: 119), shown("3", at: 120)] == ["1", "1", "3"])
        #expect(shown("4", as: .error, at: 121) == "4")
        let long = shown(String(repeating: "Wörter ", count: 40), at: 122) ?? ""
        #expect(long.hasSuffix("Wörter...") && long.utf8.count <= LabelText.valueBytes)
    }
}
