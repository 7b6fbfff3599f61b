// SPDX-License-Identifier: Apache-2.0

import Memberlist
import TestSupport
import Testing

@testable import pingd

/// Every bad value: where it stands, what is wrong, what to write instead.
@Suite(.scoped) struct RefusalTests {
    @Test(arguments: [
        (["--foo"], "unknown option '--foo'. Did you mean '--join'? (see pingd --help)"),
        (["extra"], "unexpected argument 'extra' (see pingd --help)"),
        (["--name"], "missing value for '--name <name>' (see pingd --help)"),
        (["--name", ""], "--name: is empty; give a value or leave it out"),
        (["--name", "a\nb"], "--name: contains a control character; use printable ones"),
        (
            ["--name", String(repeating: "x", count: 256)],
            "--name: is 256 bytes long; the limit is 255"
        ),
        (
            ["--bind", "1.2.3"],
            "--bind: \"1.2.3\" is not an IP address with a port; "
                + "write it like 127.0.0.1:7946 or [::1]:7946"
        ),
        (
            ["--bind", "host:7946"],
            "--bind: \"host:7946\" is not an IP address with a port; "
                + "write it like 127.0.0.1:7946 or [::1]:7946"
        ),
        (
            ["--bind", "::1"],
            "--bind: \"::1\" is ambiguous; put the IPv6 address in brackets, like [::1]:7946"
        ),
        (["--bind", "127.0.0.1:"], "--bind: \"\" is not a port; use 0 to 65535"),
        (["--bind", ":65536"], "--bind: \"65536\" is not a port; use 0 to 65535"),
        (["--http", ":-1"], "--http: \"-1\" is not a port; use 0 to 65535"),
        (["--http", "unix:"], "--http: is empty; give a value or leave it out"),
        (
            ["--http", "unix:" + String(repeating: "x", count: 108)],
            "--http: is 108 bytes long; the limit is 107"
        ),
        (
            ["--advertise", ":7946"],
            "--advertise: \":7946\" is not an address that other members can reach; "
                + "use one of this machine"
        ),
        (["--join", "a,,b"], "--join: is empty; give a value or leave it out"),
        (["--join", "a:0"], "--join: \"0\" is not a port; use 0 to 65535"),
        (
            ["--join", "/a"],
            "--join: \"/a\" is not a node to join; write it like host, host:7946 or [::1]:7946"
        ),
        (
            ["--join", ":1"],
            "--join: \":1\" is not a node to join; write it like host, host:7946 or [::1]:7946"
        ),
        (
            ["--discover", "a..b"],
            "--discover: \"a..b\" is not valid; use 1 to 57 bytes, or a domain like "
                + "test.example.org"
        ),
        (
            ["--discover", String(repeating: "x", count: 173)],
            "--discover: is 173 bytes long; the limit is 172"
        ),
        (["--join-once"], "--join-once: there is no node to join; give an address with --join"),
        (
            ["--ping", "3x"],
            "--ping: \"3x\" is not a duration; write one like 500ms, 3s, 2m or 1h"
        ),
        (["--ping", "0s"], "--ping: \"0s\" is out of range; use 1ms to 24h"),
        (["--ping", "25h"], "--ping: \"25h\" is out of range; use 1ms to 24h"),
        (["--profile", "man"], "--profile: \"man\" is unknown; use lan, wan, local"),
        (
            ["--inbox-messages", "0"],
            "--inbox-messages: \"0\" is not valid; use a number from 1 to 1000000"
        ),
        (
            ["--inbox-bytes", "1023"],
            "--inbox-bytes: \"1023\" is not valid; use a number from 1024 to 68719476736, "
                + "or a size like 4KiB"
        ),
        (["--http-threads", "0"], "--http-threads: \"0\" is not valid; use a number from 1 to 64"),
        (
            ["--http-threads", "two"],
            "--http-threads: \"two\" is not valid; use a number from 1 to 64"
        ),
        (["--meta", "=x"], "--meta: \"=x\" is not valid; write it like zone=1a"),
        (["--meta", "x"], "--meta: \"x\" is not valid; write it like zone=1a"),
        (["--meta", "a=1", "--meta", "a=2"], "--meta: the tag \"a\" is given twice; remove one"),
        (["--meta", "pingd=1"], "--meta: the tag \"pingd\" is pingd's own; choose another"),
        (
            ["--label", String(repeating: "é", count: 128)],
            "--label: is 256 bytes long; the limit is 255"
        ),
        (["--log-format", "xml"], "--log-format: \"xml\" is unknown; use text, json"),
        (
            ["--log-level", "\u{1B}[31m"],
            "--log-level: \"\\u{1b}[31m\" is unknown; "
                + "use trace, debug, info, notice, warning, error, critical"
        ),
    ])
    func `a wrong flag is one sentence and exit code 64`(
        flags: [String],
        sentence: String
    ) throws {
        let expected = StartFailure(sentence: sentence, exitStatus: .usage)
        #expect(try Settings.refusal(flags) == expected)
    }

