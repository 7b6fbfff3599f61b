// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Synchronization
import TestSupport
import Testing

/// What clients see while a node stops and starts again.
@Suite(.scoped) struct OrderlyRestartTests {
    private struct Call: Decodable { let id: String }

    /// Members wait long for each other, and a stop that waits in vain fails its test.
    private static let patient = ["--suspicion-mult", "100", "--shutdown-timeout", "1h"]
    private let site = TestPort.address()
    private let forward = TestPort.address()

    private func pair(back: [String] = [], front: [String] = []) throws -> (
        back: NodeProcess, front: NodeProcess
    ) {
        let first = try NodeProcess("front", Self.patient + front)
        let second = try NodeProcess("back", Self.patient + back + ["--join", first.address])
        for node in [first, second] { try node.wait(forMembers: 2) }
        return (second, first)
    }

    private func disk() throws -> [String] { ["--data-dir", try Temporary.folder().path] }

    private func stop(_ node: NodeProcess, seenBy other: NodeProcess) throws {
        try node.stop()
        try eventually { try other.ask("GET /members/\(node.name)").body.contains(#":"left""#) }
    }

    private func wait(for service: String, at node: NodeProcess) throws {
        try eventually { try node.ask("GET /services/\(service)").body.contains(#":"healthy""#) }
    }

    private func visit(_ line: String, body: String? = nil) throws -> TestConnection {
        try TestConnection(
            site,
            request: line,
            host: "shop.test",
            body: body.map { Array($0.utf8) }
        )
    }

    private var publishing: [String] { ["--public-listen", site, "--publish", "shop.test=web"] }

    /// Repeats a body; `/download` ends when `gate` opens, and `/events` never.
    private func shop(
        gate: DispatchSemaphore = DispatchSemaphore(value: 0),
        laterGate: DispatchSemaphore = DispatchSemaphore(value: 0)
    ) throws -> [String] {
        let server = try ScriptedServer { connection, _ in
            let head = try connection.head().lowercased()
            let ok = "HTTP/1.1 200 OK\r\nConnection: close\r\n"
            if head.hasPrefix("get /download") {
                try connection.send(ok + "Content-Length: 100001\r\n\r\n")
                try connection.send([UInt8](repeating: 65, count: 100_000))
                _ = (head.contains("?later") ? laterGate : gate).wait(timeout: .now() + 120)
                return try connection.send("!")
            }
            if head.hasPrefix("get /events") {
                try connection.send(ok + "Content-Type: text/event-stream\r\n\r\ndata: 1\n\n")
                return try connection.skipUntilClose()
            }
            let length = head.components(separatedBy: "content-length: ").dropFirst().first
            let body = try connection.bytes(Int(length?.prefix(while: \.isNumber) ?? "0") ?? 0)
            try connection.send(Array((ok + "Content-Length: \(body.count)\r\n\r\n").utf8) + body)
        }
        return ["--service", "web=\(server.url)", "--upstream", server.url]
    }

    private func database() throws -> [String] {
        let server = try ScriptedServer { connection, _ in
            while true { try connection.send(try connection.line() + "\r\n") }
        }
        return [
            "--service", "db=tcp://127.0.0.1:\(server.listener.port)", "--service-allow", "db=*",
        ]
    }

    // MARK: Other members

    @Test(arguments: [[], ["--serf"]])
    func `a durable message to all waits for a member that has stopped`(mode: [String]) throws {
        let (back, front) = try pair(back: mode + disk(), front: mode + disk())
        try stop(back, seenBy: front)
        let sent = try front.ask("POST /send", body: #"{"text":"kept","durable":true}"#)
        #expect(sent.status == 202 && sent.body.contains(#""to":"back""#))
        let next = try back.successor()
        try eventually { try next.ask("GET /messages").body.contains("kept") }
    }

    @Test(arguments: [[], ["--serf"]])
    func `a member whose tags are full is expected back too`(mode: [String]) throws {
        let (back, front) = try pair(back: mode + disk(), front: mode + disk())
        let size = try (400...512).reversed().first { size in
            let tags = #"{"a":"\#(String(repeating: "7", count: size))"}"#
            return try back.ask("PUT /meta", body: tags).status == 200
        }
        let tag = String(repeating: "7", count: try #require(size))
        try eventually { try front.ask("GET /members/back").body.contains(tag) }
        try stop(back, seenBy: front)
        let sent = try front.ask("POST /send", body: #"{"text":"kept","durable":true}"#)
        #expect(sent.status == 202 && sent.body.contains(#""to":"back""#))
    }

    @Test func `nothing waits for a member that leaves at its stop`() throws {
        let (back, front) = try pair(back: ["--leave-on-stop"], front: disk())
        try stop(back, seenBy: front)
        #expect(
            try !front.ask("POST /send", body: #"{"text":"x","durable":true}"#).body.contains(
                "back"
            )
        )
        #expect(try front.ask("POST /send", body: #"{"to":"back","text":"x"}"#).status == 409)
        #expect(try front.ask("POST /rpc/back/echo", body: "x").status == 409)
    }

    @Test func `messages, queries and calls wait for a stopped member and its workers`() throws {
        let (back, front) = try pair()
        try stop(back, seenBy: front)
        let message = try TestConnection(
            front.httpAddress,
            request: "POST /send",
            body: Array(#"{"to":"back","text":"hi","wait":"delivered","timeout":"60s"}"#.utf8)
        )
        let call = try TestConnection(
            front.httpAddress,
            request: "POST /rpc/back/work?timeout=60s",
            body: [120]
        )
        let query = try TestConnection(
            front.httpAddress,
            request: "POST /queries/load?to=back&timeout=60s",
            body: []
        )
        let next = try back.successor()
        let asked: Call = try next.ask("GET /queries/next?names=load&wait=60s").decoded()
        #expect(try next.ask("POST /queries/\(asked.id)/answer", body: "low").status == 204)
        #expect(try query.lastResponse().body.contains("low"))
        let taken: Call = try next.ask("GET /rpc/next?methods=work&wait=60s").decoded()
        #expect(try next.ask("POST /rpc/\(taken.id)/reply", body: "done").status == 204)
        #expect(try call.lastResponse().body == "done")
        #expect(try message.lastResponse().body.contains(#""status":"delivered""#))
    }

    @Test func `a stopped node without a join list is found again`() throws {
        let (back, front) = try pair()
        // A member watches its neighbours from its next probe on.
        try eventually { try back.ask("GET /self").body.contains(#""lanes-open":1"#) }
        try stop(front, seenBy: back)
        try front.successor().wait(forMembers: 2)
    }

    @Test func `requests and connections wait for the only instance's node`() throws {
        let (back, front) = try pair(
            back: shop() + database(),
            front: publishing + ["--forward", "\(forward)=db"]
        )
        for service in ["web", "db"] { try wait(for: service, at: front) }
        try stop(back, seenBy: front)
        let requests =
            [try visit("POST /", body: "order")]
            + (try ["/services/web/proxy/", "/proxy/back/"].map {
                try TestConnection(
                    front.httpAddress,
                    request: "POST \($0)",
                    body: Array("order".utf8)
                )
            })
        let query = try TestConnection(forward)
        try query.send("select\r\n")
        _ = try back.successor()
        for request in requests { #expect(try request.lastResponse().body == "order") }
        #expect(try query.line() == "select")
    }

    @Test(arguments: [false, true])
    func `of two members that both restart, the first to return waits for the other`(
        hasSeenStop: Bool
    ) throws {
        let (back, former) = try pair(back: shop(), front: publishing + disk())
        try wait(for: "web", at: former)
        if hasSeenStop { try stop(back, seenBy: former) }
        try former.stop()
        if !hasSeenStop { try back.stop() }
        let front = try former.successor()
        // Only the journal tells of the other member.
        try eventually { try front.ask("GET /members").body.contains(#""complete":true"#) }
        let request = try visit("POST /", body: "order")
        _ = try back.successor()
        #expect(try request.lastResponse().body == "order")
    }

    @Test func `an instance that a restart has forgotten is awaited, and not called unknown`()
        throws
    {
        let (back, front) = try pair(
            back: ["--service-register", "127.0.0.1/32"],
            front: publishing
        )
        let instance = #"{"address":"\#(try #require(shop().last))"}"#
        #expect(try back.ask("PUT /services/web/instances/a", body: instance).status == 201)
        try wait(for: "web", at: front)
        try stop(back, seenBy: front)
        let before = ContinuousClock.now
        let next = try back.successor()
        try front.wait(forMembers: 2)
        let request = try visit("POST /", body: "order")
        let listing = try front.ask("GET /services/web")
        #expect(try next.ask("PUT /services/web/instances/a", body: instance).status == 201)
        let response = try request.lastResponse()
        // A slow machine may tell the node too late; then the whole wait must have passed.
        guard .now < before + .seconds(7) else { return }
        #expect(listing.body.contains("instances-not-known") && response.body == "order")
    }

    @Test func `the request of a visitor who does not wait for a restart arrives all the same`()
        throws
    {
        let received = Watched<[String]>([])
        let server = try ScriptedServer { connection, _ in
            guard let request = try? connection.request() else { return }
            received.update { $0.append(request) }
        }
        let (back, front) = try pair(back: ["--service", "web=\(server.url)"], front: publishing)
        try wait(for: "web", at: front)
        try stop(back, seenBy: front)
        let visitor = try visit("POST /hook", body: "paid")
        visitor.socket.shutDown()
        _ = try back.successor()
        try eventually { received.value.contains { $0.hasSuffix("paid") } }
    }

    // MARK: The stop

    @Test(.whenAsked)
    func `a slow POST at a stop holds up only its own service, and an endless GET none`() throws {
        let (gate, release) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let reports = try ScriptedServer { connection, _ in
            guard (try? connection.request())?.hasPrefix("POST") == true else { return }
            gate.signal()
            _ = release.wait(timeout: .now() + 120)
            try connection.send("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone")
        }
        let front = try NodeProcess("front", publishing)
        let back = try NodeProcess(
            "back",
            shop() + [
                "--service", "reports=\(reports.url)", "--join", front.address,
                "--shutdown-timeout", "12s",
            ]
        )
        for service in ["web", "reports"] { try wait(for: service, at: front) }
        var downloads = [try visit("GET /download")]
        _ = try downloads[0].head()
        back.program.send(signal: SIGTERM)
        let signal = ContinuousClock.now
        pause(for: .seconds(9))
        downloads.append(try visit("GET /download"))
        let report = try TestConnection(
            front.httpAddress,
            request: "POST /services/reports/proxy/",
            body: []
        )
        #expect(gate.wait(timeout: .now() + 120) == .success)
        // The grace is over, and the report has time left.
        pause(for: signal + .seconds(15) - .now)
        #expect(try visit("POST /", body: "x").lastResponse().body == "x")
        #expect(try front.ask("POST /rpc/back/echo", body: "x").body == "x")
        release.signal()
        #expect(try report.lastResponse().body == "done")
        #expect(try back.program.waitForExit() == 0)
        for download in downloads {
            #expect((try? download.restUntilClose())?.hasSuffix("!") != true)
        }
    }

    @Test(arguments: ["front", "back"])
    func `visitors are served while a stop waits for downloads, old and new`(stopping: String)
        throws
    {
        let gates = [DispatchSemaphore(value: 0), DispatchSemaphore(value: 0)]
        let (back, front) = try pair(
            back: shop(gate: gates[0], laterGate: gates[1]),
            front: publishing
        )
        try wait(for: "web", at: front)
        let node = stopping == "back" ? back : front
        var download = try visit("GET /download")
        _ = try download.head()
        node.program.send(signal: SIGTERM)
        try eventually { try node.ask("GET /readyz").status == 503 }
        let later = try visit("GET /download?later")
        _ = try later.head()
        for gate in gates {
            for _ in 0..<20 { #expect(try visit("POST /", body: "x").lastResponse().body == "x") }
            gate.signal()
            #expect(try download.restUntilClose().hasSuffix("A!"))
            download = later
        }
        #expect(try node.program.waitForExit() == 0)
    }

    @Test(arguments: ["front", "back"])
    func `a stop does not wait for idle connections, streams and polls`(stopping: String) throws {
        let (back, front) = try pair(
            back: shop() + database() + disk(),
            front: publishing + ["--forward", "\(forward)=db"]
        )
        for service in ["web", "db"] { try wait(for: service, at: front) }
        let pool = try TestConnection(forward)
        try pool.send("select\r\n")
        #expect(try pool.line() == "select")
        let events = try TestConnection(
            site,
            request: "GET /events",
            fields: ["Accept: text/event-stream"],
            host: "shop.test"
        )
        _ = try events.head()
        let node = stopping == "back" ? back : front
        let poll = try TestConnection(node.httpAddress, request: "GET /messages?wait=60s")
        let silent = try TestConnection(site)
        try node.stop()
        #expect(try events.chunks().content == Array("data: 1\n\n".utf8))
        #expect(try poll.lastResponse().status == 200)
        #expect(throws: (any Error).self) { try pool.line() }
        withExtendedLifetime(silent) {}
    }

    @Test func `a send that waits for its recipient keeps no other client out of a stopping node`()
        throws
    {
        let (back, front) = try pair()
        back.program.send(signal: SIGSTOP)
        let body = #"{"to":"back","text":"x","wait":"delivered","timeout":"60s"}"#
        let send = try TestConnection(
            front.httpAddress,
            request: "POST /send",
            body: Array(body.utf8)
        )
        try eventually { try front.ask("GET /self").body.contains(#""lane-messages-sent":1"#) }
        front.program.send(signal: SIGTERM)
        // The node's announcement and its wait for idle connections are over after 1.5 s.
        let end = ContinuousClock.now + .seconds(2)
        try eventually { try front.ask("GET /healthz").status == 200 && .now > end }
        back.program.send(signal: SIGCONT)
        #expect(try send.lastResponse().body.contains(#""status":"delivered""#))
        #expect(try front.program.waitForExit() == 0)
    }

    @Test func `each send that a stopping node accepts is carried out`() async throws {
        let (back, front) = try pair()
        let sender = inBackground {
            var statuses: [Int] = []
            let body = #"{"to":"back","text":"x","wait":"delivered"}"#
            while let response = try? front.ask("POST /send", body: body) {
                statuses.append(response.status)
            }
            return statuses
        }
        try eventually { try back.ask("GET /messages").body.contains(#""text":"x""#) }
        try front.stop()
        #expect(Set(try await sender.value) == [200])
    }

    // MARK: The start

    @Test func `an early request waits for the join, and the probes do not`() throws {
        let first = try NodeProcess("first")
        first.program.send(signal: SIGSTOP)
        let second = try NodeProcess("second", ["--join", first.address])
        func send(_ text: String) throws -> TestConnection {
            let body = #"{"to":"first","text":"\#(text)","wait":"delivered"}"#
            return try TestConnection(
                second.httpAddress,
                request: "POST /send",
                body: Array(body.utf8)
            )
        }
        // Its client may have given up, and repeated it elsewhere.
        let abandoned = try send("abandoned")
        abandoned.endSending()
        #expect(try abandoned.restUntilClose() == "")
        let early = try send("early")
        #expect(try second.ask("GET /readyz").status == 503)
        first.program.send(signal: SIGCONT)
        #expect(try early.lastResponse().status == 200)
        let inbox = try first.ask("GET /messages").body
        #expect(inbox.contains("early") && !inbox.contains("abandoned"))
    }

    @Test func `a request that has waited in vain may be repeated`() throws {
        let node = try NodeProcess("alone", ["--join", TestPort.address()])
        let requests = try [
            "POST /rpc/other/echo", "GET /proxy/other/", "GET /services/web/proxy/",
        ].map {
            try TestConnection(node.httpAddress, request: $0, body: [])
        }
        for response in try requests.map({ try $0.lastResponse() }) {
            #expect(response.status == 503 && response.body.contains(#""retryable":true"#))
        }
    }
}
