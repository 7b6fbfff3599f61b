// SPDX-License-Identifier: Apache-2.0

/// A member's IP address exactly as it was advertised: 4 bytes, 16 bytes, or none (protocol §4).
///
/// The protocol compares addresses byte by byte. An IPv4-mapped address (`::ffff:a.b.c.d`, the
/// usual form of automatically detected addresses) is therefore not equal to its 4-byte form.
package struct AddressBytes: Hashable, Sendable {
    private let high: UInt64
    private let low: UInt64
    /// 0, 4 or 16.
    package let count: Int8

    /// No address; on the wire nil or an empty byte string.
    package static let none = AddressBytes(high: 0, low: 0, count: 0)

    private init(high: UInt64, low: UInt64, count: Int8) {
        self.high = high
        self.low = low
        self.count = count
    }

    /// Returns `nil` unless there are 0, 4 or 16 bytes.
    package init?(_ bytes: some Collection<UInt8>) {
        guard bytes.isEmpty || bytes.count == 4 || bytes.count == 16 else { return nil }
        var high: UInt64 = 0
        var low: UInt64 = 0
        for (index, byte) in bytes.enumerated() {
            if index < 8 {
                high |= UInt64(byte) << UInt64(56 - 8 * index)
            } else {
                low |= UInt64(byte) << UInt64(56 - 8 * (index - 8))
            }
        }
        self.init(high: high, low: low, count: Int8(bytes.count))
    }

    /// IPv4, as four bytes.
    package init(_ a: UInt8, _ b: UInt8, _ c: UInt8, _ d: UInt8) {
        let word = UInt64(a) << 56 | UInt64(b) << 48 | UInt64(c) << 40 | UInt64(d) << 32
        self.init(high: word, low: 0, count: 4)
    }

    /// IPv6, as the two halves of its sixteen bytes.
    package init(ipv6High high: UInt64, low: UInt64) {
        self.init(high: high, low: low, count: 16)
    }

    /// The sixteen bytes of an IPv6 address as two halves; `nil` for anything else.
    package var ipv6Halves: (high: UInt64, low: UInt64)? {
        count == 16 ? (high, low) : nil
    }

    /// The four bytes of an IPv4 address as a number; `nil` for anything else.
    package var ipv4: UInt32? { count == 4 ? UInt32(high >> 32) : nil }

    package var isEmpty: Bool { count == 0 }

    /// The bytes, in network order.
    package var bytes: [UInt8] { (0..<Int(count)).map { self[$0] } }

    package subscript(index: Int) -> UInt8 {
        precondition(index >= 0 && index < Int(count), "no byte \(index) in \(count)")
        let word = index < 8 ? high : low
        return UInt8(truncatingIfNeeded: word >> UInt64(56 - 8 * (index & 7)))
    }

    /// The address to connect to: the mapped form is IPv4 (protocol §4).
    package var unmapped: AddressBytes {
        guard count == 16, high == 0, low >> 32 == 0xFFFF else { return self }
        return AddressBytes(high: low << 32, low: 0, count: 4)
    }
}

/// The address and port of a member, for packets and streams.
package struct Endpoint: Hashable, Sendable {
    package var address: AddressBytes
    package var port: UInt16

    package init(address: AddressBytes, port: UInt16) {
        self.address = address
        self.port = port
    }

    /// Whether address and port are known.
    package var isUsable: Bool { !address.isEmpty && port != 0 }

    /// The endpoint to connect to: an IPv4-mapped address is IPv4 (protocol §4).
    package var unmapped: Endpoint { Endpoint(address: address.unmapped, port: port) }
}

