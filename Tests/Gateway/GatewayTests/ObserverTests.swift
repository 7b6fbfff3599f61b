// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Inspection
import Journal
import Logging
import MemberAddresses
import Reactor
import ServiceRouting
import TestNodes
import TestSupport
import Testing
import Wire

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayHealth
@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// A gateway that observes real nodes; each test says when it looks.
@Suite(.scoped) struct ObserverTests {
    private struct Watcher {
        let observer: ClusterObserver
        let served: ServedNode

        var core: GatewayCore { served.core }

        init(_ address: String, history: MemberHistory = MemberHistory()) throws {
            let given = try #require(GivenAddress(address, defaultPort: 1))
            var looks = ObserverSettings(name: "watcher", addresses: [given])
            looks.look.label = TestLabel.bytes
            looks.look.timeout = .waitLimit
            observer = try ClusterObserver(looks, logger: .silent)
            served = try ServedNode.reading(observer, history: history)
        }

        /// Looks once, and returns the list.
        @discardableResult
        func look() async throws -> MembersBody {
            await observer.lookOnce(for: core)
            return try served.ask("GET /members").decoded()
        }

        func status() throws -> StatusBody { try served.ask("GET /status").decoded() }
    }

    private func pair() async throws -> (Node, Node) {
        let (first, second) = (try await Node.forTest("first"), try await Node.forTest("second"))
        #expect(await second.join([first.boundAddress]).contacted == 1)
        try await eventually { () async in first.snapshot.members.count == 2 }
        return (first, second)
    }

    @Test func `it lists the members and their changes, and is no member`() async throws {
        let (first, second) = try await pair()
        let watcher = try Watcher(first.boundAddress)
        let before = try await watcher.look()
        #expect(before.members.map(\.name) == ["first", "second"])
        #expect(before.complete == true && !before.members.contains(where: \.isSelf))
        #expect(try await watcher.look().version == before.version)
        let doctor: DoctorBody = try watcher.served.ask("GET /doctor?timeout=20s").decoded()
        #expect(doctor.ok && doctor.answered == 2)
        #expect(first.snapshot.members.map(\.name) == ["first", "second"])

        try await second.leave()
        try await eventually { () async in first.snapshot.member(named: "second")?.state == .left }
        #expect(try await watcher.look().members.map(\.state) == ["alive", "left"])
        #expect(try watcher.served.ask("GET /history").body.contains("member-leave"))
        #expect(try watcher.status().ok)
        let page = try watcher.served.metrics()
        #expect(page.value("pingd_members", ["state": "left"]) == 1)
        #expect(page.value("memberlist_node_instances", ["node_state": "alive"]) == 1)
        #expect(page.value("pingd_node_responding") == nil)
    }

    @Test func `without an answer the members are not known, and not gone`() async throws {
        let node = try await Node.forTest("only")
        let watcher = try Watcher(node.boundAddress)
        #expect(try watcher.status().verdict == .unknown)
        let before = try await watcher.look()
        await node.shutdown()
        let after = try await watcher.look()
        #expect(after.complete == false && after.version > before.version)
        #expect(after.members == before.members)
        #expect(try watcher.status().verdict == .unknown)
        for path in ["/readyz", "/sd/prometheus?port=1", "/owner?key=a"] {
            #expect(try watcher.served.ask("GET \(path)").status == 503, "\(path)")
        }
        let page = try watcher.served.metrics()
        #expect(page.value("pingd_members", ["state": "alive"]) == nil)
        #expect(page.value("pingd_node_ready") == 0)
    }

    @Test func `a member that no table has any more is dead until it is forgotten`() async throws {
        let (first, second) = try await pair()
        let watcher = try Watcher(first.boundAddress)
        try await watcher.look()
        await second.shutdown()
        await first.shutdown()
        _ = try await Node.forTest("first") { $0.bindPort = first.port }
        #expect(try await watcher.look().members.map(\.state) == ["alive", "dead"])
        #expect(try watcher.status().findings.map(\.member) == ["second"])
        #expect(try watcher.served.ask("POST /members/second/forget", body: []).status == 200)
        #expect(try watcher.status().ok)

        for _ in 0..<2 { try await watcher.look() }
        func types(_ query: String) throws -> [String] {
            try watcher.served.ask("GET /history?member=second" + query).decoded(HistoryBody.self)
                .entries.map(\.type)
        }
        #expect(try types("") == ["member-join", "member-dead"])
        #expect(try types("&findings=true") == types("") + ["finding-begin", "finding-end"])
        #expect(try types("&types=finding-end") == ["finding-end"])
        #expect(try watcher.served.ask("GET /history?findings=1").status == 400)
    }

