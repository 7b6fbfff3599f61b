// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import Inspection
import Memberlist
import Reactor
import Wire

/// The members that an observer lists, and their changes from one round of looks to the next.
struct ObservedMembers: Sendable {
    /// Members in the list; further ones are left out.
    private static let limit: Int = 65_536

    private var members: [MemberName: Member] = [:]

    /// The members, sorted by the bytes of their names.
    var sorted: [Member] { members.sorted { $0.key < $1.key }.map(\.value) }

    /// Takes the tables of a round in which a member has answered.
    ///
    /// - Parameters:
    ///   - fresh: the members in the tables of this round.
    ///   - all: the members in the latest table of every address, however old.
    ///   - former: the members whose end the history has, also from before a restart.
    ///   - now: milliseconds since 1970.
    /// - Returns: the changes since the round before.
    mutating func update(
        fresh: [ListedMember],
        all: [SurveyedMember],
        former: [String: FormerMembers.Entry],
        at now: Int64
    ) -> [MemberEvent] {
        var next: [MemberName: Member] = [:]
        var events: [MemberEvent] = []
        for listed in fresh where next.count < Self.limit {
            // A higher incarnation shows that the member has lived again since that end.
            let ended: Member? = (former[listed.name.text]?.member)
                .flatMap { listed.incarnation.rawValue <= $0.incarnation ? $0 : nil }
            let before: Member? = members[listed.name] ?? ended
            guard let member = Member(listed, following: before, at: now) else { continue }
            next[listed.name] = member
            events += Self.changes(from: before, to: member)
        }
        let living = Set<MemberName>(all.lazy.filter { $0.livingIn > 0 }.map(\.member.name))
        for (name, member) in members.sorted(by: { $0.key < $1.key })
        where next[name] == nil && member.isPresent {
            if living.contains(name), next.count < Self.limit {
                // In a split cluster, this round may have asked the other part only.
                next[name] = member
            } else {
                // Tables drop a member half a minute after its end, whether it died or left.
                events.append(.died(member.dead(since: now)))
            }
        }
        members = next
        return events
    }

    private static func changes(from before: Member?, to member: Member) -> [MemberEvent] {
        switch (before?.state, member.state) {
        case (.dead, .dead), (.left, .left): return []
        case (_, .dead): return [.died(member)]
        case (_, .left): return [.left(member)]
        case (nil, .alive), (.dead, .alive), (.left, .alive): return [.joined(member)]
        case (nil, .suspect), (.dead, .suspect), (.left, .suspect):
            return [.joined(member), .suspected(member)]
        case (.alive, .suspect): return [.suspected(member)]
        case (.suspect, .alive): return [.recovered(member)]
        case (.alive, .alive), (.suspect, .suspect):
            let isSame = before?.metadata == member.metadata && before?.address == member.address
            return isSame ? [] : [.updated(member)]
        }
    }
}

extension Member {
    /// `nil` without a name.
    ///
    /// A member that only Serf remembers has no address, and is listed only if it has failed.
    fileprivate init?(_ listed: ListedMember, following before: Member?, at now: Int64) {
        let address: String = listed.address?.description ?? before?.address ?? ""
        guard !listed.name.isEmpty, !address.isEmpty || before != nil || listed.state == .dead
        else {
            return nil
        }
        var state: State =
            switch listed.state {
            case .alive: .alive
            case .suspect: .suspect
            case .dead: .dead
            case .left: .left
            }
        // A view that has missed the leave finds the member dead.
        if state == .dead, before?.state == .left { state = .left }
        // Without an address the entry has a name and a state, and nothing else.
        let known: Member? = listed.address == nil ? before : nil
        self.init(
            name: listed.name.text,
            address: address,
            state: state,
            incarnation: known?.incarnation ?? listed.incarnation.rawValue,
            metadata: known?.metadata ?? listed.metadata,
            protocolVersions: known?.protocolVersions ?? .protocol(listed.versions),
            delegateVersions: known?.delegateVersions ?? .delegate(listed.versions),
            sinceUnixMilliseconds: before?.state == state
                ? before?.sinceUnixMilliseconds ?? now : now
        )
    }
}

extension ClusterSurvey {
    /// Returns the names of the former members that a Serf cluster has forgotten.
    ///
    /// An agent that has started since a failure never knew of it. So this takes the answers of all
    /// addresses, and among them that of a member which was there before.
    func forgotten(among listed: [Member]) -> [String] {
        let former: [Member] = listed.filter { !$0.isPresent }
        guard !former.isEmpty, parts.map(\.key) == ["serf"],
            looks.allSatisfy({ $0.failure == nil }),
            livingAddresses.allSatisfy({ look(at: $0) != nil }),
            let oldest = listed.filter({ $0.state == .alive }).map(\.sinceUnixMilliseconds).min()
        else { return [] }
        let known = Set<String>(members.map(\.member.name.text))
        return former.filter { !known.contains($0.name) && oldest <= $0.sinceUnixMilliseconds }
            .map(\.name)
    }
}