/// A network in CIDR notation: all addresses that start with the same bits (protocol §15.4).
package struct NetworkPrefix: Hashable, Sendable {
    package let address: AddressBytes
    /// The number of leading bits: at most 32 for IPv4, at most 128 for IPv6.
    package let bits: Int

    /// `nil` if the address is empty or has fewer bits.
    package init?(address: AddressBytes, bits: Int) {
        guard !address.isEmpty, bits >= 0, bits <= Int(address.count) * 8 else { return nil }
        self.address = address
        self.bits = bits
    }

    /// Whether the network contains `candidate`; an IPv4-mapped address counts as IPv4.
    package func contains(_ candidate: AddressBytes) -> Bool {
        let candidate = candidate.unmapped
        guard candidate.count == address.count else { return false }
        return (0..<Int(address.count)).allSatisfy { index in
            let counting = min(8, max(0, bits - 8 * index))
            let mask = UInt8(truncatingIfNeeded: 0xFF00 >> counting)
            return (candidate[index] ^ address[index]) & mask == 0
        }
    }
}

/// The version of a member's announcement; only the member itself may raise it (SWIM §4.2).
package struct Incarnation: RawRepresentable, Hashable, Comparable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    /// The highest incarnation, which cannot be refuted; no honest node uses it (protocol §8.5).
    package static let unbeatable = Incarnation(rawValue: .max)

    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}

extension Incarnation: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: UInt32) { self.init(rawValue: value) }
}

/// The state of a member; the raw value is sent in push/pulls (protocol §4).
package enum MemberState: UInt8, Hashable, Sendable, CaseIterable {
    case alive = 0
    case suspect = 1
    case dead = 2
    /// The member has left on purpose; sent since memberlist 0.1.6.
    case left = 3
}

/// Matches an ack or nack to its ping; each node counts from 1 and wraps (protocol §5.8).
package struct SequenceNumber: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package var next: SequenceNumber { SequenceNumber(rawValue: rawValue &+ 1) }
}

extension SequenceNumber: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: UInt32) { self.init(rawValue: value) }
}

/// Up to six version bytes as received: pmin, pmax, pcur, dmin, dmax, dcur (protocol §4, §7).
///
/// Peers may send fewer; further bytes have no meaning and are dropped.
package struct VersionVector: Hashable, Sendable {
    private let packed: UInt64
    /// The number of received bytes, 0 to 6.
    package let count: Int8

    package init(_ bytes: some Collection<UInt8>) {
        var packed: UInt64 = 0
        for (index, byte) in bytes.prefix(6).enumerated() {
            packed |= UInt64(byte) << UInt64(8 * index)
        }
        self.packed = packed
        count = Int8(min(6, bytes.count))
    }

    /// The versions of this implementation: it understands protocol 1 to 5, and speaks
    /// `protocolVersion` (protocol §7).
    package init(protocolVersion: UInt8 = 2, delegate: (min: UInt8, max: UInt8, current: UInt8)) {
        self.init([1, 5, protocolVersion, delegate.min, delegate.max, delegate.current])
    }

    /// The versions of a stock node.
    package static let standard = VersionVector([1, 5, 2, 0, 0, 0])
    package static let none = VersionVector([])

    package var bytes: [UInt8] { (0..<Int(count)).map { byte(at: $0) } }
    package var isComplete: Bool { count == 6 }

    package var protocolMin: UInt8 { byte(at: 0) }
    package var protocolMax: UInt8 { byte(at: 1) }
    package var protocolCurrent: UInt8 { byte(at: 2) }
    package var delegateMin: UInt8 { byte(at: 3) }
    package var delegateMax: UInt8 { byte(at: 4) }
    package var delegateCurrent: UInt8 { byte(at: 5) }

    /// Whether the owner understands the protocol and application versions that `other` speaks.
    package func understands(_ other: VersionVector) -> Bool {
        protocolMin <= other.protocolCurrent && other.protocolCurrent <= protocolMax
            && delegateMin <= other.delegateCurrent && other.delegateCurrent <= delegateMax
    }

    /// One of the bytes; zero if it was not received.
    private func byte(at index: Int) -> UInt8 {
        UInt8(truncatingIfNeeded: packed >> UInt64(8 * index))
    }
}
