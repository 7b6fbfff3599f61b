// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayAPI
import GatewayCluster
package import GatewayRequests
package import JobQueue
import Memberlist
import Reactor
import WireSecurity

/// What this node's clients do with a queue, whether they speak the HTTP API or SQS.
package final class QueueClient: Sendable {
    /// Makes the repetition of a request store nothing.
    package enum Key: Sendable {
        /// A sender's own, which may come again for a day.
        case lasting(String)
        /// An SDK's id of a request; only its retries repeat it, with the same payloads.
        case brief(String)
    }

    package static let purgedStates: Set<JobView.State> = [.waiting, .delayed, .running]

    /// How many other changes of the same settings one may meet.
    private static let revisionAttempts: Int = 100

    /// See `SettingsChange.revision`.
    package static var nextRevision: UInt64 { UInt64(max(0, UnixTime.now.milliseconds)) }

    /// `nil` if this node has no disk for jobs.
    let driver: JobDriver?
    let access: NodeAccess
    let directory: HolderDirectory
    let added = RecentlyUsedQueues()
    let lateness = LateAcknowledgements()
    private let requester: RequesterDriver

    init(_ access: NodeAccess, _ directory: HolderDirectory, _ driver: JobDriver?) {
        self.access = access
        self.directory = directory
        self.driver = driver
        requester = RequesterDriver(access, directory, holder: driver)
    }

    package var localName: String { access.roster.localName }

    func view() throws(Problem) -> HolderDirectory.View {
        guard let view = directory.view else { throw .membersNotKnown }
        return view
    }

    /// Whether this node is the only holder, and lacks even the room to change a job.
    var isOutOfRoom: Bool { driver?.isOutOfRoom == true && directory.otherHolders == 0 }

    func membersChanged() { requester.membersChanged() }

    // MARK: Senders and workers

    /// Gives the jobs their ids, and stores all of them or none.
    package func add(_ jobs: consuming [NewJob], to queue: String, key: Key?, minCopies: Int = 1)
        async throws(Problem) -> (ids: [Job.ID], copies: Int, isRepeated: Bool)
    {
        if let key { jobs.number(Self.ids(of: jobs, in: queue, key: key)[...]) }
        defer { added.note(queue) }
        let result = try await ask(.add(jobs, minCopies: minCopies), in: queue)
        guard case .added(let ids, let copies, let isRepeated) = result else {
            throw .holderUnavailable([], isSafe: key != nil)
        }
        return (ids, copies, isRepeated)
    }

    private static func ids(of jobs: [NewJob], in queue: String, key: Key) -> [Job.ID] {
        var payloads: [UInt8] = []
        for job in jobs {
            withUnsafeBytes(of: UInt32(job.content.payload.count).bigEndian) { payloads += $0 }
            payloads += job.content.payload
        }
        switch key {
        case .lasting(let key):
            return JobIDs.keyed(
                jobs.count,
                key: ContentHash.sha256(Array("\(queue) \(key)".utf8)),
                payloads: ContentHash.sha256(payloads),
                for: queue
            )
        case .brief(let key):
            let hash: [UInt8] = ContentHash.sha256(Array("\(queue) \(key)\n".utf8) + payloads)
            return JobIDs.brieflyKeyed(jobs.count, hash: hash, for: queue)
        }
    }

    /// Waits for jobs; returns none after the wait.
    package func lease(_ demand: JobDemand, from queue: String) async throws(Problem)
        -> [JobRequests.Leased]
    {
        guard !Task.isCancelled, case .leased(let jobs) = try await ask(.lease(demand), in: queue)
        else { return [] }
        return jobs
    }

    /// Acknowledges, extends, releases or gives back; returns the tokens that are outdated.
    package func change(_ action: QueueRequest.Action, in queue: String) async throws(Problem)
        -> [LeaseToken]
    {
        guard case .changed(let outdated) = try await ask(.change(action), in: queue) else {
            throw .holderUnavailable([])
        }
        if case .acknowledge = action {
            lateness.note(isLate: !outdated.isEmpty, in: queue, at: MonotonicClock.now)
        }
        return outdated
    }

    /// Ends leases that have reached no worker, so that their jobs lose no time and no attempt.
    package func giveBack(_ tokens: [LeaseToken], to queue: String) {
        requester.giveBack(tokens, to: queue)
    }

    /// Ends the waits of workers; their further requests get only the jobs that are there.
    func endWaits() { requester.endWaits() }

    /// Whether no call may still bring jobs, and no job is being given back.
    var hasFinishedLeases: Bool { requester.hasFinishedLeases }

    /// `nil` if the task is cancelled first.
    private func ask(_ request: ClientRequest, in queue: String) async throws(Problem)
        -> ClientResult?
    {
        let result: ClientResult? = await requester.ask(request, in: queue)
        guard case .failed(let failure) = result else { return result }
        if case .unavailable(_, let isSafe) = failure, isOutOfRoom {
            throw .holderOutOfRoom(localName, isSafe: isSafe)
        }
        throw Problem(failure, in: queue)
    }

    private func askHolder(_ action: QueueRequest.Action, in queue: String) async throws(Problem)
        -> (reply: QueueReply, member: String)
    {
        guard case .answered(let answer) = try await ask(.other(action), in: queue) else {
            throw .holderUnavailable([])
        }
        return (answer.reply, answer.member)
    }

    // MARK: Operators

    /// The queue's settings, `nil` if it has none, and the disks and the revision of the change.
    package func settings(of queue: String, after change: SettingsChange? = nil)
        async throws(Problem) -> (values: QueueSettings?, copies: Int, revision: UInt64?)
    {
        // A member of 0.9.0 would drop the target if it became a holder.
        if change?.values?.deadLetterQueue != nil {
            let outdated = try view().members.outdated
            guard outdated.isEmpty else { throw .holderOutdated(outdated) }
        }
        var change: SettingsChange? = change
        for _ in 0..<Self.revisionAttempts {
            switch try await askHolder(.settings(change), in: queue) {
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
        _ = try await askHolder(.add([], minCopies: 1), in: queue)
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
        let now: Instant = MonotonicClock.now
        // The cutoff's own millisecond belongs to it.
        let age: Duration = .microseconds(max(0, UnixTime.now.microseconds - (cutoff + 1) * 1_000))
        var census = QueueCensus(of: queue, by: self)
        let purge = try await census.carryOut(QueuePurge(states, addedBy: now - age, at: now))
        if !purge.hasMore { try await census.confirmEnds() }
        var body = PurgedJobsBody(queue: queue, cutoff: Timestamp.rfc3339(unixMilliseconds: cutoff))
        body.deleted = purge.deleted
        body.more = purge.hasMore
        body.notKnown = census.notKnown
        return body
    }
}
