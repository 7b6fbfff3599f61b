// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `pingctl send --lines` says how far it came, and another run sends exactly the rest.
@Suite(.scoped) struct UnfinishedLinesTests {
    private static let durable: [String] = [
        "send", "--lines", "--to", "two", "--durable", "--idempotency-key", "k", "--timeout", "60s",
    ]

    private static func text(_ numbers: ClosedRange<Int>) -> String {
        numbers.map { "\($0)\n" }.joined()
    }

    private static func pair() throws -> (NodeProcess, NodeProcess) {
        let one = try NodeProcess("one", ["--data-dir", Temporary.path()])
        let two = try NodeProcess("two", ["--data-dir", Temporary.path(), "--join", one.address])
        for node in [one, two] { try node.wait(forMembers: 2) }
        return (one, two)
    }

    /// The messages that `two` has, after all that `one` holds have arrived.
    private static func received(from one: NodeProcess, at two: NodeProcess) throws -> String {
        let last = ["send", "--to", "two", "--text", "0", "--durable", "--wait", "delivered"]
        #expect(try one.ask(last + ["--timeout", "60s"]).status == 0)
        let read = try two.ask(["consume", "c", "--drain", "--columns", "message"]).output
        return read.split(separator: "\n").compactMap { Int($0) }.dropLast().map { "\($0)\n" }
            .joined()
    }

