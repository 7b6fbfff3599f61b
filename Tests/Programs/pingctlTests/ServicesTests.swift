// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// `pingctl services`, and `members --service`, at a real node.
@Suite(.scoped) struct ServicesTests {
    @Test func `an instance is listed, drained and resumed`() throws {
        let application = try ScriptedServer { _, _ in }
        let node = try NodeProcess("web1", ["--service", "api=\(application.url)"])
        func run(_ arguments: String...) throws -> TestProgram.Outcome {
            try TestProgram("pingctl").run(arguments + ["--url", node.url])
        }
        func servers() throws -> String {
            try run("members", "--service", "api", "-o", "template=http://{{service}}").output
        }
        try eventually { try run("services", "api").status == 0 }
        #expect(try servers() == application.url + "\n")
        #expect(try !run("members").output.contains("pingd.svc"))
        #expect(try run("services", "drain", "api").status == 0)
        try eventually { try run("services", "api").status == 1 }
        #expect(try run("services").output.contains("The instance was taken out."))
        #expect(try servers() == "")
        #expect(try run("services", "resume", "api").output.contains("healthy"))
        #expect(try run("services", "apo").errors.contains(#"the nearest name is "api""#))
        #expect(try run("members", "-o", "template={{service}}").status == 64)
    }

    @Test(arguments: [("/services", "old does not know"), ("/nodes/old/services", "http://")])
    func `the node that is too old for a request is named`(path: String, said: String) throws {
        let server = try CannedServer(
            .problem(404, "not-found", detail: "There is nothing at \(path).")
        )
        let outcome = try TestProgram("pingctl")
            .run(["services", "--node", "old", "--url", server.url])
        #expect(outcome.status == 69 && outcome.errors.hasPrefix("pingctl: " + said))
    }

    @Test(arguments: ["parameter", "field"])
    func `an option that a node does not know points to its version`(kind: String) throws {
        let detail = #"Unknown \#(kind) \"service\"; did you mean serve?"#
        let server = try CannedServer(.problem(400, "invalid-request", detail: detail))
        let outcome = try TestProgram("pingctl")
            .run(["send", "--service", "api", "--text", "a", "--url", server.url])
        #expect(outcome.status == 64 && outcome.errors.contains("older than pingctl"))
        #expect(!outcome.errors.contains("did you mean"))
    }
}