    @Test(arguments: [
        (
            ["PINGD_PING": "3x"],
            "PINGD_PING: \"3x\" is not a duration; write one like 500ms, 3s, 2m or 1h"
        ),
        (
            ["PINGD_NO_PONG": "maybe"],
            "PINGD_NO_PONG: \"maybe\" is not a switch; write true or false"
        ),
        (["JOIN_ADDR": "a:b"], "JOIN_ADDR: \"b\" is not a port; use 0 to 65535"),
        (["PINGD_JOIN": "a,"], "PINGD_JOIN: is empty; give a value or leave it out"),
        (["PINGD_META": "a"], "PINGD_META: \"a\" is not valid; write it like zone=1a"),
        (
            ["PINGD_JOIN_ONCE": "1"],
            "PINGD_JOIN_ONCE: there is no node to join; give an address with --join"
        ),
        (
            ["PINGD_CONFIG": "/nonexistent.yaml"],
            "cannot read /nonexistent.yaml: no such file or directory; check the path (--config)"
        ),
        (
            ["PINGD_HTTP_TOKEN_FILE": "/nonexistent"],
            "PINGD_HTTP_TOKEN_FILE: cannot read /nonexistent: no such file or directory; "
                + "check the path"
        ),
    ])
    func `a wrong variable is one sentence and exit code 78`(
        environment: [String: String],
        sentence: String
    ) throws {
        let expected = StartFailure(sentence: sentence, exitStatus: .configuration)
        #expect(try Settings.refusal(environment: environment) == expected)
    }

