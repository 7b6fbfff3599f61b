// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Memberlist
import Serf
import Wire

/// `POST /members/{name}/forget`: removes a member that died or left from the list of every pingd.
///
/// Each node removes the member from its own list, and ends its search for the member. In a Serf
/// cluster all members do (`serf force-leave -prune`); elsewhere, other programs with memberlist
/// forget the dead by themselves.
struct ForgetRoute: Sendable {
    let access: NodeAccess
    let history: MemberHistory

    func add(to router: inout Router) {
        router.on(.post, "/members/{name}/forget", for: .operate, handle: forget)
    }

    /// Answers the call of another member with a `MemberHistory.Removal`.
    func answer(_ name: [UInt8], _: CallRequest) -> [UInt8] {
        Array(remove(String(decoding: name, as: UTF8.self)).rawValue.utf8)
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
        let removal = remove(name)
        guard removal != .alive else { throw .memberAlive(name) }
        return .task(.node(after: timeout)) {
            let isPruned = await prune(name)
            var answers = await askOthers(in: snapshot, to: name, within: timeout)
            answers[snapshot.localName] = .done(isPruned ? .removed : removal)
            return response(name, answers)
        }
    }

    /// Has all members of a Serf cluster forget the member; returns false if Serf does not know it
    /// either.
    ///
    /// A member that died before this node joined is known to the others only.
    private func prune(_ name: String) async -> Bool {
        let isKnown = await access.node.withSerf { serf, now throws(SerfRefusal) in
            guard serf.remembers(MemberName(name)) else { return (false, []) }
            return (true, serf.forceLeave(MemberName(name), prune: true, at: now))
        }
        return isKnown == .success(true)
    }

    /// Lists the nodes that have removed the member; if none has, says why.
    private func response(_ name: String, _ answers: [String: PeerDecision]) -> Response {
        func members(_ answer: PeerDecision) -> [String] {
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
        let (others, body) = (snapshot.otherLiveMembers, Array(name.utf8))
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
