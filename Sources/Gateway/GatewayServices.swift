// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPServer
import Logging
import Memberlist
import Messaging
import PrometheusText
import Reactor
import TLS

/// The parts of a gateway that its routes share.
struct GatewayServices: Sendable {
    let settings: GatewaySettings
    let access: NodeAccess
    private let feed: Feed
    let history: MemberHistory
    private let calls: CallBroker
    private let serf: SerfLink
    let proxy: ProxyService?
    private let registry: MetricsRegistry
    private let hooks: GatewayHooks
    private let server = ServerReference()
    /// Whether the API listens on a unix socket.
    let isUnix: Bool
    let admission: AccessControl
    let proxyAdmission: AccessControl
    let proxyCounts: ProxyCounts
    let upgrades = UpgradeLimit()
    let metadata: MetadataEditor
    let keys: ClusterKeys
    private let receipts: DeliveryTracker
    private let sampler: Sampler
    let eventsAndQueries: EventsAndQueries
    /// `nil` without a journal, like the outbox.
    private let consumers: ConsumerQueue?
    private let outbox: Outbox?

    init(
        _ settings: GatewaySettings,
        access: NodeAccess,
        _ parts: GatewayParts,
        logger: Logger
    ) {
        self.settings = settings
        self.access = access
        let (feed, history, serf) = (parts.feed, parts.history, parts.serf)
        (self.feed, self.history, self.serf) = (feed, history, serf)
        calls = parts.calls
        (proxy, registry, hooks) = (parts.proxy, parts.metrics, parts.hooks)
        isUnix = settings.isUnix
        admission = AccessControl(AccessPolicy(settings, isUnix: isUnix))
        proxyAdmission = AccessControl(AccessPolicy(forApplicationsOf: settings))
        proxyCounts = proxy?.counts ?? ProxyCounts()
        metadata = MetadataEditor(access: access)
        keys = ClusterKeys(access: access, save: hooks.saveKeys)
        let receipts = DeliveryTracker(feed: feed)
        self.receipts = receipts
        sampler = Sampler(
            members: { access.roster.soFar.snapshot },
            received: { feed.messagesReceived }
        )
        eventsAndQueries = EventsAndQueries(access, feed, serf, server)
        consumers = hooks.journal.map { ConsumerQueue($0) }
        outbox = hooks.journal.map { Outbox($0, access, receipts, logger) }
    }

    /// All routes, the access policy, and the bodies of the server's own refusals.
    var routes: Router {
        var routes = Router()
        routes.admission = admission.judge
        routes.admissionVersion = admission.version
        routes.fieldChange = admission.fieldChange
        routes.problem = { Problem.server($0).response }
        MembersRoute(roster: access.roster, history: history, server: server).add(to: &routes)
        DiscoveryRoute(roster: access.roster, server: server).add(to: &routes)
        HistoryRoute(roster: access.roster, history: history).add(to: &routes)
        let forgetting = ForgetRoute(access: access, history: history)
        forgetting.add(to: &routes)
        forgetting.answerCalls()
        addCountedRoutes(to: &routes)
        MessagesRoute(feed: feed, consumers: consumers, admission: admission).add(to: &routes)
        ConsumersRoute(consumers: consumers).add(to: &routes)
        EventsRoute(feed: feed).add(to: &routes)
        HealthRoute(access: access, feed: feed).add(to: &routes)
        MetaRoute(editor: metadata).add(to: &routes)
        JoinRoute(access: access).add(to: &routes)
        LeaveRoute(access: access, finish: eventsAndQueries.finish, whenLeft: hooks.whenLeft)
            .add(to: &routes)
        OwnerRoute(roster: access.roster, server: server).add(to: &routes)
        keys.answerCalls()
        serf.serve(queries: eventsAndQueries.take, keys: keys.handle)
        KeysRoute(keys, access: access, serf: serf).add(to: &routes)
        ProbesRoute(access: access).add(to: &routes)
        DistancesRoute(access: access).add(to: &routes)
        SamplesRoute(sampler: sampler).add(to: &routes)
        BackupRoute(journal: hooks.journal).add(to: &routes)
        WorkerRoute(work: .calls, broker: calls).add(to: &routes)
        CallRoute(access: access, broker: calls, admission: admission).add(to: &routes)
        DashboardRoute().add(to: &routes)
        DescriptionRoute().add(to: &routes)
        NodeReads(routes, admission: admission).answerCalls(of: access)
        return routes
    }

