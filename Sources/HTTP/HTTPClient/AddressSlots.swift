// SPDX-License-Identifier: Apache-2.0

package import Reactor

/// Divides the addresses of a host name among the servers that they stand for.
///
/// Each server has a slot, which it keeps for as long as the name has its address. A new address
/// takes a slot that the same answer has freed, or else the lowest free one. So a server that has
/// moved stays in its slot, and no slot is free in between.
///
/// DNS does not tell which IPv6 address belongs to which IPv4 address. So IPv4 counts the servers,
/// and each gets a part of the IPv6 addresses to fall back on.
package struct AddressSlots: Equatable, Sendable {
    /// The most servers of one name.
    package static let limit: Int = 64

    /// The address that stands for each server, by slot.
    package private(set) var servers: [Int: SocketAddress] = [:]
    /// Whether the name has more servers than `limit`.
    package private(set) var hasExcess: Bool = false
    private var groups: [Int: Set<SocketAddress>] = [:]
    /// In the resolver's order of preference (RFC 6724).
    private var order: [SocketAddress] = []

    /// Takes the present addresses; with `isOneHost`, they all lead to one server.
    mutating func assign(_ found: [SocketAddress], isOneHost: Bool = false) {
        let sorted: [SocketAddress] = found.sorted { $0.host < $1.host }
        let four: [SocketAddress] = sorted.filter { if case .ipv4 = $0 { true } else { false } }
        let counted = Array((four.isEmpty ? sorted : four).prefix(isOneHost ? 1 : .max))
        let named = Set<SocketAddress>(counted)
        let used: [Int] = servers.keys.sorted()
        servers = servers.filter { named.contains($0.value) }
        let kept = Set<SocketAddress>(servers.values)
        let unused: [Int] = (0..<Self.limit).filter { !used.contains($0) }
        let free: [Int] = used.filter { servers[$0] == nil } + unused
        for (slot, address) in zip(free, counted.filter { !kept.contains($0) }) {
            servers[slot] = address
        }
        hasExcess = counted.count > Self.limit
        order = found
        groups = servers.mapValues { [$0] }
        let slots: [Int] = servers.keys.sorted()
        let others = sorted.filter { !named.contains($0) }.prefix(Self.limit)
        for (index, address) in others.enumerated() {
            groups[slots[index % slots.count]]?.insert(address)
        }
    }

    /// The addresses of one server, or without a slot those of all.
    func addresses(in slot: Int?) -> [SocketAddress] {
        let wanted: Set<SocketAddress> =
            slot.map { groups[$0] ?? [] } ?? Set(groups.values.joined())
        return order.filter(wanted.contains)
    }
}
