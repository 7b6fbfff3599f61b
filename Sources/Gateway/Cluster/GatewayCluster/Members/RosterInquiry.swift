// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JSONText
import LinkDiagnosis
package import Memberlist
import Reactor
package import ServiceRouting
import Synchronization

/// Asks other pingd nodes what this node has missed while it was down, frozen or cut off.
///
/// Gossip forgets a dead member after half a minute, and never tells of a `forget`. After its join,
/// a node therefore fetches the tombstones and the former members of its witnesses. It fetches the
/// tombstones again as long as it misses a member. With a new journal, it also asks for its past.
package final class RosterInquiry: NodeFeature {
    private struct State: Sendable {
        /// Whether a witness has told its former members.
        var hasMembers: Bool = false
        var notBefore: Instant = .origin
    }

    /// The time that a witness has for each answer.
    private static let timeout: Duration = .seconds(5)
    /// The least time between the beginnings of two inquiries.
    private static let interval: Duration = .seconds(5)
    /// Bytes of a member's name, address and metadata together.
    private static let memberBytes: Int = 4_096

    private let access: NodeAccess
    private let history: MemberHistory
    /// Takes the services that this node had before it lost its disk.
    private let miss: @Sendable ([ServiceName]) -> Void
    private let state = Mutex(State())

    package init(
        access: NodeAccess,
        history: MemberHistory,
        miss: @escaping @Sendable ([ServiceName]) -> Void
    ) {
        self.miss = miss
        self.access = access
        self.history = history
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.tombstones) { [history] _, _ in history.tombstones.json(at: history.now) }
        methods.on(.past) { [history] _, request in
            let names: [String] = history.formerServices(of: request.caller)
            return Array(names.joined(separator: ",").utf8)
        }
    }

    package func membersChanged() { begin(isMissingMember: false) }

    /// Begins an inquiry, if one is needed and due.
    package func begin(isMissingMember: Bool) {
        let now: Instant = MonotonicClock.now
        guard state.withLock({ (isMissingMember || !$0.hasMembers) && $0.notBefore <= now }),
            access.node.hasLanes, access.roster.readiness.hasJoined
        else { return }
        // A remembered member that has left must be known as such before it is declared dead.
        let witnesses: [String] = access.roster.soFar.snapshot.witnesses
        guard !witnesses.isEmpty,
            state.withLock({ exchange(&$0.notBefore, with: now + Self.interval) <= now })
        else { return }
        Task {
            let needsMembers: Bool = !state.withLock(\.hasMembers)
            await FanOut.ask(witnesses) { [self] witness in
                await fetchTombstones(of: witness)
                // Without the members, the inquiry is repeated.
                if needsMembers, history.earlier.isNew, await !fetchPast(from: witness) { return }
                if needsMembers { await fetchMembers(of: witness) }
            } take: { _, _ in
            }
            endFirstInquiry()
        }
    }

    /// Runs on the gossip thread, behind the adoption of the members that were told.
    private func endFirstInquiry() {
        access.node.perform { [roster = access.roster] in
            roster.hasAskedWitnesses.store(true, ordering: .releasing)
        }
    }

    private func fetchTombstones(of witness: String) async {
        // Ages count from before the call, so that no tombstone gets younger by being passed on.
        let start: Int64 = history.now
        guard let reply = try? await access.call(.tombstones, of: witness, within: Self.timeout),
            let tombstones = try? Tombstones(json: reply, at: start)
        else { return }
        for name in history.adopt(tombstones) { access.node.abandon(name) }
    }

    /// Returns whether the witness has answered.
    private func fetchPast(from witness: String) async -> Bool {
        guard let reply = try? await access.call(.past, of: witness, within: Self.timeout) else {
            return false
        }
        let names: [Substring] = String(decoding: reply, as: UTF8.self)
            .split(separator: ",", maxSplits: ServiceOffer.limit)
        if !names.isEmpty { miss(names.compactMap { ServiceName($0) }) }
        return true
    }

    private func fetchMembers(of witness: String) async {
        let target = Array("/members?state=dead,left".utf8)
        let reply = try? await access.call(.read, of: witness, body: target, within: Self.timeout)
        guard let answer = reply.flatMap({ RemoteAnswer($0) }),
            let list = try? MembersBody(json: answer.body)
        else { return }
        let ended = list.members.prefix(FormerMembers.limit).filter {
            !access.roster.isLocal($0.name)
        }
        let members: [Member] = ended.compactMap(member)
        let causes: [String: String] = ended.reduce(into: [:]) {
            $0[$1.name] = $1.cause.flatMap(MemberCause.init)?.rawValue
        }
        access.node.perform { [history] in history.adopt(members, causes: causes) }
        state.withLock { $0.hasMembers = true }
        endFirstInquiry()
    }

    private func member(_ body: MemberBody) -> Member? {
        guard let state = [Member.State.dead, .left].first(where: { $0.rawValue == body.state }),
            let metadata = Base64.decode(body.metaBase64), !body.name.isEmpty,
            body.name.utf8.count + body.address.utf8.count + metadata.count <= Self.memberBytes,
            let since = Timestamp.unixMilliseconds(rfc3339: body.since)
        else { return nil }
        var member = Member(
            name: body.name,
            address: body.address,
            state: state,
            incarnation: body.incarnation,
            metadata: metadata,
            protocolVersions: Member.Versions(body.protocolVersions),
            delegateVersions: Member.Versions(body.delegateVersions),
            sinceUnixMilliseconds: min(since, history.now)
        )
        member.isUnreplaced = body.unreplaced == true
        return member
    }
}

extension NodeAccess {
    /// The witnesses that have yet to tell this node, just after its join, who has left before.
    package var awaitedWitnesses: [String] {
        guard !roster.hasAskedWitnesses.load(ordering: .acquiring), node.hasLanes,
            roster.readiness.hasJoined
        else { return [] }
        return roster.soFar.snapshot.witnesses
    }
}

extension MemberSnapshot {
    /// The three living pingd nodes that follow this one by name, which it asks for their memory.
    ///
    /// A fixed choice spreads the calls over all nodes, and needs few lanes.
    package var witnesses: [String] {
        let own: Int = members.firstIndex(where: isLocal) ?? 0
        let following = (members.dropFirst(own + 1) + members.prefix(own)).lazy
        return Array(
            following.filter { $0.state == .alive && $0.parsedTags.findings != nil }
                .map(\.name).prefix(3)
        )
    }
}

extension Member.Versions {
    fileprivate init(_ body: VersionsBody) {
        self.init(min: body.min, max: body.max, current: body.current)
    }
}
