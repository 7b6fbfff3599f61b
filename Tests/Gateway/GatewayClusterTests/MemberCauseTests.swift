// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import LinkDiagnosis
import Memberlist
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayTestSupport

/// From what a healthy node observes to the cause.
@Suite(.scoped) struct MemberCauseTests {
    typealias Fact = MemberObservation.Fact

    static func observations(_ facts: [Fact]) -> [MemberObservation] {
        facts.enumerated().map { index, fact in
            MemberObservation(
                name: "db-1",
                address: "10.0.0.7:7946",
                at: NodeTime(1_795_341_600_000 + Int64(index) * 1_000),
                fact: fact
            )
        }
    }

    private static let saved = Fact.missedProbe(.answered, isFailed: false)
    private static let savedButHeard = Fact.missedProbe(.timedOut, .heard, isFailed: false)

    private static let cases: [([Fact], MemberCause?)] = [
        // The seven of the acceptance.
        ([Fact.missedProbe(.refused)], .processEnded),
        ([saved, saved, saved], .udpBlocked),
        ([Fact.missedProbe(.timedOut, .heard)], .oneWay),
        ([savedButHeard, savedButHeard, savedButHeard], .oneWay),
        ([Fact.missedProbe(.unanswered)], .unresponsive),
        ([Fact.missedProbe(.stranger, .otherKey)], .otherKey),
        ([.nameClaimed(from: "10.0.0.8:7946")], .nameClaimed),
        ([Fact.missedProbe(.noRoute, .heardFrom("10.0.0.9:7946"))], .wrongAddress),
        // An answer at the address outranks the source of packets.
        ([Fact.missedProbe(.answered, .heardFrom("10.0.0.7:1024"))], .udpBlocked),
        // Nothing answers.
        ([Fact.missedProbe(.timedOut)], .unreachable),
        ([Fact.missedProbe(.noRoute)], .unreachable),
        ([Fact.missedProbe(.notTried)], .unreachable),
        ([Fact.missedProbe(.timedOut, .otherLabel)], .otherLabel),
        // Lost packets are no trouble.
        ([], nil), ([saved], nil), ([saved, saved], nil),
        ([Fact.missedProbe(.timedOut), .refuted], nil),
        // What others say, and what this node can say itself.
        ([.accused(by: "web2")], .reportedByOthers),
        ([.accused(by: "web2"), .refuted], nil),
        ([.declaredDead(by: "web2")], .reportedByOthers),
        (
            [.accused(by: "web2"), Fact.missedProbe(.refused), .declaredDead(by: "web2")],
            .processEnded
        ),
        (
            [Fact.missedProbe(.refused), .suspicionExpired(after: .seconds(3), confirmations: 1)],
            .processEnded
        ),
        // The newest observation counts: a machine goes off after its program.
        ([Fact.missedProbe(.refused), Fact.missedProbe(.timedOut)], .unreachable),
        // A node that stood still does not blame others, unless it has an answer.
        ([Fact.missedProbe(.timedOut, pause: .seconds(4))], .selfImpaired),
        ([Fact.missedProbe(.answered, pause: .seconds(4))], .selfImpaired),
        ([Fact.missedProbe(.refused, pause: .seconds(4))], .processEnded),
        (
            [Fact.missedProbe(.unanswered), Fact.missedProbe(.timedOut, pause: .seconds(4))],
            .unresponsive
        ),
        (
            [Fact.missedProbe(.timedOut, pause: .seconds(4)), .accused(by: "web2")],
            .reportedByOthers
        ),
        // The pings of a namesake come from its own address.
        (
            [
                .nameClaimed(from: "10.0.0.8:7946"),
                Fact.missedProbe(.timedOut, .heardFrom("10.0.0.8:7946")),
            ],
            .nameClaimed
        ),
        ([.nameClaimed(from: "10.0.0.8:7946"), Fact.missedProbe(.refused)], .processEnded),
    ]

    @Test(arguments: cases.indices)
    func `what was observed leads to the cause`(index: Int) {
        let (facts, cause) = Self.cases[index]
        #expect(MemberCause.judge(Self.observations(facts)) == cause, "\(facts)")
    }