    /// Adds the routes whose parts have counts, and the two that show all counts.
    private func addCountedRoutes(to routes: inout Router) {
        let keys = Idempotency(hooks.journal)
        let counts = NamedCounts(sources: [
            { [server] in server.counts }, { [feed] in feed.statistics },
            { [consumers] in consumers?.statistics ?? ([:], [:]) },
            { [outbox] in outbox?.statistics ?? ([:], [:]) }, { [receipts] in receipts.statistics },
            { keys.statistics }, { [calls] in calls.statistics },
            { [proxyCounts] in (proxyCounts.named, [:]) },
            { [eventsAndQueries] in eventsAndQueries.statistics },
        ])
        eventsAndQueries.add(to: &routes, keys: keys)
        SendRoute(access: access, receipts: receipts, keys: keys, outbox: outbox)
            .add(to: &routes)
        BroadcastRoute(access: access, keys: keys).add(to: &routes)
        proxyRoute.add(to: &routes)
        let own = SelfRoute(
            access: access,
            server: server,
            counts: counts,
            admission: admission,
            version: settings.version
        )
        own.add(to: &routes)
        own.answerCalls()
        DiagnosisRoutes(
            access: access,
            history: history,
            feed: feed,
            journal: hooks.journal,
            counts: counts,
            version: settings.version
        ).add(to: &routes)
        MetricsRoute(
            access: access,
            server: server,
            counts: counts,
            registry: registry,
            version: settings.version
        ).add(to: &routes)
    }

    /// Answers the requests that wait for a consumer's messages or for the delivery of a message.
    func endWaits() {
        consumers?.endWaits()
        receipts.endWaits()
    }

    /// Wakes waiting requests when there is news, and announces the address of the API.
    func connect(to server: Server, _ logger: Logger) {
        self.server.set(server)
        history.connect(lastAnswer: access.lastAnswer, serf: access.serf) { [weak server] in
            server?.wake(.members)
        }
        followMembers(for: server, logger)
        feed.listen(at: server.boundAddress) { [weak server, consumers] message in
            if let message {
                server?.wake(.messages)
                consumers?.wake(isPing: message.isPing)
            }
            server?.wake(.events)
        }
        access.whenMeasured { [sampler] in sampler.add($0) }
        calls.whenOffered { [weak server] in server?.wake(.calls) }
        eventsAndQueries.connect()
        outbox?.start()
        guard settings.announces else { return }
        let announcement = NodeAdvertisement(
            hasLanes: settings.hasLanes,
            listener: server.boundAddress,
            advertised: access.roster.localMember?.address,
            speaksTLS: server.speaksTLS
        )
        metadata.announce(announcement, logger: logger)
    }

    /// Tells the parts that wait for members when the roster changes.
    private func followMembers(for server: Server, _ logger: Logger) {
        let roster = access.roster
        let changed: @Sendable () -> Void = { [weak server, outbox, eventsAndQueries] in
            server?.wake(.members)
            outbox?.membersChanged()
            eventsAndQueries.membersChanged()
        }
        access.whenPublished { [history] in
            history.nodeHasPublished()
            roster.nodeHasPublished()
            changed()
        }
        roster.start(
            whenDead: { [feed] member in
                feed.hear(.changed(.died(member), isSelf: false))
                logger.info(
                    "member dead",
                    metadata: ["name": "\(member.name)", "address": "\(member.address)"]
                )
            },
            whenComplete: changed
        )
        changed()
    }
}

/// News that requests can wait for.
extension Topic {
    /// A new version of the member list.
    static let members = Topic(0)
    /// A message in the inbox.
    static let messages = Topic(1)
    /// An event in the log.
    static let events = Topic(2)
    /// A call for an application.
    static let calls = Topic(3)
}
