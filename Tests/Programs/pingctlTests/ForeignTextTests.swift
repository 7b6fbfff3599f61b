// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Terminal
import TestSupport
import Testing

@testable import pingctl

/// Text from members, files and keyboards keeps its meaning, whatever characters it has.
@Suite(.scoped) struct ForeignTextTests {
    @Test func `a shell reads each quoted word as it was`() throws {
        let words = ["", "a b", "$(echo x)", "'", "a'\u{301};echo x;'\u{301}", "\u{600}'", "a\\"]
        let line = "printf '%s|' " + words.map(ShellWord.quoted).joined(separator: " ")
        let outcome = try TestProgram(installed: "sh").run(["-c", line])
        #expect(outcome.output == words.map { $0 + "|" }.joined())
        #expect(ShellWord.option("--node", "-x") == "--node=-x")
    }

    @Test func `an address that a member announces is quoted in advice`() {
        let server = NodeURL.web(base: "http://a/$(x)", isLoopback: false)
        let sentence = PingctlError.wantsToken(member: "a", server).sentence
        #expect(sentence.hasSuffix("--url 'http://a/$(x)'"))
    }

    @Test func `a NUL does not end a variable of a command`() {
        #expect(ChildProcess.entry("MEMBER", "db1\0x") == "MEMBER=db1\u{FFFD}x")
    }

    @Test func `JSON has escapes for what could control a terminal, and the same value`() throws {
        let name = "é\u{7F}\u{9B}\u{202E}\u{E0041}"
        let server = try CannedServer(.json(Samples.members([Samples.member(name)])))
        for format in ["json", "NDJSON"] {
            let words = ["members", "-o", format, "--url", server.url]
            let output = try TestProgram("pingctl").run(words).output
            #expect(output.contains(#""é\u007f\u009b\u202e\udb40\udc41""#), "\(output)")
        }
    }

    @Test func `lines, tags and contexts are split by bytes`() throws {
        #expect(TagText.parts("k=\u{301}a=b")?.key == "k")
        let file = try ContextFile(parsing: "contexts: {}\r\n  a:\r\n    url: b\r\n")
        #expect(file["a"]?.url == "b")
    }

    @Test(
        arguments: [
            ("1h30m", 5_400_000), ("3d", 259_200_000), ("1.5s", 1_500), ("1m0.25s", 60_250),
            ("2s5ms", 2_005), ("0s", 0), ("", nil), ("3", nil), ("1h30", nil), ("30m1h", nil),
            ("1s1s", nil), ("0.5ms", nil), ("1.s", nil), ("-1s", nil), ("1M", nil),
            ("999999999999999999d", nil), ("9223372036854775s807ms", nil),
            ("9999999999h", 35_999_999_996_400_000),
        ] as [(String, Int?)]
    )
    func `a typed duration is read exactly, or not at all`(text: String, milliseconds: Int?) {
        #expect(Duration(unlimited: text) == milliseconds.map { .milliseconds($0) })
    }

    @Test(
        arguments: [
            ("1024", 1_024), ("64MiB", 64 << 20), ("64 Mi", 64 << 20), ("1.5kib", 1_536),
            ("10MB", 10_000_000), ("64M", nil), ("0.5", nil), ("-1", nil), ("MiB", nil),
            ("999999999999999999GiB", nil),
        ] as [(String, Int?)]
    )
    func `a typed size is read exactly, or not at all`(text: String, bytes: Int?) {
        #expect(TypedSize.read(text) == bytes)
    }

    @Test func `a file of authorities that cannot be used is blamed, not the address`() throws {
        let file = try TemporaryFolder().write("  -----BEGIN CERTIFICATE-----\n", to: "ca.pem")
        let server = try CannedServer(.silence)
        let url = server.url.replacingOccurrences(of: "http:", with: "https:")
        let outcome = try TestProgram("pingctl").run(["self", "--url", url, "--cacert", file])
        #expect(outcome.errors.contains("(--cacert"), "\(outcome)")
    }
}
