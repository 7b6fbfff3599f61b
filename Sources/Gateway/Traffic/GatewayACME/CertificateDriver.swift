// SPDX-License-Identifier: Apache-2.0

import ACME
package import Counting
import Determinism
package import Findings
package import GatewayCluster
import GatewayRequests
package import HTTPServer
package import Logging
import Memberlist
import Reactor
import Synchronization
package import TLS

/// Keeps a certificate for each published host that has none in a file (`--public-acme`).
///
/// After each change, and when a time has come, it begins the work of one `Round`. Visitors never
/// wait for any of it.
package final class CertificateDriver: NodeFeature {
    /// What the rounds publish, so that no reader waits for one.
    private struct Statistics: Sendable {
        var issued: UInt64 = 0
        var failed: UInt64 = 0
        var facts = CertificateFacts()
    }

    /// What a round has found under the lock, to be begun outside it.
    private struct Work: Sendable {
        let round: Round
        /// The gateways to call.
        let exchanges: [String]
        let authority: ACMEClient?
        let unsaved: Set<String>
        /// Seconds until the next round.
        let pause: Int64
    }

    private static let metrics: [Metric<Statistics>] = [
        .counter(
            "acme_orders",
            "Orders of certificates by this node.",
            by: "result",
            series: [
                .init("issued", named: "acme-issued") { $0.issued },
                .init("failed", named: "acme-failed") { $0.failed },
            ]
        ),
        .gauge("acme_hosts_failing", "Hostnames whose certificate cannot be obtained or renewed.") {
            $0.facts.failing.count
        },
    ]

    let state: CertificateState
    let sites: any CertificateListeners
    let directory: GatewayDirectory
    private let sharing: CertificateSharing
    private let test: ChallengeTest
    private let version: String
    private let logger: Logger
    private let alarm = Alarm()
    private let statistics = Mutex(Statistics())
    /// Changes only under the lock of `state`, together with the settings.
    private let authority = Mutex<ACMEClient?>(nil)
    private let isRunning = Atomic<Bool>(false)
    private let isSaving = Atomic<Bool>(false)

    package init(
        _ access: NodeAccess,
        _ editor: MetadataEditor,
        _ sites: any CertificateListeners,
        _ version: String,
        logger: Logger
    ) {
        let run = UInt64.random(in: 1...UInt64(UInt32.max))
        state = CertificateState(name: access.roster.localName, run: run)
        directory = GatewayDirectory(access.roster, editor: editor, run: run)
        sharing = CertificateSharing(state: state, access: access, logger: logger)
        test = ChallengeTest(run: run, version: version)
        self.sites = sites
        self.version = version
        self.logger = logger
    }

    /// The answers to the challenges of this node's orders, by host and token.
    package var answers: @Sendable (_ host: String, _ token: String) -> String? {
        { [state] host, token in state.answer(to: token, at: host) }
    }

    package func add(to router: inout Router) {
        CertificatesRoute(self).add(to: &router)
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.certificates) { [sharing] body, call throws(CallError) in
            try sharing.answer(body, from: call.caller)
        }
    }

    /// Applies the settings at the start and at a reload; stored certificates are served at once.
    ///
    /// - `serve`: gives the new settings to the listeners, together with the ordered certificates.
    package func adopt(_ published: CertificateNeeds, serve: (HostCertificates) -> Void) {
        let client = published.acme.map {
            ACMEClient($0, state: state, version: version, logger: logger)
        }
        let added: [String] = state.change { certificates in
            let added = certificates.adopt(published)
            authority.withLock { $0 = client }
            _ = certificates.chooseCertificates()
            serve(certificates.servedCertificates)
            return added
        }
        guard let settings = published.acme else { return }
        state.restore(added, for: settings, logger: logger)
        state.change { publish(&$0) }
        if !isRunning.exchange(true, ordering: .relaxed) { Task { await run() } }
    }

    package func membersChanged() { state.wake() }

    /// Ends the rounds and the orders.
    package func stop() { state.end() }

    package var readings: Readings { statistics.withLock { Readings(Self.metrics, of: $0) } }

    package var facts: CertificateFacts {
        var facts = statistics.withLock(\.facts)
        facts.add(filesOf: sites)
        facts.storeFailure = facts.storeFailure ?? state.storeHang?.words
        return facts
    }

    /// Returns the present state, once the listeners have its certificates.
    func published() -> GatewayCertificates {
        state.change(isQuiet: true) { certificates in
            publish(&certificates)
            return certificates
        }
    }

    // MARK: Rounds

    private func run() async {
        await withDiscardingTaskGroup { tasks in
            for await _ in state.changes {
                let start = MonotonicClock.now
                let work = plan()
                begin(work, in: &tasks)
                let end = MonotonicClock.now
                alarm.set(to: end + .seconds(work.pause)) { [state] in state.wake() }
                // With thousands of hosts, planning must leave the CPU to the visitors.
                let rest = min(max(.milliseconds(50), (end - start) * 4), .seconds(2))
                try? await Task.sleep(for: rest)
            }
            tasks.cancelAll()
        }
    }

    private func plan() -> Work {
        let (isOn, isAlone) = state.read { ($0.settings != nil, $0.peers.isEmpty) }
        let view = directory.follow(isGateway: isOn, isAlone: isAlone, at: Moment.now.steady)
        return state.change(isQuiet: true) { certificates in
            certificates.follow(isOn ? view.tags : [:], left: view.left, delay: view.delay)
            certificates.prepareAccount()
            let mayOrder = certificates.delay == nil
            let round = Round(&certificates.table, mayOrder: mayOrder)
            publish(&certificates)
            let table = certificates.table
            let exchanges = certificates.peers.beginExchanges(at: table.now.steady) {
                round.sources.contains($0)
                    || table.reports.confirmed(by: $0) < table.reports.version
            }
            let isWaiting = isOn && !mayOrder || !round.sources.isEmpty
            return Work(
                round: round,
                exchanges: exchanges,
                authority: authority.withLock { $0 },
                unsaved: table.unsaved,
                pause: isWaiting ? 1 : min(max(1, round.pause), 10)
            )
        }
    }

    /// Gives the listeners the best certificates, and the findings their facts.
    private func publish(_ certificates: inout GatewayCertificates) {
        if certificates.chooseCertificates() { sites.show(certificates.servedCertificates) }
        let facts = certificates.facts
        statistics.withLock { $0.facts = facts }
    }

    private func begin(_ work: Work, in tasks: inout DiscardingTaskGroup) {
        for peer in work.exchanges {
            tasks.addTask { [self] in
                await sharing.exchange(with: peer, asksForCertificates: true)
                state.change { $0.peers.endExchange(with: peer) }
            }
        }
        if !work.unsaved.isEmpty, !isSaving.exchange(true, ordering: .relaxed) {
            // A stop must not cancel the write of a new certificate.
            Task { await save(work.unsaved) }
        }
        guard let authority = work.authority else { return }
        for attempt in work.round.orders {
            tasks.addTask { [self] in
                var order = OrderRun(
                    attempt: attempt,
                    authority: authority,
                    sharing: sharing,
                    test: test
                )
                guard let isIssued = await order.run() else { return }
                statistics.withLock { if isIssued { $0.issued += 1 } else { $0.failed += 1 } }
            }
        }
        for (host, kind) in work.round.inquiries {
            tasks.addTask { [self] in await inquire(kind, on: host, at: authority) }
        }
    }

    private func inquire(_ kind: Round.Inquiry, on host: String, at authority: ACMEClient)
        async
    {
        switch kind {
        case .advice:
            let asked = state.read { $0.table.hosts[host]?.current }
            let advice = await authority.advice(on: asked?.renewalIdentifier)
            state.change { $0.table.finishAdvice(advice, on: asked?.fingerprint, for: host) }
        case .test:
            let hasPassed = await test.failure(at: host) == nil
            state.change { $0.table.finishTest(for: host, hasPassed: hasPassed) }
        }
    }

    private func save(_ hosts: Set<String>) async {
        var hasFailed = false
        for host in hosts {
            do { try await state.save(host) } catch { hasFailed = true }
        }
        if hasFailed {
            state.wake()
            try? await Task.sleep(for: .seconds(10))
        }
        isSaving.store(false, ordering: .relaxed)
        state.wake()
    }
}

extension GatewayCertificates {
    /// Takes the tags of the other live gateways, and why there may be more.
    fileprivate mutating func follow(
        _ tags: [String: String],
        left: Set<String>,
        delay given: Delay?
    ) {
        let now = table.now.steady
        var next = peers
        let gone = next.follow(tags, left: left, at: now)
        // A gateway that is gone has left its last history.
        if !gone.isEmpty { for host in table.hosts.keys { table.learn(about: host) } }
        for name in gone { table.reports.forget(name) }
        peers = next
        let awaited = peers.awaited
        delay =
            given
            ?? (!awaited.isEmpty ? .gateways(awaited) : peers.isSettled(at: now) ? nil : .settling)
    }
}
