// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayRequests
import TestSupport
import Testing

@testable import pingd

/// Without tokens, the API goes by the user who has opened the connection.
@Suite(.scoped) struct LocalUserTests {
    private static let other = 54_321
    private static let needsRoot: ConditionTrait =
        .enabled(if: TestRun.hasNamespaces, "needs root")

    /// The body and the status of a request by an unprivileged user.
    private func curl(_ arguments: String...) throws -> String {
        try TestProgram(installed: "setpriv").run(
            ["--reuid=\(Self.other)", "--regid=\(Self.other)", "--clear-groups"]
                + ["curl", "-qsm", "10", "-w", " %{http_code}"] + arguments
        ).output
    }

    @Test(.whenAsked, needsRoot)
    func `another user sees the cluster, but no payload, and changes nothing`() throws {
        let sqs = TestPort.address()
        let proxy = TestPort.address()
        let node = try NodeProcess(
            "web1",
            ["--data-dir", Temporary.path(), "--sqs", sqs, "--proxy-listen", proxy]
        )
        for path in ["/", "/members", "/status", "/metrics", "/queues", "/nodes/web1/self"] {
            #expect(try curl(node.url + path).hasSuffix(" 200"), "\(path)")
        }
        #expect(try curl("-I", node.url + "/events?types=member-join").hasSuffix(" 200"))
        for path in ["/messages", "/events", "/queues/q/jobs", "/queues/q/dead", "/keys"] {
            #expect(try curl(node.url + path).hasSuffix(" 403"), "\(path)")
        }
        for path in ["/send", "/backup", "/leave", "/join", "/queues/q/lease"] {
            #expect(try curl("-d", "{}", node.url + path).hasSuffix(" 403"), "\(path)")
        }
        #expect(try curl(proxy + "/proxy/web1/").hasSuffix(" 403"))
        let list = try curl("-H", "X-Amz-Target: AmazonSQS.ListQueues", "-d", "{}", sqs)
        #expect(list.contains("http-user: {\(Self.other): [read]}"))
    }

    @Test(.whenAsked, needsRoot)
    func `another user sees how many events there were, but not their names`() throws {
        let node = try NodeProcess("web1")
        try eventually { try node.ask("POST /events/reset.alice").status == 202 }
        #expect(try node.ask("GET /metrics").body.contains(#"{name="reset.alice"} 1"#))
        let metrics = try curl(node.url + "/metrics")
        #expect(metrics.contains(#"pingd_user_events_published_total{name="*"} 1"#))
        let others = try ["/self", "/nodes/web1/self", "/nodes/web1/metrics"].map {
            try curl(node.url + $0)
        }
        #expect(!(metrics + others.joined()).contains("alice"))
    }

    @Test(.whenAsked, needsRoot)
    func `a head that was admitted for root is judged anew for another user`() throws {
        let node = try NodeProcess("web1")
        let own = try TestProgram(installed: "curl").run(["-qsf", node.url + "/messages"])
        #expect(own.status == 0)
        #expect(try curl(node.url + "/messages").hasSuffix(" 403"))
    }

    @Test(.whenAsked, needsRoot) func `the line in the refusal grants the request after a reload`()
        throws
    {
        let file = try TemporaryFile("log-level: info\n")
        let node = try NodeProcess("web1", ["--config", file.path])
        func send() throws -> String {
            try curl("-d", #"{"to":"web1","text":"hi"}"#, node.url + "/send")
        }
        let line = try #require(send().firstMatch(of: /http-user: \{.*?\}/)).output
        try Data(line.utf8).write(to: URL(filePath: file.path))
        node.program.send(signal: SIGHUP)
        #expect(node.program.errors.wait(for: "changed=http-user") != nil)
        #expect(try send().hasSuffix(" 200"))
        #expect(try curl("-X", "POST", node.url + "/leave").hasSuffix(" 403"))
    }

    @Test func `a request that the node relays to its own API is not the operator's`() throws {
        let (api, site, forward) = (TestPort.next(), TestPort.address(), TestPort.address())
        let node = try NodeProcess(
            "web1",
            [
                "--service", "api=http://127.0.0.1:\(api)", "--service",
                "raw=tcp://127.0.0.1:\(api)",
                "--service-allow", "raw=web1", "--public-listen", site, "--publish", "*=api",
                "--forward", "\(forward)=raw",
            ],
            httpPort: api
        )
        for address in [site, forward] {
            func get(_ path: String) throws -> TestResponse {
                try TestConnection(address, request: "GET \(path)").lastResponse()
            }
            try eventually("the instance") { (try? get("/members"))?.status == 200 }
            #expect(try get("/messages").status == 403)
        }
        #expect(try node.ask("GET /messages").status == 200)
    }

    /// The kernel reports root as the owner of a closed socket.
    @Test func `a client that has closed before the node has accepted is unknown`() throws {
        let node = try NodeProcess("web1")
        node.program.send(signal: SIGSTOP)
        try eventually("the node to stand still") {
            try FileManager.default.contentsOfDirectory(atPath: "/proc/\(node.program.pid)/task")
                .allSatisfy {
                    try String(contentsOfFile: "/proc/\($0)/stat", encoding: .utf8).contains(") T ")
                }
        }
        let request = "POST /leave HTTP/1.1\\r\\nHost: localhost\\r\\n\\r\\n"
        let sent = try TestProgram(path: "/bin/bash")
            .run(["-c", "printf '\(request)' >/dev/tcp/127.0.0.1/\(node.httpPort)"])
        #expect(sent.status == 0)
        node.program.send(signal: SIGCONT)
        try eventually("the refusal") { try node.ask("GET /metrics").body.contains("403") }
        #expect(try node.ask("GET /readyz").status == 200)
    }

    @Test(arguments: [
        ["--http-user", "7=read,send", "--http-user", "8=read deploy=shop"],
        ["--http-user", "7=read", "--http-user", "7=send", "--http-user", "8 = read deploy=shop"],
    ])
    func `a user gets what a token can`(flags: [String]) throws {
        #expect(
            try Settings.read(flags).gateway.users
                == [7: Grant([.read, .send]), 8: Grant([.read], deployed: ["shop"])]
        )
        let variable = try Settings.read(environment: [
            "PINGD_HTTP_USER": "7=read,send, 8=queue=a,b"
        ])
        #expect(
            variable.gateway.users == [7: Grant([.read, .send]), 8: Grant(queues: ["a", "b"])]
        )
    }

    @Test(arguments: [
        ("no-such-user=read", "this machine has no user"), ("7", "write it like www-data=read"),
        ("7=", "has no permissions"), ("7=write", "the permissions are unknown"),
    ])
    func `a wrong entry is refused`(text: String, words: String) throws {
        #expect(try Settings.refusal(["--http-user", text])?.sentence.contains(words) == true)
    }
}
