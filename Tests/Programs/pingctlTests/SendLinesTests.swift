// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `pingctl send --lines`, against real nodes and against a server that says what the test wants.
@Suite(.scoped) struct SendLinesTests {
    private static func payloads(at node: NodeProcess) throws -> [[UInt8]] {
        struct Shown: Decodable { let base64: Data }
        return try node.ask(["messages", "-o", "ndjson"]).output.split(separator: "\n").map {
            Array(try JSONDecoder().decode(Shown.self, from: Data($0.utf8)).base64)
        }
    }

    private static func result(_ counts: String, _ results: String = "") -> CannedServer.Answer {
        .json(#"{"messages":2,"delivered":0,\#(counts),"results":[\#(results)]}"#)
    }

    @Test func `every line arrives as it was, also if the node takes only small bodies`() throws {
        let nodes = try NodeProcess.cluster(2, last: ["--http-max-body", "2000"])
        let lines: [[UInt8]] =
            [Array("\"Grüße\"\t\\".utf8), [0xFF, 0, 0x0D, 1], [0x20]]
            + (0..<200).map { Array("\($0)".utf8) }
        let input = Array(lines.joined(separator: [0x0D, 0x0A, 0x0A]))
        let arguments = ["send", "--lines", "--to", "node1", "--wait", "delivered"]
        // The second run sends nothing again.
        let file = try Temporary.folder().appending(path: "lines")
        try Data(input).write(to: file)
        for isReplay in [false, true] {
            let more = ["--file", file.path(), "--idempotency-key", "k", "--timeout", "60s"]
            let outcome = try nodes[1].ask(arguments + more)
            #expect(outcome.status == 0 && outcome.errors.isEmpty != isReplay)
            #expect(outcome.errors.contains("not sent again: 203 of 203 messages") == isReplay)
            #expect(
                outcome.output == """
                    MESSAGES  SENT  DELIVERED  FAILED  PENDING
                    203       203   203        0       0

                    """
            )
        }
        #expect(try Self.payloads(at: nodes[0]) == lines)
    }

    @Test func `durable lines have ids with receipts, and a replay says that it is one`() throws {
        let node = try NodeProcess("one", ["--data-dir", Temporary.path()])
        let send = ["send", "--to", "one", "--durable", "--wait", "delivered", "--timeout", "60s"]
        let lines = try TestProgram("pingctl")
            .run(send + ["--lines", "--url", node.url], input: "\na\n\nbb\n")
        let row = lines.output.split(separator: "\n").last?.split(separator: " ").map(String.init)
        let ids = try #require(row?.count == 3 ? row : nil, "\(lines)")
        #expect(ids[0] == "2-4" && ids[2].hasSuffix(".2"))
        #expect(try node.ask(["receipt", ids[2], "-o", "json"]).output.contains(#""bytes":2,"#))
        let batch = try node.ask(["receipt", String(ids[1].dropLast(2))])
        #expect(batch.status == 1 && batch.errors.contains("a batch"), "\(batch)")
        #expect(batch.errors.contains(ids[1]))

        let single = send + ["--text", "x", "--idempotency-key", "k"]
        let (first, second) = (try node.ask(single), try node.ask(single))
        #expect(first.errors == "" && second.errors.hasPrefix("pingctl: not sent again: "))
        #expect(second.status == 0 && second.output == first.output)
    }

