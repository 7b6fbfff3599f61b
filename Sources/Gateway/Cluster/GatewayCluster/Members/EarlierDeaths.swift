// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import JSONText
import LinkDiagnosis
import Memberlist
import Synchronization

/// Asks another pingd node, once after the join, for the members that died or left before.
///
/// Gossip forgets a dead member after half a minute, and only the nodes' rosters keep it.
package final class EarlierDeaths: Sendable {
    /// Members that are asked, one after the other, until one answers.
    private static let attempts: Int = 3
    private static let timeout: Duration = .seconds(5)
    /// Bytes of a member's name, address and metadata together.
    private static let memberBytes: Int = 4_096

    private let access: NodeAccess
    private let history: MemberHistory
    private let hasAsked = Atomic(false)

    package init(access: NodeAccess, history: MemberHistory) {
        self.access = access
        self.history = history
    }

    package func membersChanged() {
        guard !hasAsked.load(ordering: .relaxed), access.node.hasLanes,
            access.roster.readiness.hasJoined, let roster = try? access.roster.complete(),
            !hasAsked.exchange(true, ordering: .relaxed)
        else { return }
        let witnesses: [Member] = roster.members.filter { member in
            member.state == .alive && !roster.isLocal(member)
                && FindingTag(inMetadata: member.metadata) != nil
        }
        guard !witnesses.isEmpty else { return }
        Task { await ask(witnesses.shuffled().prefix(Self.attempts).map(\.name)) }
    }

    private func ask(_ witnesses: [String]) async {
        let target = Array("/members?state=dead,left".utf8)
        for name in witnesses {
            let reply = try? await access.call(.read, of: name, body: target, within: Self.timeout)
            guard let answer = reply.flatMap({ RemoteAnswer($0) }),
                let list = try? JSONDecoder().decode(MembersBody.self, from: Data(answer.body))
            else { continue }
            let ended = list.members.prefix(FormerMembers.limit).filter {
                !access.roster.isLocal($0.name)
            }
            let members: [Member] = ended.compactMap(member)
            let causes: [String: String] = ended.reduce(into: [:]) {
                $0[$1.name] = $1.cause.flatMap(MemberCause.init)?.rawValue
            }
            return access.node.perform { [history] in
                history.adopt(members, causes: causes)
            }
        }
    }

    private func member(_ body: MemberBody) -> Member? {
        guard let state = [Member.State.dead, .left].first(where: { $0.rawValue == body.state }),
            let metadata = Base64.decode(body.metaBase64), !body.name.isEmpty,
            body.name.utf8.count + body.address.utf8.count + metadata.count <= Self.memberBytes,
            let since = Timestamp.unixMilliseconds(rfc3339: body.since)
        else { return nil }
        return Member(
            name: body.name,
            address: body.address,
            state: state,
            incarnation: body.incarnation,
            metadata: metadata,
            protocolVersions: Member.Versions(body.protocolVersions),
            delegateVersions: Member.Versions(body.delegateVersions),
            sinceUnixMilliseconds: min(since, history.now)
        )
    }
}

extension Member.Versions {
    fileprivate init(_ body: VersionsBody) {
        self.init(min: body.min, max: body.max, current: body.current)
    }
}
