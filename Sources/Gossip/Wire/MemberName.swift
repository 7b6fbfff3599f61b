// SPDX-License-Identifier: Apache-2.0

/// The unique name of a member, compared byte by byte (protocol §3, §15.3).
///
/// Swift's `String` considers canonically equivalent texts equal, and the protocol does not.
package struct MemberName: Sendable, CustomStringConvertible {
    package let text: String

    package init(_ text: String) { self.text = text }

    package var isEmpty: Bool { text.isEmpty }
    package var description: String { text }
}

extension MemberName: Hashable, Comparable {
    package static func == (a: Self, b: Self) -> Bool {
        // Compares eight bytes at once, because names are compared several times for each message.
        var a = a.text
        var b = b.text
        return a.withUTF8 { a in
            b.withUTF8 { UnsafeRawBufferPointer(a).holdsTheSame(as: UnsafeRawBufferPointer($0)) }
        }
    }

    package static func < (a: Self, b: Self) -> Bool {
        a.text.utf8.lexicographicallyPrecedes(b.text.utf8)
    }

    package func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension MemberName: ExpressibleByStringLiteral {
    package init(stringLiteral value: String) { self.init(value) }
}

extension UnsafeRawBufferPointer {
    fileprivate func holdsTheSame(as other: UnsafeRawBufferPointer) -> Bool {
        guard count == other.count else { return false }
        var offset = 0
        while count - offset >= 8 {
            let word = loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            guard word == other.loadUnaligned(fromByteOffset: offset, as: UInt64.self) else {
                return false
            }
            offset += 8
        }
        while offset < count {
            guard self[offset] == other[offset] else { return false }
            offset += 1
        }
        return true
    }
}
