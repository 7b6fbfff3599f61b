// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// The examples in the help of both programs fit each other, and run.
@Suite(
    .scoped,
    .unlabelled,
    .whenAsked,
    .enabled(if: PageShell.canRun || TestRun.requiresPeers, "no network namespaces: run as root")
)
struct HelpExampleTests {
    /// The examples on a screen of `-h`, without their explanations.
    private static func examples(onScreenOf program: String) throws -> [String] {
        try TestProgram(program).run(["-h"]).output.components(separatedBy: "\n")
            .filter { $0.hasPrefix("  \(program) ") && !$0.contains("<") }
            .map { $0.dropFirst(2).components(separatedBy: "  ")[0] }
    }

    private struct Command: Decodable {
        let discussion: String?
        let subcommands: [Command]?

        var examples: [String] {
            let lines = (discussion ?? "").components(separatedBy: "\n")
            return lines.drop { $0 != "EXAMPLES" }.dropFirst().prefix { !$0.isEmpty }
                .map { $0[...].trimming } + (subcommands ?? []).flatMap(\.examples)
        }
    }

    private static func allExamples(of program: String) throws -> [String] {
        struct Help: Decodable { let command: Command }
        let json = try TestProgram(program).run(["--experimental-dump-help"]).output
        return try JSONDecoder().decode(Help.self, from: Data(json.utf8)).command.examples
    }

    @Test func `the examples of pingctl -h work with the nodes of pingd -h`() throws {
        let shell = try PageShell()
        func run(_ command: String, _ shown: String...) throws {
            try shell.run(ShellStep(line: 0, command: command, shown: shown))
        }
        let nodes = try Self.examples(onScreenOf: "pingd")
        try #require(nodes.count == 2)
        // A node announces a private address of its machine.
        try run("ip link add lan type veth && ip address add 10.0.0.1/24 dev lan")
        try run("ip link set veth0 up && ip link set lan up")
        for node in nodes { try run("\(node) &>>nodes.log &") }
        try run("pingctl wait --members 2")
        let examples = try Self.examples(onScreenOf: "pingctl")
        try #require(examples.count > 10, "the examples are not found")
        for example in examples {
            switch example.split(separator: " ")[1] {
            case "consume": try run(example, "17", "^C")
            case "events": try run(example, "ping", "^C")
            default: try run(example)
            }
        }
    }

    /// An example may lack its queue or its remote host, but not a file, an option or a member.
    @Test func `no example of pingctl is wrong usage, or names a member that no example starts`()
        throws
    {
        let shell = try PageShell()
        func run(_ command: String, _ shown: String...) throws {
            try shell.run(ShellStep(line: 0, command: command, shown: shown))
        }
        try run("source Tests/Project/DocumentationTests/examples.bash")
        let examples = try Self.allExamples(of: "pingctl")
        try #require(examples.count > 200)
        // A node that has left serves no further example.
        let isLast: (String) -> Bool = { $0.contains(" leave") }
        for example in examples.filter({ !isLast($0) }) + examples.filter(isLast) {
            #expect(throws: Never.self, "\(example)") {
                try run("example <<'END'\n\(example)\nEND")
            }
        }
    }

    @Test func `all examples call their nodes web1, web2 and so on`() throws {
        let examples = try ["pingd", "pingctl"].flatMap {
            try Self.allExamples(of: $0) + Self.examples(onScreenOf: $0)
        }
        let names = examples.flatMap {
            $0.matches(of: #/--(?:to|node|member) (\S+)|^pingd --name (\S+)/#)
        }
        .compactMap { $0.1 ?? $0.2 }
        #expect(names.count > 20 && Set(names) == ["web1", "web2", "web3"])
    }
}
