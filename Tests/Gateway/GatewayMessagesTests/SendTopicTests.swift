// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import MessageBuffers
import TestSupport
import Testing

@testable import GatewayTestSupport
@testable import Memberlist

/// `topic` in `POST /send` and `POST /send/batch`.
@Suite(.scoped) struct SendTopicTests {
    @Test func `a topic reaches the inbox of another node and of the node itself`() async throws {
        let one = try await Station.start("node1", suspicionMult: 1_000)
        let two = try await Station.start(
            "node2",
            join: [one.node.boundAddress],
            suspicionMult: 1_000
        )
        try one.sees("node2")
        let (both, wait) = (#""to":["node1","node2"]"#, "wait=delivered&timeout=60s")
        let ping = #"{\#(both),"key":"ping","value":1,"topic":"a","wait":"delivered"}"#
        #expect(try one.served.post(ping).status == 200)
        let bytes = try one.served.ask(
            "POST /send?to=node1&to=node2&topic=b&\(wait)",
            fields: ["Content-Type: application/octet-stream"],
            body: [1]
        )
        #expect(bytes.status == 200)
        let lines = #"{\#(both),"text":"x","topic":"d"}"# + "\n" + #"{\#(both),"text":"x"}"#
        for query in ["topic=c&\(wait)", wait] {
            let answer = try one.served.ask("POST /send/batch?\(query)", body: Array(lines.utf8))
            #expect(answer.status == 200)
        }
        for station in [one, two] {
            let events = try EventReader(station.served.address, "/events?after=0&types=message")
                .next(6)
            let topics = try events.map {
                try JSONDecoder().decode(MessageBody.self, from: Data($0.data.utf8)).topic
            }
            #expect(topics == ["a", "b", "d", "c", "d", nil])
        }
    }

    @Test(arguments: [#""""#, #""a b""#, #""é""#, "1", #""a","reliable":false"#])
    func `a wrong topic, and one in a packet, is refused`(topic: String) async throws {
        try await ServedNode.run { served in
            let answer = try served.post(#"{"text":"x","topic":\#(topic)}"#)
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).field == "topic")
        }
    }

    @Test func `a node without lanes says that it cannot send a topic`() async throws {
        let one = try await Station.start("node1", lanes: false, suspicionMult: 1_000)
        _ = try await Station.start("node2", join: [one.node.boundAddress], suspicionMult: 1_000)
        try one.sees("node2")
        for route in ["/send", "/send/batch"] {
            let body = Array(#"{"text":"x","topic":"a"}"#.utf8)
            let problem: ProblemBody = try one.served.ask("POST \(route)", body: body).decoded()
            #expect(problem.status == 502 && problem.results?.map(\.code) == ["no-lane"])
        }
    }
}
