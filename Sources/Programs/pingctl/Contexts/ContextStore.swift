// SPDX-License-Identifier: Apache-2.0

import Glibc
import JSONText
import Terminal
import TextForms
import YAMLText

/// A node that the user has named: its URL, and the credentials for it.
struct NodeContext: Equatable {
    var name: String
    var url: String
    /// The path of a file: the file of contexts never holds a token itself.
    var tokenFile: String?
    /// Certificates of the authorities that may have signed the node's certificate.
    var authorityFile: String?
    /// The user's certificate, and its key if that is in another file.
    var certificateFile: String?
    var keyFile: String?
    var usesNetrc = false

    /// Whether `text` is a name that shells and YAML read without quotation marks.
    static func isName(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.utf8.allSatisfy { $0.isLetterOrDigit || "._-".utf8.contains($0) }
    }
}

/// The contexts of a user, in YAML.
///
/// At the top stand `current` and `contexts`. `contexts` has a key for each name, and below it
/// `url`, `token-file`, `cacert`, `client-cert`, `client-key` and `netrc`.
struct ContextFile: Equatable {
    /// The name of the context in use.
    var current: String?
    private(set) var contexts: [NodeContext] = []

    init() {}

    init(parsing text: String) throws(YAMLError) {
        // `text` below writes this line when no context is left. A context that a person adds under
        // it counts, though YAML allows nothing there.
        let lines = text.textLines.map { $0 == "contexts: {}" ? "contexts:" : $0 }
        let root = try YAMLReader.document(lines.joined(separator: "\n"))
        for (key, value) in try Self.pairs(in: root) {
            switch key.text {
            case "current": current = try Self.text(value)
            case "contexts":
                for (name, fields) in try Self.pairs(in: value) {
                    contexts.append(try Self.context(name, fields))
                }
            default:
                let name = key.text ?? ""
                throw key.error("unknown key \"\(name)\"; use current or contexts")
            }
        }
    }

    private static func context(
        _ key: YAMLNode,
        _ fields: YAMLNode
    ) throws(YAMLError) -> NodeContext {
        guard let name = key.text, NodeContext.isName(name) else {
            throw key.error("expected the name of a context and a colon")
        }
        var context = NodeContext(name: name, url: "")
        for (key, value) in try pairs(in: fields) {
            let text = try text(value)
            switch (key.text, text) {
            case ("url", _): context.url = text
            case ("token-file", _): context.tokenFile = text
            case ("cacert", _): context.authorityFile = text
            case ("client-cert", _): context.certificateFile = text
            case ("client-key", _): context.keyFile = text
            case ("netrc", "true"): context.usesNetrc = true
            case ("netrc", "false"): context.usesNetrc = false
            case ("netrc", _): throw value.error("netrc must be true or false")
            default:
                let name = key.text ?? ""
                throw key.error(
                    "unknown key \"\(name)\"; use url, token-file, cacert, client-cert, client-key "
                        + "or netrc"
                )
            }
        }
        guard !context.url.isEmpty else { throw key.error("the context \(name) has no url") }
        return context
    }

    private static func pairs(
        in node: YAMLNode?
    ) throws(YAMLError) -> [(key: YAMLNode, value: YAMLNode)] {
        guard let node, !node.isVoid else { return [] }
        guard case .mapping(let pairs) = node.content else {
            throw node.error("expected a key and a colon")
        }
        return pairs
    }

    private static func text(_ node: YAMLNode) throws(YAMLError) -> String {
        guard let text = node.text, !text.isEmpty else { throw node.error("expected a value") }
        return text
    }

    subscript(name: String) -> NodeContext? { contexts.first { $0.name == name } }

    /// The context of that name, or the one in use.
    func context(_ name: String?) throws(PingctlError) -> NodeContext? {
        guard let name = name ?? current else { return nil }
        guard let context = self[name] else { throw .unknownContext(name) }
        return context
    }

    /// Adds a context, or replaces the one of the same name.
    mutating func put(_ context: NodeContext) {
        remove(context.name)
        contexts.append(context)
        contexts.sort { $0.name < $1.name }
    }

    mutating func remove(_ name: String) { contexts.removeAll { $0.name == name } }

    /// The file's text, with JSON strings as values, which YAML reads as the same strings.
    var text: String {
        var lines = ["# Written by pingctl context."]
        if let current { lines.append("current: \(Payload.quoted(current))") }
        lines.append(contexts.isEmpty ? "contexts: {}" : "contexts:")
        for context in contexts {
            lines.append("  \(Payload.quoted(context.name)):")
            let fields = [
                ("url", context.url), ("token-file", context.tokenFile),
                ("cacert", context.authorityFile), ("client-cert", context.certificateFile),
                ("client-key", context.keyFile),
            ]
            for case let (key, value?) in fields {
                lines.append("    \(key): \(Payload.quoted(value))")
            }
            if context.usesNetrc { lines.append("    netrc: true") }
        }
        return lines.joined(separator: "\n") + "\n"
    }
}

/// Keeps the user's contexts in `$XDG_CONFIG_HOME/pingctl/config.yaml`.
struct ContextStore {
    private static let limitBytes = 1 << 20

    /// `nil` if the environment names neither a home nor a folder for configuration.
    private let folder: String?

    /// Follows the XDG base directory specification, which ignores relative paths.
    init(environment: [String: String]) {
        let given = environment["XDG_CONFIG_HOME", default: ""]
        let home = environment["HOME", default: ""]
        if given.hasPrefix("/") {
            folder = given + "/pingctl"
        } else {
            folder = home.hasPrefix("/") ? home + "/.config/pingctl" : nil
        }
    }

    /// Reads the file; without a file there are no contexts.
    func read() throws(PingctlError) -> ContextFile {
        guard let folder else { return ContextFile() }
        let path = folder + "/config.yaml"
        let text: String
        do {
            text = try InputFile.text(named: path, limitBytes: Self.limitBytes)
        } catch {
            if case .unreadableFile(_, ENOENT) = error { return ContextFile() }
            throw error
        }
        do {
            return try ContextFile(parsing: text)
        } catch {
            throw .invalidContexts(path: path, line: error.line ?? 1, reason: error.problem)
        }
    }

    /// Changes the file if it has a context of that name.
    func update(
        _ name: String,
        _ change: (inout ContextFile) -> Void
    ) throws(PingctlError) {
        var file = try read()
        guard file[name] != nil else { throw .unknownContext(name) }
        change(&file)
        try write(file)
    }

    /// Writes a new file and renames it over the old one: no reader sees half a file.
    func write(_ file: ContextFile) throws(PingctlError) {
        guard let folder else { throw .homeless }
        let path = folder + "/config.yaml"
        for index in path.indices.dropFirst() where path[index] == "/" {
            // Fails for folders that exist. Other failures show when the file is opened.
            _ = mkdir(String(path[..<index]), 0o700)
        }
        let draft = try DraftFile(path: path)
        try draft.write(Array(file.text.utf8))
        try draft.finish()
    }
}
