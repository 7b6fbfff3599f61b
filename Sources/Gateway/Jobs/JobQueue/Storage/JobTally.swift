// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The sums over the records of a `JobTable`, so that no decision needs a walk through a backlog.
package struct JobTally: Sendable {
    /// A record, and the size of its contents.
    package typealias Entry = (record: JobRecord, bytes: Int)

    /// Another replica that has a job's payload, or that the sender still waits for.
    struct Partner: Equatable, Sendable {
        let member: String
        /// See `JobRecord.Copy.run`.
        let run: UInt64?
    }

    /// The jobs of a queue that have the same primary and the same other disks.
    struct Group: Equatable, Sendable {
        let primary: String
        let partners: [Partner]
        /// With the dead letters.
        var jobs: Int = 0
        var scheduled: Int = 0
        var dead: Int = 0
        var failing: Int = 0
        var bytes: Int = 0
    }

    /// What a job counts beside its payload: about the size of its rows and indexes.
    package static let bytesOfJob: Int = 256

    /// Without tombstones, as `primaries` and `bytes`.
    private(set) var queues: [String: [Group]] = [:]
    /// The number of jobs of each primary.
    package private(set) var primaries: [String: Int] = [:]
    package private(set) var bytes: Int = 0
    /// For each member, the jobs with a copy there that is not current.
    package private(set) var unsent: [String: Int] = [:]
    /// The part of `unsent` that the member is known to lack.
    private var lacking: [String: Int] = [:]
    package private(set) var keys = KeyTally()
    /// The settings of each queue, also those of tombstones.
    private(set) var settings: [String: StoredSettings] = [:]
    /// The queues that have dead letters here, and name a queue for them.
    package private(set) var redirected: Set<String> = []
    /// The queue of each record that needs repair.
    private(set) var damaged: [Job.ID: String] = [:]
    /// For each queue, the latest error among those of failing jobs and dead letters.
    private(set) var errors: [String: JobHistory.Failure] = [:]

    /// For each queue and member, the cancelled jobs whose end that member has not confirmed.
    private(set) var unconfirmedEnds: [String: [String: Int]] = [:]
    /// Changes of jobs make these times earlier, and `JobTimers` makes them later.
    var times: [String: QueueTimes] = [:]
    var firstTime: Instant = .distantFuture
    var moves = JobMoves()

    // What has happened since the reader has last emptied these.

    /// The queues in which a scheduled job or the settings have changed.
    var changedQueues: Set<String> = []
    /// The primaries with a job that was finished or taken over here, and which must hear of that.
    var overruled: Set<String> = []
    /// Whether a job was added or finished, which shows that clients are at work.
    var hasServed: Bool = false
    var newlyDamaged: [Job] = []
    /// The queues in which a worker has met a job that is overdue.
    var blockedQueues: Set<String> = []
    /// The settings whose record was deleted.
    var droppedSettings: [String: StoredSettings] = [:]

    package init() {}

    /// Whether a change of the members has nothing to move.
    package var isEmpty: Bool { primaries.isEmpty && unsent.isEmpty && keys.count == 0 }

    /// Both entries must be of the same jobs.
    package mutating func replace(_ former: Entry?, by next: Entry?) {
        // Each record is saved six times, and most of these change few sums.
        if let next { countUnsent(of: next.record, beyond: former?.record, by: 1) }
        if let former { countUnsent(of: former.record, beyond: next?.record, by: -1) }
        if let next { countLacking(of: next.record, by: 1) }
        if let former { countLacking(of: former.record, by: -1) }
        moves.replace(former?.record, by: next?.record)
        if let record = next?.record, record.isScheduled, !record.isTimed(like: former?.record) {
            times[record.job.queue, default: QueueTimes()].note(record.job)
            firstTime = min(firstTime, record.job.deadline)
        }
        if let former, let next, former.bytes == next.bytes,
            former.record.isCounted(like: next.record)
        {
            changedQueues.insert(next.record.job.queue)
            return
        }
        defer { reviewRedirection(after: former?.record, next?.record) }
        if let next { count(next, by: 1) }
        if let former { count(former, by: -1) }
        if let record = next?.record {
            note(record, after: former?.record)
        } else if let job = former?.record.job {
            damaged[job.id] = nil
            guard let dropped = job.settings else { return }
            settings[job.queue] = nil
            droppedSettings[job.queue] = dropped
        }
    }

    private mutating func reviewRedirection(after former: JobRecord?, _ next: JobRecord?) {
        guard let record = next ?? former,
            record.job.settings != nil || record.job.phase == .dead || former?.job.phase == .dead
        else { return }
        let queue = record.job.queue
        if settings[queue]?.values?.deadLetterQueue != nil,
            queues[queue]?.contains(where: { $0.dead > 0 }) == true
        {
            redirected.insert(queue)
        } else {
            redirected.remove(queue)
        }
    }

    private mutating func note(_ record: JobRecord, after former: JobRecord?) {
        if record.needsRepair != (former?.needsRepair ?? false) {
            damaged[record.job.id] = record.needsRepair ? record.job.queue : nil
            if record.needsRepair, former?.isDamaged == false { newlyDamaged.append(record.job) }
        }
        if let values = record.job.settings {
            settings[record.job.queue] = values
            changedQueues.insert(record.job.queue)
        }
        if let failure = record.job.history.failures.last, !failure.error.isEmpty,
            record.endedAt == nil,
            record.job.isFailing || record.job.phase == .dead,
            errors[record.job.queue].map({ $0.time <= failure.time }) ?? true
        {
            errors[record.job.queue] = failure
        }
        let primary: String = former?.job.primary ?? record.job.primary
        let isFinished: Bool = record.job.phase == .done && former?.job.phase != .done
        if former == nil ? record.job.version == 1 && !isFinished : isFinished { hasServed = true }
        if isFinished || primary != record.job.primary, record.isUnsent(to: primary) {
            overruled.insert(primary)
        }
    }

    private mutating func countUnsent(of record: JobRecord, beyond other: JobRecord?, by sign: Int)
    {
        for copy in record.copies
        where record.isUnsent(copy) && other?.isUnsent(to: copy.member) != true {
            unsent.add(sign * record.job.count, to: copy.member)
        }
    }

    private mutating func countLacking(of record: JobRecord, by sign: Int) {
        for copy in record.copies where copy.isKnownToLack && record.isUnsent(copy) {
            lacking.add(sign * record.job.count, to: copy.member)
        }
    }

    /// Whether a member has an earlier value of a job, or may have one.
    func isBehind(_ member: String) -> Bool { unsent[member] != lacking[member] }

    /// The primaries of a queue's jobs, sorted.
    func primaries(in queue: String) -> [String] {
        Set(queues[queue]?.map(\.primary) ?? []).sorted()
    }

    func bytes(of queue: String) -> Int { queues[queue]?.reduce(0) { $0 + $1.bytes } ?? 0 }

    private mutating func count(_ entry: Entry, by sign: Int) {
        let record = entry.record
        let jobs: Int = sign * record.job.count
        if record.remembersKey { keys.count(record, by: sign) }
        if record.job.history.isCancelled { countUnconfirmed(of: record, by: jobs) }
        guard record.endedAt == nil else { return }
        primaries.add(jobs, to: record.job.primary)
        guard record.job.settings == nil else { return }
        let size = sign * entry.bytes + jobs * (record.job.history.errorBytes + Self.bytesOfJob)
        bytes += size
        if record.isScheduled { changedQueues.insert(record.job.queue) }
        guard queues[record.job.queue, default: []].count(record, by: jobs, bytes: size) else {
            return
        }
        queues[record.job.queue] = nil
        errors[record.job.queue] = nil
        times[record.job.queue] = nil
    }

    private mutating func countUnconfirmed(of record: JobRecord, by jobs: Int) {
        let queue: String = record.job.queue
        for copy in record.copies where copy.state != .current {
            unconfirmedEnds[queue, default: [:]].add(jobs, to: copy.member)
        }
        if unconfirmedEnds[queue]?.isEmpty == true { unconfirmedEnds[queue] = nil }
    }
}

