// SPDX-License-Identifier: Apache-2.0

/// FNV-1a with 64 bits: a hash of names that is the same in every process, unlike `Hasher`.
///
/// It is not cryptographic. Owners of keys, digests of members and names of bookmarks depend on its
/// values.
@usableFromInline
package struct FNVHash: Sendable {
    @usableFromInline var state: UInt64

    @inlinable package init() { state = 0xCBF2_9CE4_8422_2325 }

    @inlinable package var value: UInt64 { state }

    @inlinable
    package mutating func add(_ bytes: some Sequence<UInt8>) {
        for byte in bytes { state = (state ^ UInt64(byte)) &* 0x100_0000_01B3 }
    }

    /// Adds a text and a zero byte, so that `ab`, `c` and `a`, `bc` differ.
    @inlinable
    package mutating func add(terminated text: String) {
        add(text.utf8)
        add(CollectionOfOne(0))
    }

    /// The low 32 bits of the hash in base 36, which is short enough for a tag or an id.
    @inlinable
    package static func digest(of bytes: some Sequence<UInt8>) -> String {
        var hash = FNVHash()
        hash.add(bytes)
        return String(UInt32(truncatingIfNeeded: hash.value), radix: 36)
    }
}