    @Test func `a service that is down is a finding, and an alert can fire on it`() async throws {
        let name = try #require(ServiceName("api"))
        let offer = ServiceOffer(
            name,
            scheme: .http,
            endpoint: nil,
            state: .failing(.refused),
            sinceUnixSeconds: 1
        )
        let tag = try #require(ServiceTag.value(of: [offer]))
        let node = try await Node.forTest("only") {
            $0.metadata = Array(#"{"\#(ServiceTag.name)":"\#(tag)"}"#.utf8)
        }
        let watcher = try Watcher(node.boundAddress)
        try await watcher.look()
        #expect(try watcher.status().findings.map(\.code) == ["service-down"])
        let page = try watcher.served.metrics()
        #expect(page.value("pingd_observer_findings") == 1)
        #expect(page.value("pingd_observer_unchecked") == 0)
    }

    @Test func `a member that draws its name is replaced by its successor, and by no other`() {
        func member(_ name: String, _ address: String, since: Int64 = 1_000_000) -> Member {
            Member(
                name: name,
                address: address,
                state: .alive,
                incarnation: 1,
                metadata: [],
                protocolVersions: .protocol(.none),
                delegateVersions: .delegate(.none),
                sinceUnixMilliseconds: since
            )
        }
        func replaces(_ old: String, _ new: Member, _ program: GossipProgram = .dskit) -> Bool {
            let dead = member(old, "10.0.0.1:1").dead(since: 1_000_000)
            return Successors(program: program).replaced(among: [dead, new]) == [old]
        }
        let (old, new) = ("loki-0-0a1b2c3d", "loki-0-ffffffff")
        #expect(replaces(old, member(new, "10.0.0.1:1")))
        #expect(replaces(old, member(new, "10.0.0.2:1")))
        #expect(!replaces(old, member(new, "10.0.0.1:2")))
        #expect(!replaces(old, member(new, "10.0.0.2:1", since: 0)))
        #expect(!replaces(old, member(new, "10.0.0.2:1"), .serf))
        #expect(replaces("loki-0", member("loki-1", "10.0.0.1:1")))
        #expect(!replaces("loki-0", member("loki-1", "10.0.0.2:1")))
        let (first, second) = (
            String(repeating: "0A", count: 13), String(repeating: "0B", count: 13)
        )
        #expect(replaces(first, member(second, "10.0.0.1:1"), .alertmanager))
        #expect(!replaces(first, member(second, "10.0.0.2:1"), .alertmanager))
    }

    @Test func `a restart repeats no member's end`() async throws {
        let (first, second) = try await pair()
        let journal = try DataFolder().open()
        TestScope.atEnd { await journal.close() }
        func restarted(after last: Watcher?) async throws -> Watcher {
            await last?.core.history.save()
            return try await Watcher(first.boundAddress, history: .keeping(in: journal))
        }
        try await second.leave()
        try await eventually { () async in first.snapshot.member(named: "second")?.state == .left }
        let one = try await restarted(after: nil)
        let before = try await one.look().members.last

        let two = try await restarted(after: one)
        #expect(try await two.look().members.last == before)
        #expect(two.core.history.newest(of: "second", limit: 9).map(\.type) == [.memberLeave])
    }

    @Test func `every operation is served, or says that the gateway only observes`() async throws {
        let watcher = try Watcher(try await Node.forTest("only").boundAddress)
        try await watcher.look()
        var served: Set<String> = []
        for operation in try DescriptionTests.operations() where operation != "get /events" {
            let parts = operation.replacing(#/{\w+}/#, with: "only").split(separator: " ")
            let answer = try watcher.served.ask("\(parts[0].uppercased()) \(parts[1])", body: [])
            let code = try? answer.decoded(ProblemBody.self).code
            #expect(code != "not-found" && code != "method-not-allowed", "\(operation)")
            if code != "only-observing" { served.insert(String(parts[1])) }
        }
        #expect(
            served == [
                "/", "/openapi.yaml", "/healthz", "/readyz", "/self", "/status", "/doctor",
                "/metrics", "/samples", "/backup", "/history", "/owner", "/sd/prometheus",
                "/members", "/members/only", "/members/only/forget", "/services", "/services/only",
                "/members/only/forget/preview",
            ]
        )
    }

    @Test func `a joined node gets the views of members without lanes, with its key`() async throws
    {
        var settings = NodeSettings.forTest("gateway")
        (settings.keys, settings.lanes) = ([[UInt8](repeating: 7, count: 16)], true)
        let station = try await Station.start(
            settings,
            GatewaySettings(version: "1"),
            GatewayParts(feed: Feed())
        )
        for (name, lanes) in [("foreign", false), ("native", true)] {
            let node = try await Node.forTest(name) { ($0.keys, $0.lanes) = (settings.keys, lanes) }
            #expect(await station.node.join([node.boundAddress]).contacted == 1)
        }
        var envelope = GossipEnvelope()
        envelope.label = TestLabel.bytes
        let views = ForeignViews(try #require(station.gateway.core.node).access, envelope)
        let round = await views.look(within: .waitLimit)
        #expect(round.answers.map(\.member.name) == ["foreign"] && round.unasked == 0)
        #expect(
            try round.answers.first?.view.get().members.contains { $0.name == "foreign" } == true
        )
    }
}

/// Which addresses an observer asks, in clusters that are made up.
@Suite(.scoped) struct LookCycleTests {
    private static func address(_ number: Int) -> SocketAddress {
        .ipv4(address: 0x0A00_0000 + UInt32(number), port: 7_946)
    }

