// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The sums over the finished jobs that remember an idempotency key.
///
/// A holder has up to a million of them. These sums tell a `JobSweep` which ones need its work, so
/// that a restart reads and sends none.
package struct KeyTally: Sendable {
    /// The keys of a queue that have the same replicas and copies, and so are placed alike.
    struct Group: Sendable {
        /// The record whose key lasts longest; it may have left the group since.
        var sample: JobRecord
        var count: Int = 0
        /// No key of the group ends earlier.
        var firstEnd: Instant
    }

    /// One run of a member that has confirmed keys.
    struct Source: Hashable, Sendable {
        let member: String
        let run: UInt64?
        /// Brief keys are forgotten before older ones of the other kind, so each kind has a source.
        let isBrief: Bool

        init(_ copy: JobRecord.Copy, of id: Job.ID) {
            member = copy.member
            run = copy.run
            isBrief = id.hasBriefKey
        }
    }

    /// The keys that one source has confirmed.
    struct Confirmed: Sendable {
        let source: Source
        /// Its last keys: by the end of their jobs, and by the last call, since old keys move too.
        var lastFinished: (time: Instant, id: Job.ID)
        var lastHeard: (time: Instant, id: Job.ID)
        var count: Int = 0
        /// None of them ends earlier.
        var firstEnd: Instant
    }

    /// Queues with groups; a client could give each job a queue of its own.
    private static let queueLimit: Int = 20_000

    package private(set) var count: Int = 0
    private(set) var groups: [String: [Group]] = [:]
    private(set) var confirmed: [Confirmed] = []
    /// When the latest of their jobs was finished.
    private(set) var lastFinish = Instant(nanoseconds: .min)
    /// Whether a key may be in no group.
    private(set) var isOverflown: Bool = false

    /// Adds a record that `remembersKey`, or with a negative sign removes it.
    mutating func count(_ record: JobRecord, by sign: Int) {
        let jobs: Int = sign * record.job.count
        let end: Instant = record.keyEnd ?? .origin
        count += jobs
        lastFinish = max(lastFinish, record.keyFinish ?? lastFinish)
        for copy in record.copies where copy.state == .current {
            confirm(record, by: Source(copy, of: record.job.id), jobs: jobs, end: end)
        }
        let queue: String = record.job.queue
        if !isOverflown, groups[queue, default: []].count(record, by: jobs, end: end) {
            groups[queue] = nil
        }
        if groups.count > Self.queueLimit { (groups, isOverflown) = ([:], true) }
        if count == 0 { isOverflown = false }
    }

    private mutating func confirm(_ record: JobRecord, by source: Source, jobs: Int, end: Instant) {
        let finished = (record.keyFinish ?? .origin, record.ids.end)
        let heard = (record.endedAt ?? .origin, record.ids.end)
        let index: Int = confirmed.lastIndex { $0.source == source } ?? confirmed.endIndex
        if index == confirmed.endIndex {
            confirmed.append(
                Confirmed(source: source, lastFinished: finished, lastHeard: heard, firstEnd: end)
            )
        }
        confirmed[index].count += jobs
        confirmed[index].firstEnd = min(confirmed[index].firstEnd, end)
        if finished > confirmed[index].lastFinished { confirmed[index].lastFinished = finished }
        if heard > confirmed[index].lastHeard { confirmed[index].lastHeard = heard }
        if confirmed[index].count == 0 { confirmed.remove(at: index) }
    }
}

extension [KeyTally.Group] {
    /// Returns whether no group is left.
    fileprivate mutating func count(_ record: JobRecord, by jobs: Int, end: Instant) -> Bool {
        let index: Int = firstIndex { $0.sample.isPlaced(like: record) } ?? endIndex
        if index == endIndex { append(KeyTally.Group(sample: record, firstEnd: end)) }
        self[index].count += jobs
        self[index].firstEnd = Swift.min(self[index].firstEnd, end)
        if end > self[index].sample.keyEnd ?? end { self[index].sample = record }
        if self[index].count == 0 { remove(at: index) }
        return isEmpty
    }
}

extension JobRecord {
    fileprivate func isPlaced(like other: JobRecord) -> Bool {
        copies.elementsEqual(other.copies) { $0.state == $1.state && $0.member == $1.member }
            && job.replicas == other.job.replicas
    }
}
