// SPDX-License-Identifier: Apache-2.0

import Counting
import Findings
import GatewayCluster
import GatewayDNS
import GatewayHealth
import GatewayJobs
import GatewayMessages
import GatewayRequests
import GatewaySQS
import GatewayTraffic
import HTTPServer
import Journal
import Logging
import Memberlist
import Serf

/// The parts of an API server that need a node: a feature for each subject.
final class NodeFeatures: Sendable {
    let access: NodeAccess
    let metadata: MetadataEditor
    let records: RecordDriver
    let messages: MessageFeature
    let queues: JobQueues
    let sqs: SQSFrontend
    let traffic: TrafficFeature
    let keys: ClusterKeys
    let sampler: Sampler
    private let settings: GatewaySettings
    private let admission: AccessControl
    private let hooks: GatewayHooks
    private let hadCluster: Bool
    private let reloads = ReloadReport()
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
        self.admission = admission
        (hooks, hadCluster) = (parts.hooks, parts.history.earlier.hadCluster)
        let journal: JournalStore? = hooks.journal
        let tokens: RefusedTokens = admission.refusedTokens
        metadata = MetadataEditor(access: access, jobTag: parts.jobTag)
        records = RecordDriver(access: access)
        keys = ClusterKeys(
            access: access,
            settings.envelope,
            save: hooks.saveKeys,
            file: hooks.keyFile
        )
        messages = MessageFeature(
            access,
            parts.feed,
            journal,
            parts.calls,
            admission,
            logger: logger
        )
        queues = JobQueues(access, metadata, journal, tag: parts.jobTag, admission, logger: logger)
        let signing = AccessControl(AccessPolicy(forSQSOf: settings), tokens)
        sqs = SQSFrontend(queues.client, admission: signing)
        traffic = TrafficFeature(
            access,
            settings,
            parts.traffic,
            metadata,
            ServiceAnnouncer(editor: metadata, records: records),
            admission,
            parts.sockets,
            logger: logger
        )
        sampler = Self.sampler(access, parts.feed, traffic, journal == nil ? nil : queues.watch)
        let features: [any NodeFeature] = [messages, traffic, records, keys, queues]
        let counts = NamedCounts(sources: [
            { server.readings }, { features.reduce(Readings()) { $0 + $1.readings } },
            { [reloads] in reloads.readings }, { ClusterObserver.noReadings },
            { parts.dns?.readings ?? DNSServer.noReadings },
        ])
        var check = SelfCheck(
            access,
            parts.history,
            messages,
            queues,
            traffic,
            counts,
            tokens,
            metadata
        )
        check.reloads = reloads
        diagnosis = DiagnosisRoutes(check, settings, server, admission)
        let own = SelfRoute(
            access: access,
            server: server,
            counts: counts,
            admission: admission,
            version: settings.version
        )
        let forget = ForgetRoute(
            access: access,
            history: parts.history,
            outbox: messages.outbox,
            queues: queues,
            views: ForeignViews(access, settings.envelope)
        )
        all = features + [forget, own, diagnosis]
    }

    /// - `watch`: `nil` without a disk, so that such a node starts no task for a sample.
    private static func sampler(
        _ access: NodeAccess,
        _ feed: Feed,
        _ traffic: TrafficFeature,
        _ watch: QueueWatch?
    ) -> Sampler {
        Sampler(
            members: { access.roster.soFar.snapshot },
            received: { feed.messagesReceived },
            visitors: { traffic.published.listeners.isEmpty ? nil : traffic.visitorTotals },
            queues: watch.map { watch in
                { @Sendable in
                    await watch.ownQueues().flatMap { $0.silent.isEmpty ? $0.queues : nil }
                }
            }
        )
    }

    func add(to routes: inout Router) {
        for feature in all { feature.add(to: &routes) }
        MetaRoute(editor: metadata).add(to: &routes)
        JoinRoute(access: access, keys: keys.editor, hadCluster: hadCluster).add(to: &routes)
        LeaveRoute(
            access: access,
            metadata: metadata,
            messages: messages,
            queues: queues,
            traffic: traffic,
            whenLeft: hooks.whenLeft
        ).add(to: &routes)
        ProbesRoute(access: access).add(to: &routes)
        DistancesRoute(access: access).add(to: &routes)
        SamplesRoute(sampler: sampler).add(to: &routes)
        NodesRoute(access: access).add(to: &routes)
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
        case .query(let query): messages.take(query)
        case .changeKeys(let operation, let key, let query): keys.take(operation, key, for: query)
        default: break
        }
    }

    /// Begins the work in the background, and announces the address of the API.
    func start(on server: Server, _ logger: Logger) {
        diagnosis.start()
        messages.start()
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

    func membersChanged() { for feature in all { feature.membersChanged() } }

    var reloadState: ReloadState {
        get { reloads.state }
        set {
            reloads.state = newValue
            diagnosis.checkSoon()
        }
    }

    /// Answers the requests that wait for jobs, for a consumer's messages or for a delivery.
    func endWaits() {
        queues.endWaits()
        messages.endWaits()
    }
}
