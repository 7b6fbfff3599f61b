// SPDX-License-Identifier: Apache-2.0

import CLinux
import Foundation
import Memberlist
import Terminal
import TestSupport
import Testing

@testable import pingd

/// The keys of gossip: where they may stand, and what is wrong with them.
@Suite(.scoped) struct KeyTests {
    static let key = Data(repeating: 1, count: 16).base64EncodedString()
    static let long = Data(repeating: 2, count: 32).base64EncodedString()

    /// A keyring file that nobody else may read, unless told otherwise.
    private static func file(_ text: String, mode: Int = 0o600) throws -> TemporaryFile {
        let file = try TemporaryFile(text)
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: file.path)
        return file
    }

    @Test func `a key reaches the node`() throws {
        let configuration = try Settings.read(["--key", Self.key])
        let keys = [[UInt8](repeating: 1, count: 16)]
        #expect(configuration.nodeSettings.keys == keys)
        #expect(try Settings.read().nodeSettings.keys == [])
    }

    @Test func `a keyring's first key is the first`() throws {
        let file = try Self.file(#" ["\#(Self.long)", "\#(Self.key)"] \#n"#)
        let keys = [[UInt8](repeating: 2, count: 32), [UInt8](repeating: 1, count: 16)]
        #expect(try Settings.read(["--keyring", file.path]).keys == keys)
        #expect(try Settings.read(environment: ["PINGD_KEYRING": file.path]).keys == keys)
        #expect(try Settings.read(file: "keyring: \(file.path)").keys == keys)
    }

    @Test func `a keyring may be one key, as Windows saves it`() throws {
        let file = try Self.file("\u{FEFF}\(Self.key)\r\n")
        #expect(
            try Settings.read(["--keyring", file.path]).keys == [Array(repeating: 1, count: 16)]
        )
    }

    @Test(arguments: [
        ("not base64!", "is not base64; make a key with: head -c 32 /dev/urandom | base64"),
        ("AAAA", "the key has 3 bytes; use 16, 24 or 32"),
        ("", "the key has 0 bytes; use 16, 24 or 32"),
    ])
    func `a wrong key is one sentence that does not show it`(text: String, flaw: String) throws {
        #expect(
            try Settings.refusal(["--key", text])
                == StartFailure(sentence: "--key: \(flaw)", exitStatus: .usage)
        )
        guard !text.isEmpty else { return }
        #expect(
            try Settings.refusal(environment: ["PINGD_KEY": text])
                == StartFailure(sentence: "PINGD_KEY: \(flaw)", exitStatus: .configuration)
        )
    }

    @Test(arguments: [
        ("{}", "PATH is not a keyring; write one key in base64, or a JSON array like [\"…\"]"),
        ("[1]", "PATH is not a keyring; write one key in base64, or a JSON array like [\"…\"]"),
        ("[[]]", "PATH is not a keyring; write one key in base64, or a JSON array like [\"…\"]"),
        ("[", "PATH is not a keyring; write one key in base64, or a JSON array like [\"…\"]"),
        (
            "[\n  \"AAAA\",\n]",
            "PATH:3 is not a keyring; write one key in base64, or a JSON array like [\"…\"]"
        ),
        ("AAAA\n", "PATH, key 1: the key has 3 bytes; use 16, 24 or 32"),
        ("[]", "PATH has no key; add the key of the cluster"),
        (
            #"["AQEBAQEBAQEBAQEBAQEBAQ==", "AAAA"]"#,
            "PATH, key 2: the key has 3 bytes; use 16, 24 or 32"
        ),
    ])
    func `a wrong keyring is one sentence and exit code 78`(text: String, flaw: String) throws {
        let file = try Self.file(text)
        let sentence = flaw.replacingOccurrences(of: "PATH", with: file.path)
        #expect(
            try Settings.refusal(["--keyring", file.path])
                == StartFailure(sentence: "--keyring: \(sentence)", exitStatus: .configuration)
        )
    }

    @Test(arguments: [0o400, 0o440, 0o640, 0o660])
    func `a keyring may be for a group, as Kubernetes mounts it`(mode: Int) throws {
        let file = try Self.file("[\"\(Self.key)\"]", mode: mode)
        #expect(try Settings.read(["--keyring", file.path]).keys.count == 1)
    }

    @Test(.enabled(if: hasAccessLists, "the file system of /tmp has no access control lists"))
    func `a keyring may name the user of the service, as systemd does, and no other`() throws {
        for (user, isAccepted) in [(geteuid(), true), (geteuid() + 1, false)] {
            let file = try Self.file("[\"\(Self.key)\"]")
            #expect(Self.grant(user, file.path))
            let refusal = try Settings.refusal(["--keyring", file.path])
            #expect((refusal == nil) == isAccepted, "\(refusal?.sentence ?? "accepted")")
        }
    }

    private static var hasAccessLists: Bool {
        // A condition runs before the test has a scope, and so without `Temporary`.
        var path = Array("/tmp/pingd-test-XXXXXX".utf8CString)
        close(mkstemp(&path))
        defer { unlink(path) }
        return grant(geteuid(), String(decoding: path.dropLast().map(UInt8.init), as: UTF8.self))
    }

    /// Lets a user read a file; `false` if the file system cannot do that.
    private static func grant(_ user: uid_t, _ path: String) -> Bool {
        // Tag, rights and id of each entry (acl(5)): owner, user, group, mask, others.
        let entries: [(UInt16, UInt16, UInt32)] = [
            (0x01, 4, .max), (0x02, 4, user), (0x04, 0, .max), (0x10, 4, .max), (0x20, 0, .max),
        ]
        var list = Data([2, 0, 0, 0])
        for (tag, rights, id) in entries {
            withUnsafeBytes(of: tag.littleEndian) { list.append(contentsOf: $0) }
            withUnsafeBytes(of: rights.littleEndian) { list.append(contentsOf: $0) }
            withUnsafeBytes(of: id.littleEndian) { list.append(contentsOf: $0) }
        }
        let bytes = [UInt8](list)
        return setxattr(path, "system.posix_acl_access", bytes, bytes.count, 0) == 0
    }

    @Test(arguments: [0o604, 0o644, 0o602, 0o601])
    func `a keyring that others may use is refused`(mode: Int) throws {
        let file = try Self.file("[\"\(Self.key)\"]", mode: mode)
        let sentence =
            "--keyring: every user of this machine may use \(file.path); "
            + "change that with: chmod 600 \(file.path)"
        #expect(
            try Settings.refusal(["--keyring", file.path])
                == StartFailure(sentence: sentence, exitStatus: .configuration)
        )
    }

    @Test func `a keyring that is not there, or endless, is refused`() throws {
        let missing = try Settings.refusal(["--keyring", "/nonexistent"])
        #expect(missing?.exitStatus == .configuration)
        #expect(missing?.sentence.contains("set key or PINGD_KEY") == true)
        let long = try Self.file(String(repeating: " ", count: KeyringText.limitBytes + 1))
        let refusal = try Settings.refusal(["--keyring", long.path])
        #expect(
            refusal?.sentence
                == "--keyring: \(long.path) is larger than 65536 bytes; use another file"
        )
    }

    @Test func `a hangup changes the keys, and the log names them without telling`() throws {
        let file = try Self.file("[\"\(Self.key)\"]")
        let program = try TestProgram("pingd").start([
            "--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--keyring",
            file.path,
        ])
        #expect(program.errors.wait(for: "gossip is encrypted keys=") != nil)
        #expect(program.errors.wait(for: "HTTP API is listening") != nil)
        try Data("[\"\(Self.long)\"]".utf8).write(to: URL(filePath: file.path))
        program.send(signal: SIGHUP)
        let log = program.errors.wait(for: "needs-restart=nothing")
        #expect(log?.contains("change=remove") == true)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        let everything = program.errors.waitForEnd()
        #expect(!everything.contains(Self.key) && !everything.contains(Self.long))
    }
}
