// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import GatewayAPI
import GatewayCluster
import GatewayJobs
import GatewayMessages
import GatewayRequests
import GatewayTraffic
import Memberlist
import Reactor
import Synchronization

/// Decides when a node checks itself without being asked.
///
/// A self-check takes as much CPU time as two seconds of an idle node. So it is rare, and comes
/// early after the events that can begin a problem.
package final class SelfCheckTimer: Sendable {
    private struct State: Sendable {
        var hasStarted: Bool = false
        var nextRecord: Instant = .origin
        /// This node's metadata, which changes with its instances and its disk for jobs.
        var metadata: [UInt8]?
    }

    /// How long news is collected for one self-check.
    private static let delay: Duration = .seconds(1)
    /// The same for failing requests, so that the history's entry has some statistics.
    private static let onsetDelay: Duration = .seconds(3)

    private let own: OwnFindings
    private let recorder = FindingRecorder()
    /// The time between two self-checks of a quiet node, and between two entries of the history.
    let interval: Duration
    private let alarm = Alarm()
    private let memberAlarm = Alarm()
    private let state = Mutex(State())

    init(_ own: OwnFindings, interval: Duration) {
        self.own = own
        self.interval = interval
    }

    func start() {
        let selfCheck = own.selfCheck
        state.withLock {
            $0.hasStarted = true
            $0.nextRecord = MonotonicClock.now + interval
        }
        selfCheck.feed.whenTroubled { [weak self] in
            // Hundreds of self-checks a second would prolong the load that they find.
            if self?.own.isLoadedByJoins == false { self?.checkSoon() }
        }
        selfCheck.queues.whenDiskIsTroubled { [weak self] in self?.checkSoon() }
        selfCheck.tokens.whenPersisting { [weak self] in self?.checkSoon() }
        selfCheck.traffic.whenSitesChange { [weak self] in self?.checkSoon() }
        // Requests can fail and recover between two self-checks.
        Task { [weak self, onsets = selfCheck.traffic.onsets] in
            for await _ in onsets {
                try await Task.sleep(for: Self.onsetDelay)
                await self?.check(records: true)
            }
        }
        // A node that has not joined by then has a finding.
        scheduleCheck(after: min(interval, Self.onsetDelay))
    }

    package func checkSoon() { scheduleCheck(after: Self.delay) }

    /// A change of another member matters to a node with sites, forwards or instances.
    ///
    /// Any other node checks itself only to learn a gateway's new sites, or to see whether a
    /// retired member is replaced.
    package func membersChanged() {
        memberAlarm.set(to: MonotonicClock.now + Self.delay) { [weak self] in
            guard let self else { return }
            let metadata = own.selfCheck.access.roster.localMember?.metadata
            let former = state.withLock { exchange(&$0.metadata, with: metadata) }
            let traffic: TrafficFeature = own.selfCheck.traffic
            let isConcerned =
                traffic.hasUsers || own.hasInstances || traffic.lacksSites
                || own.selfCheck.history.hasUnreplacedMembers
            guard former ?? metadata != metadata || isConcerned else { return }
            await check(records: false)
        }
    }

    private func scheduleCheck(after time: Duration) {
        alarm.set(to: MonotonicClock.now + time) { [weak self] in
            await self?.check(records: false)
        }
    }

    private func check(records: Bool) async {
        guard state.withLock(\.hasStarted) else { return }
        let found: SelfCheck.Result
        do { found = try await own.runSelfCheck() } catch {
            if error.body.code != Problem.nodeStopped.body.code { scheduleCheck(after: interval) }
            return
        }
        guard !found.report.isLeaving else { return }
        let now = MonotonicClock.now
        let isDue = state.withLock { state in
            guard records || now >= state.nextRecord else { return false }
            state.nextRecord = now + interval
            return true
        }
        if isDue { record(found) }
        let isWatchful = own.isTroubled || found.hasWaitingWork || own.selfCheck.traffic.hasUsers
        let rest = state.withLock(\.nextRecord) - now
        scheduleCheck(after: isWatchful ? min(rest, interval / 3) : rest)
    }

    private func record(_ found: SelfCheck.Result) {
        let access = own.selfCheck.access
        recorder.record(
            found.assessment.findings,
            by: found.report.name,
            access.roster.soFar,
            in: own.selfCheck.history,
            of: access.node
        )
    }
}

extension SelfCheck.Result {
    /// Whether jobs or messages wait, which becomes a finding as time passes.
    fileprivate var hasWaitingWork: Bool {
        queues?.queues.contains { $0.bytes > 0 } == true || queues?.stopped.isEmpty == false
            || node.storage.map { $0.backlog > 0 || !$0.outbox.isEmpty } == true
    }
}
