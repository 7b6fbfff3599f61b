// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Messaging

/// The messages that one lane's peer has not acknowledged, and the batches that wait for room.
///
/// Batches get room in the order in which they came. The lane knows runs of frames; each
/// `BatchQueue` knows its copies.
final class LaneMessages {
    private enum Owner {
        case single(MessageCopy)
        case batch(BatchQueue)
    }

    private struct Run {
        let owner: Owner
        /// For a single message, only its last frame.
        var frames: ClosedRange<UInt64>

        var copy: MessageCopy? { if case .single(let copy) = owner { copy } else { nil } }
        var queue: BatchQueue? { if case .batch(let queue) = owner { queue } else { nil } }
    }

    private var waiting: Deque<BatchQueue> = []
    /// The runs that the peer has not acknowledged to their end, oldest first.
    private var runs: Deque<Run> = []
    /// How many of the first runs the peer's system is known to have received.
    private var sent: Int = 0

    var isEmpty: Bool { waiting.isEmpty && runs.isEmpty }
    var hasUnsent: Bool { sent < runs.count }

    /// Copies on the lane that the peer has not acknowledged.
    var copies: Int {
        var seen: Set<ObjectIdentifier> = []
        return runs.reduce(0) { sum, run in
            guard let queue = run.queue else { return sum + 1 }
            return sum + (seen.insert(ObjectIdentifier(queue)).inserted ? queue.unacknowledged : 0)
        }
    }

    func add(_ copy: MessageCopy, frame: UInt64) {
        runs.append(Run(owner: .single(copy), frames: frame...frame))
    }

    func add(_ queue: BatchQueue) { waiting.append(queue) }

    /// Queues as many waiting copies as the lane has room for.
    func fill(_ lane: inout Lane) {
        while let queue = waiting.first {
            let (frames, wantsMore) = queue.fill(&lane)
            if let frames { runs.append(Run(owner: .batch(queue), frames: frames)) }
            if wantsMore { return }
            waiting.removeFirst()
        }
    }

    /// The peer's system has received every frame up to this one.
    func sent(through frame: UInt64) {
        while sent < runs.count, case let run = runs[sent], run.frames.lowerBound <= frame {
            let isWhole: Bool = run.frames.upperBound <= frame
            if isWhole { sent += 1 }
            switch run.owner {
            case .single(let copy): copy.update(.sent)
            case .batch(let queue): queue.sent(through: frame)
            }
            guard isWhole else { return }
        }
    }

    /// The peer holds the messages of every frame up to this one; `confirm` gets the single ones.
    func acknowledged(through frame: UInt64, confirm: (MessageCopy) -> Void) {
        while let run = runs.first, run.frames.lowerBound <= frame {
            let isWhole: Bool = run.frames.upperBound <= frame
            if isWhole {
                runs.removeFirst()
                sent = max(0, sent - 1)
            }
            switch run.owner {
            case .single(let copy): confirm(copy)
            case .batch(let queue): queue.acknowledged(through: frame)
            }
            guard isWhole else { return }
        }
    }

    /// Takes a copy back from the lane, unless some of it was written.
    func withdraw(_ copy: MessageCopy, from lane: inout Lane) -> Bool {
        // Messages expire in about the order in which they were sent, so the search is short.
        let found: Int? = runs.firstIndex {
            $0.copy?.message === copy.message && $0.copy?.index == copy.index
        }
        guard let found, lane.withdraw(runs[found].frames.upperBound) else { return false }
        runs.remove(at: found)
        if found < sent { sent -= 1 }
        return true
    }

    /// Forgets that a queue waits, and its frames after this one, which it has withdrawn.
    func remove(_ queue: BatchQueue, keepingThrough frame: UInt64) {
        waiting.removeAll { $0 === queue }
        // Withdrawn frames were never written, so their runs come after the sent ones.
        for index in runs.indices[sent...].reversed() where runs[index].queue === queue {
            let frames = runs[index].frames
            if frames.lowerBound > frame {
                runs.remove(at: index)
            } else {
                runs[index].frames = frames.lowerBound...min(frames.upperBound, frame)
            }
        }
    }

    /// Gives the batches their copies back, because the lane or the node ends.
    ///
    /// - Returns: the single copies, each with its last frame.
    func end(_ lane: borrowing Lane) -> [(frame: UInt64, copy: MessageCopy)] {
        let queues: [BatchQueue] = runs.compactMap(\.queue) + waiting
        let ended: Deque<Run> = runs
        runs = []
        waiting = []
        sent = 0
        for queue in queues { queue.laneEnded(lane) }
        return ended.compactMap { run in run.copy.map { (run.frames.upperBound, $0) } }
    }
}
