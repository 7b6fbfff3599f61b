// SPDX-License-Identifier: Apache-2.0

import TextForms
import YAMLText

/// The structure of a setting's value; it makes a `SettingNode` of flags, a variable or YAML.
struct SettingShape: Sendable {
    enum Form {
        /// A flag without a value; `true` or `false` in a variable and in the file.
        case toggle
        case value
        /// A list or a map, whose flag may be repeated.
        case list
    }

    /// Which commas separate items.
    enum Commas: Sendable {
        case all
        case inVariables
        /// In a variable and in the file's single text, those before a part that can be an item.
        case before(@Sendable (String) -> Bool)

        static let inTexts: Commas = .before { _ in true }
        static let beforeKeys: Commas = .before { $0.contains("=") }
    }

    /// The keys of one level of a map.
    struct Keys: Sendable {
        /// What ends the key in a text.
        var separator: Unicode.Scalar = "="
        /// Whether a text may lack the key.
        var isOptional: Bool = false
        /// Makes two spellings of a key equal.
        var canonical: @Sendable (String) -> String = { $0.trimmed.lowercased() }
    }

    /// The YAML has a list or a map where the setting has none.
    struct Mismatch: Error { let line: Int }

    var form: Form = .value
    var commas: Commas = .all
    /// Whether the setting lists what is permitted; without the setting, everything is.
    ///
    /// An empty list then has an empty item, which is an error: it could mean to permit nothing.
    var permits: Bool = false
    /// An entry of a map, as a flag has it.
    var example: String = ""
    /// The keys of the map that these keys lead to; `nil` where there are only items.
    var keys: @Sendable ([String]) -> Keys? = { _ in nil }

    /// What the file may have, for an error.
    var expected: String {
        guard keys([]) != nil else {
            return form == .list ? "one value or a list of values" : "one value"
        }
        let words: [String] = example.replacing("=", with: ": ").parts(separatedBy: " ", atMost: 2)
        let isNested: Bool = !words[0].hasSuffix(":")
        return "lines like \"\(words[0])\(isNested ? ": {\(words[1])}" : " " + words[1])\""
    }

    /// Reads the flags of a setting, its variable, or a single text in the file.
    func node(of texts: [String], at origin: Origin) throws(StartFailure) -> SettingNode {
        var node = SettingNode(at: origin)
        for text in texts {
            guard text.isWhole else { throw StartFailure(.notUTF8, at: origin) }
            try add(items(in: text, from: origin), to: &node, below: [], at: origin)
        }
        return node
    }

    /// Reads the value of a setting in a file; `origin` makes the origin of a line.
    func node(of yaml: YAMLNode, line: Int, origin: (Int) -> Origin) throws -> SettingNode {
        func add(_ yaml: YAMLNode, to node: inout SettingNode, _ path: [String], _ line: Int) throws
        {
            switch yaml.content {
            case .scalar(let text, _):
                let texts: [String] = path.isEmpty ? items(in: text, from: nil) : [text]
                try self.add(yaml.isVoid ? [""] : texts, to: &node, below: path, at: origin(line))
            case .sequence(let list):
                for item in list {
                    if case .sequence = item.content { throw Mismatch(line: item.line) }
                    try add(item, to: &node, path, item.line)
                }
            case .mapping(let pairs):
                for (index, (key, value)) in pairs.enumerated() {
                    guard let keys = keys(path), let name = key.text else {
                        throw Mismatch(line: key.line)
                    }
                    let place: Origin = origin(key.line)
                    if keys.separator == ":", let text = Self.cutText(at: index, in: pairs) {
                        try self.add([text], to: &node, below: path, at: place)
                        continue
                    }
                    let child: Int = node.index(of: name, keys.canonical(name), at: place)
                    try add(value, to: &node[child], path + [name], key.line)
                }
            }
            // A guard of a site that a template has left empty must not vanish either.
            if node.isEmpty, permits || path.count == 2 { node.items = [("", origin(line))] }
        }
        if let text = yaml.text { return try node(of: [yaml.isVoid ? "" : text], at: origin(line)) }
        guard form == .list else { throw Mismatch(line: yaml.line) }
        var node = SettingNode(at: origin(line))
        try add(yaml, to: &node, [], line)
        return node
    }

    /// Adds texts like `KEY=VALUE` under their keys.
    private func add(
        _ texts: [String],
        to node: inout SettingNode,
        below path: [String],
        at: Origin
    )
        throws(StartFailure)
    {
        guard let keys = keys(path) else { return node.items += texts.map { ($0, at) } }
        for text in texts {
            let parts: [String] = text.drop { $0 == " " }.parts(
                separatedBy: keys.separator,
                atMost: 2
            )
            if parts.count == 2, !parts[0].isEmpty {
                let child: Int = node.index(of: parts[0], keys.canonical(parts[0]), at: at)
                try add([parts[1]], to: &node[child], below: path + [parts[0].trimmed], at: at)
            } else if keys.isOptional {
                node.items.append((text, at))
            } else {
                let given: String = (path + [text]).joined(separator: " ")
                throw StartFailure(given.isEmpty ? .empty : .invalid(given, like: example), at: at)
            }
        }
    }

    /// Splits a text at its commas; `origin` is `nil` for an item of a list in the file.
    private func items(in text: String, from origin: Origin?) -> [String] {
        guard form == .list else { return [text] }
        var beginsItem: (String) -> Bool = { _ in true }
        switch (commas, origin) {
        case (.all, _), (.inVariables, .variable): break
        case (.before(let test), .variable), (.before(let test), .line): beginsItem = test
        default: return [text]
        }
        return text.parts(separatedBy: ",").reduce(into: [String]()) { items, part in
            guard items.isEmpty || beginsItem(part.trimmed) else {
                return items[items.count - 1] += "," + part
            }
            items.append(part)
        }.map(\.trimmed)
    }

    /// In braces, YAML makes a name without a value of what follows a comma, and of `NAME:VALUE`.
    ///
    /// Such a name stays a text, so that it cannot pass for the removal of a header. The rest of a
    /// cut value, such as `https://b.example`, must not pass for `NAME:VALUE` either.
    private static func cutText(at index: Int, in pairs: [(key: YAMLNode, value: YAMLNode)])
        -> String?
    {
        let (key, value) = pairs[index]
        guard value.isVoid, let name = key.text else { return nil }
        let followsComma: Bool = index > 0 && pairs[index - 1].value.line == key.line
        if followsComma, !pairs[index - 1].value.isVoid { return name.part(before: ":") }
        return followsComma || name.contains(":") ? name : nil
    }
}
