// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import HTTP1
import Journal
import TestSupport
import Testing

@testable import Findings
@testable import GatewayRequests
@testable import GatewayTestSupport

/// Generates the reference of findings, errors and metrics, and fails if a page is stale.
///
/// `scripts/renew/reference` runs these tests with `PINGD_RENEW_PAGES=1`, which writes the pages.
@Suite(.scoped) struct ReferencePageTests {
    /// A page's introduction, above this line, is written by hand.
    private static let marker =
        "<!-- scripts/renew/reference generates the rest of this page from the sources. -->\n"

    @Test func `the page of findings is current, and each finding has a remedy`() throws {
        var blocks: [String] = []
        let cases = try DocumentedCase.all(of: "FindingCode", in: "Health/Findings/FindingCode")
        try #require(cases.map(\.code) == FindingCode.allCases.map(\.rawValue))
        for (documented, code) in zip(cases, FindingCode.allCases) {
            let remedy = try #require(documented.remedy, "\(code) needs a comment '- Remedy: …'")
            let promise = code.severity == .note ? "" : " (`\(code.promise.rawValue)`)"
            blocks +=
                documented.section + [
                    "### `\(code.rawValue)`",
                    "*\(code.severity.rawValue.capitalized)*\(promise). \(documented.meaning)",
                    "**Remedy:** \(remedy)",
                ]
        }
        try Self.expect("findings", toEndWith: blocks)
    }

    @Test func `the page of errors is current`() throws {
        let file = "Shared/GatewayRequests/Errors/ErrorCode"
        let problems = Dictionary(grouping: DescriptionTests.errors, by: \.body.code)
        let codes = try DocumentedCase.all(of: "ErrorCode", in: file).map { documented in
            let code = documented.code
            let all = try #require(problems[code], "DescriptionTests.errors needs \(code)")
            let statuses = Set(all.map { "\($0.status.code)" }).sorted().joined(separator: ", ")
            let retries = Set(all.map(\.body.retryable))
            let retryable = retries.count > 1 ? "depends" : retries == [true] ? "yes" : "no"
            return ["`\(code)`", statuses, retryable, documented.meaning]
        }
        let ofRecipients = try DocumentedCase.all(of: "RecipientErrorCode", in: file)
            .map { ["`\($0.code)`", $0.meaning] }
        var blocks = [
            "## Codes", Self.table(["Code", "Status", "Retryable", "Meaning"], codes),
            "## Codes of a recipient", Self.table(["Code", "Meaning"], ofRecipients),
        ]
        for program in ["pingctl", "pingd"] {
            let rows = try Self.exitCodes(of: program)
            blocks += ["## Exit codes of \(program)", Self.table(["Code", "Meaning"], rows)]
        }
        try Self.expect("errors", toEndWith: blocks)
    }

    @Test func `the page of metrics is current`() async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let station = try await Station.start("node1", journal: journal)
        let rows = try station.served.metrics().families.sorted { $0.name < $1.name }.map {
            let labels = $0.declaredLabels.joined(separator: ",")
            return ["`\($0.name)\(labels.isEmpty ? "" : "{\(labels)}")`", $0.type, $0.meaning]
        }
        try Self.expect(
            "metrics",
            toEndWith: [
                "## All metrics", Self.table(["Name and labels", "Type", "Meaning"], rows),
            ]
        )
    }

    /// The rows under `EXIT CODES` in a program's help; a meaning may take several lines.
    private static func exitCodes(of program: String) throws -> [[String]] {
        let help = try TestProgram(program).run(["--help"]).output.components(separatedBy: "\n")
        var rows: [[String]] = []
        for line in help.drop(while: { $0 != "EXIT CODES" }).dropFirst() {
            guard line.hasPrefix("  ") else { break }
            if let match = line.wholeMatch(of: #/  (\d+(?:, \d+)*) +(.+)/#) {
                rows.append([String(match.1), String(match.2)])
            } else if !rows.isEmpty {
                rows[rows.count - 1][1] += " " + line.trimmingCharacters(in: [" "])
            }
        }
        try #require(rows.count > 5, "the help of \(program) has no exit codes")
        return rows
    }

    private static func table(_ head: [String], _ rows: [[String]]) -> String {
        let lines = ([head] + rows).map { cells in
            cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ")
        }
        let rule = head.map { _ in "---" }.joined(separator: "|")
        return ([lines[0], rule] + lines.dropFirst()).joined(separator: "\n")
    }

    private static func expect(_ name: String, toEndWith blocks: [String]) throws {
        let path = "docs/reference/\(name).md"
        let page = try DescriptionTests.text(path)
        let end = try #require(page.firstRange(of: marker), "\(path) needs \(marker)").upperBound
        let rest = blocks.map { "\n\($0)\n" }.joined().replacing("](docs/", with: "](../")
        if ProcessInfo.processInfo.environment["PINGD_RENEW_PAGES"] == "1" {
            try (page[..<end] + rest)
                .write(to: Repository.file(path), atomically: true, encoding: .utf8)
        } else if page[end...] != rest {
            Issue.record("\(path) is stale; run scripts/renew/reference")
        }
    }
}

/// A case of an enum in `Sources/Gateway`, with the text of its doc comment.
private struct DocumentedCase {
    var code = ""
    /// The heading and the introduction of a section that a `MARK` opens above this case.
    var section: [String] = []
    /// The text before the first callout, then each callout, such as `- Remedy: …`.
    private var parts = [""]

    var meaning: String { parts[0] }

    var remedy: String? {
        parts.compactMap { $0.wholeMatch(of: #/- Remedy: (.+)/#).map { String($0.1) } }.first
    }

    static func all(of type: String, in file: String) throws -> [Self] {
        let lines = try DescriptionTests.text("Sources/Gateway/\(file).swift")
            .components(separatedBy: "\n")
            .drop { !$0.contains("enum \(type):") }.dropFirst().prefix { $0 != "}" }
        var (all, next) = ([Self](), Self())
        for line in lines {
            let words = line.split(separator: " ")
            let text = words.dropFirst().joined(separator: " ")
            switch words.first ?? "" {
            case "//" where text.hasPrefix("MARK: "):
                next.section = ["## \(text.dropFirst(6))", ""]
            case "//": next.section.extendLast(by: text)
            case "///" where text.hasPrefix("- "): next.parts.append(text)
            case "///": next.parts.extendLast(by: text)
            case "case":
                next.code = words.last?.trimmingCharacters(in: ["\""]) ?? ""
                next.section.removeAll(where: \.isEmpty)
                try #require(next.meaning.hasSuffix("."), "\(next.code) needs a doc comment")
                all.append(exchange(&next, with: Self()))
            default: break
            }
        }
        try #require(!all.isEmpty, "\(file).swift has no enum \(type)")
        return all
    }
}

extension [String] {
    /// Continues the last paragraph with a line.
    fileprivate mutating func extendLast(by line: String) {
        guard let last, !line.isEmpty else { return }
        self[count - 1] = last.isEmpty ? line : "\(last) \(line)"
    }
}
