// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Messaging
import TestSupport
import Testing

@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Journal
@testable import Memberlist

/// `wait=delivered` for messages that no lane carries: those to the node itself, and large ones.
@Suite(.scoped) struct ConfirmationTests {
    private static let single = #"{"to":"node1","text":"x","wait":"delivered","timeout":"60s"}"#

    private static func batch(_ count: Int, to station: Station) throws -> TestResponse {
        let lines = String(repeating: #"{"to":"node1","text":"x"}"# + "\n", count: count)
        let line = "POST /send/batch?wait=delivered&timeout=60s"
        return try station.served.ask(line, body: Array(lines.utf8))
    }

    @Test(arguments: [false, true])
    func `a message to the node itself is in the inbox when it is delivered`(hasJournal: Bool)
        async throws
    {
        let one = try await Station.start("node1", journal: hasJournal ? DataFolder().open() : nil)
        let result: SendResultBody = try one.served.post(Self.single).decoded()
        #expect(result.results.map(\.status) == ["delivered"])
        #expect(result.results.map(\.confirmable) == [true])
        #expect(one.served.feed.messagesReceived == 1)
        let batch: BatchResultBody = try Self.batch(600, to: one).decoded()
        #expect([batch.sent, batch.delivered, batch.failed, batch.pending] == [600, 600, 0, 0])
        #expect(one.served.feed.messagesReceived == 601)
    }

    @Test func `a message to the node itself fails if the journal cannot store it`() async throws {
        let journal = try DataFolder().open()
        let one = try await Station.start("node1", journal: journal)
        await journal.close()
        for answer in [try one.served.post(Self.single), try Self.batch(2, to: one)] {
            let problem: ProblemBody = try answer.decoded()
            #expect(problem.status == 502 && problem.results?.first?.code == "unconfirmed")
        }
    }

    @Test func `a message that is too large to be confirmed is refused`() async throws {
        var settings = GatewaySettings(version: "9.8.7")
        settings.limits.bodyBytes = 2 << 20
        let one = try await Station.start("node1", gateway: settings, suspicionMult: 1_000)
        let seed = [one.node.boundAddress]
        _ = try await Station.start("node2", join: seed, suspicionMult: 1_000)
        _ = try await Station.start("plain", join: seed, lanes: false, suspicionMult: 1_000)
        for name in ["node2", "plain"] { try one.sees(name) }
        let text = String(repeating: "x", count: LaneLimits.messageBytes + 1)
        func send(_ fields: String, _ route: String = "/send") throws -> TestResponse {
            let body = #"{\#(fields),"timeout":"60s","text":"\#(text)"}"#
            return try one.served.ask("POST \(route)", body: Array(body.utf8))
        }
        for answer in [
            try send(#""wait":"delivered""#),
            try send(#""to":"node2""#, "/send/batch?wait=delivered&timeout=60s"),
        ] {
            let problem: ProblemBody = try answer.decoded()
            #expect(problem.code == "payload-too-large" && problem.limit == 1 << 20)
        }
        #expect(try send(#""to":["node1","plain"],"wait":"delivered""#).status == 200)
        #expect(try send(#""to":"node2""#).status == 200)
    }
}
