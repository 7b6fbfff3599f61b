// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// The project's own files, as they lie beside these tests.
enum SourceTree {
    static let root = Repository.root

    /// What of the top belongs to the project; the rest was built, fetched, or left by a user.
    private static let folders = [".ci", "Sources", "Tests", "docs", "scripts"]
    private static let topEndings = [".md", ".swift", ".yaml"]

    static let files: [SourceFile] = {
        var found: [SourceFile] = []
        for name in contents(of: root) where topEndings.contains(where: name.hasSuffix) {
            add(root.appendingPathComponent(name), name, to: &found)
        }
        for name in folders {
            collect(root.appendingPathComponent(name), name + "/", into: &found)
        }
        return found.sorted { $0.path < $1.path }
    }()

    static let sources = files.filter { $0.path.hasPrefix("Sources/") && $0.isSwift }
    static let tests = files.filter { $0.path.hasPrefix("Tests/") && $0.isSwift }
    static let pages = files.filter { $0.path.hasSuffix(".md") }
    static let scripts = files.filter { file in
        file.path.hasPrefix("scripts/") && file.lines.first?.hasPrefix("#!") == true
    }

    private static let byPath = Dictionary(uniqueKeysWithValues: files.map { ($0.path, $0) })

    /// The file at that path from the root, if there is one.
    static func file(_ path: String) -> SourceFile? { byPath[path] }

    private static func collect(_ folder: URL, _ prefix: String, into found: inout [SourceFile]) {
        for name in contents(of: folder) where name != "__pycache__" {
            let url = folder.appendingPathComponent(name)
            var isFolder: ObjCBool = false
            guard FileManager.default.fileExists(atPath: url.path, isDirectory: &isFolder) else {
                continue
            }
            if isFolder.boolValue {
                collect(url, prefix + name + "/", into: &found)
            } else {
                add(url, prefix + name, to: &found)
            }
        }
    }

    private static func contents(of folder: URL) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []
    }

    /// Adds the file, if it is text.
    private static func add(_ url: URL, _ path: String, to found: inout [SourceFile]) {
        guard let bytes = try? Data(contentsOf: url),
            let text = String(validating: bytes, as: UTF8.self)
        else { return }
        found.append(SourceFile(path: path, text: text))
    }
}

/// One text file of the project.
struct SourceFile: Sendable, CustomTestStringConvertible {
    /// From the root of the project.
    let path: String
    private let text: String
    let lines: [Substring]
    /// The lines of a Swift file without comments and the text of literals.
    private(set) var code: [String] = []

    init(path: String, text: String) {
        self.path = path
        self.text = text
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        if lines.last == "" { lines.removeLast() }
        self.lines = lines
        if isSwift { code = SwiftScanner.code(of: self) }
    }

    /// Those of `words` that the file contains: most files have none, and need no second look.
    func words(among words: [String]) -> [String] {
        text.withCString { text in words.filter { strstr(text, $0) != nil } }
    }

    var testDescription: String { path }
    var isSwift: Bool { path.hasSuffix(".swift") }
    var name: String { path.split(separator: "/").last.map(String.init) ?? path }

    /// The second part of the path: `Gossip` for a file under `Sources/Gossip/Wire`.
    var group: String { path.split(separator: "/").dropFirst().first.map(String.init) ?? "" }

    /// `Wire` for a file under `Sources/Gossip/Wire`; the gateway has its subjects in between.
    var target: String {
        let parts = path.split(separator: "/")
        let hasSubject = path.hasPrefix("Sources/Gateway/") && parts[2] != "Gateway"
        let index = hasSubject ? 3 : 2
        return parts.count > index + 1 ? String(parts[index]) : ""
    }

    /// The modules that a Swift file imports.
    var imports: [String] {
        lines.filter { $0.has("import") }.compactMap { line in
            let words = line.split(separator: " ")
            guard let keyword = words.firstIndex(of: "import"),
                words[..<keyword].allSatisfy({ Self.importModifiers.contains($0) })
            else { return nil }
            // `import struct Foundation.Data` names the module after the kind.
            let named = words.dropFirst(keyword + 1).first { !Self.importKinds.contains($0) }
            return named.flatMap { $0.split(separator: ".").first }.map(String.init)
        }
    }

    private static let importModifiers: Set<Substring> = [
        "public", "package", "internal", "private", "fileprivate", "@testable", "@preconcurrency",
        "@_exported",
    ]
    private static let importKinds: Set<Substring> = [
        "struct", "class", "enum", "protocol", "func", "var", "let", "typealias", "actor",
    ]
}

extension StringProtocol {
    /// Compares bytes: without optimisation, `contains` takes seconds for the project's lines.
    func has(_ text: String) -> Bool { withCString { strstr($0, text) != nil } }
}
