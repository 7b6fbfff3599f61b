// SPDX-License-Identifier: Apache-2.0

import JSONText
import Terminal
import TextForms
import YAMLText

/// The YAML file with settings: what it sets, and on which lines.
///
/// Its keys are the names of the flags. A list may be written as a list or as a text with commas,
/// and tags as keys with values. A key without a value sets nothing.
struct ConfigurationFile {
    /// The largest file that is read.
    static let limitBytes = 1 << 20

    let path: String
    private(set) var entries: [String: GivenSettings.Entry] = [:]

    /// Reads the file; an error begins with the path and the line, where an editor can jump to.
    init(path: String) throws(StartFailure) {
        self.path = path
        let (text, access): (String, FileAccess) = try Self.read(path)
        guard let root = try Self.document(text, path), !root.isVoid else { return }
        guard case .mapping(let pairs) = root.content else {
            throw .configuration(
                "\(path):1: the file has no settings",
                nextStep: "write lines like \"name: node1\""
            )
        }
        try Self.refuseUnknownKeys(pairs.map(\.key), path)
        for (key, value) in pairs {
            let name = key.text ?? ""
            let place = "\(path):\(key.line)"
            guard let setting = Setting.named(name) else { continue }
            let origin = Origin.line(key.line, file: path, name)
            if name == SiteRuleText.setting, case .mapping(let sites) = value.content,
                let rules = SiteRuleText.texts(of: sites)
            {
                let origins: [Origin] = rules.map { .line($0.line, file: path, name) }
                if !rules.isEmpty {
                    entries[name] = .init(
                        texts: rules.map(\.text),
                        origin: origin,
                        origins: origins
                    )
                }
                continue
            }
            guard let texts = Self.texts(value, for: setting) else {
                throw .configuration(
                    quoting: "\(place): \(name) must be \(Self.shape(of: setting))"
                        + Self.hint(text, line: value.line)
                )
            }
            guard !texts.isEmpty else { continue }
            entries[name] = GivenSettings.Entry(texts: texts, origin: origin)
        }
        if !access.isPrivate { try refuseSecrets() }
    }

    private func refuseSecrets() throws(StartFailure) {
        let invitation = entries["join"].flatMap { JoinList.hasSecret($0.texts) ? $0 : nil }
        guard let entry = entries["key"] ?? invitation else { return }
        let variable: String = Setting.variable(entries["key"] == nil ? "join" : "key")
        let error = SecretFile.exposure(of: path, or: "move this secret to \(variable)")
        throw StartFailure(error, at: entry.origin)
    }

    /// Names the first key that is no setting; in a file of Serf, all of Serf's keys at once.
    private static func refuseUnknownKeys(_ keys: [YAMLNode], _ path: String) throws(StartFailure) {
        let unknown = keys.filter { Setting.named($0.text ?? "") == nil }
        guard let first = unknown.first else { return }
        let name = first.text ?? ""
        let help =
            SerfSetting.advice(onKeys: unknown.compactMap(\.text))
            ?? Setting.nearest(to: name).map { "did you mean \"\($0)\"?" }
        throw .configuration(
            "\(path):\(first.line): unknown key \"\(PrintableText.escaping(name))\"",
            nextStep: (help ?? "see pingd --help")
        )
    }

    static func read(_ path: String) throws(StartFailure) -> (text: String, access: FileAccess) {
        let file: (bytes: [UInt8], access: FileAccess)
        do {
            file = try InputFile.readWithAccess(path, limitBytes: limitBytes)
        } catch {
            switch error {
            case .unreadable(let errno):
                throw .configuration(
                    quoting: FailureText.unreadable(path, errno: errno).sentence + " (--config)"
                )
            case .tooLarge:
                throw .configuration(
                    "\(path) is larger than \(limitBytes) bytes",
                    nextStep: "use another file (--config)"
                )
            }
        }
        guard let text = InputFile.text(file.bytes) else {
            throw .configuration(
                quoting: FailureText.notUTF8(path, file.bytes).sentence + " (--config)"
            )
        }
        return (text, file.access)
    }

    private static func document(
        _ text: String,
        _ path: String
    ) throws(StartFailure) -> YAMLNode? {
        do {
            return try YAMLReader.document(text)
        } catch {
            let place = path + (error.line.map { ":\($0)" } ?? "")
            let problem = PrintableText.escaping(error.problem)
            guard error.problem != YAMLError.secondDocument else {
                throw .configuration("\(place): \(problem)", nextStep: "remove the line ---")
            }
            let hint = error.line.map { Self.hint(text, line: $0) } ?? ""
            throw .configuration(quoting: "\(place): not valid YAML: \(problem)\(hint)")
        }
    }
}

extension ConfigurationFile {
    private static func isAboutInstances(_ setting: Setting) -> Bool {
        setting.name == "service" || Setting.ofInstances.contains(setting.name)
    }

