// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayMessages
import GatewayTraffic
import Memberlist
import MessageBuffers
import Reactor
import ServiceRouting
import Synchronization

/// Makes an event `service-update` of each change of an instance.
final class ServiceEvents: Sendable {
    /// The health of an instance that its member no longer announces.
    private static let removed: String = "removed"

    private let feed: Feed
    private let traffic: TrafficFeature?
    /// The instances of the members that are alive or suspect, as they were last reported.
    private let reported = Mutex<[String: [ServiceInstance]]>([:])

    init(feed: Feed, traffic: TrafficFeature?) {
        self.feed = feed
        self.traffic = traffic
    }

    /// Compares a member's instances with those before the change.
    func hear(_ services: MemberServices) {
        let member: Member = services.member
        reported.withLock { reported in
            let former: [ServiceInstance] = reported.removeValue(forKey: member.name) ?? []
            let instances: [ServiceInstance] = Self.instances(of: services, after: former)
            report(instances, after: former)
            if member.isPresent, !instances.isEmpty { reported[member.name] = instances }
        }
    }

    private static func instances(of services: MemberServices, after former: [ServiceInstance])
        -> [ServiceInstance]
    {
        let member: Member = services.member
        let known: KnownOffers = services.known
        let kept: [ServiceInstance] = former.map {
            ServiceInstance(member: member, offer: $0.offer, isSummary: $0.isSummary)
        }
        // The tag's summary would appear as an instance, and be removed a moment later.
        guard !services.isAwaited else {
            return services.held.record?.offers.map { ServiceInstance(member: member, offer: $0) }
                ?? kept
        }
        let listed: [ServiceInstance] = known.services.keys.sorted().flatMap(services.instances)
        guard known.isBehind else { return listed }
        // An instance that a missing record may still have is not known to be removed.
        let identities = Set<ServiceOffer.Identity>(listed.map(\.offer.identity))
        let unsure: [ServiceInstance] = kept.filter {
            known.mayDiffer(in: $0.offer.name) && !identities.contains($0.offer.identity)
        }
        return listed + unsure.prefix(ServiceOffer.limit)
    }

    private func report(_ all: [ServiceInstance], after allFormer: [ServiceInstance]) {
        func isSame(_ one: ServiceInstance, _ other: ServiceInstance) -> Bool {
            one.health == other.health && one.offer == other.offer
        }
        // A change seldom concerns more than one service, so both ends need no search.
        var (instances, former) = (all[...], allFormer[...])
        while let one = instances.first, let other = former.first, isSame(one, other) {
            (instances, former) = (instances.dropFirst(), former.dropFirst())
        }
        while let one = instances.last, let other = former.last, isSame(one, other) {
            (instances, former) = (instances.dropLast(), former.dropLast())
        }
        var rest: [ServiceOffer.Identity: ServiceInstance] = [:]
        for instance in former { rest[instance.offer.identity] = instance }
        for instance in instances {
            let before: ServiceInstance? = rest.removeValue(forKey: instance.offer.identity)
            guard before.map({ isSame($0, instance) }) != true else { continue }
            traffic?.noteChange(from: before, to: instance)
            report(InstanceBody(instance), of: instance.offer.name)
        }
        for instance in former where rest[instance.offer.identity] != nil {
            traffic?.noteChange(from: instance, to: nil)
            var body = InstanceBody(instance)
            body.health = Self.removed
            body.since = Self.now
            body.reason = "The member no longer has the instance."
            report(body, of: instance.offer.name)
        }
    }

    private static var now: String {
        Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds)
    }

    private func report(_ instance: InstanceBody, of service: ServiceName) {
        let body = ServiceEventBody(at: Self.now, service: service.text, instance: instance)
        feed.append(.serviceUpdate, body)
    }
}
