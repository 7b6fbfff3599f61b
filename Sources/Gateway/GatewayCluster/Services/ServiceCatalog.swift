// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
package import Memberlist
package import ServiceRouting
import TextForms

/// One service at one member.
package struct ServiceInstance: Equatable, Sendable {
    /// The state of the member if it is not alive, and otherwise that of its application.
    package enum Health: String, CaseIterable, Sendable {
        case healthy, starting, failing, draining, unknown, suspect, dead, left

        package init(_ state: ServiceState) {
            self =
                switch state {
                case .healthy: .healthy
                case .starting: .starting
                case .failing: .failing
                case .draining: .draining
                case .unknown: .unknown
                }
        }
    }

    package let member: Member
    package let offer: ServiceOffer

    package init(member: Member, offer: ServiceOffer) {
        self.member = member
        self.offer = offer
    }

    package var health: Health {
        switch member.state {
        case .alive: Health(offer.state)
        case .suspect: .suspect
        case .dead: .dead
        case .left: .left
        }
    }

    /// Where other machines reach the application; `nil` if only its member does.
    ///
    /// The host is an IP address without brackets and zone, or a name. Never connect to it: any
    /// member can announce any address.
    package var endpoint: (host: String, port: UInt16)? {
        guard let endpoint = offer.endpoint else { return nil }
        return (endpoint.host ?? member.host, endpoint.port)
    }
}

/// The instances of one service, by the bytes of their members' names.
package struct Service: Sendable {
    package let name: ServiceName
    package let instances: [ServiceInstance]
    package let healthy: [ServiceInstance]
    /// The instances that the proxy can relay to.
    package let candidates: Candidates

    init(_ name: ServiceName, instances: [ServiceInstance]) {
        self.name = name
        self.instances = instances
        healthy = instances.filter { $0.health == .healthy }
        candidates = Candidates(
            offers: instances.filter { $0.member.state == .alive }.map {
                ($0.member.name, $0.offer)
            }
        )
    }
}

/// The services that the members of one snapshot announce; `Roster` keeps the latest.
package final class ServiceCatalog: Sendable {
    private struct Reading: Sendable {
        let metadata: [UInt8]
        let offers: [ServiceOffer]
    }

    /// The version of the roster.
    let version: UInt64
    /// False while the node has not found its cluster, so that instances may be missing.
    package let isComplete: Bool
    private let byName: [ServiceName: Service]
    /// What was read of each member, so that the next catalog parses only changed metadata.
    private let readings: [String: Reading]

    init(_ roster: RosterSnapshot, after previous: ServiceCatalog? = nil) {
        var instances: [ServiceName: [ServiceInstance]] = [:]
        var readings: [String: Reading] = [:]
        for member in roster.snapshot.members where !member.metadata.isEmpty {
            let known = previous?.readings[member.name]
            let offers =
                known.flatMap { $0.metadata == member.metadata ? $0.offers : nil }
                ?? member.serviceOffers
            readings[member.name] = Reading(metadata: member.metadata, offers: offers)
            for offer in offers {
                instances[offer.name, default: []]
                    .append(ServiceInstance(member: member, offer: offer))
            }
        }
        version = roster.snapshot.version
        isComplete = roster.isComplete
        byName = Dictionary(
            uniqueKeysWithValues: instances.map { ($0.key, Service($0.key, instances: $0.value)) }
        )
        self.readings = readings
    }

    /// All services, by name.
    package var services: [Service] { byName.values.sorted { $0.name < $1.name } }

    /// `nil` if no member announces the service.
    package subscript(name: ServiceName) -> Service? { byName[name] }

    /// Finds a service by what a client has written; throws 404 with the nearest name.
    package func service(named text: String) throws(Problem) -> Service {
        if let service = ServiceName(text).flatMap({ byName[$0] }) { return service }
        guard isComplete else { throw .membersNotKnown }
        throw .noSuchService(text, among: byName.keys.map(\.text))
    }
}

extension Member {
    /// The member's instance of a service; `nil` if it has no such service.
    func instance(of service: ServiceName) -> ServiceInstance? {
        serviceOffers.first { $0.name == service }.map { ServiceInstance(member: self, offer: $0) }
    }

    /// The IP address without brackets and zone.
    package var host: String {
        HostPort(authority: address).host.trimmed { $0 == "[" || $0 == "]" }.part(before: "%")
    }

    /// The services in the member's tags; empty for metadata of any other form.
    package var serviceOffers: [ServiceOffer] {
        MemberMetadata(metadata)?.services.map(ServiceTag.offers) ?? []
    }
}
