// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Exchanges whole member tables over streams (protocol §6.2, §7, §8.4, §13).
extension Participant {
    /// Starts a push/pull with any address, to join its cluster (protocol §13.1).
    package mutating func join(_ endpoint: Endpoint, at now: Instant) -> [Output] {
        outputs.append(.openStream(nextStream(), to: endpoint, .pushPull(join: true)))
        return drain()
    }

    /// Starts a push/pull with a member, ahead of the periodic ones.
    package mutating func exchangeTables(with endpoint: Endpoint) -> [Output] {
        outputs.append(.openStream(nextStream(), to: endpoint, .pushPull(join: false)))
        return drain()
    }

    /// This node's table for a push/pull; the driver adds the application's state.
    ///
    /// It leaves out this node's own entry after a leave without a goodbye, which it would tell.
    package func pushPull(join: Bool) -> PushPull {
        let isSilent = isLeaving && namesake != nil
        let members = table.members.dropFirst(isSilent ? 1 : 0)
        return PushPull(join: join, nodes: members.map { PushNodeState($0) })
    }

    /// Merges the other side's table, on either side of the stream (protocol §13.3).
    ///
    /// - Throws: if the versions in the two tables do not fit, or the application refuses. Nothing
    ///   is merged then.
    package mutating func receive(
        _ remote: PushPull,
        at now: Instant
    ) throws(MergeRefusal) -> [Output] {
        do {
            try verifyVersions(of: remote.nodes)
            try screenMerge(remote, at: now)
        } catch {
            statistics.mergesRefused += 1
            throw error
        }
        statistics.merges += 1
        merge(remote.nodes, at: now)
        return drain()
    }

    /// Merges the table that answers a push/pull of this participant's own.
    package mutating func receive(
        _ remote: PushPull,
        answering stream: StreamID,
        at now: Instant
    ) throws(MergeRefusal) -> [Output] {
        mergeSource = incarnationChecks.end(stream)
        defer { mergeSource = nil }
        return try receive(remote, at: now)
    }

    /// Stretches an interval in a large cluster, like that of push/pulls.
    package func paced(_ interval: Duration) -> Duration {
        PushPullPace.interval(interval, members: table.count)
    }

    /// Whether the versions in the other side's table allow a merge (protocol §7).
    package func isCompatible(with remote: PushPull) -> Bool {
        (try? verifyVersions(of: remote.nodes)) != nil
    }

    private func verifyVersions(of remote: [PushNodeState]) throws(MergeRefusal) {
        let alive = Int(MemberState.alive.rawValue)
        var agreement = VersionAgreement()
        for member in table.members where member.state == .alive {
            agreement.include(member.versions)
        }
        for node in remote where node.state == alive { agreement.include(node.versions) }
        for member in table.members { try agreement.check(member.name, member.versions) }
        for node in remote { try agreement.check(node.name, node.versions) }
    }

    /// Applies the other table's entries, after their versions were checked (protocol §8.4).
    mutating func merge(_ nodes: [PushNodeState], at now: Instant) {
        for node in nodes { merge(node, at: now) }
    }

    mutating func merge(_ node: PushNodeState, at now: Instant) {
        switch UInt8(exactly: node.state).flatMap(MemberState.init) {
        case .alive:
            let alive = Alive(
                incarnation: node.incarnation,
                node: node.name,
                endpoint: node.endpoint,
                metadata: node.metadata,
                versions: node.versions
            )
            applyAlive(alive, at: now)
        case .left:
            let dead = Dead(incarnation: node.incarnation, node: node.name, from: node.name)
            receiveDead(dead, at: now)
        case .suspect, .dead:
            if node.name == name { noteOwner(resolved(node.endpoint), node.incarnation) }
            // Another member's "dead" counts as an accusation, so that the member has time to
            // refute.
            let suspect = Suspect(incarnation: node.incarnation, node: node.name, from: name)
            receiveSuspect(suspect, at: now)
        case nil:
            statistics.droppedUnknownStates += 1
        }
    }

    /// The time between two periodic push/pulls in a cluster of this size (protocol §13.2).
    var pushPullInterval: Duration {
        PushPullPace.interval(settings.pushPullInterval, members: table.count)
    }

    mutating func pushPullTick(at now: Instant) {
        nextPushPull = now + pushPullInterval
        guard let slot = pickMembers(1, where: { $0.state($1) == .alive }).first else { return }
        let partner = table[slot].endpoint
        outputs.append(.openStream(nextStream(), to: partner, .pushPull(join: false)))
    }
}

