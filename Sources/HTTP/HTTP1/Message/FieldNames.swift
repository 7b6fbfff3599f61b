// SPDX-License-Identifier: Apache-2.0

/// A list of names in lower case; one that ends with a hyphen stands for all that begin with it.
///
/// A field with a `FieldToken` needs no comparison. A table of first letters and lengths rules out
/// most others.
package final class FieldNames: ExpressibleByArrayLiteral, Sendable {
    private let names: [StaticString]
    /// For the five low bits of each first byte, one bit for each length that a name may have.
    private let lengths: InlineArray<32, UInt64>
    /// The `FieldToken.bit` of each token in the list, and that of `other`.
    let tokens: UInt64

    private init(_ names: [StaticString]) {
        self.names = names
        var lengths = InlineArray<32, UInt64>(repeating: 0)
        for name in names {
            let count: Int = name.utf8CodeUnitCount
            let isPrefix: Bool = name.utf8Start[count - 1] == UInt8(ascii: "-")
            lengths[Int(name.utf8Start[0] & 31)] |= (isPrefix ? UInt64.max : 1) << min(count, 63)
        }
        self.lengths = lengths
        tokens = FieldToken.allCases.reduce(FieldToken.other.bit) { tokens, token in
            let index: Int? = token.name.withUTF8Buffer {
                Self.index(of: $0.span, in: names, false)
            }
            return index == nil ? tokens : tokens | token.bit
        }
    }

    package convenience init(arrayLiteral names: StaticString...) { self.init(names) }

    package static func + (first: FieldNames, second: FieldNames) -> FieldNames {
        FieldNames(first.names + second.names)
    }

    /// Whether the list has a field's name; `withAliases` takes an alias for its name.
    @inline(__always)
    func contains(
        _ entry: HeaderFields.Entry,
        in bytes: borrowing Span<UInt8>,
        withAliases: Bool = false
    ) -> Bool {
        guard entry.token == .other else { return tokens & entry.token.bit != 0 }
        let length = UInt64(truncatingIfNeeded: min(entry.nameLength, 63))
        guard lengths[unchecked: Int(entry.initial)] &>> length & 1 == 1 else { return false }
        return Self.index(of: bytes.extracting(entry.name), in: names, withAliases) != nil
    }

    /// The place of a name in the list.
    func index(of name: borrowing Span<UInt8>) -> Int? { Self.index(of: name, in: names, false) }

    private static func index(
        of name: borrowing Span<UInt8>,
        in names: [StaticString],
        _ withAliases: Bool
    ) -> Int? {
        search: for (index, listed) in names.enumerated() {
            let text = UnsafeBufferPointer(start: listed.utf8Start, count: listed.utf8CodeUnitCount)
            guard
                name.count == text.count
                    || name.count > text.count && text.last == UInt8(ascii: "-")
            else { continue }
            for offset in text.indices {
                let byte: UInt8 = name[offset]
                guard text[offset] == (withAliases ? Self.folded(byte) : ASCII.lowercased(byte))
                else { continue search }
            }
            return index
        }
        return nil
    }

    /// A letter in lower case, a digit, or else a hyphen.
    fileprivate static func folded(_ byte: UInt8) -> UInt8 {
        let lower: UInt8 = ASCII.lowercased(byte)
        return lower &- 0x61 < 26 || lower &- 0x30 < 10 ? lower : UInt8(ascii: "-")
    }
}

/// What the characters of a field's name are.
enum NameKind: UInt8 {
    /// Letters, digits and hyphens.
    case plain
    /// A token with another sign.
    case alias
    case invalid

    private static let ofBytes: [NameKind] = (0...255).map { byte in
        !ASCII.isToken(byte)
            ? .invalid : FieldNames.folded(byte) == ASCII.lowercased(byte) ? .plain : .alias
    }

    init(of name: borrowing Span<UInt8>) {
        let (length, isAlias): (Int, Bool) = Self.token(startOf: name)
        self = length == 0 || length < name.count ? .invalid : isAlias ? .alias : .plain
    }

    /// Measures the token with which `bytes` begin.
    @inline(__always)
    static func token(startOf bytes: borrowing Span<UInt8>) -> (length: Int, isAlias: Bool) {
        ofBytes.withUnsafeBufferPointer { table in
            var length: Int = 0
            var isAlias: Bool = false
            while length < bytes.count {
                let kind: NameKind = table[Int(bytes[unchecked: length])]
                if kind != .plain {
                    guard kind == .alias else { break }
                    isAlias = true
                }
                length &+= 1
            }
            return (length, isAlias)
        }
    }
}

/// Compares the names of fields as applications see them, for the filters of a proxy.
///
/// CGI and its successors turn a hyphen into an underscore (RFC 3875 §4.1.18), and PHP does so with
/// a dot too. So `X_Real_IP` and `X.Real.IP` are *aliases* of `X-Real-IP`. Here, a name with any
/// other sign than a hyphen is an alias.
extension HeaderFields {
    /// Whether a name is an alias.
    package var hasAliases: Bool { contains(.other) && entries.contains(where: isAlias) }

    /// Removes the fields called by one of `names`, and their aliases.
    package mutating func removeAll(like names: FieldNames) {
        if tokens & names.tokens != 0 { removeEntries { $0.isLike(names, $1) } }
    }

    /// Removes only the aliases of `names`.
    package mutating func removeAliases(of names: FieldNames) {
        removeEntries { $0.isAlias($1) && $0.isLike(names, $1) }
    }

    /// Removes the aliases of names that are present with hyphens.
    package mutating func removeAliasesOfPresentNames() {
        let present = Set<[UInt8]>(entries.lazy.filter { [self] in !isAlias($0) }.map(folded))
        removeEntries { $0.isAlias($1) && present.contains($0.folded($1)) }
    }

    /// Removes the fields that `head` has too, or names in `Connection`, and their aliases.
    package mutating func removeAll(namedIn head: HeaderFields) {
        let names = Set<[UInt8]>(
            head.entries.map(head.folded) + head.connectionOptions.map { $0.map(FieldNames.folded) }
        )
        removeEntries { names.contains($0.folded($1)) }
    }

    private func isAlias(_ entry: Entry) -> Bool { entry.kind != .plain }

    @inline(__always)
    private func isLike(_ names: FieldNames, _ entry: Entry) -> Bool {
        names.contains(entry, in: storage.span, withAliases: true)
    }

    private func folded(_ entry: Entry) -> [UInt8] { storage[entry.name].map(FieldNames.folded) }
}
