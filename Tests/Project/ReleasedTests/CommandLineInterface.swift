// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// What a program says that can be typed, as ArgumentParser's `--experimental-dump-help` has it.
struct CommandLineInterface {
    /// One line for each command with its arguments, each name of an option, and each choice.
    let lines: [String]

    init(of program: String) throws {
        let outcome = try TestProgram(program).run(["--experimental-dump-help"])
        let help = try JSONDecoder().decode(Help.self, from: Data(outcome.output.utf8))
        lines = help.command.lines(below: "")
    }

    private struct Help: Decodable { let command: Command }

    private struct Command: Decodable {
        let commandName: String
        let defaultSubcommand: String?
        let arguments: [Argument]
        let subcommands: [Command]?

        func lines(below parent: String) -> [String] {
            let name = parent + commandName
            let positionals = arguments.filter { $0.kind == "positional" }.map(\.usage)
            var lines = [([name] + positionals).joined(separator: " ")]
            if let defaultSubcommand { lines.append("\(name) means \(name) \(defaultSubcommand)") }
            lines += arguments.flatMap(\.options).map { "\(name) \($0)" }
            return lines + (subcommands ?? []).flatMap { $0.lines(below: name + " ") }
        }
    }

    private struct Argument: Decodable {
        struct Name: Decodable {
            let kind: String
            let name: String

            var text: String { (kind == "long" ? "--" : "-") + name }
        }

        let kind: String
        let names: [Name]?
        let isOptional: Bool
        let isRepeating: Bool
        let parsingStrategy: String
        let defaultValue: String?
        let allValues: [String]?

        /// How a positional argument stands in a command.
        var usage: String {
            let word = isRepeating ? "ARGUMENT..." : "ARGUMENT"
            let place = parsingStrategy == "postTerminator" ? "-- \(word)" : word
            return isOptional ? "[\(place)]" : place
        }

        var options: [String] {
            let value = kind == "option" ? " VALUE" : ""
            let more =
                (isRepeating ? ", repeatable" : "") + (isOptional ? "" : ", required")
                + (defaultValue.map { ", default \($0)" } ?? "")
            return (names ?? []).flatMap { name in
                ["\(name.text)\(value)\(more)"] + (allValues ?? []).map { "\(name.text) \($0)" }
            }
        }
    }
}