    private static func stored(_ counts: String) -> CannedServer.Answer {
        .json(#"{"id":"B","messages":3,"delivered":0,\#(counts),"results":[]}"#)
    }

    private static let done: CannedServer.Answer = stored(#""sent":3,"failed":0,"pending":0"#)

    private static func replayed(_ answer: CannedServer.Answer) -> CannedServer.Answer {
        guard case .bytes(let bytes) = answer else { return answer }
        let text = String(decoding: bytes, as: UTF8.self)
            .replacing("\r\n", with: "\r\nIdempotency-Replayed: true\r\n", maxReplacements: 1)
        return .bytes(Array(text.utf8))
    }

    private static func run(
        _ server: CannedServer,
        _ more: [String] = [],
        input: String = text(1...3)
    ) throws -> TestProgram.Outcome {
        let file = try Temporary.folder().appending(path: "lines")
        try Data(input.utf8).write(to: file)
        return try TestProgram("pingctl")
            .run(durable + more + ["--file", file.path(), "--url", server.url])
    }

    // MARK: Real nodes

    @Test(arguments: [SIGINT, SIGTERM])
    func `a pipe that was interrupted is finished, although it is cut elsewhere and has grown`(
        signal: Int32
    ) throws {
        let (one, two) = try Self.pair()
        let first = try TestProgram("pingctl")
            .start(Self.durable + ["--url", one.url], input: .open)
        for numbers in [1...3, 4...10] {
            first.write(Array(Self.text(numbers).utf8))
            try eventually("line \(numbers.upperBound)") {
                try two.ask("GET /messages").body.contains(#""text":"\#(numbers.upperBound)""#)
            }
        }
        first.write(Array("1".utf8))
        first.send(signal: signal)
        #expect(try first.waitForExit() == 128 + signal)
        #expect(first.errors.waitForEnd().contains(#/stopped after line (3; .* to )?10 /#))

        let second = try one.ask(Self.durable, input: Self.text(1...2_500))
        #expect(second.status == 0 && second.errors.contains("not sent again: 10 of 2500"))
        let third = try one.ask(Self.durable, input: Self.text(1...2_600))
        #expect(third.status == 0 && third.errors.contains("not sent again: 2500 of 2600"))
        #expect(try Self.received(from: one, at: two) == Self.text(1...2_600))
    }

    @Test func `a line that was refused may be corrected, and one that was sent may not`() throws {
        let (one, two) = try Self.pair()
        let long = String(repeating: "x", count: 2 << 20)
        let first = try one.ask(Self.durable, input: Self.text(1...50) + long + "\n52\n")
        #expect(first.status == 64 && first.errors.contains("stopped after line 50 of"))
        #expect(!first.errors.contains("may have been sent"))
        let changed = try one.ask(Self.durable, input: "9" + Self.text(1...52))
        #expect(changed.status == 64 && changed.errors.contains("from line 1 on"))
        #expect(try one.ask(Self.durable, input: Self.text(1...52)).status == 0)
        #expect(try Self.received(from: one, at: two) == Self.text(1...52))
    }

    @Test func `a file is finished after its node was killed while it waited`() throws {
        let (one, two) = try Self.pair()
        let arguments = Self.durable + ["--wait", "delivered", "-o", "json"]
        two.program.send(signal: SIGSTOP)
        let first = try TestProgram("pingctl").start(arguments + ["--url", one.url], input: .open)
        first.write(Array(Self.text(1...5).utf8))
        try eventually("the batch") {
            try one.ask("GET /metrics").body.contains("\npingd_outbox_held_messages 5\n")
        }
        one.program.kill()
        #expect(try first.waitForExit() != 0)
        #expect(first.errors.waitForEnd().contains("lines 1 to 5 may have been sent"))
        two.program.send(signal: SIGCONT)
        let again = try one.restarted()
        try again.wait(forMembers: 2)
        let second = try again.ask(arguments, input: Self.text(1...8))
        #expect(second.status == 0, "\(second)")
        #expect(second.output.contains(#""delivered":8,"failed":0,"pending":0"#))
        #expect(try Self.received(from: again, at: two) == Self.text(1...8))
    }

    @Test func `lines that had no recipient are named, and sent by the next run`() throws {
        let one = try NodeProcess("one", ["--data-dir", Temporary.path()])
        let arguments = ["send", "--lines", "--durable", "--idempotency-key", "k"]
        let first = try one.ask(arguments, input: Self.text(1...3))
        #expect(first.status == 0 && first.errors.contains("lines 1 to 3: nothing was sent"))
        let two = try NodeProcess("two", ["--data-dir", Temporary.path(), "--join", one.address])
        try one.wait(forMembers: 2)
        for _ in 0..<2 { #expect(try one.ask(arguments, input: Self.text(1...4)).status == 0) }
        #expect(try Self.received(from: one, at: two) == Self.text(1...4))
    }

    // MARK: Responses that a test has chosen

    @Test func `a batch without recipients among others is a partial failure`() throws {
        let server = try CannedServer { count in
            count == 1 ? Self.stored(#""sent":0,"failed":0,"pending":0"#) : Self.done
        }
        let outcome = try Self.run(server, input: Self.text(1...4_001))
        #expect(outcome.status == 2 && outcome.errors.contains("lines 2001 to 4000: nothing"))
    }

    @Test func `batches grow again after one was too large`() throws {
        let server = try CannedServer { _, request in
            request.contains("long") && request.contains(#""1""#)
                ? .problem(413, "body-too-large", detail: "No.") : Self.done
        }
        #expect(try Self.run(server, input: "long\n" + Self.text(1...6_000)).status == 0)
        #expect(server.requests.count < 30)
    }

    @Test func `a stored failure is shown as such, and the later lines are sent`() throws {
        let copy = #"{"line":1,"to":"two","status":"failed","via":"lane","bytes":1,"ms":1,"#
        let failure = CannedServer.Answer.problem(
            502,
            "delivery-failed",
            detail: "No.",
            more: #","results":[\#(copy)"error":"not confirmed"}]"#
        )
        let server = try CannedServer { $0 == 1 ? Self.done : Self.replayed(failure) }
        let outcome = try Self.run(server, input: Self.text(1...2_003))
        #expect(outcome.status == 2 && outcome.errors.contains("line 1 to two: not confirmed"))
        #expect(outcome.errors.contains("not sent again: 2000 of 2003"))
        let single = try TestProgram("pingctl")
            .run(["send", "--text", "a", "--idempotency-key", "k", "--url", server.url])
        #expect(single.status == 1 && single.errors.contains("not sent again"))
    }

    @Test func `a stored response is brought up to date, as far as the node remembers`() throws {
        let server = try CannedServer { count, request in
            if count == 0 { return .problem(409, "idempotency-key-in-flight", detail: "Wait.") }
            if count == 1 { return Self.replayed(Self.stored(#""sent":0,"failed":0,"pending":3"#)) }
            if request.hasPrefix("GET /send/B.1 ") {
                return .problem(404, "unknown-message", detail: "No.")
            }
            let status = count == 3 ? "queued" : request.contains("B.2") ? "delivered" : "failed"
            return .json(
                #"{"id":"B","sent":0,"failed":0,"pending":\#(count == 3 ? 1 : 0),"results":"#
                    + #"[{"to":"two","status":"\#(status)","via":"lane","bytes":1,"ms":1}]}"#
            )
        }
        let outcome = try Self.run(server, ["--wait", "delivered", "-o", "json"])
        #expect(outcome.status == 2 && outcome.errors.contains("1 of them are no longer waiting"))
        #expect(outcome.output.contains(#""sent":1,"delivered":1,"failed":1,"pending":0"#))
    }

    @Test(arguments: ["alive", "dead"])
    func `a full outbox is waited for while its recipient lives`(state: String) throws {
        let server = try CannedServer { count, request in
            if request.hasPrefix("GET /members") {
                return .json(Samples.members([Samples.member("two", state: state)]))
            }
            guard count == 0 else { return Self.done }
            return .problem(507, "outbox-full", detail: "Full.", more: #","members":["two"]"#)
        }
        let outcome = try Self.run(server)
        #expect((outcome.status == 0) == (state == "alive"))
        let said = state == "alive" ? "waiting with lines 1 to 3" : "stopped at the beginning"
        #expect(outcome.errors.contains(said) && !outcome.errors.contains("may have"))
    }

    @Test func `a full disk is not waited for`() throws {
        let server = try CannedServer { count, request in
            if request.hasPrefix("GET /members") {
                return .json(Samples.members([Samples.member("two", state: "alive")]))
            }
            guard count == 0 else { return Self.done }
            let members = #","members":[]"#
            return .problem(507, "outbox-full", detail: "Full.", retryable: true, more: members)
        }
        let outcome = try Self.run(server)
        #expect(outcome.status == 75 && outcome.errors.hasSuffix("Full.\n"))
    }

    @Test func `a message whose response is lost may have been sent`() throws {
        let server = try CannedServer(.bytes([]))
        let outcome = try TestProgram("pingctl").run(["send", "--text", "a", "--url", server.url])
        #expect(outcome.errors.contains("the message may have been sent"))
    }
}
