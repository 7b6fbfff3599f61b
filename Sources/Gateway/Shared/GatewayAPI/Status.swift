// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /status`: whether anything is wrong in the cluster.
package struct StatusBody: APIBody {
    /// The node that answers.
    package struct Node: APIBody {
        package var name: String
        package var version: String
        /// The advertised gossip address: `ip:port`.
        package var address: String
        package var uptimeSeconds: Double
        /// Lifeguard's local health: 0 is healthy.
        package var healthScore: Int
        package var ready: Bool

        package init(
            name: String,
            version: String,
            address: String,
            uptimeSeconds: Double,
            healthScore: Int,
            ready: Bool
        ) {
            self.name = name
            self.version = version
            self.address = address
            self.uptimeSeconds = uptimeSeconds
            self.healthScore = healthScore
            self.ready = ready
        }
    }

    /// Whose findings the answer has, among the members that are alive.
    package struct Reports: APIBody {
        /// How many members' findings are current, this node's too.
        package var current: Int = 1
        /// The members with the finding `member-too-old`.
        package var older: [String] = []
        /// The members whose findings are old or missing.
        package var missing: [String] = []
        /// How many members report no findings: other programs, and pingd without lanes.
        package var unable: Int = 0

        package init() {}
    }

    /// The requests of the last minute, as `GET /traffic` has them.
    package struct Traffic: APIBody {
        /// The worst first.
        package var sites: [TrafficBody.Site]
        /// How many more sites there are.
        package var omitted: Int
        /// The gateways whose requests are missing.
        package var notKnown: [String]

        package init(sites: [TrafficBody.Site], omitted: Int, notKnown: [String]) {
            self.sites = sites
            self.omitted = omitted
            self.notKnown = notKnown
        }
    }

    /// Whether the verdict is `well`.
    package var ok: Bool
    package var verdict: Verdict
    /// What is recovering or could not be checked, a sentence each.
    package var unchecked: [String]
    /// What the verdict does not cover, a sentence each.
    package var unseen: [String] = []
    /// RFC 3339 with milliseconds, UTC.
    package var at: String
    package var node: Node
    /// `nil` without sites.
    package var traffic: Traffic?
    /// `nil` if the answer is the view of one node.
    package var reports: Reports?
    package var counts: MembersBody.Counts
    /// The most severe first.
    package var findings: [FindingBody]
    package var promises: [PromiseBody]

    package init(
        at: String,
        node: Node,
        counts: MembersBody.Counts,
        findings: [FindingBody],
        unchecked: [String] = [],
        promises: [PromiseBody]
    ) {
        let verdict = Verdict(promises)
        self.promises = promises
        ok = verdict == .well
        self.verdict = verdict
        self.unchecked = unchecked
        self.at = at
        self.node = node
        self.counts = counts
        self.findings = findings
    }
}

/// How urgent a finding is, the most urgent first.
package enum Severity: String, CaseIterable, Sendable {
    /// An operator has to act now.
    case error
    /// An operator has to look into it, but the cluster works.
    case warning
    case note
}

/// Something that is wrong, in `GET /status` and `GET /doctor`.
package struct FindingBody: APIBody {
    /// Names the kind of finding; `docs/reference/findings.md` has a section for each.
    package var code: String
    /// `error`, `warning` or `note`.
    package var severity: String
    /// The member at fault; `nil` if the finding is about the cluster.
    package var member: String?
    /// The two members of a link, or those of a group, if the fault lies between members.
    package var members: [String]?
    /// The service, consumer, topic, recipient, ring or ring instance that the finding is about.
    package var subject: String?
    /// When it began, if that is known: RFC 3339 with milliseconds, UTC.
    package var since: String?
    /// What is wrong, a sentence.
    package var summary: String
    /// What to do, a sentence.
    package var advice: String
    /// What the finding rests on, a sentence each.
    package var evidence: [String]
    /// The other members that have found it; `nil` if only the node that answers has.
    package var reportedBy: [String]?
    /// When another member told these words: RFC 3339 with milliseconds, UTC.
    package var reportedAt: String?
    /// The further findings of this kind that the answer leaves out.
    package var omitted: Int?

    package init(
        code: String,
        severity: String,
        member: String? = nil,
        members: [String]? = nil,
        since: String? = nil,
        summary: String,
        advice: String,
        evidence: [String] = []
    ) {
        self.code = code
        self.severity = severity
        self.member = member
        self.members = members
        self.since = since
        self.summary = summary
        self.advice = advice
        self.evidence = evidence
    }
}

/// The answer to `GET /doctor`: where the views of several members disagree, and why.
package struct DoctorBody: APIBody {
    /// A member that gave no view of its own in time.
    package struct Silent: APIBody {
        package var member: String
        /// Why, a sentence.
        package var reason: String

        package init(member: String, reason: String) {
            self.member = member
            self.reason = reason
        }
    }

    /// Whether the verdict is `well`.
    package var ok: Bool
    package var verdict: Verdict
    /// What is recovering or could not be checked, a sentence each.
    package var unchecked: [String]
    /// What the verdict does not cover, a sentence each.
    package var unseen: [String] = []
    /// RFC 3339 with milliseconds, UTC.
    package var at: String
    /// How many members were asked, the node itself included.
    package var asked: Int
    package var answered: Int
    package var silent: [Silent]
    /// Pairs of living members that were tested in one direction at least.
    package var pairsTested: Int?
    /// All pairs of living members.
    package var pairs: Int?
    /// The most severe first.
    package var findings: [FindingBody]
    package var promises: [PromiseBody]
    /// The tested links, if the client has asked for them.
    package var links: [LinkBody]?

    package init(
        at: String,
        asked: Int,
        answered: Int,
        silent: [Silent],
        findings: [FindingBody],
        unchecked: [String] = [],
        promises: [PromiseBody]
    ) {
        let verdict = Verdict(promises)
        self.promises = promises
        ok = verdict == .well
        self.verdict = verdict
        self.unchecked = unchecked
        self.at = at
        self.asked = asked
        self.answered = answered
        self.silent = silent
        self.findings = findings
    }
}
