// SPDX-License-Identifier: Apache-2.0

import CLinux
import Foundation
import TestSupport
import Testing

@testable import pingctl

/// Files that pingctl writes may be links, have attributes, or be named `-`.
@Suite(.scoped) struct DraftFileTests {
    @Test(arguments: [true, false])
    func `a link stays one, and its target is written`(targetExists: Bool) throws {
        let folder = try TemporaryFolder()
        if targetExists { _ = try folder.write("old", to: "target") }
        #expect(symlink("target", folder.path + "/link") == 0)
        let draft = try DraftFile(path: folder.path + "/link")
        try draft.write(Array("new".utf8))
        try draft.finish()
        #expect(try String(contentsOfFile: folder.path + "/target", encoding: .utf8) == "new")
    }

    @Test func `a draft that was left behind passes on neither its content nor its mode`() throws {
        let folder = try TemporaryFolder()
        #expect(chmod(try folder.write("old", to: "file.part"), 0o666) == 0)
        try DraftFile(path: folder.path + "/file").finish()
        var status = stat()
        #expect(stat(folder.path + "/file", &status) == 0)
        #expect(status.st_size == 0 && status.st_mode & 0o777 == 0o600)
    }

    @Test func `a file of another program keeps its extended attributes`() throws {
        let file = try TemporaryFolder().write("old", to: "file")
        // Not every file system has them.
        let isSet = setxattr(file, "user.note", "kept", 4, 0) == 0
        try DraftFile.replace(file, with: [])
        #expect(getxattr(file, "user.note", nil, 0) == (isSet ? 4 : -1))
    }

    @Test func `no file is named -`() {
        #expect(throws: PingctlError.notAFile(path: "-")) { try DraftFile(path: "-") }
    }

    @Test func `a backup to - goes to standard output`() throws {
        let server = try CannedServer(.json("SQLite", type: "application/vnd.sqlite3"))
        let outcome = try TestProgram("pingctl").run(["backup", "-", "--url", server.url])
        #expect(outcome == .init(status: 0, output: "SQLite", errors: ""))
    }

    @Test func `a full disk is lost output, and a wrong path is wrong usage`() {
        #expect(PingctlError.unwritableFile(path: "f", errno: ENOSPC).exitStatus == .outputLost)
        #expect(PingctlError.unwritableFile(path: "f", errno: ENOENT).exitStatus == .usage)
    }
}
