// SPDX-License-Identifier: Apache-2.0

import Foundation
import PackagePlugin

/// Compiles `openapi.yaml` and the dashboard into `Gateway`: `page.js` is `EmbeddedFiles.page_js`.
///
/// The files become string literals. SwiftPM's `embedInCode` writes an array literal with an
/// element for each byte, which takes the compiler a hundred times as long.
@main struct EmbedFiles: BuildToolPlugin {
    /// Writes the Swift file `$0` for the files in its other arguments.
    private static let script = ######"""
        set -e
        {
            echo 'enum EmbeddedFiles {'
            echo 'private static func bytes(_ text: StaticString) -> [UInt8] {'
            echo 'text.withUTF8Buffer { Array($0) } }'
            for file; do
                printf 'static var %s: [UInt8] { bytes(#####"""\n' "$(basename "$file" | tr .- __)"
                cat "$file"
                printf '\n"""#####) }\n'
            done
            echo '}'
        } > "$0"
        """######

    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let dashboard = (target.sourceModule?.sourceFiles.map(\.url) ?? [])
            .filter { ["html", "css", "js"].contains($0.pathExtension) }
        let files = [context.package.directoryURL.appending(path: "openapi.yaml")] + dashboard
        let output = context.pluginWorkDirectoryURL.appending(path: "EmbeddedFiles.swift")
        return [
            .buildCommand(
                displayName: "Embedding the dashboard and openapi.yaml",
                executable: URL(filePath: "/bin/sh"),
                arguments: ["-c", Self.script, output.path] + files.map(\.path).sorted(),
                inputFiles: files,
                outputFiles: [output]
            )
        ]
    }
}
