// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// What one member stores of a job or a series: the job, and who else has it.
package struct JobRecord: Equatable, Sendable {
    /// Another member that has the job, or must get it.
    package struct Copy: Equatable, Sendable {
        package enum State: Int, Sendable {
            /// The member must get the payload.
            case lacking
            /// The member must get the job's present value.
            case behind
            case current
        }

        package let member: String
        package var state: State
        /// The `Replica.epoch` in which this member has last heard of the copy; `nil` before that.
        package var ownRun: UInt64?
        /// The other member's run at that time; in another run, its disk may be another.
        package var run: UInt64?

        package init(of member: String, _ state: State, ownRun: UInt64?, run: UInt64? = nil) {
            self.member = member
            self.state = state
            self.ownRun = ownRun
            self.run = run
        }

        /// Whether the member lacks the payload, and no sender waits for its first answer.
        package var isKnownToLack: Bool { state == .lacking && ownRun != nil }
    }

    package var copies: [Copy] = []
    /// Set in a *tombstone*: the job is done, or this member keeps it no more.
    ///
    /// A tombstone has no payload, and keeps a late call from bringing the job back. So this is the
    /// time of the last call about it.
    package var endedAt: Instant?
    /// Whether this member's content has failed its check, and must come from another replica.
    package var isDamaged: Bool = false
    /// An array of one, so that the dozens of copies in a transaction share the job.
    private var shared: [Job]

    package init(_ job: Job) { shared = [job] }

    package var job: Job {
        _read { yield shared[0] }
        _modify { yield &shared[0] }
        set { shared = [newValue] }
    }

    /// How long a tombstone outlasts the calls that may still be on their way.
    private static let memory: Duration = .seconds(60)
    /// How long the tombstone of a job with an idempotency key makes a repeated request harmless.
    package static let keyMemory: Duration = .seconds(24 * 3_600)
    /// The same for a brief key; ten retries of an SDK take up to 25 minutes.
    private static let briefKeyMemory: Duration = .seconds(30 * 60)
    /// How long a tombstone waits for a member that is away.
    private static let absence: Duration = .seconds(168 * 3_600)

    /// When the record is deleted; `nil` unless it is a tombstone.
    package var removal: Instant? {
        isConfirmed ? earliestRemoval : endedAt.map { $0 + Self.absence }
    }

    package var errorBytes: Int { job.history.errorBytes }
    /// Where the job stands in the schedule.
    package var turn: (queue: String, primary: String, position: JobPosition) {
        (job.queue, job.primary, job.position)
    }

    /// Looks first at what tells most values apart.
    package func hasSameJob(as other: JobRecord) -> Bool {
        job.version == other.job.version && job.phase == other.job.phase && shared == other.shared
    }

    package static func == (one: JobRecord, other: JobRecord) -> Bool {
        one.endedAt == other.endedAt && one.isDamaged == other.isDamaged
            && one.hasSameJob(as: other) && one.copies == other.copies
    }

    package var isConfirmed: Bool { copies.allSatisfy { $0.state == .current } }

    /// The removal if every member has confirmed the tombstone.
    package var earliestRemoval: Instant? {
        endedAt.map { max($0 + Self.memory, keyEnd ?? $0) }
    }

    /// Until when the tombstone must remember its idempotency key; `nil` for other records.
    package var keyEnd: Instant? {
        keyFinish.map { $0 + (job.id.hasBriefKey ? Self.briefKeyMemory : Self.keyMemory) }
    }

    /// When the job of such a tombstone was finished.
    var keyFinish: Instant? { remembersKey ? job.history.since ?? endedAt : nil }

    package var remembersKey: Bool { job.phase == .done && job.id.hasKey }

    /// Whether another replica may have a good copy of the damaged content.
    var needsRepair: Bool { isDamaged && !job.isLost }

    /// Whether a worker may get the job once it is due.
    package var isScheduled: Bool {
        endedAt == nil && job.phase != .dead && !isDamaged && job.settings == nil
    }

    /// Whether the member has a copy that this record can bring up to date.
    package func isUnsent(to member: String) -> Bool {
        copies.contains { isUnsent($0) && $0.member == member }
    }

    package func isUnsent(_ copy: Copy) -> Bool {
        copy.state == .behind || copy.state == .lacking && !isDamaged
    }

    /// Has the job sent to all members that seem to have it.
    mutating func offerAgain() {
        for index in copies.indices where copies[index].state == .current {
            copies[index].state = .behind
        }
    }

    subscript(member: String) -> Copy? {
        get { copies.first { $0.member == member } }
        set {
            guard let index = copies.firstIndex(where: { $0.member == member }) else {
                if let newValue { copies.append(newValue) }
                return
            }
            if let newValue { copies[index] = newValue } else { copies.remove(at: index) }
        }
    }
}

