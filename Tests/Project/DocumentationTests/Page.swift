// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// One page of the documentation; all of them are found by looking.
struct Page: Sendable, CustomTestStringConvertible {
    static let root = Repository.root

    /// The front page, and whatever lies in `docs`.
    static let all: [Page] = {
        let docs = root.appendingPathComponent("docs")
        let names = FileManager.default.subpaths(atPath: docs.path) ?? []
        let paths = names.filter { $0.hasSuffix(".md") }.map { "docs/\($0)" }.sorted()
        return (["README.md"] + paths).compactMap(Page.init)
    }()

    /// From the root of the project.
    let path: String
    let text: String

    init?(path: String) {
        let url = Self.root.appendingPathComponent(path)
        guard let text = try? String(contentsOf: url, encoding: .utf8) else { return nil }
        self.path = path
        self.text = text
    }

    var testDescription: String { path }
    var blocks: [CodeBlock] { CodeBlock.all(of: text) }
    var runnable: [CodeBlock] { blocks.filter { $0.isShell && $0.excuse == nil } }
}

/// What stands between two fences of a page.
struct CodeBlock: Equatable {
    /// Of the opening fence, from 1.
    let line: Int
    /// What stands behind the opening fence.
    let info: String
    /// Without the indentation of the fence.
    var lines: [String] = []
    /// Whether it stands in a comment, which readers do not see.
    var isUnseen = false

    /// `sh` and `console` are shells; nothing else is.
    var language: String { info.split(separator: " ").first.map(String.init) ?? "" }

    var isShell: Bool { language == "sh" || language == "console" }

    /// Why it is not run, if it says that it is not: ```` ```sh not-run: reason ````.
    var excuse: String? {
        let words = info.dropFirst(language.count).trimming
        guard words.hasPrefix("not-run:") else { return nil }
        return words.dropFirst("not-run:".count).trimming
    }

    /// What is wrong with the fence.
    var flaw: String? {
        if isUnseen, lines[0].contains(#/(^|[;&|] *)(\w+=|(umask|export|cd|alias|source) )/#) {
            return "show what changes the reader's shell"
        }
        if language.isEmpty { return "say what the block is: sh, console, text, …" }
        if ["bash", "shell", "zsh", "shell-session"].contains(language) {
            return "call a shell sh, or console with what it answers"
        }
        guard isShell else {
            let isHidden = lines.contains { $0.hasPrefix("$ ") }
            return isHidden ? "call a block with prompts console" : nil
        }
        if let excuse { return excuse.count > 10 ? nil : "say why it is not run" }
        guard info == language else { return "only not-run: and a reason may follow \(language)" }
        let isPrompted = lines.contains { $0.hasPrefix("$ ") }
        return isPrompted == (language == "console")
            ? nil : "sh has no prompts, and console has some"
    }

    /// What a page takes for granted, such as a node that runs: `<!-- sh: pingd & -->`.
    private static func unseen(_ line: String) -> String? {
        guard line.hasPrefix("<!-- sh: "), line.hasSuffix(" -->") else { return nil }
        return String(line.dropFirst("<!-- sh: ".count).dropLast(" -->".count))
    }

    /// The blocks of a page, in order.
    static func all(of text: String) -> [CodeBlock] {
        var blocks: [CodeBlock] = []
        var open: (block: CodeBlock, indent: Int)?
        for (index, line) in text.components(separatedBy: "\n").enumerated() {
            let indent = line.prefix { $0 == " " }.count
            let isFence = line.dropFirst(indent).hasPrefix("```")
            if let (block, indent) = open {
                if isFence {
                    blocks.append(block)
                    open = nil
                } else {
                    let margin = min(indent, line.prefix { $0 == " " }.count)
                    open?.block.lines.append(String(line.dropFirst(margin)))
                }
            } else if isFence {
                let info = line.dropFirst(indent + 3).trimming
                open = (CodeBlock(line: index + 1, info: info), indent)
            } else if let command = unseen(line) {
                blocks.append(CodeBlock(line: index, info: "sh", lines: [command], isUnseen: true))
            }
        }
        return blocks
    }
}

