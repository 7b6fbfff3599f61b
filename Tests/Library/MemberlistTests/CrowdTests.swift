// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import TestNodes
import TestSupport
import Testing
import Wire

@testable import Memberlist

/// Many nodes that join at once (protocol §13.4).
@Suite(.scoped) struct CrowdTests {
    private static func alive(_ number: Int, incarnation: UInt32 = 1, like local: VersionVector)
        -> Alive
    {
        Alive(
            incarnation: Incarnation(rawValue: incarnation),
            node: MemberName("m\(number)"),
            endpoint: Endpoint(address: AddressBytes(127, 0, 0, 1), port: 9),
            metadata: [UInt8(incarnation)],
            versions: local
        )
    }

    private func count(_ name: String, at node: Node) async -> UInt64 {
        await node.report()?.counters.first { $0.name == name }?.value ?? 0
    }

    @Test(arguments: [(10, 2), (40, 1)])
    func `a large cluster's answer confirms the join`(members: Int, requests: UInt64) async throws {
        func still(_ settings: inout NodeSettings) {
            settings.confirmsJoins = true
            settings.profile.probeInterval = .seconds(3_600)
            settings.profile.gossipInterval = .seconds(3_600)
            settings.profile.pushPullInterval = .zero
        }
        let seed = try await Cluster.node("seed", still)
        seed.post { node in
            for number in 0..<members {
                let alive = Self.alive(number, like: node.participant.local.versions)
                node.run(
                    node.participant.receive(.alive(alive), from: alive.endpoint, at: node.loop.now)
                )
            }
            node.scheduleFlush()
        }
        try await seed.waits { $0.members.count == members + 1 }
        let newcomer = try await Cluster.node("newcomer", still)
        try await newcomer.joins(seed)
        #expect(newcomer.snapshot.members.count == members + 2)
        #expect(newcomer.snapshot.member(named: "newcomer")?.incarnation == 1)
        #expect(await count("push-pulls-answered", at: seed) == requests)
    }

    @Test func `a member that was too busy gets three times as long`() async throws {
        let (silent, start) = (try SilentPeer(), ContinuousClock.now)
        let node = try await Cluster.node("node") { settings in
            settings.join = [silent.address]
            settings.profile.tcpTimeout = .milliseconds(500)
        }
        try await eventually { () async in await count("dropped-stream-timed-out", at: node) >= 2 }
        #expect(.now - start >= .milliseconds(500 + 250 + 1_500))
        withExtendedLifetime(silent) {}
    }

    @Test func `a list that is kept equals one that is made anew`() {
        var (listing, random) = (MemberListing(), SplitMix64(seed: 1))
        var table: [Membership.Member] = []
        var clock = WallClockOffset(now: .origin, wallMicroseconds: 0)
        for step in 0..<500 {
            let number = random.index(below: 30)
            let alive = Self.alive(
                number,
                incarnation: UInt32(step % 3 + 1),
                like: VersionVector([])
            )
            let member = Membership.Member(
                Announcement(alive),
                incarnation: alive.incarnation,
                state: MemberState.allCases[random.index(below: 4)],
                since: .origin + .seconds(step)
            )
            switch (table.firstIndex { $0.name == member.name }, random.index(below: 8)) {
            case (let slot?, 0): table.remove(at: slot)
            case (let slot?, _): table[slot] = member
            case (nil, 0): clock = WallClockOffset(now: member.since, wallMicroseconds: 0)
            case (nil, _): table.append(member)
            }
            let show = { Memberlist.Member($0, clock: clock, hasLeft: step.isMultiple(of: 2)) }
            let kept = listing.members(of: table, in: .init(clock: clock.now, zones: 0), show: show)
            #expect(kept == table.sorted { $0.name < $1.name }.map(show))
        }
    }
}
