// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import Memberlist
import Messaging
import ServiceRouting

/// Takes out the instances of a node that ends, so that new requests go to other members.
///
/// A node that only stops keeps the last instance of a service. Its stop may take half a minute,
/// and all that time the service's requests would fail although its application is well. When two
/// nodes stop together, each sees that the other ends, and serves again.
struct FinalDrain: Sendable {
    let ending: MemberEnding
    /// The instances that this drain has taken out; those of an operator's drain stay out.
    private var drained: Set<InstanceName> = []

    init(_ ending: MemberEnding) { self.ending = ending }

    mutating func apply(to table: inout InstanceTable, _ roster: Roster) {
        let catalog: ServiceCatalog = roster.servicesSoFar
        for instance in table.all where instance.name != .upstream {
            let isNeeded: Bool =
                ending == .stop && !Self.isReplaceable(instance, in: catalog, roster)
            if !isNeeded, instance.drain == nil {
                drained.insert(instance.name)
                table[instance.name]?.drain = .asked(persists: false)
            } else if isNeeded, instance.drain == .asked(persists: false),
                drained.remove(instance.name) != nil
            {
                table[instance.name]?.drain = nil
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
