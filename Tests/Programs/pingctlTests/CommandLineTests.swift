// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import pingctl

/// The command line as a shell sees it: words, exit codes, whole help screens.
@Suite(.scoped) struct CommandLineTests {
    @Test(arguments: [
        (["members", "--foo"], "unknown option '--foo'"),
        (["members", "--meta", "zone"], "write a tag as KEY=VALUE, not \"zone\""),
        (["memb"], "unknown command \"memb\"; did you mean pingctl members?"),
        (
            ["mesages", "-o", "json"],
            "unknown command \"mesages\"; did you mean pingctl messages?"
        ),
        (["nodes"], "unknown command \"nodes\"; use pingctl members"),
        (["jobs"], "unknown command \"jobs\"; use pingctl queues, or pingctl queues jobs NAME"),
        (
            ["stop"],
            "unknown command \"stop\"; use systemctl stop pingd; pingctl leave removes the host "
                + "permanently"
        ),
        (
            ["members", "--tag", "a=b"],
            "unknown option '--tag'; to choose members by a tag, use --meta KEY=VALUE"
        ),
        (["keygen"], "unknown command \"keygen\"; use pingctl keys generate"),
        (
            ["force-leave", "x"],
            "unknown command \"force-leave\"; use pingctl forget"
        ),
        (["logs"], "unknown command \"logs\"; use pingctl requests or pingctl history"),
        (["nonsense"], "unknown command \"nonsense\" (see pingctl --help)"),
        (["history", "--limit", "0"], "--limit must be at least 1"),
        (["forget"], "missing expected argument '<name> ...'"),
        (["rtt", "a", "b", "--node", "c"], "--node already names the first member"),
        (["send"], "the message has no content; add --text, --json, --file, or --key with --value"),
        (["send", "--key", "k"], "--key and --value go together"),
        (
            ["send", "--text", "a", "--json", "1"],
            "a message has one kind of content; use only one of"
        ),
        (["send", "--json", #"1,"to":"x""#], "--json needs one JSON value"),
        (["send", "--json", "{"], "--json needs one JSON value"),
        (["send", "--key", "k", "--value", "1.5"], "the value '1.5' is invalid for '--value"),
        (
            ["send", "--key", "k", "--value", "18446744073709551616"],
            "the value '18446744073709551616' is invalid for '--value"
        ),
        (
            ["members", "--timeout", "3x"],
            "the value '3x' is invalid for '--timeout <duration>': write a duration like 500ms"
        ),
        (["members", "--timeout", "0s"], "the value '0s' is invalid for '--timeout <duration>'"),
        (
            ["members", "-o", "xml"],
            "the value 'xml' is invalid for '-o <format>'. Please provide one of the following: "
                + "table, wide, name, json, ndjson, hosts, template=TEXT (see"
        ),
        (["self", "--url", "ftp://x"], "--url: \"ftp://x\" is not the URL of a node"),
        (["self", "--token-file", "/nonexistent"], "cannot read /nonexistent: no such file"),
        (["send", "--file", "/"], "cannot read /: is a directory"),
        (["send", "--to", "a", "--owner", "b", "--text", "x"], "use either --to or --owner"),
        (["messages", "--limit", "0"], "--limit must be at least 1"),
        (["messages", "--after=-1"], "the value '-1' is invalid for '--after <seq>'"),
        (["messages", "--folow"], "unknown option '--folow'. Did you mean '--follow'?"),
        (["events", "--reconnect", "soon"], "the value 'soon' is invalid for '--reconnect"),
        (["ping", "--count", "0"], "--count must be at least 1"),
        (["ping", "--interval", "9ms"], "--interval must be at least 10ms"),
        (["ping", "--wait", "0s"], "the value '0s' is invalid for '--wait <duration>'"),
        (["meta", "set", "zone"], "write a tag as KEY=VALUE, not \"zone\""),
        (["meta", "set", "=x"], "write a tag as KEY=VALUE"),
        (["meta", "set", "--json", "a={"], "--json needs a JSON value in \"a={\""),
        (["meta", "set"], "missing expected argument '<key=value> ...'"),
        (["meta", "nope"], "unknown command \"meta nope\" (see pingctl meta --help)"),
        (["keys", "lst"], "unknown command \"keys lst\"; did you mean pingctl keys list?"),
        (["rpc", "serve"], "missing expected argument '<method>'; for example: pingctl"),
        (["join"], "missing expected argument '<address> ...'"),
        (["owner"], "missing expected argument '<key>'"),
        (["keys", "install"], "missing expected argument '<file>'"),
        (["keys", "install", "/nonexistent"], "cannot read /nonexistent: no such file"),
        (["keys", "generate", "--bits", "64"], "--bits must be 256, 192 or 128"),
        (["keys", "use", "a", "--force"], "--force needs --all"),
        (["send", "--near", "0", "--text", "x"], "--near must be at least 1"),
        (["send", "--near", "1", "--to", "a", "--text", "x"], "use either --to, or --near"),
        (["rpc", "node2", "get", "--near", "1"], "--owner, --near, --service and --meta choose"),
        (
            ["send", "--owner", "k", "--follow", "--text", "x"],
            "--follow works only with --durable"
        ),
        (["owner", "k", "--min-members", "0"], "--min-members must be at least 1"),
        (
            ["rpc", "*", "get", "--near", "2"],
            "--near must be 1, because a call goes to one member"
        ),
        (["send", "--meta", "role", "--text", "x"], "write a tag as KEY=VALUE, not \"role\""),
        (["self", "--url", "a", "--context", "b"], "use either --url or --context"),
        (["self", "--cacert", "/nonexistent"], "cannot read /nonexistent: no such file"),
        (["members", "--watch", "--url", "a", "--url", "b"], "--watch follows one node"),
        (["rtt", "a", "a"], "name two different members"),
        (["bench", "--count", "0"], "--count must be 1 to 10000000"),
        (["bench", "--concurrency", "17"], "--concurrency must be 1 to 16"),
        (["reachability", "--wait", "0s"], "the value '0s' is invalid for '--wait <duration>'"),
        (["context", "add", "a b", "--url", "x"], "a context's name must be 1 to 64 letters"),
        (["context", "add", "a", "--url", "ftp://x"], "--url: \"ftp://x\" is not the URL"),
        (["self", "--context", "a"], "unknown context \"a\"; see pingctl context list"),
        (["metrics", "-o", "xml"], "the value 'xml' is invalid for '-o <format>'"),
    ])
    func `wrong usage is one line and exit code 64`(
        arguments: [String],
        sentence: String
    ) throws {
        let outcome = try TestProgram("pingctl").run(arguments)
        #expect(outcome.status == 64)
        #expect(outcome.output == "")
        #expect(outcome.errors.hasPrefix("pingctl: " + sentence), "\(outcome.errors)")
        #expect(outcome.errors.split(separator: "\n").count == 1)
    }

    @Test func `a bad URL of the environment is blamed on its variable`() throws {
        let outcome = try TestProgram("pingctl").run(
            ["self"],
            environment: ["PINGCTL_URL": "ftp://x"]
        )
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: PINGCTL_URL: \"ftp://x\" is not the URL"))
    }

