// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster

/// The reply of the method `pingd.findings` (docs/internals/formats.md).
extension SharedFindings {
    private struct Reply: APIBody {
        let findings: [FindingBody]
        let unchecked: [String]
        let incarnation: UInt32?
        let version: String?
        /// Without this field, 0.9.0 takes the member for an older release.
        var keepsLosses: Bool? = true
    }

    var json: [UInt8] {
        Reply(findings: findings, unchecked: unchecked, incarnation: incarnation, version: version)
            .json
    }

    init(json: [UInt8]) throws {
        let reply = try Reply(json: json)
        self.init()
        findings = reply.findings.prefix(Self.findingLimit).map(\.bounded)
        unchecked = reply.unchecked.cut(to: Self.gapLimit, at: 512)
        incarnation = reply.incarnation
        version = reply.version?.cut(at: 64)
    }
}

extension FindingBody {
    /// What this node keeps of another member's finding; an unknown severity becomes a warning.
    var bounded: FindingBody {
        var finding = FindingBody(
            code: code.cut(at: 64),
            severity: (Severity(rawValue: severity) ?? .warning).rawValue,
            member: member?.cut(at: 512),
            members: members?.cut(to: 20, at: 512),
            since: since.flatMap(Timestamp.unixMilliseconds(rfc3339:))
                .map { Timestamp.rfc3339(unixMilliseconds: $0) },
            summary: summary.cut(at: 1_024),
            advice: advice.cut(at: 1_024),
            evidence: evidence.cut(to: 8, at: 512)
        )
        finding.subject = subject?.cut(at: 512)
        return finding
    }
}
