// SPDX-License-Identifier: Apache-2.0

import HTTPServer

/// `GET /status`, `GET /doctor` and `GET /nodes/{name}/{path}`: what is wrong, here and elsewhere.
struct DiagnosisRoutes: Sendable {
    let exchange: ViewExchange
    let trials: TrialExchange
    private let foreign: ForeignViews
    private let examination: SelfExamination

    init(
        _ access: NodeAccess,
        _ parts: GatewayParts,
        _ outbox: Outbox?,
        counts: NamedCounts,
        _ settings: GatewaySettings
    ) {
        foreign = ForeignViews(access, settings.envelope)
        examination = SelfExamination(
            access: access,
            history: parts.history,
            feed: parts.feed,
            journal: parts.hooks.journal,
            outbox: outbox,
            counts: counts,
            recent: RecentCounts()
        )
        trials = TrialExchange(access: access)
        exchange = ViewExchange(access: access, examination: examination, version: settings.version)
    }

    func add(to routes: inout Router) {
        let witnesses = WitnessInquiry(exchange: exchange, history: examination.history)
        StatusRoute(examination: examination, witnesses: witnesses, version: exchange.version)
            .add(to: &routes)
        let doctor = Doctor(
            examination: examination,
            views: exchange,
            trials: trials,
            foreign: foreign
        )
        DoctorRoute(doctor).add(to: &routes)
        NodesRoute(access: examination.access).add(to: &routes)
    }

    /// Begins to sample the counters whose growth is a finding.
    func start() { examination.recent.follow(examination.access, examination.counts) }
}
