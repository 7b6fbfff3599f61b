// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayCluster
import GatewayRequests
import MemberTraits
import Memberlist
import Synchronization
import Wire

/// Finds the gateways with `--public-acme` by their tag, and gives this node its own.
final class GatewayDirectory: Sendable {
    struct View: Sendable {
        /// The tags of the other live gateways.
        var tags: [String: String] = [:]
        /// The members that have left or were forgotten, and so are not beyond a partition.
        var left: Set<String> = []
        /// Why there may be more.
        var delay: GatewayCertificates.Delay?
    }

    private struct State: Sendable {
        /// The live gateways, this one too, in a version of the roster.
        var known: (version: UInt64?, tags: [String: String]) = (nil, [:])
        var members = NameMap<Member>()
        var firstRound: Int64?
        var completeSince: Int64?
        var lastAnnouncement: Int64 = 0
    }

    /// Seconds for other gateways to join, after this one has found its cluster.
    private static let joinTime: Int64 = 3
    /// The same if it has a join list, and has found no other gateway.
    private static let lonelyJoinTime: Int64 = 10
    /// Seconds after which a node orders that has not found its cluster.
    private static let searchTime: Int64 = 600

    private let roster: Roster
    private let editor: MetadataEditor
    private let tag: String
    private let state = Mutex(State())

    init(_ roster: Roster, editor: MetadataEditor, run: UInt64) {
        self.roster = roster
        self.editor = editor
        tag = String(run, radix: 36)
    }

    /// The tags of the live gateways, this one too.
    var gateways: [String: String] {
        state.withLock { state in
            guard case let version = roster.version, version != state.known.version else {
                return state.known.tags
            }
            let members: NameMap<Member> = roster.soFar.snapshot.byName
            for (name, _, member) in members.changes(since: state.members) {
                let tag: String? =
                    member?.isPresent == true ? member?.parsedTags[.certificates] : nil
                if tag != state.known.tags[name.text] { state.known.tags[name.text] = tag }
            }
            (state.known.version, state.members) = (version, members)
            return state.known.tags
        }
    }

    /// Sets or removes this node's tag if necessary, and looks at the members.
    ///
    /// `now` is in seconds of the steady clock.
    func follow(isGateway: Bool, isAlone: Bool, at now: Int64) -> View {
        var view = View(tags: gateways)
        view.left = Set(roster.formerMembers.filter { $1.ending != .died }.keys)
        let own = view.tags.removeValue(forKey: roster.localName)
        let readiness = roster.readiness
        return state.withLock { state in
            if own != (isGateway ? tag : nil), now - state.lastAnnouncement >= 5 {
                state.lastAnnouncement = now
                announce(isGateway ? tag : nil)
            }
            let first = state.firstRound ?? now
            state.firstRound = first
            if roster.isComplete || now - first >= Self.searchTime {
                state.completeSince = state.completeSince ?? now
            }
            let time = isAlone && readiness.wantsToJoin ? Self.lonelyJoinTime : Self.joinTime
            if let since = state.completeSince, !readiness.isLeaving {
                view.delay = now - since < time ? .settling : own == nil ? .noRoomForTag : nil
            } else {
                view.delay = .clusterNotFound
            }
            return view
        }
    }

    private func announce(_ value: String?) {
        // A refusal shows in the roster, as a missing tag.
        try? editor.change(timeout: .seconds(1)) { present throws(Problem) in
            try present.replacingCertificateTag(with: value)
        }
    }
}
