// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor

/// Steadies a host name that gives another sample of its servers in each answer.
///
/// Following each answer would close all connections, and tell the cluster, once a second. Any
/// other name is followed at once, because an address that it has lost may have a new owner.
struct AnswerRotation: Sendable {
    /// Answers in a row that must each replace an address; a deploy has pauses between its steps.
    private static let proof: Int = 6
    /// How long an address stays in use after the last answer that had it.
    private static let keepTime: Duration = .seconds(30)

    private var last: Set<SocketAddress> = []
    private var streak: Int = 0
    /// The addresses in use, each with the time of the last answer that had it.
    private var used: [SocketAddress: Instant] = [:]

    /// Takes an answer, and returns as many addresses to use.
    mutating func steady(_ found: [SocketAddress], at now: Instant) -> [SocketAddress] {
        let named = Set<SocketAddress>(found)
        streak = named.isSubset(of: last) || last.isSubset(of: named) ? 0 : streak + 1
        last = named
        used = used.filter { streak >= Self.proof && now - $1 < Self.keepTime }
        let kept: [SocketAddress] = used.keys.sorted { $0.host < $1.host }
        let chosen = Array((kept + found.filter { used[$0] == nil }).prefix(found.count))
        used = chosen.reduce(into: [:]) { $0[$1] = named.contains($1) ? now : used[$1] }
        return chosen
    }

    /// Keeps these addresses only if the next answer has them, because they refuse connections.
    mutating func distrust(_ addresses: [SocketAddress]) {
        for address in addresses { used[address] = nil }
    }
}
