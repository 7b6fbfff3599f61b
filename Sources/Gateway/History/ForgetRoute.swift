// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Memberlist
import Messaging
import Serf
import Wire

/// `POST /members/{name}/forget`: removes a member that died or left from the list of every pingd.
///
/// Each node removes the member from its own list, and ends its search for the member. In a Serf
/// cluster all members do (`serf force-leave -prune`); elsewhere, other programs with memberlist
/// forget the dead by themselves.
struct ForgetRoute: Sendable {
    private static let replyBytes = 4_096

    let access: NodeAccess
    let history: MemberHistory

    func add(to router: inout Router) {
        router.on(.post, "/members/{name}/forget", for: .operate, handle: forget)
    }

    /// Has the node answer the calls of other members with a `MemberHistory.Removal`.
    func answerCalls() {
        access.answer(.forget) { name, _ in
            Array(remove(String(decoding: name, as: UTF8.self)).rawValue.utf8)
        }
    }

    /// Removes the member here.
    private func remove(_ name: String) -> MemberHistory.Removal {
        let removal = history.remove(name, from: access.roster.soFar.snapshot)
        if removal == .removed { access.abandon(name) }
        return removal
    }

    private func forget(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(5))
        try request.requireNoMembers(of: "a request to forget a member")
        let name = request.parameters["name"] ?? ""
        let snapshot = try access.roster.complete()
        let removal = remove(name)
        guard removal != .alive else { throw .memberAlive(name) }
        return .task(.node(after: timeout)) {
            let isPruned = await prune(name)
            var answers = await askOthers(in: snapshot, to: name, within: timeout)
            answers[snapshot.localName] = .done(isPruned ? .removed : removal)
            return response(name, answers)
        }
    }

    /// Has everybody in a Serf cluster forget the member; returns false if Serf does not know it
    /// either.
    ///
    /// A member that died before this node joined is known to the others only.
    private func prune(_ name: String) async -> Bool {
        let isKnown = await access.askSerf { serf, now throws(SerfRefusal) in
            guard serf.remembers(MemberName(name)) else { return (false, []) }
            return (true, serf.forceLeave(MemberName(name), prune: true, at: now))
        }
        return isKnown == .success(true)
    }

    /// Says who has removed the member; without anybody, what else they said.
    private func response(_ name: String, _ answers: [String: Answer]) -> Response {
        func members(_ answer: Answer) -> [String] {
            answers.filter { $0.value == answer }.keys.sorted()
        }
        let forgotten = members(.done(.removed))
        guard forgotten.isEmpty else {
            return Response(
                json: ForgetBody(name: name, forgotten: forgotten, silent: members(.silent))
            )
        }
        guard members(.done(.alive)).isEmpty else { return Problem.memberAlive(name).response }
        return Problem.noSuchMember(name, in: access.roster.soFar.snapshot).response
    }

    /// What another member has made of the request.
    private enum Answer: Equatable {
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
    ) async -> [String: Answer] {
        await access.callEach(
            of: snapshot.otherLiveMembers,
            PeerMethod.forget.name,
            body: Array(name.utf8),
            replyLimit: Self.replyBytes,
            within: timeout
        ).mapValues(Self.answer)
    }

    private static func answer(to outcome: CallOrder.Outcome) -> Answer {
        switch outcome {
        case .replied(.ok, let words):
            let removal = MemberHistory.Removal(rawValue: String(decoding: words, as: UTF8.self))
            return removal.map { .done($0) } ?? .silent
        case .replied(.unknownMethod, _), .ended(.notCapable), .ended(.unknownMember),
            .ended(.memberNotAlive):
            return .notConcerned
        case .replied, .ended, .replyTooLarge, .cancelled: return .silent
        }
    }
}
