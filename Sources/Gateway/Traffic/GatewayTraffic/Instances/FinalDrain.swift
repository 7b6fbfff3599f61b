// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import Memberlist
import Messaging
import ServiceRouting

/// Takes out the instances of a node that ends, so that new requests go to other members.
///
/// A node that only stops keeps the last instance of a service. Its stop may take half a minute,
/// and all that time the service's requests would fail although its application is well. When two
/// nodes stop together, each sees that the other ends, and serves again. Sticky clients stay.
struct FinalDrain: Sendable {
    let ending: MemberEnding

    init(_ ending: MemberEnding) { self.ending = ending }

    func apply(to table: inout InstanceTable, _ roster: Roster) {
        let catalog: ServiceCatalog = roster.servicesSoFar
        for instance in table.all where instance.name != .upstream {
            let isNeeded: Bool =
                ending == .stop && !Self.isReplaceable(instance, in: catalog, roster)
            if !isNeeded, instance.drain == nil {
                table[instance.name]?.drain = .asked(persists: false)
                table[instance.name]?.isOutForStop = ending == .stop
            } else if instance.isOutForStop, isNeeded || ending == .leave {
                if isNeeded { table[instance.name]?.drain = nil }
                table[instance.name]?.isOutForStop = false
            }
        }
    }

    private static func isReplaceable(
        _ instance: LocalInstance,
        in catalog: ServiceCatalog,
        _ roster: Roster
    ) -> Bool {
        catalog[instance.name.service]?.healthy.contains { other in
            (other.offer.scheme != .tcp) == instance.serving.definition.speaksHTTP
                && !roster.isLocal(other.member.name) && !roster.isEnding(other.member.name)
        } == true
    }
}
