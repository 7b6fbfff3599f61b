// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Leases jobs for one call of `WaitingPolls`, at whichever member serves their queue.
struct LeaseSearch: Sendable {
    typealias Step = SearchStep<[JobRequests.Leased]>

    /// Who is asked, in this order.
    private enum Stage {
        /// The drained member that had jobs last time.
        case source
        case drained
        case holders
        /// The drained members again, after the holders have had nothing.
        case last
    }

    /// The latest call.
    private struct Call {
        var member: String = ""
        var start: Instant = .origin
        /// `nil` if the member must not keep the call waiting.
        var wait: Duration?
    }

    /// The longest wait of one call.
    private static let longestWait: Duration = .seconds(30)
    private static let pollInterval: Duration = .seconds(1)

    let queue: String
    /// Whether its polls have gone, so that it makes no further call.
    var isCancelled: Bool = false
    private let demands: [JobDemand]
    private let start: Instant
    private let end: Instant
    private var stage: Stage = .source
    private var route: [String] = []
    private var untried: ArraySlice<String>
    private var call = Call()
    /// "No jobs" is true only if a holder has said so; without that, the search fails.
    private var silentSince: Instant

    init(_ demands: [JobDemand], in queue: String, _ stranded: StrandedJobs, at now: Instant) {
        self.demands = demands
        self.queue = queue
        start = now
        end = now + (demands.lazy.map(\.wait).max() ?? .zero)
        silentSince = now
        untried = stranded.source(of: queue).map { [$0] } ?? []
    }

    /// Ends without jobs once the last demand's wait is over.
    mutating func step(
        after last: QueueReply?,
        _ stranded: inout StrandedJobs,
        beside calls: borrowing OpenCalls,
        in view: SearchView
    ) -> Step {
        if case .leased(let jobs) = last, !jobs.isEmpty {
            if stage != .holders { stranded.note(source: call.member, of: queue) }
            return .end(.success(jobs))
        }
        guard !isCancelled else { return .end(.success([])) }
        guard let members = view.node.members else { return .end(.failure(.membersNotKnown)) }
        var reply: QueueReply? = last
        while true {
            if stage == .holders {
                if let step = askHolders(after: reply, members, calls, view) { return step }
            } else {
                untried = untried.drop(while: view.silent.contains)
                if let member = untried.popFirst() {
                    return ask(member, of: members, waiting: nil, hasAlternative: true, view.now)
                }
                if stage != .source, reply != nil { stranded.noteFruitless(queue, at: view.now) }
            }
            reply = nil
            switch stage {
            case .source, .holders:
                stage = stage == .source ? .drained : .last
                untried = stranded.beginSearch(in: queue, among: members, at: view.now)[...]
            case .drained:
                stage = .holders
                silentSince = view.now
            case .last: return .end(.success([]))
            }
        }
    }

    /// `nil` when a holder has had no job until the end.
    private mutating func askHolders(
        after reply: QueueReply?,
        _ members: QueueMembers,
        _ calls: borrowing OpenCalls,
        _ view: SearchView
    ) -> Step? {
        let now: Instant = view.now
        var pause: Duration = Step.retryPause
        switch reply {
        case nil:
            let request = QueueRequest(.lease(demands), in: queue)
            route = members.route(of: request, from: view.node.name, silent: view.silent)
            untried = route[...]
            guard !route.isEmpty || members.mayGetHolder else { return .end(.failure(.noHolder)) }
        case .leased:
            guard now < end else { return nil }
            if call.wait == nil { pause = min(Self.pollInterval, end - now) }
            silentSince = now
            untried = []
        default:
            let (time, wait) = (now - call.start, call.wait ?? .zero)
            let hasGoneMeanwhile: Bool = time > QueueBudget.request && time < wait
            // No call outlasts its timeout, unless this node was frozen.
            let wasFrozen: Bool = time > wait + QueueBudget.request * 1.2
            if hasGoneMeanwhile || wasFrozen { silentSince = now }
        }
        guard let member = untried.popFirst() else {
            return .pause(
                pause,
                before: silentSince + QueueBudget.search,
                at: now,
                or: .unavailable(route)
            )
        }
        let waits: Bool =
            !calls.isCrowded(member) && (route.count == 1 || !view.silent.contains(member))
        return ask(
            member,
            of: members,
            waiting: waits ? min(max(.zero, end - now), Self.longestWait) : nil,
            // A request that waits can begin again at the first member.
            hasAlternative: !untried.isEmpty || route.count > 1 && waits,
            now
        )
    }

    private mutating func ask(
        _ member: String,
        of members: QueueMembers,
        waiting wait: Duration?,
        hasAlternative: Bool,
        _ now: Instant
    ) -> Step {
        let passed: Duration = min(now, end) - start
        var open = demands
        for index in open.indices {
            open[index].wait = min(wait ?? .zero, max(.zero, open[index].wait - passed))
        }
        call = Call(member: member, start: now, wait: wait)
        let request = QueueRequest(.lease(open), in: queue)
        return .call(
            HolderAttempt(request, to: member, in: members, hasAlternative: hasAlternative)
        )
    }
}
