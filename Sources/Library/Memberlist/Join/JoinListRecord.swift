// SPDX-License-Identifier: Apache-2.0

import MemberAddresses
import Reactor
import Wire

/// Remembers which addresses of the join list have never answered.
///
/// A part of the cluster that this node has never met can be only there.
struct JoinListRecord {
    enum Contact: Equatable {
        /// A member was there; it may have left since.
        case answered
        /// This node's own machine has refused the connection, so no node listens there.
        case vacant
        /// A node may be there. The reason has no full stop.
        case unanswered(String)

        /// A refusal by another machine may come from a firewall in front of a node.
        init(_ failure: StreamFailure, at endpoint: Endpoint, ownAddresses: Set<SocketAddress>) {
            var host: SocketAddress? = endpoint.socketAddress?.unmapped
            host?.port = 0
            let isLocal: Bool = host.map { $0.isLoopback || ownAddresses.contains($0) } ?? false
            self =
                isLocal && JoinFailureKind(failure) == .vacant
                ? .vacant : .unanswered(String(failure.sentence.prefix(200)))
        }
    }

    /// Addresses that are remembered for one name.
    private static let addressLimit: Int = 1_024

    /// By the entries of the list; an entry can be a name with several addresses.
    private var contacts: [String: [Endpoint: Contact]] = [:]

    init(_ list: [String]) { for entry in list { contacts[entry] = [:] } }

    /// Notes a dial, which counts as unanswered until its first result.
    mutating func dialled(_ endpoint: Endpoint, of entry: String) {
        guard contacts[entry]?[endpoint] == nil else { return }
        note(.unanswered("the first attempt has not ended"), at: endpoint, of: entry)
    }

    /// Notes a result; ignores an entry that the list does not have.
    mutating func note(_ contact: Contact, at endpoint: Endpoint, of entry: String) {
        guard let count = contacts[entry]?.count else { return }
        let before: Contact? = contacts[entry]?[endpoint]
        guard before != .answered, before != nil || count < Self.addressLimit else { return }
        contacts[entry]?[endpoint] = contact
    }

    /// Notes that a member is at this address, however this node has learnt of it.
    mutating func noteMember(at endpoint: Endpoint) {
        for entry in contacts.keys where contacts[entry]?[endpoint] != nil {
            contacts[entry]?[endpoint] = .answered
        }
    }

    /// Forgets the addresses that a name does not have any more.
    mutating func keep(_ endpoints: Set<Endpoint>, of entry: String) {
        contacts[entry] = contacts[entry]?.filter { endpoints.contains($0.key) }
    }

    /// The addresses that have never answered, with the reason of the latest attempt.
    var unanswered: [Endpoint: String] {
        var found: [Endpoint: String] = [:]
        for addresses in contacts.values {
            // A cluster on IPv4 does not answer at the IPv6 addresses of its names, and vice versa.
            let families = Set<Int8>(
                addresses.filter { $0.value == .answered }.map(\.key.address.count)
            )
            for case (let endpoint, .unanswered(let reason)) in addresses
            where families.isEmpty || families.contains(endpoint.address.count) {
                found[endpoint] = reason
            }
        }
        return found
    }
}