    @Test func `the version is the whole answer`() throws {
        let outcome = try TestProgram("pingctl").run(["--version"])
        #expect(outcome == .init(status: 0, output: ProgramVersion.text + "\n", errors: ""))
    }

    @Test func `without a subcommand the help is shown`() throws {
        let plain = try TestProgram("pingctl").run([])
        let asked = try TestProgram("pingctl").run(["-h"])
        #expect(plain == asked)
        #expect(plain.status == 0)
        let lines = plain.output.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 24 && lines.allSatisfy { $0.count <= 80 })
        #expect(try TestProgram("pingctl").run(["help"]).output.contains("\n  reachability  "))
    }

    @Test(arguments: [
        (["--to", "web2", "hello"], "hello"), (["hello", "--queue", "orders"], "hello"),
        (["web2"], nil), (["--to", "web2", "web3", "--text", "hello"], nil),
        (["--to", "web2", "hello", "--json", "1"], nil),
    ])
    func `send takes a bare text only beside a recipient`(words: [String], text: String?) {
        let command = try? PingctlCommand.read(["send"] + words) as? SendCommand
        #expect(command?.message.text == text)
    }

    /// Every command's words, groups and their subcommands.
    private static let everyCommand: [[String]] = PingctlCommand.configuration.subcommands
        .flatMap { command in
            let name = command.configuration.commandName ?? ""
            return [[name]]
                + command.configuration.subcommands.map {
                    [name, $0.configuration.commandName ?? ""]
                }
        }

    @Test(.longerWhenAsked, arguments: everyCommand)
    func `every command has a sentence, examples that name it, and exit codes`(
        command: [String]
    ) throws {
        let help = try TestProgram("pingctl").run(command + ["--help"])
        #expect(help.status == 0 && help.errors == "")
        let first = help.output.split(separator: "\n").first ?? ""
        #expect(first.hasPrefix("OVERVIEW: ") && first.count > 30)
        #expect(help.output.contains("\nEXIT CODES\n  0   success\n"))
        let name = "pingctl " + command.joined(separator: " ")
        let examples = help.output.components(separatedBy: "\nEXAMPLES\n").dropFirst().first ?? ""
        #expect(examples.components(separatedBy: "\n\n")[0].contains(name), "\(help.output)")
        if command.count > 1 || TestRun.isFull {
            #expect(try TestProgram("pingctl").run(["help"] + command) == help)
        }
    }

    @Test func `a help has examples and every exit code before its options`() throws {
        let help = try TestProgram("pingctl").run(["wait", "--help"]).output
        let headings = help.matches(of: #/^[A-Z][A-Z ]+\b/#.anchorsMatchLineEndings()).map(\.0)
        #expect(
            headings.prefix(5) == ["OVERVIEW", "EXAMPLES", "EXIT CODES", "USAGE", "CONNECTION"]
        )
        let codes = help.matches(of: #/^  (\d+) +\w/#.anchorsMatchLineEndings()).map(\.1)
        #expect(codes == ["0", "1", "2", "64", "69", "74", "75", "77", "130"])
    }
}

