// SPDX-License-Identifier: Apache-2.0

import Findings
import MemberAddresses
import MemberTraits
package import Reactor
import Serf
package import Wire

/// What one member has answered to a look: its whole table, and its program's state.
package struct MemberView: Equatable, Sendable {
    /// The transport over which the member answered.
    package var transport: GossipTransport
    /// When the answer was complete, in milliseconds since 1970.
    package var at: Int64
    /// The table, with the member itself; entries in an unknown state are left out.
    package var members: [ListedMember]
    package var state: ProgramState

    /// Decodes an answer; throws if a name or metadata is longer than any program makes it.
    package init(_ answer: PushPull, transport: GossipTransport, at: Int64) throws(LookFailure) {
        self.transport = transport
        self.at = at
        let isBounded = answer.nodes.allSatisfy {
            $0.name.text.utf8.count <= StateLimits.textBytes
                && $0.metadata.count <= ListedMember.metadataBytes
        }
        guard isBounded else { throw .malformed("a member's name or metadata is too long") }
        state = ProgramState(answer, isDskit: transport == .dskit)
        // memberlist keeps a member that Serf has pruned.
        let isSerf: Bool = state.parts.map(\.key) == ["serf"]
        let former = Set<MemberName>(state.failed + state.left)
        members = answer.nodes.compactMap(ListedMember.init)
            .filter { !isSerf || $0.isLiving || former.contains($0.name) }
    }

    /// The program, as far as the transport, the state and the tags show it.
    package var program: GossipProgram {
        if transport == .dskit { return .dskit }
        if transport == .alertmanagerTLS || state.format == .alertmanager { return .alertmanager }
        guard state.format == .serf else { return .memberlist }
        // A few members are enough: every member of these programs has the tags.
        for member in members.prefix(8) {
            guard let tags = member.tags, tags["dc"] != nil, tags["vsn"] != nil else { continue }
            if tags["role"] == "nomad" { return .nomad }
            if tags["role"] == "consul" || tags["role"] == "node" { return .consul }
        }
        return .serf
    }
}

/// The programs that an answer tells apart.
package enum GossipProgram: String, CaseIterable, Sendable {
    case consul, nomad, serf, alertmanager, dskit
    /// Any other program, pingd without `--serf` included.
    case memberlist

    /// The name for people.
    package var title: String {
        switch self {
        case .consul: "Consul"
        case .nomad: "Nomad"
        case .serf: "Serf"
        case .alertmanager: "Alertmanager"
        case .dskit: "dskit (Loki, Mimir, Tempo, Pyroscope or Cortex)"
        case .memberlist: "memberlist"
        }
    }
}

/// One entry of a member's table.
package struct ListedMember: Equatable, Sendable {
    /// Most bytes of metadata: eight times what memberlist lets a program announce.
    static let metadataBytes: Int = 8 * WireLimits.metadataBytes

    package var name: MemberName
    /// The advertised address; `nil` if the entry has no usable one.
    package var address: SocketAddress?
    package var state: MemberState
    package var incarnation: Incarnation = 0
    package var metadata: [UInt8] = []
    package var versions: VersionVector = .none

    /// Whether the member is alive or suspect.
    package var isLiving: Bool { state == .alive || state == .suspect }

    /// Serf's tags, or the role and zone of dskit's zone-aware routing; `nil` for other metadata.
    package var tags: [String: String]? {
        if let tags = Tags.exact(metadata) { return tags }
        guard metadata.count >= 3, metadata[0] == 1, metadata[1] == 1 || metadata[1] == 2,
            metadata.count == 3 + Int(metadata[2])
        else { return nil }
        let zone = String(decoding: metadata[3...], as: UTF8.self)
        return ["role": metadata[1] == 1 ? "member" : "bridge", "zone": zone]
    }
}

extension ListedMember {
    var program: MemberProgram {
        let tags: [String: String]? = Tags.exact(metadata)
        let isPingd: Bool = tags.map { $0["pingd"] != nil } ?? metadata.contains(#""pingd":{"#.utf8)
        return MemberProgram(tags: tags, isPingd: isPingd)
    }

    /// `nil` if the entry has a state that memberlist does not define.
    package init?(_ entry: PushNodeState) {
        guard let state = UInt8(exactly: entry.state).flatMap(MemberState.init) else { return nil }
        self.init(
            name: entry.name,
            address: entry.endpoint.socketAddress,
            state: state,
            incarnation: entry.incarnation,
            metadata: entry.metadata,
            versions: entry.versions
        )
    }
}
