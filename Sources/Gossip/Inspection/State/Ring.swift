// SPDX-License-Identifier: Apache-2.0

/// One entry of a ring of Grafana's dskit (docs/internals/other-transports.md §2.3).
package struct RingInstance: Equatable, Sendable {
    /// The names of the states, by their numbers; the last is Cortex's.
    private static let states: [String] = [
        "ACTIVE", "LEAVING", "PENDING", "JOINING", "LEFT", "READONLY",
    ]

    /// The key of the ring.
    package var ring: String
    package var id: String
    /// `host:port` of the instance's own service, which is not its gossip port.
    package var address: String = ""
    /// In milliseconds since 1970, by the instance's clock.
    package var heartbeat: Int64 = 0
    /// `ACTIVE`, `LEFT` and so on; the number for a state that is not known here.
    package var state: String = "ACTIVE"
    package var zone: String = ""
    package var tokens: [UInt32] = []
    /// dskit's mark beside the state, or Cortex's state.
    package var isReadOnly: Bool = false

    package var hasLeft: Bool { state == "LEFT" }

    /// Decodes an entry of the ring's map.
    fileprivate init(
        _ entry: UnsafeRawBufferPointer,
        of ring: String,
        _ limits: inout StateLimits
    ) throws(StateError) {
        self.ring = ring
        id = try entry.bytes(ofField: 1).identifier()
        var reader = ProtobufReader(try entry.bytes(ofField: 2))
        while let field = try reader.field() {
            switch field {
            case (1, .bytes(let text)): address = try text.identifier()
            case (2, .number(let seconds)):
                heartbeat = boundedMilliseconds(seconds: Int64(truncatingIfNeeded: seconds))
            case (3, .number(let number)):
                state = number < Self.states.count ? Self.states[Int(number)] : "\(number)"
            case (6, .number(let token)):
                try limits.countTokens(1)
                tokens.append(UInt32(truncatingIfNeeded: token))
            case (6, .bytes(let packed)): try readTokens(packed, &limits)
            case (7, .bytes(let text)): zone = try text.identifier()
            case (11, .number(let mark)): isReadOnly = mark != 0
            default: break
            }
        }
        if state == "READONLY" { isReadOnly = true }
    }

    private mutating func readTokens(
        _ packed: UnsafeRawBufferPointer,
        _ limits: inout StateLimits
    ) throws(StateError) {
        let count = packed.count { $0 < 0x80 }
        try limits.countTokens(count)
        // Reserving for each of many small fields would copy the array each time.
        if tokens.isEmpty { tokens.reserveCapacity(count) }
        var reader = ProtobufReader(packed)
        while !reader.isAtEnd { tokens.append(UInt32(truncatingIfNeeded: try reader.varint())) }
    }
}

extension [RingInstance] {
    /// The part of all hashes, 0 to 1, that each instance of one ring owns, regardless of zones.
    ///
    /// A token owns the hashes between the token before it and itself.
    package var shares: [Double] {
        var tokens: [UInt64] = []
        tokens.reserveCapacity(reduce(0) { $0 + $1.tokens.count })
        for (index, instance) in enumerated() {
            for token in instance.tokens { tokens.append(UInt64(token) << 32 | UInt64(index)) }
        }
        tokens.sort()
        let all: Int64 = 1 << 32
        var owned = [Int64](repeating: 0, count: count)
        var previous = Int64((tokens.last ?? 0) >> 32) - all
        for token in tokens {
            owned[Int(token & 0xFFFF_FFFF)] += Int64(token >> 32) - previous
            previous = Int64(token >> 32)
        }
        return owned.map { Double($0) / Double(all) }
    }
}

/// dskit's state: pairs of a key and a value (docs/internals/other-transports.md §2.2).
extension ProgramState {
    mutating func readPairs(_ state: UnsafeRawBufferPointer) throws(StateError) {
        var reader = ProtobufReader(state)
        var limits = StateLimits()
        var pairs = 0
        while !reader.isAtEnd {
            pairs += 1
            guard pairs <= StateLimits.parts else { throw .tooMany("keys") }
            let pair = try reader.take(try reader.take(4).reduce(0) { $0 << 8 | UInt64($1) })
            let isDeleted = try pair.number(ofField: 4) != 0
            guard !isDeleted else { continue }
            let value = try pair.bytes(ofField: 2)
            var part = StatePart(
                key: try pair.bytes(ofField: 1).identifier(),
                codec: try pair.bytes(ofField: 3).identifier(),
                bytes: value.count
            )
            do throws(StateError) {
                part.counts = try read(value, of: part, &limits)
            } catch {
                part.problem = error
            }
            parts.append(part)
        }
    }

    /// Decodes a value by its codec, and returns its counts.
    private mutating func read(
        _ value: UnsafeRawBufferPointer,
        of part: StatePart,
        _ limits: inout StateLimits
    ) throws(StateError) -> [String: Int] {
        guard part.codec == "ringDesc" || part.codec == "partitionRingDesc" else { return [:] }
        let unfolded = try limits.unfold(value)
        return try unfolded.span.bytes.withUnsafeBytes { (bytes) throws(StateError) in
            guard part.codec == "ringDesc" else {
                let entries: [PartitionEntry] = try PartitionEntry.all(
                    in: bytes,
                    of: part.key,
                    &limits
                )
                partitions += entries
                return PartitionEntry.counts(of: entries)
            }
            var reader = ProtobufReader(bytes)
            var ring = [RingInstance]()
            while let field = try reader.field() {
                guard case (1, .bytes(let entry)) = field else { continue }
                try limits.countRecord()
                ring.append(try RingInstance(entry, of: part.key, &limits))
            }
            instances += ring
            return ["instances": ring.count { !$0.hasLeft }]
        }
    }
}
