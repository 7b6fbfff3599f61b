// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import pingctl

/// A command line that cannot work gets the one that was probably meant.
@Suite(.scoped) struct UsageAdviceTests {
    private static func line(for typed: String) -> String? {
        let words = typed.split(separator: " ").map(String.init)
        return UsageAdvice(on: words).line?.joined(separator: " ")
    }

    @Test(arguments: [
        ("send db-1 hello", "send --to db-1 --text hello"),
        ("send -t db-1 -m hello", "send --to db-1 --text hello"),
        ("send db-1 --text hello", "send --to db-1 --text hello"),
        ("send --to db-1 hello", "send --to db-1 --text hello"),
        (#"send db-1 {"a":1}"#, #"send --to db-1 --json {"a":1}"#),
        ("send hello", "send --text hello"), ("broadcast hello", "broadcast --text hello"),
        ("wait 5", "wait --members 5"), ("wait a b", "wait --member a --member b"),
        ("history web3", "history --member web3"), ("status web2", "status --node web2"),
        ("events member-dead", "events --types member-dead"),
        ("events ./notify -v", "events -- ./notify -v"),
        ("consume jobs ./run --fast", "consume jobs -- ./run --fast"),
        ("rpc serve upper tr a-z A-Z", "rpc serve upper -- tr a-z A-Z"),
        ("members --folow", nil), ("messages --folow", "messages --follow"),
        ("members --wach", "members --watch"),
    ])
    func `words in the wrong place are put into the right one`(typed: String, meant: String?) {
        #expect(Self.line(for: typed) == meant)
    }

    @Test(arguments: [
        // serf and consul
        ("force-leave web3", "forget web3"), ("force-leave -prune web3", "forget web3"),
        ("info", "self"), ("monitor", "events"), ("keygen", "keys generate"),
        ("keys -list", "keys list"), ("tags -set zone=a", "meta set zone=a"),
        ("tags -delete zone", "meta unset zone"),
        ("members -status alive", "members --state alive"),
        ("members -tag zone=a", "members --meta zone=a"), ("catalog nodes", "members"),
        ("snapshot save x", "backup x"), ("event -coalesce deploy", "event --coalesce deploy"),
        ("query -tag role=db -relay-factor 2 load", "query --tag role=db --relay 2 load"),
        ("keys -rotate", "keys rotate"), ("rotate", "keys rotate"), ("latency web3", "rtt web3"),
        ("tls create web1", "tls init web1"),
        // kubectl
        ("get members", "members"), ("get nodes web3", "members web3"),
        ("describe node web3", "members web3"), ("delete node web3", "forget web3"),
        ("members -l zone=a", "members --meta zone=a"), ("members -w", "members --watch"),
        ("config use-context prod", "context use prod"), ("top", "metrics"),
        ("logs", "history"), ("logs -f", "events"),
        // tail, ping, curl and others
        ("messages --tail 5", "messages --limit 5"), ("messages -n 5", "messages --limit 5"),
        ("messages -f", "messages --follow"), ("events -f", "events"),
        ("ping -c 3 web2", "ping --count 3 web2"),
        ("bench -n 100 -c 4", "bench --count 100 --concurrency 4"),
        ("members --json", "members -o json"), ("--json members", "members -o json"),
        ("list", "members"), ("nodes", "members"), ("/members", "members"),
        ("http://127.0.0.1:1/members", "members --url http://127.0.0.1:1"),
        ("version", "--version"),
    ])
    func `habits of other programs lead to a command`(typed: String, meant: String) {
        #expect(Self.line(for: typed) == meant)
    }

    @Test(arguments: [
        ("kv get x", "meta set"), ("agent", "pingd --help"), ("members --token x", "--token-file"),
        ("members -k", "--cacert"), ("keys -install secret", "keys install FILE"),
    ])
    func `what pingctl cannot do comes with another way`(typed: String, way: String) {
        let words = typed.split(separator: " ").map(String.init)
        let sentence = UsageAdvice(on: words).sentence("", on: words)
        #expect(sentence.contains(way), "\(sentence)")
        // A secret is not repeated, as standard error may go to a log.
        #expect(!sentence.contains("secret"))
    }

    @Test func `a line to copy is one that a shell reads as it was meant`() {
        let words = ["send", "db-1", "it's $HOME"]
        let sentence = UsageAdvice(on: words).sentence("", on: words)
        #expect(sentence.hasSuffix(#"; try: pingctl send --to db-1 --text 'it'\''s $HOME'"#))
    }

    @Test func `a huge or odd command line gets an answer as soon as any other`() {
        for word in [String(repeating: "x", count: 100_000), "\u{1B}[2J", "節点", "--", "-", "="] {
            for words in [
                [word], ["members", "--" + word], ["send", word, word], ["keys", word],
            ] {
                let sentence = UsageAdvice(on: words).sentence("no", on: words)
                #expect(sentence.utf8.count < 400_000)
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
        .unrunnableCommand("x"), .takenField("x"), .notRelayed,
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
