// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// Large bodies through two nodes, which hold none of them; 1 GiB with PINGD_LONG_TESTS=1.
    @Suite struct ProxyMemoryTests {
        private static let isLong =
            TestRun.isLong
        private static let bytes = isLong ? 1 << 30 : 64 << 20

        @Test(arguments: [false, true])
        func `bodies of any size pass two nodes in constant memory`(isSealed: Bool) throws {
            let server = try ScriptedServer.bodies()
            let key = Data(repeating: 7, count: 32).base64EncodedString()
            let keys = isSealed ? ["--key", key] : []
            let two = try NodeProcess.local("node2", keys + ["--upstream", server.url])
            let one = try NodeProcess.local("node1", keys + ["--join", two.address])
            try one.sees(alive: "node1", "node2")
            try two.sees(alive: "node1", "node2")
            let folder = try Temporary.folder()
            try Self.transfer(8 << 20, through: one, folder)
            let warm = try [one, two].map { try #require(ProcessStatistics(of: $0.program)) }
            // At first, both nodes may have dialled each other at the same time.
            let opened = try [one, two].map { try $0.counters()["lane-connections-opened"] }
            try Self.transfer(Self.bytes, through: one, folder)
            for (node, before) in zip([one, two], warm) {
                let after = try #require(ProcessStatistics(of: node.program))
                let grown = after.peakKiB - before.peakKiB
                #expect(
                    grown < 16 * 1_024,
                    "\(node.name) from \(before.peakKiB) KiB by \(grown)"
                )
            }
            #expect(try [one, two].map { try $0.counters()["lane-connections-opened"] } == opened)
        }

        /// Fetches so many bytes, and sends as many.
        private static func transfer(_ count: Int, through node: NodeProcess, _ folder: URL) throws
        {
            let url = node.url + "/proxy/node2/"
            let script = #"curl --silent --write-out "$1" "$0" | wc --bytes"#
            let fetched = try TestProgram(installed: "sh").at(node.place).run(
                ["-c", script, url + "\(count)", "%{stderr}%{http_code} %{exitcode}"],
                within: .seconds(600)
            )
            #expect(fetched == .init(status: 0, output: "\(count)\n", errors: "200 0"))
            let file = folder.appending(path: "\(count)")
            #expect(FileManager.default.createFile(atPath: file.path, contents: nil))
            // Takes no room on a disk.
            let handle = try FileHandle(forWritingTo: file)
            try handle.truncate(atOffset: UInt64(count))
            try handle.close()
            let sent = try TestProgram(installed: "curl").at(node.place).run(
                ["--silent", "--show-error", "--upload-file", file.path, url + "sent"],
                within: .seconds(600)
            )
            #expect(sent.output == "\(count)")
        }
    }
}
