// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import pingctl

/// A command line that cannot work gets a next step.
@Suite(.scoped) struct UsageAdviceTests {
    @Test(arguments: [
        ("kv get x", "meta set"), ("agent", "pingd --help"), ("members --token x", "--token-file"),
        ("members --token=secret", "--token-file"), ("members -k", "--cacert"),
        ("keys -install secret", "keys install FILE"), ("info", "pingctl self"),
    ])
    func `what pingctl cannot do comes with another way`(typed: String, way: String) throws {
        let said = try TestProgram("pingctl").run(typed.split(separator: " ").map(String.init))
            .errors
        #expect(said.contains(way), "\(said)")
        // A secret is not repeated, as standard error may go to a log.
        #expect(!said.contains("secret"))
    }

    @Test func `a huge or odd command line gets an answer as soon as any other`() {
        for word in [String(repeating: "x", count: 100_000), "\u{1B}[2J", "節点", "--", "-", "="] {
            for words in [
                [word], ["members", "--" + word], ["send", word, word], ["keys", word],
            ] {
                #expect(UsageAdvice(on: words).sentence("no").utf8.count < 400_000)
            }
        }
    }
}

/// pingctl adds the next step to what a node refuses.
@Suite(.scoped) struct ProblemAdviceTests {
    private static func text(of path: String) throws -> String {
        let root = Repository.root
        return try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    @Test func `a failure's line has its next step behind a semicolon`() {
        let error = PingctlError.unknownContext("a; b")
        #expect(error.sentence == #"unknown context "a; b"; see pingctl context list"#)
        #expect(error.problem(at: nil) == #"unknown context "a; b""#)
    }

    @Test func `every refusal of a node has a next step in the words of pingctl`() throws {
        let page = try Self.text(of: "docs/reference/errors.md")
        let table = page.components(separatedBy: "\n## ").first { $0.hasPrefix("Codes\n") }
        let codes = try #require(table).split(separator: "\n")
            .compactMap { $0.firstMatch(of: /^`([a-z-]+)` \|/).map { String($0.1) } }
        #expect(codes.count > 50)
        for code in codes { #expect(ProblemAdvice.knows(code), "\(code)") }
    }

    @Test func `a node's words for its API become options`() {
        let problem = ProblemBody(
            title: "T",
            status: 400,
            detail: "It is empty; reliable: false sends it as a packet.",
            code: "invalid-request",
            retryable: false
        )
        let sentence = "It is empty; --best-effort sends it as a packet."
        #expect(ProblemAdvice.sentence(of: problem) == sentence)
    }
}
