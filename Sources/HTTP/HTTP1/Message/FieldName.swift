// SPDX-License-Identifier: Apache-2.0

/// What the name of a field means: its token and its roles.
struct FieldName: Hashable, Sendable {
    private struct Listed: Sendable {
        var text: StaticString = ""
        var name = FieldName()
    }

    private(set) var token: FieldToken = .other
    private(set) var roles: FieldRoles = .none

    private static let prefixes: [(text: StaticString, roles: FieldRoles)] =
        FieldRoles.names.flatMap { roles, names in names.filter(isPrefix).map { ($0, roles) } }

    /// A hash table with linear probing; an empty text marks a free slot.
    ///
    /// The tables are inline, because each use of a shared array counts a reference atomically.
    private static let table: InlineArray<256, Listed> = {
        var table = InlineArray<256, Listed>(repeating: Listed())
        func add(_ text: StaticString, _ token: FieldToken, _ roles: FieldRoles) {
            text.withUTF8Buffer { bytes in
                let slot: Int = slot(of: bytes.span) { table[$0].text }
                if token != .other { table[slot].name.token = token }
                table[slot].text = text
                table[slot].name.roles |= roles | rolesOfPrefix(bytes.span)
            }
        }
        for token in FieldToken.allCases.dropFirst() { add(token.name, token, .none) }
        for (roles, names) in FieldRoles.names {
            for text in names where !isPrefix(text) { add(text, .other, roles) }
        }
        return table
    }()

    /// One for each bit of `HeaderFields.tokens`.
    private static let ofTokens = InlineArray<64, FieldName> { number in
        (FieldToken(rawValue: UInt8(number)) ?? .other).name.withUTF8Buffer { FieldName($0.span) }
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
        self = (isAlias ? nil : FieldName(listed: name)) ?? FieldName(unlisted: name, isAlias)
    }

    @inline(__always)
    init?(listed name: borrowing Span<UInt8>) {
        guard name.count >= 2 else { return nil }
        let slot: Int = Self.slot(of: name) { Self.table[$0].text }
        guard Self.table[slot].text.utf8CodeUnitCount > 0 else { return nil }
        self = Self.table[slot].name
    }

    /// `name` must be a token.
    init(unlisted name: borrowing Span<UInt8>, _ isAlias: Bool) {
        guard isAlias else {
            roles = Self.rolesOfPrefix(name)
            return
        }
        let plain: [UInt8] = name.withUnsafeBufferPointer { $0.map(Self.folded) }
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
        text.withUTF8Buffer { $0.last == UInt8(ascii: "-") }
    }

    private static func rolesOfPrefix(_ name: borrowing Span<UInt8>) -> FieldRoles {
        for (text, roles) in prefixes where name.count >= text.utf8CodeUnitCount {
            if name.holdsIgnoringCase(text, at: 0..<text.utf8CodeUnitCount) { return roles }
        }
        return .none
    }

    /// The slot of a name of at least two bytes, or else the free one that it would get.
    @inline(__always)
    private static func slot(of name: borrowing Span<UInt8>, _ text: (Int) -> StaticString) -> Int {
        var slot: UInt8 =
            UInt8(truncatingIfNeeded: name.count) &* 31 &+ (name[0] | 0x20) &* 7
            &+ (name[name.count &- 1] | 0x20)
        while case let text = text(Int(slot)), text.utf8CodeUnitCount > 0,
            !name.holdsIgnoringCase(text, at: name.indices)
        {
            slot &+= 1
        }
        return Int(slot)
    }
}
