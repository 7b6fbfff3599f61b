// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// What the compiler says is public in a module that was built beside the tests.
///
/// `swift-api-digester` would compare two dumps by itself, but its dump has 100 times the size,
/// nobody can read its difference in a review, and its format belongs to one compiler version. A
/// line for each declaration has none of these flaws.
struct PublicInterface {
    struct Unreadable: Error { let errors: String }

    /// One line for each declaration, `PARENT: DECLARATION`, and for each conformance.
    let lines: [String]

    init(of module: String) throws {
        let files = FileManager.default
        let output = try Temporary.folder()
        let build = TestProgram.folder
        // Modules in C that the module uses, by the maps that the build made for them.
        let maps = try files.contentsOfDirectory(atPath: build.path())
            .map { build.appending(path: "\($0)/module.modulemap").path() }
            .filter { $0.contains(".build/module.modulemap") && files.fileExists(atPath: $0) }
        let target = try JSONDecoder().decode(
            Target.self,
            from: Data(Self.swift(["-print-target-info"]).utf8)
        )
        _ = try Self.swift(
            [
                "symbolgraph-extract", "-module-name", module,
                "-I", build.appending(path: "Modules").path(),
                "-I", Released.root.appending(path: "Sources/System/COpenSSL/include").path(),
                "-target", target.target.unversionedTriple,
                "-minimum-access-level", "public", "-skip-synthesized-members",
                "-output-dir", output.path(),
            ] + maps.flatMap { ["-Xcc", "-fmodule-map-file=\($0)"] }
        )
        let text = try Data(contentsOf: output.appending(path: "\(module).symbols.json"))
        lines = try JSONDecoder().decode(SymbolGraph.self, from: text).lines
    }

    private static func swift(_ arguments: [String]) throws -> String {
        let outcome = try TestProgram(installed: "swift").run(arguments)
        guard outcome.status == 0 else { throw Unreadable(errors: outcome.errors) }
        return outcome.output
    }

    private struct Target: Decodable {
        struct Triple: Decodable { let unversionedTriple: String }
        let target: Triple
    }
}

/// The part of a symbol graph that says what callers can write.
private struct SymbolGraph: Decodable {
    struct Symbol: Decodable {
        struct Identifier: Decodable { let precise: String }
        struct Fragment: Decodable { let spelling: String }
        let identifier: Identifier
        let pathComponents: [String]
        let declarationFragments: [Fragment]

        var line: String {
            let declaration = declarationFragments.map(\.spelling).joined()
                .trimmingCharacters(in: .newlines)
            let parent = pathComponents.dropLast().joined(separator: ".")
            return parent.isEmpty ? declaration : "\(parent): \(declaration)"
        }
    }

    struct Relationship: Decodable {
        let kind: String
        let source: String
        let targetFallback: String?
    }

    /// Every type has these unless its declaration says otherwise; which are listed depends on the
    /// compiler.
    private static let implied = ["Swift.Copyable", "Swift.Escapable", "Swift.SendableMetatype"]

    let symbols: [Symbol]
    let relationships: [Relationship]

    var lines: [String] {
        let names = Dictionary(
            symbols.map { ($0.identifier.precise, $0.pathComponents.joined(separator: ".")) },
            uniquingKeysWith: { first, _ in first }
        )
        let conformances = relationships.compactMap { relationship -> String? in
            guard relationship.kind == "conformsTo", let type = names[relationship.source],
                let target = relationship.targetFallback, !Self.implied.contains(target)
            else { return nil }
            return "\(type): conforms to \(target.split(separator: ".").last ?? "")"
        }
        return (symbols.map(\.line) + conformances).sorted()
    }
}
