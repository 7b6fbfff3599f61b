// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import pingctl

/// `pingctl ping` through nodes that get no pongs, or cannot send.
@Suite(.scoped) struct PingTests {
    private typealias Answer = CannedServer.Answer

    private static let opening = "retry: 50\nid: 41\n\n"

    /// Answers each path in its own way; node1 is asked, and node2 runs another program.
    private func server(
        send: Answer,
        events: Answer = .held(Answer.stream([Self.opening]))
    ) throws -> CannedServer {
        try CannedServer { _, request in
            if request.hasPrefix("GET /events?types=pong&peek=true ") { return events }
            if request.hasPrefix("GET /members") { return .json(Samples.twoMembers) }
            return send
        }
    }

    private func run(
        _ arguments: [String],
        _ server: CannedServer,
        count: Int = 1
    ) throws -> TestProgram.Outcome {
        try TestProgram("pingctl")
            .run(
                ["ping", "node2", "--url", server.url, "--count", "\(count)", "--wait", "100ms"]
                    + arguments
            )
    }

    @Test func `each ping has its own value, and goes to one member`() throws {
        let server = try server(send: .json(Samples.delivery([("node2", nil)])))
        let outcome = try run(["--interval", "10ms"], server, count: 3)
        #expect(outcome.status == 1)
        let pings = server.requests.filter { $0.hasPrefix("POST /send ") }
        #expect(pings.count == 3)
        #expect(pings.allSatisfy { $0.contains(#"{"key":"ping","value":"#) })
        #expect(pings.allSatisfy { $0.hasSuffix(#""to":["node2"]}"#) })
        #expect(Set(pings.map { $0.components(separatedBy: "\"value\":").last }).count == 3)
        #expect(outcome.output.contains("\nno pong from node2 within 100ms: seq=3\n"))
        #expect(outcome.output.contains("\n3 pings, 0 pongs, 100% loss, in "))
    }

    @Test func `another program gets no ping unless it is named`() throws {
        let server = try server(send: .json(Samples.delivery([("node2", nil)])))
        let outcome = try TestProgram("pingctl").run(["ping", "--url", server.url])
        #expect(outcome.status == 1 && !server.requests.contains { $0.hasPrefix("POST") })
    }

    @Test func `a ping that cannot be sent is told with its reason`() throws {
        let results =
            #","results":[{"to":"node2","status":"failed","via":"stream","bytes":1,"#
            + #""ms":0.1,"error":"nothing listens\u001b there","code":"connection-refused"}]"#
        let server = try server(
            send: .problem(502, "delivery-failed", detail: "no", retryable: true, more: results)
        )
        let outcome = try run([], server)
        #expect(outcome.status == 1)
        #expect(
            outcome.output.contains(
                #"ping to node2 failed: seq=1: nothing listens\u{1b} there"# + "\n"
            )
        )
        let words = outcome.output.split(separator: "\n").map { $0.split(separator: " ") }
        #expect(words.contains(["node2", "0", "1", "0", "100%", "-", "-", "-", "-"]))
        #expect(outcome.errors == "")
    }

    @Test func `who may not send is told once, with what is known until then`() throws {
        let server = try server(send: .problem(403, "not-permitted", detail: "you may not send"))
        let outcome = try run([], server)
        #expect(outcome.status == 77)
        #expect(outcome.errors.hasPrefix("pingctl: you may not send (use a token"))
    }

    @Test func `pongs of other games are counted, and given to nobody`() throws {
        let pong =
            #"data: {"seq":5,"receivedAt":"2026-11-22T22:00:02.000Z","from":null,"#
            + #""via":"stream","bytes":24,"key":"pong","value":1}"#
        let stream = Answer.stream([
            Self.opening, "event: pong\nid: 42\n\(pong)\n\n", "event: pong\ndata: nonsense\n\n",
        ])
        let server = try server(
            send: .json(Samples.delivery([("node2", nil)])),
            events: .held(stream)
        )
        let shown = try run([], server)
        #expect(shown.status == 1)
        #expect(shown.output.contains("\nother pongs, not for these pings: 1\n"))
        #expect(!shown.output.contains("\npong from"))
        let json = try run(["-o", "json"], server)
        #expect(json.output.contains(#""pongs":0,"duplicates":0,"lossPercent":100,"unrelated":1,"#))
    }

    @Test func `a stream that cannot be got back ends it with a summary`() throws {
        let server = try server(
            send: .json(Samples.delivery([("node2", nil)])),
            events: .bytes(Answer.stream([Self.opening]))
        )
        let outcome = try run(["--reconnect", "0s"], server)
        #expect(outcome.status == 75)
    }
}

