// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import Reactor
import TextForms
import Wire

/// What the member tables show together (docs/internals/other-transports.md §4.5).
struct MemberFindings {
    private let survey: ClusterSurvey
    private let confirmed: [Disagreement.Subject: Disagreement]
    private let members: [SurveyedMember]
    /// The members that answer at another address than they advertise, with that other address.
    private var misplaced: [MemberName: SocketAddress] = [:]
    /// The members that take no connection and that a member doubts, with their addresses.
    private var unreached: [MemberName: SocketAddress] = [:]

    init(_ survey: ClusterSurvey, _ confirmed: [Disagreement.Subject: Disagreement]) {
        self.survey = survey
        self.confirmed = confirmed
        members = survey.members
        var answering: Set<MemberName> = []
        for look in survey.looks {
            guard let name = look.name else { continue }
            answering.insert(name)
            if !survey.isAdvertised(look.address) { misplaced[name] = look.address }
        }
        for entry in members where entry.livingIn > 0 && entry.member.state != .left {
            let name = entry.member.name
            guard !answering.contains(name), let address = entry.member.address,
                survey.look(at: address)?.failure?.isUnreachable == true,
                !doubters(of: name).isEmpty
            else { continue }
            unreached[name] = address
        }
    }

    var all: [FindingBody] {
        split + wrongAddresses + unreachable + claimed + suspects
    }

    private func doubters(of name: MemberName) -> WitnessSet {
        survey.tables.witnesses(of: name) { $0.state == .suspect || $0.state == .dead }
    }

    /// The members with a confirmed disagreement of one kind, unless another finding explains it.
    private func disputed(
        _ subject: (MemberName) -> Disagreement.Subject
    ) -> [(name: MemberName, sides: Disagreement)] {
        members.map(\.member.name).filter { misplaced[$0] == nil && unreached[$0] == nil }
            .compactMap { name in confirmed[subject(name)].map { (name, $0) } }
    }

    private var split: [FindingBody] {
        guard confirmed[.split] != nil else { return [] }
        let groups = survey.groups
        return [
            FindingBody(
                .split,
                "The members form \(groups.count) clusters that have no living member in common.",
                advice: "If they should be one cluster, check the addresses that they join, and "
                    + "the network between them.",
                evidence: groups.prefix(20).map { "One has \(survey.names(of: $0))." }
            )
        ]
    }

    private var wrongAddresses: [FindingBody] {
        firstFindings(of: misplaced.sorted { $0.key < $1.key }) { name, address in
            let advertised = survey.entry(of: name, at: address)?.address?.description ?? "nothing"
            let alive = survey.tables.witnesses(of: name) { $0.state == .alive }
            let others = survey.answered.subtracting(alive)
            return FindingBody(
                .wrongAddress,
                as: others.isEmpty ? .warning : .error,
                of: name.text,
                "\(name) answers at \(address), but advertises \(advertised), which this machine "
                    + "does not reach.",
                advice: "Set the advertised address of \(name) to one that all members reach.",
                evidence: [
                    others.isEmpty
                        ? "All members that answered list it as alive."
                        : "It is not alive for \(survey.names(of: others))."
                ]
            )
        }
    }

    private var unreachable: [FindingBody] {
        firstFindings(of: unreached.sorted { $0.key < $1.key }) { name, address in
            let deadFor: WitnessSet = survey.tables.witnesses(of: name) { $0.state == .dead }
            return FindingBody(
                .unreachable,
                as: deadFor.isEmpty ? .warning : .error,
                of: name.text,
                "Neither this machine nor other members reach \(name) at \(address).",
                advice: "Check that \(name) runs, and that \(address) is its address.",
                evidence: [
                    "From here: \(survey.look(at: address)?.failure?.sentence ?? "").",
                    "It is suspect or dead for \(survey.names(of: doubters(of: name))).",
                ]
            )
        }
    }

    private var claimed: [FindingBody] {
        firstFindings(of: disputed(Disagreement.Subject.address)) { name, _ in
            let living = (survey.tables.variants[name] ?? []).filter(\.value.isLiving)
            let addresses = Set(living.compactMap(\.value.address))
            return FindingBody(
                .nameClaimed,
                of: name.text,
                "Members list \(name) at \(addresses.count) addresses.",
                advice: "Give each member a name of its own.",
                evidence: addresses.sorted { ($0.bits, $0.port) < ($1.bits, $1.port) }.prefix(20)
                    .map { address in
                        let there = survey.tables.witnesses(of: name) { $0.address == address }
                        return "It is at \(address) for \(survey.names(of: there))."
                    }
            )
        }
    }

    var views: ViewFacts {
        let groups = survey.grouped(
            disputed(Disagreement.Subject.living).map { ($0.name.text, $0.sides) }
        )
        return ViewFacts(
            disputes: groups.map { names, sides in
                (
                    names, survey.respondents(in: sides.others),
                    .listedBy(survey.respondents(in: sides.holders))
                )
            }
        )
    }

    /// The suspects of two polls, also of a single view; an observer's list has what most say.
    private var suspects: [FindingBody] {
        firstFindings(of: disputed(Disagreement.Subject.suspect)) { name, sides in
            FindingBody(
                suspect: name.text,
                evidence: ["It is suspect for \(survey.names(of: sides.holders)), in two polls."]
            )
        }
    }
}

/// What pings over UDP have shown, from this machine and between members.
struct PacketFindings {
    private let survey: ClusterSurvey
    /// The members that answer looks and no pings, while others answer both.
    private let deaf: [ClusterSurvey.Look]
    private let broken: [[SocketAddress]]

    init(_ survey: ClusterSurvey) {
        self.survey = survey
        let looks = survey.looks
        deaf =
            looks.contains { $0.ping == .answered } ? looks.filter { $0.ping == .unanswered } : []
        broken = survey.links?.broken ?? []
    }

    var all: [FindingBody] { blocked + pairs }

    private func name(at address: SocketAddress) -> String {
        survey.look(at: address)?.name?.text ?? "\(address)"
    }

    private var blocked: [FindingBody] {
        firstFindings(of: deaf) { look in
            let relays = broken.filter { $0.contains(look.address) }.joined()
                .filter { $0 != look.address }.map(name(at:))
            return FindingBody(
                .udpBlocked,
                as: relays.isEmpty ? .warning : .error,
                of: look.name?.text,
                "\(name(at: look.address)) answers over TCP, but not over UDP.",
                advice: "Open UDP port \(look.address.port) of \(look.address.host), in both "
                    + "directions. Without it, the member gets news late.",
                evidence: ["It did not answer this machine's pings, and other members did."]
                    + (relays.isEmpty ? [] : ["Pings from \(listed(relays)) failed too."])
            )
        }
    }

    private var pairs: [FindingBody] {
        let explained = Set(deaf.map(\.address))
        return firstFindings(of: broken.filter(explained.isDisjoint)) { pair in
            FindingBody(
                .linkBroken,
                "\(listed(pair.map(name(at:)))) do not reach each other over UDP.",
                advice: "Check the firewall between \(listed(pair.map(\.description))), in both "
                    + "directions.",
                evidence: ["One was asked twice to ping the other, and got no answer."]
            )
        }
    }
}