@Suite(.scoped) struct ArgumentOrderTests {
    @Test(arguments: [
        (["members"], ["members"]),
        (["--url", "U", "members"], ["members", "--url", "U"]),
        (
            ["--url=U", "-o", "json", "send", "--text", "--url"],
            ["send", "--url=U", "-o", "json", "--text", "--url"]
        ),
        (["--netrc", "--url", "U", "self"], ["self", "--netrc", "--url", "U"]),
        (["--url", "U", "keys", "use", "a"], ["keys", "use", "--url", "U", "a"]),
        (["-o", "json", "meta", "--url=U", "get"], ["meta", "get", "-o", "json", "--url=U"]),
        (["--url", "U", "keys"], ["keys", "--url", "U"]),
        (["keys", "--url", "U", "-o", "json"], ["keys", "--url", "U", "-o", "json"]),
        (["keys", "--help"], ["keys", "--help"]),
        (["members", "--url", "U"], ["members", "--url", "U"]),
        // Other options, and options without their value, stay where they are.
        (["--help"], ["--help"]), (["--version", "members"], ["--version", "members"]),
        (["--url"], ["--url"]), (["--url", "U"], ["--url", "U"]), ([], []),
        (["--nope", "members"], ["--nope", "members"]),
        (
            ["--url", "u", "certificates", "renew", "a"],
            ["certificates", "renew", "--url", "u", "a"]
        ),
    ])
    func `shared options may stand before the command`(given: [String], parsed: [String]) {
        #expect(ArgumentOrder.commandFirst(given) == parsed)
    }
}
