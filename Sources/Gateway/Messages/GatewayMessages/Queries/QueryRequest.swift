// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTPServer
import Memberlist
import Serf
import Wire

/// A query that a client has this node ask: what, whom, and for how long.
struct QueryRequest: Sendable {
    /// The largest relay factor.
    private static let relayLimit: UInt8 = 8

    let name: String
    let payload: [UInt8]
    /// The members to ask, each once; empty for all.
    private(set) var recipients: [String] = []
    private let choice: MemberChoice
    /// Over how many further members each answer of a Serf member also comes.
    private var relays: UInt8 = 0
    /// `nil` for the usual time.
    private(set) var timeout: Duration?

    /// Reads the parameters; the body is the payload.
    init(_ request: Request) throws(Problem) {
        name = try EventName.read(request)
        payload = request.body
        choice = try MemberChoice(candidatesIn: request.query)
        var seen: Set<MemberName> = []
        for pair in request.query.pairs {
            switch pair.name {
            case "timeout", "relay": continue
            case "to":
                guard !pair.value.isEmpty else {
                    throw .invalidRequest(field: "to", reason: "to has an empty name.")
                }
                if seen.insert(MemberName(pair.value)).inserted { recipients.append(pair.value) }
            default:
                guard MemberChoice.selectsCandidates(pair.name) else {
                    let known = ["to"] + MemberChoice.candidateNames + ["timeout", "relay"]
                    throw .unknownParameter(pair.name, known: known)
                }
            }
        }
        if let text = try request.query.single("timeout") {
            timeout = try Duration.timeout(text)
        }
        if let text = try request.query.single("relay") {
            guard let number = UInt8(digits: text), number <= Self.relayLimit else {
                throw .invalidRequest(
                    field: "relay",
                    reason: "relay must be a whole number from 0 to \(Self.relayLimit)."
                )
            }
            relays = number
        }
    }

    /// Finds the members to ask, this node included.
    ///
    /// A member that is named or has the service counts even if it has no lanes. Throws if a named
    /// one does not exist, or is not alive.
    func members(in roster: Roster) throws(Problem) -> [String] {
        let snapshot = try roster.complete()
        let candidates = try choice.candidates(in: snapshot, roster)
        guard recipients.isEmpty else {
            let members = recipients.compactMap { snapshot.member(named: $0) }
            guard members.count == recipients.count else {
                throw .unknownMembers(recipients.filter { snapshot.member(named: $0) == nil })
            }
            guard members.allSatisfy(\.isAddressable) else {
                throw .membersNotAlive(members.filter { !$0.isAddressable }.map(\.name))
            }
            // A member that restarts is no candidate, but the query waits for it.
            let away: [Member] = members.filter { choice.service == nil && choice.includes($0) }
            let chosen = Set((candidates + away).map { MemberName($0.name) })
            return members.map(\.name).filter { chosen.contains(MemberName($0)) }
        }
        return candidates.filter { $0.hasLanes || snapshot.isLocal($0) || choice.service != nil }
            .map(\.name)
    }

    /// The same query for a Serf cluster, whose members apply the filters themselves.
    ///
    /// They know no services, so the `members` that have one are named.
    ///
    /// - Returns: `nil` if no member is to be asked.
    func question(for members: [String]) -> Question? {
        guard choice.service == nil || !members.isEmpty else { return nil }
        var question = Question(MemberName(name), payload: payload)
        let names = choice.service == nil ? recipients : members
        if !names.isEmpty { question.filters = [.names(names.map { MemberName($0) })] }
        question.filters += choice.tags.map { .tag($0.name, is: $0.value) }
        question.relayFactor = relays
        question.timeout = timeout
        return question
    }
}
