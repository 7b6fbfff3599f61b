// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayHealth
import GatewayJobs
import GatewayMessages
import GatewayRequests
import HTTP1
import HTTPServer
import Journal
import Memberlist
import Serf
import Wire

/// `POST /members/{name}/forget`: removes a member that died or left from the list of every pingd.
///
/// Each node removes the member from its own list, ends its search for the member, and cancels the
/// durable messages that wait for it, except those that follow their key. In a Serf cluster all
/// members forget it (`serf force-leave -prune`); elsewhere, other programs with memberlist forget
/// the dead by themselves. The route's preview counts those messages.
struct ForgetRoute: NodeFeature {
    let access: NodeAccess
    let history: MemberHistory
    /// `nil` without a journal.
    let outbox: Outbox?
    let queues: JobQueues
    let views: ForeignViews

    func add(to methods: inout PeerMethods) {
        methods.on(.forget, answer)
    }

    func add(to router: inout Router) {
        router.on(.post, "/members/{name}/forget", for: .operate, handle: forget)
        router.on(.get, "/members/{name}/forget/preview", for: .operate, handle: preview)
    }

    /// Answers the call of another member with a `MemberHistory.Removal`.
    func answer(_ body: [UInt8], _: CallRequest) async -> [UInt8] {
        let name = String(decoding: body, as: UTF8.self)
        var removal = remove(name)
        if removal != .alive, await cancelMessages(for: name) != nil { removal = .removed }
        return Array(removal.rawValue.utf8)
    }

    /// Cancels the durable messages for the member; `nil` if there were none.
    ///
    /// If the journal fails, they stay, and `GET /outbox` shows them.
    private func cancelMessages(for name: String) async -> CancelledBody? {
        // A node that is looking for its cluster does not know whether the member lives.
        guard access.roster.isComplete,
            let freed = try? await outbox?.cancel(for: name, sparingFollowing: true), freed != .zero
        else { return nil }
        return CancelledBody(freed, at: access.roster.localName)
    }

