// SPDX-License-Identifier: Apache-2.0

package import Counting
import Determinism
import GatewayAPI
package import GatewayCluster
package import Inspection
package import Logging
package import Memberlist
package import Reactor
import Synchronization
import TextForms

/// What an observer looks at, and how.
package struct ObserverSettings: Sendable {
    /// The name in `GET /self` and `GET /status`; the cluster never hears it.
    package var name: String
    package var addresses: [GivenAddress]
    package var look = LookSettings()
    /// The time from the beginning of one round of looks to that of the next.
    package var interval: Duration = .seconds(10)
    /// The age from which a ring's heartbeat is too old; zero if no age is.
    package var heartbeatTimeout: Duration = ClusterSurvey.usualHeartbeatTimeout

    package init(name: String, addresses: [GivenAddress]) {
        self.name = name
        self.addresses = addresses
    }
}

/// A source of members that is no member: it asks members for their tables, again and again.
///
/// `pingd --observe` gives it to its API server in the place of a node.
package final class ClusterObserver: MemberSource {
    /// The result of the latest round of looks.
    struct Round: Sendable {
        var report: SurveyReport
        /// Why a given name has no address, a sentence each.
        var lookupFailures: [String]
    }

    private struct State: Sendable {
        var settings: ObserverSettings
        var inspector: Inspector
        var snapshot: MemberSnapshot
        /// `nil` until the first round has ended.
        var round: Round?
        var hasAnswer: Bool = false
        var answeredLooks: UInt64 = 0
        var failedLooks: UInt64 = 0
    }

    /// What one round hands to the next.
    private struct Progress: Sendable {
        var cycle: LookCycle
        var members = ObservedMembers()
    }

    /// Looks at the same time.
    private static let parallelLooks: Int = 8
    /// No look of a round begins after this time.
    private static let roundTimeLimit: Duration = .seconds(20)

    let startedAt: Instant = MonotonicClock.now
    private let logger: Logger
    private let lookup = GivenAddressLookup()
    private let recorder = FindingRecorder()
    private let state: Mutex<State>
    private let progress: Mutex<Progress>
    /// Held while the delegate is called, which expects one event after the other.
    private let delivery = Mutex<Void>(())

    /// Throws if the system has no threads or descriptors left.
    package init(_ settings: ObserverSettings, logger: Logger) throws(Errno) {
        self.logger = logger
        // Microseconds since 1970, as a node has them: higher than the versions of an earlier run.
        let version = UInt64(max(2, UnixTime.now.microseconds))
        let snapshot = MemberSnapshot(version: version, localName: "", members: [])
        let inspector = try Inspector(settings.look)
        state = Mutex(State(settings: settings, inspector: inspector, snapshot: snapshot))
        progress = Mutex(Progress(cycle: LookCycle(heartbeatTimeout: settings.heartbeatTimeout)))
    }

    // MARK: MemberSource

    package var snapshot: MemberSnapshot { state.withLock { $0.snapshot } }
    package var snapshotVersion: UInt64 { state.withLock { $0.snapshot.version } }
    package var isCurrent: Bool { state.withLock { $0.hasAnswer } }
    package var readiness: Node.Readiness { Node.Readiness(hasReachedCluster: isCurrent) }

    package func perform(_ work: @escaping @Sendable () -> Void) {
        delivery.withLock { _ in work() }
    }

    // MARK: Looking

    var settings: ObserverSettings { state.withLock { $0.settings } }
    /// `nil` until the first round has ended.
    var latestRound: Round? { state.withLock { $0.round } }

    /// Applies other addresses, keys and certificates from the next round on.
    package func update(_ settings: ObserverSettings) throws(Errno) {
        let inspector = try Inspector(settings.look)
        state.withLock { ($0.settings, $0.inspector) = (settings, inspector) }
    }

    /// Looks at the cluster and tells `delegate` of its changes, until the task is cancelled.
    package func run(for delegate: some ObserverDelegate) async {
        async let measuring: Void = measure(for: delegate)
        while !Task.isCancelled {
            let begun = MonotonicClock.now
            let interval = settings.interval
            await lookOnce(for: delegate)
            // Members get a pause even after a round that took longer than the interval.
            try? await Task.sleep(for: max(interval / 10, begun + interval - MonotonicClock.now))
        }
        await measuring
    }

    /// Has the API server take a sample for its charts every 10 s, while the members are known.
    private func measure(for delegate: some NodeDelegate) async {
        while (try? await Task.sleep(for: .seconds(10))) != nil {
            guard isCurrent else { continue }
            let now: Int64 = UnixTime.now.milliseconds
            delegate.didMeasure(
                NodeActivity(atUnixMilliseconds: now, uptime: MonotonicClock.now - startedAt)
            )
        }
    }

    /// Carries out one round; rounds must not overlap.
    func lookOnce(for delegate: some ObserverDelegate) async {
        let (given, inspector) = state.withLock { ($0.settings.addresses, $0.inspector) }
        let found: GivenAddressLookup.Found = await lookup.find(given)
        var next: Progress = progress.withLock { $0 }
        next.cycle.beginRound(given: found.addresses)
        await look(&next.cycle, with: inspector)
        guard !Task.isCancelled else { return }
        var events: [MemberEvent] = []
        if next.cycle.hasAnswer {
            events = next.members.update(
                fresh: next.cycle.fresh.members.map(\.member),
                all: next.cycle.survey.members,
                former: delegate.history.formerMembers,
                at: UnixTime.now.milliseconds
            )
        }
        progress.withLock { [next] in $0 = next }
        let round = Round(report: next.cycle.report, lookupFailures: found.failures)
        log(round, of: next.cycle, events)
        delivery.withLock { _ in
            for event in events { delegate.receive(.changed(event, isSelf: false)) }
            publish(round, next.members.sorted, hasAnswer: next.cycle.hasAnswer)
            delegate.didPublish()
        }
        guard next.cycle.hasAnswer else { return }
        let listed: MemberSnapshot = delegate.roster.soFar.snapshot
        let replaced = Successors(program: next.cycle.survey.program).replaced(
            among: listed.members
        )
        for name in replaced + next.cycle.survey.forgotten(among: listed.members) {
            _ = delegate.history.remove(name, from: listed)
        }
        let judged = ObserverDiagnosis(round, delegate.roster)
        delegate.history.release(judged.spare)
        recorder.record(
            judged.findings,
            by: settings.name,
            judged.members,
            in: delegate.history,
            of: self
        )
    }

    private func look(_ cycle: inout LookCycle, with inspector: Inspector) async {
        let deadline: Instant = MonotonicClock.now + Self.roundTimeLimit
        while MonotonicClock.now < deadline, !Task.isCancelled {
            // Each wrong guess of the transport is an error in a member's log.
            let addresses = cycle.next(inspector.transport == nil ? 1 : Self.parallelLooks)
            guard !addresses.isEmpty else { return }
            await FanOut.ask(addresses) { address in
                await inspector.look(at: address)
            } take: { address, result in
                cycle.record(result, from: address)
                let isAnswered: Bool = (try? result.get()) != nil
                state.withLock {
                    if isAnswered { $0.answeredLooks += 1 } else { $0.failedLooks += 1 }
                }
            }
        }
    }

    private func publish(_ round: Round, _ members: [Member], hasAnswer: Bool) {
        state.withLock { state in
            state.round = round
            guard members != state.snapshot.members || hasAnswer != state.hasAnswer else { return }
            state.hasAnswer = hasAnswer
            // The roster subtracts one while the list is not complete, and its version must grow.
            let version: UInt64 = state.snapshot.version + 2
            state.snapshot = MemberSnapshot(version: version, localName: "", members: members)
        }
    }

    private func log(_ round: Round, of cycle: LookCycle, _ events: [MemberEvent]) {
        let before: Bool? = state.withLock { $0.round == nil ? nil : $0.hasAnswer }
        if cycle.hasAnswer, before != true {
            let program: String = cycle.survey.program?.rawValue ?? ""
            logger.info("observing the cluster", metadata: ["program": "\(program)"])
        } else if !cycle.hasAnswer, before != false {
            let reasons: String = (round.lookupFailures + round.reasons).joined(separator: " ")
            logger.warning("no member answers", metadata: ["reasons": "\(reasons)"])
        }
        for event in events {
            let member: Member = event.member
            logger.info(
                Self.message(for: event),
                metadata: ["name": "\(member.name)", "address": "\(member.address)"]
            )
        }
    }

    private static func message(for event: MemberEvent) -> Logger.Message {
        switch event {
        case .joined: "member joined"
        case .updated, .conflict: "member updated"
        case .suspected: "member suspected"
        case .recovered: "member recovered"
        case .died: "member dead"
        case .left: "member left"
        }
    }

    // MARK: Metrics

    private static let metrics: [Metric<State>] = [
        .counter(
            "observer_looks",
            "Polls of a member's table by --observe.",
            by: "outcome",
            series: [
                .init("answered", named: "observer-looks-answered") { $0.answeredLooks },
                .init("failed", named: "observer-looks-failed") { $0.failedLooks },
            ]
        )
    ]

    private static let roundMetrics: [Metric<Round>] = [
        .gauge("observer_silent_addresses", "Addresses that gave --observe no readable response.") {
            $0.report.silent.count
        }
    ]

    /// Declares the metrics, for a node.
    package static let noReadings =
        Readings(metrics, of: nil) + Readings(roundMetrics, of: nil)
        + Readings(ObserverDiagnosis.metrics, of: nil)

    /// The present numbers; those of the round are missing while no member answers.
    var readings: Readings {
        let state: State = state.withLock { $0 }
        return Readings(Self.metrics, of: state)
            + Readings(Self.roundMetrics, of: state.hasAnswer ? state.round : nil)
    }
}

extension ClusterObserver.Round {
    /// The addresses without a readable view, with pingd's flag in the place of pingctl's.
    var silent: [DoctorBody.Silent] {
        report.silent.map {
            DoctorBody.Silent(
                member: $0.member,
                reason: $0.reason.replacing("--kind", with: "--observe-kind")
            )
        }
    }

    /// Why the first of these addresses are silent, a sentence each.
    var reasons: [String] { silent.prefix(5).map { "\($0.member): \($0.reason)".asSentence } }
}

/// Hears the changes that an observer finds, and remembers the members that are gone.
package protocol ObserverDelegate: NodeDelegate {
    var history: MemberHistory { get }
    var roster: Roster { get }
}
