// SPDX-License-Identifier: Apache-2.0

import HTTPServer
import Reactor
import Synchronization

/// Limits the connections of all public listeners together, and likewise their streams of HTTP/2.
final class VisitorQuota: ConnectionQuota {
    private struct Counts: Sendable {
        private(set) var all: Int = 0
        private(set) var byNetwork: [SocketAddress: Int] = [:]

        mutating func add(_ count: Int, to network: SocketAddress?) {
            all += count
            guard let network else { return }
            let next: Int = byNetwork[network, default: 0] + count
            byNetwork[network] = next > 0 ? next : nil
        }
    }

    private struct State: Sendable {
        var settings = PublicSettings()
        var connections = Counts()
        var streams = Counts()
        /// The limit of one address; 0 for none.
        var each: Int = 0

        func refusal(of peer: SocketAddress, among counts: Counts) -> ServerProblem? {
            if let network = VisitorQuota.network(of: peer), each > 0,
                counts.byNetwork[network, default: 0] >= each, !settings.proxies.contains(peer),
                !settings.balancers.contains(peer)
            {
                return .tooManyConnections(limit: each)
            }
            return counts.all < settings.connections ? nil : .overloaded
        }
    }

    private let descriptors: DescriptorBudget
    private let state = Mutex(State())

    init(_ descriptors: DescriptorBudget) {
        self.descriptors = descriptors
        adopt(PublicSettings())
    }

    /// One address gets at most half of all, where each connection and each stream opens a file.
    func adopt(_ settings: PublicSettings) {
        let share: Int = max(1, min(settings.connections / 2, descriptors.forVisitors / 6))
        state.withLock { state in
            state.settings = settings
            state.each = min(settings.connectionsPerAddress, share)
        }
    }

    func refusal(of peer: SocketAddress) -> ServerProblem? {
        state.withLock { state in
            if let refusal = state.refusal(of: peer, among: state.connections) { return refusal }
            guard state.connections.all < descriptors.forVisitors, descriptors.take() else {
                return .overloaded
            }
            state.connections.add(1, to: Self.network(of: peer))
            return nil
        }
    }

    func release(_ peer: SocketAddress) {
        descriptors.release()
        state.withLock { $0.connections.add(-1, to: Self.network(of: peer)) }
    }

    func refusal(ofStreamOf peer: SocketAddress) -> ServerProblem? {
        state.withLock { state in
            if let refusal = state.refusal(of: peer, among: state.streams) { return refusal }
            state.streams.add(1, to: Self.network(of: peer))
            return nil
        }
    }

    func release(streamOf peer: SocketAddress) {
        state.withLock { $0.streams.add(-1, to: Self.network(of: peer)) }
    }

    /// `nil` for a private address, which may be that of a balancer with all visitors behind it.
    private static func network(of peer: SocketAddress) -> SocketAddress? {
        peer.isPrivate ? nil : peer.household
    }
}

extension SocketAddress {
    /// An IPv4 address, or the /64 that one household has in IPv6; `nil` on a unix socket.
    var household: SocketAddress? {
        switch unmapped {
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
