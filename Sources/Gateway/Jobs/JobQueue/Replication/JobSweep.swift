// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Walks through all records after the members have changed, and moves them to their holders.
///
/// Until the walk is over and its changes are sent, the jobs that are due go ahead of it.
struct JobSweep: Sendable {
    /// The most unsent pages of the walk; more would delay the changes that clients make.
    private static let lead: Int = 4
    /// The time between two looks at the due jobs.
    private static let hurryPause: Duration = .milliseconds(200)
    /// Queues that one such look covers.
    private static let hurriedQueues: Int = 500

    /// When the walk began.
    private(set) var start: Instant
    private(set) var isOver: Bool = false
    /// The due jobs of the latest look, which calls carry first.
    private var urgent: [JobSeries] = []
    private var isHurrying: Bool = true
    private var last: Job.ID?
    private var nextHurry: Instant
    private var lastHurried: String = ""

    init(at now: Instant) {
        start = now
        nextHurry = now
    }

    mutating func restart(at now: Instant) {
        start = now
        isOver = false
        isHurrying = true
        last = nil
    }

    /// Takes the next steps, and returns when more are due.
    mutating func advance<Table: JobTable>(
        _ replica: inout Replica,
        by pageSize: Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Instant? {
        guard isHurrying else { return nil }
        func hasBacklog(of pages: Int, _ tally: JobTally, _ members: QueueMembers) -> Bool {
            tally.unsent.contains { $1 >= pages * pageSize && members.takesJobs($0) }
        }
        if !isOver, last == nil || !hasBacklog(of: Self.lead, table.tally, replica.members) {
            let page = try table.records(after: last, limit: pageSize)
            for record in page { try Self.move(record, &replica, in: &table, at: now) }
            isOver = page.jobCount < pageSize
            last = page.last?.ids.end
        }
        isHurrying = !isOver || hasBacklog(of: 1, table.tally, replica.members)
        guard isHurrying else {
            urgent = []
            return nil
        }
        if nextHurry <= now { try hurry(&replica, by: pageSize, in: &table, at: now) }
        return isOver || hasBacklog(of: Self.lead, table.tally, replica.members) ? nextHurry : now
    }

    private mutating func hurry<Table: JobTable>(
        _ replica: inout Replica,
        by pageSize: Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        nextHurry = now + Self.hurryPause
        let all: [String] = table.tally.queues.keys.sorted()
        let queues = all.filter { $0 > lastHurried } + all.filter { $0 <= lastHurried }
        urgent = []
        var count: Int = 0
        for queue in queues.prefix(Self.hurriedQueues) where count < 2 * pageSize {
            lastHurried = queue
            var due: [JobRecord] = []
            for primary in table.tally.primaries(in: queue) {
                due += try table.due(in: queue, of: primary, by: now, limit: pageSize)
            }
            for record in due { try Self.move(record, &replica, in: &table, at: now) }
            urgent += due.sorted { $0.job.position < $1.job.position }.map(\.ids)
            count += due.jobCount
        }
    }

    /// The records of the next call; up to half are due jobs that would wait behind a backlog.
    func unsent<Table: JobTable>(to member: String, limit: Int, in table: inout Table)
        throws(Table.Failure) -> [JobRecord]
    {
        var first: [JobRecord] = []
        var room: Int = limit / 2
        for ids in urgent where room > 0 {
            let unsent = try table.records(of: ids).filter { $0.isUnsent(to: member) }
            first += unsent.prefix(jobs: room)
            room -= unsent.jobCount
        }
        let rest: [JobRecord] = try table.unsent(to: member, limit: limit - first.jobCount)
        guard !first.isEmpty else { return rest }
        let taken = Set<Job.ID>(first.flatMap(\.ids.ids))
        return first
            + rest.flatMap { record in
                record.ids.parts { !taken.contains($0) }.map {
                    record.part(record.ids.offsets(of: $0))
                }
            }
    }

    private static func move<Table: JobTable>(
        _ former: JobRecord,
        _ replica: inout Replica,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        var record = former
        replica.doubtCopies(of: &record)
        replica.place(&record, at: now)
        if record != former { try table.save(record) }
    }
}

/// Reads each content once a day, so that damage is found while the other copy is still there.
struct JobScrub: Sendable {
    private static let firstPause: Duration = .seconds(10)
    private static let interval: Duration = .seconds(86_400)
    /// What one step reads, once a second.
    private static let stepJobs: Int = 1_000
    private static let stepBytes: Int = 4 << 20
    /// The time between two requests for a good copy of a damaged job.
    private static let repairPause: Duration = .seconds(10)

    private var last: Job.ID?
    private var nextStep: Instant
    private var nextRepair: Instant

    init(at now: Instant) {
        nextStep = now + Self.firstPause
        nextRepair = nextStep
    }

    /// Takes the next steps, and returns when more are due.
    mutating func advance<Table: JobTable>(
        _ replica: inout Replica,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Instant? {
        if nextStep <= now { try read(&table, at: now) }
        guard !table.tally.primaries.isEmpty else { return nil }
        guard !table.tally.damaged.isEmpty else { return nextStep }
        if nextRepair <= now {
            nextRepair = now + Self.repairPause
            for id in table.tally.damaged.keys.sorted().prefix(Self.stepJobs) {
                guard var record = try table.record(JobSeries(id)) else { continue }
                record.offerAgain()
                replica.place(&record, at: now)
                try table.save(record)
            }
        }
        return min(nextStep, nextRepair)
    }

    private mutating func read<Table: JobTable>(_ table: inout Table, at now: Instant)
        throws(Table.Failure)
    {
        let page = try table.records(after: last, limit: Self.stepJobs)
        var bytes = 0
        for whole in page where bytes < Self.stepBytes {
            var rest: JobRecord? = whole
            while var record = rest {
                // A fault of the cable or the memory may have passed.
                record.isDamaged = false
                bytes += try table.checkedContents(of: &record)?.reduce(0) { $0 + $1.size } ?? 0
                rest = rest?.suffix(from: record.job.count)
                guard record.isDamaged != whole.isDamaged else { continue }
                record.offerAgain()
                try table.save(record)
            }
            last = whole.ids.end
        }
        let isOver: Bool = page.jobCount < Self.stepJobs && bytes < Self.stepBytes
        if isOver { last = nil }
        nextStep = now + (isOver ? Self.interval : .seconds(1))
    }
}
