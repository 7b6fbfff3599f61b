// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import LinkDiagnosis
import Memberlist

/// A member that is not alive though it has not left, or that lives and is in trouble.
struct MemberTrouble: Equatable, Sendable {
    var name: String
    var address: String
    var state: Member.State
    /// When it got into that state, in milliseconds since 1970.
    var since: Int64
    /// `nil` if nothing explains the trouble.
    var diagnosis: Diagnosis?
    /// What the diagnosis rests on, a sentence each.
    var evidence: [String] = []

    var cause: MemberCause { diagnosis?.cause ?? .unexplained }
    /// The code of its finding.
    var code: String { cause.rawValue }

    var severity: Severity {
        state == .dead ? .error : FindingCode(rawValue: code)?.severity ?? .warning
    }

    /// What is wrong, and why, as a sentence.
    var summary: String {
        let words =
            switch state {
            case .alive where [.processEnded, .unresponsive, .unreachable].contains(cause):
                "\(name) has a problem"
            case .alive: "\(name) is alive, but has a problem"
            case .suspect: "\(name) does not respond, and will soon be declared dead"
            case .dead: "\(name) is dead"
            case .left: "\(name) has left"
            }
        return "\(words): \(explained.reason)."
    }

    private var explained: Diagnosis { diagnosis ?? Diagnosis(.unexplained, of: name, at: address) }

    var finding: FindingBody {
        FindingBody(
            code: code,
            severity: severity.rawValue,
            member: name,
            since: Timestamp.rfc3339(unixMilliseconds: since),
            summary: summary,
            advice: explained.advice,
            evidence: evidence
        )
    }
}
