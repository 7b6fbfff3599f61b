// SPDX-License-Identifier: Apache-2.0

import LinkDiagnosis
import TestSupport
import Testing

/// From failing links to the fewest faults.
@Suite(.scoped) struct ExplanationTests {
    /// All links between the members, each named by a letter, that `testers` have tried.
    private static func links(
        _ members: String,
        testers: String? = nil,
        _ cause: (Character, Character) -> MemberCause?
    ) -> [Link: LinkState] {
        var links: [Link: LinkState] = [:]
        for from in testers ?? members {
            for to in members where from != to {
                links[Link(from: "\(from)", to: "\(to)")] = LinkState(cause(from, to))
            }
        }
        return links
    }

    private static func explain(
        _ links: [Link: LinkState],
        complaints: [String: MemberCause] = [:]
    ) -> [String] {
        let complaints = complaints.map { pair, cause in
            (Link(from: "\(pair.prefix(1))", to: "\(pair.suffix(1))"), LinkState(cause))
        }
        let byLink = Dictionary(uniqueKeysWithValues: complaints)
        return Explanation(links: links, complaints: byLink, asker: "a").faults.map { fault in
            let scope =
                switch fault.scope {
                case .member(let name): name
                case .pair(let link): "\(link.pair.from)-\(link.pair.to)"
                case .group(let names): "[\(names.joined())]"
                }
            return "\(scope) \(fault.cause.rawValue)"
        }.sorted()
    }

    @Test(arguments: ["a", "c"] as [Character])
    func `a member whose links all fail is the one fault, also if it asks`(member: Character) {
        let links = Self.links("abcde") { $0 == member || $1 == member ? .udpBlocked : nil }
        #expect(Self.explain(links) == ["\(member) udp-blocked"])
    }

    @Test func `one direction is enough to blame a member`() {
        #expect(
            Self.explain(Self.links("abc") { $1 == "b" ? .tcpBlocked : nil }) == ["b tcp-blocked"]
        )
        let outgoing = Self.links("abc") { from, _ in from == "b" ? .blackHole : nil }
        #expect(Self.explain(outgoing) == ["b mtu-black-hole"])
    }

    @Test func `one failing link is a fault of the pair, also if there is no third member`() {
        let links = Self.links("abc") { $0 == "b" && $1 == "c" ? .lossy : nil }
        #expect(Self.explain(links) == ["b-c lossy-link"])
        #expect(Self.explain(Self.links("ab") { _, _ in .lossy }) == ["a-b lossy-link"])
    }

    @Test func `two groups are one fault, whether the far one can be asked or not`() {
        let isCut = { (from: Character, to: Character) in "de".contains(from) != "de".contains(to) }
        let asked = Self.links("abcde") { isCut($0, $1) ? .udpBlocked : nil }
        #expect(Self.explain(asked) == ["[de] udp-blocked"])
        let silent = Self.links("abcde", testers: "abc") { isCut($0, $1) ? .unreachable : nil }
        #expect(Self.explain(silent) == ["[de] unreachable"])
    }

    @Test func `a lossy link that passed by luck does not join two groups`() {
        let links = Self.links("abcdefgh") { from, to in
            (from < "e") != (to < "e") && Set([from, to]) != ["b", "f"] ? .lossy : nil
        }
        #expect(Self.explain(links) == ["[efgh] lossy-link"])
    }

    @Test func `a few members that reach each other are not blamed for many that ended`() {
        let links = Self.links("abcdefg", testers: "ab") { $1 > "b" ? .processEnded : nil }
        #expect(Self.explain(links) == "cdefg".map { "\($0) process-ended" })
    }

    @Test func `a node that fails with all others is at fault only if they failed together`() {
        var links = Self.links("abc", testers: "a") { _, _ in .unreachable }
        #expect(Self.explain(links) == ["a unreachable"])
        links[Link(from: "a", to: "b")]?.since = 0
        links[Link(from: "a", to: "c")]?.since = 3_600_000
        #expect(Self.explain(links) == ["b unreachable", "c unreachable"])
    }

    @Test func `a node with a fault of its own still names a member that fails in another way`() {
        let links = Self.links("abcdef", testers: "a") { $1 == "f" ? .otherKey : .tcpBlocked }
        #expect(Self.explain(links) == ["a tcp-blocked", "f other-key"])
    }

    @Test func `two faults are two findings`() {
        let links = Self.links("abcde", testers: "abcd") { from, to in
            to == "e" ? .unresponsive : Set([from, to]) == ["a", "b"] ? .slow : nil
        }
        #expect(Self.explain(links) == ["a-b slow-link", "e unresponsive"])
    }

    @Test func `the complaints of a member that flaps do not count against the others`() {
        let working = Self.links("abc") { _, _ in nil }
        let all: [String: MemberCause] = [
            "ac": .flapping, "bc": .flapping, "ca": .flapping, "cb": .flapping,
        ]
        #expect(Self.explain(working, complaints: all) == ["c flapping"])
        let own = Self.links("abc", testers: "a") { _, _ in nil }
        #expect(
            Self.explain(own, complaints: ["ab": .flapping, "ac": .flapping]) == ["a flapping"]
        )
    }

    @Test func `a crash loop explains that the member is down at the moment`() {
        let links = Self.links("abc", testers: "ab") { $1 == "c" ? .processEnded : nil }
        #expect(Self.explain(links, complaints: ["bc": .crashLoop]) == ["c crash-loop"])
    }
}
