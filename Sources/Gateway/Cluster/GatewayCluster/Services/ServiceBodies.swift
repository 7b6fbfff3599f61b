// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import Memberlist
import ServiceRouting
import TextForms

/// Puts instances and services into the bodies of the API.
extension InstanceBody {
    package init(_ instance: ServiceInstance) {
        let reason: String? =
            switch instance.member.state {
            case .alive: instance.offer.state.reason
            case .suspect: "The member does not respond."
            case .dead: "The member is dead."
            case .left: "The member has left."
            }
        self.init(
            member: instance.member.name,
            health: instance.health.rawValue,
            since: Timestamp.rfc3339(unixMilliseconds: instance.sinceUnixMilliseconds),
            reason: reason,
            scheme: instance.offer.scheme.rawValue,
            address: instance.address
        )
        id = instance.offer.id?.text
        weight = instance.offer.weight
        tags = instance.offer.tags.isEmpty ? nil : instance.offer.tags
        publish = instance.offer.hostnames.isEmpty ? nil : instance.offer.hostnames
        note = instance.offer.isRedirected ? "The check passes only by a redirect." : nil
        switch instance.offer.nameTrouble {
        case .unconfirmed: note = "The hostname does not resolve; its last address serves."
        case .excess: note = "The hostname has more addresses than are used."
        case nil: break
        }
        if instance.offer.isOutdated { note = "The new address fails; the previous one serves." }
        if instance.offer.scheme == .https, instance.offer.state == .failing(.refused) {
            note = Self.distrust
        }
        guard instance.isSummary else { return }
        weight = nil
        note = "This entry stands for the member's instances, which are not known."
    }

    /// The member, and the id if there is one: `web1/blue`.
    package var label: String { id.map { "\(member)/\($0)" } ?? member }

    /// The instance and the reason, as one entry of a list.
    package var sentence: String {
        let text: String = "\(label): \(reason ?? "The instance is healthy.")"
        return note == Self.distrust ? "\(text) \(Self.distrust)" : text
    }

    private static let distrust: String =
        "A certificate that the member does not trust has the same effect; see upstream-ca."
}

extension ServiceInstance {
    /// When `health` began.
    package var sinceUnixMilliseconds: Int64 {
        member.state == .alive ? offer.sinceUnixSeconds * 1_000 : member.sinceUnixMilliseconds
    }

    /// `endpoint` as `host:port`.
    var address: String? { endpoint.map { HostPort.text(host: $0.host, port: $0.port) } }
}

extension ServiceBody {
    package init(_ service: Service, in catalog: ServiceCatalog) {
        self.init(
            name: service.name.text,
            healthy: service.healthy.count,
            instances: service.instances.map { InstanceBody($0) }
        )
        let unknown: [String] = catalog.unknownMembers(of: service.name)
        notKnown = unknown.isEmpty ? nil : Array(unknown.prefix(Service.namedInstances))
    }
}

extension Service {
    /// The most instances that an error lists.
    package static let namedInstances: Int = 20
}
