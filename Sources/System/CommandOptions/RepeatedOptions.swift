// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
import FoundationEssentials
import TextForms

/// Refuses an option that takes one value and got two, because the parser keeps only the last.
package enum RepeatedOptions {
    /// The parser's own description of a command, so that a new option needs no entry here.
    private struct Description: Decodable {
        struct Command: Decodable { let arguments: [Argument] }

        let command: Command
    }

    private struct Argument: Decodable {
        struct Name: Decodable {
            let kind: String
            let name: String

            var text: String { (kind == "long" ? "--" : "-") + name }
        }

        let kind: String
        let names: [Name]?
        let isRepeating: Bool
    }

    /// Checks a command line that the parser has accepted as this command.
    package static func check(_ arguments: [String], of command: any ParsableCommand.Type) throws {
        var rest: ArraySlice<String> = arguments.prefix { $0 != "--" }
        // The description takes a millisecond or two, which most command lines can save.
        let typed: [String] = rest.flatMap(names)
        guard Set(typed).count < typed.count || typed.count > 1 && typed.contains(where: isShort)
        else { return }
        let options: [Argument] = try JSONDecoder()
            .decode(Description.self, from: Data(command._dumpHelp().utf8))
            .command.arguments.filter { $0.kind == "option" }
        let spellings: [[String]] = options.map { $0.names?.map(\.text) ?? [] }
        var values: [Int: [UInt8]] = [:]
        while let word = rest.popFirst() {
            let attached = word.utf8.drop { $0 != UInt8(ascii: "=") }
            for name in names(in: word) {
                guard let index = spellings.firstIndex(where: { $0.contains(name) }) else {
                    continue
                }
                let value: [UInt8] =
                    attached.isEmpty
                    ? Array((rest.popFirst() ?? "").utf8) : Array(attached.dropFirst())
                let former: [UInt8] = values.updateValue(value, forKey: index) ?? value
                guard options[index].isRepeating || former == value else {
                    throw ValidationError("\(name) is given twice, with different values; keep one")
                }
            }
        }
    }

    /// The options in a word: `--to=web2` has one, `-iX` has two, and a value has no option.
    private static func names(in word: String) -> [String] {
        guard word.hasPrefix("-") else { return [] }
        let name: String = word.part(before: "=")
        return word.hasPrefix("--") ? [name] : name.dropFirst().map { "-\($0)" }
    }

    /// Whether the option may also have been given by its long name.
    private static func isShort(_ name: String) -> Bool { !name.hasPrefix("--") }
}
