// SPDX-License-Identifier: Apache-2.0

/// The two parts of `host:port`, not yet checked.
///
/// There are two rules, which differ where the text has several colons and no brackets, or nothing
/// after its colon.
@usableFromInline
package struct HostPort: Equatable, Sendable {
    /// A name or an IP literal; it keeps its brackets.
    @usableFromInline package let host: String
    @usableFromInline package let port: String?

    /// Splits an address that a person has written, as memberlist does (protocol §15.2).
    ///
    /// The port follows the closing bracket or the only colon, so `::1` has no port. The port of
    /// `host:` is empty.
    package init(typed text: Substring) {
        var colon = text.firstIndex(of: ":")
        if text.hasPrefix("["), let bracket = text.lastIndex(of: "]") {
            let next = text.index(after: bracket)
            colon = text[next...].first == ":" ? next : nil
        } else if colon != text.lastIndex(of: ":") {
            colon = nil
        }
        host = String(text[..<(colon ?? text.endIndex)])
        port = colon.map { String(text[$0...].dropFirst()) }
    }

    /// Splits the authority of a URL (RFC 3986 §3.2), or an address that a node has written.
    ///
    /// The port follows the last colon, unless that is inside brackets. `host:` has no port.
    @inlinable
    package init(authority: some StringProtocol) {
        // Every request comes through here, and bytes are faster to search than characters.
        let text = Substring(authority)
        let bytes = text.utf8
        guard let colon = bytes.lastIndex(of: UInt8(ascii: ":")),
            !bytes[colon...].contains(UInt8(ascii: "]"))
        else {
            host = String(text)
            port = nil
            return
        }
        let digits = text[bytes.index(after: colon)...]
        (host, port) = (String(text[..<colon]), digits.isEmpty ? nil : String(digits))
    }

    /// Reads a port from 0 to 65535; unlike `UInt16.init`, it refuses a sign.
    package static func portNumber(_ digits: String) -> UInt16? {
        digits.utf8.allSatisfy { 0x30...0x39 ~= $0 } ? UInt16(digits) : nil
    }

    /// Reads `8000` or `8000-8099`, with ports from 1 to 65535.
    package static func portRange(_ text: String) -> ClosedRange<UInt16>? {
        let ends: [UInt16] = text.parts(separatedBy: "-", atMost: 2).map { portNumber($0) ?? 0 }
        guard let low = ends.first, let high = ends.last, 0 < low, low <= high else { return nil }
        return low...high
    }

    /// Writes `host:port`, or the host alone; an IPv6 literal gets brackets.
    package static func text(host: String, port: UInt16?) -> String {
        let host = host.contains(":") ? "[\(host)]" : host
        return port.map { "\(host):\($0)" } ?? host
    }
}

/// Host names in URLs, `Host` fields, `Origin` fields and settings.
@usableFromInline
package enum HostName {
    /// Letters, digits, hyphens, underscores and dots, at most 253 bytes, and no port.
    package static func isValid(_ name: String) -> Bool {
        (1...253).contains(name.utf8.count)
            && name.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
                    UInt8(ascii: "."):
                    true
                default: false
                }
            }
    }

    /// Whether a canonical name is the domain itself, or lies below it.
    package static func lies(_ name: String, in domain: String) -> Bool {
        name == domain || name.hasSuffix("." + domain)
    }

    /// The name in lower case, without the dot that marks it as complete.
    @inlinable
    package static func canonical(_ name: some StringProtocol) -> String {
        var name = name.lowercased()
        if name.hasSuffix(".") { name.removeLast() }
        return name
    }
}