    @Test(arguments: MemberCause.allCases)
    func `each cause has a reason and an advice that name the place`(cause: MemberCause) {
        let diagnosis = Diagnosis(cause, of: "db-1", at: "10.0.0.7:7946")
        #expect(!diagnosis.reason.isEmpty && !diagnosis.reason.hasSuffix("."))
        #expect(diagnosis.advice.hasSuffix("."))
        #expect(diagnosis.reason.first?.isUppercase == false)
    }

    @Test func `a name in a command to copy is one word of the shell`() {
        let observations = Self.observations([.accused(by: "web2$(id)")])
        let advice = Diagnosis(observations, of: "db-1", at: "10.0.0.7:7946")?.advice
        #expect(advice?.contains("pingctl status --local --node 'web2$(id)', or") == true)
    }

    @Test func `the advice on a blocked port names port, member and address`() throws {
        let observations = Self.observations([Self.saved, Self.saved, Self.saved])
        let found = Diagnosis(observations, of: "db-1", at: "10.0.0.7:7946")
        let diagnosis = try #require(found)
        #expect(diagnosis.reason == "it responds over TCP, but not over UDP")
        #expect(
            diagnosis.advice == "Allow UDP to port 7946 of db-1 (10.0.0.7) in the firewall."
        )
    }

    @Test func `the other address of a member is in the words`() throws {
        let wrong = Diagnosis(
            Self.observations([Fact.missedProbe(.noRoute, .heardFrom("10.0.0.9:7946"))]),
            of: "db-1",
            at: "192.168.1.2:7946"
        )
        #expect(try #require(wrong).reason.contains("packets come from 10.0.0.9:7946"))
        #expect(try #require(wrong).advice.contains("such as 10.0.0.9."))
        let claimed = Diagnosis(
            Self.observations([.nameClaimed(from: "10.0.0.8:7946")]),
            of: "db-1",
            at: "10.0.0.7:7946"
        )
        #expect(try #require(claimed).reason.contains("10.0.0.8:7946"))
    }

    @Test(arguments: [
        Fact.missedProbe(.timedOut, .heardFrom("10.0.0.7:1024")), Fact.missedProbe(.stranger),
    ])
    func `another address is advised only if one is known`(fact: Fact) {
        let found = Diagnosis(Self.observations([fact]), of: "db-1", at: "10.0.0.7:7946")
        #expect(found?.cause == .wrongAddress && found?.advice.contains("--advertise") == false)
    }

    @Test func `who is to be renamed is said when the members were asked`() throws {
        let claim = MemberObservation.Fact.nameClaimed(from: "10.0.0.8:7946")
        for (isOwn, address) in [(true, "10.0.0.8:7946"), (false, "10.0.0.7:7946")] {
            let vote = MemberObservation.Fact.nameVoted(
                isOwn: isOwn,
                forOwn: isOwn ? 2 : 1,
                of: 3,
                against: "10.0.0.8:7946"
            )
            let observations = Self.observations([claim, vote])
            let found = Diagnosis(observations, of: "db-1", at: "10.0.0.7:7946")
            let advice = try #require(found).advice
            #expect(advice.hasPrefix("Give the node at \(address) another name"))
            #expect(advice.contains("--name") == !isOwn)
            #expect(EvidenceBody.describing(observations[1]).map(\.kind) == ["vote"])
        }
    }

    @Test func `a missed ping is told as what was tried and heard, a sentence each`() {
        let probe = Fact.missedProbe(.refused, .heard, pause: .milliseconds(4_200))
        let bodies = Self.observations([probe]).flatMap { EvidenceBody.describing($0) }
        #expect(
            bodies.map(\.kind) == ["ping", "indirect-ping", "tcp-ping", "packets", "own-state"]
        )
        #expect(bodies.map(\.result) == ["no-answer", "not-reached", "refused", "heard", "paused"])
        #expect(bodies[1].by == "web2")
        #expect(bodies[4].text == "This node was paused for 4.2 s shortly before.")
        #expect(bodies.allSatisfy { $0.text.hasSuffix(".") })
        #expect(bodies[0].at == "2026-11-22T10:00:00.000Z")
    }
}
