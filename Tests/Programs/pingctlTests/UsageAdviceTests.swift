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

/// Every error says what to do next.
@Suite(.scoped) struct NextStepTests {
    private static let server = GatewayURL.standard

    /// One of each kind.
    private static let errors: [PingctlError] = [
        .invalidURL("x", source: "--url"), .unreadableFile(path: "x", errno: 2),
        .fileTooLarge(path: "x", limitBytes: 1), .invalidToken(source: "x"), .unconfirmed,
        .isHTTPPort(address: "a:1"), .invalidKey(path: "x"), .pingsItself("x"),
        .invalidContexts(path: "x", line: 1, reason: "y"), .unknownContext("x"),
        .unwritableFile(path: "x", errno: 13), .notAFile(path: "x"), .homeless,
        .noAPI(member: "x"), .strangerAnswers(member: "x", server),
        .wantsToken(member: "x", server), .cannotListen(address: "127.0.0.1:80", errno: 98),
        .unrunnableCommand("x"), .takenField("x"), .nodeOptionRefused,
        .outdated(server), .foreignBookmark(path: "x"), .bookmarkOfAnother(path: "x", node: "y"),
        .bookmarkInUse(path: "x"), .noBookmark, .certificateExists(path: "x"),
        .certificateFailed("x"), .foreignAnswer(status: 200, server),
        .foreignAnswer(status: 401, server), .foreignAnswer(status: 407, server),
        .notUTF8(path: "x"), .invalidTemplate(source: "x", reason: "y; z"),
        .membersUnknown(node: "x"), .unusableCredentials("x; y"),
        .exhausted(errno: 24), .outdatedMember("x"), .otherLines(from: 1),
        .noQueues(server, name: "x", version: "0.4.0"), .noQueues(server, name: nil, version: nil),
    ]
    private static let losses: [TransferError] = [
        .unknownHost, .connectionFailed(errno: 111), .connectionTimedOut, .proxyFailed("p"),
        .proxyRefused("p", status: 403), .proxyRefused("p", status: 407), .answerTimedOut,
        .connectionLost, .noResponse, .silent(.seconds(1)), .answerTooLarge(limitBytes: 1 << 20),
        .untrusted, .certificateUnusable, .certificateRefused, .notTLS, .notHTTP,
        .authorityUnusable, .other("x"),
    ]

    @Test func `every failure of pingctl has its next step behind a semicolon`() {
        for error in Self.errors + Self.losses.map({ .transfer($0, Self.server) }) {
            let parts = error.sentence.split(separator: "; ")
            #expect(parts.count >= 2, "\(error.sentence)")
            #expect(!error.sentence.hasSuffix("."))
        }
    }

    private static func text(of path: String) throws -> String {
        let root = Repository.root
        return try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    @Test func `the errors above are all that pingctl has`() throws {
        func names(_ type: String) throws -> Set<String> {
            let source =
                try Self.text(of: "Sources/Programs/pingctl/Errors.swift")
                + Self.text(of: "Sources/Programs/pingctl/Connection/Transfer.swift")
            let start = try #require(source.firstRange(of: "enum \(type): ")).upperBound
            let body = source[start...].prefix(while: { $0 != "}" })
            return Set(body.matches(of: /\n    case (\w+)/).map { String($0.1) })
        }
        func used(_ errors: [any Error]) -> Set<String> {
            Set(errors.map { String("\($0)".prefix { $0.isLetter || $0.isNumber }) })
        }
        let known = try names("PingctlError").subtracting(["transfer", "problem"])
        #expect(known.count > 20 && known == used(Self.errors))
        #expect(try names("TransferError") == used(Self.losses))
    }

    @Test func `every refusal of a node has a next step in the words of pingctl`() throws {
        let page = try Self.text(of: "docs/operate/errors.md")
        let table = page.components(separatedBy: "\n## ").first { $0.hasPrefix("Codes\n") }
        let codes = try #require(table).split(separator: "\n")
            .compactMap { $0.firstMatch(of: /^\| `([a-z-]+)` \|/).map { String($0.1) } }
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
