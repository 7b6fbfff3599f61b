// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import GatewayCluster
package import GatewayRequests
package import JobQueue
import Reactor
import WireSecurity

/// What clients do with a queue besides working, whether they speak the HTTP API or SQS.
extension QueueClient {
    package static let purgedStates: Set<JobView.State> = [.waiting, .delayed, .running]
    /// How long one purge works; its result says if there is more.
    package static let purgeTime: Duration = .seconds(10)

    /// See `SettingsChange.leastRevision`.
    package static var nextRevision: UInt64 { UInt64(max(0, WallClock.microseconds / 1_000)) }

    package var localName: String { access.roster.localName }
    private var census: QueueCensus { QueueCensus(client: self) }

    /// Gives the jobs their ids, and stores all of them or none.
    ///
    /// - `key`: makes a repetition store nothing.
    package func add(_ jobs: consuming [NewJob], to queue: String, key: String?, minCopies: Int = 1)
        async throws(Problem) -> (ids: [Job.ID], copies: Int, isRepeated: Bool)
    {
        let ids: [Job.ID] = Self.ids(of: jobs, in: queue, key: key)
        for index in jobs.indices { jobs[index].id = ids[index] }
        let adding = QueueRequest(.add(jobs, minCopies: minCopies), in: queue)
        if adding.needsSecondForm { try requireUpgrade() }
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

    /// The queue's settings, `nil` if it has none, and the disks that have the change.
    package func settings(of queue: String, after change: SettingsChange? = nil)
        async throws(Problem) -> (values: QueueSettings?, copies: Int)
    {
        if change != nil { try requireUpgrade() }
        switch try await ask(QueueRequest(.settings(change), in: queue)) {
        case (.settings(let values, let copies), _): return (values, copies)
        case (.refused(let refusal, let limit), let member):
            throw .refusal(refusal, limit: limit, of: queue, at: member)
        case (_, let member): throw .holderUnavailable([member])
        }
    }

    package func count() async throws(Problem) -> QueuesBody {
        let view = try view()
        return await census.count("", at: view.present, view)
    }

    package func count(_ queue: String) async throws(Problem) -> QueueBody {
        try await census.queue(queue)
    }

    /// Asks all members with a disk, so a deleted job is gone from each copy that can be reached.
    package func purge(_ queue: String, of states: Set<JobView.State> = purgedStates)
        async throws(Problem) -> PurgedJobsBody
    {
        try requireUpgrade()
        let view = try view()
        let start = ContinuousClock.now
        var body = PurgedJobsBody(queue: queue)
        var notKnown = Set<String>(view.absent)
        // First each member deletes and counts its own jobs, and then the copies that it still has.
        for includesCopies in [false, true] {
            var purge = JobPurge(states, age: .now - start, includesCopies: includesCopies)
            let members: [String] = view.present.filter { !notKnown.contains($0) }
            let replies = await census.ask(
                members,
                QueueRequest(.purge(purge), in: queue),
                within: QueueBudget.request
            )
            for member in members {
                var reply: QueueReply? = replies[member]
                while case .purged(let count, let next) = reply {
                    body.deleted += count
                    body.more = body.more || next != nil && .now - start >= Self.purgeTime
                    guard next != nil, !body.more else { break }
                    purge.age = .now - start
                    purge.after = next
                    reply = await calls.ask(member, QueueRequest(.purge(purge), in: queue))
                }
                if case .purged = reply { continue }
                notKnown.insert(member)
            }
            if body.more { break }
        }
        body.notKnown = notKnown.sorted()
        return body
    }
}
