// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import JSONText
import LinkDiagnosis
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayTestSupport
@testable import Memberlist

@Suite(.scoped) struct ClusterViewTests {
    private static let now: Int64 = 1_795_341_600_000

    /// A cluster in which nothing has happened for an hour.
    private static func roster(
        _ count: Int,
        without missing: Set<String> = [],
        changed: [String: (Member.State, Int64)] = [:]
    ) -> MemberSnapshot {
        let members = (0..<count).map { "member-\(1_000 + $0)" }.filter { !missing.contains($0) }
            .map { name in
                let (state, age) = changed[name] ?? (.alive, 3_600_000)
                return Member(
                    name: name,
                    address: "10.0.0.7:7946",
                    state: state,
                    incarnation: 1,
                    metadata: [],
                    protocolVersions: .gossip,
                    delegateVersions: .none,
                    sinceUnixMilliseconds: now - age
                )
            }
        return MemberSnapshot(version: 1, localName: "member-1000", members: members)
    }

    private static func difference(
        asker: MemberSnapshot,
        witness: MemberSnapshot
    ) throws -> ViewComparison.Difference {
        var view = ClusterView(version: "1", clock: now)
        view.addMembers(witness, unless: ClusterView.digest(of: asker))
        let read = try ClusterView(json: view.json)
        let known = ViewComparison.KnownMembers(asker, at: now)
        return ViewComparison.Difference(read, of: "member-1001", known)
    }

    @Test func `the view of a healthy cluster of a thousand has 200 bytes`() {
        let roster = Self.roster(1_000)
        var view = ClusterView(version: "0.2.0", clock: Self.now)
        view.addMembers(roster, unless: ClusterView.digest(of: roster))
        #expect(view.members == nil)
        #expect(view.json.count < 200, "\(view.json.count)")
    }

    @Test func `a thousand dead members make a view of bounded size`() {
        let troubles = (0..<1_000).map { number in
            MemberTrouble(
                name: "member-\(number)",
                address: "10.0.0.7:7946",
                state: .dead,
                since: Self.now,
                diagnosis: Diagnosis(.processEnded, of: "member", at: "10.0.0.7:7946"),
                evidence: [String](repeating: "A ping over UDP got no response.", count: 100)
            )
        }
        let view = ClusterView(version: "1", clock: Self.now, troubles: troubles)
        #expect(view.json.count < 64 * 700, "\(view.json.count)")
        let read = try? ClusterView(json: view.json)
        #expect(read?.troubles.count == 64 && read?.moreTroubles == 936)
    }

    @Test func `what is read is what was written`() throws {
        let trouble = MemberTrouble(
            name: "db-1 é\"",
            address: "[::1]:7946",
            state: .suspect,
            since: Self.now,
            diagnosis: Diagnosis(.wrongAddress, of: "db-1", at: "[::1]:7946"),
            evidence: ["One.", "Two."]
        )
        let finding = FindingBody(.deadLetters, "A.", advice: "B.", evidence: ["C."])
        let view = ClusterView(
            version: "1.2.3",
            clock: Self.now,
            troubles: [trouble],
            moreTroubles: 3,
            findings: [finding],
            members: ["a", "b"],
            unsettled: ["b"]
        )
        #expect(try ClusterView(json: view.json) == view)
    }

    @Test(arguments: [
        "", "[]", "{", "null", #"{"clock":"x"}"#, #"{"troubles":[1]}"#, #"{"members":{}}"#,
        String(repeating: "[", count: 10_000), #"{"a":1}x"#,
    ])
    func `nonsense is refused`(text: String) {
        #expect(throws: DecodingError.self) { try ClusterView(json: Array(text.utf8)) }
    }

    @Test func `what is too long is cut, and what is unknown is left out`() throws {
        let name = String(repeating: "n", count: 5_000)
        let text = """
            {"future":[{"a":[1]}],"version":"\(name)","clock":1,"moreTroubles":0,
            "findings":[],"troubles":[
            {"name":"\(name)","address":"","since":1,"evidence":[],
            "state":"asleep","cause":"aliens","mood":1}]}
            """
        let view = try ClusterView(json: Array(text.utf8))
        #expect(view.version.utf8.count == 64)
        #expect(view.troubles.map(\.name.utf8.count) == [1_024])
        #expect(view.troubles[0].state == .suspect && view.troubles[0].diagnosis == nil)
    }

    @Test func `two nodes find out which members only one of them knows`() throws {
        let all = Self.roster(1_000)
        let some = Self.roster(1_000, without: ["member-1500", "member-1501"])
        #expect(try Self.difference(asker: all, witness: all) == .init())
        #expect(
            try Self.difference(asker: all, witness: some)
                == .init(missing: ["member-1500", "member-1501"])
        )
        #expect(
            try Self.difference(asker: some, witness: all)
                == .init(extra: ["member-1500", "member-1501"])
        )
    }

    @Test func `members that come and go at the moment make no difference`() throws {
        let all = Self.roster(100)
        let newcomer = Self.roster(100, changed: ["member-1050": (.alive, 500)])
        let without = Self.roster(100, without: ["member-1050"])
        #expect(try Self.difference(asker: newcomer, witness: without) == .init())
        #expect(try Self.difference(asker: without, witness: newcomer) == .init())
        let dying = Self.roster(100, changed: ["member-1050": (.dead, 500)])
        #expect(try Self.difference(asker: all, witness: dying) == .init())
        #expect(try Self.difference(asker: dying, witness: all) == .init())
    }
}
