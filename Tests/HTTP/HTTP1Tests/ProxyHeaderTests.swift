// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TestSupport
import Testing

@Suite(.scoped) struct ProxyHeaderTests {
    private static func line(_ text: String) -> [UInt8] { Array("PROXY \(text)\r\n".utf8) }

    private static func binary(_ command: UInt8, _ family: UInt8, _ rest: [UInt8]) -> [UInt8] {
        let length: [UInt8] = [UInt8(rest.count >> 8), UInt8(rest.count & 255)]
        return Array("\r\n\r\n\0\r\nQUIT\n".utf8) + [command, family] + length + rest
    }

    private static let four: [UInt8] = [192, 0, 2, 1, 10, 0, 0, 1, 0, 5, 1, 187]
    private static let six: [UInt8] = Array(1...32) + [0, 5, 1, 187]

    @Test func `both versions name the client, and end before the next bytes`() {
        let client: ProxyHeader.Client = .ipv4(0xC000_0201, port: 5)
        let headers: [([UInt8], ProxyHeader.Client?)] = [
            (Self.line("TCP4 192.0.2.1 10.0.0.1 5 443"), client),
            (
                Self.line("TCP6 2001:DB8::1 ::1 5 0"),
                .ipv6(high: 0x2001_0DB8 << 32, low: 1, port: 5)
            ),
            (
                Self.line("TCP6 ::ffff:0.0.1.2 :: 5 1"),
                .ipv6(high: 0, low: 0xFFFF_0000_0102, port: 5)
            ),
            (Self.line("TCP6 0:0:0:1:0:0:0:2 1:: 5 1"), .ipv6(high: 1, low: 2, port: 5)),
            (Self.line("UNKNOWN"), nil), (Self.line("UNKNOWN a b"), nil),
            (Self.binary(0x21, 0x11, Self.four), client),
            (Self.binary(0x21, 0x11, Self.four + [2, 0, 2, 0x68, 0x32]), client),
            (
                Self.binary(0x21, 0x21, Self.six),
                .ipv6(high: 0x0102_0304_0506_0708, low: 0x090A_0B0C_0D0E_0F10, port: 5)
            ),
            (Self.binary(0x20, 0x11, Self.four), nil), (Self.binary(0x20, 0, []), nil),
            (Self.binary(0x21, 0, []), nil),
            (Self.binary(0x21, 0x31, Array(repeating: 0, count: 216)), nil),
        ]
        for (bytes, client) in headers {
            let header: ProxyHeader = ProxyHeader(client: client, length: bytes.count)
            #expect(ProxyHeader.read(bytes + Array("GET /\r\n".utf8)) == .complete(header))
            #expect(
                bytes.indices.allSatisfy { ProxyHeader.read(Array(bytes[..<$0])) == .incomplete }
            )
        }
    }

    @Test func `a header that breaks the specification or the limit is malformed`() {
        let lines: [String] = [
            "", "TCP4", "UDP4 1.1.1.1 1.1.1.1 1 1", "TCP4 ::1 ::1 1 1", "TCP6 1.1.1.1 1.1.1.1 1 1",
            "TCP4 1.1.1.256 1.1.1.1 1 1", "TCP4 1.1.1.01 1.1.1.1 1 1", "TCP4 1.1.1.1 1.1.1 1 1",
            "TCP4 1.1.1.1 1.1.1.1 65536 1", "TCP4 1.1.1.1 1.1.1.1 1 +1",
            "TCP4 1.1.1.1 1.1.1.1 1 1 ",
            "TCP6 1::2::3 :: 1 1", "TCP6 ::: :: 1 1", "TCP6 1:2:3:4::5:6:7:8 :: 1 1",
            "TCP6 ::12345 :: 1 1", "TCP6 1.1.1.1:: :: 1 1", "TCP6 fe80::1%lo :: 1 1",
            "UNKNOWN " + String(repeating: "x", count: 92),
        ]
        let others: [[UInt8]] = [
            Array("G".utf8), [0x16], Array("PROXY UNKNOWN\n".utf8), Array("PROXY \n".utf8),
            Self.binary(0x11, 0x11, Self.four), Self.binary(0x22, 0x11, Self.four),
            Self.binary(0x21, 0x41, Self.six), Self.binary(0x21, 0x13, Self.four),
            Self.binary(0x21, 0x11, [1]), Self.binary(0x21, 0x21, Self.four),
            Array(Self.binary(0x21, 0x11, Array(repeating: 0, count: 16_369))[..<16]),
        ]
        for bytes in lines.map(Self.line) + others {
            #expect(
                ProxyHeader.read(bytes) == .malformed,
                "\(String(decoding: bytes, as: UTF8.self))"
            )
        }
    }
}
