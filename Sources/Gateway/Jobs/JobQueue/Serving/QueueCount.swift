// SPDX-License-Identifier: Apache-2.0

import Determinism

/// One member's part of a queue; the parts of all members add up to the queue.
package struct QueueCount: Equatable, Sendable {
    package let queue: String
    /// With the jobs whose lease has run out.
    package var waiting: Int = 0
    package var running: Int = 0
    package var delayed: Int = 0
    package var dead: Int = 0
    package var failing: Int = 0
    package var onOneDisk: Int = 0
    package var bytes: Int = 0
    package var workers: Int = 0
    /// How long the first waiting job has been due.
    package var oldest: Duration?
    /// This member's copies that have failed their check, and are not repaired.
    package var damaged: Int = 0
    /// See `JobTally.errors`.
    package var error: String?
    package var settings: StoredSettings?
    /// See `QueueProgress.standstill`; it does not travel to other members.
    package var standstill: Duration?
    /// See `QueueProgress.overdueJob`; only in a count of all queues, and it does not travel.
    package var overdue: OverdueJob?
    /// The parts of these numbers that the member has counted for primaries which seem gone.
    var standIns: [String: QueueCount] = [:]
    /// The members that have yet to hear what was done with their jobs while they were silent.
    var overruled: Set<String> = []
    var move: JobMoves.Report?

    package var jobs: Int { waiting + running + delayed + dead }

    fileprivate mutating func add(_ part: QueueCount, times factor: Int = 1) {
        waiting += factor * part.waiting
        running += factor * part.running
        delayed += factor * part.delayed
        dead += factor * part.dead
        failing += factor * part.failing
        onOneDisk += factor * part.onOneDisk
        bytes += factor * part.bytes
    }
}

/// The parts of all members, without the jobs that two of them have counted.
package struct QueueCounts: Sendable {
    package private(set) var parts: [QueueCount] = []
    /// The members whose jobs were left to their replicas, which may lack some.
    package private(set) var outdated: Set<String> = []

    package init(_ replies: [String: QueueReply]) {
        var byQueue: [String: [String: QueueCount]] = [:]
        for case (let member, .counts(let counts, _)) in replies {
            for count in counts { byQueue[count.queue, default: [:]][member] = count }
        }
        for counts in byQueue.values {
            let ignored: Set<String> = Self.outdated(among: counts)
            for (member, whole) in counts {
                var count: QueueCount = whole
                // A primary that has counted for itself was only slow.
                for (primary, part) in whole.standIns
                where replies[primary] != nil && !ignored.contains(primary) {
                    count.add(part, times: -1)
                }
                if ignored.contains(member) {
                    if whole.jobs > 0 { outdated.insert(member) }
                    count.add(count, times: -1)
                    count.oldest = nil
                }
                parts.append(count)
            }
        }
    }

    /// After a partition, each side may have overruled the other; one of them must count.
    private static func outdated(among counts: [String: QueueCount]) -> Set<String> {
        func accusers(of member: String) -> [String] {
            counts.filter { $1.overruled.contains(member) }.map(\.key)
        }
        var outdated: Set<String> = []
        for member in counts.keys.sorted(by: {
            (accusers(of: $0).count, $0) > (accusers(of: $1).count, $1)
        })
        where !outdated.isSuperset(of: accusers(of: member)) {
            outdated.insert(member)
        }
        return outdated
    }
}

/// What is on one member's disk, for a drain or a stop.
package struct JobHoldings: Equatable, Sendable {
    package var jobs: Int = 0
    /// The jobs whose primary is this member.
    package var own: Int = 0
    /// The jobs that no other reachable member has.
    package var onlyHere: Int = 0
    /// The jobs that no reachable member has confirmed, apart from those that are drained too.
    package var withoutOtherHolder: Int = 0
    /// The queues with settings here, sorted, if no other member that answers holds queues.
    package var strandedSettings: [String] = []
    /// See `JobReplication.copyingCalls`.
    package var copyingCalls: Int = 0
    /// See `JobReplication.isFlushed`.
    package var isFlushed: Bool = true
    /// Whether every record was looked at since the members last changed.
    package var isSwept: Bool = true
    /// Whether the disk has neither jobs nor settings nor idempotency keys.
    package var isEmpty: Bool = true

    package init() {}
}

