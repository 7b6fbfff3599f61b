// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TLS
import TestSupport
import Testing

/// Every node answers for the whole cluster.
@Suite(.scoped) struct ClusterStatusTests {
    private func status(_ node: NodeProcess, _ query: String = "") throws -> StatusBody {
        try node.ask("GET /status\(query)").decoded(StatusBody.self)
    }

    private func gateway(_ name: String, _ options: [String]) throws -> (NodeProcess, String) {
        let listener = TestPort.address()
        let site = ["--public-listen", listener, "--publish", "a.test=web,b.test/x=web"]
        return (try NodeProcess(name, site + options), listener)
    }

    @Test(.whenAsked, arguments: [[], ["--serf"]])
    func `a fault of two gateways is one finding at every node, until it is repaired`(
        options: [String]
    ) throws {
        let back = try NodeProcess("back", options + ["--service-register", "127.0.0.1/32"])
        let gateways = try ["web1", "web2"].map {
            try gateway($0, options + ["--join", back.address]).0
        }
        try eventually { try status(back).findings.map(\.reportedBy) == [["web1", "web2"]] }
        let seen = try status(back)
        #expect(seen.verdict == .wrong && seen.reports?.current == 3)
        #expect(seen.findings[0].code == "service-missing" && seen.findings[0].since != nil)
        try eventually { try status(gateways[1]).findings.map(\.reportedBy) == [["web1"]] }
        #expect(try status(gateways[1]).findings[0].member == "web2")
        let printed = try TestProgram("pingctl").run(["status", "--url", back.url])
        #expect(printed.status == 1 && printed.output.contains("reported by web1 and web2"))

        // One fault is one alert, so these stay about the node itself.
        #expect(
            try TestProgram("pingctl").run(["status", "--local", "--url", back.url]).status == 0
        )
        #expect(try back.ask("GET /readyz").status == 200)
        #expect(try !back.ask("GET /metrics").body.contains("pingd_findings{"))
        let series = #"pingd_findings{code="service-missing",severity="error"} 1"#
        #expect(try gateways[0].ask("GET /metrics").body.contains(series))

        let server = try application()
        let added = ["services", "add", "web/one", server.url, "--url", back.url]
        #expect(try TestProgram("pingctl").run(added).status == 0)
        for node in [back] + gateways { try eventually { try status(node).ok } }
        try eventually("the tags to be quiet") {
            try back.ask("GET /members").body.components(separatedBy: #""pingd.found":"0""#).count
                == 4
        }
    }

    @Test func `a member whose tags have no room is asked, and one without lanes is counted`()
        throws
    {
        let first = try NodeProcess("first")
        let settings = try Temporary.folder().appending(path: "pingd.yaml")
        try Data("log-level: info".utf8).write(to: settings)
        let (http, filler) = (TestPort.next(), String(repeating: "x", count: 455))
        let full = try NodeProcess(
            "full",
            ["--join", first.address, "--meta", "a=\(filler)", "--config", settings.path()],
            httpPort: http
        )
        _ = try NodeProcess("plain", ["--join", first.address, "--no-lanes"])
        try first.wait(forMembers: 3)
        #expect(try !first.ask("GET /members/full").body.contains("pingd.found"))
        try eventually { try status(first).ok }
        #expect(try status(first).reports.map { [$0.current, $0.unable] } == [2, 1])

        try Data("no-such-setting: 1".utf8).write(to: settings)
        full.program.send(signal: SIGHUP)
        try eventually { try status(first).findings.map(\.code) == ["reload-failed"] }
        #expect(try status(first).findings[0].member == "full")
        #expect(try status(first, "?local=true").ok)
    }

