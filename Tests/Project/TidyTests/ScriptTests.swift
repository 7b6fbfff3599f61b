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
        let builds = Repository.file("scripts/parts/build.bash").path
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
            ["-c", script, builds, Temporary.folder().path],
            environment: ProcessInfo.processInfo.environment,
            within: .seconds(600)
        )
        #expect(outcome.output == "refused\naccepted\nrefused\n", "\(outcome.errors)")
        #expect(outcome.errors.hasSuffix("\n  Sources/Planted/Second.swift\n"))
    }

    /// The copy has no git history, and shares the installed ruff.
    @Test(.whenAsked) func `a fault in a new script is refused, and none in an older one`() throws {
        let script = #"""
            set -euo pipefail
            "$0/scripts/lint" >&2
            cd "$1" && cp -r "$0"/{.ci,Sources,Tests,docs,scripts} . && ln -s "$0/.build" .build
            plant() {
                printf '%b\n' "$2" >> "$1"
                if scripts/lint > said; then echo "$1: accepted"; return; fi
                grep -q "$1" said && echo "$1: refused"
                rm "$1"
            }
            plant scripts/benchmarks/report.py 'import unused'
            plant scripts/good '#!/bin/sh\necho "$1"'
            plant Tests/planted.py 'import unused'
            plant scripts/python '#!/usr/bin/env python3\nprint(unknown)'
            plant scripts/shell '#!/usr/bin/env bash\necho $1'
            plant Tests/wide.sh "#!/bin/sh\\n# $(printf %099d 0)"
            touch scripts/added.py
            plant scripts/parts/linting/older.txt scripts/added.py
            """#
        let outcome = try TestProgram(installed: "bash").run(
            ["-c", script, Repository.root.path, Temporary.folder().path],
            environment: ProcessInfo.processInfo.environment,
            within: .seconds(600)
        )
        let accepted = ["scripts/benchmarks/report.py", "scripts/good"].map { "\($0): accepted\n" }
        let refused = [
            "Tests/planted.py", "scripts/python", "scripts/shell", "Tests/wide.sh",
            "scripts/parts/linting/older.txt",
        ].map { "\($0): refused\n" }
        #expect(outcome.output == (accepted + refused).joined(), "\(outcome.errors)")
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