extension Substring {
    var trimming: String {
        var text = self
        while text.first == " " { text.removeFirst() }
        while text.last == " " { text.removeLast() }
        return String(text)
    }
}

/// One command of a page, as whoever follows the page would type it.
struct ShellStep: Equatable {
    /// Where it begins in the page, from 1.
    let line: Int
    var command: String
    /// What the page shows as its answer.
    var shown: [String] = []

    /// Whether the page shows that Ctrl-C ends it.
    var isInterrupted: Bool { shown.last == "^C" }

    /// What must have been said.
    var expected: [String] { isInterrupted ? shown.dropLast() : shown }

    /// Whether it only asks somebody else, and may be said again while the answer is not yet the
    /// one that is shown: a node that was started a moment ago needs another one to listen, and
    /// whoever reads the page needs that long to read on.
    var isPatient: Bool {
        let word = command.split(separator: " ").first { !$0.contains("=") }
        return ["amtool", "curl", "dig", "pingctl", "serf"].contains(word)
            && !command.hasSuffix("&") && !isInterrupted
    }

    /// The commands of a block, in order.
    static func all(of block: CodeBlock) throws -> [ShellStep] {
        var steps: [ShellStep] = []
        var begun: ShellStep?
        for (index, line) in block.lines.enumerated() {
            var text = line
            if block.language == "console", begun == nil {
                guard line.hasPrefix("$ ") else {
                    if steps.isEmpty {
                        throw Flaw(line: block.line, words: "begins with no prompt")
                    }
                    steps[steps.count - 1].shown.append(line)
                    continue
                }
                text = String(line.dropFirst(2))
            }
            var step = begun ?? ShellStep(line: block.line + 1 + index, command: "")
            step.command += step.command.isEmpty ? text : "\n" + text
            begun = try isComplete(step.command) ? nil : step
            let isWord = !text.allSatisfy { $0 == " " } && !step.command.hasPrefix("#")
            if begun == nil, isWord { steps.append(step) }
        }
        if let begun { throw Flaw(line: begun.line, words: "never ends: \(begun.command)") }
        return steps
    }

    struct Flaw: Error {
        let line: Int
        let words: String
    }

    /// Whether the shell would not ask for more.
    private static func isComplete(_ command: String) throws -> Bool {
        if command.hasSuffix("\\") { return false }
        let outcome = try TestProgram(path: "/bin/bash").run(["-n"], input: command + "\n")
        return outcome.status == 0 && outcome.errors.isEmpty
    }
}

/// What a page shows of an answer, compared with what came.
///
/// Each line shown must stand in the answer, in that order. Spaces do not count, so that a long
/// line may be broken; `…` stands for anything; times, fractions, ids and numbers of ten digits and
/// more are others each time.
struct ShownText {
    let lines: [String]

    /// The first line that is not there.
    func missing(from answer: String) -> String? {
        var rest = Substring(Self.common(answer))
        for line in lines {
            for piece in line.split(separator: "…") {
                let wanted = Self.common(String(piece))
                guard !wanted.isEmpty else { continue }
                guard let found = rest.firstRange(of: wanted) else { return line }
                rest = rest[found.upperBound...]
            }
        }
        return nil
    }

    private static func common(_ text: String) -> String {
        text
            .replacing(#/\d{4}-\d\d-\d\dT[\d:.]+Z/#, with: "TIME")
            .replacing(#/\b[0-9A-HJKMNP-TV-Z]{26}\b/#, with: "ID")
            .replacing(#/\b[0-9a-f]{16}([0-9a-f]{16})?\b/#, with: "HEX")
            .replacing(#/(^|[^\d.])\d+\.\d+(?![\d.])/#) { "\($0.1)FRACTION" }
            .replacing(#/\d{10,}/#, with: "NUMBER")
            .filter { !$0.isWhitespace }
    }
}
