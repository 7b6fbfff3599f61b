// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayRequests
import Terminal
import TestSupport
import Testing

@testable import pingd

/// Tokens and keys never reach what others read.
@Suite(.scoped) struct SecretTests {
    private static let tokens = ["t0ken-0ne-aaaa", "t0ken-tw0-bbbb", "t0ken-wr0ng-cccc"]
    private static let keys = [[UInt8](0x41...0x60), [UInt8](0x61...0x80), [UInt8](0x21...0x40)]

    private static var base64: [String] { keys.map { Data($0).base64EncodedString() } }

    /// Every form in which a secret could be written.
    private static var forms: [String] {
        let hex = keys.map { $0.map { String(format: "%02x", $0) }.joined() }
        let lists = keys.map { "\($0[4]), \($0[5]), \($0[6]), \($0[7])" }
        let texts = keys.map { String(decoding: $0[4..<12], as: UTF8.self) }
        let encoded = tokens.map { Data($0.utf8).base64EncodedString() }
        return tokens + base64 + hex + hex.map { $0.uppercased() } + lists + texts + encoded
    }

    private func ask(_ address: String, _ token: String) throws -> String {
        try TestProgram(path: "/usr/bin/curl").run([
            "--silent", "--output", Temporary.path(), "--write-out", "%{http_code}",
            "--header", "Authorization: Bearer \(token)",
            "http://\(address)/members?token=\(token)&x=1",
        ]).output
    }

    @Test(arguments: ["text", "json"])
    func `no log holds a token or a key, at any level, through rotation and mistakes`(
        format: String
    ) throws {
        let token = try TemporaryFile(Self.tokens[0])
        let keyring = try TemporaryFile("[\"\(Self.base64[0])\"]")
        try keyring.setMode(0o600)
        let node = try NodeProcess(
            "n",
            [
                "--log-level", "trace", "--log-format", format, "--key", Self.base64[2],
                "--keyring", keyring.path, "--http-token-file", token.path,
            ]
        )
        let (program, address) = (node.program, node.httpAddress)
        #expect(try ask(address, Self.tokens[0]) == "400")
        #expect(try ask(address, Self.tokens[2]) == "401")
        try write(Self.tokens[1], token.path)
        try write("[\"\(Self.base64[1])\", \"\(Self.base64[0])\"]", keyring.path)
        program.send(signal: SIGHUP)
        #expect(program.errors.wait(for: "http-token-file") != nil)
        #expect(try ask(address, Self.tokens[1]) == "400")
        #expect(try ask(address, Self.tokens[0]) == "401")
        try write(Self.tokens[1] + " nonsense", token.path)
        program.send(signal: SIGHUP)
        #expect(program.errors.wait(for: "nothing was reloaded") != nil)
        try write(Self.tokens[1], token.path)
        try write("[\"\(Self.base64[1])!\"]", keyring.path)
        program.send(signal: SIGHUP)
        #expect(program.errors.wait(for: "is not base64") != nil)
        #expect(try ask(address, Self.tokens[1]) == "400")
        program.send(signal: SIGTERM)
        let status = try program.waitForExit()
        let all = program.errors.waitForEnd() + program.output.waitForEnd()
        #expect(status == 0, "\(all.suffix(4_000))")
        #expect(all.contains("/members"), "requests are in the log at this level")
        for form in Self.forms { #expect(!all.contains(form), "\(form)") }
    }

    @Test func `neither mistakes nor reports repeat a secret`() throws {
        let token = try TemporaryFile(Self.tokens[0] + " " + Self.tokens[1])
        let good = try TemporaryFile(Self.tokens[0])
        let keyring = try TemporaryFile("[\"\(Self.base64[0])\"]")
        try keyring.setMode(0o600)
        let file = try TemporaryFile("key: \(Self.base64[1])")
        let commands = [
            ["--http-token-file", token.path], ["--key", Self.base64[0] + "!"],
            ["--key", String(Self.base64[0].prefix(24))], ["--keyring", good.path],
            ["--check-config", "--key", Self.base64[0], "--http-token-file", good.path],
            ["--check-config", "--keyring", keyring.path, "--config", file.path],
        ]
        for arguments in commands {
            let outcome = try TestProgram("pingd").run(
                ["--name", "n", "--http", "0.0.0.0:1"] + arguments
            )
            #expect(outcome.status != 0 || arguments[0] == "--check-config")
            for form in Self.forms {
                #expect(!(outcome.output + outcome.errors).contains(form), "\(arguments[0])")
            }
        }
    }

    private func write(_ text: String, _ path: String) throws {
        try text.write(toFile: path, atomically: false, encoding: .utf8)
    }
}

/// The file with the secrets of the HTTP API.
@Suite(.scoped) struct TokenFileTests {
    private func read(_ text: String) throws -> [BearerToken] {
        let file = try TemporaryFile(text)
        return try withExtendedLifetime(file) { try TokenFile.read(path: file.path) }
    }

