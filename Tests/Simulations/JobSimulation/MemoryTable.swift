// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import JobQueue

/// A disk for jobs as a value: a copy is a backup, and a new one a wiped disk.
///
/// It stores each job alone, so it is the model for a table that cuts records.
package struct MemoryTable: JobTable {
    private struct ScheduleKey: Hashable {
        let queue: String
        let primary: String
    }

    package private(set) var all: [Job.ID: JobRecord] = [:]
    private var contents: [Job.ID: JobContent] = [:]
    // The indexes; the lists of positions and ids are sorted.
    private var ids: [Job.ID] = []
    private var schedule: [ScheduleKey: [JobPosition]] = [:]
    private var removals: [Removal] = []
    /// In the order in which the jobs became unsent; new ones are sent first.
    private var unsent: [String: (new: [Job.ID], others: [Job.ID])] = [:]

    package var tally = JobTally()
    /// What `freedBytes` returns.
    package var freed: Int = 0
    /// Whether queries return equal neighbours as one record; no client may notice a difference.
    package var joinsSeries: Bool = true

    /// Counts the changes that a restart must not lose.
    private(set) var writes: Int = 0

    package init() {}

    package var isEmpty: Bool { all.isEmpty && contents.isEmpty }

    package func record(_ ids: JobSeries) -> JobRecord? {
        guard var record = all[ids.start] else { return nil }
        while record.job.count < ids.count, join(ids[record.job.count], to: &record) {}
        return record
    }

    private func records(_ ids: some Sequence<Job.ID>) -> [JobRecord] {
        var records: [JobRecord] = []
        for id in ids where records.isEmpty || !join(id, to: &records[records.count - 1]) {
            if let record = all[id] { records.append(record) }
        }
        return records
    }

    /// Returns false unless the job follows the record's, and is equal to them.
    private func join(_ id: Job.ID, to record: inout JobRecord) -> Bool {
        let count: Int = record.job.count
        guard joinsSeries, record.ids.isFollowed(by: id), !record.isDamaged,
            all[id] == record.part(count..<count + 1)
        else { return false }
        record.job.count += 1
        return true
    }

    package func contents(_ ids: JobSeries) -> [JobContent?] { ids.ids.map { contents[$0] } }

    /// The payload, if it is intact.
    package func payload(_ id: Job.ID) -> [UInt8]? {
        contents[id].flatMap { $0.isIntact ? $0.payload : nil }
    }

    /// Flips a bit of a payload.
    package mutating func damage(_ id: Job.ID) {
        guard let content = contents[id], let first = content.payload.first else { return }
        contents[id] = JobContent(
            [first ^ 0x40] + content.payload.dropFirst(),
            encodedAttributes: content.encodedAttributes,
            checksum: content.checksum
        )
    }

    package func records(after id: Job.ID?, limit: Int) -> [JobRecord] {
        records(ids[(id.map(ids.index(above:)) ?? 0)...].prefix(limit))
    }

    package func jobs(after id: Job.ID?, _ limit: PageLimit) -> JobPage<Job.ID> {
        let page = ids[(id.map(ids.index(above:)) ?? 0)...].prefix(limit.jobs)
        let jobs: [JobRecord] = records(page.filter { all[$0]?.remembersKey == false })
        return (jobs, page.count < limit.jobs ? nil : page.last)
    }

    package func keys(after position: JobPosition, _ limit: PageLimit) -> JobPage<JobPosition> {
        let ends: [JobPosition] = all.compactMap { id, record in
            record.keyEnd.map { JobPosition(turn: $0, phase: .done, id: id) }
        }
        let page = ends.filter { $0 > position }.sorted().prefix(limit.jobs)
        return (records(page.map(\.id)), page.count < limit.jobs ? nil : page.last)
    }

    package func ids(withKeyOf id: Job.ID) -> ClosedRange<Job.ID>? {
        let all: ClosedRange<Job.ID> = id.idsOfKey
        let own = ids[ids.index(above: all.lowerBound - 1)..<ids.index(above: all.upperBound)]
        return own.first.map { $0...(own.last ?? $0) }
    }

    package func due(in queue: String, of primary: String, by now: Instant, limit: Int)
        -> [JobRecord]
    {
        var range = JobRange()
        range.dueBy = now
        return scheduled(in: queue, of: primary, range, limit: limit)
    }

    package func scheduled(in queue: String, of primary: String, _ range: JobRange, limit: Int)
        -> [JobRecord]
    {
        let ordered: [JobPosition] = schedule[ScheduleKey(queue: queue, primary: primary)] ?? []
        let positions = ordered[ordered.index(above: range.after)...].prefix {
            $0.turn <= range.dueBy
        }
        return records(
            positions.filter { $0.phase == range.phase ?? $0.phase }.prefix(limit).map(\.id)
        )
    }

    package func nextDue(in queue: String, of primary: String, after now: Instant) -> Instant? {
        schedule[ScheduleKey(queue: queue, primary: primary)]?.first { $0.turn > now }?.turn
    }

    package func notDue(in queue: String, of primary: String, at now: Instant)
        -> (delayed: Int, running: Int)
    {
        let jobs =
            schedule[ScheduleKey(queue: queue, primary: primary)]?.filter { $0.turn > now } ?? []
        let running = jobs.count { $0.phase == .running }
        return (jobs.count - running, running)
    }

    package func deadLetters(in queue: String, after id: Job.ID?, limit: Int) -> [JobRecord] {
        let letters = records(after: id, limit: .max).filter {
            $0.endedAt == nil && $0.job.phase == .dead && $0.job.queue == queue
        }
        return letters.prefix(jobs: limit)
    }

    package mutating func unsent(to member: String, limit: Int) -> [JobRecord] {
        guard let (new, others) = unsent[member] else { return [] }
        let ids: [Job.ID] = new + others
        // They stay unsent until the member has answered, and must not hold up the others.
        let rest: [Job.ID] = Array(ids.dropFirst(max(limit, new.count)) + ids.prefix(limit))
        unsent[member] = (Array(new.dropFirst(limit)), rest)
        return records(ids.prefix(limit))
    }

    package func freedBytes() -> Int { freed }

    package func nextRemoval() -> Instant? { removals.first?.time }

    package mutating func save(_ record: JobRecord, contents given: [JobContent]?) {
        for (offset, single) in record.singles.enumerated() {
            let (id, content): (Job.ID, JobContent?) = (single.job.id, given?[offset])
            let kept: JobContent? =
                all[id]?.isDamaged == true ? content ?? contents[id] : contents[id] ?? content
            replace(id, by: single, record.endedAt == nil ? kept : nil)
        }
    }

    package mutating func removeTombstones(by now: Instant, limit: Int) {
        for removal in removals.prefix(limit).prefix(while: { $0.time <= now }) {
            replace(removal.id, by: nil, nil)
        }
    }

    private mutating func replace(_ id: Job.ID, by record: JobRecord?, _ content: JobContent?) {
        let former: JobTally.Entry? = all[id].map { ($0, contents[id]?.size ?? 0) }
        let old: JobRecord? = former?.record
        if old?.job != record?.job || old?.isDamaged != record?.isDamaged
            || (old?.endedAt == nil) != (record?.endedAt == nil)
        {
            writes += 1
        }
        all[id] = record
        contents[id] = content
        tally.replace(former, by: record.map { ($0, content?.size ?? 0) })
        if let former = former?.record { index(former, isPresent: false, beside: record) }
        if let record { index(record, isPresent: true, beside: former?.record) }
    }

    private mutating func index(_ record: JobRecord, isPresent: Bool, beside other: JobRecord?) {
        let job: Job = record.job
        if other == nil { ids.set(job.id, isPresent: isPresent) }
        if record.isScheduled {
            schedule[ScheduleKey(queue: job.queue, primary: job.primary), default: []]
                .set(job.position, isPresent: isPresent)
        }
        if let time = record.removal {
            removals.set(Removal(time: time, id: job.id), isPresent: isPresent)
        }
        for copy in record.copies
        where record.isUnsent(copy) && other?.isUnsent(to: copy.member) != true {
            if !isPresent {
                unsent[copy.member]?.new.removeAll { $0 == job.id }
                unsent[copy.member]?.others.removeAll { $0 == job.id }
            } else if copy.ownRun == nil {
                unsent[copy.member, default: ([], [])].new.append(job.id)
            } else {
                unsent[copy.member, default: ([], [])].others.append(job.id)
            }
        }
    }
}

private struct Removal: Comparable {
    let time: Instant
    let id: Job.ID

    static func < (one: Removal, other: Removal) -> Bool {
        (one.time, one.id) < (other.time, other.id)
    }
}

/// For a sorted array.
extension Array where Element: Comparable {
    fileprivate func index(above value: Element) -> Int {
        var range = indices
        while !range.isEmpty {
            let middle = (range.lowerBound + range.upperBound) / 2
            range =
                self[middle] <= value ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }

    fileprivate mutating func set(_ value: Element, isPresent: Bool) {
        if isPresent {
            insert(value, at: index(above: value))
        } else {
            remove(at: index(above: value) - 1)
        }
    }
}
