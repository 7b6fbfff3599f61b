// SPDX-License-Identifier: Apache-2.0

import JSONText
import Terminal

/// What is wrong with a setting's value.
struct SettingError: Error, Equatable {
    /// What is wrong and what to write instead; it follows the setting's place and a colon.
    let text: FailureText
    /// Whether the file or socket that the value names is wrong, not the value.
    let isOfTarget: Bool
    /// Where the wrong part of a list or a map was given.
    private(set) var origin: Origin?

    init(_ text: FailureText, ofTarget: Bool = false) {
        self.text = text
        isOfTarget = ofTarget
    }

    init(_ problem: String, nextStep: String, ofTarget: Bool = false) {
        self.init(FailureText(problem, nextStep: nextStep), ofTarget: ofTarget)
    }

    /// Passes on the sentence of another error, which contains the next step.
    init(quoting sentence: String, ofTarget: Bool = false) {
        self.init(FailureText(quoting: sentence), ofTarget: ofTarget)
    }

    func at(_ origin: Origin?) -> SettingError {
        var error: SettingError = self
        error.origin = self.origin ?? origin
        return error
    }

    var sentence: String { text.sentence }
}

extension SettingError {
    static let empty = SettingError("is empty", nextStep: "give a value or leave it out")
    static let notUTF8 = SettingError(
        "is not UTF-8",
        nextStep: "check the encoding of the terminal or the script that it comes from"
    )

    /// - `what`: completes "is not", such as "a host".
    static func invalid(_ text: String, _ what: String = "valid", like example: String) -> Self {
        SettingError("\(text.quoted) is not \(what)", nextStep: "write it like \(example)")
    }

    static func twice(_ subject: String) -> SettingError {
        SettingError("\(subject) is given twice", nextStep: "remove one")
    }

    static func tooLong(_ text: String, limit: Int) -> SettingError {
        SettingError("is \(text.utf8.count) bytes long", nextStep: "the limit is \(limit)")
    }

    static func notAChoice<Choice: RawRepresentable<String> & CaseIterable>(
        _ text: String,
        of choices: Choice.Type
    ) -> SettingError {
        let names = choices.allCases.map(\.rawValue).joined(separator: ", ")
        return SettingError("\(text.quoted) is unknown", nextStep: "use \(names)")
    }

    static func notAPort(_ text: some StringProtocol) -> SettingError {
        SettingError("\(text.quoted) is not a port", nextStep: "use 0 to 65535")
    }

    /// For what people copy from a browser: `http://127.0.0.1:8946`.
    static func notAnAddress(url: String, like example: AddressText) -> SettingError {
        SettingError(
            "\(url.quoted) is a URL",
            nextStep: "write host:port alone, like 127.0.0.1:\(example.port)"
        )
    }
}

extension String {
    /// Whether nothing was lost when the text was made of the bytes of an argument or a variable.
    ///
    /// Swift puts U+FFFD where the bytes are not UTF-8.
    var isWhole: Bool { !unicodeScalars.contains("\u{FFFD}") }
}

extension StringProtocol {
    /// At most 80 characters in quotes, with control characters escaped.
    var quoted: String {
        let shown = count > 80 ? String(prefix(80)) + "…" : String(self)
        return "\"" + PrintableText.escaping(shown) + "\""
    }
}
