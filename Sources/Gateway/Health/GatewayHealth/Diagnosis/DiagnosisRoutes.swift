// SPDX-License-Identifier: Apache-2.0

package import GatewayCluster
package import GatewayRequests
import GatewayTraffic
package import HTTPServer

/// `GET /status`, `GET /doctor` and `GET /metrics`: what is wrong, here and elsewhere.
package struct DiagnosisRoutes: NodeFeature {
    private let views: ViewCalls
    private let linkTests: LinkTestCalls
    private let findings: OwnFindings
    private let timer: SelfCheckTimer
    private let others: FindingCollector
    private let foreign: ForeignViews
    private let selfCheck: SelfCheck
    private let inquiry: RosterInquiry
    private let server: ServerReference
    private let admission: AccessControl

    package init(
        _ selfCheck: SelfCheck,
        _ settings: GatewaySettings,
        _ server: ServerReference,
        _ admission: AccessControl
    ) {
        let access: NodeAccess = selfCheck.access
        self.selfCheck = selfCheck
        self.server = server
        self.admission = admission
        foreign = ForeignViews(access, settings.envelope)
        inquiry = RosterInquiry(
            access: access,
            history: selfCheck.history,
            miss: selfCheck.traffic.miss
        )
        findings = OwnFindings(selfCheck, inquiry: inquiry, version: settings.version)
        timer = SelfCheckTimer(findings, interval: settings.selfCheckInterval)
        others = FindingCollector(access, interval: settings.selfCheckInterval)
        linkTests = LinkTestCalls(access: access)
        views = ViewCalls(access: access, selfCheck: selfCheck, version: settings.version)
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.view, views.answer)
        methods.on(.findings, findings.answer)
        methods.on(.test, linkTests.answer)
        inquiry.add(to: &methods)
    }

    package func membersChanged() {
        inquiry.membersChanged()
        timer.membersChanged()
    }

    package func add(to routes: inout Router) {
        let witnesses = WitnessInquiry(calls: views, history: selfCheck.history)
        StatusRoute(own: findings, others: others, witnesses: witnesses, version: views.version)
            .add(to: &routes)
        let doctor = Doctor(
            selfCheck: selfCheck,
            views: views,
            linkTests: linkTests,
            foreign: foreign,
            others: others
        )
        DoctorRoute(doctor).add(to: &routes)
        MetricsRoute(
            roster: selfCheck.access.roster,
            server: server,
            counts: selfCheck.counts,
            admission: admission,
            version: views.version,
            findings: findings,
            verdict: { [findings, timer] in findings.metrics(renewedEvery: timer.interval) }
        ).add(to: &routes)
    }

    package func checkSoon() { timer.checkSoon() }

    /// Begins to sample the counters whose growth is a finding, and the regular self-checks.
    package func start() {
        selfCheck.recent.follow(selfCheck.access, selfCheck.counts)
        selfCheck.api.follow(server)
        selfCheck.nodeProbe.start()
        timer.start()
    }
}
