// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobQueue
import Journal
import Logging
import Synchronization
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayJobs
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// A gateway whose members come from something that is no node.
@Suite(.scoped) struct MemberSourceTests {
    private final class Source: MemberSource {
        let members = Watched([Member("db")])
        let readiness = Node.Readiness(wantsToJoin: false, hasJoined: true, isLeaving: false)

        /// Runs once, while a reader has the snapshot and nothing else yet.
        let interruption = Mutex<(@Sendable () -> Void)?>(nil)

        var snapshot: MemberSnapshot {
            let members = members.value
            interruption.withLock { $0.take() }?()
            return MemberSnapshot(version: UInt64(members.count), localName: "", members: members)
        }
        var snapshotVersion: UInt64 { snapshot.version }

        func perform(_ work: @escaping @Sendable () -> Void) { work() }
    }

    @Test func `a member that returns while the roster is read is not missing`() {
        let (source, history) = (Source(), MemberHistory())
        let roster = Roster(source, history: history)
        history.hear(.died("web"))
        #expect(roster.isComplete)
        source.interruption.withLock {
            $0 = {
                history.hear(.changed(.joined(Member("web")), isSelf: false))
                source.members.update { $0.append(Member("web")) }
                roster.nodeHasPublished()
            }
        }
        #expect(roster.soFar.snapshot.members.map(\.name) == ["db", "web"])
    }

    @Test(arguments: [true, false])
    func `a holder's jobs stay missed when Serf turns its death into a leave`(hasDied: Bool)
        async throws
    {
        let tags = NodeAdvertisement.metadata(tags: [], nil, jobs: JobTag(.holding, run: 1))
        let meta = String(decoding: tags, as: UTF8.self)
        func absent(by history: MemberHistory) -> [String]? {
            HolderDirectory(Roster(Source(), history: history), ownRun: nil).view?.absent
        }
        let journal = try DataFolder().open()
        let now = ClockReading(wall: Member("web").sinceUnixMilliseconds, steady: 1, boot: 1)
        let history = try await MemberHistory.keeping(in: journal) { now }
        if hasDied { history.hear(.died("web", meta: meta)) }
        history.hear(.changed(.left(Member("web", .left, meta: meta)), isSelf: false))
        #expect(absent(by: history) == (hasDied ? ["web"] : []))

        await history.save()
        let restarted = try await MemberHistory.keeping(in: journal) { now }
        #expect(absent(by: restarted) == (hasDied ? ["web"] : []))
        restarted.hear(.changed(.joined(Member("web", meta: meta)), isSelf: false))
        restarted.hear(.changed(.left(Member("web", .left, meta: meta)), isSelf: false))
        #expect(absent(by: restarted) == [])
        await journal.close()
    }

    @Test(arguments: [
        JobTag(.holding, run: 2), JobTag(.stopped, run: 1), JobTag(.draining, run: 1),
    ])
    func `a holder's restart, stop or drain moves the queues of which it was the first`(tag: JobTag)
        throws
    {
        func holder(_ name: String, _ tag: JobTag) -> Member {
            let tags = NodeAdvertisement.metadata(tags: [], nil, jobs: tag)
            return Member(name, meta: String(decoding: tags, as: UTF8.self))
        }
        let source = Source()
        source.members.update { $0 = ["a", "b", "c"].map { holder($0, JobTag(.holding, run: 1)) } }
        let roster = Roster(source, history: MemberHistory())
        let directory = HolderDirectory(roster, ownRun: nil)
        let before = try #require(directory.view)
        let queues = (1...30).map { "q\($0)" }
        let own = Set(queues).filter { before.members.holders(of: $0).first == "a" }
        try #require(1..<30 ~= own.count)

        let time = ContinuousClock.now
        source.members.update { $0 = [holder("a", tag)] + $0.dropFirst() + [Member("db")] }
        roster.nodeHasPublished()
        let after = try #require(directory.view)
        #expect(after.moved(among: queues, after: time) == own)
        #expect(after.moved(among: queues, after: .now).isEmpty)
    }

    @Test func `a cluster forms while members keep coming, and not when one node restarts`() {
        func roster(later: Int) -> MemberSnapshot {
            let times = [Int64](repeating: 0, count: 500) + (0..<later).map { Int64(2_000 + $0) }
            return .of(
                times.enumerated().map { number, time in
                    Member("m\(number)", .alive, since: time)
                }
            )
        }
        let watch = FormingWatch()
        #expect(!watch.isForming(roster(later: 0), at: 5_000))
        #expect(!watch.isForming(roster(later: 32), at: 5_000))
        #expect(watch.isForming(roster(later: 33), at: 5_000))
        #expect(!watch.isForming(roster(later: 33), at: 63_000))
    }

    @Test func `a probe that was missed while the cluster formed is no trouble afterwards`() {
        let history = MemberHistory()
        let miss = MemberObservation(
            "db",
            MemberObservation.Fact.missedProbe(.unanswered),
            at: 1_000
        )
        history.hear(.observed(miss))
        let roster = history.members(in: .of([Member("node1"), Member("db")]))
        var watch = MemberWatch(history: history, NodeReport(named: "node1"), at: 9_000)
        for (formedAt, codes) in [(nil, ["unresponsive"]), (999, ["unresponsive"]), (1_000, [])]
            as [(Int64?, [String])]
        {
            watch.formedAt = formedAt.map { NodeTime($0).instant }
            let troubles = watch.troubles(in: roster, RosterFacts().members(of: roster.snapshot))
            #expect(troubles.map(\.code) == codes)
        }
    }

    @Test func `a claim to a name ends, also if the clock is set back`() {
        let history = MemberHistory()
        let claim = MemberEvent.conflict(existing: Member("db"), claimant: Member("db", port: 1))
        history.hear(.changed(claim, isSelf: false))
        let roster = history.members(in: .of([Member("node1"), Member("db")]))
        let troubles = [-3_600_000, 0, 3_600_000].map { step in
            MemberWatch(history: history, NodeReport(named: "node1"), at: history.now + step)
                .troubles(in: roster, RosterFacts().members(of: roster.snapshot)).count
        }
        #expect(troubles == [0, 1, 0])
    }

    @Test func `it serves the members and their changes, and no route that acts`() async throws {
        let source = Source()
        let served = try ServedNode.reading(source)
        let before: MembersBody = try served.ask("GET /members").decoded()
        #expect(before.members.map(\.name) == ["db"])

        let waiting = try served.open("GET /members?after=\(before.version)&wait=5m")
        source.members.update { $0.append(Member("web")) }
        served.core.receive(.changed(.joined(Member("web")), isSelf: false))
        served.core.didPublish()
        let after: MembersBody = try waiting.lastResponse().decoded()
        #expect(after.members.map(\.name) == ["db", "web"])
        #expect(try served.ask("GET /history").body.contains("web"))
        for path in ["/healthz", "/readyz", "/owner?key=a", "/sd/prometheus?port=1"] {
            #expect(try served.ask("GET \(path)").status == 200, "\(path)")
        }
        #expect(try served.post(#"{"text":"a"}"#).status == 404)
    }
}
