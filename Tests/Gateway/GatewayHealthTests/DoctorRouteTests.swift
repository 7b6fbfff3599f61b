// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import LinkDiagnosis
import MessageBuffers
import Messaging
import Synchronization
import TestSupport
import Testing

@testable import GatewayHealth
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /status` and `GET /doctor` of real nodes, and of nodes beside members that misbehave.
@Suite(.scoped) struct DoctorRouteTests {
    /// Starts nodes that know each other, and stops them.
    private static func withCluster(
        _ names: [String],
        _ body: ([Station]) async throws -> Void
    ) async throws {
        var stations: [Station] = []
        func stop() async { for station in stations { await station.stop() } }
        do {
            for name in names {
                let join = stations.first.map { [$0.node.boundAddress] } ?? []
                stations.append(try await Station.start(name, join: join))
            }
            for station in stations { for name in names { try station.sees(name, as: .alive) } }
            try await body(stations)
        } catch {
            await stop()
            throw error
        }
        await stop()
    }

    @Test func `a healthy cluster has no finding, and every member has answered`() async throws {
        try await Self.withCluster(["one", "two", "three"]) { stations in
            for station in stations {
                let status: StatusBody = try station.served.ask("GET /status").decoded()
                #expect(status.ok && status.findings == [], "\(status.findings)")
                #expect(status.counts == .init(alive: 3) && status.node.ready)
                let doctor = try station.doctor()
                #expect(doctor.ok && doctor.findings == [], "\(doctor.findings)")
                #expect(doctor.asked == 3 && doctor.answered == 3 && doctor.silent == [])
                #expect(doctor.pairsTested == 3 && doctor.pairs == 3)
            }
        }
    }

    @Test func `each link is tested with small and large packets, over UDP and TCP`() async throws {
        try await Self.withCluster(["one", "two"]) { stations in
            let doctor = try stations[0].doctor()
            let links = try #require(doctor.links)
            #expect(
                links.map { "\($0.from) \($0.to) \($0.state)" } == ["one two ok", "two one ok"]
            )
            for link in links {
                #expect(link.smallPings.sent >= 24 && link.smallPings.lost == 0)
                #expect(link.largePings.sent >= 4 && link.largePings.lost == 0)
                #expect(link.connection == "answered" && link.bulk == "answered")
                #expect(link.segments.sent > 0 && link.roundTripMilliseconds != nil)
            }
        }
    }

    @Test func `a request to test what is no member sends nothing there`() async throws {
        try await Self.withCluster(["one", "two"]) { stations in
            let address = stations[0].node.boundAddress
            let request = LinkTestRequest(["one", address], isThorough: false, limit: .seconds(2))
            let outgoing = OutgoingCall(
                "two",
                "pingd.test",
                body: request.encoded,
                timeout: .seconds(20)
            )
            let reply = try await outgoing.reply(atMost: 1_024, by: stations[0].node.call)
            let linkTests = [reply.prefix(15), reply.suffix(15)].map { LinkTest(Array($0)) }
            #expect(linkTests[0]?.small.sent == 24 && linkTests[1] == LinkTest())
        }
    }

    @Test func `a request that is cut short, or names too many, is malformed`() {
        let request = LinkTestRequest(
            ["web1", "wéb2"],
            isThorough: true,
            limit: .milliseconds(1_500)
        )
        #expect(LinkTestRequest(request.encoded) == request)
        #expect(LinkTestRequest(Array(request.encoded.dropLast())) == nil)
        #expect(LinkTestRequest([0, 0]) == nil)
        #expect(LinkTestRequest([0, 0, 0] + Array(repeating: 0, count: 65)) == nil)
        #expect(LinkTestRequest([0, 255, 255])?.size.limit == LinkTestSize.longest)
    }

    @Test func `a node that ended is found by status and doctor, with the cause`() async throws {
        try await Self.withCluster(["one", "two", "three"]) { stations in
            await stations[2].node.shutdown()
            for station in stations[..<2] { try station.sees("three", as: .dead) }
            let status: StatusBody = try stations[0].served.ask("GET /status").decoded()
            #expect(!status.ok && status.findings.map(\.member) == ["three"])
            #expect(status.findings.map(\.code) == ["process-ended"], "\(status.findings)")
            #expect(status.findings[0].severity == "error" && status.findings[0].since != nil)
            let doctor = try stations[0].doctor()
            #expect(doctor.findings.map(\.code) == ["process-ended"], "\(doctor.findings)")
            #expect(doctor.answered == 2 && doctor.silent == [], "\(doctor.silent)")
        }
    }

    /// A node with the members `old`, `odd` and `mute`, whose calls a test answers.
    private static func ask(
        _ line: String,
        _ call: @escaping @Sendable (OutgoingCall, @escaping CallListener) -> CallHandle
    ) async throws -> TestResponse {
        let node = ScriptedNode()
        node.script.withLock { script in
            let names = ["mute", "node1", "odd", "old"]
            script.snapshot = MemberSnapshot(
                version: 1,
                localName: "node1",
                members: names.map { Member($0) }
            )
            script.call = call
        }
        var answer: TestResponse?
        try await ServedNode.run(node) { answer = try $0.ask(line) }
        return try #require(answer)
    }

    @Test func `members that answer nothing, or nonsense, are one line each`()
        async throws
    {
        let answer = try await Self.ask("GET /doctor?timeout=200ms") { outgoing, listener in
            switch outgoing.member {
            case "old": listener(.reply(.unknownMethod, body: [], isStreamed: false))
            case "odd": listener(.reply(.ok, body: Array("{nonsense".utf8), isStreamed: false))
            default: listener(.ended(.deadline))
            }
            return CallHandle { _ in }
        }
        let body: DoctorBody = try answer.decoded()
        #expect(body.silent.map(\.member) == ["mute", "odd"])
        #expect(body.asked == 3 && body.answered == 1)
        #expect(body.silent.allSatisfy { $0.reason.hasSuffix(".") })
        // The links to all three work, but the doctor has heard nothing of two.
        #expect(!body.ok && body.verdict == .unknown && body.findings == [])
        #expect(body.unchecked == ["mute and odd did not respond to the doctor."])
    }

    @Test func `a member that answers with megabytes is cut off`() async throws {
        let bytes = [UInt8](repeating: 0x20, count: ClusterView.byteLimit + 1)
        let answer = try await Self.ask("GET /doctor") { _, listener in
            listener(.reply(.ok, body: bytes, isStreamed: true))
            return CallHandle { _ in }
        }
        let body: DoctorBody = try answer.decoded()
        #expect(Set(body.silent.map(\.reason)) == ["Its response is too large."])
    }

    @Test func `members that are no pingd are judged by others, and not asked`() async throws {
        let answer = try await Self.ask("GET /doctor") { _, listener in
            listener(.ended(.notCapable))
            return CallHandle { _ in }
        }
        let body: DoctorBody = try answer.decoded()
        #expect(body.ok && body.asked == 1 && body.silent == [] && body.links == nil)
    }

    @Test(arguments: ["timeout=x", "timeout=0ms", "timeout=2h", "colour=red", "links=1"])
    func `a parameter that cannot be meant is refused`(query: String) async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /doctor?\(query)")
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).code == "invalid-request")
        }
    }

    @Test func `a node whose thread hangs tells what it knew last, and is not well`() async throws {
        try await ServedNode.run { served in
            #expect(try served.ask("GET /status").decoded(StatusBody.self).ok)
            served.node.script.withLock { $0.answersReports = false }
            let status: StatusBody = try served.ask("GET /status").decoded()
            #expect(status.verdict == .unknown && status.node.name == "node1")
            #expect(status.unchecked.joined().contains("node1 is too busy") == true)
            #expect(try #require(status.promises.last).ageSeconds >= 2)
        }
    }

    @Test func `a node whose thread has never answered has nothing to tell`() async throws {
        let node = ScriptedNode()
        node.script.withLock { $0.answersReports = false }
        try await ServedNode.run(node) { served in
            for path in ["/status", "/doctor"] {
                let answer = try served.ask("GET \(path)")
                #expect(answer.status == 503)
                #expect(try answer.decoded(ProblemBody.self).code == "node-unresponsive")
            }
        }
    }
}