    @Test(.whenAsked)
    func `a site that hangs is not well at any node, also if its visitors give up`() throws {
        let hanging = Watched(0)
        let server = try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            if "\(head)".contains("/hang") {
                hanging.update { $0 += 1 }
                _ = try? connection.head()
            } else {
                try? connection.send("HTTP/1.1 204 X\r\nConnection: close\r\n\r\n")
            }
        }
        let back = try NodeProcess("back", ["--service", "web=\(server.url)"])
        let (node, listener) = try gateway("web1", ["--join", back.address])
        try eventually { try node.ask("GET /services/web/proxy/").status == 204 }
        let visitors = try (1...3).map { number in
            let fields = ["X-Forwarded-For: 198.51.100.\(number)"]
            return try TestConnection(
                listener,
                request: "GET /hang",
                fields: fields,
                host: "a.test"
            )
        }
        try eventually { hanging.value == 3 }
        // A visitor who leaves at once has not waited.
        let waited = ContinuousClock.now + .seconds(3.5)
        try eventually { ContinuousClock.now > waited }
        for visitor in visitors { visitor.socket.shutDown() }
        try eventually { try status(back).findings.map(\.code) == ["service-hanging"] }
        try eventually {
            _ = try node.ask("GET /services/web/proxy/")
            _ = try TestConnection(listener, request: "GET /", host: "a.test").head()
            return try status(back).ok
        }
    }

    @Test func `a site's statistics and failures are summed over its gateways`() throws {
        let server = try ScriptedServer { connection, _ in
            guard let head = try? connection.head() else { return }
            let status = "\(head)".contains("/x/bad") ? 500 : 204
            try? connection.send("HTTP/1.1 \(status) X\r\nConnection: close\r\n\r\n")
        }
        let back = try NodeProcess("back", ["--service", "web=\(server.url)"])
        let gateways = try ["web1", "web2"].map { try gateway($0, ["--join", back.address]) }
        for (node, listener) in gateways {
            try eventually { try node.ask("GET /services/web/proxy/").status == 204 }
            for (host, path) in [("a.test", "/"), ("a.test", "/"), ("b.test", "/x/bad")] {
                _ = try TestConnection(listener, request: "GET \(path)", host: host).lastResponse()
            }
        }
        func traffic() throws -> TrafficBody {
            try back.ask("GET /traffic").decoded(TrafficBody.self)
        }
        try eventually {
            try traffic().sites.map {
                "\($0.site) \($0.figures.errors)/\($0.figures.requests)"
            }
                == ["a.test 0/4", "b.test/x 2/2"]
        }
        let sum = try traffic()
        #expect(
            sum.sites[0].gateways == ["web1", "web2"] && sum.sites[0].figures.p99Ms != nil
        )
        let failures = sum.failures.filter { $0.site == "b.test/x" }
        #expect(
            failures.map { "\($0.gateway) \($0.member ?? "") \($0.code)" }
                == ["web2 back status 500", "web1 back status 500"]
        )
    }

    private func application() throws -> ScriptedServer {
        try ScriptedServer { connection, _ in
            guard (try? connection.head()) != nil else { return }
            try? connection.send("HTTP/1.1 204 Well\r\n\r\n")
        }
    }

    @Test func `a site whose instance refuses its gateway is not well before any visitor`() throws {
        let server = try application()
        let back = try NodeProcess(
            "back",
            ["--service", "web=\(server.url)", "--service-allow", "web=web1"]
        )
        let allowed = try gateway("web1", ["--join", back.address]).0
        try eventually { try status(allowed).ok }
        _ = try gateway("web2", ["--join", back.address])
        try eventually { try status(allowed).findings.map(\.code) == ["gateway-refused"] }
        #expect(try status(back).findings.first?.summary.contains("that web2 would") == true)
    }

    @Test func `a node that joins after a gateway's stop misses it too`() throws {
        let server = try application()
        let first = try gateway("web1", ["--service", "web=\(server.url)"]).0
        let second = try gateway("web2", ["--join", first.address]).0
        try eventually {
            try status(first).promises.contains { $0.seen.contains("web1 and web2") } == true
        }
        try second.stop()
        let late = try NodeProcess("late", ["--join", first.address])
        try eventually { try status(late).findings.map(\.code) == ["redundancy-lost"] }
    }

    @Test func `a dead gateway's site is named first, also by a node that starts later`() throws {
        let back = try NodeProcess("back", ["--suspicion-mult", "1"])
        let web = try gateway("web1", ["--join", back.address]).0
        try eventually { try status(back).promises.contains { $0.name == "a.test" } == true }
        web.program.kill()
        let named = "No gateway serves a.test: web1 is dead."
        try eventually { try status(back).findings.first?.summary == named }
        let late = try NodeProcess("late", ["--join", back.address])
        try eventually { try status(late).findings.first?.summary == named }
    }

    @Test func `a node that was down during a forget learns of it, also from a restarted one`()
        throws
    {
        let first = try NodeProcess("first", ["--data-dir", Temporary.folder().path()])
        let second = try NodeProcess(
            "second",
            ["--join", first.address, "--data-dir", Temporary.folder().path()]
        )
        let web = try gateway("web1", ["--join", first.address]).0
        try second.wait(forMembers: 3)
        try web.stop()
        for node in [first, second] {
            try eventually { try node.ask("GET /members?state=left").body.contains("web1") }
        }
        try second.stop()
        #expect(try first.ask("POST /members/web1/forget").status == 200)
        try first.stop()
        for node in [try first.restarted(), try second.restarted()] {
            try eventually {
                try status(node).ok && !node.ask("GET /members").body.contains("web1")
            }
        }
    }

    @Test func `a gateway whose tags leave no room for its sites is not well`() throws {
        let filler = String(repeating: "x", count: 440)
        let node = try gateway("web1", ["--meta", "a=\(filler)"])
            .0
        try eventually {
            try status(node).unchecked.contains { $0.contains("pingd.sites") } == true
        }
    }

    @Test func `a site with only a listener for TLS is not well without its certificate`() throws {
        let authority = try CertificateAuthority(name: "test", days: 90)
        let file = try TemporaryFile(authority.issue("b", hosts: "DNS:b.test", days: 60))
        let server = try application()
        let node = try NodeProcess(
            "n",
            [
                "--public-listen", "https://\(TestPort.address())", "--publish", "a.test=web",
                "--public-cert", file.path, "--service", "web=\(server.url)",
            ]
        )
        try eventually { try node.ask("GET /status").body.contains("no certificate for a.test") }
    }
}
