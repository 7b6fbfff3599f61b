// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import TestSupport
import Testing

/// The windows of bodies on a link with a round trip of 80 ms.
@Suite(.scoped) struct LaneWindowTests {
    /// Endless bodies from node 0 to node 1.
    private final class Upload {
        let mesh = LaneMesh(2)
        let way = LaneMesh.Way(0, 1)
        var reads = true
        private(set) var (arrived, unread) = (0, 0)
        private(set) var lastCall = Instant.origin
        private var calls: [LaneCallID] = []
        private let piece = [UInt8](repeating: 1, count: 64 << 10)

        init(bytesPerSecond: Int, bodies: Int = 1, borrowLimit: Int = BodyBudget.shareBytes)
            throws
        {
            (mesh.tick, mesh.delay) = (.milliseconds(5), .milliseconds(40))
            mesh.bytesPerTick = bytesPerSecond / 200
            for way in mesh.ways { mesh[way].lane.borrowLimit = borrowLimit }
            calls = try (0..<bodies).map { _ in
                try mesh[way].lane.call(
                    "put",
                    body: [],
                    isStreamed: true,
                    deadline: nil,
                    at: .origin
                )
            }
            mesh.observer = { [unowned self] way, event in
                if case .call = event { lastCall = mesh.now }
                guard case .body(let call, let bytes, _) = event else { return }
                arrived += bytes.count
                guard reads else { return unread += bytes.count }
                mesh[way].lane.consume(bytes.count, of: call, at: mesh.now)
            }
        }

        /// Returns the bytes that arrive meanwhile.
        @discardableResult
        func run(for time: Duration) -> Int {
            let before = arrived
            mesh.run(for: time) {
                for call in calls {
                    while (try? mesh[way].lane.write(piece, to: call, isLast: false)) != nil {}
                }
                return false
            }
            for way in mesh.ways { mesh[way].lane.checkInvariants() }
            return arrived - before
        }
    }

    @Test(arguments: [2_000_000, 8_000_000, 26_000_000])
    func `a body fills the link, and a call beside it loses less than two round trips`(rate: Int)
        throws
    {
        let upload = try Upload(bytesPerSecond: rate)
        upload.run(for: .seconds(2.5))
        let start = upload.mesh.now
        _ = try upload.mesh[upload.way].lane.call("small", body: [], deadline: nil, at: start)
        #expect(upload.run(for: .seconds(1)) > rate * 9 / 10)
        #expect(upload.lastCall > start && upload.lastCall - start < .milliseconds(40 + 160))
    }

    @Test func `without a budget, a body keeps its first window`() throws {
        let upload = try Upload(bytesPerSecond: 26_000_000, borrowLimit: 0)
        #expect((2_000_000..<3_500_000).contains(upload.run(for: .seconds(1))))
    }

    @Test func `readers that stop hold no more than was lent, and a cancel returns it`() throws {
        let upload = try Upload(bytesPerSecond: 26_000_000, bodies: 4, borrowLimit: 1 << 20)
        upload.run(for: .seconds(1))
        upload.reads = false
        upload.run(for: .seconds(1))
        let receiver = upload.mesh[upload.way.back]
        #expect((1...1 << 20).contains(receiver.lane.borrowedBytes))
        #expect(upload.unread <= 4 * (256 << 10) + receiver.lane.borrowedBytes)
        for number in 1...UInt64(4) { receiver.lane.cancel(.theirs(number), .cancelled) }
        #expect(receiver.lane.borrowedBytes == 0)
    }

    @Test func `a peer that grants credit and then reads nothing costs its share at most`() throws {
        let upload = try Upload(bytesPerSecond: 26_000_000, bodies: 4)
        upload.mesh[upload.way].lane.borrowLimit = 512 << 10
        upload.run(for: .seconds(1))
        upload.mesh.frozen = [1]
        upload.run(for: .seconds(1))
        #expect((1...513 << 10).contains(upload.mesh[upload.way].lane.borrowedBytes))
    }

    @Test func `greedy peers stay within their share and the total, and leave some for the next`() {
        var budget = BodyBudget()
        var loans = [Int](repeating: 0, count: 8)
        for peer in loans.indices {
            var more = 0
            for _ in 0..<50 { more = budget.change(&loans[peer], to: loans[peer] + more) }
        }
        #expect(loans.allSatisfy((1...BodyBudget.shareBytes).contains))
        #expect(
            budget.lentBytes == loans.reduce(0, +) && budget.lentBytes < BodyBudget.totalBytes
        )
    }
}
