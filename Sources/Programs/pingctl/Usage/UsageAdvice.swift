// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import TextForms

/// Says what to do about a command line that the parser has refused.
struct UsageAdvice {
    /// What to do instead of commands that serf, consul and kubectl have.
    private static let forCommands: [String: String] = [
        "agent": "to run a node, use pingd; see pingd --help",
        "deploy": "to start a new version of a service, use pingctl run --replace",
        "exec": "to run a command on other members, serve it there with pingctl rpc serve",
        "force-leave": "use pingctl forget",
        "info": "use pingctl self",
        "jobs": "use pingctl queues, or pingctl queues jobs NAME",
        "keygen": "use pingctl keys generate",
        "kv": "pingd has no key/value store; for small values use pingctl meta set KEY=VALUE",
        "logs": "use pingctl requests or pingctl history",
        "monitor": "use pingctl events",
        "nodes": "use pingctl members",
        "reload": "to reload the settings, use systemctl reload pingd",
        "sites": "pingctl status lists the sites",
        "start": "to run a node, use pingd; see pingd --help",
        "stop": "use systemctl stop pingd; pingctl leave removes the host permanently",
        "tags": "use pingctl meta",
        "validate": "to check the settings, use pingd --check-config",
        "version": "use pingctl --version, or pingctl self for the node's",
    ]
    /// The same for their options, and those of curl, by the names without dashes.
    private static let forOptions: [String: String] = [
        "install": "write the key to a file, and pass it to pingctl keys install FILE",
        "insecure": "to trust the node's certificate, pass its CA with --cacert FILE",
        "k": "to trust the node's certificate, pass its CA with --cacert FILE",
        "rpc-auth": "write the token to a file, and pass --token-file FILE",
        "tag": "to choose members by a tag, use --meta KEY=VALUE",
        "token": "write the token to a file, and pass --token-file FILE",
        "u": "write user and password to ~/.netrc, and pass --netrc",
        "user": "write user and password to ~/.netrc, and pass --netrc",
    ]

    private let arguments: [String]
    /// The command that the line begins with, such as `keys use`; empty if it names none.
    private var path: [String] = []
    private var command: CommandConfiguration = PingctlCommand.configuration

    init(on arguments: [String]) {
        self.arguments = arguments
        for word in arguments {
            let all = command.subcommands.map { $0.configuration }
            guard let next = all.first(where: { $0.commandName == word }) else { break }
            path.append(word)
            command = next
        }
    }

    /// One line for a person; `complaint` is that of the parser, which quotes what it refuses.
    func sentence(_ complaint: String) -> String {
        let help = "(see \(line(path)) --help)"
        if let word = arguments.dropFirst(path.count).first, !word.hasPrefix("-"),
            !command.subcommands.isEmpty, path.isEmpty || complaint.contains("'\(word)'")
        {
            let problem = "unknown command \"\((path + [word]).joined(separator: " "))\""
            return step(forCommand: word).map { "\(problem); \($0)" } ?? "\(problem) \(help)"
        }
        for option in arguments.map({ $0.part(before: "=") }) where option.hasPrefix("-") {
            guard let step = Self.forOptions[String(option.drop { $0 == "-" })],
                complaint.contains("'\(option)'")
            else { continue }
            return "unknown option '\(option)'; \(step)"
        }
        if path == ["queues", "resume"], complaint.hasPrefix("unexpected argument") {
            return "\(complaint); queues resume undoes a drain, and queues unpause NAME a pause"
        }
        if complaint.hasPrefix("missing expected argument"), let example {
            return "\(complaint); for example: \(example)"
        }
        return "\(complaint) \(help)"
    }

    private func step(forCommand word: String) -> String? {
        if path.isEmpty, let step = Self.forCommands[word] { return step }
        // Comparing takes time in proportion to both lengths.
        guard word.utf8.count <= 64 else { return nil }
        let known = command.subcommands.compactMap { $0.configuration.commandName }
        let nearest =
            known.first { word.count > 1 && $0.hasPrefix(word) }
            ?? Spelling.nearest(to: word, among: known, atMost: min(2, word.count / 2))
        return nearest.map { "did you mean \(line(path + [$0]))?" }
    }

    /// A command line from the examples of the help, which shows an argument.
    private var example: String? {
        let lines = command.discussion.split(separator: "\n").map { $0.drop { $0 == " " } }
        return lines.first { $0.hasPrefix(line(path) + " ") }.map(String.init)
    }

    private func line(_ words: [String]) -> String { (["pingctl"] + words).joined(separator: " ") }
}
