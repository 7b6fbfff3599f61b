// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import TextForms

/// The lasting differences between the views of several members.
///
/// News takes time, so the collectors leave out what may pass. `inspect` and the observer ask
/// twice; the doctor asks once, because a pingd member tells which of its entries are new.
package struct ViewFacts: Sendable {
    /// What shows that a member lives.
    package enum SignOfLife: Sendable {
        case answersPings
        /// These members have listed it as alive or suspect, twice.
        case listedBy([String])
    }

    /// Living `members` that `doubters` do not list as living.
    package typealias Dispute = (members: [String], doubters: [String], sign: SignOfLife)
    /// The living members that one list lacks, and those that it has beyond the asker's.
    package typealias List = (name: String, missing: [String], extra: [String])
    /// How far a node's clock is ahead of the asker's, and the greatest error, in milliseconds.
    package typealias Node = (name: String, version: String, clockOffset: Int64, clockError: Int64)

    let disputes: [Dispute]
    /// The member that has collected the views; `nil` from outside.
    package var asker: String?
    package var lists: [List] = []
    /// The pingd members; other programs tell neither a clock nor a version.
    package var nodes: [Node] = []

    package init(disputes: [Dispute]) { self.disputes = disputes }
}

/// Judges where members disagree: about each other, the time, and the version of pingd.
package struct ViewRules: Sendable {
    /// Smaller differences between clocks are not reported, in milliseconds.
    private static let clockTolerance: Int64 = 2_000

    let views: ViewFacts

    var findings: [FindingBody] { disputes + memberships + clocks + versions }

    private var disputes: [FindingBody] {
        firstFindings(of: views.disputes) { members, doubters, sign in
            let claim: String
            var evidence: [String] = []
            switch sign {
            case .answersPings: claim = "responds to pings, but is dead"
            case .listedBy(let holders):
                let verb: String = members.count == 1 ? "is" : "are"
                claim = "\(verb) alive for some members, but dead or unknown"
                evidence = ["Alive or suspect for \(listed(holders)), in two polls."]
            }
            return FindingBody(
                .viewsDiffer,
                of: members.count == 1 ? members[0] : nil,
                "\(listed(members)) \(claim) for \(listed(doubters)).",
                advice: "Check the network between them, and whether each has joined the others.",
                evidence: evidence
            )
        }
    }

    /// Findings about members that some do not know at all.
    private var memberships: [FindingBody] {
        let witnesses: [ViewFacts.List] = views.lists
        var missedBy: [String: Int] = [:]
        for witness in witnesses {
            for name in witness.missing { missedBy[name, default: 0] += 1 }
        }
        // A member that most witnesses do not know has met only a few others.
        var strangers = missedBy.filter { 2 * $0.value > witnesses.count }.map(\.key)
        var knownBy: [String: Int] = [:]
        for witness in witnesses {
            for name in witness.extra { knownBy[name, default: 0] += 1 }
        }
        let unknownHere = knownBy.filter { 2 * $0.value >= witnesses.count }.map(\.key).sorted()
        strangers += knownBy.filter { 2 * $0.value < witnesses.count }.map(\.key)
        let known = Set(strangers)
        var findings: [FindingBody] = []
        if !strangers.isEmpty {
            findings.append(
                FindingBody(
                    .partialView,
                    of: strangers.count == 1 ? strangers[0] : nil,
                    "Most members do not have \(strangers.sorted().inWords) in their lists.",
                    advice: Self.joining
                )
            )
        }
        for witness in witnesses {
            let missing = witness.missing.filter { !known.contains($0) }
            if !missing.isEmpty { findings.append(Self.partialView(of: witness.name, missing)) }
        }
        if let asker = views.asker, !unknownHere.isEmpty {
            findings.append(Self.partialView(of: asker, unknownHere))
        }
        return findings
    }

    private static let joining =
        "Join them with pingctl join ADDRESS, then find out why they could not reach each other."

    private static func partialView(of name: String, _ missing: [String]) -> FindingBody {
        FindingBody(
            .partialView,
            of: name,
            "\(name) does not have \(missing.inWords) in its list, but other members see them "
                + "alive.",
            advice: joining
        )
    }

    /// Members whose clock is not that of most.
    private var clocks: [FindingBody] {
        let witnesses = views.nodes
        let offsets = witnesses.map(\.clockOffset).sorted()
        guard offsets.count > 1 else { return [] }
        let middle = offsets[(offsets.count - 1) / 2]
        let wrong = witnesses.filter { witness in
            abs(witness.clockOffset - middle) > Self.clockTolerance + witness.clockError
        }
        guard let first = wrong.first else { return [] }
        func words(_ witness: ViewFacts.Node) -> String {
            let seconds = (witness.clockOffset - middle) / 1_000
            let direction = seconds < 0 ? "behind" : "ahead of"
            return "The clock of \(witness.name) is \(abs(seconds)) s \(direction) the others."
        }
        // Two clocks that differ do not show which one is wrong.
        let summary =
            witnesses.count == 2
            ? "The clocks of \(witnesses.map(\.name).inWords) differ by "
                + "\((offsets[1] - offsets[0]) / 1_000) s."
            : wrong.count == 1 ? words(first) : "The clocks of \(wrong.count) members are wrong."
        return [
            FindingBody(
                .clockOff,
                of: wrong.count == 1 && witnesses.count > 2 ? first.name : nil,
                summary,
                advice: "Synchronise the clocks of all machines with NTP.",
                evidence: wrong.count == 1 ? [] : wrong.prefix(20).map(words)
            )
        ]
    }

    /// The finding about a member whose release this one cannot work with; `nil` for any other.
    package static func tooOld(_ member: String, _ version: String) -> FindingBody? {
        let numbers = version.split(separator: ".").prefix(2).compactMap { Int($0) }
        guard numbers.count == 2, numbers.lexicographicallyPrecedes([0, 9]) else { return nil }
        return FindingBody(
            .memberTooOld,
            of: member,
            "\(member) runs pingd \(version), which is too old to work with this release.",
            advice: "Upgrade \(member) now; until then, its messages, jobs and requests may fail."
        )
    }

    /// The last release works with this one; the note tells that an upgrade is not complete.
    private var versions: [FindingBody] {
        let tooOld = views.nodes.compactMap { Self.tooOld($0.name, $0.version) }
        guard tooOld.isEmpty else { return tooOld }
        let versions = Dictionary(grouping: views.nodes, by: \.version)
            .sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
        guard versions.count > 1 else { return [] }
        return [
            FindingBody(
                .versionsDiffer,
                "The members run \(versions.count) versions of pingd.",
                advice:
                    "Update the older members at a convenient time; the versions work together.",
                evidence: versions.prefix(10).map { version, members in
                    "\(version): \(members.map(\.name).sorted().inWords)."
                }
            )
        ]
    }
}
