// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayCluster
package import GatewayRequests
import HTTP1
package import HTTPServer
import JobQueue
package import Journal
package import Logging
import Memberlist
import Reactor
import Synchronization

/// A node's part in the cluster's job queues (docs/jobs/queues.md), from its start to its stop.
package final class JobQueues: NodeFeature {
    /// What the steps of a leave take at most, beside the time for handing over.
    package static let retireTimeout: Duration =
        flushTimeout * 2 + OwnJobTag.timeout * 2 + journalTimeout * 3

    private static let journalTimeout: Duration = .milliseconds(500)
    private static let flushTimeout: Duration = .seconds(2)
    private static let copyTimeout: Duration = .seconds(1)
    private static let pollInterval: Duration = .milliseconds(20)

    package let watch: QueueWatch
    package let client: QueueClient
    /// `nil` if the node stores no jobs, like `driver`.
    private let tag: OwnJobTag?
    private let reporter: HolderReporter?
    private let mover: DeadLetterMover?
    private let admission: AccessControl
    private let logger: Logger
    /// Whether the node ends for good.
    private let isLeaving = Atomic(false)
    private let isRetiring = Atomic(false)
    private var driver: JobDriver? { client.driver }

    /// - `tag`: what the node has announced at its start; `nil` if it stores no jobs.
    package init(
        _ access: NodeAccess,
        _ editor: MetadataEditor,
        _ journal: JournalStore?,
        tag first: JobTag?,
        _ admission: AccessControl,
        logger: Logger
    ) {
        self.admission = admission
        self.logger = logger
        let directory = HolderDirectory(access.roster, ownRun: journal == nil ? nil : first?.run)
        var driver: JobDriver?
        if let journal, let first {
            let tag = OwnJobTag(first, editor: editor)
            let reporter = HolderReporter(tag, directory, logger: logger)
            driver = JobDriver(access, directory, journal, run: first.run, tell: reporter.tell)
            self.tag = tag
            self.reporter = reporter
        } else {
            tag = nil
            reporter = nil
        }
        let client = QueueClient(access, directory, driver)
        self.client = client
        mover = driver.map { DeadLetterMover($0, client, logger: logger) }
        watch = QueueWatch(client)
    }

    /// Sets the function that runs when this node's disk is sick, full or damaged.
    package func whenDiskIsTroubled(_ hook: @escaping @Sendable () -> Void) {
        reporter?.whenTroubled.set(hook)
    }

    /// Why this node has given up its queues, like `hangs`; `nil` if it has not.
    package var diskTrouble: String? { reporter?.trouble }
    /// The queues in which many of the latest acknowledgements came after their leases had ended.
    package var lateAcknowledgements: [(queue: String, late: Int, all: Int)] {
        client.lateness.frequent(at: MonotonicClock.now)
    }
    /// The damaged jobs that this node has found within the last hour.
    package var damagedJobs: Int { reporter?.recentDamage ?? 0 }

    package func add(to router: inout Router) {
        JobsRoute(client: client).add(to: &router)
        LeaseRoute(client: client, admission: admission).add(to: &router)
        QueuesRoute(client: client, admission: admission).add(to: &router)
        JobViewRoute(client: client, admission: admission).add(to: &router)
        SteeringRoute(client: client, admission: admission).add(to: &router)
        SettingsRoute(client: client).add(to: &router)
        router.on(.post, "/jobs/drain", for: .operate, handle: drain)
        router.on(.post, "/jobs/resume", for: .operate, within: .journal(), respond: resume)
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.queue, answerRequest)
        methods.on(.endWait, endWait)
        methods.on(.jobSync, answerSync)
    }

    private func answerRequest(_ body: [UInt8], _ call: CallRequest) async throws(CallError)
        -> [UInt8]
    {
        guard let driver else { throw .unknownMethod }
        guard let request = QueueRequest.read(body),
            QueueName.isValid(request.queue) || request.action == .count
        else { throw .failed("The request is malformed.") }
        let reply: QueueReply = await driver.ask(request, for: call.caller)
        return await ShortWork.run(bytes: reply.size) { reply.bytes(in: request.form) }
    }

    private func endWait(_ queue: [UInt8], _ call: CallRequest) -> [UInt8] {
        driver?.endWait(of: call.caller, in: String(decoding: queue, as: UTF8.self))
        return []
    }

    private func answerSync(_ body: [UInt8], _ call: CallRequest) async throws(CallError) -> [UInt8]
    {
        guard let driver else { throw .unknownMethod }
        return try await driver.answer(body, call)
    }

    package func membersChanged() {
        driver?.membersChanged()
        client.membersChanged()
    }

    /// Whether the node should hold queues, and cannot tell the other members.
    package var lacksRoomForTag: Bool { tag?.lacksRoom ?? false }

    /// Whether the member is away, and may have jobs on its disk.
    package func isAwayWithJobs(_ member: String) -> Bool {
        client.directory.view?.absentSince[member] != nil
    }

    // MARK: Draining

    private func drain(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(30))
        try request.requireNoMembers(of: "a drain")
        return .task(.journal(after: timeout + OwnJobTag.timeout)) {
            [self] () async throws(Problem) in
            guard driver != nil else { throw .noDiskForJobs }
            _ = try client.view()
            try await announce(.draining)
            await wait(atMost: timeout, until: isHandedOver)
            return try await holdingResponse()
        }
    }

    private func resume(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        try request.requireNoMembers(of: "a resume")
        guard driver != nil else { throw .noDiskForJobs }
        let wasHolding: Bool = try isHolding()
        try await announce(.holding)
        return try await holdingResponse(wasHolding: wasHolding)
    }

    private func isHolding() throws(Problem) -> Bool {
        try client.view().members.holding.contains(client.access.roster.localName)
    }

    private func holdingResponse(wasHolding: Bool? = nil) async throws(Problem) -> Response {
        guard let held = await driver?.holdings() else { throw .holderUnavailable([]) }
        var body = HoldingBody(
            holding: try isHolding(),
            jobs: held.jobs,
            onlyHere: held.withoutOtherHolder
        )
        body.wasHolding = wasHolding
        return Response(json: body)
    }

    private var otherHolders: Int { client.directory.otherHolders }

    /// Whether the other holders have all that they can take.
    private func isHandedOver(_ held: JobHoldings) -> Bool {
        // Beside a single holder, this node stays the second disk.
        switch otherHolders {
        case 0: true
        case 1: held.own == 0 && held.withoutOtherHolder == 0 && held.isFlushed && held.isSwept
        default: held.jobs == 0 && held.isFlushed && held.isSwept
        }
    }

    private func wait(atMost timeout: Duration, until isDone: (JobHoldings) -> Bool) async {
        let end = ContinuousClock.now + timeout
        await end.wait(every: Self.pollInterval) {
            await holdings(within: end - .now).map(isDone) == true
        }
    }

    private func holdings(within timeout: Duration = journalTimeout) async -> JobHoldings? {
        guard let driver else { return JobHoldings() }
        return await Task(operation: driver.holdings).value(within: timeout) ?? nil
    }

    private func announce(_ holderState: JobTag.HolderState) async throws(Problem) {
        guard holderState == .stopped || !isRetiring.load(ordering: .acquiring) else {
            throw .leaving
        }
        try await tag?.announce(holderState)
    }

    // MARK: Ending

    /// The jobs and settings that no other holder has; `nil` if the journal does not tell.
    ///
    /// - `isPreview`: leaves out jobs whose copies are made within a second. Other holders may
    ///   be listed and yet cut off or full, so their presence alone promises nothing.
    package func stranded(isPreview: Bool) async -> Stranded? {
        let isLast: Bool = otherHolders == 0
        guard isPreview, !isLast else {
            return await holdings().map { Stranded($0, isLastHolder: isLast) }
        }
        var fewest: Stranded?
        await wait(atMost: Self.copyTimeout) { held in
            if held.onlyHere <= fewest?.jobs ?? .max {
                fewest = Stranded(held, isLastHolder: false)
            }
            return fewest?.jobs == 0
        }
        return fewest
    }

    /// Hands the node's jobs over, before it leaves for good.
    ///
    /// It goes on as long as jobs move, but not beyond `timeout`.
    ///
    /// - `whenAdvancing`: runs every few seconds while they do.
    package func leave(within timeout: Duration? = nil, whenAdvancing: () -> Void = {}) async {
        isLeaving.store(true, ordering: .releasing)
        guard driver != nil, otherHolders > 0 || awaitsHolder else { return }
        // Also with an empty disk: another node that leaves would choose this one for its jobs.
        try? await announce(.draining)
        let end = ContinuousClock.now + (timeout ?? .seconds(Int32.max))
        var progress = HandoverProgress()
        await end.wait(every: Self.pollInterval) {
            let limit: ContinuousClock.Instant = min(progress.stall, end)
            // A busy disk answers late, which is no stall.
            guard let held = await holdings(within: limit - .now) else { return limit <= .now }
            if isHandedOver(held), otherHolders > 0 || held.isEmpty || !awaitsHolder { return true }
            if progress.note(held) {
                logger.info("handing jobs over", metadata: ["count": "\(held.jobs)"])
                whenAdvancing()
            }
            return progress.stall <= .now
        }
    }

    /// Whether a member with a disk is away only for a restart.
    private var awaitsHolder: Bool {
        client.directory.view?.members.members.contains { name, member in
            member.holderState == .away && client.access.roster.isRestarting(name)
        } == true
    }

    /// Lets other holders take over, while this node's clients are still served.
    ///
    /// The only holder goes on until `retire`, since requests that are finishing may add jobs.
    package func stepDown() async { if otherHolders > 0 { await retire() } }

    /// Ends the waits of workers; their further requests get only the jobs that are there.
    package func endWaits() {
        client.endWaits()
        driver?.endWaits()
    }

    /// Returns when the jobs that were on their way to those workers are back at their holders.
    package func finishLeases() async {
        await (ContinuousClock.now + Self.flushTimeout).wait { client.hasFinishedLeases }
    }

    /// Refuses clients, sends the last changes, and tells the cluster if jobs stay on the disk.
    package func retire() async {
        guard let driver, !isRetiring.exchange(true, ordering: .acquiringAndReleasing) else {
            return
        }
        mover?.stop()
        // Before the node has found its cluster, it has changed nothing.
        guard client.directory.view != nil else { return driver.retire() }
        let end = ContinuousClock.now + Self.flushTimeout
        await Task(operation: driver.stop).value(within: Self.flushTimeout)
        await wait(atMost: end - .now, until: \.isFlushed)
        driver.retire()
        let held = await holdings()
        if isLeaving.load(ordering: .acquiring), let first = held?.strandedSettings.first {
            logger.warning(
                "the node leaves with settings of queues that no other holder can take",
                metadata: ["count": "\(held?.strandedSettings.count ?? 0)", "first": "\(first)"]
            )
        }
        // The second copies that a drain has left here hide no job from the others. A copy at
        // another drained member does not count: that member may be leaving in the same belief.
        let isDrained = tag?.wanted == .draining && held?.withoutOtherHolder == 0
        guard held?.jobs != 0, !isDrained else { return }
        if isLeaving.load(ordering: .acquiring) {
            logger.error(
                "the node leaves with jobs that no present holder has",
                metadata: [
                    "count": "\(held.map { "\($0.withoutOtherHolder)" } ?? "not known")",
                    "advice": "keep its --data-dir, and start it again to hand them over",
                ]
            )
        }
        try? await announce(.stopped)
    }
}

