// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// What is wrong with a command line, and what to type instead.
struct UsageAdvice: Equatable {
    /// `nil` if the parser's own words say it best.
    private(set) var problem: String?
    /// The next step, in a sentence.
    private(set) var step: String?
    /// The command line that was probably meant, without `pingctl`; the parser accepts it.
    private(set) var line: [String]?

    /// Longer lines are not worth reading.
    private static let longestLine = 500

    /// Examines a command line that the parser has refused.
    init(on arguments: [String]) {
        var words = Self.commandFirst(arguments)
        let command = NamedCommand(in: words)
        if let word = Self.unknownCommand(in: words, command) {
            problem = "unknown command \"\((command.words + [word]).joined(separator: " "))\""
            step = command.words.isEmpty ? CommandSynonyms.advice(on: word) : nil
            guard step == nil else { return }
        }
        guard let renamed = Self.renamed(words) else { return }
        let option = zip(words, renamed).first { $0 != $1 && $0.hasPrefix("-") }?.0
        if problem == nil, let option { problem = "unknown option '\(option)'" }
        words = renamed
        let repair = OptionRepair(words)
        problem = problem ?? repair.problem
        step = repair.step
        guard let line = repair.repaired, line != arguments, Self.isAccepted(line) else { return }
        self.line = line
    }

    /// One line for a person; `words` are those of the parser.
    func sentence(_ words: String, on arguments: [String]) -> String {
        // The parser knows the letters of options, but not their meaning.
        let problem =
            problem ?? words.firstRange(of: ". Did you mean").map {
                String(words[..<$0.lowerBound])
            } ?? words
        if let line {
            let text = (["pingctl"] + line).map(ShellWord.quoted).joined(separator: " ")
            if text.utf8.count <= Self.longestLine { return "\(problem); try: \(text)" }
        }
        if let step { return "\(problem); \(step)" }
        let command = NamedCommand(in: arguments)
        if self.problem == nil, words.hasPrefix("missing expected argument"),
            let example = command.example
        {
            return "\(problem); for example: \(example)"
        }
        let name = (["pingctl"] + command.words).joined(separator: " ")
        return "\(problem) (see \(name) --help)"
    }

    /// Moves options that lead the command behind its name.
    private static func commandFirst(_ arguments: [String]) -> [String] {
        let commands = NamedCommand(in: []).subcommands
        guard arguments.first?.hasPrefix("-") == true,
            let index = arguments.firstIndex(where: commands.contains)
        else { return arguments }
        return [arguments[index]] + arguments[..<index] + arguments[(index + 1)...]
    }

    /// A word where the name of a command should be.
    private static func unknownCommand(in words: [String], _ command: NamedCommand) -> String? {
        guard !command.subcommands.isEmpty, words.count > command.words.count else { return nil }
        let word = words[command.words.count]
        // Behind `rpc`, for instance, it can be the name of a member.
        let isArgument = !command.words.isEmpty && command.syntax.argumentLimit != 0
        return word.hasPrefix("-") || isArgument ? nil : word
    }

    /// The command line with the names that its first words have here; `nil` if none is near.
    private static func renamed(_ words: [String]) -> [String]? {
        var words = words
        var command = NamedCommand(in: words)
        let follows = words.contains("-f") || words.contains("--follow")
        if command.words.isEmpty || command.words == ["history"] && follows {
            guard let renamed = CommandSynonyms.renamed(words) else { return nil }
            words = renamed
            command = NamedCommand(in: words)
        }
        let place = command.words.count
        guard let group = command.words.first, words.count > place, !command.subcommands.isEmpty
        else { return words }
        let word = words[place]
        if word.hasPrefix("-") {
            // serf writes `tags -set a=b` and `keys -list`.
            let name = String(word.drop { $0 == "-" })
            guard command.syntax.options[word] == nil, name != "install" else { return words }
            guard let known = CommandSynonyms.exact(name, in: group, command.subcommands) else {
                return words
            }
            words[place] = known
        } else if unknownCommand(in: words, command) != nil {
            if group == "meta", TagText.parts(word) != nil {
                words.insert("set", at: place)
            } else if let name = CommandSynonyms.renamed(word, in: group, command.subcommands) {
                words[place] = name
            } else if group == "context", NodeContext.isName(word) {
                words.insert("use", at: place)
            } else {
                return nil
            }
        }
        return words
    }

    private static func isAccepted(_ line: [String]) -> Bool {
        do {
            _ = try PingctlCommand.read(line)
            return true
        } catch {
            // Help and the version are errors to the parser.
            return PingctlCommand.exitCode(for: error) == .success
        }
    }
}

/// Replaces the options and arguments of a command line that its command does not take.
private struct OptionRepair {
    /// The first word that the command does not take.
    private(set) var problem: String?
    private(set) var step: String?
    private var line: [String]
    private var isHopeless = false
    private var rest: ArraySlice<String>
    private var given: Set<String> = []
    private var arguments = 0
    /// Arguments that are too many.
    private var surplus: [String] = []
    /// Where the first of them stood.
    private var place = 0

    init(_ words: [String]) {
        let command = NamedCommand(in: words)
        let syntax = command.syntax
        line = command.words
        rest = words.dropFirst(command.words.count)
        while !isHopeless, let word = rest.popFirst() {
            if word == "--" {
                line += [word] + rest
                break
            }
            if word.hasPrefix("-"), word != "-" {
                takeOption(word, syntax)
            } else if arguments < syntax.argumentLimit ?? .max {
                arguments += 1
                line.append(word)
            } else if syntax.takesCommand, !OptionSynonyms.isEventType(word) {
                problem = problem ?? "unexpected argument '\(word)'"
                line += ["--", word] + rest
                break
            } else {
                problem = problem ?? "unexpected argument '\(word)'"
                if surplus.isEmpty { place = line.count }
                surplus.append(word)
            }
        }
        let options = OptionSynonyms.options(for: surplus, of: command.words, given: given)
        guard let options else {
            isHopeless = true
            return
        }
        if !options.isEmpty { line.insert(contentsOf: options, at: place) }
    }

    /// The repaired line; `nil` if a word of it has no meaning here.
    var repaired: [String]? { isHopeless ? nil : line }

    private mutating func takeOption(_ word: String, _ syntax: CommandSyntax) {
        let name = String(word.prefix { $0 != "=" })
        let value = name.count < word.count ? String(word.dropFirst(name.count + 1)) : nil
        if let takesValue = syntax.options[name] {
            given.insert(name)
            line.append(word)
            if takesValue, value == nil, let next = rest.popFirst() { line.append(next) }
            return
        }
        // Short options can stand together, as in `-vh`.
        let letters = word.dropFirst()
        if !word.hasPrefix("--"), letters.allSatisfy({ syntax.options["-\($0)"] == false }) {
            line.append(word)
            return
        }
        problem = problem ?? "unknown option '\(name)'"
        step = step ?? OptionSynonyms.advice(on: name)
        guard step == nil, let words = OptionSynonyms.renamed(name, in: syntax) else {
            isHopeless = true
            return
        }
        replace(by: words, value: value, syntax)
    }

    private mutating func replace(by words: [String], value: String?, _ syntax: CommandSyntax) {
        guard let option = words.first else { return }
        given.insert(option)
        guard words.count == 1, syntax.options[option] == true else {
            line += words
            return
        }
        guard let value = value ?? rest.popFirst() else {
            isHopeless = true
            return
        }
        line += option == "--text" ? OptionSynonyms.content([value]) : [option, value]
    }
}
