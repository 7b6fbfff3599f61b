// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import TextForms

/// What a node tells the others for their `status`: the findings that they cannot make themselves.
package struct SharedFindings: Equatable, Sendable {
    /// Findings and unchecked sentences that a member tells.
    package static let findingLimit: Int = 32
    package static let gapLimit: Int = 4
    /// Milliseconds for which a link must fail; a crash looks like that until it is gossiped.
    private static let linkTime: Int64 = 15_000

    /// Errors and warnings, the most severe first.
    package var findings: [FindingBody] = []
    package var unchecked: [String] = []
    /// The member's incarnation, which grows with each change of its tags.
    package var incarnation: UInt32?
    /// The member's version of pingd; `nil` from 0.9.0.
    package var version: String?

    package init() {}

    /// Selects from a node's own findings; `now` is in milliseconds since 1970.
    package init(
        _ all: [FindingBody],
        recovering: [String] = [],
        of node: NodeFacts,
        isAlive: (String) -> Bool,
        at now: Int64
    ) {
        let shared = all.filter { finding in
            guard !finding.isNote, finding.kind?.isSeenByAll != true else { return false }
            let others = finding.allMembers.filter { $0 != node.name }
            guard !others.isEmpty, finding.kind?.isOfAbsentMember != true else { return true }
            let start = finding.since.flatMap(Timestamp.unixMilliseconds(rfc3339:)) ?? now
            return finding.kind != .instanceFlapping && others.allSatisfy(isAlive)
                && now - start >= Self.linkTime
        }
        findings = Array(shared.prefix(Self.findingLimit))
        if shared.count > findings.count {
            findings[findings.count - 1].evidence.insert(
                "\(node.name) has \(shared.count - findings.count) more findings.",
                at: 0
            )
        }
        unchecked = Array((NodeRules.uncheckedWork(node) + recovering).prefix(Self.gapLimit))
    }

    /// Adds a gap if gossip has not brought the member's latest tags, on which promises rest.
    package mutating func compare(with heard: UInt32, of member: String) {
        guard let incarnation, incarnation > heard else { return }
        unchecked.append("The latest change of \(member) has not reached this node yet.")
    }

    /// Is the same for members with the same problems, whatever their names and statistics.
    package func digest(toldBy member: String) -> UInt32 {
        let causes = findings.map { finding in
            let others = finding.allMembers.filter { $0 != member }
            return ([finding.code, finding.severity, finding.subject ?? ""] + others)
                .joined(separator: "\0")
        }
        var hash = FNVHash()
        for cause in causes.sorted() { hash.add(terminated: cause) }
        return UInt32(truncatingIfNeeded: hash.value ^ hash.value >> 32)
    }

    /// The findings as `status` shows them, if `member` has told them and `alike` have the same.
    package func attributed(to member: String, alike: [String] = [], at time: Int64)
        -> [FindingBody]
    {
        let reportedAt = Timestamp.rfc3339(unixMilliseconds: time)
        return findings.flatMap { told in
            ([member] + alike).map { name in
                var finding = told
                if told.member == member { finding.member = name }
                finding.reportedBy = [name]
                finding.reportedAt = reportedAt
                return finding
            }
        }
    }
}

/// Makes one finding of those that several members have of one cause.
struct FindingMerger {
    /// Findings of other members in one answer; errors come first.
    private static let limit: Int = 200

    private var order: [FindingCause] = []
    private var told: [FindingCause: FindingBody] = [:]

    init(_ findings: [FindingBody]) {
        for finding in findings {
            let cause = finding.cause
            if told[cause]?.merge(finding) == nil {
                told[cause] = finding
                order.append(cause)
            }
        }
    }

    /// Adds to this node's findings what other members have told of the same causes.
    mutating func absorb(into own: [FindingBody]) -> [FindingBody] {
        own.map { finding in
            var finding = finding
            if let other = told.removeValue(forKey: finding.cause) { finding.merge(other) }
            return finding
        }
    }

    /// What no finding of this node has absorbed.
    var rest: [FindingBody] { order.compactMap { told[$0] } }

    static func bounded(_ findings: [FindingBody]) -> [FindingBody] {
        var shown = Array(findings.bySeverity.prefix(limit))
        if findings.count > limit {
            let count = findings.count - limit
            shown[limit - 1].evidence.append("\(count) more findings are not shown.")
        }
        return shown
    }
}

/// What stays the same while a problem lasts, and at each member that sees it.
package struct FindingCause: Hashable, Sendable {
    fileprivate let code: String
    package let members: [String]
    fileprivate let subject: String?
}

extension FindingBody {
    package var cause: FindingCause {
        FindingCause(
            code: code,
            members: kind?.isCausedBySubject == true ? [] : allMembers,
            subject: subject
        )
    }

    /// The members that the finding is about.
    var allMembers: [String] { members?.sorted() ?? member.map { [$0] } ?? [] }

    /// Keeps the words of the more severe finding, and the earlier beginning.
    fileprivate mutating func merge(_ other: FindingBody) {
        let reporters = (reportedBy.take() ?? []) + (other.reportedBy ?? [])
        let start = [since, other.since].compactMap(\.self).min()
        if other.isError && !isError || isNote && !other.isNote { self = other }
        reportedBy = reporters
        since = start
    }
}

extension FindingBody {
    /// Whether members that lack CPU time for a moment cause such a warning.
    package var mayComeFromLoad: Bool {
        let kinds: [FindingCode?] = [
            .selfImpaired, .unresponsive, .lossyLink, .slowLink, .packetsLost,
        ]
        return !isError && kinds.contains(kind)
    }
}
