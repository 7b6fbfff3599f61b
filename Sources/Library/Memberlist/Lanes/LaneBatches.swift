// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Messaging

/// The batches that use one lane: those that wait for room, and those that wait for the peer.
///
/// Batches get room in the order in which they came. The lane knows runs of frames; each
/// `BatchQueue` knows its copies.
final class LaneBatches {
    private struct Run {
        let queue: BatchQueue
        var frames: ClosedRange<UInt64>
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
            sum + (seen.insert(ObjectIdentifier(run.queue)).inserted ? run.queue.unacknowledged : 0)
        }
    }

    func add(_ queue: BatchQueue) { waiting.append(queue) }

    /// Queues as many waiting copies as the lane has room for.
    func fill(_ lane: inout Lane) {
        while let queue = waiting.first {
            let (frames, wantsMore) = queue.fill(&lane)
            if let frames { runs.append(Run(queue: queue, frames: frames)) }
            if wantsMore { return }
            waiting.removeFirst()
        }
    }

    /// The peer's system has received every frame up to this one.
    func sent(through frame: UInt64) {
        while sent < runs.count, runs[sent].frames.lowerBound <= frame {
            let run = runs[sent]
            run.queue.sent(through: frame)
            guard run.frames.upperBound <= frame else { return }
            sent += 1
        }
    }

    /// The peer holds the messages of every frame up to this one.
    func acknowledged(through frame: UInt64) {
        while let run = runs.first, run.frames.lowerBound <= frame {
            run.queue.acknowledged(through: frame)
            guard run.frames.upperBound <= frame else { return }
            runs.removeFirst()
            sent = max(0, sent - 1)
        }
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

    /// Gives the queues their copies back, because the lane has ended.
    func end(_ lane: Lane) {
        let queues = runs.map(\.queue) + waiting
        (runs, waiting, sent) = ([], [], 0)
        for queue in queues { queue.laneEnded(lane) }
    }
}
