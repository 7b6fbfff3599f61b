// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import LinkDiagnosis

/// Kinds of findings beside those of `MemberCause`; the raw value is the code.
///
/// `docs/findings.md` has a section for each code of both.
enum FindingCode: String, CaseIterable, Sendable {
    // MARK: Members

    /// Every other member has fallen silent, so this node itself is probably cut off.
    case isolated
    /// Members speak versions of the gossip protocol that others do not understand.
    case incompatibleVersions = "incompatible-versions"
    /// Lanes of this node lead through a third member.
    case detour
    /// Lanes of this node find no route to members that are alive.
    case noRoute = "no-route"

    // MARK: Services

    case serviceDown = "service-down"
    case instanceFailing = "instance-failing"

    // MARK: One node

    case notJoined = "not-joined"
    /// The address that the node listens on is not one of its machine any more.
    case addressLost = "address-lost"
    /// Alertmanagers wait for this node before they notify, because its name sorts before theirs.
    case nameDelaysAlerts = "name-delays-alerts"
    case journalFailing = "journal-failing"
    case consumerBehind = "consumer-behind"
    /// Messages were deleted while they waited for a reader.
    case messagesLost = "messages-lost"
    /// Durable messages wait, and no reader fetches them.
    case messagesUnread = "messages-unread"
    case inboxFull = "inbox-full"
    /// Durable messages wait for a member that is alive.
    case outboxBlocked = "outbox-blocked"
    case messagesExpired = "messages-expired"
    case outboxFilling = "outbox-filling"
    case deadLetters = "dead-letters"
    case messagesWaiting = "messages-waiting"
    case messagesFailing = "messages-failing"
    case descriptorsLow = "descriptors-low"
    case connectionsRefused = "connections-refused"
    case certificateExpires = "certificate-expires"
    case packetsLost = "packets-lost"
    case packetsDropped = "packets-dropped"
    /// A node with another key or label sends packets to this one.
    case foreignPackets = "foreign-packets"

    // MARK: Several views, for the doctor alone

    /// Some members see another one alive, and some do not.
    case viewsDiffer = "views-differ"
    /// A member does not know others that the rest knows.
    case partialView = "partial-view"
    case clockOff = "clock-off"
    /// Members run different versions of pingd.
    case versionsDiffer = "versions-differ"

    /// Every code that a finding can have.
    static let everyCode = Set(allCases.map(\.rawValue) + MemberCause.allCases.map(\.rawValue))
}

enum Severity: String, CaseIterable, Sendable {
    /// An operator has to act now.
    case error
    /// An operator has to look into it, but the cluster works.
    case warning
    case note

    fileprivate var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}

extension FindingBody {
    init(
        _ code: FindingCode,
        _ severity: Severity,
        of member: String? = nil,
        since: Int64? = nil,
        _ summary: String,
        advice: String,
        evidence: [String] = []
    ) {
        self.init(
            code: code.rawValue,
            severity: severity.rawValue,
            member: member,
            since: since.map { Timestamp.rfc3339(unixMilliseconds: $0) },
            summary: summary,
            advice: advice,
            evidence: evidence
        )
    }

    fileprivate var rank: Int { Severity(rawValue: severity)?.rank ?? Severity.allCases.count }
}

extension [FindingBody] {
    /// Leaves out what only follows from another finding about the same member.
    var withoutEffects: [FindingBody] {
        let lost = Set(filter { $0.code == FindingCode.addressLost.rawValue }.map(\.member))
        let selfImpaired = MemberCause.selfImpaired.rawValue
        let causes = Set(MemberCause.allCases.filter(\.isInNetwork).map(\.rawValue))
            .union([FindingCode.isolated.rawValue])
        let cutOff = Set(filter { causes.contains($0.code) }.map(\.member))
        return filter { finding in
            if causes.contains(finding.code) { return !lost.contains(finding.member) }
            return finding.code != selfImpaired || !cutOff.contains(finding.member)
        }
    }

    /// The most severe first, otherwise in the same order.
    var bySeverity: [FindingBody] {
        enumerated().sorted { ($0.element.rank, $0.offset) < ($1.element.rank, $1.offset) }
            .map(\.element)
    }
}
