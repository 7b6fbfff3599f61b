// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Walks through the records after the members have changed, and moves them to their holders.
///
/// The jobs come first. Until the walk is past them and its changes are sent, those that are due go
/// ahead of it. Of the keys of finished jobs, it reads only the latest: from the first on that a
/// holder lacks, by `KeyTally` or by `KeyCheck`.
struct JobSweep: Sendable {
    /// Can go only to a later case.
    private enum Stage {
        case jobs(after: Job.ID?)
        /// Waits for the answers to the `KeyCheck`.
        case checking
        case keys(after: JobPosition)
        case over
    }

    /// The most unsent pages of the walk; more would delay the changes that clients make.
    private static let lead: Int = 4
    /// The time between two looks at the due jobs.
    private static let hurryPause: Duration = .milliseconds(200)
    /// Queues that one such look covers.
    private static let hurriedQueues: Int = 500
    /// The rows of a page beside clients, and the pauses after one without and with changes.
    ///
    /// Clients share its transaction and its call. Pages of 1,000 rows slowed them fortyfold.
    private static let gentleRows: Int = 32
    private static let gentlePause: (reading: Duration, writing: Duration) = (
        .milliseconds(1), .milliseconds(16)
    )
    /// How long after their last job further clients are expected.
    private static let clientMemory: Duration = .seconds(1)

    /// When the walk began.
    private(set) var start: Instant
    var keyCheck = KeyCheck()
    private var stage: Stage = .jobs(after: nil)
    private var nextPage: Instant
    private var busyUntil: Instant
    /// The due jobs of the latest look, which calls carry first.
    private var urgent: [JobSeries] = []
    private var isHurrying: Bool = true
    private var nextHurry: Instant
    private var lastHurried: String = ""

    init(at now: Instant) {
        start = now
        nextPage = now
        busyUntil = now + Self.clientMemory
        nextHurry = now
    }

    var isOver: Bool { if case .over = stage { true } else { false } }

    mutating func restart(at now: Instant) {
        start = now
        stage = .jobs(after: nil)
        nextPage = now
        isHurrying = true
        keyCheck.restart()
    }

    /// Takes the next steps, and returns when more are due.
    mutating func advance<Table: JobTable>(
        _ replica: inout Replica,
        by pageSize: Int,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Instant? {
        if exchange(&table.tally.hasServed, with: false) { busyUntil = now + Self.clientMemory }
        guard isHurrying || !isOver else { return nil }
        func hasBacklog(of pages: Int, _ tally: JobTally, _ members: QueueMembers) -> Bool {
            tally.unsent.contains { $1 >= pages * pageSize && members.takesJobs($0) }
        }
        keyCheck.begin(table.tally.keys, replica)
        let isNew: Bool = if case .jobs(nil) = stage { true } else { false }
        if isNew || nextPage <= now && !hasBacklog(of: Self.lead, table.tally, replica.members) {
            let isBusy: Bool = now < busyUntil
            let limit = PageLimit(jobs: pageSize, rows: isBusy ? Self.gentleRows : pageSize)
            let hasChanged: Bool = try walk(&replica, limit, in: &table, at: now)
            let pause: Duration = hasChanged ? Self.gentlePause.writing : Self.gentlePause.reading
            nextPage = now + (isBusy ? pause : .zero)
        }
        isHurrying = hasBacklog(of: 1, table.tally, replica.members)
        if case .jobs = stage { isHurrying = true }
        if !isHurrying {
            urgent = []
        } else if nextHurry <= now {
            try hurry(&replica, by: pageSize, in: &table, at: now)
        }
        let next: Instant? = isHurrying ? nextHurry : nil
        if case .checking = stage, !keyCheck.awaited.isEmpty { return next }
        if isOver || hasBacklog(of: Self.lead, table.tally, replica.members) { return next }
        return min(next ?? .distantFuture, max(nextPage, now))
    }

    /// Moves the next page; returns whether a record has changed.
    private mutating func walk<Table: JobTable>(
        _ replica: inout Replica,
        _ limit: PageLimit,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Bool {
        var hasChanged: Bool = false
        if case .jobs(let last) = stage {
            let page: JobPage<Job.ID> = try table.jobs(after: last, limit)
            hasChanged = try move(page.records, &replica, in: &table, at: now)
            stage = page.last.map(Stage.jobs) ?? .checking
        }
        if case .checking = stage, keyCheck.awaited.isEmpty {
            let first: Instant? = firstKeyEnd(toMoveAmong: table.tally.keys, &replica, at: now)
            stage = first.map { .keys(after: JobPosition(before: $0)) } ?? .over
        }
        guard case .keys(let last) = stage else { return hasChanged }
        let page: JobPage<JobPosition> = try table.keys(after: last, limit)
        stage = page.last.map(Stage.keys) ?? .over
        return try move(page.records, &replica, in: &table, at: now) || hasChanged
    }

    /// No key that must be sent ends earlier; `nil` if all are in their place.
    private func firstKeyEnd(toMoveAmong keys: KeyTally, _ replica: inout Replica, at now: Instant)
        -> Instant?
    {
        guard !keys.isOverflown else { return JobPosition.first.turn }
        var first: Instant? = keyCheck.firstLostEnd(among: keys)
        for group in keys.groups.values.joined() {
            var sample: JobRecord = group.sample
            replica.doubtCopies(of: &sample)
            replica.place(&sample, at: now)
            if sample != group.sample { first = min(first ?? group.firstEnd, group.firstEnd) }
        }
        return first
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
            try move(due, &replica, in: &table, at: now)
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

    /// Returns whether a record has changed.
    @discardableResult
    private func move<Table: JobTable>(
        _ records: [JobRecord],
        _ replica: inout Replica,
        in table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> Bool {
        var hasChanged: Bool = false
        for former in records {
            var record = former
            replica.doubtCopies(of: &record)
            if record.remembersKey { keyCheck.doubtCopies(of: &record) }
            replica.place(&record, at: now)
            guard record != former else { continue }
            try table.save(record)
            hasChanged = true
        }
        return hasChanged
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
        let page = try table.jobs(after: last, PageLimit(jobs: Self.stepJobs, rows: Self.stepJobs))
        var bytes = 0
        for whole in page.records where bytes < Self.stepBytes {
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
        if bytes < Self.stepBytes { last = page.last }
        nextStep = now + (last == nil ? Self.interval : .seconds(1))
    }
}
