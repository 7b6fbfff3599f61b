// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
package import GatewayRequests
package import JobQueue
import Memberlist
import Reactor

/// Brings the requests of this node's clients to the holders of their queue.
///
/// Each request may be repeated at another holder: ids are chosen before, and a lease whose reply
/// is lost ends by itself.
package final class QueueClient: Sendable {
    private static let retryPause: Duration = .milliseconds(50)
    /// The longest wait of one call.
    private static let longestWait: Duration = .seconds(30)
    private static let pollInterval: Duration = .seconds(1)

    let access: NodeAccess
    let directory: HolderDirectory
    /// `nil` if this node has no disk for jobs.
    let driver: JobDriver?
    let added = AddedQueues()
    let calls: HolderCalls
    private let pollers = PollingLines()
    private let stranded = StrandedJobs()

    init(_ access: NodeAccess, _ directory: HolderDirectory, _ driver: JobDriver?) {
        self.access = access
        self.directory = directory
        self.driver = driver
        calls = HolderCalls(access, directory, driver)
    }

    func view() throws(Problem) -> HolderDirectory.View {
        guard let view = directory.view else { throw .membersNotKnown }
        return view
    }

    /// Refuses what a member of an earlier release would lose if it became a holder.
    func requireUpgrade(to form: JobForm = .second) throws(Problem) {
        let earlier: [String] = try view().members.earlier(than: form)
        guard earlier.isEmpty else { throw .holderOutdated(earlier) }
    }

    /// Asks the first holder, then the second, until one has carried the request out.
    func ask(_ request: QueueRequest) async throws(Problem) -> (reply: QueueReply, member: String) {
        let end = ContinuousClock.now + QueueBudget.search
        let added: Job.ID? =
            if case .add(let jobs, _) = request.action { jobs.first?.id } else { nil }
        defer { if added != nil { self.added.note(request.queue) } }
        var mayBeDone = false
        var isSafe: Bool { !mayBeDone || added?.hasKey != false }
        while true {
            let members = try view().members
            let route = members.route(
                of: request,
                from: access.roster.localName,
                silent: calls.silent
            )
            let holders: [String] = members.servers(of: request.queue)
            guard !route.isEmpty || mayBeDone || members.mayGetHolder else { throw .noHolder }
            var refusal: (reply: QueueReply, member: String)?
            for member in route where .now < end {
                try members.check(request, for: member)
                switch await calls.ask(member, request, hasAlternative: member != route.last) {
                case .later: continue
                case .failed: mayBeDone = true
                // That member is about to give up its role, if another one has room.
                case .refused(.diskFull, let limit):
                    refusal = refusal ?? (.refused(.diskFull, limit: limit), member)
                // A refusal says that nothing was stored.
                case .refused(let reason, _) where mayBeDone && reason != .keyReused:
                    throw .holderUnavailable(holders, isSafe: isSafe)
                case let reply: return (reply, member)
                }
            }
            if let refusal {
                guard !mayBeDone else { throw .holderUnavailable(holders, isSafe: isSafe) }
                return refusal
            }
            guard !access.node.readiness.isLeaving else { throw .stopping(isSafe: isSafe) }
            guard await pause(Self.retryPause, before: end) else {
                throw .holderUnavailable(holders, isSafe: isSafe)
            }
        }
    }

    /// Brings a change of each item to the primary of its job; returns the items that are outdated.
    package func change<Item>(
        _ items: [Item],
        in queue: String,
        by action: ([Item]) -> QueueRequest.Action
    ) async throws(Problem) -> [Item] {
        let end = ContinuousClock.now + QueueBudget.search
        var outdated: [Item] = []
        var open = items
        while !open.isEmpty {
            let (reply, first) = try await ask(QueueRequest(action(open), in: queue))
            var referred: [String: [Item]] = [:]
            for (item, outcome) in reply.outcomes(of: exchange(&open, with: [])) {
                switch outcome {
                case .changed: break
                case .outdated: outdated.append(item)
                case .later: open.append(item)
                case .ask(let member): referred[member, default: []].append(item)
                }
            }
            for (member, items) in referred {
                let request = QueueRequest(action(items), in: queue)
                try view().members.check(request, for: member)
                let reply = await calls.ask(member, request, hasAlternative: true)
                for (item, outcome) in reply.outcomes(of: items) where outcome != .changed {
                    if outcome == .outdated { outdated.append(item) } else { open.append(item) }
                }
            }
            guard !open.isEmpty else { break }
            guard await pause(Self.retryPause, before: end) else {
                throw .holderUnavailable([first])
            }
        }
        return outdated
    }

    /// Returns false if the time is over, or the client has gone.
    private func pause(_ time: Duration, before end: ContinuousClock.Instant) async -> Bool {
        guard .now < end else { return false }
        try? await Task.sleep(for: min(time, end - .now))
        return !Task.isCancelled
    }

    // MARK: Workers

    package typealias Jobs = [JobRequests.Leased]

    package struct Wanted: Sendable {
        let limit: Int
        let duration: Duration?
        var wait: Duration
        let worker: String

        package init(limit: Int, duration: Duration?, wait: Duration, worker: String) {
            self.limit = limit
            self.duration = duration
            self.wait = wait
            self.worker = worker
        }

        fileprivate func action(waiting wait: Duration) -> QueueRequest.Action {
            .lease(limit: limit, duration: duration, wait: wait, worker: worker)
        }
    }

    /// Waits for jobs at whichever member serves the queue; returns none after the wait.
    package func lease(_ wanted: Wanted, from queue: String) async throws(Problem) -> Jobs {
        guard !access.node.readiness.isLeaving else { throw .stopping() }
        var wanted: Wanted = wanted
        if calls.areLeasesEnded { wanted.wait = .zero }
        if let source = stranded.source(of: queue) {
            if let jobs = await lease(wanted, from: queue, at: source) { return jobs }
            stranded.note(source: nil, of: queue)
        }
        if let jobs = try await searchStranded(wanted, in: queue) { return jobs }
        let jobs: Jobs = try await leaseAtHolders(wanted, from: queue)
        guard jobs.isEmpty, !calls.areLeasesEnded else { return jobs }
        return try await searchStranded(wanted, in: queue) ?? []
    }

    private func searchStranded(_ wanted: Wanted, in queue: String) async throws(Problem) -> Jobs? {
        let members: QueueMembers = try view().members
        for member in stranded.beginSearch(in: queue, among: members, at: MonotonicClock.now) {
            guard let jobs = await lease(wanted, from: queue, at: member) else { continue }
            stranded.note(source: member, of: queue)
            return jobs
        }
        return nil
    }

    /// Asks one member without waiting; `nil` if it gives no job.
    private func lease(_ wanted: Wanted, from queue: String, at member: String) async -> Jobs? {
        let request = QueueRequest(wanted.action(waiting: .zero), in: queue)
        guard !calls.silent.contains(member), !Task.isCancelled,
            case .leased(let jobs) = await calls.ask(member, request, hasAlternative: true),
            !jobs.isEmpty
        else { return nil }
        if Task.isCancelled { giveBack(jobs.map(\.token), to: queue) }
        return jobs
    }

    private func leaseAtHolders(_ wanted: Wanted, from queue: String) async throws(Problem) -> Jobs
    {
        let end = ContinuousClock.now + wanted.wait
        // "No jobs" is true only if a holder has said so.
        var silentSince = ContinuousClock.now
        var place: PollingLines.Place?
        defer { pollers.leave(&place) }
        while wanted.wait == .zero || !calls.areLeasesEnded {
            let members = try view().members
            let silent: Set<String> = calls.silent
            let request = QueueRequest(wanted.action(waiting: .zero), in: queue)
            let asked = members.route(of: request, from: access.roster.localName, silent: silent)
            guard !asked.isEmpty || members.mayGetHolder else { throw .noHolder }
            if place == nil, .now < end, asked.first.map(calls.isCrowded) == true {
                place = await pollers.enter(queue, until: end)
                silentSince = .now
                if Task.isCancelled { break }
                continue
            }
            var pauseTime = Self.retryPause
            for member in asked {
                let polls = calls.isCrowded(member)
                let start = ContinuousClock.now
                let waits: Bool = !polls && (asked.count == 1 || !silent.contains(member))
                if waits { pollers.leave(&place) }
                let wait = waits ? min(max(.zero, end - start), Self.longestWait) : .zero
                // A request that waits can begin again at the first member.
                let hasAlternative: Bool = member != asked.last || asked.count > 1 && waits
                let request = QueueRequest(wanted.action(waiting: wait), in: queue)
                let reply = await calls.ask(member, request, hasAlternative: hasAlternative)
                guard case .leased(let jobs) = reply else {
                    let time: Duration = .now - start
                    let hasGoneMeanwhile: Bool = time > QueueBudget.request && time < wait
                    // No call outlasts its timeout, unless this node was frozen.
                    let wasFrozen: Bool = time > wait + QueueBudget.request * 1.2
                    if hasGoneMeanwhile || wasFrozen { silentSince = .now }
                    continue
                }
                if Task.isCancelled { giveBack(jobs.map(\.token), to: queue) }
                if !jobs.isEmpty || .now >= end { return jobs }
                if !waits { pauseTime = min(Self.pollInterval, end - .now) }
                silentSince = .now
                break
            }
            guard await pause(pauseTime, before: silentSince + QueueBudget.search) else {
                throw .holderUnavailable(asked)
            }
        }
        return []
    }

    /// Ends leases that have reached no worker, so that their jobs lose no time and no attempt.
    package func giveBack(_ tokens: [LeaseToken], to queue: String) {
        guard !tokens.isEmpty else { return }
        Task { try? await change(tokens, in: queue, by: QueueRequest.Action.giveBack) }
    }
}

extension QueueMembers {
    /// Whether a member with a disk is away, and so may be restarting.
    var mayGetHolder: Bool { members.values.contains { $0.holderState == .away } }

    /// Refuses a request that the member cannot read, because it has 0.5.0.
    fileprivate func check(_ request: QueueRequest, for member: String) throws(Problem) {
        if form(of: member) < request.leastForm { throw .holderOutdated([member]) }
    }
}

extension QueueReply {
    /// `later` for every item, unless this reply has an outcome for each.
    fileprivate func outcomes<Item>(of items: [Item]) -> [(Item, JobRequests.Outcome)] {
        guard case .outcomes(let outcomes) = self, outcomes.count == items.count else {
            return items.map { ($0, .later) }
        }
        return Array(zip(items, outcomes))
    }
}
