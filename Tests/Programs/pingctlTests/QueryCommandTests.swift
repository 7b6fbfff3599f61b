// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `pingctl event` and `pingctl query`.
@Suite(.scoped) struct QueryCommandTests {
    private static let first =
        #"{"from":"web1","ms":1.2,"bytes":9,"text":"a b\n\u001b[2J\n","base64":"YSBiChtbMkoK"}"#
    private static let second = #"{"from":"web2","ms":2,"bytes":1,"base64":"/w=="}"#
    private static let failure = #"{"from":"web3","ms":3,"error":"no disk"}"#

    /// A server that streams these lines as the answer to a query.
    private func server(_ lines: [String], end: String = "0\r\n\r\n") throws -> CannedServer {
        let pieces = lines.map { $0 + "\n" }
        let stream = CannedServer.Answer.stream(pieces, type: "application/x-ndjson")
        return try CannedServer(.bytes(stream + Array(end.utf8)))
    }

    private func run(
        _ arguments: [String],
        _ server: CannedServer
    ) throws -> TestProgram.Outcome {
        try TestProgram("pingctl").run(arguments + ["--url", server.url])
    }

    @Test func `each line of an answer begins with its member`() throws {
        let server = try server([Self.first, Self.second, #"{"silent":[]}"#])
        let outcome = try run(["query", "load", "now", "--to", "a b", "--tag", "role=db"], server)
        #expect(
            outcome
                == .init(
                    status: 0,
                    output: "web1: a b\nweb1: \u{1B}[2J\nweb2: base64 /w==\n",
                    errors: ""
                )
        )
        let request = server.requests[0]
        #expect(request.hasPrefix("POST /queries/load?to=a%20b&meta.role=db HTTP/1.1\r\n"))
        #expect(request.contains("\r\nAccept: application/x-ndjson"))
        #expect(request.hasSuffix("\r\n\r\nnow"))
    }

    @Test func `members that failed or were silent are named, which is exit code 2`() throws {
        let server = try server([Self.failure, Self.second, #"{"silent":["web4","web5"]}"#])
        let outcome = try run(["query", "load", "--timeout", "3s", "-o", "ndjson"], server)
        #expect(outcome.status == 2)
        #expect(outcome.output.hasPrefix(Self.failure + "\n" + Self.second + "\n"))
        #expect(
            outcome.errors == """
                pingctl: web3 failed: no disk
                pingctl: no answer from web4, web5

                """
        )
        #expect(server.requests[0].hasPrefix("POST /queries/load?timeout=3s HTTP/1.1\r\n"))
    }

    @Test(arguments: [
        (
            #"{"silent":["web4"]}"#,
            "no answer from web4\npingctl: an application there must serve the query, "
                + "for example with pingctl query serve"
        ),
        (#"{"silent":[]}"#, "no member matches, so the query was not sent; see pingctl members"),
    ])
    func `no answer at all is exit code 1`(line: String, sentence: String) throws {
        let outcome = try run(["query", "load"], try server([line]))
        #expect(outcome == .init(status: 1, output: "", errors: "pingctl: \(sentence)\n"))
    }

    @Test func `answers that break off are no result`() throws {
        for end in ["0\r\n\r\n", ""] {
            let outcome = try run(["query", "load"], try server([Self.second], end: end))
            #expect(outcome.status == 75)
            #expect(outcome.output == "web2: base64 /w==\n")
        }
    }

    @Test func `JSON comes as the server sent it`() throws {
        let json =
            #"{"name":"load", "answers":["# + Self.second + #"],"failed":[],"silent":["web4"]}"#
        let server = try CannedServer(.json(json))
        let outcome = try run(["query", "load", "-o", "json"], server)
        #expect((outcome.status, outcome.output) == (2, json + "\n"))
        #expect(server.requests[0].contains("\r\nAccept: application/json"))
    }

    @Test func `a refusal is said, and a node that lacks the path is named as older`() throws {
        let refused = try CannedServer(.problem(413, "payload-too-large", detail: "too much"))
        let outcome = try run(["query", "load"], refused)
        let sentence = "pingctl: too much (send less data)\n"
        #expect(outcome == .init(status: 64, output: "", errors: sentence))
        let old = try CannedServer(.problem(404, "not-found", detail: "nothing"))
        for command in ["event load", "query load", "status", "queues jobs q", "outbox"] {
            let words = command.split(separator: " ")
            let outcome = try run(words.map(String.init), old)
            #expect(outcome.status == 69 && outcome.errors.contains("update its pingd"))
        }
    }

    @Test func `an event carries a text or a file, and the table says to how many`() throws {
        let answer = #"{"name":"deploy","bytes":4,"members":0}"#
        let server = try CannedServer(.json(answer, status: "202 Accepted"))
        let outcome = try run(["event", "deploy", "v1.2", "--coalesce"], server)
        #expect(outcome.status == 0)
        #expect(outcome.output == "EVENT   BYTES  MEMBERS\ndeploy  4      0\n")
        #expect(outcome.errors.hasPrefix("pingctl: no other member"))
        #expect(server.requests[0].hasPrefix("POST /events/deploy?coalesce=true HTTP/1.1\r\n"))
        #expect(server.requests[0].hasSuffix("\r\n\r\nv1.2"))
        _ = try run(["event", "deploy", "--file", Temporary.emptyFile()], server)
        #expect(server.requests[1].contains("Content-Length: 0\r\n"))
    }

    @Test func `a command answers the queries of a cluster`() throws {
        let nodes = try NodeProcess.cluster(2)
        let script = #"[ $PINGCTL_QUERY_NAME = load ] && cat || { echo no disk >&2; exit 1; }"#
        let taker = try TestProgram("pingctl").start(
            ["query", "serve", "load,fail", "--url", nodes[1].url, "--", "sh", "-c", script],
            environment: ["PATH": "/usr/bin:/bin"]
        )
        let ask = ["query", "load", "0.42", "--to", "node2"]
        var load = try nodes[0].ask(ask)
        // Until the node knows the name, it says at once that there is no answer.
        for _ in 0..<1_000 where load.status == 1 { load = try nodes[0].ask(ask) }
        #expect(load == .init(status: 0, output: "node2: 0.42\n", errors: ""))
        let failed = try nodes[0].ask(["query", "fail", "--to", "node2"])
        #expect(failed.status == 1)
        #expect(failed.errors == "pingctl: node2 failed: no disk\n")
        taker.send(signal: SIGTERM)
        #expect(try taker.waitForExit() == 0)
        #expect(taker.output.waitForEnd().hasPrefix("load from node1: ok, 4 bytes in "))
    }

    @Test(arguments: [
        (["event"], "missing expected argument '<name>'"),
        (["event", "a", "b", "--file", "c"], "use either a text or --file, not both"),
        (["query", "next"], "a query cannot have the name next"),
        (["query", "a", "--meta", "zone"], "write a tag as KEY=VALUE, not \"zone\""),
        (["query", "a", "--relay", "9"], "--relay must be 0 to 8"),
        (["query", "serve", "a"], "write the command after --"),
        (["query", "serve", "a,", "--", "true"], "a query's name must be 1 to 255 bytes"),
    ])
    func `what cannot be asked is one sentence`(arguments: [String], sentence: String) throws {
        let outcome = try TestProgram("pingctl").run(arguments)
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: " + sentence), "\(outcome.errors)")
    }
}
