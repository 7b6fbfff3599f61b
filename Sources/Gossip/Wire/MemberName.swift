// SPDX-License-Identifier: Apache-2.0

/// The unique name of a member, compared byte by byte (protocol §3, §15.3).
///
/// Swift's `String` considers canonically equivalent texts equal, and the protocol does not.
@usableFromInline
package struct MemberName: Sendable, CustomStringConvertible {
    package let text: String

    package init(_ text: String) { self.text = text }

    package var isEmpty: Bool { text.isEmpty }
    @usableFromInline package var description: String { text }
}

extension MemberName: Hashable, Comparable {
    @usableFromInline
    package static func == (a: Self, b: Self) -> Bool {
        a.text.utf8.count == b.text.utf8.count && a.order(to: b) == 0
    }

    @usableFromInline
    package static func < (a: Self, b: Self) -> Bool { a.order(to: b) < 0 }

    /// Negative if this name sorts first, and 0 if both are equal.
    @usableFromInline
    func order(to other: Self) -> Int {
        var (ours, theirs): (String, String) = (text, other.text)
        return ours.withUTF8 { ours in
            theirs.withUTF8 { UnsafeRawBufferPointer(ours).order(to: UnsafeRawBufferPointer($0)) }
        }
    }

    @usableFromInline
    package func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension MemberName: ExpressibleByStringLiteral {
    @usableFromInline
    package init(stringLiteral value: String) { self.init(value) }
}

extension UnsafeRawBufferPointer {
    /// Compares eight bytes at once, because names are compared several times for each message.
    fileprivate func order(to other: UnsafeRawBufferPointer) -> Int {
        let common: Int = Swift.min(count, other.count)
        var offset: Int = 0
        while common - offset >= 8 {
            let ours: UInt64 = loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            let theirs: UInt64 = other.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
            guard ours == theirs else { return ours.bigEndian < theirs.bigEndian ? -1 : 1 }
            offset += 8
        }
        while offset < common {
            guard self[offset] == other[offset] else {
                return Int(self[offset]) - Int(other[offset])
            }
            offset += 1
        }
        return count - other.count
    }
}
