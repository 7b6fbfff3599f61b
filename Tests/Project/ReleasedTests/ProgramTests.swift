// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// Scripts, unit files and configurations that were written for a released version work with the
/// present programs.
@Suite(.scoped) struct ProgramTests {
    @Test func `each intended break has its step under Upgrade in the changelog`() throws {
        let changelog = try Data(contentsOf: Released.root.appending(path: "CHANGELOG.md"))
        let steps = String(decoding: changelog, as: UTF8.self).components(separatedBy: "\n### ")
            .filter { $0.hasPrefix("Upgrade\n") }
        for (part, step) in try Released.breaks() {
            #expect(steps.contains { $0.contains(step) }, "\(part)")
        }
    }

    @Test(arguments: ["pingd", "pingctl"])
    func `a program has every command and option that was released`(program: String) throws {
        try Released.expectKept(
            "\(program).txt",
            in: CommandLineInterface(of: program).lines,
            isKept: { line, present in
                // What could be said once may be said several times, a command without arguments
                // may take some, and its arguments may become optional.
                present.contains(line + ", repeatable")
                    || present.contains(line.replacing(" ARGUMENT...", with: " [ARGUMENT...]"))
                    || present.contains(line.replacing(" ARGUMENT ", with: " [ARGUMENT] "))
                    || present.contains { $0.hasPrefix(line + " [") }
                    || Self.isOfDefaultSubcommand(line, in: present)
            },
            breaks: { line, released in
                guard line.contains(", required") else { return false }
                let command = line.prefix { $0 != "-" }
                return released.contains { $0.hasPrefix(command) }
            }
        )
    }

    /// Whether the line's command has become a group, whose default command has the option.
    private static func isOfDefaultSubcommand(_ line: String, in present: some Collection<String>)
        -> Bool
    {
        guard let option = line.firstRange(of: " -") else { return false }
        let beginning = line[..<option.lowerBound] + " means "
        return present.first { $0.hasPrefix(beginning) }
            .map {
                present.contains(String($0.dropFirst(beginning.count) + line[option.lowerBound...]))
            }
            ?? false
    }

    @Test(.unlabelled, arguments: ["lan", "wan", "local"])
    func `each setting has the default that was released`(profile: String) throws {
        let pingd = try TestProgram("pingd")
        let outcome = try pingd.run(["--name", "node1", "--profile", profile, "--check-config"])
        let present = outcome.output.split(separator: "\n").map { line in
            // Behind the value stands where it comes from.
            String(line.prefix { $0 != "#" }).trimmingCharacters(in: .whitespaces)
        }
        try Released.expectKept("settings/\(profile).yaml", in: present.filter { !$0.isEmpty })
        // That text is a configuration, too.
        let file = Released.folder.appending(path: "settings/\(profile).yaml").path()
        let again = try pingd.run(["--config", file, "--check-config"])
        #expect(again.status == 0, "\(again.errors)")
    }

    @Test func `every value that a flag took is accepted`() throws {
        try expectAccepted("flags.txt") { lines, _ in
            let words = lines.flatMap { line in
                line.split(separator: " ", maxSplits: 1).map(String.init)
            }
            return (words, [:])
        }
    }

    @Test func `every value that a variable took is accepted`() throws {
        try expectAccepted("variables.txt") { lines, _ in
            let pairs = lines.map { $0.split(separator: "=", maxSplits: 1).map(String.init) }
            return ([], Dictionary(uniqueKeysWithValues: pairs.map { ($0[0], $0[1]) }))
        }
    }

    @Test func `every value that the file took is accepted`() throws {
        try expectAccepted("files.yaml") { lines, folder in
            let file = folder.appending(path: "pingd.yaml")
            try Temporary.write(secret: lines.joined(separator: "\n") + "\n", to: file.path)
            return (["--config", file.path()], [:])
        }
    }

