// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Messaging

/// The copy of a message that is on a lane.
struct LaneCopy {
    let queue: BatchQueue
    /// The index of its message in the batch.
    let message: Int
    let bytes: Int
    /// Its last frame.
    let frame: UInt64
}

/// The copies that one lane's peer has not acknowledged, and the batches that wait for room.
///
/// Batches get room in the order in which they came.
final class LaneMessages {
    private var waiting: Deque<BatchQueue> = []
    /// In the order of their frames.
    private var copies: Deque<LaneCopy> = []
    /// How many of the first copies the peer's system is known to have received.
    private var sent: Int = 0

    var isEmpty: Bool { waiting.isEmpty && copies.isEmpty }
    var hasUnsent: Bool { sent < copies.count }
    var count: Int { copies.count }

    func add(_ queue: BatchQueue) { waiting.append(queue) }

    func stopWaiting(_ queue: BatchQueue) { waiting.removeAll { $0 === queue } }

    /// Queues as many waiting copies as the lane has room for.
    func fill(_ lane: inout Lane) {
        while let queue = waiting.first, !fill(&lane, from: queue) { waiting.removeFirst() }
    }

    /// The same for one queue; returns whether further copies of it wait for room.
    func fill(_ lane: inout Lane, from queue: BatchQueue) -> Bool {
        queue.fill(&lane, noting: &copies)
    }

    /// The peer's system has received every frame up to this one.
    func sent(through frame: UInt64) {
        while let (queue, count, bytes) = neighbours(in: sent..<copies.count, through: frame) {
            sent += count
            queue.noteSent(count, bytes: bytes)
        }
    }

    /// The peer holds the messages of every frame up to this one; returns their number.
    func acknowledged(through frame: UInt64, detour: String?) -> Int {
        var all: Int = 0
        while let (queue, count, bytes) = neighbours(
            in: 0..<(sent > 0 ? sent : copies.count),
            through: frame
        ) {
            let former: DeliveryStatus = sent > 0 ? .sent : .queued
            copies.removeFirst(count)
            (sent, all) = (max(0, sent - count), all + count)
            queue.noteDelivered(count, bytes: bytes, after: former, detour: detour)
        }
        return all
    }

    /// Sums up the first copies at these indices, as far as they belong to one queue.
    private func neighbours(in indices: Range<Int>, through frame: UInt64)
        -> (BatchQueue, count: Int, bytes: Int)?
    {
        guard !indices.isEmpty, copies[indices.lowerBound].frame <= frame else { return nil }
        let queue: BatchQueue = copies[indices.lowerBound].queue
        var (end, bytes): (Int, Int) = (indices.lowerBound, 0)
        while end < indices.upperBound, case let copy = copies[end], copy.queue === queue,
            copy.frame <= frame
        {
            (end, bytes) = (end + 1, bytes + copy.bytes)
        }
        return (queue, end - indices.lowerBound, bytes)
    }

    func copies(of queue: BatchQueue, within frames: ClosedRange<UInt64>)
        -> [(copy: LaneCopy, status: DeliveryStatus)]
    {
        indices(of: frames).filter { copies[$0].queue === queue }
            .map { (copies[$0], $0 < sent ? .sent : .queued) }
    }

    /// Removes those copies of a queue that are not sent and meet the condition.
    func remove(
        _ queue: BatchQueue,
        within frames: ClosedRange<UInt64>,
        where isRemoved: (LaneCopy) -> Bool
    ) -> [LaneCopy] {
        let unsent: Range<Int> = indices(of: frames).clamped(to: sent..<copies.count)
        var (kept, removed): ([LaneCopy], [LaneCopy]) = ([], [])
        for copy in copies[unsent] {
            if copy.queue === queue, isRemoved(copy) {
                removed.append(copy)
            } else {
                kept.append(copy)
            }
        }
        if !removed.isEmpty { copies.replaceSubrange(unsent, with: kept) }
        return removed
    }

    private func indices(of frames: ClosedRange<UInt64>) -> Range<Int> {
        index(from: frames.lowerBound)..<index(from: frames.upperBound + 1)
    }

    /// The index of the first copy that ends with this frame or later, found by binary search.
    private func index(from frame: UInt64) -> Int {
        var range: Range<Int> = copies.indices
        while !range.isEmpty {
            let middle: Int = (range.lowerBound + range.upperBound) / 2
            range =
                copies[middle].frame < frame
                ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }

    /// Gives the queues their copies back, in the order of their first ones, because the lane ends.
    func end(of peer: PeerLane) {
        var queues: [BatchQueue] = []
        var own: [ObjectIdentifier: [(copy: LaneCopy, status: DeliveryStatus)]] = [:]
        for queue in copies.map(\.queue) + waiting
        where own.updateValue([], forKey: .init(queue)) == nil {
            queues.append(queue)
        }
        for (index, copy) in copies.enumerated() {
            own[ObjectIdentifier(copy.queue)]?.append((copy, index < sent ? .sent : .queued))
        }
        (copies, waiting, sent) = ([], [], 0)
        for queue in queues { queue.laneEnded(peer, with: own[ObjectIdentifier(queue)] ?? []) }
    }
}