@Suite(.scoped) struct LatencyReportTests {
    @Test func `percentiles are of the nearest rank`() {
        let report = LatencyReport((1...1_000).reversed().map { .microseconds($0) })
        #expect(report.percentile(thousandths: 500) == .microseconds(500))
        #expect(report.percentile(thousandths: 999) == .microseconds(999))
        #expect(report.percentile(thousandths: 1_000) == .microseconds(1_000))
        #expect(LatencyReport([]).percentile(thousandths: 500) == nil)
    }

    @Test func `every time is in one bar, and no line is wider than the terminal`() {
        let times: [Duration] = [.zero, .microseconds(10), .microseconds(11), .milliseconds(70)]
        let report = LatencyReport(times)
        #expect(report.bars.reduce(0) { $0 + $1.count } == times.count)
        #expect(report.bars.first == .init(limit: .microseconds(10), count: 2))
        #expect(report.bars.last == .init(limit: .milliseconds(100), count: 1))
        for columns in [40, 60, 200] {
            let lines = report.histogram(columns: columns).split(separator: "\n")
            #expect(lines.allSatisfy { $0.utf8.count <= columns })
        }
    }

    @Test(arguments: [1, 20, 60, 200])
    func `a progress bar fits its terminal`(columns: Int) {
        for done in [0, 1, 500, 1_000] {
            let line = ProgressBar.line(
                "bench",
                done,
                of: 1_000,
                elapsed: .seconds(3),
                columns: columns
            )
            #expect(DisplayWidth.columns(of: line) < max(columns, 2))
        }
    }

    @Test func `one lost probe is not a member that does not answer`() {
        var reachability = Reachability(members: ["a", "b"])
        func probe(_ name: String, _ time: Double?) -> ProbeBody {
            ProbeBody(number: 1, name: name, at: "", rttMs: time)
        }
        reachability.add([probe("a", nil), probe("b", nil), probe("stranger", 1)])
        #expect(!reachability.isDone)
        reachability.add([probe("a", 0.5)])
        #expect(reachability.silent == ["b"])
        reachability.add([probe("b", nil)])
        #expect(reachability.isDone)
        #expect(reachability.silent == ["b"])
    }

    @Test func `only whole options that name the node are taken from a line to complete`() {
        let words = ["send", "--url", "u:1", "--text", "x", "--context=c", "--cacert", "--to"]
        #expect(NodeCompletion.arguments(words) == ["--url", "u:1", "--context=c"])
    }
}

@Suite(.scoped) struct PingTrackerTests {
    private let begin = ContinuousClock.now

    private func ping(_ member: String, _ sequence: Int, _ value: UInt64) -> PingTracker.Ping {
        PingTracker.Ping(member: member, sequence: sequence, value: value)
    }

