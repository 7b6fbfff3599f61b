// SPDX-License-Identifier: Apache-2.0

import Determinism
import JSONText
import Logging
import Membership
import Messaging
import Reactor
import Serf
import Wire
import WireSecurity

/// Keeps track of the members that have proved their key, while gossip is open to anyone.
///
/// There a stranger can announce services, a disk for jobs, or sites. Its lanes would fail, but DNS
/// would hand out its address, and queues would count on it. So the delegate sees pingd's tags only
/// of a member that has passed a `KeyChecks` ping or opened a lane. Any other member looks like a
/// program that is not pingd. Gossip itself passes all tags on unchanged.
final class KeyHolders {
    private struct Entry {
        let endpoint: Endpoint
        var hasKey: Bool = false
        /// Whether a check is under way, or waits for its timer.
        var isPlanned: Bool = false
        var isReported: Bool = false
        var pauses = Backoff(.milliseconds(500), atMost: .seconds(60))
    }

    /// Checks at once; further members wait for their next turn.
    private static let checkLimit: Int = 64

    private unowned let node: NodeLoop
    private let isActive: Bool
    private var entries: [MemberName: Entry] = [:]
    /// The members whose first check is under way.
    private var awaited: Set<MemberName> = []
    /// Grows with each verdict that changes how a member is shown.
    private(set) var version: UInt64 = 0

    init(_ node: NodeLoop) {
        self.node = node
        isActive = node.delegate != nil && !node.keyring.isEmpty && !node.settings.verifyIncoming
    }

    /// The member as the delegate may see it.
    func shown(_ member: Membership.Member) -> Membership.Member {
        guard isActive, !hasKey(member), let metadata = Self.withoutOwnTags(member.metadata) else {
            return member
        }
        let alive = Alive(
            incarnation: member.incarnation,
            node: member.name,
            endpoint: member.endpoint,
            metadata: metadata,
            versions: member.versions
        )
        return Membership.Member(
            Announcement(alive),
            incarnation: member.incarnation,
            state: member.state,
            since: member.since
        )
    }

    /// Checks a member that has joined or changed its tags, if it claims to be pingd.
    ///
    /// - `isNew`: another process may have the name now, so an earlier proof is checked again.
    func follow(_ member: Membership.Member, isNew: Bool) {
        guard isActive, member.name != node.participant.name, isNew || !hasKey(member),
            Self.withoutOwnTags(member.metadata) != nil
        else { return }
        if entries[member.name]?.endpoint != member.endpoint {
            entries[member.name] = Entry(endpoint: member.endpoint)
            awaited.insert(member.name)
            node.readiness.isCheckingKeys = true
        }
        if entries[member.name]?.isPlanned == false { check(member.name, at: member.endpoint) }
    }

    /// Takes over the proof of a member that the delegate has stored with pingd's tags.
    func remember(_ member: Membership.Member) {
        guard isActive, entries[member.name] == nil else { return }
        entries[member.name] = Entry(endpoint: member.endpoint, hasKey: true)
    }

    /// A lane proves the key, also over a detour, where no ping gets through.
    func laneOpened(with name: MemberName) { note(hasKey: true, of: name) }

    func remove(_ name: MemberName) {
        entries[name] = nil
        stopAwaiting(name)
    }

    private func hasKey(_ member: Membership.Member) -> Bool {
        member.name == node.participant.name
            || entries[member.name].map { $0.hasKey && $0.endpoint == member.endpoint } == true
    }

    private func check(_ name: MemberName, at endpoint: Endpoint) {
        guard entries[name]?.endpoint == endpoint else { return }
        let state: MemberState? = node.participant[name]?.state
        entries[name]?.isPlanned = state == .alive || state == .suspect
        guard entries[name]?.isPlanned == true else { return stopAwaiting(name) }
        guard node.keyChecks.count < Self.checkLimit,
            let address = node.zones.socketAddress(of: endpoint)
        else { return checkLater(name, at: endpoint) }
        node.keyChecks.check(node.keyring, of: name, at: address) { [weak self] failure in
            guard let self, failure != .stopped else { return }
            // A failure can come at once, within the report of the member's change.
            node.loop.schedule(at: node.loop.now) { [weak self] in
                self?.checkEnded(failure, of: name, at: endpoint)
            }
        }
    }

    private func checkEnded(_ failure: StreamFailure?, of name: MemberName, at endpoint: Endpoint) {
        guard entries[name]?.endpoint == endpoint else { return }
        entries[name]?.isPlanned = false
        switch failure {
        case nil: note(hasKey: true, of: name)
        case .refused, .malformed, .unexpectedAnswer:
            note(hasKey: false, of: name)
            report(name)
        default: break
        }
        stopAwaiting(name)
        if entries[name]?.hasKey == false { checkLater(name, at: endpoint) }
    }

    private func checkLater(_ name: MemberName, at endpoint: Endpoint) {
        guard let pause = entries[name]?.pauses.next() else { return }
        entries[name]?.isPlanned = true
        node.loop.schedule(at: node.loop.now + pause) { [weak self] in
            self?.check(name, at: endpoint)
        }
    }

    private func note(hasKey: Bool, of name: MemberName) {
        guard entries[name]?.hasKey == !hasKey else { return }
        entries[name]?.hasKey = hasKey
        version += 1
        node.publishAnew()
        if let member = node.participant[name], member.state == .alive || member.state == .suspect {
            node.dispatcher.reportShownAnew(member)
        }
    }

    private func stopAwaiting(_ name: MemberName) {
        guard awaited.remove(name) != nil, awaited.isEmpty else { return }
        // The snapshot comes first, or a reader would take the old one for the whole cluster.
        node.publishIfChanged()
        node.readiness.isCheckingKeys = false
    }

    private func report(_ name: MemberName) {
        guard entries[name]?.isReported == false else { return }
        entries[name]?.isReported = true
        node.logger.warning(
            "a pingd member has another key, so it gets no traffic, jobs or calls",
            metadata: [
                "name": "\(name)",
                "advice": "if it is yours, delete its keyring, and set PINGD_JOIN to an invitation",
            ]
        )
    }

    /// The metadata without the tags `pingd` and `pingd.*`; `nil` if it has none of them.
    private static func withoutOwnTags(_ metadata: [UInt8]) -> [UInt8]? {
        func isOthers(_ key: String) -> Bool {
            key != PingdTag.name && !key.utf8.starts(with: (PingdTag.name + ".").utf8)
        }
        if let tags = Tags.exact(metadata) {
            return tags.keys.allSatisfy(isOthers)
                ? nil : Tags.encoded(tags.filter { isOthers($0.key) })
        }
        var reader = JSONReader(metadata, maximumDepth: LaneCapability.maximumDepth)
        guard case .object(let members)? = try? JSONTree(in: &reader) else {
            // The tree refuses some texts that still announce lanes.
            return LaneCapability(metadata: metadata) == nil ? nil : []
        }
        let others: [JSONTree.Member] = members.filter { isOthers($0.key) }
        return others.count == members.count ? nil : JSONTree.object(others).bytes
    }
}