    @Test func `a line is a token, and what it permits`() throws {
        #expect(
            try read("all\n\n  watch read\r\nboth read,send  \n") == [
                BearerToken(Array("all".utf8)), BearerToken(Array("watch".utf8), Grant([.read])),
                BearerToken(Array("both".utf8), Grant([.read, .send])),
            ]
        )
    }

    @Test func `comments and separators are no tokens`() throws {
        let text = "#\n# read\n#0ld read\ns3cret\n---\n=== Prometheus ===\nwatch read, send\n"
        #expect(
            try read(text) == [
                BearerToken(Array("s3cret".utf8)),
                BearerToken(Array("watch".utf8), Grant([.read, .send])),
            ]
        )
        let file = try TemporaryFile("# none yet\n---\n")
        let refusal = try Settings.refusal(["--http-token-file", file.path])
        #expect(refusal?.sentence.contains("has no token") == true)
    }

    @Test(arguments: ["s3cret admin", "s3cret read send", "s3cret read,", "s3cret #comment"])
    func `what stands behind a token must name permissions`(line: String) throws {
        let file = try TemporaryFile("good\n" + line)
        let flags = ["--http-token-file", file.path]
        let refusal = try #require(try Settings.refusal(flags))
        #expect(refusal.exitStatus == .configuration)
        #expect(refusal.sentence.contains("\(file.path):2: the permissions are unknown"))
        #expect(!refusal.sentence.contains("s3cret"))
    }

    @Test(arguments: ["s\u{E9}cret", "s3cret\u{1}", "\u{7F}"])
    func `a token is visible ASCII`(line: String) throws {
        let file = try TemporaryFile(line)
        let refusal = try #require(try Settings.refusal(["--http-token-file", file.path]))
        #expect(refusal.exitStatus == .configuration)
        #expect(
            refusal.sentence.contains("\(file.path):1: is not a token; write 1 to 4096 visible")
        )
    }

    @Test func `permissions are a list with commas, and known`() throws {
        #expect(
            try Settings.read(["--http-allow", "read,send"]).gateway.allowed == [.read, .send]
        )
        #expect(
            try Settings.refusal(["--http-allow", "read,write"])?.sentence
                == "--http-allow: \"write\" is unknown; use read, send, operate"
        )
        #expect(try Settings.read(file: "http-allow: [read]").gateway.allowed == [.read])
    }
}

/// A keyring that pingd makes: whole or not at all, and for nobody else.
@Suite(.scoped) final class KeyringFileTests {
    private let directory = Temporary.path()
    private let keys = [[UInt8](repeating: 2, count: 32), [UInt8](repeating: 1, count: 16)]
    private var path: String { directory + "/ring" }

    init() throws {
        try FileManager.default.createDirectory(
            atPath: directory,
            withIntermediateDirectories: false
        )
    }

    private var names: [String] {
        get throws { try FileManager.default.contentsOfDirectory(atPath: directory).sorted() }
    }

