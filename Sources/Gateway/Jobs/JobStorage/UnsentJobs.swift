// SPDX-License-Identifier: Apache-2.0

import DequeModule
import JobQueue

/// The first ids of the rows that may have to be sent to one member, in the order of sending.
///
/// It spares the table an index that each change would write twice. It may list jobs that are sent,
/// and lack others; `JobRows` then searches the table.
struct UnsentJobs: Sendable {
    private static let limit: Int = 30_000

    /// The id up to which the table has been searched.
    var searched: Job.ID?
    /// Those whose sender waits.
    private var new: Deque<Job.ID> = []
    private var changed: Deque<Job.ID> = []
    private var listed: Set<Job.ID> = []
    /// The number of all unsent jobs at the last call.
    private var backlog: Int = 0

    mutating func add(_ id: Job.ID, isNew: Bool = false) {
        guard (isNew ? new.count : changed.count) < Self.limit, listed.insert(id).inserted else {
            return
        }
        if isNew { new.append(id) } else { changed.append(id) }
    }

    /// Lists the records of a call again, since they stay unsent until the member has answered.
    ///
    /// Those that a full member keeps refusing are left to the search. They would fill every call,
    /// and the search would never reach the rows that are not listed.
    mutating func keep(_ sent: [JobRecord], for member: String, of backlog: Int) {
        let count: Int = sent.reduce(0) { $0 + $1.ids.count }
        let isStuck: Bool = exchange(&self.backlog, with: backlog) == backlog && backlog > count
        for record in sent {
            let isRefused: Bool =
                isStuck && record.copies.contains { $0.member == member && $0.isKnownToLack }
            if !isRefused { add(record.ids.start) }
        }
    }

    mutating func putBack(_ id: Job.ID) { if listed.insert(id).inserted { new.prepend(id) } }

    mutating func takeFirst() -> Job.ID? {
        (new.popFirst() ?? changed.popFirst()).flatMap { listed.remove($0) }
    }
}
