// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import GatewayRequests
import GatewayTraffic
import Memberlist
import Synchronization

/// Writes the beginnings and ends of findings to the history, for a node and for an observer.
final class FindingRecorder: Sendable {
    /// How long failures are collected for the entry that reports their beginning.
    private static let onsetDelay: Duration = .seconds(3)

    private let tracker: Mutex<FindingTracker> = Mutex(FindingTracker())

    /// Examines a node again and again, until it has stopped; that asks no other member.
    func follow(_ examination: SelfExamination, every interval: Duration) {
        // Requests can fail and recover between two examinations.
        let onsets: Task<Void, any Error> = Task { [weak self] in
            for await _ in examination.monitor.onsets {
                try await Task.sleep(for: Self.onsetDelay)
                _ = await self?.examine(examination)
            }
        }
        Task { [weak self] in
            defer { onsets.cancel() }
            while true {
                try await Task.sleep(for: interval)
                guard await self?.examine(examination) == true else { return }
            }
        }
    }

    /// Examines a node once, and returns whether it still runs.
    private func examine(_ examination: SelfExamination) async -> Bool {
        let access: NodeAccess = examination.access
        let found: SelfExamination.Result
        do { found = try await examination.examine() } catch {
            return error.body.code != Problem.nodeStopped.body.code
        }
        guard !found.report.isLeaving else { return false }
        record(
            found.assessment.findings,
            by: found.report.name,
            access.roster.soFar,
            in: examination.history,
            of: access.node
        )
        return true
    }

    /// Records what has changed; a finding that is not about one member is listed under `name`.
    func record(
        _ findings: [FindingBody],
        by name: String,
        _ roster: RosterSnapshot,
        in history: MemberHistory,
        of source: any MemberSource
    ) {
        let changes: [FindingTracker.Change] = tracker.withLock {
            $0.update(findings, knowsMembers: roster.isComplete)
        }
        guard !changes.isEmpty else { return }
        source.perform {
            for change in changes {
                let subject: String = change.finding.member ?? name
                let type: HistoryType = change.hasEnded ? .findingEnd : .findingBegin
                history.append(type, of: subject) { number, at in
                    let member: Member? = roster.snapshot.member(named: subject)
                    return HistoryEntryBody(
                        number: number,
                        at: at,
                        type: type.rawValue,
                        member: subject,
                        address: member?.address ?? "",
                        incarnation: member?.incarnation ?? 0,
                        cause: change.finding.code,
                        summary: (change.hasEnded ? "No longer found: " : "")
                            + change.finding.summary,
                        evidence: (change.hasEnded ? [] : change.finding.evidence).map {
                            EvidenceBody(at: at, kind: "finding", text: $0)
                        }
                    )
                }
            }
        }
    }
}