    @Test(arguments: [
        ("name: a\nbnd: b\n", "FILE:2: unknown key \"bnd\"; did you mean \"bind\"?"),
        ("\n\nHTTP_HOST: a", "FILE:3: unknown key \"HTTP_HOST\"; did you mean \"http-host\"?"),
        ("frobnicate: 1", "FILE:1: unknown key \"frobnicate\"; see pingd --help"),
        ("config: x", "FILE:1: unknown key \"config\"; see pingd --help"),
        ("? [a]\n: b", "FILE:1: unknown key \"\"; see pingd --help"),
        ("\"a\\e\": 1", "FILE:1: unknown key \"a\\u{1b}\"; see pingd --help"),
        (
            "# comment\nname: a\nping: 3x\n",
            "FILE:3: ping: \"3x\" is not a duration; write one like 500ms, 3s, 2m or 1h"
        ),
        ("name: a\njoin:\n  - b:x\n", "FILE:2: join: \"x\" is not a port; use 0 to 65535"),
        ("no-pong: 3", "FILE:1: no-pong: \"3\" is not a switch; write true or false"),
        (
            "http-threads: 1.5",
            "FILE:1: http-threads: \"1.5\" is not valid; use a number from 1 to 64"
        ),
        ("name: [a]", "FILE:1: name must be one value"),
        ("name: {a: b}", "FILE:1: name must be one value"),
        ("join: {a: b}", "FILE:1: join must be one value or a list of values"),
        ("join: [[a]]", "FILE:1: join must be one value or a list of values"),
        ("meta: {a: [b, c]}", "FILE:1: meta: the tag \"a\" is given twice"),
        ("meta: {a: {b: c}}", "FILE:1: meta must be lines like \"zone: 1a\""),
        ("- a", "FILE:1: the file has no settings; write lines like \"name: node1\""),
        ("just words", "FILE:1: the file has no settings; write lines like \"name: node1\""),
        (
            "name: a\n  bad: b",
            "FILE:2: not valid YAML: mapping values are not allowed in this context"
        ),
        ("name: a\n\tbind: b", "FILE:2: not valid YAML: found a tab character"),
        ("name: a\nname: b", "FILE:2: not valid YAML: given twice: name"),
        ("name: \"a", "FILE:1: not valid YAML: found unexpected end of stream"),
        ("name: a\nbind\nhttp: b", "FILE:2: not valid YAML: could not find expected ':'"),
        ("name: a\n--- \nname: b", "FILE:2: a second document begins here; remove the line ---"),
        ("name: ! b", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("name: &b", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("label: !Pa$$w0rd^x", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("label: &Pa$$w0rd", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("label: !a!b", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("label: !%zz", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("join: !env [a]", "FILE:1: not valid YAML: " + tagOrAnchor),
        ("name: *b", "FILE:1: not valid YAML: aliases (*name) are not read here"),
        ("meta: &a {b: c}\njoin: *a", "FILE:2: not valid YAML: aliases (*name) are not read here"),
        ("name: a\nlabel: \u{1}", "FILE:2: not valid YAML: control characters are not allowed"),
        (
            "meta: [[[[[[[[]]]]]]]]",
            "FILE:1: not valid YAML: lists and keys are nested too deep"
        ),
        ("meta: {a: 1, a: 2}", "FILE:1: not valid YAML: given twice: a"),
        (
            "join-once: true",
            "FILE:1: join-once: there is no node to join; give an address with --join"
        ),
    ])
    func `a wrong file is one sentence with its line, and exit code 78`(
        text: String,
        sentence: String
    ) throws {
        let refusal = try #require(try Settings.refusal(file: text))
        #expect(refusal.exitStatus == .configuration)
        // The parser's words may go on.
        #expect(refusal.sentence.hasPrefix(sentence), "\(refusal.sentence)")
        #expect(!refusal.sentence.contains("\n"))
    }

    @Test(arguments: ["", "# nothing\n", "---\n", "name:\nping: ~\nlabel: null\n", "{}"])
    func `a file that says nothing is no mistake`(text: String) throws {
        let configuration = try Settings.read(file: text)
        let standard = Configuration(name: "machine")
        #expect(configuration.differences(from: standard).map(\.name) == [])
    }

    @Test func `a file that is too long or not UTF-8 is refused`() throws {
        let long = "# " + String(repeating: "x", count: ConfigurationFile.limitBytes)
        #expect(
            try Settings.refusal(file: long)
                == StartFailure(
                    sentence: "FILE is larger than 1048576 bytes; use another file (--config)",
                    exitStatus: .configuration
                )
        )
        #expect(
            try Settings.refusal(["--config", "/proc/self/exe"])?.exitStatus == .configuration
        )
    }

    @Test(arguments: ["--data-dir", "--name"])
    func `a second value of a flag is refused, since it would drop the first`(flag: String) throws {
        let outcome = try TestProgram("pingd").run([flag, "a", flag + "=b", "--check-config"])
        #expect(outcome.status == 64 && outcome.errors.contains("\(flag) is given twice"))
    }

    @Test func `a token file named by a flag is still configuration`() throws {
        let empty = try TemporaryFile(" \n")
        #expect(
            try Settings.refusal(["--http-token-file", empty.path])
                == StartFailure(
                    sentence: "--http-token-file: \(empty.path) has no token; "
                        + "make one with: (umask 077; openssl rand -hex 32 > \(empty.path))",
                    exitStatus: .configuration
                )
        )
        withExtendedLifetime(empty) {}
    }

    @Test func `a machine without a name needs --name`() throws {
        #expect(
            try Settings.refusal(hostName: nil)
                == StartFailure(
                    sentence: "this machine has no usable hostname; "
                        + "give the node one with --name",
                    exitStatus: .configuration
                )
        )
        #expect(try Settings.read(["--name", "n"], hostName: nil).node.name == "n")
    }

    @Test func `a value of any length makes a sentence of bounded length`() throws {
        let refusal = try Settings.refusal(["--ping", String(repeating: "x", count: 100_000)])
        #expect(refusal!.sentence.count < 200)
    }
}

private let tagOrAnchor = "! and & begin a tag or an anchor; put such a value in quotation marks"
