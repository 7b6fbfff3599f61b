// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import pingd

/// What is installed beside the program fits the program.
@Suite(.scoped) struct ShippedFilesTests {
    private static let packaging = Repository.file("scripts/packaging")
    private static let settings = packaging.appending(path: "pingd.yaml").path()

    private static func lines(of file: String) throws -> [Substring] {
        try String(contentsOf: packaging.appending(path: file), encoding: .utf8)
            .split(separator: "\n")
    }

    private static func check(_ arguments: [String]) throws -> TestProgram.Outcome {
        try TestProgram("pingd").run(arguments + ["--check-config"])
    }

    @Test func `the unit starts the program with what it takes`() throws {
        let lines = try Self.lines(of: "pingd.service")
        let start = try #require(lines.first { $0.hasPrefix("ExecStart=") })
        var words = start.split(separator: " ").map(String.init)
        #expect(words.removeFirst() == "ExecStart=/usr/bin/pingd")
        let paths = [
            "/etc/pingd/pingd.yaml": Self.settings,
            "/etc/pingd/conf.d": try Temporary.folder().path,
        ]
        words = words.map { paths[$0] ?? $0 }
        #expect(words.contains(Self.settings))
        let outcome = try Self.check(words)
        #expect(outcome.status == 0, "\(outcome.errors)")
    }

    @Test func `the unit starts again after every failure but a name that is taken`() throws {
        let sections = try Self.lines(of: "pingd.service").split { $0 == "[Service]" }
        #expect(sections.count == 2)
        // systemd looks for the limit of starts in the first section only.
        #expect(sections.first?.contains("StartLimitIntervalSec=0") == true)
        #expect(sections.last?.contains("Restart=on-watchdog") == true)
        let repeated = try #require(
            sections.last?.first { $0.hasPrefix("RestartForceExitStatus=") }
        )
        .split { $0 == "=" || $0 == " " }
        for exit in (1...255).compactMap(DaemonExit.init) {
            #expect(repeated.contains("\(exit.rawValue)") == (exit != .nameTaken), "\(exit)")
        }
        let exceptions = sections.last?.filter { $0.hasPrefix("RestartPreventExitStatus=") }
        #expect(exceptions == ["RestartPreventExitStatus=77"])
    }

    @Test func `the unit lets the service read the boot id and replace its keyring`() throws {
        let lines = try Self.lines(of: "pingd.service")
        #expect(!lines.contains { $0.hasPrefix("ProcSubset=") })
        // A credential is read-only.
        #expect(!lines.contains { $0.contains("LoadCredential=keyring") })
        #expect(lines.contains("StateDirectory=pingd"))
        #expect(lines.contains("EnvironmentFile=-/etc/pingd/pingd.env"))
    }

    @Test func `the file of settings changes nothing until it is changed`() throws {
        let shipped = try Self.check(["--config", Self.settings, "--name", "n"])
        #expect(shipped.status == 0, "\(shipped.errors)")
        #expect(shipped == (try Self.check(["--name", "n"])))
    }

    @Test func `every example in the file of settings can be used`() throws {
        let lines = try Self.lines(of: "pingd.yaml")
        // Prose begins with exactly one blank after the sign; what else is commented is YAML.
        let examples = lines.filter { $0.hasPrefix("#") }.map { $0.dropFirst() }
            .filter { !$0.hasPrefix(" ") || $0.hasPrefix("  ") }
        // The unit gives the folder to the service; other users may not make it.
        let text = examples.joined(separator: "\n")
            .replacingOccurrences(of: "/var/lib/pingd", with: "/tmp/pingd-test-none")
        let file = try TemporaryFile(text)
        let outcome = try Self.check(["--config", file.path])
        #expect(outcome.status == 0, "\(outcome.errors)")
        let keys = examples.filter { !$0.hasPrefix(" ") }
            .compactMap { $0.split(separator: ":").first.map(String.init) }
        #expect(keys == ["name", "bind", "join", "http", "http-user", "data-dir"])
        for key in keys {
            let line = outcome.output.split(separator: "\n").first { $0.hasPrefix("\(key):") }
            #expect(line?.contains("# \(file.path):") == true, "\(key)")
        }
    }
}

/// The page of settings says what the program does.
@Suite(.scoped) struct SettingsPageTests {
    @Test func `the page of settings is what pingd says of itself`() throws {
        let root = Repository.root
        let script = TestProgram(path: root.appending(path: "scripts/renew/settings-page").path())
        let outcome = try script.run(
            ["--check", "--program", try TestProgram("pingd").path],
            environment: ["PATH": "/usr/bin:/bin"]
        )
        #expect(outcome.status == 0, "\(outcome.errors)")
    }
}