    /// Gives pingd the settings of each part of the file, which are separated by `---`.
    private func expectAccepted(
        _ path: String,
        _ invocation: ([String], URL) throws -> ([String], [String: String])
    ) throws {
        let folder = try Self.folder()
        let text = String(decoding: try Released.data("settings/\(path)"), as: UTF8.self)
            .replacingOccurrences(of: "FOLDER", with: folder.path())
        let parts = text.components(separatedBy: "---\n")
        #expect(parts.count > 5)
        for part in parts {
            let lines = part.split(separator: "\n").map(String.init)
            let hasName = lines.contains { $0.contains(#/^(--name |PINGD_NAME=|name:)/#) }
            let (arguments, environment) = try invocation(lines, folder)
            let outcome = try TestProgram("pingd").run(
                arguments + (hasName ? [] : ["--name", "n"]) + ["--check-config"],
                environment: environment
            )
            // A value is accepted even if this machine or this user cannot listen or write there.
            let isAccepted =
                outcome.status == 0 || outcome.errors.contains(#/cannot (listen on|be used)/#)
            #expect(isAccepted, "\(path): \(outcome.errors)\(outcome.output)")
            if outcome.status == 0 { try Self.expectLists(of: environment, in: outcome.output) }
        }
    }

    /// Expects that each variable with commas was read as a list or a map: as one text it would be
    /// accepted too, and mean something else.
    private static func expectLists(of environment: [String: String], in report: String) throws {
        let settings = try YAMLTree.read(Data(report.utf8)) as? [String: Any] ?? [:]
        for (variable, text) in environment where text.contains(",") {
            guard variable.hasPrefix("PINGD_") else { continue }
            let name = variable.dropFirst(6).lowercased().replacing("_", with: "-")
            let items = text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
            if let map = settings[name] as? [String: String] {
                #expect(Set(map.map { "\($0)=\($1)" }) == Set(items), "\(variable)")
            } else {
                #expect(settings[name] as? [String] == items, "\(variable)")
            }
        }
    }

    /// A folder with the files that settings name, for their owner alone.
    private static func folder() throws -> URL {
        let folder = try Temporary.folder()
        try FileManager.default
            .createDirectory(
                at: folder.appending(path: "conf.d"),
                withIntermediateDirectories: true
            )
        for (name, text) in [
            ("keyring", #"["AAECAwQFBgcICQoLDA0ODw=="]"#), ("tokens", "released-token read,send\n"),
            ("page.html", "<p>Back soon.\n"), ("secret", "0123456789abcdef\n"),
            ("users", "ann:$2y$04$Vs4Ti0XNnMv47vDoc/gKPu9elIJD/bQ8JD2N5csAbyeT4uYKeCkz.\n"),
            ("conf.d/label.yaml", "label: blue\n"), ("more.yaml", "keep-dead: 3d\n"),
            ("eab", "key-id AAECAwQFBgcICQoLDA0ODwABAgMEBQYHCAkKCwwNDg8\n"),
        ] {
            let path = folder.appending(path: name).path()
            let isMade = FileManager.default.createFile(
                atPath: path,
                contents: Data(text.utf8),
                attributes: [.posixPermissions: 0o600]
            )
            #expect(isMade, "\(path)")
        }
        let made = try TestProgram(path: "/bin/sh")
            .run([
                "-c", #"cd "$1" && "$0" tls init n"#, TestProgram("pingctl").path, folder.path(),
            ])
        #expect(made.status == 0, "\(made.errors)")
        return folder
    }

    @Test func `programs end with the exit codes that were released`() throws {
        let folder = try Self.folder()
        let tokens = folder.appending(path: "tokens").path()
        let silent = try ScriptedServer { peer, _ in try peer.skipUntilClose() }
        let node = try NodeProcess("one")
        let peer = try NodeProcess("two", ["--http-token-file", tokens])
        let calm = try NodeProcess("calm", ["--keyring", folder.appending(path: "keyring").path()])
        let journal = try ReleasedJournal("journal-v3")
        let ailing = try NodeProcess("one", journal.options)
        let programs = TestProgram.folder
        let environment = [
            "PATH": "\(programs.path()):/usr/bin:/bin", "NODE": node.url, "GUARDED": peer.url,
            "PEER": peer.address, "NOBODY": TestPort.address(),
            "SILENT": "127.0.0.1:\(silent.listener.port)",
            "CALM": calm.url, "AILING": ailing.url, "FOLDER": folder.path(),
            "LABEL": TestLabel.text, "KEYRING": TestKey.stateFolder + "/pingd/key",
        ]
        for line in try Released.lines("exit-codes.txt") {
            // On a busy machine, so short a time can end before the connection is made.
            let words = line.replacing("--timeout 100ms", with: "--timeout 5s")
                .split(separator: " ", maxSplits: 1)
            // A file of the test takes the place of the device that the record names.
            let parts = String(words[1]).components(separatedBy: " > /dev/full")
            let command = parts.count > 1 ? Temporary.withFullOutput(parts.joined()) : parts[0]
            let outcome = try TestProgram(path: "/bin/sh")
                .run(["-c", command], environment: environment)
            let said: Comment = "\(words[1])\n\(outcome.output)\(outcome.errors)"
            #expect("\(outcome.status)" == words[0], said)
        }
        for running in [node, peer, calm, ailing] { try running.stop() }
    }
}
