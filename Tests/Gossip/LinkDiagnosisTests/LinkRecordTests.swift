// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import TestSupport
import Testing

/// What ordinary traffic shows of a link.
@Suite(.scoped) struct LinkRecordTests {
    private static func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    /// One probe a second: `.` is answered, `m` missed but saved, `x` failed, `l` answered late.
    private static func record(_ probes: String) -> LinkRecord {
        var record = LinkRecord()
        for (second, probe) in probes.enumerated() {
            guard probe != "." else {
                record.pingAnswered(after: .milliseconds(1), at: at(second))
                continue
            }
            record.pingMissed(since: at(second))
            record.probeEnded(
                silentHelpers: probe == "x" ? 3 : 0,
                isFailed: probe == "x",
                at: at(second)
            )
            if probe == "l" { record.pingAnsweredLate(after: .milliseconds(700), at: at(second)) }
        }
        return record
    }

    @Test(
        arguments: [
            ("....m.....m.....", nil), ("..xxxxxxxx......", nil), ("..m.mm..m..m.m..", .lossy),
            ("..xxx...xxx...xxx..", .flapping), ("......lll", .slow), ("...l.l.l.l", nil),
            ("m.m.m.m.........", nil),
        ] as [(String, MemberCause?)]
    )
    func `the pattern of the last pings tells the faults apart`(probes: String, cause: MemberCause?)
    {
        #expect(Self.record(probes).trouble(isAlive: true, at: Self.at(20))?.cause == cause)
    }

    @Test func `a block needs more missed pings than loss would give, and keeps its beginning`() {
        #expect(!Self.record("..mmmmmm").isBlocked)
        let blocked = Self.record("..xxxx")
        #expect(blocked.isBlocked && blocked.silentSince == Self.at(2))
    }

    @Test func `three crashes are a loop for a while, and restarts after a leave are not`() {
        var (crashing, rolling) = (LinkRecord(), LinkRecord())
        for second in [10, 20, 30] {
            crashing.restarted(at: Self.at(second))
            rolling.left()
            rolling.restarted(at: Self.at(second))
        }
        let loop = crashing.trouble(isAlive: true, at: Self.at(35))
        #expect(loop?.cause == .crashLoop && loop?.since == Self.at(10))
        #expect(crashing.trouble(isAlive: true, at: Self.at(200)) == nil)
        #expect(rolling.trouble(isAlive: true, at: Self.at(35)) == nil)
    }

    @Test func `TCP is blocked only if UDP was answered between two failures`() {
        var record = LinkRecord()
        for second in [1, 2] { record.connectionFailed(nil, isBrief: false, at: Self.at(second)) }
        record.pingAnswered(after: .milliseconds(1), at: Self.at(3))
        #expect(record.trouble(isAlive: true, at: Self.at(3)) == nil)
        record.connectionFailed(nil, isBrief: false, at: Self.at(4))
        #expect(record.trouble(isAlive: true, at: Self.at(5))?.cause == .tcpBlocked)
        // Without a further attempt, the block is not known to last.
        #expect(record.trouble(isAlive: true, at: Self.at(125)) == nil)
        record.connectionMade()
        #expect(record.trouble(isAlive: true, at: Self.at(6)) == nil)
    }

    @Test func `a message that has waited for ten seconds is stuck`() {
        var record = LinkRecord()
        record.waitingSince = Self.at(0)
        #expect(record.trouble(isAlive: true, at: Self.at(9)) == nil)
        #expect(record.trouble(isAlive: true, at: Self.at(10))?.cause == .stuck)
    }
}
