// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import JobQueue
import Reactor

/// Leases jobs for the waiting workers, at whichever member serves their queue.
struct LeaseSource: Sendable {
    typealias Jobs = [JobRequests.Leased]

    /// The longest wait of one call.
    private static let longestWait: Duration = .seconds(30)
    private static let pollInterval: Duration = .seconds(1)

    private let search: HolderSearch
    private let changer: LeaseChanger
    private let stranded = StrandedJobs()

    init(_ search: HolderSearch, _ changer: LeaseChanger) {
        self.search = search
        self.changer = changer
    }

    private var calls: HolderCalls { search.calls }

    func giveBack(_ tokens: [LeaseToken], to queue: String) { changer.giveBack(tokens, to: queue) }

    func attend(_ workers: [String], in queue: String) {
        Task { try? await search.ask(QueueRequest(.attend(workers), in: queue)) }
    }

    /// Returns no jobs once the last demand's wait is over.
    func lease(_ demands: [JobDemand], from queue: String) async throws(Problem) -> Jobs {
        let wanted = Demands(all: demands, queue: queue)
        if let source = stranded.source(of: queue) {
            if let jobs = await lease(wanted, at: source) { return jobs }
            stranded.note(source: nil, of: queue)
        }
        if let jobs = try await searchStranded(wanted) { return jobs }
        let jobs: Jobs = try await leaseAtHolders(wanted)
        guard jobs.isEmpty else { return jobs }
        return try await searchStranded(wanted) ?? []
    }

    private func searchStranded(_ wanted: Demands) async throws(Problem) -> Jobs? {
        let members: QueueMembers = try search.view().members
        for member in stranded.beginSearch(in: wanted.queue, among: members, at: MonotonicClock.now)
        {
            guard let jobs = await lease(wanted, at: member) else { continue }
            stranded.note(source: member, of: wanted.queue)
            return jobs
        }
        return nil
    }

    /// Asks one member without waiting; `nil` if it gives no job.
    private func lease(_ wanted: Demands, at member: String) async -> Jobs? {
        guard !calls.silent.contains(member), !Task.isCancelled,
            case .leased(let jobs) = await ask(
                member,
                for: wanted,
                waiting: .zero,
                hasAlternative: true
            ),
            !jobs.isEmpty
        else { return nil }
        return jobs
    }

    /// Leaves out the first demands if their wait is over, since an earlier release gets only one.
    private func ask(
        _ member: String,
        for wanted: Demands,
        waiting wait: Duration,
        hasAlternative: Bool
    )
        async -> QueueReply
    {
        let passed: Duration = min(.now - wanted.start, wanted.wait)
        let first: Int = wanted.all.firstIndex { $0.wait >= passed } ?? 0
        var demands = Array(wanted.all[first...])
        for index in demands.indices {
            demands[index].wait = min(wait, max(.zero, demands[index].wait - passed))
        }
        let request = QueueRequest(.lease(demands), in: wanted.queue)
        let reply: QueueReply = await calls.ask(member, request, hasAlternative: hasAlternative)
        guard first > 0, case .leased(var jobs) = reply else { return reply }
        for index in jobs.indices { jobs[index].demand += first }
        return .leased(jobs)
    }

    private func leaseAtHolders(_ wanted: Demands) async throws(Problem) -> Jobs {
        let end: ContinuousClock.Instant = wanted.start + wanted.wait
        let request = QueueRequest(.lease(wanted.all), in: wanted.queue)
        // "No jobs" is true only if a holder has said so.
        var silentSince = ContinuousClock.now
        while true {
            let members = try search.view().members
            let silent: Set<String> = calls.silent
            let asked = members.route(
                of: request,
                from: search.access.roster.localName,
                silent: silent
            )
            guard !asked.isEmpty || members.mayGetHolder else { throw .noHolder }
            var pauseTime = HolderSearch.retryPause
            for member in asked {
                let start = ContinuousClock.now
                let waits: Bool =
                    !calls.isCrowded(member) && (asked.count == 1 || !silent.contains(member))
                let wait = waits ? min(max(.zero, end - start), Self.longestWait) : .zero
                // A request that waits can begin again at the first member.
                let hasAlternative: Bool = member != asked.last || asked.count > 1 && waits
                let reply = await ask(
                    member,
                    for: wanted,
                    waiting: wait,
                    hasAlternative: hasAlternative
                )
                guard case .leased(let jobs) = reply else {
                    let time: Duration = .now - start
                    let hasGoneMeanwhile: Bool = time > QueueBudget.request && time < wait
                    // No call outlasts its timeout, unless this node was frozen.
                    let wasFrozen: Bool = time > wait + QueueBudget.request * 1.2
                    if hasGoneMeanwhile || wasFrozen { silentSince = .now }
                    continue
                }
                if !jobs.isEmpty || .now >= end { return jobs }
                if !waits { pauseTime = min(Self.pollInterval, end - .now) }
                silentSince = .now
                break
            }
            guard await search.pause(pauseTime, before: silentSince + QueueBudget.search) else {
                throw .holderUnavailable(asked)
            }
        }
    }
}

/// The demands of one call for several polls, whose waits count from `start`.
private struct Demands {
    let all: [JobDemand]
    let queue: String
    let start = ContinuousClock.now

    var wait: Duration { all.lazy.map(\.wait).max() ?? .zero }
}
