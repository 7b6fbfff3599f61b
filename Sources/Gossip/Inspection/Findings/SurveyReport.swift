// SPDX-License-Identifier: Apache-2.0

import Findings
package import GatewayAPI
package import Reactor
import TextForms
import Wire

/// The findings of a survey, and what it leaves unknown; a pure function of the views.
package struct SurveyReport: Equatable, Sendable {
    /// The number of addresses that were to be asked.
    package var asked: Int
    package var answered: Int
    /// The addresses without a view or with a state that cannot be read, and why.
    package var silent: [DoctorBody.Silent]
    /// The most severe first.
    package var findings: [FindingBody]
    /// Whether views differ in a way that no second look has confirmed or refuted yet.
    package var needsSecondLook: Bool
    /// What was to be checked and was not, a sentence each; `silent` has the details.
    package var unchecked: [String]

    package var unseen: [String] = []
    package var promises: [PromiseBody] = []
    /// The names of the members that have left, and whose tags are not known.
    package var untaggedLeaves: [String] = []
    /// When the last view came, in milliseconds since 1970.
    package let time: Int64

    package var verdict: Verdict { Verdict(promises) }
    /// Whether all that was to be checked has been checked.
    package var isComplete: Bool { unchecked.isEmpty }
    /// Whether there is an error or a warning.
    package var isWrong: Bool { verdict == .wrong }

    /// - Parameters:
    ///   - survey: the latest views.
    ///   - earlier: the views some seconds before. A difference is a finding only if both surveys
    ///     have it, between members that have answered again since.
    ///   - given: addresses that were to be asked, beside those of living members.
    ///   - judgesServices: false for an observer, which judges its own list of members.
    package init(
        _ survey: ClusterSurvey,
        earlier: ClusterSurvey?,
        given: [SocketAddress] = [],
        judgesServices: Bool = true
    ) {
        let confirmation = SecondLook(survey, earlier: earlier)
        let looks = survey.looks
        time = survey.latest
        let unasked = survey.livingAddresses.union(given).count { survey.look(at: $0) == nil }
        asked = looks.count + unasked
        answered = looks.count { $0.failure == nil }
        silent = Self.silent(in: survey)
        needsSecondLook = confirmation.open > 0
        unchecked = Self.gaps(in: survey, unasked: unasked, unconfirmed: confirmation.open)
        if answered == 0 {
            unchecked.insert("No member has answered.", at: 0)
        } else if !silent.isEmpty {
            let views = counted(silent.count, "view is", "views are")
            unchecked.insert("\(views) missing or incomplete.", at: 0)
        }
        var facts = ClusterFacts(from: .outside)
        facts.gaps = unchecked
        facts.rings = .known(RingFacts(survey, earlier: earlier, confirmation))
        let members = MemberFindings(survey, confirmation.confirmed)
        if judgesServices {
            facts.time = time
            facts.surveyed = answered == 0 ? nil : survey.memberFacts
            facts.services = survey.services
            facts.missingRecords = survey.missingRecords
        }
        facts.views = .known(members.views)
        facts.measured =
            members.all + PacketFindings(survey).all
            + StateFindings(survey, confirmation.confirmed).all
        let assessment = Assessment(facts)
        findings = assessment.findings
        unchecked = assessment.unchecked
        unseen = assessment.unseen
        promises = assessment.promises
        untaggedLeaves = survey.members.map(\.member)
            .filter { $0.state == .left && $0.address == nil }.map(\.name.text)
    }

    private static func silent(in survey: ClusterSurvey) -> [DoctorBody.Silent] {
        var names: [SocketAddress: MemberName] = [:]
        for variant in survey.tables.variants.values.joined() where variant.value.isLiving {
            guard let address = variant.value.address else { continue }
            names[address] = min(names[address] ?? variant.value.name, variant.value.name)
        }
        var unreadable: [Int: StatePart] = [:]
        for variant in survey.stateParts.variants.values.joined() where variant.value.problem != nil
        {
            for witness in variant.witnesses.all {
                if let known = unreadable[witness], known.key < variant.value.key { continue }
                unreadable[witness] = variant.value
            }
        }
        return survey.looks.compactMap { look in
            let member = names[look.address].map { "\($0) (\(look.address))" } ?? "\(look.address)"
            if let failure = look.failure {
                return DoctorBody.Silent(member: member, reason: failure.sentence)
            }
            guard let part = survey.witnesses[look.address].flatMap({ unreadable[$0] }),
                let problem = part.problem
            else { return nil }
            let what = part.key == StatePart.whole ? "its state" : "its state \"\(part.key)\""
            return DoctorBody.Silent(member: member, reason: "\(what) cannot be read: \(problem)")
        }
    }

    private static func gaps(in survey: ClusterSurvey, unasked: Int, unconfirmed: Int) -> [String] {
        var gaps: [String] = []
        if unasked > 0 {
            gaps.append("\(counted(unasked, "address was", "addresses were")) not asked.")
        }
        if unconfirmed > 0 {
            gaps.append("Views differ, and no second poll has shown whether that lasts.")
        }
        let pings = survey.looks.map(\.ping)
        let unsent = pings.count { $0 == .notSent }
        if unsent > 0 {
            gaps.append(
                "\(counted(unsent, "member was", "members were")) not pinged: the time was over, "
                    + "or this machine may not send UDP."
            )
        }
        if pings.contains(.unanswered), !pings.contains(.answered) {
            gaps.append(
                "No member answers this machine over UDP, so it is not known whether they answer "
                    + "each other."
            )
        }
        if let links = survey.links, links.tested < links.all {
            gaps.append(
                "\(links.all - links.tested) of \(links.all) pairs of members were not tested; "
                    + "that takes UDP from this machine, and a second for each member."
            )
        }
        return gaps
    }
}

extension ClusterSurvey {
    /// The members that have answered, or their addresses, as part of a sentence.
    func names(of witnesses: WitnessSet) -> String { listed(respondents(in: witnesses)) }

    func respondents(in witnesses: WitnessSet) -> [String] {
        let looks = witnesses.all.compactMap { slots[$0] }
        return Array(Set(looks.map { $0.name?.text ?? "\($0.address)" }))
    }

    /// Puts together the subjects that the same witnesses lack, because those have one cause.
    func grouped(
        _ disagreements: [(subject: String, sides: Disagreement)]
    ) -> [(subjects: [String], sides: Disagreement)] {
        Dictionary(grouping: disagreements, by: \.sides.others).map { others, group in
            let holders = group.reduce(WitnessSet()) { $0.union($1.sides.holders) }
            return (group.map(\.subject).sorted(), Disagreement(holders: holders, others: others))
        }.sorted { $0.subjects.lexicographicallyPrecedes($1.subjects) }
    }
}
