// SPDX-License-Identifier: Apache-2.0

/// A partition or an owner in one of dskit's partition rings
/// (docs/internals/other-transports.md §2.3).
///
/// dskit merges the two kinds one by one, so they are compared one by one too.
package struct PartitionEntry: Equatable, Sendable {
    enum Subject: Hashable, Sendable {
        case partition(Int64)
        case owner(String)
    }

    struct Key: Hashable, Sendable {
        let ring: String
        let subject: Subject
    }

    private static let partitionStates: [Int64: String] = [
        1: "pending", 2: "active", 3: "inactive",
    ]

    let key: Key
    /// The partition itself, or the one that is owned.
    let partition: Int64
    /// The number of the state; partitions and owners have different ones.
    let state: Int64
    /// The last change, in seconds since 1970.
    let changed: Int64

    /// The ID of the owning instance; `nil` for a partition.
    var owner: String? {
        guard case .owner(let id) = key.subject else { return nil }
        // An instance that owns several partitions has an entry `ID/PARTITION` for each.
        let suffix: String = "/\(partition)"
        return id.hasSuffix(suffix) ? String(id.dropLast(suffix.count)) : id
    }

    var isPartition: Bool { key.subject == .partition(partition) }
    var isActive: Bool { state == (isPartition ? 2 : 1) }
    var isDeleted: Bool { state == (isPartition ? 4 : 2) }

    /// Decodes the entries of one ring.
    static func all(
        in bytes: UnsafeRawBufferPointer,
        of ring: String,
        _ limits: inout StateLimits
    ) throws(StateError) -> [PartitionEntry] {
        var reader = ProtobufReader(bytes)
        var entries: [PartitionEntry] = []
        while let field = try reader.field() {
            guard case (let number, .bytes(let entry)) = field, number == 1 || number == 2
            else { continue }
            try limits.countRecord()
            let value: UnsafeRawBufferPointer = try entry.bytes(ofField: 2)
            let partition: Int64 = try (number == 1 ? entry : value).number(ofField: 1)
            let subject: Subject =
                number == 1
                ? .partition(partition) : .owner(try entry.bytes(ofField: 1).identifier())
            entries.append(
                PartitionEntry(
                    key: Key(ring: ring, subject: subject),
                    partition: partition,
                    state: try value.number(ofField: 2),
                    changed: try value.number(ofField: 3)
                )
            )
        }
        return entries
    }

    /// Counts the partitions by their states, and the owners.
    static func counts(of entries: [PartitionEntry]) -> [String: Int] {
        let owners: Int = entries.count { !$0.isPartition && $0.isActive }
        var counts: [String: Int] = ["partitions": 0, "owners": owners]
        for entry in entries where entry.isPartition {
            guard let name = partitionStates[entry.state] else { continue }
            counts["partitions", default: 0] += 1
            counts[name, default: 0] += 1
        }
        return counts
    }
}
