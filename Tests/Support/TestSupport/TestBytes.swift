// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// Bytes for large bodies, which a debug build would take seconds to compute one by one.
package enum Pattern {
    /// No part of it is like the one behind.
    private static let block = (0..<1 << 16).map { UInt8(truncatingIfNeeded: $0 &* $0 >> 9) }

    /// The first `count` bytes of the pattern, which repeats after 64 KiB.
    package static func bytes(_ count: Int) -> [UInt8] {
        var bytes = block
        while bytes.count < count { bytes += bytes }
        return Array(bytes[..<count])
    }
}

extension SplitMix64 {
    /// Bytes without a pattern.
    package mutating func bytes(_ count: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count { withUnsafeBytes(of: next().littleEndian) { bytes += $0 } }
        bytes.removeLast(bytes.count - count)
        return bytes
    }

    /// Fewer than `limit` bytes of an alphabet.
    package mutating func bytes(of alphabet: String, below limit: Int) -> [UInt8] {
        let letters = Array(alphabet.utf8)
        return (0..<index(below: limit)).map { _ in letters[index(below: letters.count)] }
    }
}
