// SPDX-License-Identifier: Apache-2.0

package import GatewayCluster
package import GatewayJobs
package import GatewayMessages
package import GatewayRequests
package import GatewayTraffic
package import HTTPServer
package import Journal
import Reactor

/// `GET /status`, `GET /doctor` and `GET /nodes/{name}/{path}`: what is wrong, here and elsewhere.
package struct DiagnosisRoutes: NodeFeature {
    package let exchange: ViewExchange
    package let linkTests: LinkTestExchange
    package let findings: OwnFindings
    package let timer: SelfCheckTimer
    private let others: FindingCollector
    private let foreign: ForeignViews
    private let selfCheck: SelfCheck

    package init(
        _ access: NodeAccess,
        _ history: MemberHistory,
        _ feed: Feed,
        _ journal: JournalStore?,
        _ outbox: Outbox?,
        consumers: ConsumerQueue?,
        queues: JobQueues,
        counts: NamedCounts,
        monitor: RequestMonitor,
        traffic: ServiceTraffic,
        services: LocalServices,
        expected: ExpectedServices,
        gateways: SiteSurvey,
        inquiry: RosterInquiry,
        certificates: CertificateDriver,
        tokens: RefusedTokens,
        editor: MetadataEditor,
        _ settings: GatewaySettings
    ) {
        foreign = ForeignViews(access, settings.envelope)
        selfCheck = SelfCheck(
            access: access,
            history: history,
            feed: feed,
            journal: journal,
            outbox: outbox,
            consumers: consumers,
            queues: queues,
            counts: counts,
            recent: RecentCounts(start: MonotonicClock.now),
            monitor: monitor,
            traffic: traffic,
            services: services,
            expected: expected,
            gateways: gateways,
            certificates: certificates,
            tokens: tokens,
            editor: editor,
            nodeProbe: NodeProbe(access)
        )
        findings = OwnFindings(selfCheck, inquiry: inquiry, editor: editor)
        timer = SelfCheckTimer(findings, interval: settings.selfCheckInterval)
        others = FindingCollector(access, interval: settings.selfCheckInterval)
        linkTests = LinkTestExchange(access: access)
        exchange = ViewExchange(access: access, selfCheck: selfCheck, version: settings.version)
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.view, exchange.answer)
        methods.on(.findings, findings.answer)
        methods.on(.test, linkTests.answer)
    }

    package func membersChanged() { timer.membersChanged() }

    package func add(to routes: inout Router) {
        let witnesses = WitnessInquiry(exchange: exchange, history: selfCheck.history)
        StatusRoute(own: findings, others: others, witnesses: witnesses, version: exchange.version)
            .add(to: &routes)
        let doctor = Doctor(
            selfCheck: selfCheck,
            views: exchange,
            linkTests: linkTests,
            foreign: foreign,
            others: others
        )
        DoctorRoute(doctor).add(to: &routes)
    }

    /// Begins to sample the counters whose growth is a finding, and the regular self-checks.
    package func start() {
        selfCheck.recent.follow(selfCheck.access, selfCheck.counts)
        selfCheck.nodeProbe.start()
        timer.start()
    }
}