    @Test func `a pong belongs to the member that was sent one less`() {
        var tracker = PingTracker(timeout: .seconds(2))
        let (one, other) = (ping("node2", 1, 10), ping("node3", 1, 20))
        tracker.send(one, at: begin)
        tracker.send(other, at: begin)
        let heard = begin + .milliseconds(3)
        #expect(
            tracker.receive(21, from: nil, at: heard) == .answer(other, after: .milliseconds(3))
        )
        #expect(tracker.receive(21, from: nil, at: heard) == .duplicate(other))
        #expect(
            tracker.receive(11, from: "node2", at: heard) == .answer(one, after: .milliseconds(3))
        )
        #expect(tracker.tallies["node2"]?.answered == 1)
        #expect(tracker.tallies["node3"]?.duplicates == 1)
        #expect(tracker.nextDeadline == nil)
    }

    @Test func `what cannot be attributed is counted, and given to nobody`() {
        var tracker = PingTracker(timeout: .seconds(2))
        let one = ping("node2", 1, 10)
        tracker.send(one, at: begin)
        for value in [10, 12, 0, .max] as [UInt64] {
            #expect(tracker.receive(value, from: nil, at: begin) == .unrelated)
        }
        #expect(tracker.receive(11, from: "node9", at: begin) == .foreign(one, sender: "node9"))
        #expect(tracker.tallies["node2"]?.answered == 0)
        #expect(tracker.tallies["node9"] == nil)
        #expect(tracker.unrelated == 5)
    }

    @Test func `the value after the last is zero, as for the members`() {
        var tracker = PingTracker(timeout: .seconds(2))
        let last = ping("node2", 1, .max)
        tracker.send(last, at: begin)
        #expect(tracker.receive(0, from: nil, at: begin) == .answer(last, after: .zero))
    }

    @Test func `a missing pong is told once, and still counts when it comes`() {
        var tracker = PingTracker(timeout: .seconds(2))
        let one = ping("node2", 1, 10)
        tracker.send(one, at: begin)
        #expect(tracker.nextDeadline == begin + .seconds(2))
        #expect(tracker.missing(at: begin + .seconds(1)) == [])
        #expect(tracker.missing(at: begin + .seconds(2)) == [one])
        #expect(tracker.missing(at: begin + .seconds(3)) == [])
        #expect(tracker.nextDeadline == nil)
        let late = begin + .seconds(4)
        #expect(tracker.receive(11, from: nil, at: late) == .answer(one, after: .seconds(4)))
        #expect(tracker.tallies["node2"]?.lossPercent == 0)
    }

    @Test func `what could not be sent is lost, and no pong of it is awaited`() {
        var tracker = PingTracker(timeout: .seconds(2))
        let one = ping("node2", 1, 10)
        tracker.send(one, at: begin)
        tracker.fail(one)
        tracker.send(ping("node2", 2, 20), at: begin)
        _ = tracker.receive(21, from: nil, at: begin)
        let tally = tracker.tallies["node2"]
        #expect(tally?.sent == 1)
        #expect(tally?.failed == 1)
        #expect(tally?.lossPercent == 50)
        #expect(tracker.nextDeadline == nil)
        #expect(tracker.receive(11, from: nil, at: begin) == .unrelated)
    }

    @Test func `a run of days remembers minutes`() {
        var tracker = PingTracker(timeout: .seconds(2))
        for second in 0..<4_000 {
            let (now, value) = (begin + .seconds(second), UInt64(second * 10))
            tracker.send(ping("node2", second, value), at: now)
            // Every third is answered at once, every third late, every third never.
            if second % 3 == 0 { _ = tracker.receive(value + 1, from: nil, at: now) }
            #expect(tracker.missing(at: now).allSatisfy { $0.sequence == second - 2 })
            if second % 3 == 1, second >= 42 {
                let late = ping("node2", second - 42, value - 420)
                let verdict = tracker.receive(late.value + 1, from: nil, at: now)
                #expect(verdict == .answer(late, after: .seconds(42)))
            }
            if second >= 310 {
                #expect(tracker.receive(value - 3_100 + 1, from: nil, at: now) == .unrelated)
            }
        }
        #expect(tracker.tallies["node2"]?.sent == 4_000)
    }

    @Test func `the numbers at the end are those of ping`() {
        var (one, other, all) = (RoundTripTimes(), RoundTripTimes(), RoundTripTimes())
        for (index, time) in [2, 4, 4, 4, 5, 5, 7, 9].enumerated() {
            if index < 3 { one.add(.milliseconds(time)) } else { other.add(.milliseconds(time)) }
            all.add(.milliseconds(time))
        }
        one.add(other)
        for times in [one, all] {
            #expect(times.count == 8)
            #expect(times.least == .milliseconds(2))
            #expect(times.most == .milliseconds(9))
            #expect(times.average == .milliseconds(5))
            #expect(times.standardDeviation == .milliseconds(2))
        }
        #expect(RoundTripTimes().standardDeviation == .zero)
    }

    @Test(arguments: [
        (1_240, "1.24"), (5, "0.01"), (999_996, "1000.00"), (0, "0.00"), (70, "0.07"),
    ])
    func `a time has two places`(microseconds: Int, text: String) {
        #expect(Milliseconds.text(.microseconds(microseconds)) == text)
    }

    @Test func `everybody, somebody or nobody answered`() {
        var tracker = PingTracker(timeout: .seconds(2))
        tracker.send(ping("node2", 1, 10), at: begin)
        tracker.send(ping("node3", 1, 20), at: begin)
        #expect(PingReport(tracker: tracker, elapsed: .zero).exitStatus == .no)
        _ = tracker.receive(11, from: nil, at: begin)
        #expect(PingReport(tracker: tracker, elapsed: .zero).exitStatus == .partly)
        _ = tracker.receive(21, from: nil, at: begin + .milliseconds(1))
        let report = PingReport(tracker: tracker, elapsed: .milliseconds(1))
        #expect(report.exitStatus == .done)
        #expect(
            String(decoding: report.json, as: UTF8.self)
                == #"{"sent":2,"failed":0,"pongs":2,"duplicates":0,"lossPercent":0,"minMs":0,"#
                + #""avgMs":0.5,"maxMs":1,"stddevMs":0.5,"unrelated":0,"elapsedMs":1,"members":["#
                + #"{"member":"node2","sent":1,"failed":0,"pongs":1,"duplicates":0,"#
                + #""lossPercent":0,"minMs":0,"avgMs":0,"maxMs":0,"stddevMs":0},"#
                + #"{"member":"node3","sent":1,"failed":0,"pongs":1,"duplicates":0,"#
                + #""lossPercent":0,"minMs":1,"avgMs":1,"maxMs":1,"stddevMs":0}]}"#
        )
    }
}