/// A place in the order in which the jobs of a queue come, or keys end, on one member's clock.
package struct JobPosition: Comparable, Sendable {
    package static let first = JobPosition(turn: Instant(nanoseconds: .min), phase: .waiting, id: 0)

    package let turn: Instant
    package let phase: Job.Phase
    package let id: Job.ID

    package init(turn: Instant, phase: Job.Phase, id: Job.ID) {
        self.turn = turn
        self.phase = phase
        self.id = id
    }

    /// Comes before the keys that end at that time.
    init(before end: Instant) { self.init(turn: end, phase: .waiting, id: 0) }

    /// The indices of the positions, from the earliest on.
    package static func order(of positions: [JobPosition]) -> [Int] {
        positions.indices.sorted { positions[$0] < positions[$1] }
    }

    package static func < (one: JobPosition, other: JobPosition) -> Bool {
        if one.turn != other.turn { return one.turn < other.turn }
        return one.phase == other.phase
            ? one.id < other.id : one.phase.rawValue < other.phase.rawValue
    }
}

extension JobRecord {
    /// That of the last job of the series.
    var lastPosition: JobPosition { job.part(job.count - 1..<job.count).position }
}

extension Job {
    package var position: JobPosition { JobPosition(turn: turn ?? expiry, phase: phase, id: id) }
}

/// A part of the scheduled jobs of a queue.
package struct JobRange: Sendable {
    package var after: JobPosition = .first
    package var dueBy: Instant = .distantFuture
    /// `nil` for waiting and running jobs.
    package var phase: Job.Phase?

    package init() {}
}

/// The most that one step of a walk returns.
package struct PageLimit: Sendable {
    /// The last record may exceed this.
    package let jobs: Int
    /// The cost of a page follows its rows; a table that has none ignores this.
    package let rows: Int

    package init(jobs: Int, rows: Int) {
        self.jobs = jobs
        self.rows = rows
    }
}

/// One step of a walk, and the place after which the next begins; `nil` at the end.
package typealias JobPage<Place> = (records: [JobRecord], last: Place?)

/// The jobs on one member's disk.
///
/// Each call of `JobReplication` is within one transaction. That keeps no job in memory, and
/// every query has a limit, so a backlog costs only disk. Limits count jobs, and a query cuts the
/// records that it returns as it needs. Reading may fill a cache.
package protocol JobTable {
    associatedtype Failure: Error

    /// Counts every job; `save` and `removeTombstones` keep it true.
    @_borrowed var tally: JobTally { get set }

    /// The record of the first of these jobs, with as many of the others as share it.
    mutating func record(_ ids: JobSeries) throws(Failure) -> JobRecord?
    /// Returns what is stored for each job of a record, also if it is damaged.
    mutating func contents(_ ids: JobSeries) throws(Failure) -> [JobContent?]
    /// The records that end above an id, in that order, except those that remember a key.
    ///
    /// A page may be empty before the end, since passing over keys is work too.
    mutating func jobs(after id: Job.ID?, _ limit: PageLimit) throws(Failure) -> JobPage<Job.ID>
    /// The records that remember a key, in the order of its end; some may come again, or later.
    mutating func keys(after position: JobPosition, _ limit: PageLimit) throws(Failure)
        -> JobPage<JobPosition>
    /// From an id of the first record with the same idempotency key, to the last id with it.
    mutating func ids(withKeyOf id: Job.ID) throws(Failure) -> ClosedRange<Job.ID>?
    /// The scheduled jobs of a primary that are due, the earliest first.
    mutating func due(in queue: String, of primary: String, by now: Instant, limit: Int)
        throws(Failure) -> [JobRecord]
    /// The scheduled jobs of a primary in a range, in the order of their positions.
    mutating func scheduled(in queue: String, of primary: String, _ range: JobRange, limit: Int)
        throws(Failure) -> [JobRecord]
    /// The first time after `now` at which a scheduled job of a primary is due.
    func nextDue(in queue: String, of primary: String, after now: Instant) throws(Failure)
        -> Instant?
    /// Counts the scheduled jobs of a primary that are not due.
    func notDue(in queue: String, of primary: String, at now: Instant) throws(Failure)
        -> (delayed: Int, running: Int)
    /// The dead letters above an id, in the order of their ids.
    mutating func deadLetters(in queue: String, after id: Job.ID?, limit: Int) throws(Failure)
        -> [JobRecord]
    /// Records with a copy at this member that is not current; new jobs come first.
    ///
    /// It may return fewer than there are. Repeated calls return each of them in the end.
    mutating func unsent(to member: String, limit: Int) throws(Failure) -> [JobRecord]
    /// No tombstone is to be removed earlier.
    mutating func nextRemoval() throws(Failure) -> Instant?
    /// The bytes of the table's file that deleted data has left for new jobs.
    func freedBytes() throws(Failure) -> Int

    /// Gives jobs a record, and cuts them out of their former ones; a tombstone loses its contents.
    ///
    /// A restart may lose a change that leaves the job as it is.
    ///
    /// - `contents`: one for each job, if they have none yet, or had a damaged one.
    mutating func save(_ record: JobRecord, contents: [JobContent]?) throws(Failure)
    /// Deletes tombstones whose `removal` has come.
    mutating func removeTombstones(by now: Instant, limit: Int) throws(Failure)
}