    private static func takesKeys(_ setting: Setting) -> Bool {
        [
            "meta", "forward", "publish", "public-redirect", "public-page", "service-register",
            "service-sticky", ServiceRuleText.setting, UserGrantText.setting,
        ].contains(setting.name) || isAboutInstances(setting)
    }

    private static func shape(of setting: Setting) -> String {
        if isAboutInstances(setting) { return "lines like \"NAME: VALUE\" or \"NAME/ID: VALUE\"" }
        if setting.name == ServiceRuleText.setting {
            return "lines like \"NAME: [MEMBER, MEMBER]\""
        }
        if setting.name == UserGrantText.setting { return "lines like \"USER: [read, send]\"" }
        if setting.name == "publish" { return "lines like \"HOST: SERVICE\"" }
        if setting.name == SiteRuleText.setting { return "lines like \"HOST: {max-body: 100MB}\"" }
        if setting.name == "meta" { return "keys with a value each" }
        return setting.form == .list ? "one value or a list of values" : "one value"
    }

    /// The texts of a value, none if it sets nothing; `nil` if the setting cannot have a value of
    /// this shape.
    private static func texts(_ node: YAMLNode, for setting: Setting) -> [String]? {
        switch node.content {
        case .scalar(let text, _):
            // A key without a value sets nothing: `--check-config` writes such keys for lists that
            // are not given. But an `http-allow` without its items must not permit everything.
            guard !node.isVoid else { return setting.name == "http-allow" ? [""] : [] }
            return setting.form == .list ? items(text, of: setting) : [text]
        case .sequence(let items) where setting.form == .list:
            let texts = items.compactMap(\.value)
            guard texts.count == items.count else { return nil }
            return texts.isEmpty && setting.permits ? [""] : texts
        case .mapping(let pairs) where takesKeys(setting):
            let texts: [String?] = pairs.flatMap { key, value in
                var values: [YAMLNode] = [value]
                if case .sequence(let items) = value.content, setting.name != "meta" {
                    // An empty list of what is permitted must not vanish.
                    values = items.isEmpty && setting.permits ? [value] : items
                }
                return values.map { item in
                    key.text.flatMap { name in item.value.map { name + "=" + $0 } }
                }
            }
            if texts.isEmpty, setting.permits { return nil }
            return texts.contains(nil) ? nil : texts.compactMap(\.self)
        case .sequence, .mapping:
            return nil
        }
    }

    /// Splits a text with commas, as in a variable.
    ///
    /// A tag's value and a path may have commas in them, so those are split only if each part is a
    /// tag or a path.
    private static func items(_ text: String, of setting: Setting) -> [String] {
        if setting.name == ServiceRuleText.setting { return ServiceRuleText.split(text) }
        if setting.name == SiteRuleText.setting { return SiteRuleText.split(text) }
        if setting.name == UserGrantText.setting { return UserGrantText.split(text) }
        let items = text.parts(separatedBy: ",").map(\.trimmed)
        let isList =
            switch setting.name {
            case "service-check-command": false
            case "meta", "service-check", "service-check-status", "service-tags":
                items.allSatisfy { $0.contains("=") }
            case "proxy-path": items.allSatisfy { $0.hasPrefix("/") }
            default: true
            }
        return isList ? items : [text]
    }

    /// What to do about mistakes that cannot be seen, or that YAML takes for something else.
    private static func hint(_ text: String, line: Int) -> String {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            .prefix(line)
        if let line = lines.last {
            if line.prefix(while: \.isWhitespace).contains("\t") { return "; indent with spaces" }
            if line.contains("\u{A0}") { return "; replace the no-break space by a space" }
        }
        if let address = unquotedAddress(lines.suffix(2)) {
            return "; put the IPv6 address in quotation marks: \"\(address)\""
        }
        let values = (lines.last ?? "").split(whereSeparator: "{,}".contains)
        let needsQuotes: Bool = values.filter { !$0.contains("\"") }.contains {
            $0.contains(": *") || ($0 + " ").ranges(of: ": ").count > 1
        }
        return needsQuotes ? "; put a value with * or : in quotation marks" : ""
    }

    /// An IPv6 address without quotation marks, which YAML takes for a list.
    ///
    /// libyaml may notice the mistake only on the line after it.
    private static func unquotedAddress(_ lines: ArraySlice<Substring>) -> String? {
        for line in lines.reversed() {
            for word in line.split(whereSeparator: { $0.isWhitespace || $0 == "," }) {
                let address = word.drop { $0 == "[" }
                guard address.startIndex != word.startIndex, let end = address.firstIndex(of: "]")
                else { continue }
                let port = address[end...].dropFirst().prefix { $0 == ":" || $0.isNumber }
                let literal = "[\(address[...end])\(port)"
                if (try? AddressText(literal, standard: .gossip)) != nil { return literal }
            }
        }
        return nil
    }
}

extension YAMLNode {
    /// The text of a scalar, which is empty for null.
    var value: String? { isVoid ? "" : text }
}
