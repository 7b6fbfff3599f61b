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
}