extension JobRequests {
    /// Counts the jobs whose primary is this member.
    ///
    /// If a job's primary is gone, the reachable replica with the first name counts the job. So it
    /// does until a primary that has returned knows which jobs were taken over.
    func count<Table: JobTable>(_ queue: String, in table: inout Table, at now: Instant)
        throws(Table.Failure) -> QueueCount
    {
        var count = QueueCount(queue: queue)
        let all: [JobTally.Group] = table.tally.queues[queue] ?? []
        // A primary that has come back with an empty disk does not count its jobs.
        for group in all where isOnlyHere(group) {
            let hasRestarted = reachablePartners(of: group).contains { $0.member == group.primary }
            count.onOneDisk += hasRestarted ? group.jobs : 0
        }
        count.overruled = replica.returns.uninformed.filter { member in
            // A former holder may not know that it is a replica no longer.
            let mayBeDropped: Bool = !replica.members.holders(of: queue).contains(member)
            return all.contains { mayBeDropped || $0.partners.contains { $0.member == member } }
        }
        let served: [String] = served(table.tally, in: queue, at: now)
        for primary in table.tally.primaries(in: queue)
        where served.contains(primary) || count.overruled.contains(primary) {
            let groups = all.filter { group in
                group.primary == primary
                    && (primary == replica.name
                        || reachablePartners(of: group).allSatisfy {
                            $0.member > replica.name || $0.member == primary
                        })
            }
            guard !groups.isEmpty else { continue }
            let scheduled = groups.reduce(0) { $0 + $1.scheduled }
            let (delayed, running) = try table.notDue(in: queue, of: primary, at: now)
            var part = QueueCount(queue: "")
            // The table does not tell the states of single groups.
            part.running = min(running, scheduled)
            part.delayed = min(delayed, scheduled - part.running)
            part.waiting = scheduled - part.running - part.delayed
            for group in groups {
                part.dead += group.dead
                part.failing += group.failing
                part.bytes += group.bytes
                part.onOneDisk += isOnlyHere(group) ? group.jobs : 0
            }
            count.add(part)
            if primary != replica.name { count.standIns[primary] = part }
            if let turn = try table.due(in: queue, of: primary, by: now, limit: 1).first?.job.turn {
                count.oldest = max(count.oldest ?? .zero, now - turn)
            }
        }
        count.move = table.tally.moves.report(of: queue, all, among: replica.members, at: now)
        count.damaged = table.tally.damaged.values.count { $0 == queue }
        if count.failing + count.dead > 0 { count.error = table.tally.errors[queue]?.error }
        count.settings = table.tally.settings[queue]
        return count
    }

    func holdings(_ tally: JobTally) -> JobHoldings {
        var holdings = JobHoldings()
        holdings.isEmpty = tally.isEmpty
        for group in tally.queues.values.joined() {
            holdings.jobs += group.jobs
            holdings.own += group.primary == replica.name ? group.jobs : 0
            holdings.onlyHere += isOnlyHere(group) ? group.jobs : 0
            let isHeld: Bool = confirmedPartners(of: group).contains {
                $0.run != nil && !replica.members.isDraining($0.member)
            }
            holdings.withoutOtherHolder += isHeld ? 0 : group.jobs
        }
        let members: QueueMembers = replica.members
        if !members.holding.contains(where: { $0 != replica.name && members.answers($0) }) {
            // Deleted settings have no values, or in a journal of format 7 empty ones.
            holdings.strandedSettings =
                tally.settings.filter { $1.values ?? QueueSettings() != QueueSettings() }.keys
                .sorted()
        }
        return holdings
    }

    private func isOnlyHere(_ group: JobTally.Group) -> Bool {
        confirmedPartners(of: group).isEmpty
    }

    /// A partner that has restarted may have another disk, so its copy counts again only once it
    /// has confirmed it.
    ///
    /// The copy at a forgotten member does not count either.
    private func confirmedPartners(of group: JobTally.Group) -> [JobTally.Partner] {
        reachablePartners(of: group).filter { partner in
            replica.members.members[partner.member].map { partner.run ?? $0.run >= $0.run } == true
        }
    }

    private func reachablePartners(of group: JobTally.Group) -> [JobTally.Partner] {
        group.partners.filter { replica.members.answers($0.member) }
    }
}
