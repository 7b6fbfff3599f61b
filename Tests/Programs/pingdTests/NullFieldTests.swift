// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

/// Clients that write every field of a model send `null` for those without a value.
@Suite(.scoped) struct NullFieldTests {
    private static func nulls(_ names: String) -> String {
        names.split(separator: " ").map { "\"\($0)\" : null" }.joined(separator: ",")
    }

    @Test func `null for an option of a queue's route counts as absent`() throws {
        let node = try NodeProcess("one", ["--data-dir", Temporary.path()])
        func post(_ route: String, _ body: String) throws -> Int {
            try node.ask("POST /queues/q/\(route)", body: body).status
        }
        let rest: String = Self.nulls("json base64 delay ttl attempts backoff attributes")
        #expect(try post("jobs?attempts=7", #"{"text":"a",\#(rest)}"#) == 200)
        #expect(try post("batch?attempts=7", #"{"jobs":[{\#(rest),"text":"b"}]}"#) == 200)
        #expect(try post("jobs", #"{"text":null,\#(rest)}"#) == 400)
        let jobs = try node.lease("&limit=2")
        try #require(jobs.compactMap(\.text).sorted() == ["a", "b"])
        #expect(jobs.allSatisfy { $0.attempts == 7 })
        let tokens: String = #""tokens":["\#(jobs[0].token)"]"#
        #expect(try post("ack", #"{\#(tokens),"error":null}"#) == 400)
        #expect(try post("ack", #"{"tokens":null}"#) == 400)
        #expect(try post("release", "{\(tokens),\(Self.nulls("error retry"))}") == 200)
        #expect(try node.queue().dead == 0)
        #expect(try post("retry", #"{"all":true,\#(Self.nulls("ids after"))}"#) == 200)
        #expect(try post("discard", "{\(Self.nulls("ids all after"))}") == 400)
        #expect(try post("purge", "{\(Self.nulls("states cutoff"))}") == 200)
        #expect(try node.queue().bytes == 0)
    }

    @Test func `other routes treat null like a field that is left out`() throws {
        let node = try NodeProcess("one")
        let send: String = "owner near service meta reliable timeout wait durable ttl follow topic"
        let requests: [(line: String, given: String, absent: String)] = [
            ("POST /send", #""to":"one","text":"a""#, send + " key value json base64"),
            ("POST /send", #""to":{"owner":"a","near":null},"json":1"#, "text"),
            ("POST /send", #""owner":"a","json":1"#, "to"),
            ("POST /send/batch", #""to":"one","text":"a""#, send),
            ("POST /broadcast", #""text":"a""#, "key value json base64"),
            ("POST /join", #""addresses":"\#(TestPort.address())""#, "timeout"),
            ("POST /keys", #""action":"use","id":"0000000000000000""#, "key"),
        ]
        for (line, given, absent) in requests {
            let plain = try node.ask(line, body: "{\(given)}")
            let full = try node.ask(line, body: "{\(Self.nulls(absent)),\(given)}")
            #expect(plain.status != 400 && full.status == plain.status, "\(line): \(full.body)")
        }
    }

    @Test func `a registration needs no value but its address`() throws {
        let node = try NodeProcess("one", ["--service-register", "127.0.0.1/32"])
        let rest: String = Self.nulls("weight tags ttl replace endStreams check")
        let answer = try node.ask(
            "PUT /services/web/instances/a",
            body: #"{"address":"http://\#(TestPort.address())",\#(rest)}"#
        )
        #expect((200...201).contains(answer.status), "\(answer.body)")
    }
}