    @Test func `what is written is read again, and only its owner may`() throws {
        try KeyringFile.write(keys, path: path)
        #expect(try KeyringFile.read(path: path) == keys)
        let attributes = try FileManager.default.attributesOfItem(atPath: path)
        #expect(attributes[.posixPermissions] as? Int == 0o600)
        #expect(try names == ["ring"])
    }

    @Test func `an old file is replaced, not written into`() throws {
        try KeyringFile.write(keys, path: path)
        // Who reads the old file while it is replaced goes on reading the old file.
        let reader = try #require(FileHandle(forReadingAtPath: path))
        try KeyringFile.write([keys[1]], path: path)
        let old = try #require(try reader.readToEnd())
        #expect([UInt8](old) == KeyringFile.text(keys))
        #expect(try KeyringFile.read(path: path) == [keys[1]])
        #expect(try names == ["ring"])
    }

    @Test func `a link stays a link to the file`() throws {
        try KeyringFile.write(keys, path: path)
        let link = directory + "/link"
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: "ring")
        try KeyringFile.write([keys[1]], path: link)
        #expect(try KeyringFile.read(path: path) == [keys[1]])
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: link) == "ring")
    }

    @Test func `a write that fails at its last step leaves nothing behind`() throws {
        // A file cannot take a directory's name: everything before the renaming succeeds.
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        #expect(throws: SettingError(.unwritable(path, errno: EISDIR), ofTarget: true)) {
            try KeyringFile.write(keys, path: path)
        }
        #expect(try names == ["ring"])
    }

    @Test func `a directory that is not there is told`() {
        let lost = directory + "/none/ring"
        #expect(throws: SettingError(.unwritable(lost, errno: ENOENT), ofTarget: true)) {
            try KeyringFile.write(keys, path: lost)
        }
    }

    @Test func `a disk that takes no more leaves nothing behind, and is one sentence`() throws {
        let pipe = directory + "/settings"
        // No file may grow: as a full disk, but for this one process, and only once it runs: while
        // it reads its configuration, a pipe that the shell holds open. What comes before main, a
        // sanitizer, may want files. An ignored signal is inherited, so that the write fails
        // instead of the process.
        let command = """
            trap '' XFSZ; mkfifo \(pipe)
            \(try TestProgram("pingd").path) --name n --bind 127.0.0.1:0 --config \(pipe) \
            --http 127.0.0.1:0 --key \(KeyTests.key) --keyring \(path) &
            exec 3>\(pipe); prlimit --pid $! --fsize=0 >&2; exec 3>&-
            wait $!
            """
        let outcome = try TestProgram(path: "/bin/sh").run(["-c", command])
        #expect(outcome.status == 78)
        #expect(
            outcome.errors == "pingd: cannot write \(path): file too large; make room on the disk "
                + "(--keyring)\n"
        )
        #expect(try names == ["settings"])
    }

    @Test func `a key makes the keyring once, and then the keyring counts`() throws {
        let flags = ["--key", KeyTests.key, "--keyring", path]
        let first = try Settings.read(flags)
        #expect(first.newKeyring == path)
        #expect(first.keys == [keys[1]])
        // Reading alone changes nothing: a reload reads too.
        #expect(try names == [])

        let program = try TestProgram("pingd").start(
            ["--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"] + flags
        )
        #expect(program.errors.wait(for: "HTTP API is listening") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        #expect(try KeyringFile.read(path: path) == [keys[1]])

        try KeyringFile.write(keys, path: path)
        let second = try Settings.read(flags)
        #expect(second.newKeyring == nil)
        #expect(second.keys == keys)
    }

    @Test func `a keyring that is there but cannot be used is not replaced`() throws {
        try Data("[]".utf8).write(to: URL(filePath: path))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
        let refusal = try Settings.refusal(["--key", KeyTests.key, "--keyring", path])
        #expect(refusal?.exitStatus == .configuration)
        #expect(refusal?.sentence.contains("has no key") == true)
    }
}
