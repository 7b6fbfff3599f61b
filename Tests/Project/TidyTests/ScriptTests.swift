// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Every script explains itself, and takes nothing that it does not know.
@Suite(.scoped) struct ScriptTests {
    /// What people run; files with an ending are parts of these.
    private static let scripts = SourceTree.scripts.filter { !$0.name.contains(".") }.map(\.path)

    @Test(arguments: scripts)
    func `a script has help`(script: String) throws {
        let shown = try run(script, "--help")
        #expect(shown.status == 0)
        #expect(shown.errors == "")
        #expect(shown.output.lowercased().hasPrefix("usage: "), "\(shown.output)")
        let name = script.split(separator: "/").last ?? ""
        #expect(shown.output.split(separator: "\n").first?.contains(name) == true)
    }

    /// `simulate` hands what it does not know to `pingsim`, which it would have to build.
    @Test(arguments: scripts.filter { $0 != "scripts/simulate" })
    func `a script refuses an option that it does not know`(script: String) throws {
        let refused = try run(script, "--no-such-option")
        #expect(refused.status == 64, "\(refused.errors)")
        #expect(refused.output == "")
        #expect(refused.errors.contains("--no-such-option"))
    }

    @Test(.whenAsked) func `a build with a warning, or without diagnostics, is refused`() throws {
        let script = """
            set -euo pipefail
            cd "$1" && source "$0" && mkdir -p Sources/Planted
            check() { refuse_warnings "$1" && echo accepted || echo refused; }
            check Sources
            echo '// swift-tools-version: 6.2
                import PackageDescription
                let package = Package(name: "p", targets: [.target(name: "Planted")])
            ' > Package.swift
            touch Sources/Planted/First.swift
            for body in '' 'let unused = 1'; do
                echo "func planted() { $body }" > Sources/Planted/Second.swift
                quick_build >&2
                check .build-quick/debug
            done
            """
        let outcome = try TestProgram(installed: "bash").run(
            ["-c", script, Repository.file("scripts/build.bash").path, Temporary.folder().path],
            environment: ProcessInfo.processInfo.environment,
            within: .seconds(600)
        )
        #expect(outcome.output == "refused\naccepted\nrefused\n", "\(outcome.errors)")
        #expect(outcome.errors.hasSuffix("\n  Sources/Planted/Second.swift\n"))
    }

    @Test func `the rules see the scripts`() {
        #expect(Self.scripts.contains("scripts/test"))
        #expect(Self.scripts.contains("scripts/packaging/deb"))
    }

    private func run(_ script: String, _ argument: String) throws -> TestProgram.Outcome {
        try TestProgram(path: SourceTree.root.appendingPathComponent(script).path)
            .run([argument], environment: ProcessInfo.processInfo.environment)
    }
}
