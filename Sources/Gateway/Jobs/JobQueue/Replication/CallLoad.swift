// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The jobs of one call to another member.
struct CallLoad: Sendable {
    /// A call ends with the job that reaches this size.
    private static let byteLimit: Int = 1 << 20

    /// With the times of this member's clock.
    private(set) var jobs: [Job] = []
    /// Whether a job is not one of those that the member is known to lack.
    private(set) var hasNews: Bool = false
    private(set) var hasContents: Bool = false

    /// Puts the first of these records into the call, at most `limit` jobs.
    init<Table: JobTable>(
        _ unsent: [JobRecord],
        limit: Int,
        into call: inout JobSyncCall,
        to member: String,
        _ replica: inout Replica,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) {
        let settings = try Self.settings(binding: unsent, at: member, &replica, &table, at: now)
        let others = unsent.lazy.filter { job in !settings.contains { $0.job.id == job.job.id } }
        var open: [JobRecord] =
            (settings.isEmpty ? unsent : (settings + others).prefix(jobs: limit)).reversed()
        var bytes: Int = 0
        while bytes < Self.byteLimit, let whole = open.popLast() {
            var record: JobRecord = whole
            var contents: [JobContent]?
            let isKept: Bool = record.job.replicas.contains(member)
            let isLacking: Bool = isKept && record[member]?.state == .lacking
            if isLacking || isKept && record.job.settings != nil && record.endedAt == nil,
                !replica.members.isFull(member)
            {
                contents = try table.checkedContents(of: &record, upTo: Self.byteLimit - bytes)
                if contents == nil { try table.save(record) }
                if let rest = whole.suffix(from: record.job.count) { open.append(rest) }
            }
            // The member offers the job back, and then learns that its content is needed here.
            if record.needsRepair { call.calleeRun = nil }
            let entry = JobSyncCall.Entry(
                job: record.job.moved(from: now, to: .origin),
                contents: contents
            )
            bytes += entry.contentBytes + record.job.history.errorBytes * record.job.count
            jobs.append(record.job)
            hasNews = hasNews || !isLacking
            hasContents = hasContents || contents != nil
            call.entries.append(entry)
        }
    }

    /// The settings of these jobs' queues that the member must get; no job may arrive before them.
    private static func settings<Table: JobTable>(
        binding records: [JobRecord],
        at member: String,
        _ replica: inout Replica,
        _ table: inout Table,
        at now: Instant
    ) throws(Table.Failure) -> [JobRecord] {
        guard !table.tally.settings.isEmpty else { return [] }
        var settings: [JobRecord] = []
        for queue in Set(records.lazy.map(\.job.queue)).sorted()
        where table.tally.settings[queue] != nil {
            guard let former = try table.record(JobSeries(JobIDs.settings(of: queue))) else {
                continue
            }
            var record: JobRecord = former
            replica.doubtCopies(of: &record)
            replica.place(&record, at: now)
            if record != former { try table.save(record) }
            if record.isUnsent(to: member) { settings.append(record) }
        }
        return settings
    }
}
