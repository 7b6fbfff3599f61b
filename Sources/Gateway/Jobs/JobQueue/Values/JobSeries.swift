// SPDX-License-Identifier: Apache-2.0

/// The ids of consecutive jobs of one request.
///
/// The jobs of a request are equal but for their contents, and mostly stay so. If each had a record
/// of its own, all work would be done a thousand times for a batch of a thousand. So one `Job`, one
/// row and one entry of a call stand for a whole *series*, and an operation on a part works on a
/// copy that is cut to it. For example, a lease of 10 from a series of 256 saves a record of 10
/// running jobs, and the table keeps the other 246 as one waiting record. No rule asks where a
/// series ends, so two members may have cut the same jobs differently.
package struct JobSeries: Hashable, Sendable {
    /// The most jobs of a series.
    package static var limit: Int { 256 }
    /// The difference between the ids of two neighbours.
    package static var step: Job.ID { 1 << stepBits }
    private static var stepBits: Int { 24 }

    package let start: Job.ID
    package fileprivate(set) var count: Int

    package init(_ start: Job.ID, count: Int = 1) {
        self.start = start
        self.count = count
    }

    package subscript(offset: Int) -> Job.ID { start + Job.ID(offset) << Self.stepBits }

    /// The last id.
    package var end: Job.ID { self[count - 1] }

    package var ids: [Job.ID] { (0..<count).map { self[$0] } }

    package func contains(_ id: Job.ID) -> Bool {
        id >= start && id <= end && id.isOfSameQueue(as: start)
    }

    /// The offset of the first job above `id`; `count` if `id` is the last one or above it.
    package func offset(above id: Job.ID) -> Int {
        id < start ? 0 : id >= end ? count : Int((id - start) >> Self.stepBits) + 1
    }

    /// The offsets of a part.
    package func offsets(of part: JobSeries) -> Range<Int> {
        let first = Int((part.start - start) >> Self.stepBits)
        return first..<first + part.count
    }

    package func part(_ offsets: Range<Int>) -> JobSeries {
        JobSeries(self[offsets.lowerBound], count: offsets.count)
    }

    /// The longest parts whose ids all meet the condition.
    func parts(where isWanted: (Job.ID) -> Bool) -> [JobSeries] {
        (0..<count).split { !isWanted(self[$0]) }.map(part)
    }

    /// Whether the series may go on with this id.
    package func isFollowed(by id: Job.ID) -> Bool {
        count < Self.limit && id.line > 0 && id - Self.step == end
    }
}

extension Array {
    /// Groups neighbours into series, each with the indices of its elements.
    ///
    /// - `joins`: whether the element at an index may join those before it.
    func series(by id: (Element) -> Job.ID, joins: (_ index: Int, Range<Int>) -> Bool)
        -> [(ids: JobSeries, indices: Range<Int>)]
    {
        var all: [(ids: JobSeries, indices: Range<Int>)] = []
        var start: Int = 0
        while start < count {
            var ids = JobSeries(id(self[start]))
            while case let next = start + ids.count, next < count,
                ids.isFollowed(by: id(self[next])), joins(next, start..<next)
            {
                ids.count += 1
            }
            all.append((ids, start..<start + ids.count))
            start += ids.count
        }
        return all
    }
}

extension JobRecord {
    package var ids: JobSeries { job.ids }

    package func part(_ offsets: Range<Int>) -> JobRecord {
        guard offsets != 0..<job.count else { return self }
        var part: JobRecord = self
        part.job.cut(to: offsets)
        return part
    }

    package func prefix(_ count: Int) -> JobRecord { part(0..<min(count, job.count)) }

    /// The jobs from an offset on; `nil` if the offset is behind the last job.
    package func suffix(from offset: Int) -> JobRecord? {
        offset < job.count ? part(offset..<job.count) : nil
    }

    /// A record for each job.
    package var singles: [JobRecord] { (0..<job.count).map { part($0..<$0 + 1) } }
}

extension [JobRecord] {
    package var jobCount: Int { reduce(0) { $0 + $1.job.count } }

    /// The records of the first jobs.
    package func prefix(jobs limit: Int) -> [JobRecord] {
        var left: Int = limit
        var first: [JobRecord] = []
        for record in self where left > 0 {
            first.append(record.prefix(left))
            left -= record.job.count
        }
        return first
    }
}