    /// Carries out a round in which member `n` lists `tables[n]`, and returns who was asked.
    private func round(_ cycle: inout LookCycle, _ tables: [Int: [Int]]) throws -> [Int] {
        var asked: [Int] = []
        cycle.beginRound(given: [Self.address(1)])
        while case let addresses = cycle.next(8), !addresses.isEmpty {
            for address in addresses {
                let number = try #require((1...99).first { Self.address($0) == address })
                asked.append(number)
                guard let table = tables[number] else {
                    cycle.record(.failure(.silent), from: address)
                    continue
                }
                let nodes = table.map {
                    PushNodeState(
                        name: MemberName("m\($0)"),
                        endpoint: Endpoint(Self.address($0)),
                        metadata: [],
                        incarnation: 1,
                        state: 0,
                        versions: .none
                    )
                }
                let view = try MemberView(
                    PushPull(join: false, nodes: nodes),
                    transport: .plain,
                    at: 1
                )
                cycle.record(.success(view), from: address)
            }
        }
        return asked
    }

    @Test func `the members of a large cluster are asked in turn`() throws {
        let all = Array(1...40)
        let tables = Dictionary(uniqueKeysWithValues: all.map { ($0, all) })
        var cycle = LookCycle(heartbeatTimeout: .zero)
        #expect(try round(&cycle, tables) == Array(1...16))
        #expect(cycle.report.verdict == .unknown)
        #expect(try round(&cycle, tables) + round(&cycle, tables) == Array(17...40))
        #expect(cycle.report.verdict == .well)
        #expect(try round(&cycle, tables) == Array(1...16))
    }

    @Test func `the cluster is still found when the given member has gone`() throws {
        var cycle = LookCycle(heartbeatTimeout: .zero)
        _ = try round(&cycle, [1: [1, 2], 2: [1, 2]])
        #expect(try round(&cycle, [:]) == [1, 2] && !cycle.hasAnswer)
        #expect(try round(&cycle, [2: [2, 3], 3: [2, 3]]) == [1, 2, 3] && cycle.hasAnswer)
    }

    @Test func `another cluster at a former member's address is forgotten`() throws {
        var cycle = LookCycle(heartbeatTimeout: .zero)
        #expect(try round(&cycle, [1: [1, 2], 2: [2, 9], 9: [2, 9]]) == [1, 2, 9])
        #expect(try round(&cycle, [1: [1], 2: [2, 9], 9: [2, 9]]) == [1])
        #expect(cycle.survey.members.map(\.member.name) == ["m1"])
    }
}
