// SPDX-License-Identifier: Apache-2.0

import HTTPServer
import Reactor
import Synchronization

/// Limits the connections of all public listeners together.
final class VisitorQuota: ConnectionQuota {
    private struct State: Sendable {
        var settings = PublicSettings()
        var open: Int = 0
        var byNetwork: [SocketAddress: Int] = [:]
    }

    private let descriptors: DescriptorBudget
    private let state = Mutex(State())

    init(_ descriptors: DescriptorBudget) { self.descriptors = descriptors }

    func adopt(_ settings: PublicSettings) { state.withLock { $0.settings = settings } }

    func refusal(of peer: SocketAddress) -> ServerProblem? {
        let network: SocketAddress? = Self.network(of: peer)
        return state.withLock { state in
            let each: Int = state.settings.connectionsPerAddress
            if let network, each > 0, state.byNetwork[network, default: 0] >= each,
                !state.settings.proxies.contains(peer), !state.settings.balancers.contains(peer)
            {
                return .tooManyConnections(limit: each)
            }
            guard state.open < min(state.settings.connections, descriptors.forVisitors),
                descriptors.take()
            else { return .overloaded }
            state.open += 1
            if let network { state.byNetwork[network, default: 0] += 1 }
            return nil
        }
    }

    func release(_ peer: SocketAddress) {
        descriptors.release()
        state.withLock { state in
            state.open -= 1
            guard let network = Self.network(of: peer), let count = state.byNetwork[network] else {
                return
            }
            state.byNetwork[network] = count > 1 ? count - 1 : nil
        }
    }

    /// An IPv4 address, or the /64 that one household has in IPv6.
    ///
    /// `nil` for a private address, which may be that of a balancer with all visitors behind it.
    private static func network(of peer: SocketAddress) -> SocketAddress? {
        guard !peer.isPrivate else { return nil }
        return switch peer.unmapped {
        case .ipv4(let address, _): .ipv4(address: address, port: 0)
        case .ipv6(let high, _, _, _): .ipv6(high: high, low: 0, port: 0, scope: 0)
        case .unix: nil
        }
    }
}

/// Counts the descriptors that visitors can have a node open: their own connections, and those to
/// the node's instances.
///
/// An eighth of all is left for the API, the lanes and the journal.
final class DescriptorBudget: Sendable {
    /// Less than the total, so that idle visitors leave room for the requests of others.
    let forVisitors: Int
    private let total: Int
    private let taken = Atomic<Int>(0)

    init(of descriptors: Int) { (forVisitors, total) = (descriptors / 4 * 3, descriptors / 8 * 7) }

    func take() -> Bool {
        if taken.add(1, ordering: .relaxed).newValue <= total { return true }
        release()
        return false
    }

    func release() { taken.subtract(1, ordering: .relaxed) }
}
