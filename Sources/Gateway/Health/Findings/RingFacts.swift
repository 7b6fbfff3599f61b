// SPDX-License-Identifier: Apache-2.0

/// The rings of Grafana's dskit, with the newest version of each entry that is not deleted.
package struct RingFacts: Sendable {
    /// The member to which an instance belongs, guessed by name and address.
    package enum Membership: Equatable, Sendable {
        case living(String)
        /// The member is dead, or has left.
        case ended(String)
        /// No member fits in the latest look.
        case missing
        /// No member fits in two looks; `hasAdvanced` says whether a heartbeat came between them.
        case missingTwice(hasAdvanced: Bool)
        /// No instance fits any member, so the guess does not work in this cluster.
        case unknown
    }

    package struct Instance: Sendable {
        let ring: String
        let id: String
        let address: String
        /// dskit's name of the state, such as `ACTIVE`.
        let state: String
        let tokens: Int
        /// The age in seconds, and whether that is above the timeout.
        let heartbeat: (age: Int64, isStale: Bool)
        let member: Membership

        package init(
            _ id: String,
            in ring: String,
            at address: String,
            state: String,
            tokens: Int,
            heartbeat: (age: Int64, isStale: Bool),
            member: Membership
        ) {
            self.id = id
            self.ring = ring
            self.address = address
            self.state = state
            self.tokens = tokens
            self.heartbeat = heartbeat
            self.member = member
        }

        /// Whether the instance is healthy for dskit's operation `Write`.
        var takesWrites: Bool { !heartbeat.isStale && state == "ACTIVE" }
        /// Whether the instance is healthy for dskit's operation `Read`.
        var takesReads: Bool {
            !heartbeat.isStale && ["ACTIVE", "PENDING", "LEAVING"].contains(state)
        }
    }

    package struct Partition: Sendable {
        let ring: String
        let id: Int64
        let isActive: Bool
        /// The IDs of instances.
        let owners: [String]

        package init(_ id: Int64, in ring: String, isActive: Bool, owners: [String]) {
            self.id = id
            self.ring = ring
            self.isActive = isActive
            self.owners = owners
        }
    }

    let instances: [Instance]
    let partitions: [Partition]

    package init(instances: [Instance], partitions: [Partition]) {
        self.instances = instances
        self.partitions = partitions
    }
}
