// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import JobQueue
import Memberlist

/// Finds the holder that carries a request out.
///
/// Each request may be repeated at another holder: ids are chosen before, and a lease whose reply
/// is lost ends by itself.
struct HolderSearch: Sendable {
    typealias Answer = (reply: QueueReply, member: String)

    static let retryPause: Duration = .milliseconds(50)

    let access: NodeAccess
    let directory: HolderDirectory
    let calls: HolderCalls
    let added = RecentlyUsedQueues()

    func view() throws(Problem) -> HolderDirectory.View {
        guard let view = directory.view else { throw .membersNotKnown }
        return view
    }

    /// Asks the first holder, then the second, until one has carried the request out.
    func ask(_ request: QueueRequest) async throws(Problem) -> Answer {
        var mayBeDone: Bool = false
        return try await ask(request, mayBeDone: &mayBeDone)
    }

    /// - `mayBeDone`: whether a call has failed that may have been carried out.
    func ask(_ request: QueueRequest, mayBeDone: inout Bool) async throws(Problem) -> Answer {
        let end = ContinuousClock.now + QueueBudget.search
        let added: Job.ID? =
            if case .add(let jobs, _) = request.action { jobs.first?.id } else { nil }
        defer { if added != nil { self.added.note(request.queue) } }
        let hasKey: Bool = added?.hasKey != false
        while true {
            let members = try view().members
            let route = members.route(
                of: request,
                from: access.roster.localName,
                silent: calls.silent
            )
            var holders: [String] { members.servers(of: request.queue) }
            guard !route.isEmpty || mayBeDone || members.mayGetHolder else { throw .noHolder }
            var refusal: Answer?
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
                    throw .holderUnavailable(holders, isSafe: !mayBeDone || hasKey)
                case let reply: return (reply, member)
                }
            }
            if let refusal {
                guard !mayBeDone else {
                    throw .holderUnavailable(holders, isSafe: !mayBeDone || hasKey)
                }
                return refusal
            }
            guard !access.node.readiness.isLeaving else {
                throw .stopping(isSafe: !mayBeDone || hasKey)
            }
            guard await pause(Self.retryPause, before: end) else {
                throw .holderUnavailable(holders, isSafe: !mayBeDone || hasKey)
            }
        }
    }

    /// Returns false if the time is over, or the client has gone.
    func pause(_ time: Duration, before end: ContinuousClock.Instant) async -> Bool {
        guard .now < end else { return false }
        try? await Task.sleep(for: min(time, end - .now))
        return !Task.isCancelled
    }
}

extension QueueMembers {
    /// Whether a member with a disk is away, and so may be restarting.
    var mayGetHolder: Bool { members.values.contains { $0.holderState == .away } }

    /// Refuses a request that the member cannot read, because it has 0.5.0.
    func check(_ request: QueueRequest, for member: String) throws(Problem) {
        if form(of: member) < request.leastForm { throw .holderOutdated([member]) }
    }
}