extension JobQueues {
    /// What a node that leaves cannot hand over.
    package struct Stranded: Sendable {
        package var jobs: Int = 0
        /// The further jobs whose other copy is at a drained member.
        package var jobsAtDrained: Int = 0
        /// The names of the queues.
        package var settings: [String] = []

        package init() {}

        fileprivate init(_ held: JobHoldings, isLastHolder: Bool) {
            jobs = held.onlyHere
            jobsAtDrained = isLastHolder ? held.withoutOtherHolder - held.onlyHere : 0
            settings = held.strandedSettings
        }
    }
}

/// Tells from a node's holdings whether its jobs still move to other holders.
///
/// Progress is a call whose contents were stored, or fewer jobs here than ever before.
private struct HandoverProgress {
    /// How long a handover may make no progress; a call that copies jobs is given up in half that.
    private static let stallTimeout: Duration = QueueBudget.call * 2
    /// The least time between two reports.
    private static let reportPause: Duration = .seconds(5)

    private var latest = ContinuousClock.now
    private var reported: ContinuousClock.Instant?
    private var mostCalls: Int = 0
    private var fewestJobs: Int = .max

    /// When to give up, unless jobs move before.
    var stall: ContinuousClock.Instant { latest + Self.stallTimeout }

    /// Returns whether there is progress to report.
    mutating func note(_ held: JobHoldings) -> Bool {
        let jobs: Int = held.jobs + held.own
        guard held.copyingCalls > mostCalls || jobs < fewestJobs else { return false }
        latest = .now
        mostCalls = held.copyingCalls
        fewestJobs = min(jobs, fewestJobs)
        guard reported.map({ latest - $0 >= Self.reportPause }) ?? true else { return false }
        reported = latest
        return true
    }
}
