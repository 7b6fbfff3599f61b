// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import Inspection
import LinkDiagnosis
import Memberlist
import Reactor
import TextForms
import Wire

/// Collects what members answer during a run of the doctor, and makes the response of it.
struct DoctorReport: Sendable {
    private var witnesses: [String: ViewComparison.Witness] = [:]
    /// Members that are not pingd, with what their tables say.
    private var foreign: [ViewComparison.Witness] = []
    /// Why members have given no view or no link tests, a sentence each.
    private var silent: [String: String] = [:]

    /// Whether a member that has answered may have a part of a job queue.
    var hasQueues: Bool { witnesses.values.contains(where: \.view.hasQueues) }
    var silentMembers: Set<String> { Set(silent.keys) }

    mutating func add(_ answer: ViewCalls.PeerView, of name: String) {
        switch answer {
        case .view(let witness): witnesses[name] = witness
        case .notAsked: break
        case .silent(let reason): silent[name] = reason
        }
    }

    /// Adds the tables of members that are not pingd; the link tests judge those that gave no
    /// table.
    mutating func add(_ round: ForeignViews.Round, known roster: MemberSnapshot) {
        guard !round.answers.isEmpty else { return }
        let known = ViewComparison.KnownMembers(roster, at: UnixTime.now.milliseconds)
        for answer in round.answers {
            guard case .success(let table) = answer.view else { continue }
            // A table does not say since when a member is dead, so a recent return is excused.
            let dead = table.members.filter { !$0.isLiving }.map(\.name.text)
                .filter { known.living.contains($0) && !known.unsettled.contains($0) }
            var view = ClusterView(members: table.members.filter(\.isLiving).map(\.name.text))
            view.troubles = dead.prefix(ClusterView.describedTroubles).map {
                MemberTrouble(name: $0, address: "", state: .dead, since: table.at)
            }
            let difference = ViewComparison.Difference(view, of: answer.member.name, known)
            view.members = nil
            foreign.append(
                .init(name: answer.member.name, view: view, difference: difference, isPingd: false)
            )
        }
    }

    mutating func add(
        _ result: Result<[String: LinkTest], LinkTestFailure>,
        of tester: String,
        to run: inout DoctorRun,
        isSecond: Bool
    ) {
        switch result {
        case .success(let linkTests):
            for (target, linkTest) in linkTests {
                run.add(linkTest, of: Link(from: tester, to: target), isSecond: isSecond)
            }
        case .failure(.malformed): silent[tester] = silent[tester] ?? ViewCalls.unreadable
        case .failure(.call(let error)):
            guard case .silent(let reason) = ViewCalls.answer(to: error) else { return }
            silent[tester] = silent[tester] ?? reason
        }
    }

    /// Ignores a member that has left during the run.
    mutating func excuse(_ name: String) {
        (witnesses[name], silent[name]) = (nil, nil)
        foreign.removeAll { $0.name == name }
    }

    /// What this node and the members that have answered know from their ordinary traffic.
    func troubles(with own: SelfCheck.Result) -> [Link: MemberTrouble] {
        var troubles: [Link: MemberTrouble] = [:]
        for trouble in own.troubles {
            troubles[Link(from: own.report.name, to: trouble.name)] = trouble
        }
        for witness in witnesses.values {
            for var trouble in witness.view.troubles {
                trouble.since = max(0, trouble.since &- witness.clockOffset)
                troubles[Link(from: witness.name, to: trouble.name)] = trouble
            }
        }
        return troubles
    }

    func body(
        _ conclusion: DoctorRun.Conclusion,
        own: SelfCheck.Result,
        _ view: ClusterView
    ) -> DoctorBody {
        let comparison = ViewComparison(
            asker: own.report.name,
            witnesses: [.init(name: own.report.name, view: view)]
                + witnesses.values.sorted { $0.name < $1.name } + foreign
        )
        let words = FaultReport(
            roster: own.roster,
            troubles: troubles(with: own),
            linkTests: conclusion.linkTests,
            probeTimeout: own.report.probeTimeout
        )
        let links: [FindingBody] = words.findings(of: conclusion.faults)
        var facts: ClusterFacts = own.facts(links: links, areTested: true)
        facts.gaps += unchecked(conclusion)
        comparison.add(to: &facts, conclusion)
        let assessment = Assessment(facts)
        let asked = Set(witnesses.keys).union(silent.keys)
        var body = DoctorBody(
            at: Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds),
            asked: 1 + asked.count,
            answered: 1 + asked.count - silent.count,
            silent: silent.sorted { $0.key < $1.key }.map { .init(member: $0, reason: $1) },
            findings: assessment.findings,
            unchecked: assessment.unchecked,
            promises: assessment.promises
        )
        body.unseen = assessment.unseen
        let living = Set(own.roster.members.filter(\.isPresent).map(\.name))
        let tested = conclusion.linkTests.keys.filter { living.isSuperset(of: [$0.from, $0.to]) }
        body.pairsTested = Set(tested.map(\.pair)).count
        body.pairs = living.count * max(0, living.count - 1) / 2
        body.links = conclusion.linkTests.sorted { $0.key < $1.key }.map { link, linkTest in
            LinkBody(link, linkTest, conclusion.states[link])
        }
        return body
    }

    /// What could not be checked, and no fault explains.
    private func unchecked(_ conclusion: DoctorRun.Conclusion) -> [String] {
        let explained = Set(conclusion.faults.flatMap { $0.links.flatMap { [$0.from, $0.to] } })
        let mute = Set(silent.keys).subtracting(explained).sorted()
        let untried = conclusion.untried.filter { !mute.contains($0) && !explained.contains($0) }
        var sentences: [String] = []
        if !mute.isEmpty { sentences.append("\(mute.inWords) did not respond to the doctor.") }
        if !untried.isEmpty { sentences.append("No link to \(untried.inWords) could be tested.") }
        if !conclusion.doubts.isEmpty {
            let links = conclusion.doubts.map { "from \($0.from) to \($0.to)" }
            sentences.append(
                "Responses were late or missing \(links.inWords); ask again, with more time."
            )
        }
        return sentences
    }
}

extension LinkBody {
    /// `state` is `nil` if the link test is too doubtful to count.
    fileprivate init(_ link: Link, _ linkTest: LinkTest, _ state: LinkState?) {
        // TCP has a round trip also to the kernel of a process that hangs.
        let isAnswered = linkTest.roundTrip != nil || linkTest.connection == .answered
        let roundTrip = isAnswered ? linkTest.slowerRoundTrip : nil
        self.init(
            from: link.from,
            to: link.to,
            state: state.map { $0.cause?.rawValue ?? "ok" } ?? "unknown",
            roundTripMilliseconds: roundTrip.map { $0 / .milliseconds(1) },
            smallPings: Packets(sent: linkTest.small.sent, lost: linkTest.small.lost),
            largePings: Packets(sent: linkTest.large.sent, lost: linkTest.large.lost),
            segments: Packets(sent: linkTest.segments.sent, lost: linkTest.segments.lost),
            connection: linkTest.connection.rawValue,
            bulk: linkTest.bulk.rawValue
        )
    }
}