extension JobRecord {
    private func isPartner(_ copy: Copy) -> Bool {
        !copy.isKnownToLack && job.replicas.contains(copy.member)
    }

    fileprivate var partners: some Sequence<JobTally.Partner> {
        copies.lazy.filter(isPartner).map { JobTally.Partner(member: $0.member, run: $0.run) }
    }

    fileprivate func isTimed(like other: JobRecord?) -> Bool {
        guard let other, other.isScheduled else { return false }
        return job.state == other.job.state && job.term == other.job.term
    }

    /// Whether both records are scheduled jobs of one group.
    fileprivate func isCounted(like other: JobRecord) -> Bool {
        isScheduled && other.isScheduled && job.isFailing == other.job.isFailing
            && job.history.failures == other.job.history.failures
            && job.queue == other.job.queue && job.primary == other.job.primary
            && copies.elementsEqual(other.copies) {
                $0.member == $1.member && $0.run == $1.run && isPartner($0) == other.isPartner($1)
            }
    }
}

extension [JobTally.Group] {
    /// Returns whether no group is left.
    fileprivate mutating func count(_ record: JobRecord, by jobs: Int, bytes: Int) -> Bool {
        let primary: String = record.job.primary
        let index =
            firstIndex { $0.primary == primary && $0.partners.elementsEqual(record.partners) }
            ?? endIndex
        if index == endIndex {
            append(JobTally.Group(primary: primary, partners: .init(record.partners)))
        }
        self[index].jobs += jobs
        self[index].scheduled += record.isScheduled ? jobs : 0
        self[index].dead += record.job.phase == .dead ? jobs : 0
        self[index].failing += record.job.isFailing ? jobs : 0
        self[index].bytes += bytes
        if self[index].jobs == 0 { remove(at: index) }
        return isEmpty
    }
}

extension [String: Int] {
    /// Keeps no entry for zero.
    mutating func add(_ amount: Int, to name: String) {
        guard let index = index(forKey: name) else { return self[name] = amount }
        values[index] += amount
        if values[index] == 0 { remove(at: index) }
    }
}
