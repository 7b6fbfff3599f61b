// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Wire

/// The node that the other members know by this node's name, as far as this node has heard.
///
/// Two nodes have one name when the second was started by mistake. The members keep the
/// address of the first, but a goodbye has no address: when the second one stops and says that this
/// name leaves, they believe that the first has left (protocol §14).
enum NameOwner: Equatable, Sendable {
    /// No other member has said it yet. Can go to `thisNode`, `namesake`.
    case unknown
    /// Can go to `namesake`, if this node was dead for so long that another one has got its name.
    case thisNode
    /// Another node, at this address. Can go to `thisNode`, when that node is gone.
    case namesake(Endpoint)
}

/// Keeps two nodes with one name from ending each other's membership.
extension Participant {
    /// The address of another node that the other members know by this node's name.
    package var namesake: Endpoint? {
        if case .namesake(let endpoint) = nameOwner { endpoint } else { nil }
    }

    /// Notes which endpoint another node has for this node's name, alive or suspect.
    ///
    /// A newcomer that claims the name tells its own address too. Its claim has no higher
    /// incarnation, so a member that is known by the name ignores it, as all others do.
    mutating func noteOwner(_ endpoint: Endpoint, _ incarnation: Incarnation) {
        guard settings.protectsNames, !isLeaving else { return }
        if endpoint.unmapped == local.endpoint.unmapped {
            nameOwner = .thisNode
        } else if nameOwner != .thisNode || incarnation > self.incarnation {
            nameOwner = .namesake(endpoint)
        }
    }

    /// Forwards a leave message once to the member that it names, unless it came from there.
    ///
    /// A member that lives refutes it at once. Members that have left receive no gossip, so without
    /// this packet it would hear of its leave at its next push/pull, half a minute later or more.
    mutating func returnGoodbye(_ goodbye: Dead, to member: Member, from source: Endpoint?) {
        guard settings.protectsNames, !isLeaving,
            member.endpoint.unmapped != source?.unmapped,
            member.endpoint.unmapped != local.endpoint.unmapped
        else { return }
        sendPlain(goodbye.encoded(), to: member)
    }
}
