// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// Joins of large clusters (protocol §13.4).
@Suite(.scoped) struct TableGrowthTests {
    private func join(_ participant: inout Participant, _ members: Range<Int>) throws {
        let nodes = members.map { number in
            PushNodeState(
                name: MemberName("m\(number)"),
                endpoint: VirtualCluster.home(number),
                metadata: [],
                incarnation: 1,
                state: 0,
                versions: participant.local.versions
            )
        }
        let stream = try #require(participant.join(nodes[0].endpoint, at: .origin).streams.first)
        _ = try participant.receive(
            PushPull(join: true, nodes: nodes),
            answering: stream.id,
            at: .origin
        )
    }

    private func started() -> (Participant, queued: Int) {
        var participant = Participant.fixture(.lan, peers: 0)
        _ = participant.start(at: .origin)
        return (participant, participant.queuedBroadcasts)
    }

    @Test(arguments: [(32, 32), (33, 0)])
    func `a newcomer gossips on a small table, and not a large one`(size: Int, told: Int) throws {
        var (participant, own) = started()
        try join(&participant, 0..<size)
        #expect(participant.memberCount == size + 1 && participant.queuedBroadcasts == own + told)
    }

    @Test func `a node between two tables gossips what either lacks`() throws {
        var (participant, own) = started()
        try join(&participant, 0..<100)
        try join(&participant, 0..<100)
        #expect(participant.queuedBroadcasts == own)
        try join(&participant, 10..<105)
        #expect(participant.queuedBroadcasts == own + 10 + 5)
    }

    @Test(arguments: [(15, false), (16, true)])
    func `fast growth brings one push and pull forward`(size: Int, isSoon: Bool) throws {
        var (participant, _) = started()
        try join(&participant, 0..<size)
        let due = try #require(participant.nextPushPull)
        #expect(isSoon ? due == .seconds(7.5) : due >= .seconds(30))
        participant.pushPullTick(at: due)
        #expect(participant.nextPushPull == due + .seconds(30))
    }
}
