// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import TestSupport
import Testing

@testable import pingctl

/// The texts of all commands, read as a person reads them.
@Suite(.scoped) struct HelpTests {
    /// Every command, also those below a group.
    static let commands = all(below: PingctlCommand.self)

    private static func all(
        below command: any ParsableCommand.Type
    ) -> [any ParsableCommand.Type] {
        [command] + command.configuration.subcommands.flatMap { all(below: $0) }
    }

    /// The help of each of `commands`.
    private static let screens = commands.map { command in
        HelpScreen.fitted(PingctlCommand.helpMessage(for: command, columns: HelpScreen.columns))
    }

    /// The examples of a command that call pingctl.
    private static func examples(of command: any ParsableCommand.Type) -> [String] {
        let lines = command.configuration.discussion.lines
        return lines.drop { $0 != "EXAMPLES" }.dropFirst().prefix { !$0.isEmpty }
            .map { $0.trimming(" ") }.filter { $0.contains("pingctl ") }
    }

    @Test func `every help screen fits a terminal of 80 columns`() {
        #expect(Self.screens.flatMap(\.lines).filter { $0.count > HelpScreen.columns } == [])
    }

    @Test func `no example is broken into two lines, and the parser accepts each`()
        throws
    {
        for (command, screen) in zip(Self.commands, Self.screens) {
            let lines = screen.lines
            for example in Self.examples(of: command) {
                #expect(lines.contains("  " + example), "\(example)")
                let words = try Self.arguments(of: example)
                do {
                    _ = try PingctlCommand.read(ArgumentOrder.commandFirst(words))
                } catch {
                    let isHelp = PingctlCommand.exitCode(for: error) == .success
                    #expect(isHelp, "\(example): \(PingctlCommand.message(for: error))")
                }
            }
        }
    }

    /// What the shell passes to the first pingctl of a line.
    private static func arguments(of line: String) throws -> [String] {
        let start = try #require(line.firstRange(of: "pingctl "))
        var (words, word, quote) = ([] as [String], nil as String?, nil as Character?)
        for character in line[start.upperBound...] {
            if character == quote {
                quote = nil
            } else if quote != nil {
                word?.append(character)
            } else if "'\"".contains(character) {
                quote = character
                word = word ?? ""
            } else if "|>&;)".contains(character) {
                break
            } else if character == " " {
                if let word { words.append(word) }
                word = nil
            } else {
                word = (word ?? "") + String(character)
            }
        }
        return words + (word.map { [$0] } ?? [])
    }

    @Test func `no help has a riddle in it`() {
        let riddles = ["whoever", "whom", "nobody", "somebody", "of which", "goodbye", "farewell"]
        for (command, screen) in zip(Self.commands, Self.screens) {
            let words = screen.lowercased()
                .lines.joined(separator: " ")
            for riddle in riddles {
                #expect(!words.contains(riddle), "\(command): \(riddle)")
            }
        }
    }
}

extension String {
    fileprivate var lines: [String] {
        split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    }

    fileprivate func trimming(_ character: Character) -> String {
        String(drop { $0 == character }.reversed().drop { $0 == character }.reversed())
    }
}
