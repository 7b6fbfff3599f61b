// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Journal
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// What the API says before the node has found its cluster, and of members that it has forgotten.
@Suite(.scoped) struct RosterTests {
    private static let joining = Node.Readiness(
        wantsToJoin: true,
        hasJoined: false,
        isLeaving: false
    )
    private static let never = Duration.seconds(3_600)

    private static func node(
        _ readiness: Node.Readiness = joining,
        searchTime: Duration = never
    ) -> ScriptedNode {
        let node = ScriptedNode(searchTime: searchTime)
        node.script.withLock { script in
            script.readiness = readiness
            script.keys = [[UInt8](repeating: 1, count: 16)]
            script.answer = { order in
                guard case .named(let names) = order.recipients else { return .success([]) }
                return .failure(.unknownMembers(names))
            }
            script.call = { _, listener in
                listener(.ended(.unknownMember))
                return CallHandle { _ in }
            }
        }
        node.publish(MemberSnapshot(version: 10, localName: "node1", members: [Member("node1")]))
        return node
    }

    private static func join(_ node: ScriptedNode, finding names: [String] = []) {
        node.script.withLock { $0.readiness.hasJoined = true }
        let members = (names + ["node1"]).sorted().map { Member($0) }
        node.publish(
            MemberSnapshot(version: 10 + UInt64(names.count), localName: "node1", members: members)
        )
    }

