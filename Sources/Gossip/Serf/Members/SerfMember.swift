// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// A member as Serf knows it (docs/internals/serf-protocol.md §7).
package struct SerfMember: Equatable, Sendable {
    /// What the member last said of itself.
    package internal(set) var announcement: Alive
    package internal(set) var status: SerfStatus
    /// The Lamport time of the last intent that was believed.
    package internal(set) var statusTime: UInt64
    /// When memberlist reported the member as dead or left; `nil` while it is alive or leaving.
    package internal(set) var endedAt: Instant?
    /// Whether to forget the member as soon as it is gone.
    package internal(set) var isPruned = false

    package var name: MemberName { announcement.node }
    package var endpoint: Endpoint { announcement.endpoint }
    package var tags: [String: String] { Tags.decoded(announcement.metadata) }
}

/// Distinguishes leaving from failing; memberlist does not tell Serf which it was.
///
/// ```
/// alive ──leave intent──▶ leaving ──gone──▶ left
///   │  ◀──join intent───────┘                ▲
///   └──────gone──────▶ failed ──leave intent─┘
/// ```
///
/// A member that is back is `alive`, whatever it was.
package enum SerfStatus: UInt8, Sendable {
    case none = 0
    case alive = 1
    case leaving = 2
    case left = 3
    case failed = 4
}

/// A change that Serf's tools show as an event of members.
package enum SerfChange: Equatable, Sendable {
    case joined(SerfMember)
    case updated(SerfMember)
    case left(SerfMember)
    case failed(SerfMember)
    /// The member is forgotten.
    case reaped(SerfMember)
}

/// A member in the answer to `_serf_conflict` (docs/internals/serf-protocol.md §4, type 6).
package struct MemberRecord: Equatable, Structure {
    package var name: MemberName = ""
    package var endpoint = Endpoint(address: .none, port: 0)
    package var tags: [String: String] = [:]
    package var status: Int = 0
    /// pmin, pmax, pcur, dmin, dmax, dcur.
    package var versions: [UInt8] = [0, 0, 0, 0, 0, 0]

    private static let versionFields = [
        "ProtocolMin", "ProtocolMax", "ProtocolCur", "DelegateMin", "DelegateMax", "DelegateCur",
    ]

    package init() {}

    /// Reads an answer, in which an unknown member has no name; `nil` if it is no answer.
    package init?(answer payload: [UInt8]) {
        guard payload.first == MessageKind.conflictResponse.rawValue,
            let member = try? MemberRecord(payload, at: 1)
        else { return nil }
        self = member
    }

    package init(_ member: SerfMember) {
        name = member.name
        endpoint = member.endpoint
        tags = member.tags
        status = Int(member.status.rawValue)
        let known = member.announcement.versions.bytes
        versions = known + [UInt8](repeating: 0, count: 6 - known.count)
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Addr": endpoint.address = try reader.address()
        case "Name": name = try reader.name()
        case "Port": endpoint.port = try reader.unsigned()
        case "Status": status = try reader.signed()
        case "Tags":
            tags = try reader.table(
                { (reader) throws(DecodeError) in try reader.prose() },
                { (reader) throws(DecodeError) in try reader.prose() }
            )
        default:
            if let index = Self.versionFields.firstIndex(of: field) {
                versions[index] = try reader.unsigned()
            } else {
                try reader.skip()
            }
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 11)
        writer.field("Addr", bytes: endpoint.address.bytes)
        writer.field("DelegateCur", UInt64(versions[5]))
        writer.field("DelegateMax", UInt64(versions[4]))
        writer.field("DelegateMin", UInt64(versions[3]))
        writer.field("Name", name)
        writer.field("Port", UInt64(endpoint.port))
        writer.field("ProtocolCur", UInt64(versions[2]))
        writer.field("ProtocolMax", UInt64(versions[1]))
        writer.field("ProtocolMin", UInt64(versions[0]))
        writer.field("Status", signed: Int64(status))
        writer.string("Tags")
        writer.map(pairs: tags.count)
        for (name, value) in tags.sorted(by: { $0.key < $1.key }) { writer.field(name, value) }
    }
}

/// The vote about a name that two nodes have (docs/internals/serf-protocol.md §16).
package struct ConflictVote: Equatable, Sendable {
    /// Answers that could be read.
    package private(set) var votes = 0
    /// Members that know this node's address under the name.
    package private(set) var forUs = 0
    private let own: Endpoint

    /// Counts for the node that has this address.
    package init(for own: Endpoint) { self.own = own.unmapped }

    /// Counts the payload of an answer to `_serf_conflict`.
    package mutating func count(_ payload: [UInt8]) {
        guard let member = MemberRecord(answer: payload) else { return }
        votes += 1
        if member.endpoint.unmapped == own { forUs += 1 }
    }

    /// Whether the majority knows this node by the name; without votes it does not.
    package var isOurs: Bool { forUs >= votes / 2 + 1 }
}
