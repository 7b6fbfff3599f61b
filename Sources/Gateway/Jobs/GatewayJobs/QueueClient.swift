// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayAPI
import GatewayCluster
package import GatewayRequests
package import JobQueue
import Memberlist
import Reactor

/// What this node's clients do with a queue, whether they speak the HTTP API or SQS.
package final class QueueClient: Sendable {
    package static let purgedStates: Set<JobView.State> = [.waiting, .delayed, .running]

    /// How many other changes of the same settings one may meet.
    private static let revisionAttempts: Int = 100

    /// See `SettingsChange.revision`.
    package static var nextRevision: UInt64 { UInt64(max(0, WallClock.microseconds / 1_000)) }

    /// `nil` if this node has no disk for jobs.
    let driver: JobDriver?
    private let search: HolderSearch
    private let adder: JobAdder
    private let changer: LeaseChanger
    private let workers: PollDriver

    init(_ access: NodeAccess, _ directory: HolderDirectory, _ driver: JobDriver?) {
        self.driver = driver
        search = HolderSearch(
            access: access,
            directory: directory,
            calls: HolderCalls(access, directory, driver)
        )
        adder = JobAdder(search)
        changer = LeaseChanger(search)
        workers = PollDriver(LeaseSource(search, changer))
    }

    var access: NodeAccess { search.access }
    var directory: HolderDirectory { search.directory }
    var calls: HolderCalls { search.calls }
    var added: RecentlyUsedQueues { search.added }
    package var localName: String { access.roster.localName }

    func view() throws(Problem) -> HolderDirectory.View { try search.view() }

    /// Refuses what a member of an earlier release would lose if it became a holder.
    func requireUpgrade(to form: JobForm = .second) throws(Problem) {
        let earlier: [String] = try view().members.earlier(than: form)
        guard earlier.isEmpty else { throw .holderOutdated(earlier) }
    }

    // MARK: Senders and workers

    /// Gives the jobs their ids, and stores all of them or none.
    ///
    /// - `key`: makes a repetition store nothing.
    package func add(_ jobs: [NewJob], to queue: String, key: String?, minCopies: Int = 1)
        async throws(Problem) -> (ids: [Job.ID], copies: Int, isRepeated: Bool)
    {
        let form: JobForm = QueueRequest(.add(jobs, minCopies: minCopies), in: queue).leastForm
        if form > .first { try requireUpgrade(to: form) }
        return try await adder.add(jobs, to: queue, key: key, minCopies: minCopies)
    }

    /// Waits for jobs; returns none after the wait.
    package func lease(_ demand: JobDemand, from queue: String) async throws(Problem)
        -> [JobRequests.Leased]
    {
        guard !access.node.readiness.isLeaving else { throw .stopping() }
        return try await workers.lease(demand, from: queue)
    }

    /// Acknowledges, extends, releases or gives back; returns the tokens that are outdated.
    package func change(_ action: QueueRequest.Action, in queue: String) async throws(Problem)
        -> [LeaseToken]
    {
        try await changer.change(action, in: queue)
    }

    /// Ends leases that have reached no worker, so that their jobs lose no time and no attempt.
    package func giveBack(_ tokens: [LeaseToken], to queue: String) {
        changer.giveBack(tokens, to: queue)
    }

    /// Ends the waits of workers; their further requests get only the jobs that are there.
    func endWaits() { workers.endWaits() }

    /// Whether no call may still bring jobs, and no job is being given back.
    var hasFinishedLeases: Bool { workers.isIdle && !changer.isGivingBack }

    // MARK: Operators

    /// The queue's settings, `nil` if it has none, and the disks and the revision of the change.
    package func settings(of queue: String, after change: SettingsChange? = nil)
        async throws(Problem) -> (values: QueueSettings?, copies: Int, revision: UInt64?)
    {
        if change != nil {
            try requireUpgrade(to: QueueRequest(.settings(change), in: queue).leastForm)
        }
        var change: SettingsChange? = change
        for _ in 0..<Self.revisionAttempts {
            switch try await search.ask(QueueRequest(.settings(change), in: queue)) {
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
        _ = try await search.ask(QueueRequest(.add([], minCopies: 1), in: queue))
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