    /// Requests that name the member `db`.
    private static let named = [
        ("POST /send", #"{"to":["db"],"text":"a"}"#), ("POST /rpc/db/m", ""),
        ("POST /queries/q?to=db", ""), ("GET /proxy/db/", ""), ("GET /nodes/db/self", ""),
    ]

    private static func ask(_ request: (String, String), _ served: ServedNode) throws
        -> TestResponse
    {
        let fields = request.1.isEmpty ? [] : ["Content-Type: application/json"]
        return try served.ask(request.0, fields: fields, body: Array(request.1.utf8))
    }

    @Test func `what needs the members is refused until the node has found them`() async throws {
        let all = [
            ("GET /sd/prometheus?port=1", ""), ("GET /owner?key=a", ""), ("GET /members/db", ""),
            ("GET /keys?scope=cluster", ""), ("GET /coordinates", ""), ("GET /rtt?to=db", ""),
            ("GET /history?member=db", ""), ("POST /events/e", ""), ("POST /queries/q", ""),
            ("POST /members/db/forget", ""), ("POST /rpc/*/m?near=1", ""),
            ("POST /broadcast", #"{"text":"a"}"#), ("POST /send", #"{"text":"a"}"#),
            ("POST /send", #"{"to":{"owner":"a"},"text":"a"}"#),
            ("POST /send", #"{"to":{"near":1},"text":"a"}"#),
        ]
        try await ServedNode.run(Self.node()) { served in
            for request in all + Self.named {
                let answer = try Self.ask(request, served)
                #expect(answer.status == 503 && answer.fields["retry-after"] == "1", "\(request)")
                #expect(answer.body.contains("members-not-known"), "\(request)")
            }
            Self.join(served.node)
            #expect(try served.ask("GET /owner?key=a").status == 200)
        }
    }

    @Test func `the list says that it is not complete, and a waiting reader hears when it is`()
        async throws
    {
        try await ServedNode.run(Self.node()) { served in
            let before: MembersBody = try served.ask("GET /members").decoded()
            #expect(before.complete == false && before.members.count == 1)
            let waiting = try served.open("GET /members?after=\(before.version)&wait=5m")
            try await served.parks(1)
            Self.join(served.node)
            #expect(try waiting.lastResponse().decoded(MembersBody.self).complete == true)
        }
    }

    @Test func `a member that only the roster has is dead, not unknown`() async throws {
        let (node, history) = (Self.node(), MemberHistory())
        Self.join(node)
        history.hear(.died("db"))
        history.hear(.left("web"))
        try await ServedNode.run(node, history: history) { served in
            for request in Self.named {
                #expect(try Self.ask(request, served).status == 409, "\(request)")
            }
            let keys: ClusterKeysBody = try served.ask("GET /keys?scope=cluster").decoded()
            #expect(keys.dead == ["db"] && keys.left == ["web"])
        }
    }

    @Test(arguments: [ClusterSearch.joinOnce, .discovery])
    func `a program that looks for the cluster itself has no list before it has`(
        search: ClusterSearch
    ) {
        let node = Self.node(Node.Readiness(wantsToJoin: false, hasJoined: false, isLeaving: false))
        let roster = Roster(node, history: MemberHistory(), search: search)
        #expect(!roster.isComplete)
        Self.join(node)
        #expect(roster.isComplete)
    }

    @Test func `the first node to answer does not complete the list while others may answer`() {
        let node = Self.node()
        node.script.withLock { $0.readiness.isDialling = true }
        let roster = Roster(node, history: MemberHistory(), searchTime: Self.never)
        Self.join(node, finding: ["new"])
        #expect(!roster.isComplete)
        node.script.withLock { $0.readiness.isDialling = false }
        #expect(roster.isComplete)
    }

    /// The history of a node whose members `db` and `web` were alive when it last ran.
    private static func restartedHistory() async throws -> MemberHistory {
        let journal = try DataFolder().open()
        TestScope.atEnd { await journal.close() }
        let before = try await MemberHistory.keeping(in: journal)
        for name in ["db", "gone", "web"] {
            let member = Member(name, meta: #"{"a":1}"#, port: name == "db" ? 7_950 : 7_947)
            before.hear(.changed(.joined(member), isSelf: false))
        }
        before.hear(.left("gone"))
        await before.save()
        return try await MemberHistory.keeping(in: journal)
    }

    @Test func `after a restart the list is complete once the former members are back`()
        async throws
    {
        try await ServedNode.run(Self.node(), history: Self.restartedHistory()) { served in
            Self.join(served.node, finding: ["db"])
            let statusBefore = try served.ask("GET /readyz").status
            #expect(statusBefore == 503)
            let status: StatusBody = try served.ask("GET /status").decoded()
            #expect(status.verdict == .unknown && status.findings.map(\.code) == ["not-joined"])
            Self.join(served.node, finding: ["db", "web"])
            let statusAfter = try served.ask("GET /readyz").status
            #expect(statusAfter == 200)
        }
    }

    @Test func `the others are asked for leaves while a remembered member is awaited`() async throws
    {
        try await ServedNode.run(Self.node(), history: Self.restartedHistory()) { served in
            let asked = Counted()
            served.node.script.withLock { script in
                script.readiness.hasJoined = true
                script.call = { outgoing, listener in
                    if outgoing.method == "pingd.tombstones" { asked.add() }
                    listener(.ended(.unknownMember))
                    return CallHandle { _ in }
                }
            }
            let members = [Member("node1"), Member("web", meta: #"{"pingd.found":"0"}"#)]
            served.node.publish(MemberSnapshot(version: 11, localName: "node1", members: members))
            try eventually { asked.value > 0 }
            #expect(try served.ask("GET /readyz").status == 503)
        }
    }

    @Test func `a silent address does not hold up a node whose former members are back`()
        async throws
    {
        let node = Self.node()
        node.script.withLock { $0.readiness.isDialling = true }
        let roster = Roster(
            node,
            history: try await Self.restartedHistory(),
            searchTime: Self.never
        )
        Self.join(node, finding: ["db", "web"])
        #expect(roster.isComplete)
    }

    @Test func `only a node that has had a cluster, and is not rejected, goes on alone`()
        async throws
    {
        func roster(_ history: MemberHistory, isRejected: Bool = false) -> Roster {
            let node = Self.node()
            node.script.withLock { $0.readiness.isIncompatible = isRejected }
            let roster = Roster(node, history: history, searchTime: .zero)
            roster.start(whenDead: { _ in }, whenComplete: {})
            return roster
        }
        let new = roster(MemberHistory())
        let rejected = roster(try await Self.restartedHistory(), isRejected: true)
        let survivor = roster(try await Self.restartedHistory())
        try eventually { survivor.isReady }
        #expect(try survivor.complete().member(named: "db")?.state == .dead)
        #expect(!new.isComplete && !rejected.isComplete)
    }

    @Test func `a member that does not return after a power failure is dead`() async throws {
        let history = try await Self.restartedHistory()
        let node = Self.node(searchTime: .zero)
        // Otherwise the search would end before the reader is there.
        node.script.withLock { $0.readiness.isRefused = true }
        try await ServedNode.run(node, history: history) { served in
            let reader = try EventReader(served.address, "/events?types=member-dead")
            history.hear(.changed(.joined(Member("web")), isSelf: false))
            Self.join(node, finding: ["web"])
            #expect(try reader.next(1)[0].data.contains(#""name":"db""#))
            try eventually("the list to be complete") {
                try served.ask("GET /readyz").status == 200
            }
            let list: MembersBody = try served.ask("GET /members?state=dead&meta.a=1").decoded()
            #expect(list.members.map(\.name) == ["db"] && list.members[0].cause == "not-returned")
            #expect(try served.ask("GET /status").decoded(StatusBody.self).ok == false)
        }
    }
}
