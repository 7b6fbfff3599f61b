// SPDX-License-Identifier: Apache-2.0

import Foundation
import HTTP1
import HTTPServer
import JobQueue
import Logging
import Memberlist
import Reactor
import TestSupport
import Testing

/// Today's nodes and released ones understand each other's calls of the methods `pingd.*`
/// (docs/internals/lane-protocol.md §8).
///
/// `MixedCluster` compares the bytes. The tests cause the calls, and look at what each node has
/// made of the recorded bytes.
@Suite(.scoped) struct MethodTests {
    /// Fails unless the response has this status, and at least what `json` has.
    private static func expect(
        _ answer: TestResponse,
        _ status: Int = 200,
        has json: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let text: Comment = "\(answer.body)"
        let losses = try JSONDifference(growing: ["findings", "messages"])
            .losses(from: Data(json.utf8), to: Data(answer.bytes))
        #expect(answer.status == status, text, sourceLocation: sourceLocation)
        #expect(losses == [], text, sourceLocation: sourceLocation)
    }

    @Test func `durable messages pass between today's node and a released one`() async throws {
        try await MixedCluster.run("deliver", of: "pingd.deliver-checked") { cluster in
            // A batch of an earlier outbox, whose identity the replies then have.
            let batch: [UInt8] = Array(1...8) + [0, 0, 0, 0, 0, 0, 0, 1] + [0, 0, 0, 0]
            _ = try await cluster.peer
                .call("pingd.deliver", of: "one", body: batch, timeout: .seconds(60))
            for text in ["first", "second"] {
                let order = #""durable":true,"wait":"delivered","timeout":"60s""#
                try Self.expect(
                    cluster.caller
                        .ask("POST /send", body: #"{"to":"released","text":"\#(text)",\#(order)}"#),
                    has: #"{"results":[{"status":"delivered"}]}"#
                )
                try Self.expect(
                    cluster.callee.ask("GET /messages?limit=1000"),
                    has: #"{"messages":[{"from":"released","text":"\#(text)"}]}"#
                )
            }
        }
    }

    @Test func `events pass between today's node and a released one`() async throws {
        try await MixedCluster.run("event", of: "pingd.event") { cluster in
            let reader = try TestProgram("pingctl").start([
                "events", "--url", cluster.callee.url, "--types", "user-event", "--after", "0",
                "--output", "ndjson",
            ])
            for (target, text) in [("deploy", "v1.2"), ("load?coalesce=true", "high")] {
                #expect(try cluster.caller.ask("POST /events/\(target)", body: text).status == 202)
                try #require(reader.output.wait(for: #""text":"\#(text)""#) != nil)
            }
            for part in [#""name":"deploy""#, #""name":"load""#, #""coalesce":true"#] {
                #expect(reader.output.text.contains(part))
            }
        }
    }

    @Test func `queries pass between today's node and a released one`() async throws {
        try await MixedCluster.run("query", of: "pingd.query") { cluster in
            // After this poll the query waits for the program, however late that starts.
            #expect(try cluster.callee.ask("GET /queries/next?names=upper").status == 204)
            let program = try TestProgram("pingctl").start(
                ["query", "serve", "upper", "--url", cluster.callee.url, "--", "tr", "a-z", "A-Z"],
                environment: ["PATH": "/usr/bin:/bin"]
            )
            try Self.expect(
                cluster.caller.ask("POST /queries/upper?to=released&timeout=60s", body: "quiet"),
                has: #"{"answers":[{"from":"released","text":"QUIET"}],"silent":[]}"#
            )
            try Self.expect(
                cluster.caller.ask("POST /queries/other?to=released&timeout=60s"),
                has: #"{"answers":[],"failed":[],"silent":["released"]}"#
            )
            withExtendedLifetime(program) {}
        }
    }

    @Test func `today's node and a released one forget a member for each other`() async throws {
        try await MixedCluster.run("forget", of: "pingd.forget") { cluster in
            func forget(_ name: String) throws -> TestResponse {
                try cluster.caller.ask("POST /members/\(name)/forget?timeout=60s")
            }
            try Self.expect(forget("two"), has: #"{"forgotten":["released"],"silent":[]}"#)
            #expect(try cluster.callee.ask("GET /members/two").status == 404)
            try Self.expect(forget("two"), 404, has: #"{"code":"unknown-member"}"#)
            try Self.expect(forget("one"), 409, has: #"{"code":"member-alive"}"#)
        }
    }

    @Test func `today's node and a released one change each other's keys`() async throws {
        let (first, second) = ("be45cb2605bf36be", "fc2e2c73072bfa2b")
        let ring = #"{"id":"\#(first)","primary":true}"#
        let longer = #"\#(ring),{"id":"\#(second)","primary":false}"#
        try await MixedCluster.run("keys", of: "pingd.keys") { cluster in
            func expect(_ line: String, _ body: String = "", leaves keys: String) throws {
                try Self.expect(
                    cluster.caller.ask("\(line)scope=cluster&timeout=60s", body: body),
                    has: #"{"complete":true,"members":[{},{"name":"released","keys":[\#(keys)]}]}"#
                )
                try Self.expect(cluster.callee.ask("GET /keys"), has: #"{"keys":[\#(keys)]}"#)
            }
            let install = #"{"action":"install","key":"EBESExQVFhcYGRobHB0eHw=="}"#
            try expect("POST /keys?", install, leaves: longer)
            try expect("POST /keys?", #"{"action":"use","id":"\#(first)"}"#, leaves: longer)
            try expect("DELETE /keys?id=\(second)&", leaves: ring)
            // No node removes its primary key.
            try Self.expect(
                cluster.caller.ask("DELETE /keys?id=\(first)&force=true&scope=cluster&timeout=60s"),
                has: #"{"members":[{},{"name":"released","status":"failed"}]}"#
            )
        }
    }

    @Test func `today's node and a released one read each other's API`() async throws {
        try await MixedCluster.run("read", of: "pingd.read") { cluster in
            try Self.expect(
                cluster.caller.ask("GET /nodes/released/history?member=tw%6F&limit=1"),
                has: #"{"entries":[{"member":"two","type":"member-dead"}]}"#
            )
            try Self.expect(
                cluster.caller.ask("GET /nodes/released/members/three"),
                404,
                has: #"{"code":"unknown-member"}"#
            )
            let metrics = try cluster.caller.ask("GET /nodes/released/metrics")
            #expect(metrics.status == 200 && metrics.body.hasPrefix("# HELP "))
        }
    }

    @Test func `today's node and a released one tell each other their views`() async throws {
        try await MixedCluster.run("view", of: "pingd.view") { cluster in
            let doctor = try cluster.caller.ask("GET /doctor?timeout=60s")
            try Self.expect(
                doctor,
                has: """
                    {"answered":2,"silent":[],"findings":[{"member":"two"},
                    {"code":"dead-letters","member":"released","severity":"warning"}]}
                    """
            )
            // Only the released node knows why `two` is dead.
            #expect(doctor.body.contains("no program listens"))
        }
    }

    @Test func `today's node and a released one tell each other their findings`() async throws {
        try await MixedCluster.run("findings", of: "pingd.findings") { cluster in
            try Self.expect(
                cluster.caller.ask("GET /status"),
                has: #"{"findings":[{"code":"dead-letters","severity":"warning"}]}"#
            )
        }
    }

    /// An application that answers `POST /app/echo` with what it has got.
    private static func application() throws -> Server {
        var router = Router()
        router.on(.post, "/app/echo", for: .open) { request, _ in
            let seen = "\(request.rawQuery ?? "") \(request.fields["X-Note"] ?? "") "
            return .now(Response(fields: ["ETag": "\"1\""], body: seen.utf8 + request.body))
        }
        return try Server.start(
            ServerSettings(address: .tcp(host: "127.0.0.1", port: 0)),
            router: router,
            logger: .silent
        )
    }

    @Test func `today's node and a released one relay requests for each other`() async throws {
        let application = try Self.application()
        defer { application.beginShutdown(grace: .zero) }
        let arguments = [
            "--upstream", "http://\(application.boundAddress)", "--proxy-path", "/app",
        ]
        try await MixedCluster.run("proxy", of: "pingd.proxy", callee: arguments) { cluster in
            let fields = ["X-Request-Id: r1", "X-Note: note"]
            let answer = try cluster.caller
                .ask("POST /proxy/released/app/echo?a=1", fields: fields, body: "hello")
            #expect(answer.status == 200)
            #expect(answer.body == "a=1 note hello")
            try Self.expect(
                cluster.caller.ask("GET /proxy/released/other", fields: fields),
                403,
                has: #"{"code":"proxy-not-allowed"}"#
            )
        }
    }

    @Test func `today's node and a released one reach each other's services`() async throws {
        let application = try Self.application()
        defer { application.beginShutdown(grace: .zero) }
        let arguments = ["--service", "api=http://\(application.boundAddress)"]
        try await MixedCluster.run("service", of: "pingd.service", callee: arguments) { cluster in
            let metadata = #"{"pingd.svc":"api:hfit3n1x0a","pingd":{"v":1}}"#
            try await cluster.front.updateMetadata(Array(metadata.utf8), timeout: .seconds(60))
            for node in [cluster.caller, cluster.callee] {
                try eventually("\(node.name) to know a healthy instance") {
                    try node.ask("GET /members?service=api").body.contains("api:hfit")
                }
            }
            func ask() throws -> TestResponse {
                try cluster.caller.ask(
                    "POST /services/api/proxy/app/echo?a=1",
                    fields: ["X-Request-Id: r1", "X-Note: note"],
                    body: "hello"
                )
            }
            #expect(try ask().body == "a=1 note hello")
            // The caller does not hear of the drain, so the callee has to refuse.
            _ = try TestProgram("pingctl")
                .run(["services", "drain", "api", "--url", cluster.callee.url])
            #expect(try ask().status >= 502)
        }
    }

    @Test func `today's node and a released one add up each other's traffic`() async throws {
        try await MixedCluster.run("traffic", of: "pingd.traffic") { cluster in
            try Self.expect(cluster.caller.ask("GET /traffic"), has: #"{"services":[]}"#)
        }
    }

    @Test func `today's node tells a released one which services it had`() async throws {
        let node = try NodeProcess("one")
        let port = TestPort.next()
        let services = ["api", "web"].flatMap {
            ["--service", "\($0)=http://\(TestPort.address())"]
        }
        let former = try NodeProcess("released", services + ["--join", node.address], port: port)
        try eventually("the services to be known") {
            try node.ask("GET /services/web").status == 200
        }
        try former.stop()
        try node.wait(forMembers: 1)
        let reply = try await MixedCluster.member(beside: node, keys: [TestKey.bytes], port: port)
            .call("pingd.past", of: "one", body: [], timeout: .seconds(60))
        let names = String(decoding: reply, as: UTF8.self).split(separator: ",")
        #expect(Set(names) == ["api", "web"])
    }

    @Test func `today's holder ends the waiting lease of a released node`() async throws {
        let node = try NodeProcess("one", ["--data-dir", Temporary.path()])
        let peer = try await MixedCluster.member(beside: node, keys: [TestKey.bytes])
        #expect(try node.ask("POST /queues/q/jobs?delay=1h", body: #"{"text":"a"}"#).status < 300)
        let lease = QueueRequest(
            .lease(limit: 1, duration: nil, wait: .seconds(300), worker: "w"),
            in: "q"
        )
        async let leased = peer.call(
            "pingd.queue",
            of: "one",
            body: lease.bytes,
            timeout: .seconds(60)
        )
        try eventually("the lease to wait") {
            try node.ask("GET /queues/q").body.contains(#""workers":1"#)
        }
        let reply = try await peer.call(
            "pingd.end-wait",
            of: "one",
            body: Array("q".utf8),
            timeout: .seconds(60)
        )
        let answer = QueueReply.read(try await leased)
        #expect(reply.isEmpty && answer == .leased([]))
    }

    /// `FormTests` have the bytes of trials, whose numbers differ with each measurement.
    @Test func `today's node tests its links for a released one`() async throws {
        let node = try NodeProcess("one")
        let peer = try await MixedCluster.member(beside: node, keys: [TestKey.bytes])
        let call: [UInt8] = [0, 0x07, 0xD0] + [8] + "released".utf8 + [8] + "stranger".utf8
        let reply = try await peer.call("pingd.test", of: "one", body: call, timeout: .seconds(60))
        #expect(reply.count == 30 && reply[0] > 0)
        #expect(reply.suffix(15) == Array(repeating: 0, count: 9) + Array(repeating: 255, count: 6))
    }

    @Test(arguments: [
        (
            ProxyRefusal.Cause.member, "It does not allow this member to reach it",
            "(--service-allow)."
        ),
        (.method, "It does not allow the method PUT", "(--proxy-methods)."),
        (.path, "It does not allow that path", "(--proxy-path)."),
    ])
    func `the cause of a refusal travels in the words that were released`(
        cause: ProxyRefusal.Cause,
        clause: String,
        ending: String
    ) throws {
        let sentence = clause + " " + ending
        let frame = [5, 0, 0, 0, UInt8(sentence.utf8.count + 1), 2] + Array(sentence.utf8)
        #expect(ProxyFrameWriter.refusal(ProxyRefusal(forbidding: cause, clause)) == frame)
        var reader = ProxyFrameReader(.response(isToHead: false))
        reader.receive(frame)
        #expect(try reader.next() == .refusal(ProxyRefusal(.notAllowed, sentence, cause: cause)))
    }

    @Test func `a refusal after a response is marked by a space`() throws {
        let own = ProxyRefusal(.broken, "No.", cause: .responseBegun)
        let frame = [5, 0, 0, 0, 5, 5] + Array("No. ".utf8)
        #expect(ProxyFrameWriter.refusal(own) == frame)
        var reader = ProxyFrameReader(.response(isToHead: false))
        reader.receive(frame)
        #expect(try reader.next() == .refusal(own))
    }

    /// Covers the frames that a whole request and its response do not have.
    ///
    /// `ProxyFrameTests` show that what is written is read again.
    @Test func `the frames of the proxy have the bytes that were released`() throws {
        let plain = Head(.get, "/", fields: [:], length: .none)
        var (waiting, upgrade) = (plain, plain)
        (waiting.length, waiting.expectsContinue) = (.bytes(258), true)
        (upgrade.length, upgrade.isUpgrade) = (.chunked, true)
        let switched = Head(HTTPStatus(101), fields: ["Upgrade": "websocket"])
        let refusals: [String: ProxyRefusal.Code] = [
            "no-upstream": .noUpstream, "not-allowed": .notAllowed, "unreachable": .unreachable,
            "timeout": .timeout, "broken-answer": .broken, "overloaded": .overloaded,
            "invalid-request": .invalidRequest,
        ]
        let frames: [String: [UInt8]?] = [
            "request": ProxyFrameWriter.request(plain),
            "request that waits": ProxyFrameWriter.request(waiting),
            "request for an upgrade": ProxyFrameWriter.request(upgrade),
            "response to an upgrade": ProxyFrameWriter.response(switched),
            "go on": ProxyFrameWriter.proceed,
            "end with trailers": ProxyFrameWriter.end(["X-Sum": "5"]),
        ]
        try Released.expectKept(
            "methods/proxy-frames.txt",
            in: frames.map { "\($0): \(($1 ?? []).escaped)" }
                + refusals.map {
                    "refusal \($0): \(ProxyFrameWriter.refusal(.init($1, "No.")).escaped)"
                }
        )
    }
}
