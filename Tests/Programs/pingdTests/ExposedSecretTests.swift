// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import pingd

/// No node runs with a secret that every user of its machine can read.
@Suite(.scoped) struct ExposedSecretTests {
    private func expectPrivate(_ path: String, _ flags: [String]) throws {
        for (mode, isOpen) in [(0o600, false), (0o640, false), (0o644, true), (0o602, true)] {
            chmod(path, mode_t(mode))
            let sentence = try Settings.refusal(flags)?.sentence ?? ""
            #expect(sentence.contains("every user of this machine may use \(path)") == isOpen)
        }
    }

    @Test(arguments: ["--http-token-file", "--public-acme-secret-file", "--public-acme-eab-file"])
    func `a file of secrets must be private`(flag: String) throws {
        let file = try TemporaryFile("0123456789abcdef0123456789abcdef")
        try expectPrivate(file.path, [flag, file.path])
    }

    @Test(arguments: ["--http-tls-cert", "--http-tls-key", "--observe-tls-cert", "--public-cert"])
    func `a file with a private key must be private`(flag: String) throws {
        let file = try TemporaryFile("-----BEGIN PRIVATE KEY-----\n-----END PRIVATE KEY-----\n")
        try expectPrivate(file.path, [flag, file.path])
    }

    @Test(arguments: ["key: \(TestKey.text)", "join: [\(TestKey.text)@127.0.0.1]"])
    func `the file of settings must be private only if it has a key`(line: String) throws {
        func check(_ text: String) throws -> TestProgram.Outcome {
            let file = try TemporaryFile("bind: \(TestPort.address())\nhttp: 127.0.0.1:0\n" + text)
            try file.setMode(0o644)
            return try TestProgram("pingd").run(["--config", file.path, "--check-config"])
        }
        let outcome = try check(line)
        #expect(outcome.status == 78)
        #expect(outcome.errors.contains("move this secret to PINGD_"))
        #expect(!outcome.errors.contains(TestKey.text))
        #expect(try check("join: [127.0.0.1]").status == 0)
    }
}
