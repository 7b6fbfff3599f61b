// SPDX-License-Identifier: Apache-2.0

import TextForms

/// A domain name: labels of 1 to 63 bytes, 255 bytes in all (RFC 1035 §2.3.4).
package struct DNSName: Sendable {
    static let labelBytes = 63
    static let nameBytes = 255

    package let labels: [[UInt8]]

    /// Bytes of the name in a message.
    private var length: Int { labels.reduce(1) { $0 + 1 + $1.count } }

    init(labels: [[UInt8]]) { self.labels = labels }

    /// Makes a name of its labels; `nil` if one is empty or too long, or all are together.
    package init?(_ labels: [String]) {
        self.labels = labels.map { Array($0.utf8) }
        guard self.labels.allSatisfy({ (1...Self.labelBytes).contains($0.count) }),
            length <= Self.nameBytes
        else { return nil }
    }

    /// Reads a host name, with or without the last full stop; `nil` for any other text.
    package init?(host: String) {
        guard HostName.isValid(host) else { return nil }
        self.init(HostName.canonical(host).parts(separatedBy: "."))
    }

    /// This name within `parent`; `nil` if both together are too long.
    func appending(_ parent: DNSName) -> DNSName? {
        let name = DNSName(labels: labels + parent.labels)
        return name.length <= Self.nameBytes ? name : nil
    }

    /// The labels before `parent`, in lower case; `nil` for a name outside of it.
    func labels(before parent: DNSName) -> [[UInt8]]? {
        guard self == parent || isBelow(parent) else { return nil }
        return labels.dropLast(parent.labels.count).map { $0.map(Self.lowercase) }
    }

    /// Whether this name lies directly below `parent`.
    func isBelow(_ parent: DNSName) -> Bool {
        labels.count > parent.labels.count
            && DNSName(labels: Array(labels.suffix(parent.labels.count))) == parent
    }
}

extension DNSName: Equatable {
    /// Compares without regard to the case of ASCII letters (RFC 1035 §2.3.3).
    package static func == (a: Self, b: Self) -> Bool {
        a.labels.count == b.labels.count
            && zip(a.labels, b.labels).allSatisfy { $0.map(lowercase) == $1.map(lowercase) }
    }

    private static func lowercase(_ byte: UInt8) -> UInt8 {
        (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
    }
}
