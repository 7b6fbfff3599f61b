// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// The `Host` of a health check is a name under which the service is published.
@Suite(.scoped) struct CheckHostTests {
    private let listener = TestPort.address()

    /// An application that answers 400 for these hosts.
    private func application(rejecting hosts: String...) throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            let status = hosts.contains { head.contains("Host: \($0)") } ? 400 : 200
            try? connection.send("HTTP/1.1 \(status) X\r\nConnection: close\r\n\r\n")
        }
    }

    private func own(_ id: String, at node: NodeProcess) throws -> OwnInstanceBody {
        try node.ask("GET /services/shop/instances/\(id)").decoded(OwnInstanceBody.self)
    }

    @Test(arguments: [#","check":"/up""#, ""])
    func `a release that rejects all names gets no traffic, and one of them is enough`(
        check: String
    ) throws {
        let node = try NodeProcess(
            "web1",
            ["--public-listen", listener, "--publish", "a.test=shop,b.test=shop"]
                + ["--service-register", "127.0.0.1/32"]
        )
        let servers = [
            "bad": try application(rejecting: "a.test", "b.test"),
            "good": try application(rejecting: "a.test"),
        ]
        for (id, server) in servers {
            let body = #"{"address":"\#(server.url)"\#(check)}"#
            try #require(
                try node.ask("PUT /services/shop/instances/\(id)", body: body).status < 300
            )
        }
        try eventually { try own("good", at: node).instance.health == "healthy" }
        try eventually {
            try own("bad", at: node).checkFailure?.contains("400 for the host") == true
        }
        #expect(try own("bad", at: node).instance.health == "starting")
        withExtendedLifetime(servers) {}
    }

    @Test func `the name may come from another gateway, and a setting wins`() throws {
        let server = try application(rejecting: "a.test")
        let gateway = try NodeProcess(
            "edge",
            ["--public-listen", listener, "--publish", "a.test=shop"]
        )
        let node = try NodeProcess(
            "back",
            [
                "--join", gateway.address, "--service",
                "shop/one=\(server.url)", "--service", "shop/two=\(server.url)",
            ]
                + ["--service-check", "shop=/up", "--service-check-host", "shop/two=b.test"]
        )
        try eventually { try own("one", at: node).instance.health == "failing" }
        #expect(try own("two", at: node).instance.health == "healthy")
        #expect(
            try node.ask("GET /status").body.contains("\(server.url): The check gets the status")
        )
    }

    @Test func `pingctl run says why the check fails, long before its wait ends`() throws {
        let node = try NodeProcess("web1", ["--service-register", "127.0.0.1/32"])
        let run = try TestProgram("pingctl").start([
            "run", "--url", node.url, "--service", "shop", "--wait", "1h", "--", "/bin/sleep",
            "600",
        ])
        _ = try run.errors.firstLine("the reason") {
            $0.contains("is not healthy yet: ") ? $0 : nil
        }
        run.send(signal: SIGTERM)
        _ = try run.waitForExit()
    }
}