    /// `PINGD_RELEASED` may name the pingd of a release as the recipient.
    @Test(arguments: [false, true])
    func `a batch larger than one call arrives at another program in order`(isDurable: Bool) throws
    {
        let released = ProcessInfo.processInfo.environment["PINGD_RELEASED"]
        // Not every release has a key by default.
        let key = ["--key", TestKey.text]
        let recipient = try NodeProcess(
            "old",
            ["--data-dir", Temporary.path()] + key,
            running: released.map { TestProgram(path: $0) }
        )
        let sender = try NodeProcess(
            "new",
            ["--data-dir", Temporary.path(), "--join", recipient.address] + key
        )
        for node in [sender, recipient] { try node.wait(forMembers: 2) }
        let answer = try sender.ask(
            "POST /send/batch?wait=delivered&timeout=60s&durable=\(isDurable)",
            fields: [],
            body: (0..<2_100).map { #"{"to":"old","text":"\#($0)"}"# }.joined(separator: "\n")
        )
        #expect(answer.status == 200 && answer.body.contains(#""delivered":2100,"#))
        let read = try recipient.ask(["consume", "c", "--drain", "--columns", "message"]).output
        #expect(read.split(separator: "\n").compactMap { Int($0) } == Array(0..<2_100))
    }

    @Test func `a line is sent at once when the input pauses`() throws {
        let server = try CannedServer(Self.result(#""sent":1,"failed":0,"pending":0"#))
        let program = try TestProgram("pingctl").start(
            ["send", "--lines", "--owner", "k", "--durable", "--url", server.url],
            input: .open
        )
        program.write(Array("one\ntw".utf8))
        try eventually("the first batch") { server.requests.count == 1 }
        program.write(Array("o".utf8), closing: true)
        #expect(try program.waitForExit() == 0)
        #expect(server.requests[0].hasPrefix("POST /send/batch?timeout=10s&durable=true HTTP"))
        for (request, text) in zip(server.requests, ["one", "two"]) {
            #expect(
                request.hasSuffix("\r\n\r\n" + #"{"to":{"owner":"k"},"text":"\#(text)"}"# + "\n")
            )
        }
        #expect(server.requests.count == 2)
    }

    @Test(arguments: [(#""failed":1,"pending":0"#, 2), (#""failed":0,"pending":1"#, 75)])
    func `a copy that is behind is named by its line in the input`(counts: String, status: Int32)
        throws
    {
        let copy = #"{"line":2,"to":"a\u001b","status":"queued","via":"lane","bytes":1,"ms":1}"#
        let server = try CannedServer(Self.result(#""sent":1,\#(counts)"#, copy))
        let outcome = try TestProgram("pingctl")
            .run(["send", "--lines", "-o", "json", "--url", server.url], input: "\na\n\n\nb\n")
        #expect(outcome.status == status && outcome.output.contains(#"[{"line":5,"#))
        #expect(outcome.errors.hasPrefix("pingctl: line 5 to a"))
        #expect(!outcome.errors.contains("\u{1B}"))
    }

    @Test func `a batch that is refused ends the run, and says how far it came`() throws {
        let server = try CannedServer { count in
            count == 0
                ? Self.result(#""sent":2000,"failed":0,"pending":0"#)
                : .problem(409, "member-not-alive", detail: "Line 1: dead.", more: #","line":1"#)
        }
        let file = try Temporary.folder().appending(path: "lines")
        try Data(String(repeating: "a\n", count: 5_000).utf8).write(to: file)
        let outcome = try TestProgram("pingctl")
            .run(["send", "--lines", "--file", file.path(), "--url", server.url])
        #expect(outcome.status == 1 && server.requests.count == 2)
        #expect(outcome.errors.contains("stopped after line 2000 of"))
        #expect(outcome.errors.contains("Line 2001: dead"))
    }

    @Test func `an older node, UTF-16 and a second content are named`() throws {
        let server = try CannedServer(.problem(404, "not-found", detail: "No."))
        let (pingctl, arguments) = (try TestProgram("pingctl"), ["send", "--lines"])
        let url = ["--url", server.url]
        #expect(try pingctl.run(arguments + url, input: "a").errors.contains("update its pingd"))
        let wide = try pingctl.run(arguments + url, input: [0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0])
        #expect(wide.status == 64 && wide.errors.contains("standard input is not UTF-8"))
        #expect(try pingctl.run(arguments + ["--text", "a"] + url).status == 64)
        #expect(server.requests.count == 1)
    }
}
