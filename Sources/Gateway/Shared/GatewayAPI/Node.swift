// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// The answer to `GET /self`: this node, its counters and its queues.
package struct SelfBody: APIBody {
    private enum CodingKeys: String, CodingKey {
        case name, version, address, bind, http, tls, uptimeSeconds, incarnation, healthScore
        case protocolVersions = "protocol"
        case delegateVersions = "delegate"
        case ready, joined, leaving, permissions, counters, queues, observes
    }

    package var name: String
    /// The version of the program.
    package var version: String
    /// The advertised gossip address: `ip:port`.
    package var address: String
    /// The address that accepts packets and streams: `ip:port`.
    package var bind: String
    /// The address of this API: `ip:port` or `unix:/path`.
    package var http: String
    /// Whether this API speaks TLS; `nil` if it does not.
    package var tls: Bool?
    package var uptimeSeconds: Double
    package var incarnation: UInt32
    /// Lifeguard's local health: 0 is healthy.
    package var healthScore: Int
    /// Versions of the gossip protocol (`protocol`).
    package var protocolVersions: VersionsBody
    /// Versions of the application's protocol (`delegate`).
    package var delegateVersions: VersionsBody
    package var ready: Bool
    /// Whether another member has been reached since the start.
    package var joined: Bool
    package var leaving: Bool
    /// What the client may do: `read`, `send`, `operate`; `nil` in the answer to another member.
    package var permissions: [String]?
    /// Ever-growing counts since the start, by kebab-case name; those of HTTP begin with `http-`.
    package var counters: [String: UInt64]
    /// Present depths, by kebab-case name.
    package var queues: [String: UInt64]
    /// The addresses of `--observe`; `nil` for a member.
    package var observes: [String]?

    package init(
        name: String,
        version: String,
        address: String,
        bind: String,
        http: String,
        tls: Bool? = nil,
        uptimeSeconds: Double,
        incarnation: UInt32,
        healthScore: Int,
        protocolVersions: VersionsBody,
        delegateVersions: VersionsBody,
        ready: Bool,
        joined: Bool,
        leaving: Bool,
        permissions: [String]?,
        counters: [String: UInt64],
        queues: [String: UInt64]
    ) {
        self.name = name
        self.version = version
        self.address = address
        self.bind = bind
        self.http = http
        self.tls = tls
        self.uptimeSeconds = uptimeSeconds
        self.incarnation = incarnation
        self.healthScore = healthScore
        self.protocolVersions = protocolVersions
        self.delegateVersions = delegateVersions
        self.ready = ready
        self.joined = joined
        self.leaving = leaving
        self.permissions = permissions
        self.counters = counters
        self.queues = queues
    }
}

/// The answer to `GET /healthz` and `GET /readyz`, with 200 and with 503.
package struct HealthBody: APIBody {
    /// `ok` with 200, `unavailable` with 503.
    package var status: String
    /// Why the node is unavailable, a sentence; `nil` when the status is `ok`.
    package var reason: String?

    package init(status: String, reason: String? = nil) {
        self.status = status
        self.reason = reason
    }

    /// Written by hand for speed: load balancers ask for it all the time.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("status", status)
        json.member("reason", reason)
        json.closeObject()
    }
}

/// The answer to `POST /join`: the result of every address.
package struct JoinBody: APIBody {
    package var joined: Int
    package var failed: Int
    /// In the order of the request.
    package var results: [JoinResultBody]

    package init(joined: Int, failed: Int, results: [JoinResultBody]) {
        self.joined = joined
        self.failed = failed
        self.results = results
    }
}

/// The result of one address of `POST /join`.
package struct JoinResultBody: APIBody {
    /// As the request spelt it.
    package var address: String
    /// `joined` or `failed`.
    package var status: String
    /// What went wrong, without a full stop; also beside `joined`, when a name has several
    /// addresses.
    package var error: String?

    package init(address: String, status: String, error: String? = nil) {
        self.address = address
        self.status = status
        self.error = error
    }
}

/// The answer to `POST /leave`.
package struct LeaveBody: APIBody {
    /// Always true: a leave cannot be undone.
    package var left = true
    /// Whether the other members were told in time.
    package var told: Bool
    /// What stays on the node's disk; `nil` if the journal has not told.
    package var stranded: StrandedBody?

    package init(told: Bool, stranded: StrandedBody? = nil) {
        self.told = told
        self.stranded = stranded
    }
}

/// The answer of `/keys`: the gossip keyring by the names of its keys.
package struct KeysBody: APIBody {
    package struct Key: APIBody {
        /// The first 16 hexadecimal digits of the key's SHA-256.
        package var id: String
        /// Whether this key encrypts; all keys decrypt.
        package var primary: Bool
        /// 128, 192 or 256.
        package var bits: Int

        package init(id: String, primary: Bool, bits: Int) {
            self.id = id
            self.primary = primary
            self.bits = bits
        }
    }

    /// The primary first.
    package var keys: [Key]
    /// Whether changes outlast the process.
    package var saved: Bool
    /// The file from which the node has its keys; `nil` if a setting has given the key.
    package var file: String?

    package init(keys: [Key], saved: Bool) {
        self.keys = keys
        self.saved = saved
    }
}

/// The answer of `/meta`: this node's tags and the room they take, in bytes.
package struct MetaBody: Decodable, Equatable, Sendable {
    /// The tags, without the reserved one.
    package var meta: JSONTree
    /// Size of the whole metadata.
    package var bytes: Int
    /// Bytes of the reserved tag.
    package var reserved: Int
    /// Bytes that are still free.
    package var left: Int
    package var limit: Int
    /// After a change: whether the cluster was told in time.
    package var told: Bool?
}

/// The version that `pingd` and `pingctl` of one build say of themselves.
package enum ProgramVersion {
    package static let text = "0.10.0"
}
