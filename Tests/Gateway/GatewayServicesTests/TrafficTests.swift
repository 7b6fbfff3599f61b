// SPDX-License-Identifier: Apache-2.0

import Determinism
import Foundation
import GatewayAPI
import Memberlist
import Reactor
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayTestSupport
@testable import GatewayTraffic

/// What real nodes say of the requests that they relay.
@Suite(.scoped) struct TrafficTests {
    private func application(_ status: Int) throws -> String {
        try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send(
                "HTTP/1.1 \(status) X\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
            )
        }.url
    }

    /// A request is counted for its service first, and a moment later for its instance.
    private func traffic(at node: Station, requests: Int, ofInstance: Bool = false) throws
        -> TrafficBody
    {
        var body: TrafficBody?
        try eventually("\(requests) requests") {
            body = try? node.served.ask("GET /traffic").decoded()
            return (ofInstance ? body?.instances : body?.services)?.first?.requests == requests
        }
        return try #require(body)
    }

    @Test func `a node that relays nothing knows the sum, and its doctor the failures`()
        async throws
    {
        let back = try await Station.start("back")
        try back.offer(at: try application(500))
        var fronts: [Station] = []
        for name in ["one", "two"] {
            let front = try await Station.start(name, join: [back.node.advertisedAddress])
            try front.sees(healths: "healthy")
            for _ in 0..<3 { _ = try front.served.ask("GET /services/api/proxy/") }
            fronts.append(front)
        }
        let sum = try traffic(at: back, requests: 6, ofInstance: true)
        #expect(sum.gateways == ["one", "two"] && sum.notKnown == [])
        #expect(sum.instances.map(\.errors) == [6] && sum.instances.first?.p99Ms != nil)
        let summary = "Requests through one to the service api fail at back."
        for (node, path) in [
            (back, "/doctor"), (fronts[0], "/status"), (fronts[0], "/history?findings=true"),
        ] {
            try eventually(path) {
                _ = try fronts[0].served.ask("GET /services/api/proxy/")
                return try node.served.ask("GET \(path)").body.contains(summary)
            }
        }
    }

    @Test func `4xx is no finding, and an unknown name makes no series`() async throws {
        let node = try await Station.start("web1")
        let mute = try await Station.start(
            "mute",
            join: [node.node.advertisedAddress],
            lanes: false
        )
        try await mute.node.updateMetadata(Array(#"{"pingd.svc":"db:hfit000000"}"#.utf8))
        try eventually { try node.served.ask("GET /services/db").status == 200 }
        try node.offer(at: try application(404))
        try node.sees(healths: "healthy")
        for name in ["api", "invented", "api", "invented"] {
            _ = try node.served.ask("GET /services/\(name)/proxy/")
        }
        #expect(try traffic(at: node, requests: 2).notKnown == ["mute"])
        #expect(try !node.served.ask("GET /status").body.contains("requests-failing"))
        #expect(try !node.served.ask("GET /metrics").body.contains("invented"))
        let labels = ["service": "api", "member": "web1", "id": "", "status": "4xx"]
        #expect(try node.served.metrics().value("pingd_instance_requests_total", labels) == 2)
    }

    @Test func `a repeated attempt counts against its instance, not the service`() async throws {
        let good = try await Station.start("good")
        let bad = try await Station.start("bad", join: [good.node.advertisedAddress])
        try good.offer(at: try application(200))
        try bad.offer(at: try ScriptedServer { client, _ in _ = try client.request() }.url)
        try good.sees(healths: "healthy", "healthy")
        var requests = 0
        try eventually {
            requests += 1
            #expect(try good.served.ask("GET /services/api/proxy/").status == 200)
            return try good.served.ask("GET /status").body.contains("api fail at bad.")
        }
        #expect(try traffic(at: good, requests: requests).services.map(\.errors) == [0])
    }

    @Test func `a forbidden method is no error of the service`() async throws {
        var proxy = ProxySettings()
        proxy.methods = ["POST"]
        let node = try await Station.start("web1", proxy: proxy)
        try node.offer(at: try application(200))
        try node.sees(healths: "healthy")
        #expect(try node.served.ask("GET /services/api/proxy/").status == 403)
        #expect(try traffic(at: node, requests: 1).services.map(\.errors) == [0])
    }

    @Test func `an instance that keeps failing its check is a finding between two failures`()
        async throws
    {
        let changes = Counted()
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            let status = changes.value % 2 == 0 ? 200 : 500
            try connection.send("HTTP/1.1 \(status) X\r\nContent-Length: 0\r\n\r\n")
        }
        let node = try await Station.start("web1")
        try node.offer(at: application.url, check: "/", every: .milliseconds(10))
        for round in 0..<6 {
            try node.sees(healths: round % 2 == 0 ? "healthy" : "failing")
            changes.add(1)
        }
        try node.sees(healths: "healthy")
        try eventually { try node.served.ask("GET /status").body.contains("instance-flapping") }
    }

    @Test func `a stream has its response time while it is still open`() async throws {
        let application = try ScriptedServer { connection, _ in
            _ = try connection.request()
            try connection.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n:\n\n")
            _ = try connection.request()
        }
        let node = try await Station.start("web1")
        try node.offer(at: application.url)
        try node.sees(healths: "healthy")
        let stream = try node.served.open("GET /services/api/proxy/")
        let counted = try traffic(at: node, requests: 1, ofInstance: true)
        #expect(counted.instances.first?.p99Ms != nil)
        withExtendedLifetime(stream) {}
    }

    @Test(arguments: [
        ("client-left", false), ("head-too-large", false), ("overloaded", true),
        ("unknown-service", true), ("no-healthy-instance", true), ("proxy-not-allowed", true),
    ])
    func `a refusal is a failure unless the client has caused it`(code: String, fails: Bool) {
        var outcome = RequestOutcome()
        outcome.words.error = code
        #expect((outcome.failure != nil) == fails)
    }

    @Test func `any text gives one line of JSON in printable ASCII`() throws {
        var (random, format) = (SplitMix64(seed: 1), AccessLineFormat())
        for count in 0..<300 {
            let bytes = (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            let text = String(decoding: bytes, as: UTF8.self) + "😀\"\\\n"
            var (outcome, line) = (RequestOutcome(), [UInt8]())
            outcome.words.error = text
            format.append(AccessRecord(outcome), at: 0, to: &line)
            #expect(line.dropLast().allSatisfy { (0x20..<0x7F).contains($0) } && line.count < 512)
            let fields = try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any]
            let read = try #require(fields?["error"] as? String)
            #expect(read == text || count > 30 && read.unicodeScalars.last == "…")
        }
    }

    @Test(arguments: ["x", "\"", "😀"])
    func `the longest line fits into one write to a pipe`(character: String) throws {
        let text = String(repeating: character, count: 2_000)
        var (outcome, line) = (RequestOutcome(), [UInt8]())
        (outcome.words.error, outcome.words.retriedAfter) = (text, text)
        (outcome.instance, outcome.words.reason) = (
            TrafficSeries(TrafficKey(.upstream, InstanceKey(text))), FailureReason(text)
        )
        var format = AccessLineFormat()
        format.append(AccessRecord(outcome), at: 0, to: &line)
        let fields = try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any]
        for name in ["reason", "repeatedAfter"] {
            #expect((fields?[name] as? String)?.hasSuffix(character + "…") == true)
        }
        #expect(line.count < 1_500 && AccessLineFormat.lineBytes <= 4_096)
    }

    @Test func `the writer is woken once for a batch, and each line is written or lost`() {
        let (log, wakes) = (AccessLog(limitBytes: 1_000), Counted())
        log.connect { if $0 == .linesWait { wakes.add(1) } }
        for _ in 0..<100 { log.add(AccessRecord(RequestOutcome())) }
        #expect(wakes.value == 1 && log.lost > 80)
        log.drain { $0.startIndex == 0 ? $0.firstIndex(of: 0x0A).map { $0 + 1 } : nil }
        #expect(log.written == 1 && log.lost == 99)
    }
}

extension AccessRecord {
    fileprivate init(_ outcome: RequestOutcome) {
        self.init(subject: .connection(from: .unix(path: "")), outcome: outcome)
    }
}
