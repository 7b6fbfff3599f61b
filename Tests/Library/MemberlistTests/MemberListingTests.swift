// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import TestSupport
import Testing
import Wire

@testable import Memberlist

/// The sorted list of a snapshot.
@Suite(.scoped) struct MemberListingTests {
    private static func alive(_ number: Int, incarnation: UInt32) -> Alive {
        Alive(
            incarnation: Incarnation(rawValue: incarnation),
            node: MemberName("m\(number)"),
            endpoint: Endpoint(address: AddressBytes(127, 0, 0, 1), port: 9),
            metadata: [UInt8(incarnation)],
            versions: VersionVector([])
        )
    }

    @Test func `a list that is kept equals one that is made anew`() {
        var (listing, random) = (MemberListing(), SplitMix64(seed: 1))
        var table: [Membership.Member] = []
        var clock = WallClockOffset(now: .origin, wallMicroseconds: 0)
        for step in 0..<500 {
            let number = random.index(below: 30)
            let alive = Self.alive(number, incarnation: UInt32(step % 3 + 1))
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
            let show = { Memberlist.Member($0, clock: clock, hasLeft: step % 6 < 3) }
            let kept = listing.members(
                of: NameMap(table, by: \.name),
                in: .init(clock: clock.now, zones: 0),
                endings: UInt64(step / 3),
                show: show
            )
            #expect(kept.values == table.sorted { $0.name < $1.name }.map(show))
        }
    }

    @Test(arguments: [Int64(-86_400), 86_400])
    func `a step of the time of day does not change how recent a member's state is`(step: Int64) {
        let alive = Self.alive(1, incarnation: 1)
        let now = MonotonicClock.now
        let wall = UnixTime.now.microseconds + step * 1_000_000
        let clock = WallClockOffset(now: now, wallMicroseconds: wall)
        let areRecent = [0, 86_400].map { age in
            let member = Membership.Member(
                Announcement(alive),
                incarnation: alive.incarnation,
                state: .alive,
                since: now - .seconds(age)
            )
            return Memberlist.Member(member, clock: clock).since.map { now - $0 < .seconds(3_600) }
        }
        #expect(areRecent == [true, false])
    }
}