    private func preview(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(5))
        let name = request.parameters["name"] ?? ""
        let snapshot = try access.roster.complete()
        guard snapshot.member(named: name)?.isPresent != true else { throw .memberAlive(name) }
        return .task(.journal(after: timeout)) { () async throws(Problem) in
            var found = await OutboxInquiry(about: name, of: snapshot, access, within: timeout)
            if let (all, following) = try await outbox?.waiting(for: name) {
                found.waiting[snapshot.localName] = (all.held - following, following.messages)
            }
            let outboxes = found.waiting.sorted { $0.key < $1.key }.map { node, part in
                ForgetPreviewBody.Outbox(
                    node: node,
                    cancelled: part.cancelled.messages,
                    kept: part.kept
                )
            }
            let member: Member? = snapshot.member(named: name)
            var body = ForgetPreviewBody(
                name: name,
                listed: member != nil,
                outboxes: outboxes,
                notKnown: found.notKnown
            )
            body.mayHaveJobs = member.map { queues.isAwayWithJobs($0.name) }
            body.undone = snapshot.undoneByForgetting(name)
            return Response(json: body)
        }
    }

    /// Removes the member here.
    private func remove(_ name: String) -> MemberHistory.Removal {
        let removal = history.remove(name, from: access.roster.soFar.snapshot)
        if removal == .removed { access.node.abandon(name) }
        return removal
    }

    private func forget(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(5))
        try request.requireNoMembers(of: "a request to forget a member")
        let name = request.parameters["name"] ?? ""
        let snapshot = try access.roster.complete()
        let member: Member? = snapshot.member(named: name)
        guard member?.isPresent != true else { throw .memberAlive(name) }
        let end = ContinuousClock.now + timeout
        return .task(.journal(after: timeout)) {
            if member?.state != .left,
                let problem = await doubt(ofDeathOf: name, within: timeout / 3)
            {
                return problem.response
            }
            let removal = remove(name)
            guard removal != .alive else { return Problem.memberAlive(name).response }
            async let own = cancelMessages(for: name)
            let isPruned = await prune(name, isListed: removal == .removed)
            // The reply to `pingd.forget` is one word, which 0.9.0 compares whole.
            let others = await OutboxInquiry(about: name, of: snapshot, access, within: timeout / 3)
                .waiting.filter { $0.value.cancelled.messages > 0 }
                .map { CancelledBody($0.value.cancelled, at: $0.key) }
            var answers = await askOthers(in: snapshot, to: name, within: end - .now)
            let cancelled = await own.map { [$0] } ?? []
            answers[snapshot.localName] = .done(isPruned || !cancelled.isEmpty ? .removed : removal)
            return response(
                name,
                answers,
                cancelled + others.filter { answers[$0.node] == .done(.removed) }
            )
        }
    }

    /// Why Serf must not prune the member: a living one would stay missing until its restart.
    private func doubt(ofDeathOf name: String, within timeout: Duration) async -> Problem? {
        guard access.node.speaksSerf else { return nil }
        let end = ContinuousClock.now + timeout
        var isLiving: Bool? = await views.isLivingElsewhere(name, within: timeout)
        if isLiving == true, .now < end {
            // The news of a crash may be on its way.
            try? await Task.sleep(until: min(end, .now + .seconds(1)))
            isLiving = await views.isLivingElsewhere(name, within: timeout / 2)
        }
        return isLiving.map { $0 ? .memberAlive(name) : nil } ?? .deathNotConfirmed(name)
    }

    /// Has all members of a Serf cluster forget the member; returns false if Serf does not know it
    /// either.
    ///
    /// A member that died before this node joined is known to the others only.
    private func prune(_ name: String, isListed: Bool) async -> Bool {
        let isKnown = await access.node.withSerf { serf, now throws(SerfRefusal) in
            guard isListed || serf.remembers(MemberName(name)) else { return (false, []) }
            return (true, serf.forceLeave(MemberName(name), prune: true, at: now))
        }
        return isKnown == .success(true)
    }

    /// Lists the nodes that have removed the member; if none has, says why.
    private func response(
        _ name: String,
        _ answers: [String: PeerDecision],
        _ cancelled: [CancelledBody]
    ) -> Response {
        func members(_ answer: PeerDecision) -> [String] {
            answers.filter { $0.value == answer }.keys.sorted()
        }
        let forgotten = members(.done(.removed))
        guard forgotten.isEmpty else {
            var body = ForgetBody(name: name, forgotten: forgotten, silent: members(.silent))
            body.cancelled = cancelled.sorted { $0.node < $1.node }
            return Response(json: body)
        }
        guard members(.done(.alive)).isEmpty else { return Problem.memberAlive(name).response }
        return Problem.noSuchMember(name, in: access.roster.soFar.snapshot).response
    }

    /// What another member has made of the request.
    private enum PeerDecision: Equatable {
        case done(MemberHistory.Removal)
        /// The member is no pingd, or one that forgets the dead by itself.
        case notConcerned
        /// No answer has come in time.
        case silent
    }

    /// Asks every other member that is alive or suspect.
    private func askOthers(
        in snapshot: MemberSnapshot,
        to name: String,
        within timeout: Duration
    ) async -> [String: PeerDecision] {
        let others = snapshot.otherLiveMembers
        let body = Array(name.utf8)
        return await access.callEach(.forget, of: others, body: body, within: timeout)
            .mapValues(Self.answer)
    }

    private static func answer(to result: CallResult) -> PeerDecision {
        switch result {
        case .success(let reply):
            let removal = MemberHistory.Removal(rawValue: String(decoding: reply, as: UTF8.self))
            return removal.map { .done($0) } ?? .silent
        case .failure(.unknownMethod), .failure(.notCapable), .failure(.unknownMember),
            .failure(.memberNotAlive):
            return .notConcerned
        case .failure: return .silent
        }
    }
}

extension Problem {
    fileprivate static func deathNotConfirmed(_ name: String) -> Problem {
        let detail: String =
            "No other member responds, so \"\(name)\" may be alive."
        return Problem(.serviceUnavailable, .membersNotKnown, detail)
    }
}
