// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import TestSupport
import Testing

/// Many streams on one lane.
@Suite(.scoped) struct LaneShareTests {
    private let piece = [UInt8](repeating: 1, count: LaneLimits.pieceBytes)

    /// A lane with the grants of release 0.3.0.
    private func opened(queueFrames: Int = 16_384) -> LanePair {
        var settings = LaneSettings()
        (settings.grants.bodies, settings.queueFrames) = (512, queueFrames)
        let pair = LanePair(sealed: false, settings: settings)
        pair.settle()
        _ = pair.takeEvents()
        return pair
    }

    private func stream(on pair: LanePair) throws -> LaneCallID {
        try pair.a.lane.call("put", body: [], isStreamed: true, deadline: nil, at: pair.now)
    }

    @Test func `each greedy user leaves places for the next`() {
        var shares = FairShares<Int>()
        let taken = (0..<3).map { user in (0..<1_000).count { _ in shares.take(user, of: 1_000) } }
        #expect(taken == [800, 160, 32])
        for _ in 0..<800 { shares.release(0) }
        #expect((0..<9).count { _ in shares.take(0, of: 1_000, atMost: 5) } == 5)
    }

    @Test func `a body does not wait behind all those of another share`() throws {
        let pair = opened()
        for _ in 0..<200 {
            let call = try stream(on: pair)
            try? pair.a.lane.write(piece, to: call, isLast: false, share: "video")
        }
        let page = try stream(on: pair)
        #expect(throws: LaneSendError.full) {
            try pair.a.lane.write(piece, to: page, isLast: false, share: "shop")
        }
        pair.settle()
        var turns: [LaneCallID] = []
        for case .writable(let call) in pair.takeEvents().a { turns.append(call) }
        while let call = pair.a.lane.nextWritable() { turns.append(call) }
        #expect(turns.firstIndex(of: page) == 1)
        #expect(turns.count == 201 - 15)
    }

    @Test func `calls and bodies leave room for messages`() throws {
        let pair = opened(queueFrames: 1_024)
        let call = try stream(on: pair)
        let body = Array(piece[..<LaneLimits.inlineBodyBytes])
        while (try? pair.a.lane.call("put", body: body, deadline: nil, at: pair.now)) != nil {}
        while (try? pair.a.lane.write([1], to: call, isLast: false)) != nil {}
        for _ in 0..<200 { _ = try pair.a.lane.send(Array(piece[..<10_000])) }
    }

    @Test func `streams are refused before they fill the grants of the peer`() throws {
        let pair = opened()
        var shares = CallShares()
        var admitted = 0
        while shares.take("chat", isStreamed: true, on: pair.a.lane) {
            _ = try stream(on: pair)
            admitted += 1
        }
        let other = shares.take("shop", isStreamed: true, on: pair.a.lane)
        #expect(admitted > 100 && other)
    }
}
