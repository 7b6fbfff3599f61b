// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials

/// The command that a command line begins with.
struct NamedCommand {
    /// `keys use`, for instance; empty if the line names no command.
    private(set) var words: [String] = []
    private(set) var type: any ParsableCommand.Type = PingctlCommand.self

    init(in arguments: [String]) {
        for word in arguments {
            let next = type.configuration.subcommands
                .first { $0.configuration.commandName == word }
            guard let next else { return }
            words.append(word)
            type = next
        }
    }

    /// The names of the commands that can follow.
    var subcommands: [String] {
        type.configuration.subcommands.compactMap { $0.configuration.commandName }
    }

    /// What the command takes; for a group, what its default command takes.
    var syntax: CommandSyntax { CommandSyntax(type.configuration.defaultSubcommand ?? type) }

    /// A command line from the examples of the help, which shows an argument.
    var example: String? {
        let beginning = "pingctl " + words.joined(separator: " ") + " "
        let lines = type.configuration.discussion.split(separator: "\n")
        return lines.lazy.map { $0.drop { $0 == " " } }.first { $0.hasPrefix(beginning) }
            .map(String.init)
    }
}

/// The options and arguments that a command takes, as the parser knows them.
struct CommandSyntax {
    /// Whether an option takes a value, by its name with dashes.
    private(set) var options: [String: Bool] = ["--help": false, "-h": false, "--version": false]
    /// The most arguments that the command takes; `nil`: any number.
    private(set) var argumentLimit: Int? = 0
    /// Whether a command of the user can follow behind `--`.
    private(set) var takesCommand = false

    init(_ command: any ParsableCommand.Type) {
        let json = Data(command._dumpHelp().utf8)
        guard let help = try? JSONDecoder().decode(Help.self, from: json) else { return }
        for argument in help.command.arguments ?? [] {
            if argument.kind != "positional" {
                for name in argument.names ?? [] { options[name.text] = argument.kind == "option" }
            } else if argument.parsingStrategy == "postTerminator" {
                takesCommand = true
            } else {
                argumentLimit = argument.isRepeating ? nil : argumentLimit.map { $0 + 1 }
            }
        }
    }

    /// The part of ArgumentParser's description that is needed here.
    private struct Help: Decodable {
        struct Command: Decodable { let arguments: [Argument]? }

        struct Argument: Decodable {
            let kind: String
            let names: [Name]?
            let isRepeating: Bool
            let parsingStrategy: String
        }

        struct Name: Decodable {
            let kind: String
            let name: String

            var text: String { (kind == "long" ? "--" : "-") + name }
        }

        let command: Command
    }
}
