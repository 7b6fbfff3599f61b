// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Walks through all records after the members have changed, and moves them to their holders.
///
/// Until the walk is over and its changes are sent, the jobs that are due go ahead of it.
struct JobSweep: Sendable {
    /// The walk waits while this many pages are unsent, or clients' changes would wait for it.
    private static let lead: Int = 4
    /// The time between two looks at the due jobs.
    private static let hurryPause: Duration = .milliseconds(200)
    /// Queues that one such look covers.
    private static let hurriedQueues: Int = 500

    /// When the walk began.
    private(set) var start: Instant
    private(set) var isOver: Bool = false
    /// The due jobs of the latest look, which calls carry first.
    private(set) var urgent: [Job.ID] = []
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
            isOver = page.count < pageSize
            last = page.last?.job.id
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
        for queue in queues.prefix(Self.hurriedQueues) where urgent.count < 2 * pageSize {
            lastHurried = queue
            var due: [JobRecord] = []
            for primary in table.tally.primaries(in: queue) {
                due += try table.due(in: queue, of: primary, by: now, limit: pageSize)
            }
            for record in due { try Self.move(record, &replica, in: &table, at: now) }
            urgent += due.map(\.job.position).sorted().map(\.id)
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
    private static let stepRecords: Int = 1_000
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
    mutating func advance<Table: JobTable>(to now: Instant, in table: inout Table)
        throws(Table.Failure) -> Instant?
    {
        if nextStep <= now { try read(&table, at: now) }
        guard !table.tally.primaries.isEmpty else { return nil }
        guard !table.tally.damaged.isEmpty else { return nextStep }
        if nextRepair <= now {
            nextRepair = now + Self.repairPause
            for id in table.tally.damaged.keys.sorted().prefix(Self.stepRecords) {
                guard var record = try table.record(id) else { continue }
                record.offerAgain()
                try table.save(record)
            }
        }
        return min(nextStep, nextRepair)
    }

    private mutating func read<Table: JobTable>(_ table: inout Table, at now: Instant)
        throws(Table.Failure)
    {
        let page = try table.records(after: last, limit: Self.stepRecords)
        var bytes = 0
        for former in page where bytes < Self.stepBytes {
            var record = former
            // A fault of the cable or the memory may have passed.
            record.isDamaged = false
            bytes += try table.checkedContent(of: &record)?.size ?? 0
            if record.isDamaged != former.isDamaged {
                record.offerAgain()
                try table.save(record)
            }
            last = record.job.id
        }
        let isOver: Bool = page.count < Self.stepRecords && bytes < Self.stepBytes
        if isOver { last = nil }
        nextStep = now + (isOver ? Self.interval : .seconds(1))
    }
}
