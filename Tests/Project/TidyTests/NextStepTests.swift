// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// Errors say what to do, in the sentence itself.
///
/// `docs/operate/errors.md` has the next step for each code of the API, and pingctl adds it to the
/// sentence; `ErrorPageTests` and pingctl's `NextStepTests` check that.
@Suite(.scoped) struct NextStepTests {
    /// What a refused setting, option, field or parameter is reported with.
    private static let calls = [
        "SettingError(", "refuse(", ".configuration(", "ValidationError(", ".invalidRequest(",
        "ImpossibleSetting(",
    ]
    /// Files in which every sentence is an error that ends a program or refuses a request.
    private static let lists = [
        "Sources/Gateway/GatewayRequests/GatewaySettings.swift",
        "Sources/Gateway/Journal/JournalError.swift",
        "Sources/Library/Memberlist/Settings/NodeStartError.swift",
        "Sources/Programs/pingctl/Errors.swift",
    ]
    /// Words of a next step: an order, or what the value must be.
    private static let steps: Set = [
        "add", "ask", "change", "check", "choose", "correct", "deliver", "did", "expected", "free",
        "give",
        "indent", "join", "leave", "let", "limit", "make", "missing", "must", "name", "need",
        "needs", "pass", "put", "read", "remove", "replace", "restart", "restore", "save", "see",
        "send", "set", "start", "stop", "try", "use", "wait", "works", "write",
    ]

    /// A sentence can end with a question, or with words that are put into it and have the step.
    private static func hasStep(_ sentence: String) -> Bool {
        if ["?", "; …", ": …"].contains(where: sentence.contains) { return true }
        return sentence.split { !$0.isLetter }.contains { steps.contains($0.lowercased()) }
    }

    @Test func `every refused setting, option, field and parameter has a next step`() {
        var count = 0
        for file in SourceTree.sources {
            let text = file.lines.joined(separator: "\n")
            for call in Self.calls {
                for range in text.ranges(of: call) {
                    let words = Literals(in: text[range.upperBound...], untilClosed: true).joined
                    guard words.split(separator: " ").count > 3 else { continue }
                    count += 1
                    #expect(Self.hasStep(words), "\(file.path): \(words)")
                }
            }
        }
        #expect(count > 150, "the rules do not see the errors")
    }

    @Test(arguments: lists)
    func `every failure of a start, of the disk and of pingctl has a next step`(
        path: String
    ) throws {
        let file = try #require(SourceTree.file(path), "there is no \(path)")
        let cases = file.lines.filter { !$0.drop { $0 == " " }.hasPrefix("//") }
            .joined(separator: "\n").split(separator: "case .")
        var count = 0
        for part in cases.dropFirst() {
            let words = Literals(in: part, untilClosed: false).joined
            guard words.split(separator: " ").count > 4 else { continue }
            count += 1
            #expect(Self.hasStep(words), "\(path): \(words)")
        }
        #expect(count > 3, "the rules do not see the errors of \(path)")
    }
}

/// The literals of a piece of Swift, with `…` for what is put into them.
private struct Literals {
    private(set) var joined = ""

    /// Reads to the end, or with `untilClosed` to the parenthesis that closes the one before.
    init(in text: Substring, untilClosed: Bool) {
        var rest = text
        var depth = 1
        while let character = rest.popFirst(), depth > 0 {
            switch character {
            case "\"": takeLiteral(&rest)
            case "(": depth += 1
            case ")" where untilClosed: depth -= 1
            default: continue
            }
        }
    }

    private mutating func takeLiteral(_ rest: inout Substring) {
        while let character = rest.popFirst(), character != "\"" {
            guard character == "\\" else {
                joined.append(character)
                continue
            }
            if rest.popFirst() == "(" {
                joined.append("…")
                Self.skipValue(&rest)
            }
        }
    }

    /// Skips what stands between the parentheses of an interpolation.
    private static func skipValue(_ rest: inout Substring) {
        var depth = 1
        while depth > 0, let character = rest.popFirst() {
            switch character {
            case "(": depth += 1
            case ")": depth -= 1
            case "\"":
                var inner = Literals(in: "", untilClosed: true)
                inner.takeLiteral(&rest)
            default: continue
            }
        }
    }
}
