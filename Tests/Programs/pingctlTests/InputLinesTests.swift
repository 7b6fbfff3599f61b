// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import pingctl

/// Files as editors, shells and spreadsheets save them, for `pingctl send --lines`.
@Suite(.scoped) struct InputLinesTests {
    private static func lines(of bytes: some Sequence<UInt8>) throws -> [String] {
        let file = try Temporary.folder().appending(path: "lines")
        try Data(bytes).write(to: file)
        let input = try InputLines(file.path())
        var lines: [String] = []
        while let line = try input.next(waits: true) {
            lines.append("\(line.number) \(String(decoding: line.bytes, as: UTF8.self))")
        }
        return lines
    }

    @Test(arguments: ["\n", "\r\n", "\r"])
    func `every end of line gives the same lines`(end: String) throws {
        let text = ["one", "", "Grüße 🎉 \u{10A}", "last"].joined(separator: end)
        #expect(try Self.lines(of: text.utf8) == ["1 one", "3 Grüße 🎉 \u{10A}", "4 last"])
    }

    @Test func `a CR ends lines only in an input without line feeds, however long`() throws {
        #expect(try Self.lines(of: "10%\r20%\nb\n".utf8) == ["1 10%\r20%", "2 b"])
        let line = String(repeating: "a", count: 999) + "\r"
        #expect(try Self.lines(of: String(repeating: line, count: 3_000).utf8).count == 3_000)
    }

    @Test(arguments: [[0xFF, 0xFE, 0x61, 0], [0xFE, 0xFF, 0, 0x61], [0x61, 0], [0, 0x61]])
    func `a file in UTF-16 is refused, with or without a mark`(bytes: [UInt8]) {
        #expect(throws: PingctlError.self) { try Self.lines(of: bytes) }
    }
}
