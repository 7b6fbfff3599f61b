// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The header of haproxy's PROXY protocol, with which a TCP balancer names its client.
///
/// It precedes all other bytes of a connection, also those of TLS. `HTTPServer` reads it.
package struct ProxyHeader: Equatable, Sendable {
    /// An address in host order.
    package enum Client: Equatable, Sendable {
        case ipv4(UInt32, port: UInt16)
        case ipv6(high: UInt64, low: UInt64, port: UInt16)
    }

    package enum Reading: Equatable, Sendable {
        /// All bytes so far belong to the header, and more must follow.
        case incomplete
        case complete(ProxyHeader)
        case malformed
    }

    /// Bytes of a header of version 2 with its extensions; a longer one is malformed.
    package static let maximumBytes: Int = 16 * 1024
    /// Bytes of a header of version 1.
    private static let maximumLineBytes: Int = 107
    private static let textSignature: [UInt8] = Array("PROXY ".utf8)
    private static let binarySignature: [UInt8] = Array("\r\n\r\n\0\r\nQUIT\n".utf8)

    /// `nil` for the balancer's own connection, and for a client without an IP address.
    package let client: Client?
    /// Bytes of the header.
    package let length: Int

    package init(client: Client?, length: Int) { (self.client, self.length) = (client, length) }

    /// Reads the header at the start of `bytes`.
    package static func read(_ bytes: [UInt8]) -> Reading {
        if bytes.starts(with: binarySignature) { return readBinary(bytes) }
        if bytes.starts(with: textSignature) { return readText(bytes) }
        let isBeginning: Bool =
            binarySignature.starts(with: bytes) || textSignature.starts(with: bytes)
        return isBeginning ? .incomplete : .malformed
    }

    // MARK: Version 2

    /// After the signature come version and command, family and transport, and the rest's length.
    private static func readBinary(_ bytes: [UInt8]) -> Reading {
        guard bytes.count >= 16 else { return .incomplete }
        func number(at start: Int, bytes count: Int) -> UInt64 {
            bytes[start..<start + count].reduce(0) { $0 << 8 | UInt64($1) }
        }
        let length: Int = 16 + Int(number(at: 14, bytes: 2))
        guard bytes[12] == 0x20 || bytes[12] == 0x21, length <= maximumBytes else {
            return .malformed
        }
        guard bytes.count >= length else { return .incomplete }
        let isLocal: Bool = bytes[12] == 0x20
        let client: Client?
        switch (family: bytes[13] >> 4, transport: bytes[13] & 0xF) {
        case _ where isLocal, (0, 0...2), (1...3, 0), (3, 1...2): client = nil
        case (1, 1...2) where length >= 28:
            let port = UInt16(number(at: 24, bytes: 2))
            client = .ipv4(UInt32(number(at: 16, bytes: 4)), port: port)
        case (2, 1...2) where length >= 52:
            let port = UInt16(number(at: 48, bytes: 2))
            client = .ipv6(
                high: number(at: 16, bytes: 8),
                low: number(at: 24, bytes: 8),
                port: port
            )
        default: return .malformed
        }
        return .complete(ProxyHeader(client: client, length: length))
    }

    // MARK: Version 1

    /// Reads a line like `PROXY TCP4 192.0.2.1 10.0.0.1 50000 443`.
    private static func readText(_ bytes: [UInt8]) -> Reading {
        guard let end = bytes.prefix(maximumLineBytes).firstIndex(of: 0x0A) else {
            return bytes.count < maximumLineBytes ? .incomplete : .malformed
        }
        guard bytes[end - 1] == 0x0D else { return .malformed }
        let words: [ArraySlice<UInt8>] = parts(of: bytes[..<(end - 1)], at: " ")
        if words[1].elementsEqual("UNKNOWN".utf8) {
            return .complete(ProxyHeader(client: nil, length: end + 1))
        }
        guard words.count == 6, let port = decimal(words[4]), decimal(words[5]) != nil else {
            return .malformed
        }
        let client: Client? =
            switch String(decoding: words[1], as: UTF8.self) {
            case "TCP4" where ipv4(words[3]) != nil: ipv4(words[2]).map { .ipv4($0, port: port) }
            case "TCP6" where ipv6(words[3]) != nil:
                ipv6(words[2]).map { .ipv6(high: $0.high, low: $0.low, port: port) }
            default: nil
            }
        return client.map { .complete(ProxyHeader(client: $0, length: end + 1)) } ?? .malformed
    }

    private static func parts(of text: ArraySlice<UInt8>, at separator: Unicode.Scalar)
        -> [ArraySlice<UInt8>]
    {
        text.split(separator: UInt8(ascii: separator), omittingEmptySubsequences: false)
    }

    /// Refuses a zero in front, which some programs take for the mark of an octal number.
    private static func decimal(_ digits: ArraySlice<UInt8>) -> UInt16? {
        guard digits.allSatisfy({ 0x30...0x39 ~= $0 }), digits.first != 0x30 || digits.count == 1
        else { return nil }
        return UInt16(String(decoding: digits, as: UTF8.self))
    }

    private static func ipv4(_ text: ArraySlice<UInt8>) -> UInt32? {
        let numbers: [UInt16] = parts(of: text, at: ".").map { decimal($0) ?? .max }
        guard numbers.count == 4, numbers.allSatisfy({ $0 <= 255 }) else { return nil }
        return numbers.reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// Reads the forms of RFC 4291 §2.2.
    private static func ipv6(_ text: ArraySlice<UInt8>) -> (high: UInt64, low: UInt64)? {
        let gap: Int? = text.indices.first { text[$0...].starts(with: "::".utf8) }
        guard let front = groups(text[..<(gap ?? text.startIndex)], isLast: false),
            let back = groups(gap.map { text[($0 + 2)...] } ?? text, isLast: true)
        else { return nil }
        let missing: Int = 8 - front.count - back.count
        guard gap == nil ? missing == 0 : missing > 0 else { return nil }
        let all: [UInt64] = front + Array(repeating: 0, count: missing) + back
        return (all[..<4].reduce(0) { $0 << 16 | $1 }, all[4...].reduce(0) { $0 << 16 | $1 })
    }

    /// Reads groups of 16 bits; the last two of an address may be written as an IPv4 address.
    private static func groups(_ text: ArraySlice<UInt8>, isLast: Bool) -> [UInt64]? {
        guard !text.isEmpty else { return [] }
        var groups: [UInt64] = []
        for part in parts(of: text, at: ":") {
            if isLast, part.endIndex == text.endIndex, let address = ipv4(part) {
                return groups + [UInt64(address >> 16), UInt64(address & 0xFFFF)]
            }
            let digits: [UInt8] = part.compactMap(\.hexDigit)
            guard digits.count == part.count, (1...4).contains(digits.count) else { return nil }
            groups.append(digits.reduce(0) { $0 << 4 | UInt64($1) })
        }
        return groups
    }
}
