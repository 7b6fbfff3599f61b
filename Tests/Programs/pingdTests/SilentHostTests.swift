// SPDX-License-Identifier: Apache-2.0

import Glibc
import TestSupport
import Testing

/// What the last hosts do when others stay silent; SIGSTOP stands for a power cut.
@Suite(.scoped) struct SilentHostTests {
    private let site = TestPort.address()

    private func application() throws -> [String] {
        let server = try ScriptedServer { connection, _ in
            guard (try? connection.request()) != nil else { return }
            try connection.send("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
        }
        return ["--service", "web=\(server.url)"]
    }

    private func gateway(at address: String) -> [String] {
        [
            "--public-listen", address, "--publish", "shop.test=web", "--public-ready-path",
            "/ready", "--public-shutdown-delay", "0s",
        ]
    }

    private func visit(_ request: String) throws -> Int {
        try TestConnection(site, request: request, host: "shop.test").lastResponse().status
    }

    private func wait(at node: NodeProcess, until name: String, is state: String) throws {
        try eventually("\(name) to be \(state)") {
            try node.ask("GET /members/\(name)").body.contains(#""state":"\#(state)""#)
        }
    }

    @Test(.whenAsked, arguments: [false, true], [[], ["--serf"]])
    func `the survivor of two serves after its restart, and can forget the other`(
        isKnownDead: Bool,
        flags: [String]
    ) throws {
        let other = try NodeProcess("other", flags + ["--data-dir", Temporary.path()])
        var last = try NodeProcess(
            "last",
            flags + gateway(at: site) + application()
                + ["--data-dir", Temporary.path(), "--join", other.address]
        )
        try last.wait(forMembers: 2)
        other.program.send(signal: SIGSTOP)
        if isKnownDead { try wait(at: last, until: "other", is: "dead") }
        try last.stop()
        last = try last.successor()
        try eventually("the balancer's check") { try visit("GET /ready") == 200 }
        #expect(try visit("GET /") == 200 && last.ask("GET /readyz").status == 200)
        #expect(try last.ask("POST /queues/q/jobs?delay=1h", body: #"{"text":"x"}"#).status == 200)
        try eventually("status to name the missing host, and nothing about the join") {
            let status = try last.ask("GET /status").body
            return status.contains("other is dead") && !status.contains("not-joined")
        }
        let forgotten = try last.ask("POST /members/other/forget")
        #expect(forgotten.status == 200, "\(forgotten.body)")
        try last.stop()
        last = try last.successor()
        try eventually("a status without the forgotten member's address") {
            try last.ask("GET /readyz").status == 200
                && last.ask("GET /status").body.contains(#""verdict":"well""#)
        }
    }

    enum Loss: CaseIterable {
        case silentApplicationHost, silentBoth, crashedBoth
    }

    @Test(.whenAsked, arguments: Loss.allCases)
    func `a gateway is out only if another one may still reach the instances`(loss: Loss) throws {
        let front = try NodeProcess("front", gateway(at: site))
        let back = try NodeProcess("back", application() + ["--join", front.address])
        let rival = try NodeProcess(
            "rival",
            gateway(at: TestPort.address()) + ["--join", front.address]
        )
        for node in [front, back, rival] { try node.wait(forMembers: 3) }
        try eventually("the site") { try visit("GET /") == 200 }
        try eventually { try front.ask("GET /members/rival").body.contains("pingd.sites") }
        let lost = loss == .silentApplicationHost ? [back] : [back, rival]
        for node in lost { node.program.send(signal: loss == .crashedBoth ? SIGKILL : SIGSTOP) }
        // The request waits for as long as the member is expected back.
        #expect([502, 503].contains(try visit("POST /")))
        if loss != .silentApplicationHost { try wait(at: front, until: "rival", is: "dead") }
        try wait(at: front, until: "back", is: "dead")
        #expect(try visit("GET /") == 503)
        #expect(try visit("GET /ready") == (loss == .silentBoth ? 503 : 200))
        guard loss == .silentBoth else { return }
        back.program.send(signal: SIGCONT)
        try eventually("the return") { try visit("GET /ready") == 200 && visit("GET /") == 200 }
    }
}