extension JobTable {
    mutating func save(_ record: JobRecord) throws(Failure) { try save(record, contents: nil) }

    /// The bytes of jobs that the disk takes in all, if one transaction takes `diskRoom`.
    ///
    /// A file never shrinks, and each transaction passes through a log beside it. So a disk that
    /// was once filled has little room for one, and would otherwise count as full for good.
    package func capacity(diskRoom: Int) throws(Failure) -> Int {
        guard (JobContent.payloadLimit..<2 * Holder.callBytes).contains(diskRoom) else {
            return diskRoom
        }
        return max(diskRoom, try freedBytes())
    }

    /// The record of a job; a client may also name the id of a queue's settings.
    mutating func job(_ id: Job.ID) throws(Failure) -> JobRecord? {
        try record(JobSeries(id)).flatMap { $0.job.settings == nil ? $0 : nil }
    }

    /// Cuts a series where its records end; jobs that are not known have none.
    package mutating func parts(of ids: JobSeries) throws(Failure)
        -> [(ids: JobSeries, record: JobRecord?)]
    {
        var parts: [(ids: JobSeries, record: JobRecord?)] = []
        var (done, offset): (Int, Int) = (0, 0)
        while offset < ids.count {
            guard let record = try record(ids.part(offset..<ids.count)) else {
                offset += 1
                continue
            }
            if done < offset { parts.append((ids.part(done..<offset), nil)) }
            parts.append((record.ids, record))
            offset += record.job.count
            done = offset
        }
        if done < offset { parts.append((ids.part(done..<offset), nil)) }
        return parts
    }

    mutating func records(of ids: JobSeries) throws(Failure) -> [JobRecord] {
        guard ids.count > 1 else { return try record(ids).map { [$0] } ?? [] }
        return try parts(of: ids).compactMap(\.record)
    }

    /// Cuts the record to its first jobs whose contents pass their check, and returns those.
    ///
    /// If the very first fails, the record becomes that job alone, and is marked as damaged.
    ///
    /// - `bytes`: the record also ends with the content that reaches this size.
    mutating func checkedContents(of record: inout JobRecord, upTo bytes: Int = .max)
        throws(Failure) -> [JobContent]?
    {
        guard record.endedAt == nil, !record.isDamaged else { return nil }
        var intact: [JobContent] = []
        var left: Int = bytes
        for content in try contents(record.ids) {
            guard left > 0, let content, content.isIntact else { break }
            intact.append(content)
            left -= content.size
        }
        record.job.cut(to: 0..<max(1, intact.count))
        guard intact.isEmpty else { return intact }
        record.isDamaged = true
        record.offerAgain()
        return nil
    }

    /// Counts the jobs that were added with this id's key and other payloads; `nil` without any.
    ///
    /// After a partition a key may have two requests. At every release, the lower ids then count.
    mutating func jobs(reusingKeyOf id: Job.ID) throws(Failure) -> Int? {
        guard id.hasKey, let ids = try ids(withKeyOf: id), ids.lowerBound.reusesKey(of: id) else {
            return nil
        }
        return (ids.upperBound.reusesKey(of: id) ? ids.upperBound : ids.lowerBound).line + 1
    }
}
