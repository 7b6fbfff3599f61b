// SPDX-License-Identifier: Apache-2.0

import TextForms

/// What the name of a field means: its token and its roles.
struct FieldName: Hashable, Sendable {
    private struct Listed: Sendable {
        var key = Key()
        var text: StaticString = ""
        var name = FieldName()
    }

    /// The first and the last eight bytes of a name in lower case, which tell most names apart.
    private struct Key: Equatable, Sendable {
        private var first: UInt64 = 0
        private var last: UInt64 = 0
        private(set) var length: Int = 0

        init() {}

        /// The name must have no control character, which this would take for a digit or a hyphen.
        @inline(__always)
        init(_ bytes: borrowing Span<UInt8>, _ name: Range<Int>) {
            let lower: UInt64 = 0x2020_2020_2020_2020
            length = name.upperBound &- name.lowerBound
            first = bytes.word(at: name.lowerBound) | lower
            if length < 8 {
                first &= 1 &<< UInt64(truncatingIfNeeded: length &* 8) &- 1
            } else {
                last = bytes.word(at: name.upperBound &- 8) | lower
            }
        }

        var slot: UInt8 { UInt8(((first &+ last &* 3) &* 0x9E37_79B9_7F4A_7C15) >> 56) }
    }

    private(set) var token: FieldToken = .other
    private(set) var roles: FieldCategories = .none

    private static let prefixes: [(text: StaticString, roles: FieldCategories)] =
        FieldCategories.names.flatMap { roles, names in names.filter(isPrefix).map { ($0, roles) } }

    /// A hash table with linear probing; an empty text marks a free slot.
    ///
    /// The tables are inline, because each use of a shared array counts a reference atomically.
    private static let table: InlineArray<256, Listed> = {
        var table = InlineArray<256, Listed>(repeating: Listed())
        func add(_ text: StaticString, _ token: FieldToken, _ roles: FieldCategories) {
            text.withBytes { bytes in
                let key = Key(bytes, bytes.indices)
                var next: UInt8 = key.slot
                while ![Key(), key].contains(table[Int(next)].key) { next &+= 1 }
                let slot = Int(next)
                if token != .other { table[slot].name.token = token }
                (table[slot].key, table[slot].text) = (key, text)
                table[slot].name.roles |= roles | rolesOfPrefix(bytes)
            }
        }
        for token in FieldToken.allCases.dropFirst() { add(token.name, token, .none) }
        for (roles, names) in FieldCategories.names {
            for text in names where !isPrefix(text) { add(text, .other, roles) }
        }
        return table
    }()

    /// One for each bit of `HeaderFields.Summary.tokens`.
    private static let ofTokens = InlineArray<64, FieldName> { number in
        (FieldToken(rawValue: UInt8(number)) ?? .other).name.withBytes { FieldName($0) }
    }

    /// For each byte: 0 for a letter, a digit or a hyphen, 1 for another sign of a token, or 2.
    private static let kinds = InlineArray<256, UInt8> { number in
        let byte = UInt8(number)
        return !ASCII.isToken(byte) ? 2 : folded(byte) == ASCII.lowercased(byte) ? 0 : 1
    }

    private init() {}

    @inline(__always)
    init(_ token: FieldToken) { self = Self.ofTokens[Int(token.rawValue)] }

    /// Takes any bytes.
    init(_ name: borrowing Span<UInt8>) {
        let (length, isAlias): (Int, Bool) = Self.token(startOf: name)
        guard length > 0, length == name.count else {
            roles = .invalid
            return
        }
        self =
            (isAlias ? nil : FieldName(listed: name.indices, in: name))
            ?? FieldName(unlisted: name, isAlias)
    }

    /// The name must have no control character.
    @inline(__always)
    init?(listed name: Range<Int>, in bytes: borrowing Span<UInt8>) {
        let key = Key(bytes, name)
        var slot: UInt8 = key.slot
        while case let listed = Self.table[Int(slot)], listed.key.length > 0 {
            if listed.key == key, key.length <= 16 || Self.isSlot(slot, of: bytes.extracting(name))
            {
                self = listed.name
                return
            }
            slot &+= 1
        }
        return nil
    }

    @inline(never)
    private static func isSlot(_ slot: UInt8, of name: borrowing Span<UInt8>) -> Bool {
        name.holdsIgnoringCase(table[Int(slot)].text, at: name.indices)
    }

    /// `name` must be a token.
    init(unlisted name: borrowing Span<UInt8>, _ isAlias: Bool) {
        guard isAlias else {
            roles = Self.rolesOfPrefix(name)
            return
        }
        let plain: [UInt8] = Array(name).map(Self.folded)
        roles = FieldName(plain.span).roles.ofAlias
    }

    /// A letter in lower case, a digit, or else a hyphen.
    static func folded(_ byte: UInt8) -> UInt8 {
        let lower: UInt8 = ASCII.lowercased(byte)
        return lower &- 0x61 < 26 || lower &- 0x30 < 10 ? lower : UInt8(ascii: "-")
    }

    /// Measures the token with which `bytes` begin.
    @inline(__always)
    static func token(startOf bytes: borrowing Span<UInt8>) -> (length: Int, isAlias: Bool) {
        var length: Int = 0
        var isAlias: Bool = false
        while length < bytes.count {
            let kind: UInt8 = kinds[Int(bytes[length])]
            if kind != 0 {
                guard kind == 1 else { break }
                isAlias = true
            }
            length &+= 1
        }
        return (length, isAlias)
    }

    private static func isPrefix(_ text: StaticString) -> Bool {
        text.withBytes { $0[$0.count - 1] == UInt8(ascii: "-") }
    }

    private static func rolesOfPrefix(_ name: borrowing Span<UInt8>) -> FieldCategories {
        for (text, roles) in prefixes where name.count >= text.utf8CodeUnitCount {
            if name.holdsIgnoringCase(text, at: 0..<text.utf8CodeUnitCount) { return roles }
        }
        return .none
    }
}

/// A name without a `FieldToken` that is looked up once, and then added to many heads.
package struct PreparedName: Sendable {
    let text: StaticString
    let meaning: FieldName

    package init(_ text: StaticString) {
        self.text = text
        meaning = text.withBytes { FieldName($0) }
    }
}
