// SPDX-License-Identifier: Apache-2.0

package import GatewayCluster
import GatewayDNS
import GatewayHealth
import GatewayMessages
package import GatewayRequests
import GatewayTraffic
import HTTPServer
package import Logging
package import Memberlist
package import Messaging
import Reactor
import Synchronization

/// An API server without its listeners: the routes, and the delegate of its source of members.
///
/// This type has what any source allows: the members, their history and their events.
/// `NodeFeatures` has the rest if the source is a node, and `ObserverRoutes` if it is an observer.
package final class GatewayCore: ObserverDelegate {
    /// The beginnings of the paths that need the members, beside those of routes that send.
    ///
    /// Routes about the node itself never wait for its start: they tell why it does not join.
    private static let pathsAboutMembers: [String] = [
        "/members", "/nodes/", "/owner", "/services", "/sd/", "/queues", "/jobs/", "/keys",
        "/coordinates", "/rtt", "/traffic", "/requests",
    ]

    let settings: GatewaySettings
    let logger: Logger
    package let roster: Roster
    let admission: AccessControl
    /// `nil` if the source is no node.
    let node: NodeFeatures?
    /// All routes of the API, the access policy, and the bodies of the server's own refusals.
    let routes: Router
    var feed: Feed { parts.feed }
    private let parts: GatewayParts
    private let observing: ObserverRoutes?
    let server = ServerReference()
    private let memory: MemberMemory?
    private let crowd = Mutex(CrowdMemory())
    private let methods: [String: CallMethod]

    /// Makes the routes; call this before `source` has any event.
    package init(
        _ settings: GatewaySettings,
        source: any MemberSource,
        _ parts: GatewayParts,
        logger: Logger
    ) {
        self.settings = settings
        self.parts = parts
        self.logger = logger
        let feed = parts.feed
        let history = parts.history
        roster = Roster(
            source,
            history: history,
            search: settings.search,
            searchTime: parts.searchTime,
            startup: parts.startup
        )
        admission = AccessControl(
            AccessPolicy(settings),
            RefusedTokens(logger: logger),
            prompt: DashboardPage.tokenPrompt
        )
        memory = parts.hooks.journal.map { MemberMemory($0) }
        let access = (source as? any ClusterNode).map { [roster] in NodeAccess($0, roster: roster) }
        node = access.map { [admission, server] in
            NodeFeatures(settings, $0, parts, admission, server, logger: logger)
        }
        observing = (source as? ClusterObserver).map { [roster, admission, server] in
            ObserverRoutes($0, roster, history, feed, admission, server, version: settings.version)
        }
        history.connect(to: access?.node) { [weak roster, weak messages = node?.messages] in
            roster?.wake()
            roster?.records.wake()
            messages?.historyChanged()
        }

        var routes: Router = admission.makeRouter()
        MembersRoute(roster: roster, history: history, server: server).add(to: &routes)
        DiscoveryRoute(roster: roster, server: server).add(to: &routes)
        OwnerRoute(roster: roster, server: server).add(to: &routes)
        ServicesRoute(roster: roster).add(to: &routes)
        HistoryRoute(roster: roster, history: history, access: access).add(to: &routes)
        EventsRoute(feed: feed, admission: admission).add(to: &routes)
        HealthRoute(roster: roster, access: access, feed: feed, server: server).add(to: &routes)
        DashboardRoute().add(to: &routes)
        DescriptionRoute().add(to: &routes)
        if node != nil || observing != nil {
            BackupRoute(journal: parts.hooks.journal).add(to: &routes)
        }
        node?.add(to: &routes)
        observing?.add(to: &routes)
        routes.hold = roster.hold { group, path in
            group == .send || Self.pathsAboutMembers.contains(where: path.hasPrefix)
        }
        self.routes = routes
        methods = node?.methods(reading: routes) ?? [:]
    }

    package var history: MemberHistory { parts.history }
    var dns: DNSServer? { parts.dns }

    var sockets: ListenerStore { parts.sockets }

    /// Begins the work in the background, now that the API listens.
    func start(on server: Server) {
        dns?.serve(roster)
        parts.feed.listen(at: server.boundAddress) { [weak messages = node?.messages] arePings in
            messages?.wakeConsumers(forPings: arePings)
        }
        roster.start(
            whenDead: { [feed = parts.feed, logger] member in
                feed.hear(.changed(.died(member), isSelf: false))
                logger.info(
                    "member dead",
                    metadata: ["name": "\(member.name)", "address": "\(member.address)"]
                )
            },
            whenComplete: { [weak self] in self?.membersChanged() }
        )
        CatalogFollower(
            roster,
            node?.records,
            whenChanged: ServiceEvents(feed: parts.feed, traffic: node?.traffic).hear,
            whenStored: { [weak self] in self?.membersChanged() }
        ).start()
        membersChanged()
        node?.start(on: server, logger)
    }

    private func membersChanged() {
        roster.wake()
        roster.records.wake()
        node?.membersChanged()
    }

    // MARK: NodeDelegate

    package var formerMembers: [(name: String, address: String)] { parts.formerMembers }
    package var defersJoin: Bool { parts.startup.defersJoin }

    package var nextSerfEventTime: UInt64? { parts.feed.nextSerfEventTime }
    package var pingPong: PingPongSettings? { parts.pingPong }
    package var acknowledgesMessages: Bool { parts.feed.acknowledgesMessages }
    package var hasRoomForMessages: Bool { parts.feed.hasRoomForMessages }
    package var confirmsOwnMessages: Bool { true }
    package let proxyMethods: [String] = [PeerMethod.service, .proxy, .connect].map(\.rawValue)

    package func storedPosition(of peer: String) -> LanePosition? { parts.feed.accepted(of: peer) }

    package func method(named name: String) -> CallMethod? {
        methods[name] ?? node?.messages.askWorker
    }

    package func receive(_ event: NodeEvent) {
        memory?.hear(event)
        history.hear(event)
        if case .serf(let output) = event { node?.answer(output) }
        parts.feed.hear(event)
        guard case .changed(let change, _) = event else { return }
        roster.records.hear(change)
        crowd.withLock { $0.noteChange() }
    }

    package func receive(absent members: [Member]) { history.adopt(members) }
    package func receive(pruned name: String) { history.hide(name, isPruned: true) }

    package func receive(together arrivals: LaneArrivals) { parts.feed.take(arrivals) }

    package func receive(
        own messages: [ReceivedMessage],
        _ completion: @escaping @Sendable (_ isStored: Bool) -> Void
    ) -> OwnMessageStorage {
        parts.feed.take(own: messages, completion)
    }

    package func didPublish() {
        roster.nodeHasPublished()
        membersChanged()
    }

    package func didMeasure(_ activity: NodeActivity) {
        (node?.sampler ?? observing?.sampler)?.add(activity)
        crowd.withLock { $0.endInterval() }
    }
}
