// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
package import HTTPServer
import JSONText
package import Memberlist
import TextForms

/// The members that a request chooses without naming them.
///
/// A service and tags select the candidates. A key picks its owner among them, and `near` the
/// nearest ones: `{"service":"api","owner":"user-42"}`, or `near=1&meta.role=cache`. `/owner`,
/// messages, calls and queries all choose in this way (docs/cluster/ownership.md).
package struct MemberChoice: Equatable, Sendable {
    package struct Tag: Equatable, Sendable {
        package let name: String
        package let value: String
    }

    /// The parameters that select candidates, for error messages.
    package static let candidateNames: [String] = ["service", MemberFilter.tagName]
    /// All parameters, for error messages.
    package static let names: [String] = ["owner", "near"] + candidateNames

    /// Only members that have a healthy instance of this service.
    package private(set) var service: String?
    package private(set) var tags: [Tag] = []
    /// The key whose owner is chosen.
    package private(set) var key: String?
    /// How many of the nearest members are chosen; `nil` for all candidates.
    package var nearest: Int?
    private var filter: MemberFilter = .all

    package init() {}

    /// Reads the parameters that choose members; `nil` if the query has no such parameter.
    package init?(_ query: Query) throws(Problem) {
        guard query.pairs.contains(where: { Self.isParameter($0.name) }) else { return nil }
        try self.init(candidatesIn: query)
        if let key = try query.single("owner") { try setKey(key) }
        guard let text = try query.single("near") else { return }
        try setNearest(UInt64(digits: text) ?? 0)
    }

    /// Reads `service` and `meta`, and ignores other parameters.
    package init(candidatesIn query: Query) throws(Problem) {
        if let name = try query.single("service") { try setService(name) }
        for pair in query.pairs {
            if let tag = try MemberFilter.tag(in: pair) { require(tag: tag.name, tag.value) }
        }
    }

    package static func isParameter(_ name: String) -> Bool {
        name == "owner" || name == "near" || selectsCandidates(name)
    }

    package static func selectsCandidates(_ name: String) -> Bool {
        let bytes = name.utf8
        return name == "service" || name == "meta"
            || bytes.starts(with: "meta.".utf8) && bytes.count > "meta.".utf8.count
    }

    package mutating func setService(_ name: String) throws(Problem) {
        guard !name.isEmpty else {
            throw .invalidRequest(field: "service", reason: "service is empty; write its name.")
        }
        service = name
    }

    package mutating func require(tag: String, _ value: String) {
        tags.append(Tag(name: tag, value: value))
        filter.require(tag: tag, value)
    }

    package mutating func setKey(_ key: String) throws(Problem) {
        guard !key.isEmpty else {
            throw .invalidRequest(field: "owner", reason: "owner is empty; write a key.")
        }
        guard nearest == nil else { throw Self.picksTwice }
        self.key = key
    }

    package mutating func setNearest(_ number: UInt64) throws(Problem) {
        guard number > 0 else {
            throw .invalidRequest(
                field: "near",
                reason: "near must be a number of members, at least 1."
            )
        }
        guard key == nil else { throw Self.picksTwice }
        nearest = Int(clamping: number)
    }

    private static let picksTwice: Problem = .invalidRequest(
        field: "owner",
        reason: "owner and near cannot be combined; use one of them."
    )

    /// Compares the bytes of keys, which are hashed; `==` equates other spellings of a character.
    package static func == (one: Self, other: Self) -> Bool {
        (one.key ?? "").utf8.elementsEqual((other.key ?? "").utf8) && one.service == other.service
            && one.nearest == other.nearest && one.filter == other.filter
    }

    // MARK: Choosing

    /// Whether a member in any state has the tags.
    package func includes(_ member: Member) -> Bool { filter.includes(member) }

    /// Returns the live members that have the service and the tags, by name, this node included.
    ///
    /// Throws for a service that is unknown or has no healthy instance.
    package func candidates(in snapshot: MemberSnapshot, _ roster: Roster) throws(Problem)
        -> [Member]
    {
        guard let service else {
            // A batch looks up an owner for each line, so the usual list is not copied.
            if tags.isEmpty, snapshot.members.allSatisfy(\.isPresent) { return snapshot.members }
            return snapshot.members.filter { $0.isPresent && filter.includes($0) }
        }
        let catalog: ServiceCatalog = try roster.services()
        let found = try catalog.service(named: service)
        guard catalog.knowsMembers(of: found.name) else { throw catalog.notKnown(found.name) }
        guard !found.healthy.isEmpty else { throw .noHealthyInstance(found) }
        return found.healthy.memberNames.compactMap(snapshot.member).filter(filter.includes)
    }

    /// Returns the owner of the key; if no candidate is left, its owner among those that are away.
    ///
    /// A message that follows its key waits under that name, and moves to the first that returns.
    package func lastOwner(by access: NodeAccess) throws(Problem) -> [String] {
        do throws(Problem) {
            return try members(by: access)
        } catch {
            var known: [Member] = try access.roster.complete().members
            if let service {
                known = try access.roster.services().service(named: service).instances.map(\.member)
            }
            let away: [Member] = known.filter { !$0.isPresent && filter.includes($0) }
            guard let key, !away.isEmpty else { throw error }
            return Ownership(of: key).owners(1, among: away).map(\.name)
        }
    }

    /// Why no member is chosen, although the service has a healthy instance.
    var noCandidate: Problem {
        if let service { return .noInstanceWithTags(service) }
        return tags.isEmpty ? .noLiveMember : .noOwnerWithTags
    }

    /// Returns the names of the chosen members, at least one; with `nearest`, the nearest first.
    ///
    /// Tags and nearness alone choose among the other members. This node may own a key, and its
    /// instance of a service counts like any other.
    package func members(by access: NodeAccess) throws(Problem) -> [String] {
        let snapshot = try access.roster.complete()
        var candidates = try candidates(in: snapshot, access.roster)
        if key == nil, service == nil {
            candidates.removeAll(where: snapshot.isLocal)
            guard !candidates.isEmpty else { throw .noMemberWithTags }
        }
        guard !candidates.isEmpty else { throw noCandidate }
        if let key { return Ownership(of: key).owners(1, among: candidates).map(\.name) }
        guard let nearest else { return candidates.map(\.name) }
        let probes = access.node.latestProbes
        let routes: [String: LaneRoute] = access.node.routes.all
        let measured = candidates.map { member in
            Measured(
                name: member.name,
                reach: Reach(member, routes[member.name]),
                time: snapshot.isLocal(member)
                    ? .zero : probes.roundTrip(to: member.name) ?? .seconds(86_400)
            )
        }
        return measured.sorted(by: <).prefix(nearest).map(\.name)
    }

    /// How well this node reaches a member, the best first.
    private enum Reach: Comparable {
        case direct, detour, suspect, unreachable

        init(_ member: Member, _ route: LaneRoute?) {
            self =
                switch route {
                case .unreachable: .unreachable
                case _ where member.state == .suspect: .suspect
                case .detour: .detour
                case nil: .direct
                }
        }
    }

    private struct Measured {
        let name: String
        let reach: Reach
        let time: Duration

        static func < (one: Measured, other: Measured) -> Bool {
            (one.reach, one.time) < (other.reach, other.time)
        }
    }
}

/// The form in which the outbox stores the choice of an owner.
///
/// It is a JSON array of strings: the key, the service or nothing, and each tag's name and value.
extension MemberChoice {
    private var texts: [String] {
        [key ?? "", service ?? ""] + tags.flatMap { [$0.name, $0.value] }
    }

    /// Bytes of these strings, without their JSON.
    package var byteCount: Int { texts.reduce(0) { $0 + $1.utf8.count } }

    package var stored: String {
        var json = JSONWriter()
        json.openArray()
        for text in texts { json.string(text) }
        json.closeArray()
        return String(decoding: json.bytes, as: UTF8.self)
    }

    /// `nil` for any other text.
    package init?(stored: String) {
        var reader = JSONReader(Array(stored.utf8))
        var texts: [String] = []
        do throws(JSONError) {
            try reader.enterArray()
            while try reader.nextElement() { texts.append(try reader.string()) }
        } catch {
            return nil
        }
        guard texts.count >= 2, texts.count.isMultiple(of: 2) else { return nil }
        key = texts[0]
        service = texts[1].isEmpty ? nil : texts[1]
        for index in stride(from: 2, to: texts.count, by: 2) {
            require(tag: texts[index], texts[index + 1])
        }
    }
}
