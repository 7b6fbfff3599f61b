// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Serf

/// User events over a restart and a long absence: docs/internals/serf-protocol.md §12.1.
@Suite(.scoped) struct ContinuityTests {
    private static let later = Instant.origin + .seconds(60)

    private static func event(_ time: UInt64) -> [UInt8] {
        UserEvent(time: time, name: "e", payload: []).message
    }

    private static func started(from stored: UInt64? = nil) -> SerfParticipant {
        var serf = Sample.participant()
        serf.continueEvents(from: stored, at: .origin)
        return serf
    }

    /// The state of another member, which has had the events of these times.
    private static func state(_ times: Range<UInt64>, knowsThisNode: Bool = true) -> [UInt8] {
        var peer = SerfParticipant(
            Sample.announcement(1),
            settings: SerfSettings(),
            seed: 1,
            at: .origin
        )
        if knowsThisNode { _ = peer.memberJoined(Sample.announcement(0), at: .origin) }
        for time in times { _ = peer.receive(event(time), at: .origin) }
        return peer.userState
    }

    /// The times of the delivered events, and 0 for a gap.
    private static func shown(_ outputs: [SerfOutput]) -> [UInt64] {
        outputs.compactMap { output in
            if case .event(let event) = output {
                event.time
            } else {
                output == .eventsMissed ? 0 : nil
            }
        }
    }

    @Test(
        arguments: [
            (nil, false, [1, 2, 3]), (nil, true, [0]), (3, true, [3]), (3, false, [3]),
            (4, true, []),
            (9, true, [0]),
        ] as [(UInt64?, Bool, [UInt64])]
    )
    func `old events are news only to a new member`(
        stored: UInt64?,
        isKnown: Bool,
        expected: [UInt64]
    ) {
        var serf = Self.started(from: stored)
        let state = Self.state(1..<4, knowsThisNode: isKnown)
        #expect(Self.shown(serf.merge(userState: state, at: .origin)) == expected)
        #expect(Self.shown(serf.merge(userState: state, at: Self.later)) == [])
        #expect(Self.shown(serf.receive(Self.event(2), at: Self.later)) == [])
        #expect(Self.shown(serf.receive(Self.event(9), at: Self.later)) == [9])
    }

    @Test func `neither early gossip nor a member that has restarted too brings old events back`() {
        var serf = Self.started()
        #expect(Self.shown(serf.receive(Self.event(3), at: .origin)) == [])
        #expect(Self.shown(serf.merge(userState: serf.userState, at: .origin)) == [])
        let empty = Self.state(1..<1, knowsThisNode: false)
        #expect(Self.shown(serf.merge(userState: empty, at: .origin)) == [])
        let outputs = serf.merge(userState: Self.state(1..<4), at: .origin)
        #expect(outputs.contains(.eventsBegin(at: 4)) && Self.shown(outputs) == [])
        #expect(Self.shown(serf.merge(userState: Self.state(1..<5), at: Self.later)) == [0, 4])
    }

    @Test func `a member that has restarted while this node was down gives it only later events`() {
        var peer = SerfParticipant(Sample.announcement(1), settings: .init(), seed: 1, at: .origin)
        peer.continueEvents(from: 4, at: .origin)
        for time in 1..<6 as Range<UInt64> { _ = peer.receive(Self.event(time), at: .origin) }
        var serf = Self.started()
        #expect(Self.shown(serf.merge(userState: peer.userState, at: .origin)) == [4, 5])
        let outputs = serf.merge(userState: Self.state(1..<6), at: Self.later)
        #expect(Self.shown(outputs).allSatisfy { $0 == 0 })
    }

    @Test func `the first events of a cluster are new, also if a state comes before gossip`() {
        var serf = Self.started()
        _ = serf.merge(userState: Self.state(1..<1), at: .origin)
        #expect(Self.shown(serf.merge(userState: Self.state(1..<3), at: .origin)) == [])
        #expect(Self.shown(serf.receive(Self.event(1), at: .origin)) == [1])
        #expect(Self.shown(serf.merge(userState: Self.state(1..<3), at: .origin)) == [2])
    }

    @Test func `the first events of a cluster reach a member that was cut off`() {
        var serf = Self.started()
        _ = serf.merge(userState: Self.state(1..<1), at: .origin)
        #expect(Self.shown(serf.merge(userState: Self.state(1..<3), at: Self.later)) == [1, 2])
    }

    @Test func `a new event with a time from before the restart is a gap`() {
        var serf = Self.started(from: 100)
        #expect(Self.shown(serf.receive(Self.event(1), at: Self.later)) == [0])
        #expect(Self.shown(serf.receive(Self.event(1), at: Self.later)) == [])
    }

    @Test(arguments: [(513, false), (514, true), (2_000, true)] as [(UInt64, Bool)])
    func `a member that was away for more than the buffer holds reports a gap`(
        clock: UInt64,
        hasGap: Bool
    ) {
        var serf = Self.started(from: 1)
        let shown = Self.shown(serf.merge(userState: Self.state(1..<clock), at: Self.later))
        #expect(shown.contains(0) == hasGap && shown.count { $0 > 0 } == 512)
        let next = (clock..<clock + 600).flatMap { serf.receive(Self.event($0), at: Self.later) }
        #expect(!next.contains(.eventsMissed))
    }

    @Test func `an event is refused while gossip is behind`() throws {
        var serf = Self.started()
        serf.queuedBroadcasts = SerfLimits.eventBacklog
        #expect(throws: SerfRefusal.gossipBusy) { try serf.send(event: "e", payload: []) }
        serf.queuedBroadcasts -= 1
        #expect(Self.shown(try serf.send(event: "e", payload: [])) == [1])
    }
}
