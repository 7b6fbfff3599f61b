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

    /// How many other changes of the same settings one may meet.
    private static let revisionAttempts: Int = 100

    /// See `SettingsChange.revision`.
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

    /// The queue's settings, `nil` if it has none, and the disks that have the change.
    package func settings(of queue: String, after change: SettingsChange? = nil)
        async throws(Problem) -> (values: QueueSettings?, copies: Int)
    {
        if change != nil {
            try requireUpgrade(to: QueueRequest(.settings(change), in: queue).leastForm)
        }
        var change: SettingsChange? = change
        for _ in 0..<Self.revisionAttempts {
            switch try await ask(QueueRequest(.settings(change), in: queue)) {
            case (.settings(let values, let copies), _): return (values, copies)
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
        var cutoffs: [String: JobPurge.Cutoff] = await FanOut.answers(of: view.present) { [self] in
            await cutoff(at: $0, for: queue, since: start)
        }.compactMapValues(\.self)
        // First each member deletes and counts its own jobs, and then the copies that it still has.
        for includesCopies in [false, true] where !body.more {
            await FanOut.ask(cutoffs) { [self] member, cutoff in
                let steps = JobPurge(states, upTo: cutoff, includesCopies: includesCopies)
                return await purge(steps, in: queue, at: member, until: start + Self.purgeTime)
            } take: { asked, result in
                body.deleted += result.deleted
                body.more = body.more || result.hasMore == true
                if result.hasMore == nil { cutoffs[asked.0] = nil }
            }
        }
        body.notKnown = (view.absent + view.present.filter { cutoffs[$0] == nil }).sorted()
        return body
    }

    /// The start of a purge on a member's clock; `nil` if the member does not answer.
    ///
    /// The answer is late by the time that the call took to get there, so a slow call is made anew.
    private func cutoff(at member: String, for queue: String, since start: ContinuousClock.Instant)
        async -> JobPurge.Cutoff?
    {
        var cutoff: JobPurge.Cutoff?
        for _ in 0..<2 {
            let sent = ContinuousClock.now
            let request = QueueRequest(.cutoff(age: sent - start), in: queue)
            let replies = await census.ask([member], request, within: QueueBudget.request)
            guard case .cutoff(let told) = replies[member] else { return nil }
            cutoff = told
            if .now - sent < .milliseconds(50) { break }
        }
        return cutoff
    }

    /// Purges one member, page by page; `hasMore` is `nil` if the member stops answering.
    private func purge(
        _ first: JobPurge,
        in queue: String,
        at member: String,
        until end: ContinuousClock.Instant
    ) async -> (deleted: Int, hasMore: Bool?) {
        var step: JobPurge = first
        var deleted: Int = 0
        repeat {
            let request = QueueRequest(.purge(step), in: queue)
            let replies = await census.ask([member], request, within: QueueBudget.request)
            guard case .purged(let count, let next) = replies[member] else { return (deleted, nil) }
            deleted += count
            step.after = next
        } while step.after != nil && .now < end
        return (deleted, step.after != nil)
    }
}
