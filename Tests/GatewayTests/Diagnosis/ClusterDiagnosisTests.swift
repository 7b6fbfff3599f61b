// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Memberlist
import TestSupport
import Testing

@testable import Gateway

/// From the views of several members to one finding for each cause.
@Suite(.scoped) struct ClusterDiagnosisTests {
    private typealias Witness = ClusterDiagnosis.Witness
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
            evidence: ["A ping over UDP got no answer."]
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

    private static func findings(_ witnesses: Witness...) -> [FindingBody] {
        let findings = ClusterDiagnosis(asker: "web1", witnesses: witnesses).findings
        for finding in findings {
            #expect(FindingCode.everyCode.contains(finding.code))
            #expect(finding.summary.hasSuffix("."), "\(finding.summary)")
            #expect(finding.advice.hasSuffix("."), "\(finding.advice)")
            #expect(finding.evidence.allSatisfy { $0.hasSuffix(".") }, "\(finding.evidence)")
        }
        return findings
    }

    /// `code member`, for each finding.
    private static func found(_ witnesses: Witness...) -> [String] {
        ClusterDiagnosis(asker: "web1", witnesses: witnesses).findings
            .map { "\($0.code) \($0.member ?? "-")" }
    }

    @Test func `members that agree that all is well give no finding`() {
        #expect(Self.found(Self.witness("web1"), Self.witness("web2"), Self.witness("db-1")) == [])
    }

    @Test func `five witnesses of one death make one finding that names them`() throws {
        let dead = Self.trouble("db-1", .processEnded, .dead)
        let heard = Self.trouble("db-1", .reportedByOthers, .dead)
        let findings = Self.findings(
            Self.witness("web1", [heard]),
            Self.witness("web2", [dead]),
            Self.witness("web3", [heard]),
            Self.witness("web4", [dead]),
            Self.witness("web5", [heard])
        )
        #expect(findings.map(\.code) == ["process-ended"])
        #expect(findings[0].member == "db-1" && findings[0].severity == "error")
        #expect(
            findings[0].evidence.contains(
                "web1, web3, web4 and 1 more also reported a problem with it."
            )
        )
    }

    @Test func `a member whose UDP is blocked is named, and not those that it blames`() {
        let blamed = ["web1", "web2", "web3"].map { Self.trouble($0, .udpBlocked) }
        let blocked = Self.trouble("db-1", .udpBlocked)
        #expect(
            Self.found(
                Self.witness("web1", [blocked]),
                Self.witness("web2", [blocked]),
                Self.witness("web3", [blocked]),
                Self.witness("db-1", blamed)
            ) == ["udp-blocked db-1"]
        )
        // Of two, the other one.
        #expect(
            Self.found(
                Self.witness("web1", [blocked]),
                Self.witness("db-1", [Self.trouble("web1", .udpBlocked)])
            ) == ["udp-blocked db-1"]
        )
    }

    @Test func `a way that is blocked between two is told with both names`() {
        let findings = Self.findings(
            Self.witness("web1"),
            Self.witness("web2", [Self.trouble("db-1", .oneWay)]),
            Self.witness("web3"),
            Self.witness("db-1", [Self.trouble("web2", .unreachable)])
        )
        #expect(findings.map(\.code) == ["one-way"])
        #expect(findings[0].summary.contains("web2") && findings[0].summary.contains("db-1"))
    }

    @Test func `a member that alone has trouble with all others is at fault itself`() {
        let blamed = ["web1", "web2", "web3"].map { Self.trouble($0, .unreachable, .suspect) }
        #expect(
            Self.found(
                Self.witness("web1"),
                Self.witness("web2"),
                Self.witness("web3"),
                Self.witness("db-1", blamed)
            ) == ["unreachable db-1"]
        )
    }

    @Test func `a member that is dead for one and alive for the others has views that differ`() {
        let findings = Self.findings(
            Self.witness("web1"),
            Self.witness("web2", [Self.trouble("db-1", nil, .dead)]),
            Self.witness("web3"),
            Self.witness("db-1")
        )
        #expect(findings.map(\.code) == ["views-differ"])
        #expect(findings[0].since != nil && findings[0].summary.contains("web2"))
    }

    @Test func `a name that two nodes use is one finding, also with its owner among the views`() {
        let claimed = Self.trouble("db-1", .nameClaimed)
        #expect(
            Self.found(
                Self.witness("web1", [claimed]),
                Self.witness("web2"),
                Self.witness("web3"),
                Self.witness("db-1", [claimed])
            ) == ["name-claimed db-1"]
        )
    }

    @Test func `two deaths are two findings, many of one cause are one`() {
        let two = [
            Self.trouble("db-1", .processEnded, .dead), Self.trouble("db-2", .unresponsive, .dead),
        ]
        #expect(
            Set(Self.found(Self.witness("web1", two), Self.witness("web2", two)))
                == ["process-ended db-1", "unresponsive db-2"]
        )
        let many = (1...60).map { Self.trouble("db-\($0)", .processEnded, .dead) }
        let findings = Self.findings(Self.witness("web1", many), Self.witness("web2", many))
        #expect(findings.map(\.member) == [nil])
        #expect(findings[0].summary.hasPrefix("60 members "))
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
        #expect(Verdict(findings, unchecked: []) == .well)
        #expect(findings[0].evidence == ["1.0.0: web1 and web2.", "0.9.0: db-1."])
    }

    @Test func `what a member says of itself is told under its name, and nonsense is not`() {
        let finding = FindingBody(
            .journalFailing,
            .error,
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
