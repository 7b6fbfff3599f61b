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

    private static func wide(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { unit -> [UInt8] in
            let bytes: [UInt8] = [UInt8(unit >> 8), UInt8(unit & 0xFF)]
            return isBigEndian ? bytes : bytes.reversed()
        }
    }

    @Test(arguments: ["\n", "\r\n", "\r"], ["", "\u{FEFF}"])
    func `every encoding and end of line gives the same lines`(end: String, mark: String) throws {
        let text = mark + ["one", "", "Grüße 🎉 \u{10A}", "last"].joined(separator: end)
        let forms = [Array(text.utf8)] + [false, true].map { Self.wide(text, isBigEndian: $0) }
        for bytes in forms {
            #expect(try Self.lines(of: bytes) == ["1 one", "3 Grüße 🎉 \u{10A}", "4 last"])
        }
    }

    @Test func `a CR ends lines only in an input without line feeds, however long`() throws {
        #expect(try Self.lines(of: "10%\r20%\nb\n".utf8) == ["1 10%\r20%", "2 b"])
        let line = String(repeating: "a", count: 999) + "\r"
        #expect(try Self.lines(of: String(repeating: line, count: 3_000).utf8).count == 3_000)
    }

    @Test func `UTF-16 may be cut anywhere`() {
        var (decoder, text) = (InputDecoder(), [UInt8]())
        for piece in Self.wide("\u{FEFF}a🎉\n", isBigEndian: false).map({ [$0] }) + [[]] {
            piece.withUnsafeBufferPointer { decoder.decode($0, to: &text) }
        }
        #expect(text == Array("a🎉\n".utf8) && !decoder.isInvalid)
    }

    @Test(
        arguments: [
            [0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0], [0xFF, 0xFE, 0x61, 0, 0x62],
            [0xFF, 0xFE, 0x61, 0, 0, 0xD8, 0x61, 0],
        ] as [[UInt8]]
    )
    func `UTF-32 and broken UTF-16 are refused`(bytes: [UInt8]) {
        #expect(throws: PingctlError.self) { try Self.lines(of: bytes) }
    }
}
