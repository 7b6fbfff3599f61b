// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import TestSupport
import Testing
import Wire

@testable import Simulation

/// The bits that save a look into a member table never say more than the table would.
@Suite(.scoped) struct SharedAnnouncementsTests {
    private func announcement(_ node: Int, _ number: UInt32) -> Announcement {
        let alive = Alive(
            incarnation: Incarnation(rawValue: number),
            node: SimulatedNode.name(node),
            endpoint: SimulatedNode.endpoint(node)
        )
        return Announcement(alive, number: number)
    }

    @Test func `a belief ends with a newer announcement, a revision or a new life`() {
        var announcements = SharedAnnouncements(nodes: 70)
        // The first and the second announcement of node 65, numbered in steps of 128.
        let (first, second): (UInt32, UInt32) = (128 + 65, 256 + 65)
        let isReadable = announcements.add(announcement(65, first))
        #expect(isReadable)
        announcements.setBelieved(first, by: 69)
        #expect(announcements.isBelieved(first, by: 69))
        #expect(!announcements.isBelieved(first, by: 68))
        #expect(!announcements.isBelieved(second, by: 69))
        announcements.dropBeliefs(of: 69, unlessAt: 1)
        #expect(!announcements.isBelieved(first, by: 69))
        announcements.setBelieved(first, by: 69)
        announcements.dropBeliefs(of: 69, unlessAt: 1)
        #expect(announcements.isBelieved(first, by: 69))
        let before = announcements.beliefs(of: 69)
        _ = announcements.add(announcement(65, second))
        #expect(!announcements.isBelieved(first, by: 69))
        #expect(!announcements.isBelieved(second, by: 69))
        #expect(before.contains(first) && !before.contains(second) && !before.contains(0))
        // A node that receives the old announcement late does not believe the new one for it.
        announcements.setBelieved(first, by: 69)
        #expect(!announcements.isBelieved(first, by: 69))
        #expect(!announcements.isBelieved(second, by: 69))
        announcements.setBelieved(second, by: 69)
        announcements.forgetBeliefs(of: 69)
        #expect(!announcements.isBelieved(second, by: 69))
    }

    @Test func `a number tells whose announcement it is, in every life`() throws {
        var announcements = SharedAnnouncements(nodes: 70)
        var numbers: [UInt32] = []
        for life in 1...3 as ClosedRange<UInt32> {
            let participant = Participant(
                name: SimulatedNode.name(65),
                endpoint: SimulatedNode.endpoint(65),
                metadata: [],
                incarnation: Incarnation(rawValue: life),
                settings: .lan,
                seed: 1,
                numbers: announcements.numbers(of: 65),
                at: .origin
            )
            let own = participant.local.announcement
            #expect(announcements[own.number] == nil)
            let isReadable = announcements.add(own)
            #expect(isReadable)
            #expect(announcements[own.number] === own)
            #expect(announcements.newest(of: 65) === own)
            numbers.append(own.number)
        }
        #expect(numbers == [193, 321, 449])
        #expect(announcements[numbers[0]]?.alive.incarnation == 1)
        #expect(announcements.newest(of: 64) == nil)
        // The first number of node 64, which has not started, and one of no node.
        for unknown in [192, 255] as [UInt32] { #expect(announcements[unknown] == nil) }
    }
}
