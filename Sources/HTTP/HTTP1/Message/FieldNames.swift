// SPDX-License-Identifier: Apache-2.0

/// Compares the names of fields as applications see them, for the filters of a proxy.
///
/// CGI and its successors turn a hyphen into an underscore (RFC 3875 §4.1.18), and PHP does so with
/// a dot too. So `X_Real_IP` and `X.Real.IP` are *aliases* of `X-Real-IP`. Here, a name with any
/// other sign than a hyphen is an alias.
extension HeaderFields {
    /// Whether a name is an alias.
    package var hasAliases: Bool { entries.contains(where: isAlias) }

    /// Removes the fields called by one of `names`, and their aliases.
    ///
    /// `names` are in lower case; one that ends with a hyphen stands for all that begin with it.
    package mutating func removeAll(like names: [StaticString]) {
        removeEntries { $0.isLike(names, $1) }
    }

    /// Removes only the aliases of `names`, which are written as for `removeAll(like:)`.
    package mutating func removeAliases(of names: [StaticString]) {
        removeEntries { $0.isAlias($1) && $0.isLike(names, $1) }
    }

    /// Removes the aliases of names that are present with hyphens.
    package mutating func removeAliasesOfPresentNames() {
        let present: Set<[UInt8]> = Set(entries.lazy.filter { [self] in !isAlias($0) }.map(folded))
        removeEntries { $0.isAlias($1) && present.contains($0.folded($1)) }
    }

    /// Removes the fields that `head` has too, or names in `Connection`, and their aliases.
    package mutating func removeAll(namedIn head: HeaderFields) {
        let names: Set<[UInt8]> = Set(
            head.entries.map(head.folded) + head.connectionOptions.map { $0.map(Self.folded) }
        )
        removeEntries { names.contains($0.folded($1)) }
    }

    private func isAlias(_ entry: Entry) -> Bool {
        entry.name.contains { Self.folded(storage[$0]) != ASCII.lowercased(storage[$0]) }
    }

    private func isLike(_ names: [StaticString], _ entry: Entry) -> Bool {
        names.contains { name in
            let text = UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
            let excess: Int = entry.name.count - text.count
            guard excess == 0 || excess > 0 && text.last == UInt8(ascii: "-") else { return false }
            return text.indices.allSatisfy {
                text[$0] == Self.folded(storage[entry.name.lowerBound + $0])
            }
        }
    }

    private func folded(_ entry: Entry) -> [UInt8] { storage[entry.name].map(Self.folded) }

    /// A letter in lower case, a digit, or else a hyphen.
    private static func folded(_ byte: UInt8) -> UInt8 {
        let lower: UInt8 = ASCII.lowercased(byte)
        return lower &- 0x61 < 26 || lower &- 0x30 < 10 ? lower : UInt8(ascii: "-")
    }
}
