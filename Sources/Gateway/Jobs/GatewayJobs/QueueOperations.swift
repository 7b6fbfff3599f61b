// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayAPI
import GatewayCluster
package import GatewayRequests
package import JobQueue
import Reactor
import WireSecurity

/// What clients do with a queue besides working, whether they speak the HTTP API or SQS.
extension QueueClient {
    package static let purgedStates: Set<JobView.State> = [.waiting, .delayed, .running]

    /// How many other changes of the same settings one may meet.
    private static let revisionAttempts: Int = 100

    /// See `SettingsChange.revision`.
    package static var nextRevision: UInt64 { UInt64(max(0, WallClock.microseconds / 1_000)) }

    package var localName: String { access.roster.localName }

    /// Gives the jobs their ids, and stores all of them or none.
    ///
    /// - `key`: makes a repetition store nothing.
    package func add(_ jobs: consuming [NewJob], to queue: String, key: String?, minCopies: Int = 1)
        async throws(Problem) -> (ids: [Job.ID], copies: Int, isRepeated: Bool)
    {
        let ids: [Job.ID] = Self.ids(of: jobs, in: queue, key: key)
        for index in jobs.indices { jobs[index].id = ids[index] }
        let adding = QueueRequest(.add(jobs, minCopies: minCopies), in: queue)
        if adding.leastForm > .first { try requireUpgrade(to: adding.leastForm) }
        switch try await ask(adding) {
        case (.added(let copies, let isRepeated), let member):
            guard copies >= minCopies else { throw .copyMissing(at: member, hasKey: key != nil) }
            return (ids, copies, isRepeated && key != nil)
        case (.refused(let refusal, let limit), let member):
            throw .refusal(refusal, limit: limit, of: queue, at: member)
        case (_, let member): throw .holderUnavailable([member], isSafe: key != nil)
        }
    }

    private static func ids(of jobs: [NewJob], in queue: String, key: String?) -> [Job.ID] {
        guard let key else {
            let now = WallClock.microseconds / 1_000
            return JobIDs.random(
                jobs.count,
                unixMilliseconds: now,
                chance: .random(in: 0 ... .max),
                for: queue
            )
        }
        var payloads: [UInt8] = []
        for job in jobs {
            withUnsafeBytes(of: UInt32(job.content.payload.count).bigEndian) { payloads += $0 }
            payloads += job.content.payload
        }
        return JobIDs.keyed(
            jobs.count,
            key: ContentHash.sha256(Array("\(queue) \(key)".utf8)),
            payloads: ContentHash.sha256(payloads),
            for: queue
        )
    }

    /// The queue's settings, `nil` if it has none, and the disks and the revision of the change.
    package func settings(of queue: String, after change: SettingsChange? = nil)
        async throws(Problem) -> (values: QueueSettings?, copies: Int, revision: UInt64?)
    {
        if change != nil {
            try requireUpgrade(to: QueueRequest(.settings(change), in: queue).leastForm)
        }
        var change: SettingsChange? = change
        for _ in 0..<Self.revisionAttempts {
            switch try await ask(QueueRequest(.settings(change), in: queue)) {
            case (.settings(let values, let copies), _): return (values, copies, change?.revision)
            // Another node's clock is ahead, or its change has come in between.
            case (.superseded(let revision), _):
                change?.revision = max(revision + 1, Self.nextRevision)
            case (.refused(let refusal, let limit), let member):
                throw .refusal(refusal, limit: limit, of: queue, at: member)
            case (_, let member): throw .holderUnavailable([member])
            }
        }
        throw .holderUnavailable([])
    }

    /// For a client that can do without the settings: it fails only if an `add` would fail too.
    package func settingsIfKnown(of queue: String) async throws(Problem)
        -> (values: QueueSettings?, isKnown: Bool)
    {
        if try !view().members.areHoldersMissing(of: queue),
            let known = try? await settings(of: queue)
        {
            return (known.values, true)
        }
        _ = try await ask(QueueRequest(.add([], minCopies: 1), in: queue))
        return (nil, false)
    }

    package func count() async throws(Problem) -> QueuesBody {
        var census = QueueCensus(of: "", by: self)
        return try await census.countAll()
    }

    package func count(_ queue: String) async throws(Problem) -> QueueBody {
        var census = QueueCensus(of: queue, by: self)
        return try await census.count()
    }

    /// Deletes the jobs that were added by `cutoff`, in milliseconds since 1970.
    package func purge(
        _ queue: String,
        of states: Set<JobView.State> = purgedStates,
        by cutoff: Int64
    )
        async throws(Problem) -> PurgedJobsBody
    {
        try requireUpgrade()
        let now: Instant = MonotonicClock.now
        // The cutoff's own millisecond belongs to it.
        let age: Duration = .microseconds(max(0, WallClock.microseconds - (cutoff + 1) * 1_000))
        var census = QueueCensus(of: queue, by: self)
        let purge = try await census.carryOut(QueuePurge(states, addedBy: now - age, at: now))
        var body = PurgedJobsBody(queue: queue)
        body.deleted = purge.deleted
        body.more = purge.hasMore
        body.cutoff = Timestamp.rfc3339(unixMilliseconds: cutoff)
        body.notKnown = census.notKnown
        return body
    }
}
