// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Journal
import Synchronization
import TestSupport
import Testing

@testable import Gateway
@testable import GatewayTestSupport
@testable import Memberlist

/// The API of a node that leaves, and the end of the API.
@Suite(.scoped) struct LeavingTests {
    @Test func `a node that leaves begins no call, says so, and does everything else`() async throws
    {
        try await ServedNode.run { served in
            served.node.script.withLock { script in
                script.snapshot = MemberSnapshot(
                    version: 1,
                    localName: "node1",
                    members: [Member("node1"), Member("node2")]
                )
                script.readiness = Node.Readiness(
                    wantsToJoin: false,
                    hasJoined: true,
                    isLeaving: true
                )
            }
            for line in ["POST /rpc/node2/add", "POST /proxy/node2/orders"] {
                let answer = try served.ask(line, body: [1])
                #expect(answer.status == 503 && answer.fields["retry-after"] == "1", "\(line)")
                let problem: ProblemBody = try answer.decoded()
                #expect(problem.code == "shutting-down" && problem.retryable, "\(line)")
            }
            #expect(try served.post(#"{"text":"x"}"#).status == 200)
            #expect(try served.ask("GET /members").status == 200)
        }
    }

    @Test func `whoever waits for messages or for a delivery is answered at the end`() async throws
    {
        let folder = try DataFolder()
        let journal = try folder.open()
        let station = try await Station.start("node1", journal: journal)
        let other = try await Station.start("node2", join: [station.node.boundAddress])
        try station.sees("node2")
        await other.stop()
        let consumer = try station.served.open("GET /messages?consumer=jobs&wait=5m")
        let worker = try station.served.open("GET /rpc/next?wait=5m")
        let sender = try station.served.open(
            "POST /send",
            fields: ["Content-Type: application/json"],
            body: Array(
                #"{"to":"node2","text":"x","durable":true,"wait":"delivered","timeout":"60s"}"#.utf8
            )
        )
        try eventually {
            let queues = try station.served.ask("GET /self").decoded(SelfBody.self).queues
            return ["consumers-waiting", "http-parked", "sends-remembered"].allSatisfy {
                queues[$0] == 1
            }
        }
        let begun = ContinuousClock.now
        await station.gateway.shutdown(grace: .seconds(50))
        #expect(ContinuousClock.now - begun < .seconds(45), "nobody was waited for")
        let leased: ConsumerTests.Leased = try consumer.lastResponse().decoded()
        #expect(leased.messages.isEmpty)
        #expect(try worker.lastResponse().status == 204)
        let sent = try sender.lastResponse()
        #expect(sent.status == 202)
        #expect(try sent.decoded(SendResultBody.self).pending == 1)
        await station.node.shutdown()
        await journal.close()
    }

    @Test func `an order that the node has not begun is given up, and may be sent again`()
        async throws
    {
        try await ServedNode.run { served in
            let claims = Mutex<[RequestClaim]>([])
            served.node.answer { order in
                guard let claim = order.claim else { return nil }
                if order.payload == Array("begun".utf8) { _ = claim.take() }
                claims.withLock { $0.append(claim) }
                return nil
            }
            let waiting = try ["begun", "late"].map { text in
                try served.open(
                    "POST /send",
                    fields: ["Content-Type: application/json"],
                    body: Array(#"{"text":"\#(text)","timeout":"1ms"}"#.utf8)
                )
            }
            let answers = try waiting.map { try $0.lastResponse() }
            #expect(answers.map(\.status) == [503, 503])
            let problems: [ProblemBody] = try answers.map { try $0.decoded() }
            #expect(problems.map(\.code) == ["node-unresponsive", "node-unresponsive"])
            #expect(problems.map(\.retryable) == [false, true])
            #expect(answers.map { $0.fields["retry-after"] } == [nil, "1"])
            // The node comes to both now, and sends neither.
            #expect(claims.withLock { $0.map { $0.take() } } == [false, false])
        }
    }
}
