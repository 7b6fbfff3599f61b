// SPDX-License-Identifier: Apache-2.0

import Counting
import Findings
import GatewayAPI
import GatewayCluster
import GatewayHealth
import GatewayJobs
import GatewayMessages
import GatewayRequests
import GatewaySQS
import GatewayTraffic
import HTTPServer
import Logging
import Memberlist
import MessageBuffers
import Messaging
import Serf

/// The parts of an API server that need a node: messages, calls, keys, the proxy and the diagnosis.
final class NodeFeatures: Sendable {
    let settings: GatewaySettings
    let access: NodeAccess
    let admission: AccessControl
    let proxyAdmission: AccessControl
    let proxy: ProxyBackend?
    let proxyCounts: ProxyCounts
    let streams: StreamLimit
    let monitor: RequestMonitor
    private let reloads = ReloadResult()
    let requests: RequestProxy
    let sites: PublicRoute
    let certificates: CertificateDriver
    let announcer: ServiceAnnouncer
    let records: RecordDriver
    let metadata: MetadataEditor
    let localServices: LocalServices
    let traffic: ServiceTraffic
    let forwarder: Forwarder
    private let expected: ExpectedServices
    let keys: ClusterKeys
    let sampler: Sampler
    let eventsAndQueries: EventsAndQueries
    let queues: JobQueues
    let sqs: SQSFrontend
    /// `nil` without a journal, like the outbox.
    let consumers: ConsumerQueue?
    private let outbox: Outbox?
    private let parts: GatewayParts
    private let server: ServerReference
    private let receipts: DeliveryTracker
    private let idempotency: Idempotency
    private let counts: NamedCounts
    private let diagnosis: DiagnosisRoutes
    private let all: [any NodeFeature]

    init(
        _ settings: GatewaySettings,
        _ access: NodeAccess,
        _ parts: GatewayParts,
        _ admission: AccessControl,
        _ server: ServerReference,
        logger: Logger
    ) {
        self.settings = settings
        self.access = access
        self.parts = parts
        self.admission = admission
        self.server = server
        let feed = parts.feed
        let journal = parts.hooks.journal
        proxyAdmission = AccessControl(
            AccessPolicy(forApplicationsOf: settings),
            admission.refusedTokens
        )
        proxy = parts.proxy
        if let loop = access.node.loops.first { proxy?.run(on: loop) }
        proxyCounts = proxy?.counts ?? ProxyCounts()
        metadata = MetadataEditor(access: access, jobTag: parts.jobTag)
        records = RecordDriver(access: access)
        announcer = ServiceAnnouncer(editor: metadata, records: records)
        localServices = LocalServices(
            announcer: announcer,
            proxy: proxy,
            store: parts.instances,
            access: access,
            awaitsRules: parts.hasServiceRules,
            logger: logger
        )
        monitor = RequestMonitor(log: parts.accessLog)
        streams = proxy?.streams ?? StreamLimit()
        traffic = ServiceTraffic(
            access: access,
            streams: streams,
            counts: proxyCounts,
            loops: localServices.loops
        )
        requests = RequestProxy(
            access: access,
            services: localServices,
            traffic: traffic,
            streams: streams,
            monitor: monitor,
            counts: proxyCounts,
            timeout: proxy?.responseTimeout ?? .seconds(65),
            logger: logger
        )
        forwarder = Forwarder(beside: requests, sockets: parts.sockets, logger: logger)
        sites = PublicRoute(proxy: requests, monitor: monitor, streams: streams)
        certificates = CertificateDriver(
            access,
            editor: metadata,
            sites: sites,
            version: settings.version,
            logger: logger
        )
        expected = ExpectedServices(sites: sites, forwarder: forwarder)
        let inquiry = RosterInquiry(access: access, history: parts.history)
        let gateways = SiteSurvey(sites, access: access)
        keys = ClusterKeys(access: access, save: parts.hooks.saveKeys)
        sampler = Sampler(
            members: { access.roster.soFar.snapshot },
            received: { feed.messagesReceived }
        )
        idempotency = Idempotency(journal)
        eventsAndQueries = EventsAndQueries(access, feed, keys: idempotency)
        queues = JobQueues(
            access,
            metadata,
            journal,
            tag: parts.jobTag,
            admission: admission,
            logger: logger
        )
        let signing = AccessControl(AccessPolicy(forSQSOf: settings), admission.refusedTokens)
        sqs = SQSFrontend(queues.client, admission: signing)
        consumers = journal.map { ConsumerQueue($0) }
        receipts = DeliveryTracker(feed: feed)
        outbox = journal.map { [receipts] in Outbox($0, access, receipts, logger) }
        let features: [any NodeFeature] = [
            OutboxReceiver(feed, node: access.node), monitor, eventsAndQueries, certificates,
            localServices, forwarder, expected, gateways, records, keys, queues, inquiry,
            TrafficRoute(access: access, monitor: monitor, sites: sites),
            ForgetRoute(
                access: access,
                history: parts.history,
                outbox: outbox,
                queues: queues,
                views: ForeignViews(access, settings.envelope)
            ),
        ]
        counts = NamedCounts(sources: [
            { server.readings }, { feed.readings },
            { [consumers] in consumers?.readings ?? ConsumerQueue.noReadings },
            { [outbox] in outbox?.readings ?? Outbox.noReadings },
            { [reloads] in reloads.readings },
            { [receipts] in receipts.readings }, { [idempotency] in idempotency.readings },
            { parts.calls.readings(CallBroker.callMetrics) },
            { [proxyCounts] in proxyCounts.readings },
            { features.reduce(Readings()) { $0 + $1.readings } },
            { ClusterObserver.noReadings }, { parts.dns?.readings ?? DNSServer.noReadings },
        ])
        let own = SelfRoute(
            access: access,
            server: server,
            counts: counts,
            admission: admission,
            version: settings.version
        )
        diagnosis = DiagnosisRoutes(
            access,
            parts.history,
            feed,
            journal,
            outbox,
            consumers: consumers,
            queues: queues,
            counts: counts,
            monitor: monitor,
            traffic: traffic,
            services: localServices,
            expected: expected,
            gateways: gateways,
            inquiry: inquiry,
            certificates: certificates,
            tokens: admission.refusedTokens,
            editor: metadata,
            settings
        )
        all = features + [own, diagnosis]
    }