extension PushNodeState {
    init(_ member: Member) {
        self.init(
            name: member.name,
            endpoint: member.endpoint,
            metadata: member.metadata,
            incarnation: member.incarnation,
            state: Int(member.state.rawValue),
            versions: member.versions
        )
    }
}

/// The time between two periodic push/pulls (protocol §13.2).
enum PushPullPace {
    /// Up to this many members the interval is as configured; each doubling adds one interval.
    static let unscaledMembers = 32

    static func interval(_ base: Duration, members: Int) -> Duration {
        guard members > unscaledMembers else { return base }
        var doublings = 0
        var reach = unscaledMembers
        while reach < members {
            doublings += 1
            let (next, overflow) = reach.multipliedReportingOverflow(by: 2)
            if overflow { break }
            reach = next
        }
        return base * (doublings + 1)
    }
}

/// The versions that all living members of two tables understand (protocol §7).
struct VersionAgreement: Equatable, Sendable {
    private(set) var protocolVersions: (min: UInt8, max: UInt8) = (0, 255)
    private(set) var delegateVersions: (min: UInt8, max: UInt8) = (0, 255)

    static func == (a: Self, b: Self) -> Bool {
        a.protocolVersions == b.protocolVersions && a.delegateVersions == b.delegateVersions
    }

    init() {}

    init(alive: some Sequence<VersionVector>) { for versions in alive { include(versions) } }

    /// Narrows the ranges to what a living member understands; a vector of fewer than five bytes
    /// does not.
    mutating func include(_ versions: VersionVector) {
        guard versions.count >= 5 else { return }
        protocolVersions.min = max(protocolVersions.min, versions.protocolMin)
        protocolVersions.max = min(protocolVersions.max, versions.protocolMax)
        delegateVersions.min = max(delegateVersions.min, versions.delegateMin)
        delegateVersions.max = min(delegateVersions.max, versions.delegateMax)
    }

    /// Whether all living members understand these versions; an incomplete vector speaks 0, 0.
    func allows(_ versions: VersionVector) -> Bool {
        let spoken = versions.isComplete ? versions.protocolCurrent : 0
        let delegate = versions.isComplete ? versions.delegateCurrent : 0
        return protocolVersions.min <= spoken && spoken <= protocolVersions.max
            && delegateVersions.min <= delegate && delegate <= delegateVersions.max
    }

    /// Throws unless all living members understand the versions that `member` speaks.
    func check(_ member: MemberName, _ versions: VersionVector) throws(MergeRefusal) {
        let spoken = versions.isComplete ? versions.protocolCurrent : 0
        guard protocolVersions.min <= spoken, spoken <= protocolVersions.max else {
            throw .protocolVersion(member, spoken, protocolVersions.min, protocolVersions.max)
        }
        let delegate = versions.isComplete ? versions.delegateCurrent : 0
        guard delegateVersions.min <= delegate, delegate <= delegateVersions.max else {
            throw .delegateVersion(member, delegate, delegateVersions.min, delegateVersions.max)
        }
    }
}

/// Why a push/pull was refused; nothing of it was merged (protocol §7).
package enum MergeRefusal: Error, Equatable, Sendable {
    /// The member speaks a protocol version that not all living members understand.
    case protocolVersion(MemberName, UInt8, _ min: UInt8, _ max: UInt8)
    /// The same for the application's version.
    case delegateVersion(MemberName, UInt8, _ min: UInt8, _ max: UInt8)
    /// The application refused, with this reason.
    case application(String)
}

extension MergeRefusal: CustomStringConvertible {
    /// For an operator, without a full stop.
    package var description: String {
        switch self {
        case .protocolVersion(let member, let spoken, let min, let max):
            Self.sentence(member, "protocol version", spoken, min, max)
        case .delegateVersion(let member, let spoken, let min, let max):
            Self.sentence(member, "delegate version", spoken, min, max)
        case .application(let reason): "the application refused them: \(reason)"
        }
    }

    private static func sentence(
        _ member: MemberName,
        _ kind: String,
        _ spoken: UInt8,
        _ min: UInt8,
        _ max: UInt8
    ) -> String {
        let all =
            min > max ? "no version suits all live members" : "all understand \(min) to \(max)"
        return "\(member.text) speaks \(kind) \(spoken); \(all)"
    }
}
