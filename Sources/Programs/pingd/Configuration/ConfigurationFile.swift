// SPDX-License-Identifier: Apache-2.0

import JSONText
import Terminal
import TextForms
import YAMLText

/// The files of `--config`, and what they set together.
struct ConfigurationFiles: Sendable {
    /// Every file that was read, in its order.
    private(set) var paths: [String] = []
    /// Those that set nothing.
    private(set) var empty: Set<String> = []
    private(set) var entries: [String: SettingNode] = [:]

    init() {}

    /// Merges the maps of all files, and refuses two values for one key.
    init(_ given: [String]) throws(StartFailure) {
        paths = try Self.files(in: given)
        for path in paths {
            let file = try ConfigurationFile(path: path)
            if file.entries.isEmpty { empty.insert(path) }
            for (name, node) in file.entries.sorted(by: { $0.key < $1.key }) {
                try entries[name, default: node].merge(node) {
                    keys,
                    first,
                    other throws(StartFailure) in
                    let subject: String = keys.isEmpty ? "it" : keys.joined(separator: " ").quoted
                    let problem: String = "\(subject) has another value at \(first.place)"
                    throw StartFailure(SettingError(problem, nextStep: "keep one"), at: other)
                }
            }
        }
    }

    /// Replaces each folder by its YAML files, in the order of their names.
    static func files(in given: [String]) throws(StartFailure) -> [String] {
        var files: [String] = []
        do throws(SettingError) {
            for path in given {
                guard path.isWhole else { throw .notUTF8 }
                let isFolder: Bool = SettingFile.isDirectory(path)
                for file in isFolder ? try SettingFile.entries(of: path) : [path] {
                    let isYAML: Bool = [".yaml", ".yml"].contains {
                        file.lowercased().hasSuffix($0)
                    }
                    if isYAML || !isFolder { files.append(file) }
                    // The guards in a file with nginx's ending would be missing without a word.
                    guard isFolder, file.hasSuffix(".conf") else { continue }
                    let problem: String = "\(file) would be skipped"
                    throw SettingError(
                        problem,
                        nextStep: "rename it to end in .yaml",
                        ofTarget: true
                    )
                }
            }
        } catch {
            throw StartFailure(error, at: .flag("config"))
        }
        return files
    }
}

/// One YAML file with settings: what it sets, and on which lines.
///
/// Its keys are the names of the flags. A key without a value sets nothing.
struct ConfigurationFile {
    /// The largest file that is read.
    static let limitBytes = 1 << 20

    let path: String
    private(set) var entries: [String: SettingNode] = [:]

    /// Reads the file; an error begins with the path and the line, where an editor can jump to.
    init(path: String) throws(StartFailure) {
        self.path = path
        let (text, access): (String, FileAccess)
        do { (text, access) = try SettingFile.text(path, limitBytes: Self.limitBytes) } catch {
            throw .configuration(quoting: error.sentence + " (--config)")
        }
        guard let root = try Self.document(text, path), !root.isVoid else { return }
        guard case .mapping(let pairs) = root.content else {
            throw .configuration(
                "\(path):1: the file has no settings",
                nextStep: "write lines like \"name: node1\""
            )
        }
        try Self.refuseUnknownKeys(pairs.map(\.key), path)
        for (key, value) in pairs {
            // `--check-config` writes keys without values. But an `http-allow` without its items
            // must not permit everything.
            guard let setting = Setting.named(key.text ?? ""),
                !value.isVoid || setting.name == "http-allow"
            else { continue }
            let (name, shape): (String, SettingShape) = (setting.name, setting.shape)
            do {
                let node = try shape.node(of: value, line: key.line) { .line($0, file: path, name) }
                entries[name] = node.isEmpty ? nil : node
            } catch {
                let line: Int = (error as? SettingShape.Mismatch)?.line ?? key.line
                let problem: String = "\(path):\(line): \(name) must be \(shape.expected)"
                throw error as? StartFailure
                    ?? .configuration(quoting: problem + Self.hint(text, line: line))
            }
        }
        if !access.isPrivate { try refuseSecrets() }
    }

    private func refuseSecrets() throws(StartFailure) {
        let invitation = entries["join"].flatMap { JoinList.hasSecret($0) ? $0 : nil }
        guard let entry = entries["key"] ?? invitation else { return }
        let variable: String = Setting.variable(entries["key"] == nil ? "join" : "key")
        let error = SettingFile.exposure(of: path, or: "move this secret to \(variable)")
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
