// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import TextForms

/// Decides which members are asked for their findings, and what their answers and silences mean.
///
/// Members with the same tag have the same problems, so a few of them speak for a large group.
struct FindingPoll: Sendable {
    enum Answer: Sendable {
        case findings(SharedFindings)
        /// The member runs a release whose protocol this node does not speak.
        case tooOld(FindingBody)
        /// The member is another program, or one of the two has no lanes.
        case unable
        case silent
    }

    /// An earlier answer, for the time when its member does not answer.
    struct Copy: TaggedDocument {
        /// A copy names its member, so it cannot stand for another one with the same tag.
        struct Tag: Hashable, Sendable {
            let member: String
            let value: FindingTag
        }

        let shared: SharedFindings
        let member: String
        /// Milliseconds since 1970.
        let at: Int64

        var tag: Tag? { Tag(member: member, value: FindingTag(shared, toldBy: member)) }
    }

    /// Members that one poll asks.
    static let callLimit: Int = 128
    /// Members with the same tag that are all asked; `Assessment` shows as many one by one.
    private static let smallGroup: Int = 5
    /// Members that are asked for a larger group.
    private static let speakers: Int = 3

    /// The members with something to tell, by their tag; the worst first.
    private let groups: [(tag: FindingTag, names: [String])]
    /// The members that have lanes and no tag.
    private let untagged: [String]
    /// The number of members whose tag says that they have nothing to tell.
    let quiet: Int
    private let withoutLanes: Int
    private var answers: [String: Answer] = [:]

    /// Takes the other members that are alive; with `asksQuiet` the tag `0` counts as no tag.
    init(_ members: [(name: String, tag: FindingTag?, hasLanes: Bool)], asksQuiet: Bool = false) {
        var byTag: [FindingTag?: [String]] = [:]
        for member in members where member.hasLanes {
            byTag[asksQuiet && member.tag == .nothing ? nil : member.tag, default: []].append(
                member.name
            )
        }
        untagged = byTag.removeValue(forKey: nil) ?? []
        quiet = byTag.removeValue(forKey: .nothing)?.count ?? 0
        withoutLanes = members.count { !$0.hasLanes }
        groups = byTag.compactMap { tag, names in tag.map { ($0, names) } }
            .sorted { ($1.tag.rank, $0.names[0]) < ($0.tag.rank, $1.names[0]) }
    }

    var firstRound: [String] {
        let speakers = groups.flatMap { _, names in
            names.count > Self.smallGroup ? Array(names.prefix(Self.speakers)) : names
        }
        return Array((speakers + untagged).filter { answers[$0] == nil }.prefix(Self.callLimit))
    }

    /// The rest of the groups for which no member could speak, within the calls that are left.
    func secondRound(after calls: Int) -> [String] {
        let open = groups.filter { speaker(of: $0) == nil }.flatMap(\.names)
        return Array(open.filter { answers[$0] == nil }.prefix(Self.callLimit - calls))
    }

    mutating func take(_ answer: Answer, of member: String) { answers[member] = answer }

    /// A member whose answer still has the causes that the group's tag names.
    private func speaker(of group: (tag: FindingTag, names: [String])) -> String? {
        group.names.first { name in
            guard case .findings(let shared) = answers[name] else { return false }
            return FindingTag(shared, toldBy: name) == group.tag
        }
    }

    /// Sums the answers up; `copies` has those of former polls, and gets the new ones.
    func result(copies: inout TaggedDocuments<Copy>, at now: Int64) -> MemberReports {
        var reports = MemberReports()
        reports.coverage.current += quiet
        reports.coverage.unable = withoutLanes
        let announced: [Copy.Tag] = groups.flatMap { tag, names in
            names.map { Copy.Tag(member: $0, value: tag) }
        }
        copies.keep(only: Set(announced))
        for group in groups {
            let speaker = speaker(of: group)
            let unasked = speaker == nil ? [] : group.names.filter { answers[$0] == nil }
            reports.coverage.current += unasked.count
            for name in group.names where speaker == nil || answers[name] != nil {
                if case .findings(let shared) = answers[name] {
                    reports.add(shared, of: name, alike: name == speaker ? unasked : [], at: now)
                    copies.add(Copy(shared: shared, member: name, at: now))
                } else if case .tooOld(let finding) = answers[name] {
                    reports.add(tooOld: finding, of: name)
                } else if let copy = copies.byTag[Copy.Tag(member: name, value: group.tag)] {
                    reports.add(old: copy, of: name)
                } else {
                    reports.miss(name, announcing: answers[name] == nil ? nil : group.tag)
                }
            }
        }
        for name in untagged {
            switch answers[name] {
            case .findings(let shared): reports.add(shared, of: name, at: now)
            case .tooOld(let finding): reports.add(tooOld: finding, of: name)
            case .unable: reports.coverage.unable += 1
            case .silent, nil: reports.miss(name, announcing: nil)
            }
        }
        return reports
    }
}

/// What the other members add to `status`.
struct MemberReports: Sendable {
    private(set) var findings: [FindingBody] = []
    fileprivate(set) var coverage = StatusBody.Reports()
    private var gaps: [String] = []
    /// How old the self-checks behind the members' tags are, at most.
    var age: Duration = .zero

    /// The same with only the findings about members that have stopped.
    var absences: MemberReports {
        var reports = MemberReports()
        reports.findings = findings.filter { $0.kind?.isOfAbsentMember == true }
        reports.gaps = gaps
        return reports
    }

    /// What the members could not check, and whose findings are not known.
    var unchecked: [String] {
        let missing = coverage.missing
        let sentence =
            "The present findings of \(missing.inWords) are not known. To test the links: "
            + "pingctl doctor."
        return (missing.isEmpty ? [] : [sentence]) + gaps.prefix(SharedFindings.findingLimit)
    }

    fileprivate mutating func add(
        _ shared: SharedFindings,
        of member: String,
        alike: [String] = [],
        at now: Int64
    ) {
        findings += shared.attributed(to: member, alike: alike, at: now)
        gaps += shared.unchecked
        coverage.current += 1
    }

    fileprivate mutating func add(old copy: FindingPoll.Copy, of member: String) {
        findings += copy.shared.attributed(to: member, at: copy.at)
        coverage.missing.append(member)
    }

    fileprivate mutating func add(tooOld finding: FindingBody, of member: String) {
        findings.append(finding)
        coverage.older.append(member)
    }

    fileprivate mutating func miss(_ member: String, announcing tag: FindingTag?) {
        coverage.missing.append(member)
        guard case .found(let level, _) = tag, level != .unknown else { return }
        var finding = FindingBody(
            .findingsMissing,
            as: level == .error ? .error : .warning,
            of: member,
            "\(member) announces \(level == .error ? "an error" : "a warning"), but has not told "
                + "which.",
            advice: "On \(member), run pingctl status --local."
        )
        finding.reportedBy = [member]
        findings.append(finding)
    }
}
