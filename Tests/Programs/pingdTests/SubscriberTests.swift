// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// Subscribers at real nodes.
@Suite(.scoped) struct SubscriberTests {
    @Test func `a member's crash causes a gap, and so does forgetting it`() throws {
        let nodes = try NodeProcess.cluster(2)
        let reader = try TestProgram(installed: "curl").start(["-sN", nodes[0].url + "/events/a"])
        _ = try #require(reader.output.wait(for: "new"))
        nodes[1].program.kill()
        _ = try #require(reader.output.wait(for: "undelivered"))
        try eventually { try nodes[0].ask("POST /members/node2/forget").status == 200 }
        _ = try #require(reader.output.wait(for: "undelivered", times: 2))
    }

    @Test func `a token for events reaches its names, and nothing else`() throws {
        let tokens = Temporary.path()
        try Temporary.write(secret: "s3cret event=chat.*,deploy\n", to: tokens)
        let node = try NodeProcess("n", ["--http-token-file", tokens])
        func status(_ line: String) throws -> Int {
            let fields = ["Authorization: Bearer s3cret"]
            let head = try TestConnection(node.httpAddress, request: line, fields: fields).head()
            return Int(head.split(separator: " ")[1]) ?? 0
        }
        for name in ["chat.*", "chat.room.*", "chat%2Ea", "deploy"] {
            #expect(try status("GET /events/\(name)") == 200, "\(name)")
        }
        try eventually { try status("POST /events/chat.a") == 202 }
        for line in [
            "GET /events/chat*", "GET /events/*", "GET /events/deploy*", "POST /events/chat",
            "GET /events?name=chat.a", "GET /subscriptions", "GET /members", "POST /queries/chat.a",
        ] {
            #expect(try status(line) == 403, "\(line)")
        }
    }
}
