// SPDX-License-Identifier: Apache-2.0

import HTTPServer
import Memberlist
import Serf
import Wire

/// A query that a client has this node ask: what, whom, and for how long.
struct QueryOrder: Sendable {
    /// The largest relay factor.
    private static let relayLimit: UInt8 = 8

    let name: String
    let payload: [UInt8]
    /// The members to ask, each once; empty for all.
    private(set) var recipients: [String] = []
    private var tags: [(name: String, value: String)] = []
    private var filter = MemberFilter.all
    /// Over how many further members each answer of a Serf member also comes.
    private var relays: UInt8 = 0
    /// `nil` for the usual time.
    private(set) var timeout: Duration?

    /// Reads the parameters; the body is the payload.
    init(_ request: Request) throws(Problem) {
        name = try EventName.read(request)
        payload = request.body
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
                guard let tag = try MemberFilter.tag(in: pair) else {
                    let known = ["to", MemberFilter.tagName, "timeout", "relay"]
                    throw .unknownParameter(pair.name, known: known)
                }
                filter.require(tag: tag.name, tag.value)
                tags.append(tag)
            }
        }
        if let text = try request.query.single("timeout") {
            timeout = try SendRequest.timeout(text)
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

    /// Finds the members to ask over lanes, this node included.
    ///
    /// A recipient that is named counts even if it has no lanes. Throws if there is no such member,
    /// or if it is not alive.
    func members(in snapshot: MemberSnapshot) throws(Problem) -> [String] {
        guard recipients.isEmpty else {
            let members = recipients.compactMap { snapshot.member(named: $0) }
            guard members.count == recipients.count else {
                throw .unknownMembers(recipients.filter { snapshot.member(named: $0) == nil })
            }
            guard members.allSatisfy(\.isAddressable) else {
                throw .membersNotAlive(members.filter { !$0.isAddressable }.map(\.name))
            }
            return members.filter(filter.includes).map(\.name)
        }
        return snapshot.members.filter { member in
            member.isPresent && (member.hasLanes || snapshot.isLocal(member))
                && filter.includes(member)
        }.map(\.name)
    }

    /// The same query for a Serf cluster, whose members apply the filters themselves.
    var question: Question {
        var question = Question(MemberName(name), payload: payload)
        if !recipients.isEmpty { question.filters = [.names(recipients.map { MemberName($0) })] }
        question.filters += tags.map { .tag($0.name, is: $0.value) }
        question.relayFactor = relays
        question.timeout = timeout
        return question
    }
}
