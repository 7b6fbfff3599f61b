// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import Journal
import LinkDiagnosis
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// Which members are still shown after the node has forgotten them, and for how long.
@Suite(.scoped) struct MemberHistoryTests {
    private let clock = HandClock()

    private func history(_ retention: Retention = Retention()) -> MemberHistory {
        MemberHistory(retention: retention, clock: { [clock] in clock.reading })
    }

    private func names(_ history: MemberHistory, _ members: [Member] = []) -> [String] {
        history.roster(.of(members)).members.map(\.name)
    }

    @Test func `a member that died is shown for 72 hours, one that left for 24`() {
        let history = history()
        history.hear(.died("db-1"))
        history.hear(.left("web-1"))
        let first = history.roster(.of([]))
        #expect(first.members.map(\.state) == [.dead, .left])
        clock.pass(24 * 3_600_000 - 1)
        #expect(names(history) == ["db-1", "web-1"])
        #expect(history.roster(.of([])).version == first.version)
        clock.pass(1)
        #expect(names(history) == ["db-1"])
        #expect(history.roster(.of([])).version > first.version)
        clock.pass(48 * 3_600_000)
        #expect(names(history) == [])
    }

    @Test func `a member with duties stays beyond its time, until nothing misses it`() {
        let history = history()
        history.hear(.died("web-1", meta: #"{"pingd.sites":"x"}"#))
        history.release(["web-1"])
        clock.pass(1_000 * 3_600_000)
        history.hide("web-1", isPruned: false)
        #expect(names(history) == ["web-1"])
        history.release(["web-1"])
        #expect(names(history) == [])
    }

    @Test(arguments: [false, true])
    func `a forgotten member that stale gossip brings back is not listed, but one that answers is`(
        answers: Bool
    ) throws {
        let (history, node) = (history(), ScriptedNode())
        var test = LinkTest.flawless
        if !answers { test.roundTrip = nil }
        node.script.withLock { [test] in $0.linkTest = test }
        history.connect(to: node) {}
        history.hear(.died("db-1"))
        #expect(history.remove("db-1", from: history.roster(.of([]))) == .removed)
        clock.pass(1_000)
        history.hear(.changed(.joined(Member("db-1")), isSelf: false))
        history.hear(.died("db-1"))
        try eventually { names(history) == (answers ? ["db-1"] : []) }
    }

    @Test(arguments: [false, true])
    func `a death that only gossip tells does not bring a forgotten member back`(
        knowsOfForget: Bool
    ) {
        let (witness, newcomer) = (history(), history())
        witness.hear(.died("db-1"))
        #expect(witness.remove("db-1", from: witness.roster(.of([]))) == .removed)
        clock.pass(5_000)
        if knowsOfForget { _ = newcomer.adopt(witness.tombstones) }
        newcomer.adopt([Member("db-1").dead(since: newcomer.now)])
        #expect(names(newcomer) == (knowsOfForget ? [] : ["db-1"]))
        _ = newcomer.adopt(witness.tombstones)
        #expect(names(newcomer) == [])
    }

    @Test func `another node's tombstones are bounded, and malformed ones are skipped`() throws {
        let odd =
            #"{"name":"a","reason":"later","age":1},"#
            + #"{"name":"b","reason":"expired","age":\#(UInt64.max)}"#
        let many = (0..<5_000).map { #",{"name":"n\#($0)","reason":"forgotten","age":5,"x":[]}"# }
        let read = try Tombstones(json: Array("[\(odd)\(many.joined())]".utf8), at: 100)
        #expect(read.byName.count == Tombstones.limit && read.byName["n0"]?.time == 95)
        #expect(read.byName["a"] == nil && read.byName["b"] == nil)
        #expect(try Tombstones(json: read.json(at: 200), at: 200) == read)
    }

    @Test func `a wrong time of day ends nothing`() {
        let history = history()
        history.hear(.died("db-1"))
        clock.setWall(by: 365 * 24 * 3_600_000)
        #expect(names(history) == ["db-1"])
    }

    @Test func `with no time to keep members they are shown as long as the node has them`() {
        var retention = Retention()
        (retention.dead, retention.left) = (.zero, .zero)
        let history = history(retention)
        history.hear(.died("db-1"))
        #expect(names(history, [Member("db-1", .dead)]) == ["db-1"])
        #expect(names(history) == [])
    }

    @Test func `the former members stand among the others, which the node knows better`() {
        let history = history()
        for name in ["z", "b", "d"] { history.hear(.died(name)) }
        let members = [Member("a"), Member("c"), Member("d", .suspect)]
        let roster = history.roster(.of(members))
        #expect(roster.members.map(\.name) == ["a", "b", "c", "d", "z"])
        #expect(roster.members.map(\.state) == [.alive, .dead, .alive, .suspect, .dead])
        #expect(roster.member(named: "b")?.state == .dead)
    }

    @Test func `a member that comes back is missing at no moment`() {
        let history = history()
        history.hear(.died("db-1"))
        history.hear(.changed(.joined(Member("db-1")), isSelf: false))
        // The node has not published its new snapshot yet.
        history.removeMembers(returnedIn: .of([]))
        #expect(names(history) == ["db-1"])
        history.removeMembers(returnedIn: .of([Member("db-1")]))
        #expect(names(history, [Member("db-1")]) == ["db-1"])
        #expect(names(history) == [])
    }

    @Test func `of more than 10,000 former members the oldest go`() {
        let history = history()
        for number in 0..<10_003 {
            clock.pass(1)
            history.hear(number % 2 == 0 ? .died("n\(number)") : .left("n\(number)"))
        }
        let roster = history.roster(.of([]))
        #expect(roster.members.count == 10_000)
        #expect(
            (0..<5).map { roster.member(named: "n\($0)") != nil } == [
                false, false, false, true, true,
            ]
        )
    }

    @Test func `a member that was removed is hidden while the node still has it`() {
        let history = history()
        history.hear(.died("db-1"))
        let snapshot = MemberSnapshot.of([Member("db-1", .dead), Member("web-1")])
        let before = history.roster(snapshot).version
        #expect(history.remove("web-1", from: history.roster(snapshot)) == .alive)
        #expect(history.remove("db-2", from: history.roster(snapshot)) == .unknown)
        #expect(history.remove("db-1", from: history.roster(snapshot)) == .removed)
        #expect(history.roster(snapshot).members.map(\.name) == ["web-1"])
        #expect(history.roster(snapshot).version > before)
        #expect(history.remove("db-1", from: history.roster(snapshot)) == .unknown)
        #expect(names(history, [Member("db-1")]) == ["db-1"])
    }

    @Test func `the cause of a death and what led to it are kept`() throws {
        let history = history()
        history.hear(.missed("db-1", .refused))
        #expect(history.troubles.keys.sorted() == ["db-1"])
        history.hear(.changed(.suspected(Member("db-1", .suspect)), isSelf: false))
        history.hear(.died("db-1"))
        let roster = history.members(in: .of([]))
        #expect(roster.causes == ["db-1": "process-ended"])
        let entries = history.latest(of: "db-1", limit: 10)
        #expect(entries.map(\.type) == ["member-dead", "member-suspect"])
        let death = try #require(entries.first)
        #expect(death.cause == "process-ended")
        #expect(death.summary.hasPrefix("db-1 is dead: "))
        #expect(death.evidence.map(\.kind).contains("tcp-ping"))
    }

    @Test func `a direct answer ends the trouble`() {
        let history = history()
        let node = ScriptedNode()
        history.connect(to: node) {}
        history.hear(.missed("db-1", .refused, at: 1_000))
        node.probe("db-1", in: .milliseconds(1), at: 2_000)
        #expect(history.troubles.isEmpty)
        history.hear(.missed("db-1", .timedOut, at: 3_000))
        #expect(history.troubles["db-1"]?.map(\.at.unixMilliseconds) == [3_000])
    }

    @Test(arguments: [-8, 8] as [Int64])
    func `a step of the clock neither keeps a trouble nor hides one`(days: Int64) {
        let history = history()
        let node = ScriptedNode()
        history.connect(to: node) {}
        let (before, after) = (NodeTime(1_000, wrongBy: days * 86_400_000), NodeTime(2_000))
        for (name, missedAt, answeredAt) in [("well", before, after), ("sick", after, before)] {
            let fact = MemberObservation.Fact.missedProbe(.timedOut)
            history.hear(.observed(.init(name: name, address: "", at: missedAt, fact: fact)))
            node.latestProbes.add(name, roundTrip: .milliseconds(1), endedAt: answeredAt)
        }
        #expect(history.troubles.keys.sorted() == ["sick"])
    }

    @Test func `what becomes known of a probe later takes the place of its first report`() {
        var troubles = MemberTroubles()
        var probe = MissedProbe(duration: .seconds(1), isFailed: true, streamPing: .timedOut)
        troubles.add(.init("db-1", .probeMissed(probe), at: 1_000), lastAnswer: nil)
        troubles.add(.init("db-1", .accused(by: "web-1"), at: 1_100), lastAnswer: nil)
        (probe.contact, probe.isUpdate) = (.heard, true)
        troubles.add(.init("db-1", .probeMissed(probe), at: 1_200), lastAnswer: nil)
        probe.isUpdate = false
        let expected: [MemberObservation] = [
            .init("db-1", .probeMissed(probe), at: 1_000),
            .init("db-1", .accused(by: "web-1"), at: 1_100),
        ]
        #expect(troubles.of("db-1", lastAnswer: nil) == expected)
        // The member has answered since, so the old probe is no trouble any more.
        probe.isUpdate = true
        troubles.add(.init("db-1", .probeMissed(probe), at: 1_300), lastAnswer: NodeTime(1_250))
        #expect(troubles.observations.isEmpty)
    }

    @Test func `what the node says of itself is no news, but for a claim of its name`() {
        let history = history()
        history.hear(.changed(.left(Member("node1", .left)), isSelf: true))
        let claim = MemberEvent.conflict(existing: Member("node1"), claimant: Member("node1"))
        history.hear(.changed(claim, isSelf: true))
        #expect(names(history) == [])
        #expect(history.latest(of: "node1", limit: 9).map(\.type) == ["name-conflict"])
    }

    // MARK: Limits

    @Test func `members that flap for hours take bounded memory`() {
        var former = FormerMembers(retention: Retention())
        var troubles = MemberTroubles()
        let table = MemberSnapshot.of((0..<1_000).map { "n\($0)" }.sorted().map { Member($0) })
        for round in 0..<20 {
            for number in 0..<1_000 {
                let name = "n\(number)"
                let at = Int64(round * 10_000 + number)
                let member = Member(name, .dead)
                former.insert(.init(member, cause: nil, .died, at: at))
                former.welcome(name, joinedAt: 0)
                if case .observed(let missed) = NodeEvent.missed(name, .timedOut, at: at) {
                    troubles.add(missed, lastAnswer: nil)
                }
            }
            _ = former.removeReturned(in: table)
        }
        #expect(former.order.values.reduce(0) { $0 + $1.count } < 10_000)
        #expect(troubles.observations.values.allSatisfy { $0.count == MemberTroubles.ofOneKind })
        for name in (0..<20_000).map({ "m\($0)" }) {
            for fact in [MemberObservation.Fact.refuted, .accused(by: "x"), .declaredDead(by: "x")]
            {
                troubles.add(.init(name, fact, at: 2_000_000), lastAnswer: nil)
            }
        }
        let count = troubles.observations.values.reduce(0) { $0 + $1.count }
        #expect((1...MemberTroubles.limit).contains(count))
    }

    @Test func `the history has the newest 10,000 entries`() {
        var log = HistoryLog(above: 7)
        for number in UInt64(8)...10_010 {
            log.append(HistoryEntry(number, "n", bytes: 100))
        }
        #expect(log.entries.count == 10_000)
        #expect(log.entries.first?.number == 11 && log.last == 10_010)
        for number in UInt64(10_011)...10_030 {
            log.append(HistoryEntry(number, "n", bytes: 1 << 20))
        }
        #expect(log.entries.reduce(0) { $0 + $1.json.count } <= HistoryLog.byteLimit)
        #expect(log.entries.last?.number == 10_030)
    }
}

/// With a journal the former members and the history outlive the node.
@Suite(.scoped) struct KeptHistoryTests {
    private let clock = HandClock()
    private let folder: DataFolder

    init() throws { folder = try DataFolder() }

    private func run<Answer>(_ body: (MemberHistory) throws -> Answer) async throws -> Answer {
        let journal = try folder.open()
        let history = try await MemberHistory.keeping(in: journal) { [clock] in clock.reading }
        let answer = try body(history)
        await history.save()
        await journal.close()
        return answer
    }

    @Test func `after a restart the dead are shown since when and why, as before`() async throws {
        let before = try await run { history in
            history.hear(.missed("db-1", .refused))
            history.hear(.died("db-1", meta: #"{"zone":"1a"}"#))
            history.hear(.left("web-1"))
            history.hear(.died("back"))
            history.hear(.changed(.joined(Member("back")), isSelf: false))
            history.removeMembers(returnedIn: .of([Member("back")]))
            return (history.members(in: .of([])), history.page(HistoryFilter()))
        }
        clock.pass(3_600_000)
        let after = try await run { history in
            (history.members(in: .of([])), history.page(HistoryFilter()))
        }
        #expect(after.0.snapshot.members == before.0.snapshot.members)
        #expect(after.0.snapshot.members.map(\.name) == ["db-1", "web-1"])
        #expect(after.0.causes == ["db-1": "process-ended"])
        #expect(after.1.entries.map(\.json) == before.1.entries.map(\.json))
        #expect(after.1.last == before.1.last)
    }

    @Test func `the time for which a node was away counts`() async throws {
        try await run { $0.hear(.died("db-1")) }
        clock.pass(72 * 3_600_000)
        let members = try await run { $0.roster(.of([])).members }
        #expect(members.isEmpty)
    }

    @Test func `who was removed or has come back is gone after a restart, too`() async throws {
        try await run { history in
            for name in ["a", "b", "c"] { history.hear(.died(name)) }
        }
        try await run { history in
            #expect(history.remove("a", from: history.roster(.of([]))) == .removed)
            history.hear(.changed(.joined(Member("b")), isSelf: false))
            history.removeMembers(returnedIn: .of([Member("b")]))
        }
        let members = try await run { $0.roster(.of([])).members }
        #expect(members.map(\.name) == ["c"])
    }

    @Test func `changes reach the journal by themselves`() async throws {
        let journal = try folder.open()
        let history = try await MemberHistory.keeping(in: journal)
        history.hear(.died("db-1"))
        while try await journal.perform(.roster()).isEmpty {
            await withCheckedContinuation { turn in
                journal.after(.milliseconds(10)) { turn.resume() }
            }
        }
        let entries = try await journal.perform(.history())
        #expect(entries.map(\.type) == ["member-dead"])
        await journal.close()
    }
}
