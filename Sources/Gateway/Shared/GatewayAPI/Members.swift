// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// The answer to `GET /members`: the cluster as one node sees it.
///
/// The API server writes members straight from the member table (`MemberWriter`): the list is its
/// hottest answer, and a copy of each member as a `MemberBody` would cost more than its JSON.
package struct MembersBody: Decodable, Equatable, Sendable {
    /// How many members are in each state, whatever the filter.
    package struct Counts: APIBody {
        package var alive: Int
        package var suspect: Int
        package var dead: Int
        package var left: Int

        package init(alive: Int = 0, suspect: Int = 0, dead: Int = 0, left: Int = 0) {
            self.alive = alive
            self.suspect = suspect
            self.dead = dead
            self.left = left
        }

        /// Written by hand for speed, like the rest of `GET /members`.
        package func write(to json: inout JSONWriter) {
            json.openObject()
            json.member("alive", alive)
            json.member("suspect", suspect)
            json.member("dead", dead)
            json.member("left", left)
            json.closeObject()
        }
    }

    private enum CodingKeys: String, CodingKey {
        case localName = "self"
        case version, complete, counts, members
    }

    /// The name of the node that answers (`self`).
    package var localName: String
    /// Grows with every visible change; also the strong `ETag`.
    package var version: UInt64
    /// False while the node has not found its cluster.
    package var complete: Bool
    package var counts: Counts
    /// Sorted by name, bytewise.
    package var members: [MemberBody]
}

/// One member, in `GET /members` and `GET /members/{name}`.
package struct MemberBody: Decodable, Equatable, Sendable {
    private enum CodingKeys: String, CodingKey {
        case name, address, state
        case isSelf = "self"
        case incarnation, meta, metaBase64, http, tls
        case protocolVersions = "protocol"
        case delegateVersions = "delegate"
        case since, cause, unreplaced, history, instances
    }

    package var name: String
    /// The gossip address: `ip:port`, IPv6 in brackets.
    package var address: String
    /// `alive`, `suspect`, `dead` or `left`; a client must accept others.
    package var state: String
    /// Whether this is the node that answers (`self`).
    package var isSelf: Bool
    package var incarnation: UInt32
    /// The metadata, when it is a JSON object.
    package var meta: JSONTree?
    /// The metadata, at most 512 bytes, in base64.
    package var metaBase64: String
    /// The address of the member's own HTTP API, when the member announces it.
    package var http: String?
    /// Whether that API speaks TLS; `nil` if it does not, or if the member does not say so.
    package var tls: Bool?
    /// Versions of the gossip protocol (`protocol`).
    package var protocolVersions: VersionsBody
    /// Versions of the application's protocol (`delegate`).
    package var delegateVersions: VersionsBody
    /// When `state` last changed, RFC 3339 with milliseconds, UTC.
    package var since: String
    /// Why a dead member died, as a code that `GET /status` uses too, if that is known.
    package var cause: String?
    /// True for a retired member whose sites, services or group no other member is known to serve.
    package var unreplaced: Bool?
    /// The newest entries of the history about the member, the newest first; `nil` in lists.
    package var history: [HistoryEntryBody]?
    /// The healthy instances of the service that the list was asked for, if it was.
    package var instances: [InstanceBody]?
}

/// The data of an event about a member.
package struct MemberEventBody: Decodable, Equatable, Sendable {
    /// When the node saw the change, RFC 3339 with milliseconds, UTC.
    package var at: String
    /// The member after the change.
    package var member: MemberBody
}

/// A range of protocol versions and the one spoken.
package struct VersionsBody: APIBody {
    package var min: UInt8
    package var max: UInt8
    package var current: UInt8

    package init(min: UInt8, max: UInt8, current: UInt8) {
        self.min = min
        self.max = max
        self.current = current
    }

    /// Written by hand for speed: each member of a list has two.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("min", Int(min))
        json.member("max", Int(max))
        json.member("current", Int(current))
        json.closeObject()
    }
}

/// The answer to `GET /owner`: the live member that owns a key.
package struct OwnerBody: Decodable, Equatable, Sendable {
    private enum CodingKeys: String, CodingKey {
        case key, owner
        case isSelf = "self"
        case candidates, version, member, owners
    }

    package var key: String
    /// The member's name.
    package var owner: String
    /// Whether the owner is the node that answers (`self`).
    package var isSelf: Bool
    /// How many members could own the key: the live ones with the service and the tags.
    package var candidates: Int
    /// The version of the member list that decided.
    package var version: UInt64
    package var member: MemberBody
    /// With `count`: the owner, and those that would follow it, in their order.
    package var owners: [MemberBody]?
}

/// The answer to `GET /probes`: the latest probe of each member.
package struct ProbesBody: APIBody {
    /// In the order in which they ended.
    package var probes: [ProbeBody]
    /// The number of the last probe that has ended; ask for later ones with `after`.
    package var last: UInt64

    package init(probes: [ProbeBody], last: UInt64) {
        self.probes = probes
        self.last = last
    }
}

/// The latest probe of one member by the node that answers, in `GET /probes`.
package struct ProbeBody: APIBody {
    /// Counts the probes of this node.
    package var number: UInt64
    package var name: String
    /// When the probe ended, RFC 3339 with milliseconds, UTC.
    package var at: String
    /// Milliseconds from the ping to its ack; `nil` when no direct ack came in time.
    package var rttMs: Double?

    package init(number: UInt64, name: String, at: String, rttMs: Double? = nil) {
        self.number = number
        self.name = name
        self.at = at
        self.rttMs = rttMs
    }
}
