// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import Messaging

/// A node whose journal knows the last message of a lane, and not the calls that came after it,
/// restarts.
@Suite(.scoped) struct LaneRestartTests {
    private func messages(_ events: [LaneEvent]) -> [[UInt8]] {
        events.flatMap(\.messages).map(\.payload)
    }

    private func ends(_ events: [LaneEvent]) -> [LaneEnd] {
        events.compactMap { if case .ended(_, let end) = $0 { end } else { nil } }
    }

    /// Sends a message to `receiver` and then so many calls, all of which are acknowledged.
    ///
    /// - Returns: what the receiver's journal knows.
    private func talk(
        from sender: LaneNode,
        calls: Int,
        over pair: LanePair
    ) throws -> LanePosition {
        let message = try sender.lane.send([1])
        var made = 0
        while made < calls {
            pair.settle()
            for _ in made..<min(calls, made + 500) {
                let call = try sender.lane.call("m", body: [], deadline: nil, at: pair.now)
                sender.lane.cancel(call, .cancelled)
                made += 1
            }
            pair.settle()
            pair.advance(by: .milliseconds(25))
        }
        pair.settle()
        #expect(sender.lane.held.frames == 0)
        _ = pair.takeEvents()
        return LanePosition(epoch: sender.lane.epoch, number: message)
    }

    @Test(arguments: [false, true], [false, true])
    func `the lane works again at once, whatever came last on it`(dials: Bool, sealed: Bool) throws
    {
        let pair = LanePair(sealed: sealed)
        let (living, restarted) = dials ? (pair.b, pair.a) : (pair.a, pair.b)
        let journal = try talk(from: living, calls: 3, over: pair)
        restarted.restart(journal: journal, at: pair.now)
        _ = try living.lane.send([2])
        _ = try living.lane.call("m", body: [3], deadline: nil, at: pair.now)
        pair.dial()
        pair.settle()
        let events = pair.takeEvents()
        #expect(messages(events.a + events.b) == [[2]])
        #expect(ends(events.a + events.b) == [])
        let isCalled = (events.a + events.b).contains { if case .call = $0 { true } else { false } }
        #expect(isCalled)
        living.lane.checkInvariants()
        restarted.lane.checkInvariants()
    }

    /// A node of the first release goes on behind its journal's last message.
    @Test func `a peer that waits for the calls after its last message is sent their numbers`()
        throws
    {
        let pair = LanePair(sealed: false)
        let journal = try talk(from: pair.a, calls: 3, over: pair)
        pair.b.restart(journal: journal, at: pair.now)
        pair.dial()
        pair.settle()
        // This receiver knows better, and counts them as repeated.
        #expect(pair.b.lane.repeatedFrames >= 3)
        #expect(pair.a.lane.held.frames == 0)
    }

    @Test func `after very many calls the lane goes on, under a new epoch if the peer needs it`()
        throws
    {
        let pair = LanePair(sealed: false)
        let journal = try talk(from: pair.a, calls: 10_000, over: pair)
        pair.b.restart(journal: journal, at: pair.now)
        _ = try pair.a.lane.send([2])
        pair.dial()
        pair.settle()
        #expect(messages(pair.takeEvents().b) == [[2]])
        #expect(pair.b.lane.repeatedFrames == 0)
        #expect(pair.a.lane.epoch == journal.epoch)

        // The peer misses a number, as a node of the first release does, and closes with `gap`.
        let close: [UInt8] = [0, 0, 0, 6, LaneFrameType.close.rawValue, 0, 0, 2, 0, 5]
        let events = pair.dialler.receive(close, at: pair.now)
        #expect(ends(events) == [.closedByPeer(.gap)])
        #expect(pair.a.lane.epoch != journal.epoch)
        pair.b.restart(journal: journal, at: pair.now)
        _ = try pair.a.lane.send([3])
        pair.dial()
        pair.settle()
        #expect(messages(pair.takeEvents().b) == [[3]])
    }
}
