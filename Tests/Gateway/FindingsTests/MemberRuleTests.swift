// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MemberTraits
import TestSupport
import Testing

@testable import Findings

/// Failed members are reported from every viewpoint, with advice for their own program.
@Suite(.scoped) struct MemberRuleTests {
    private func member(_ name: String, _ state: MemberFacts.State, _ program: MemberProgram)
        -> MemberFacts
    {
        var facts = MemberFacts(name, at: "\(name):1", state, since: 0)
        facts.program = { program }
        return facts
    }

    @Test func `an index that follows changes has the counts and addresses of the last state`() {
        var index = MemberIndex(
            (0..<200).map { MemberFacts("m\($0)", at: "x:1", .alive, since: 0) }
        )
        index["m0"] = MemberFacts("m0", at: "x:1", .dead, since: 0)
        index["m1"] = MemberFacts("m1", at: "y:1", .alive, since: 0)
        index["m2"] = nil
        #expect(index.aliveCount == 198 && index.notable.map(\.name) == ["m0"])
        #expect(index.alive(at: "x:1").count == 197)
        #expect(index.alive(at: "y:1").map(\.name) == ["m1"])
    }

    @Test(arguments: [FindingCode.Viewpoint.inside, .outside])
    func `a note or a service's finding does not stand for a failed or suspect member`(
        viewpoint: FindingCode.Viewpoint
    ) {
        var facts = ClusterFacts(from: viewpoint)
        facts.members = .known([
            member("a", .dead, .pingd), member("b", .suspect, .pingd), member("c", .dead, .pingd),
            member("d", .left, .pingd),
        ])
        facts.measured = [
            FindingBody(.instanceFailing, of: "a", "", advice: ""),
            FindingBody(.flapping, as: .note, of: "b", "", advice: ""),
            FindingBody(.processEnded, as: .error, of: "c", "", advice: ""),
        ]
        let found = Assessment(facts).findings.filter { $0.code.hasPrefix("member-") }
        #expect(
            found.map { "\($0.code) \($0.member ?? "")" } == [
                "member-failed a", "member-suspect b",
            ]
        )
    }

    @Test(arguments: [
        (MemberProgram.serf, "serf force-leave -prune x"), (.pingd, "pingctl forget x"),
        (.consul(isServer: true), "consul force-leave -prune x"),
    ])
    func `a member of which only the name is known gets the command of its cluster`(
        cluster: MemberProgram,
        command: String
    ) {
        var facts = ClusterFacts(from: .inside)
        facts.members = .known([member("a", .alive, cluster), member("x", .dead, .other)])
        #expect(Assessment(facts).findings.map { $0.advice.hasSuffix(command + ".") } == [true])
    }

    @Test(arguments: [
        (["role": "consul", "dc": "dc1", "vsn": "2"], MemberProgram.consul(isServer: true)),
        (["role": "node", "dc": "dc1", "vsn": "2"], .consul(isServer: false)),
        (["role": "nomad", "dc": "dc1", "vsn": "1"], .nomad), (["role": "consul"], .serf),
    ])
    func `tags tell the program, and pingd's own tag comes first`(
        tags: [String: String],
        program: MemberProgram
    ) {
        #expect(MemberProgram(tags: tags, isPingd: false) == program)
        #expect(MemberProgram(tags: tags, isPingd: true) == .pingd)
    }
}