    func add(to routes: inout Router) {
        let feed = parts.feed
        let hooks = parts.hooks
        for feature in all { feature.add(to: &routes) }
        SendRoute(access: access, receipts: receipts, keys: idempotency, outbox: outbox)
            .add(to: &routes)
        BatchRoute(access: access, keys: idempotency, outbox: outbox).add(to: &routes)
        OutboxRoute(outbox: outbox, roster: access.roster).add(to: &routes)
        BroadcastRoute(access: access, keys: idempotency).add(to: &routes)
        proxyRoute.add(to: &routes, hosts: admission)
        MetricsRoute(
            roster: access.roster,
            access: access,
            server: server,
            counts: counts,
            version: settings.version,
            monitor: monitor,
            queues: queues.watch,
            expected: expected,
            findings: diagnosis.findings
        ).add(to: &routes)
        MessagesRoute(feed: feed, consumers: consumers, admission: admission).add(to: &routes)
        ConsumersRoute(consumers: consumers).add(to: &routes)
        MetaRoute(editor: metadata).add(to: &routes)
        JoinRoute(access: access).add(to: &routes)
        let finish: @Sendable () async -> Void = { [metadata, localServices, eventsAndQueries] in
            async let announcement: Void = metadata.announce(
                .leave,
                within: ServiceAnnouncer.timeout
            )
            await localServices.drain(for: .leave)
            await announcement
            await eventsAndQueries.finish()
        }
        LeaveRoute(
            access: access,
            journal: hooks.journal,
            sites: sites,
            queues: queues,
            finish: finish,
            whenLeft: hooks.whenLeft
        ).add(to: &routes)
        ProbesRoute(access: access).add(to: &routes)
        DistancesRoute(access: access).add(to: &routes)
        SamplesRoute(sampler: sampler).add(to: &routes)
        NodesRoute(access: access).add(to: &routes)
        WorkerRoute(work: .calls, broker: parts.calls).add(to: &routes)
        CallRoute(access: access, broker: parts.calls, admission: admission).add(to: &routes)
    }

    /// What answers the methods between nodes, by name; other members may read `routes`.
    func methods(reading routes: Router) -> [String: CallMethod] {
        var methods = PeerMethods()
        for feature in all { feature.add(to: &methods) }
        methods.on(.read, NodeReads(routes, admission: admission).answer)
        return methods.byName
    }

    /// Answers what another member of a Serf cluster asks for, on the gossip thread.
    func answer(_ output: SerfOutput) {
        switch output {
        case .query(let query): eventsAndQueries.responder.take(query)
        case .changeKeys(let operation, let key, let query): keys.take(operation, key, for: query)
        default: break
        }
    }

    /// Begins the work in the background, and announces the address of the API.
    func start(on server: Server, _ logger: Logger) {
        diagnosis.start()
        outbox?.start()
        guard settings.announces else { return }
        let announcement = NodeAdvertisement(
            hasLanes: settings.hasLanes,
            listener: server.boundAddress,
            advertised: access.roster.localMember?.address,
            speaksTLS: server.speaksTLS
        )
        metadata.announce(announcement, logger: logger)
        if queues.lacksRoomForTag {
            logger.warning("the tags leave no room to announce that the node holds job queues")
        }
    }

    /// Sends what has waited for members that are back.
    func membersChanged() {
        outbox?.membersChanged()
        for feature in all { feature.membersChanged() }
    }

    func note(isReloaded: Bool) {
        reloads.note(isReloaded: isReloaded)
        diagnosis.timer.checkSoon()
    }

    /// Answers the requests that wait for jobs, for a consumer's messages or for a delivery.
    func endWaits() {
        queues.endWaits()
        consumers?.endWaits()
        outbox?.endWaits()
    }
}
