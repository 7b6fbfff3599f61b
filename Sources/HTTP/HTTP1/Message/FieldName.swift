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
    private static let table: [Listed] = {
        var table: [Listed] = Array(repeating: Listed(), count: 256)
        func add(_ text: StaticString, _ token: FieldToken, _ roles: FieldRoles) {
            text.withUTF8Buffer { bytes in
                let slot: Int = slot(of: bytes.span, in: table.span)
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

    private static let ofTokens: [FieldName] = FieldToken.allCases.map { token in
        token.name.withUTF8Buffer { FieldName($0.span) }
    }

    /// For each byte: 0 for a letter, a digit or a hyphen, 1 for another sign of a token, or 2.
    private static let kinds: [UInt8] = (0...255).map { byte in
        !ASCII.isToken(byte) ? 2 : folded(byte) == ASCII.lowercased(byte) ? 0 : 1
    }

    private init() {}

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

    /// `name` must have no control character: a carriage return would pass for a hyphen.
    @inline(__always)
    init?(listed name: borrowing Span<UInt8>) {
        guard name.count >= 2 else { return nil }
        let table: [Listed] = Self.table
        let listed: Listed = table[Self.slot(of: name, in: table.span)]
        guard listed.text.utf8CodeUnitCount > 0 else { return nil }
        self = listed.name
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
        let kinds: [UInt8] = kinds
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
    private static func slot(of name: borrowing Span<UInt8>, in table: borrowing Span<Listed>)
        -> Int
    {
        var slot: UInt8 =
            UInt8(truncatingIfNeeded: name.count) &* 31 &+ (name[0] | 0x20) &* 7
            &+ (name[name.count - 1] | 0x20)
        while case let text = table[Int(slot)].text, text.utf8CodeUnitCount > 0,
            text.utf8CodeUnitCount != name.count || !isCalled(name.bytes, text)
        {
            slot &+= 1
        }
        return Int(slot)
    }

    /// Compares several bytes at once, and ignores bit 5, in which the cases of a letter differ.
    @inline(__always)
    private static func isCalled(_ name: RawSpan, _ text: StaticString) -> Bool {
        @inline(__always)
        func agrees<Word: FixedWidthInteger & BitwiseCopyable>(ignoring bits: Word) -> Bool {
            var offset: Int = name.byteCount
            repeat {
                offset = max(0, offset &- MemoryLayout<Word>.size)
                let own = UnsafeRawPointer(text.utf8Start + offset).loadUnaligned(as: Word.self)
                let other = name.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: Word.self)
                guard (own ^ other) & ~bits == 0 else { return false }
            } while offset > 0
            return true
        }
        return name.byteCount >= 8
            ? agrees(ignoring: 0x2020_2020_2020_2020 as UInt64) : agrees(ignoring: 0x2020 as UInt16)
    }
}
