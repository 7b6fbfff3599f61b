// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import Memberlist
import Reactor
import Synchronization

/// Writes the beginnings and ends of findings to the history, for a node and for an observer.
final class FindingRecorder: Sendable {
    private let tracker = Mutex(FindingTracker())

    /// Records what has changed; a finding that is not about one member is listed under `name`.
    func record(
        _ findings: [FindingBody],
        by name: String,
        _ roster: RosterSnapshot,
        in history: MemberHistory,
        of source: any MemberSource
    ) {
        let changes: [FindingTracker.Change] = tracker.withLock {
            $0.update(findings, knowsMembers: roster.isComplete, at: UnixTime.now.milliseconds)
        }
        guard !changes.isEmpty else { return }
        source.perform {
            for change in changes {
                let subject: String = change.finding.member ?? name
                let type: HistoryType = change.hasEnded ? .findingEnd : .findingBegin
                history.append(type, of: subject, at: change.at) { number, at in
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
