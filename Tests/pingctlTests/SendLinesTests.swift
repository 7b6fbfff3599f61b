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
        let input = [0xEF, 0xBB, 0xBF] + lines.joined(separator: [0x0D, 0x0A, 0x0A])
        let arguments = ["send", "--lines", "--to", "node1", "--wait", "delivered"]
        // The second run sends nothing again.
        let file = try Temporary.folder().appending(path: "lines")
        try Data(input).write(to: file)
        for _ in 0..<2 {
            let more = ["--file", file.path(), "--idempotency-key", "k", "--timeout", "60s"]
            let outcome = try nodes[1].ask(arguments + more)
            #expect(outcome.status == 0 && outcome.errors == "")
            #expect(
                outcome.output == """
                    MESSAGES  SENT  DELIVERED  FAILED  PENDING
                    203       203   203        0       0

                    """
            )
        }
        #expect(try Self.payloads(at: nodes[0]) == lines)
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
        let server = try CannedServer(.problem(405, "method-not-allowed", detail: "No."))
        let (pingctl, arguments) = (try TestProgram("pingctl"), ["send", "--lines"])
        let url = ["--url", server.url]
        #expect(try pingctl.run(arguments + url, input: "a").errors.contains("update its pingd"))
        let wide = try pingctl.run(arguments + url, input: [0xFF, 0xFE, 0x61, 0, 0x0A, 0])
        #expect(wide.status == 64 && wide.errors.contains("standard input is not UTF-8"))
        #expect(try pingctl.run(arguments + ["--text", "a"] + url).status == 64)
        #expect(server.requests.count == 1)
    }
}
