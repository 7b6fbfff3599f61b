// SPDX-License-Identifier: Apache-2.0

import LinkDiagnosis
import TestSupport
import Testing

/// Who tries whom, and what two link tests of a link mean together.
@Suite(.scoped) struct DoctorRunTests {
    private static let link = Link(from: "n0", to: "n1")

    private static func run(members: Int, limit: Duration = .seconds(2)) -> DoctorRun {
        let others = (1..<members).map { "n\($0)" }
        return DoctorRun(
            asker: "n0",
            living: others,
            testers: others,
            dead: [],
            probeTimeout: .milliseconds(500),
            limit: limit,
            seed: 7
        )
    }

    private static func linkTest(lost: Int = 0, roundTrip: Int = 1) -> LinkTest {
        var linkTest = LinkTest()
        (linkTest.small, linkTest.large) = (PacketTally(sent: 24, lost: lost), PacketTally(sent: 4))
        linkTest.roundTrip = lost < 24 ? .milliseconds(roundTrip) : nil
        (linkTest.connection, linkTest.bulk) = (.answered, .answered)
        return linkTest
    }

    private static func conclude(
        _ linkTests: LinkTest...,
        limit: Duration = .seconds(2)
    ) -> DoctorRun.Conclusion {
        var run = run(members: 2, limit: limit)
        for (index, linkTest) in linkTests.enumerated() {
            run.add(linkTest, of: link, isSecond: index > 0)
        }
        return run.conclusion()
    }

    @Test(arguments: ["n0", "n4"])
    func `one member that hears a dead one outweighs the link tests that meet silence`(
        hearer: String
    ) {
        var run = Self.run(members: 5)
        for (tester, targets) in run.firstRound() {
            for target in targets {
                run.add(Self.linkTest(), of: Link(from: tester, to: target), isSecond: false)
            }
        }
        var silence = Self.linkTest(lost: 24)
        (silence.connection, silence.bulk) = (.timedOut, .timedOut)
        for tester in ["n0", "n1", "n2", "n3"] {
            run.add(silence, of: Link(from: tester, to: "office"), isSecond: false)
        }
        #expect(run.conclusion().faults.map(\.cause) == [.unreachable])
        run.add(complaint: LinkState(.wrongAddress), of: Link(from: hearer, to: "office"))
        #expect(run.conclusion().faults.map(\.cause) == [.wrongAddress])
    }

    @Test(arguments: [2, 3, 64]) func `a small cluster tries all pairs`(members: Int) {
        let round = Self.run(members: members).firstRound()
        #expect(round.count == members)
        #expect(round.allSatisfy { Set($1).subtracting([$0]).count == members - 1 })
    }

    @Test(arguments: [65, 200, 5_000])
    func `a large cluster tries each member, with bounded work for each`(members: Int) {
        let round = Self.run(members: members).firstRound()
        #expect(Set(round.values.joined()).count == members)
        #expect(round.values.joined().count <= 4 * members)
        #expect(round.count <= DoctorRun.testerLimit)
        #expect(round.values.allSatisfy { $0.count <= DoctorRun.targetLimit })
    }

    @Test func `only a link that has lost something is tried again, in both directions`() {
        var run = Self.run(members: 3)
        for (tester, targets) in run.firstRound() {
            for target in targets {
                run.add(Self.linkTest(), of: Link(from: tester, to: target), isSecond: false)
            }
        }
        #expect(run.secondRound() == [:])
        run.add(Self.linkTest(lost: 1), of: Self.link, isSecond: false)
        #expect(run.secondRound() == ["n0": ["n1"], "n1": ["n0"]])
    }

    @Test func `a few lost packets are no fault, but those of both link tests add up`() {
        #expect(Self.conclude(Self.linkTest(lost: 2), Self.linkTest(lost: 1)).faults == [])
        let lossy = Self.conclude(Self.linkTest(lost: 2), Self.linkTest(lost: 3))
        #expect(lossy.faults.map(\.cause) == [.lossy])
    }

    @Test func `what fails once is not called well`() {
        #expect(
            Self.conclude(Self.linkTest(lost: 24), Self.linkTest()).faults.map(\.cause) == [
                .flapping
            ]
        )
        let paused = Self.conclude(Self.linkTest(roundTrip: 700), Self.linkTest())
        #expect(paused.faults == [] && paused.doubts == [Self.link])
    }

    @Test func `silence proves nothing if the link test had too little time`() {
        let hurried = Self.conclude(Self.linkTest(lost: 24), limit: .milliseconds(80))
        #expect(hurried.faults == [] && hurried.doubts == [Self.link])
    }

    @Test func `a tester that was paused itself blames no other member`() {
        var late = Self.linkTest(roundTrip: 900)
        late.isStalled = true
        #expect(Self.conclude(late, late).faults == [] && Self.conclude(late).doubts == [Self.link])
    }

    @Test func `a link whose connections came only at a later attempt is not called well`() {
        var late = Self.linkTest()
        late.connectsLate = true
        #expect(Self.conclude(late, Self.linkTest()).doubts == [Self.link])
    }

    @Test func `a member without a link test is untried, unless it has left`() {
        var run = Self.run(members: 3)
        #expect(run.conclusion().untried == ["n1", "n2"])
        run.add(Self.linkTest(lost: 24), of: Self.link, isSecond: false)
        run.excuse("n1")
        #expect(run.conclusion().untried == ["n2"] && run.conclusion().faults == [])
    }

    @Test func `a link test that connects refutes an earlier complaint of blocked TCP`() {
        var run = Self.run(members: 2)
        run.add(complaint: LinkState(.tcpBlocked), of: Self.link)
        #expect(run.conclusion().faults.map(\.cause) == [.tcpBlocked])
        run.add(Self.linkTest(), of: Self.link, isSecond: false)
        #expect(run.conclusion().faults.isEmpty)
    }
}
