// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import Journal

/// A small disk of the test's own, which it takes root to mount; nothing of it is left.
@Suite(
    .scoped,
    .whenAsked,
    .enabled(if: TestRun.hasNamespaces, "needs root, and unshare of the package util-linux")
)
struct FullDiskTests {
    private let folder: Folder

    init() throws { folder = try Folder() }

    @Test func `a full disk loses nothing that was acknowledged, and work goes on with room`()
        throws
    {
        let writer = try TestProgram("journal-writer")
        let script = """
            mount --make-rprivate / && mount -t tmpfs -o size=2m tmpfs "$1" && exec "$2" fill "$1"
            """
        let outcome = try TestProgram(path: "/usr/bin/unshare").run(
            ["--mount", "sh", "-c", script, "sh", folder.path, writer.path],
            environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"]
        )
        let file = folder.database
        let other = folder.path + "/other/journal.sqlite"
        let lines = [
            "full: the disk of \(file) is full; free some space or inodes, goes on: true",
            "still full: true", "readable: true", "says so: true", "consumed: true",
            "goes on: true",
            "kept: true, some: true",
            "a new one: the disk of \(other) is full; free some space or inodes",
            "kept: true", "",
        ]
        #expect(outcome.output == lines.joined(separator: "\n"), "\(outcome.errors)")
        #expect(outcome.status == 0)
    }

    /// ext4 keeps blocks for itself, which it counts as free for root.
    @Test func `a consumer empties a full ext4 disk as root, and new messages take the room`()
        throws
    {
        let script = """
            mount --make-rprivate / && cd "$1" && truncate -s 512M image && mkdir disk &&
            mkfs.ext4 -q -b 4096 -m 0 -E lazy_itable_init=1,lazy_journal_init=1 image &&
            mount -o loop image disk && free=$(df --output=avail -k disk | tail -n 1) &&
            fallocate -l $((free - 16384))K disk/other && exec "$2" jobs "$1/disk"
            """
        let outcome = try TestProgram(path: "/usr/bin/unshare").run(
            ["--mount", "sh", "-c", script, "sh", folder.path, TestProgram("journal-writer").path],
            environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"]
        )
        let round = "stored: true, finished: true\n"
        #expect(outcome.output == String(repeating: round, count: 3), "\(outcome.errors)")
    }
}
