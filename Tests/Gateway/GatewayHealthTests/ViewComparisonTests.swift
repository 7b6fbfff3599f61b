// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import LinkDiagnosis
import Memberlist
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayTestSupport

/// What the views of several members say together, beside the faults of links.
@Suite(.scoped) struct ViewComparisonTests {
    private typealias Witness = ViewComparison.Witness
    private static let now: Int64 = 1_795_341_600_000

    private static func trouble(
        _ name: String,
        _ cause: MemberCause?,
        _ state: Member.State = .alive
    ) -> MemberTrouble {
        MemberTrouble(
            name: name,
            address: "10.0.0.7:7946",
            state: state,
            since: now - 5_000,
            diagnosis: cause.map { Diagnosis($0, of: name, at: "10.0.0.7:7946") },
            evidence: ["A ping over UDP got no response."]
        )
    }

    private static func witness(
        _ name: String,
        _ troubles: [MemberTrouble] = [],
        version: String = "1.0.0",
        clockOffset: Int64 = 0,
        findings: [FindingBody] = []
    ) -> Witness {
        let view = ClusterView(
            version: version,
            clock: now,
            troubles: troubles,
            findings: findings
        )
        return Witness(name: name, view: view, clockOffset: clockOffset, clockError: 10)
    }

    /// The findings if web1 has found that db-1 answers.
    private static func compare(_ witnesses: [Witness]) -> [FindingBody] {
        var run = DoctorRun(
            asker: "web1",
            living: ["db-1"],
            testers: [],
            dead: [],
            probeTimeout: .milliseconds(500),
            limit: .seconds(2),
            seed: 1
        )
        run.add(.flawless, of: Link(from: "web1", to: "db-1"), isSecond: false)
        var facts = ClusterFacts(from: .inside)
        ViewComparison(asker: "web1", witnesses: witnesses).add(to: &facts, run.conclusion())
        return Assessment(facts).findings
    }

    private static func findings(_ witnesses: Witness...) -> [FindingBody] {
        let findings = compare(witnesses)
        for finding in findings {
            #expect(FindingCode.codes(from: .inside).contains(finding.code))
            #expect(finding.summary.hasSuffix("."), "\(finding.summary)")
            #expect(finding.advice.hasSuffix("."), "\(finding.advice)")
            #expect(finding.evidence.allSatisfy { $0.hasSuffix(".") }, "\(finding.evidence)")
        }
        return findings
    }

    /// `code member`, for each finding.
    private static func found(_ witnesses: Witness...) -> [String] {
        compare(witnesses).map { "\($0.code) \($0.member ?? "-")" }
    }

    @Test func `the notes of many members do not hide the warning of one`() {
        let witnesses = (1...8).map { number in
            let finding = FindingBody(
                .messagesFailing,
                as: number < 8 ? .note : .warning,
                "",
                advice: ""
            )
            return Self.witness("web\(number)", findings: [finding])
        }
        #expect(Self.compare(witnesses).filter { !$0.isNote }.map(\.member) == ["web8"])
    }

    @Test func `members that agree that all is well give no finding`() {
        #expect(Self.found(Self.witness("web1"), Self.witness("web2"), Self.witness("db-1")) == [])
    }

    @Test func `a member that answers pings and is dead for some has views that differ`() {
        let findings = Self.findings(
            Self.witness("web1"),
            Self.witness("web2", [Self.trouble("db-1", nil, .dead)]),
            Self.witness("web3", [Self.trouble("db-1", .reportedByOthers, .dead)])
        )
        #expect(findings.map(\.code) == ["views-differ"])
        #expect(findings[0].summary == "db-1 responds to pings, but is dead for web2 and web3.")
    }

    @Test func `a dead member that some have never known is not called alive`() {
        let dead = Self.trouble("db-9", .processEnded, .dead)
        let witnesses = [Self.witness("web1", [dead]), Self.witness("web2"), Self.witness("web3")]
        #expect(Self.compare(witnesses) == [])
    }

    @Test func `a clock that differs from most is named; of two nobody knows which`() {
        let late = Self.witness("db-1", clockOffset: -9_000)
        let findings = Self.findings(Self.witness("web1"), Self.witness("web2"), late)
        #expect(findings.map(\.code) == ["clock-off"])
        #expect(findings[0].member == "db-1")
        #expect(findings[0].summary == "The clock of db-1 is 9 s behind the others.")
        let pair = Self.findings(Self.witness("web1"), late)
        #expect(pair.map(\.member) == [nil])
        #expect(pair[0].summary == "The clocks of web1 and db-1 differ by 9 s.")
        let nearly = Self.witness("db-1", clockOffset: 1_900)
        #expect(Self.findings(Self.witness("web1"), Self.witness("web2"), nearly) == [])
        // The asker's own clock may be the wrong one.
        let others = ["web2", "web3"].map { Self.witness($0, clockOffset: 60_000) }
        #expect(Self.found(Self.witness("web1"), others[0], others[1]) == ["clock-off web1"])
    }

    @Test func `different versions of pingd are a note, which leaves all well`() {
        let findings = Self.findings(
            Self.witness("web1"),
            Self.witness("web2"),
            Self.witness("db-1", version: "0.9.0")
        )
        #expect(findings.map(\.code) == ["versions-differ"])
        #expect(findings[0].isNote)
        #expect(findings[0].evidence == ["1.0.0: web1 and web2.", "0.9.0: db-1."])
    }

    @Test func `what a member says of itself is told under its name, and nonsense is not`() {
        let finding = FindingBody(
            .journalFailing,
            of: "somebody else",
            "The disk is full.",
            advice: "Free it."
        )
        var nonsense = finding
        nonsense.code = "<script>"
        #expect(
            Self.found(
                Self.witness("web1"),
                Self.witness("db-1", findings: [finding, nonsense])
            ) == ["journal-failing db-1"]
        )
    }

    @Test func `a member that does not know some of the others is named`() {
        var blind = Self.witness("web3")
        blind.difference.missing = ["db-1", "db-2"]
        #expect(
            Self.found(Self.witness("web1"), Self.witness("web2"), blind) == ["partial-view web3"]
        )
        var others = ["web2", "web3"].map { Self.witness($0) }
        for index in others.indices { others[index].difference.extra = ["db-9"] }
        #expect(Self.found(Self.witness("web1"), others[0], others[1]) == ["partial-view web1"])
    }
}
