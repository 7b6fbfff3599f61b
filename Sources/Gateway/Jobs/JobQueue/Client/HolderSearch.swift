// SPDX-License-Identifier: Apache-2.0

import Determinism

/// What a search does next.
///
/// It goes on with the reply to its call, or after its pause with none.
enum SearchStep<End: Sendable>: Sendable {
    case call(HolderAttempt)
    case pause(until: Instant)
    case end(Result<End, QueueFailure>)

    static var retryPause: Duration { .milliseconds(50) }

    /// A pause, or the failure if the time is over.
    static func pause(
        _ time: Duration = retryPause,
        before end: Instant,
        at now: Instant,
        or failure: @autoclosure () -> QueueFailure
    ) -> SearchStep {
        now < end ? .pause(until: min(now + time, end)) : .end(.failure(failure()))
    }
}

/// One request for one member.
struct HolderAttempt: Sendable {
    let member: String
    private(set) var request: QueueRequest
    /// Whether another member may be asked if this one falls silent.
    let hasAlternative: Bool

    init(_ request: QueueRequest, to member: String, in members: QueueMembers, hasAlternative: Bool)
    {
        self.member = member
        self.request = request
        self.request.form = members.form(of: member)
        self.hasAlternative = hasAlternative
    }
}

/// What the node knows at one step of a search.
struct SearchView {
    let node: any AskedNode
    /// The members that have stopped answering, though gossip has them alive.
    let silent: Set<String>
    let now: Instant
}

/// Failover: asks the first holder, then the second, until one has carried a request out.
///
/// Each request may be repeated at another holder: ids are chosen before, and a lease whose reply
/// is lost ends by itself.
struct HolderSearch: Sendable {
    let request: QueueRequest
    /// Whether a call has failed that may have been carried out.
    private(set) var mayBeDone: Bool
    private let start: Instant
    private var untried: ArraySlice<String> = []
    private var asked: String = ""
    /// The first refusal of this round by a member whose disk is full.
    private var fullDisk: HolderAnswer?

    init(_ request: QueueRequest, mayBeDone: Bool = false, at now: Instant) {
        self.request = request
        self.mayBeDone = mayBeDone
        start = now
    }

    private var end: Instant { start + QueueBudget.search }

    mutating func step(after reply: QueueReply?, in view: SearchView) -> SearchStep<HolderAnswer> {
        switch reply {
        case nil, .later: break
        case .failed: mayBeDone = true
        // That member is about to give up its role, if another one has room.
        case .refused(.diskFull, let limit):
            fullDisk = fullDisk ?? HolderAnswer(.refused(.diskFull, limit: limit), of: asked)
        case .refused(let reason, _) where mayBeDone && reason != .keyReused:
            return .end(.failure(unavailable(view)))
        case let reply?: return .end(.success(HolderAnswer(reply, of: asked)))
        }
        guard let members = view.node.members else { return refuse(.membersNotKnown, view) }
        if reply == nil {
            untried = members.route(of: request, from: view.node.name, silent: view.silent)[...]
            guard !untried.isEmpty || mayBeDone || expectsHolder(among: members, at: view.now)
            else { return .end(.failure(.noHolder)) }
        }
        if view.now < end, let member = untried.popFirst() {
            asked = member
            let attempt =
                HolderAttempt(request, to: member, in: members, hasAlternative: !untried.isEmpty)
            return .call(attempt)
        }
        if let fullDisk {
            return .end(mayBeDone ? .failure(unavailable(view)) : .success(fullDisk))
        }
        guard !view.node.isLeaving else { return .end(.failure(.stopping(isSafe: isSafe))) }
        return .pause(before: end, at: view.now, or: unavailable(view))
    }

    /// Full holders may all give up at once, and one of them then takes its role back.
    ///
    /// Their tags are those of drained members, so only time tells the two apart.
    private func expectsHolder(among members: QueueMembers, at now: Instant) -> Bool {
        members.mayGetHolder || !members.draining.isEmpty && now - start < QueueBudget.step
    }

    /// A refusal says that nothing was done.
    private func refuse(_ failure: QueueFailure, _ view: SearchView) -> SearchStep<HolderAnswer> {
        .end(.failure(mayBeDone ? unavailable(view) : failure))
    }

    private func unavailable(_ view: SearchView) -> QueueFailure {
        .unavailable(view.node.members?.servers(of: request.queue) ?? [], isSafe: isSafe)
    }

    private var isSafe: Bool {
        guard mayBeDone, case .add(let jobs, _) = request.action else { return true }
        return jobs.first?.id.hasKey != false
    }
}

extension QueueMembers {
    /// Whether a member with a disk is away, and so may be restarting.
    package var mayGetHolder: Bool { members.values.contains { $0.holderState == .away } }
}
