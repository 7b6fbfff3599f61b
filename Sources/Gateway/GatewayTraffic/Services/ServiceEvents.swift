// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
package import GatewayMessages
package import Memberlist
import Messaging
import Reactor
import ServiceRouting
import Synchronization

/// Makes an event `service-update` of each change of an instance.
package final class ServiceEvents: Sendable {
    /// The health of an instance that its member no longer announces.
    private static let removed: String = "removed"

    private let feed: Feed
    /// The instances of the members that are alive or suspect, as they were last reported.
    private let known = Mutex<[String: [ServiceInstance]]>([:])

    package init(feed: Feed) { self.feed = feed }

    /// Compares a member's services with those before the change.
    package func hear(_ event: MemberEvent) {
        if case .conflict = event { return }
        let member = event.member
        let instances = member.serviceOffers.map { ServiceInstance(member: member, offer: $0) }
        let former = known.withLock { known in
            defer { known[member.name] = member.isPresent && !instances.isEmpty ? instances : nil }
            return known[member.name] ?? []
        }
        for instance in instances {
            let before = former.first { $0.offer.name == instance.offer.name }
            guard before?.health != instance.health || before?.offer != instance.offer else {
                continue
            }
            report(InstanceBody(instance), of: instance.offer.name)
        }
        for instance in former
        where !instances.contains(where: { $0.offer.name == instance.offer.name }) {
            var body = InstanceBody(instance)
            (body.health, body.since) = (Self.removed, Self.now)
            body.reason = "The member no longer has the service."
            report(body, of: instance.offer.name)
        }
    }

    private static var now: String {
        Timestamp.rfc3339(unixMilliseconds: WallClock.microseconds / 1_000)
    }

    private func report(_ instance: InstanceBody, of service: ServiceName) {
        let body = ServiceEventBody(at: Self.now, service: service.text, instance: instance)
        feed.append(.serviceUpdate, body)
    }
}
