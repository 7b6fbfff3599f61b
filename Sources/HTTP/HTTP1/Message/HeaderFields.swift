// SPDX-License-Identifier: Apache-2.0

import TextForms

/// An ordered list of fields, whose names are compared without case (RFC 9110 §5).
///
/// One array holds all bytes, and another the ranges of names and values: a head takes two
/// allocations, however many fields it has. Strings are created on access.
package struct HeaderFields: Sendable {
    /// The ranges of one field in `storage`.
    struct Entry: Hashable, Sendable {
        private var nameStart: UInt32
        private var nameCount: UInt32
        private var valueStart: UInt32
        private var valueCount: UInt32
        let roles: FieldRoles
        let token: FieldToken
        /// Whether the value is known to have no control character but the tab.
        let isClean: Bool
        /// Whether the storage has the field as it is written, after a line end.
        let isLine: Bool

        @inline(__always)
        init(_ field: FieldLine, isClean: Bool, isLine: Bool, value text: borrowing Span<UInt8>) {
            let (name, value): (Range<Int>, Range<Int>) = (field.name, field.value)
            nameStart = UInt32(truncatingIfNeeded: name.lowerBound)
            nameCount = UInt32(truncatingIfNeeded: name.upperBound &- name.lowerBound)
            valueStart = UInt32(value.lowerBound)
            valueCount = UInt32(truncatingIfNeeded: value.upperBound &- value.lowerBound)
            token = field.token
            let namesFields: Bool =
                token == .connection && !text.holdsIgnoringCase("keep-alive", at: text.indices)
                && !text.holdsIgnoringCase("close", at: text.indices)
            roles = namesFields ? field.meaning.roles | .namesFields : field.meaning.roles
            self.isClean = isClean
            self.isLine = isLine && isClean
        }

        /// Looks at a name and a value that lie in `bytes`.
        init(
            name: Range<Int>,
            value: Range<Int>,
            in bytes: borrowing Span<UInt8>
        ) {
            let field = FieldLine(
                name: name,
                value: value,
                meaning: FieldName(bytes.extracting(name))
            )
            self.init(
                field,
                isClean: bytes.isFieldValue(value),
                isLine: false,
                value: bytes.extracting(value)
            )
        }

        var nameLength: Int { Int(nameCount) }

        var name: Range<Int> {
            Range(uncheckedBounds: (Int(nameStart), Int(nameStart) &+ Int(nameCount)))
        }

        var value: Range<Int> {
            Range(uncheckedBounds: (Int(valueStart), Int(valueStart) &+ Int(valueCount)))
        }
    }

    /// The bytes of all names and values, possibly with other bytes between them.
    private(set) var storage: [UInt8]
    private(set) var entries: [Entry]
    /// The `FieldToken.bit` of each entry.
    private(set) var tokens: UInt64 = 0
    /// The roles of all entries together.
    private(set) var roles: FieldRoles = .none

    package init() {
        storage = []
        entries = []
    }

    /// Takes the fields of a parsed head.
    init(_ section: consuming FieldSection, in storage: consuming [UInt8]) {
        (tokens, roles) = (section.tokens, section.roles)
        self.storage = storage
        entries = section.entries
    }

    init(storage: [UInt8], entries: [Entry]) {
        self.storage = storage
        self.entries = entries
        noteTokens()
    }

    private mutating func noteTokens() {
        (tokens, roles) = entries.reduce((0, .none)) { ($0.0 | $1.token.bit, $0.1 | $1.roles) }
    }

    package var count: Int { entries.count }
    package var isEmpty: Bool { entries.isEmpty }

    /// The value of the first field called `name`, in which invalid UTF-8 becomes U+FFFD.
    package subscript(_ name: String) -> String? {
        index(of: name).map { string(entries[$0].value) }
    }

    package func values(of name: String) -> [String] {
        guard let first = index(of: name) else { return [] }
        return entries[first...].lazy.filter { has($0, name) }.map { string($0.value) }
    }

    package func contains(_ name: String) -> Bool { index(of: name) != nil }

    /// Compares lengths first, because most searches find nothing.
    private func index(of name: String) -> Int? {
        let length: Int = name.utf8.count
        let entries: Span<Entry> = entries.span
        var index: Int = 0
        while index < entries.count {
            if entries[unchecked: index].nameLength == length, has(entries[index], name) {
                return index
            }
            index &+= 1
        }
        return nil
    }

    package mutating func append(_ token: FieldToken, _ value: String) {
        var value: String = value
        value.withUTF8 { append(token, bytes: $0) }
    }

    /// Appends the value of the first field `source` of `other`, if it has one, as `token`.
    package mutating func append(_ token: FieldToken, like source: FieldToken, of other: Self) {
        guard let value = other.range(of: source) else { return }
        other.storage.withUnsafeBufferPointer { append(token, bytes: Bytes(rebasing: $0[value])) }
    }

    private mutating func append(_ token: FieldToken, bytes value: Bytes) {
        let name = Bytes(start: token.name.utf8Start, count: token.name.utf8CodeUnitCount)
        append(FieldName(token), name, value)
    }

    package mutating func append(_ name: String, _ value: String) {
        var name: String = name
        var value: String = value
        name.withUTF8 { name in value.withUTF8 { append(nameBytes: name, valueBytes: $0) } }
    }

    /// Makes room for fields with `count` bytes, so that they are appended without further copies.
    package mutating func reserve(_ count: Int) {
        storage.reserveCapacity(storage.count + count)
        entries.reserveCapacity(entries.count + 8)
    }

    /// Copies the fields of `other`.
    mutating func append(contentsOf other: HeaderFields) {
        other.storage.withUnsafeBufferPointer { bytes in
            for entry in other.entries {
                append(
                    nameBytes: UnsafeBufferPointer(rebasing: bytes[entry.name]),
                    valueBytes: UnsafeBufferPointer(rebasing: bytes[entry.value])
                )
            }
        }
    }

    /// Copies a parsed field.
    mutating func append(_ line: FieldLine, of bytes: borrowing Span<UInt8>) {
        bytes.withUnsafeBufferPointer { bytes in
            append(
                nameBytes: UnsafeBufferPointer(rebasing: bytes[line.name]),
                valueBytes: UnsafeBufferPointer(rebasing: bytes[line.value])
            )
        }
    }

    package mutating func append(
        nameBytes: UnsafeBufferPointer<UInt8>,
        valueBytes: UnsafeBufferPointer<UInt8>
    ) {
        append(FieldName(nameBytes.span), nameBytes, valueBytes)
    }

    @inline(__always)
    private mutating func append(_ meaning: FieldName, _ name: Bytes, _ value: Bytes) {
        let start: Int = storage.count + 2
        storage.append(line: name, value)
        let colon: Int = start + name.count
        let field = FieldLine(
            name: start..<colon,
            value: colon + 2..<storage.count,
            meaning: meaning
        )
        let isClean: Bool = value.span.isFieldValue(value.indices)
        let entry = Entry(field, isClean: isClean, isLine: true, value: value.span)
        entries.append(entry)
        tokens |= entry.token.bit
        roles |= entry.roles
    }

    /// Replaces the first field called `name`, and removes the others.
    package mutating func set(_ name: String, _ value: String) {
        guard let first = entries.firstIndex(where: { has($0, name) }) else {
            return append(name, value)
        }
        append(name, value)
        let new = entries.removeLast()
        entries[first] = new
        var index = entries.count - 1
        while index > first {
            if has(entries[index], name) { entries.remove(at: index) }
            index -= 1
        }
    }

    /// Removes all fields called `name`.
    package mutating func remove(_ name: String) {
        removeEntries { $0.has($1, name) }
    }

    /// The fields that have none of the roles; they share the bytes of these.
    package func without(_ unwanted: FieldRoles) -> HeaderFields {
        guard roles.meets(unwanted) else { return self }
        return HeaderFields(storage: storage, entries: entries.filter { !$0.roles.meets(unwanted) })
    }

    /// Removes the entries that meet the condition, and copies nothing if there are none.
    @inline(__always)
    mutating func removeEntries(where isUnwanted: (Self, Entry) -> Bool) {
        guard entries.contains(where: { isUnwanted(self, $0) }) else { return }
        entries = entries.filter { !isUnwanted(self, $0) }
        noteTokens()
    }

    /// Replaces the values of the fields called by one of `names`.
    ///
    /// Values are read and written as Latin-1, in which each byte is one `Character`. As UTF-8,
    /// other bytes would be replaced, and some letters would hide the separator beside them.
    ///
    /// - Parameters:
    ///   - names: the names of the fields.
    ///   - change: gets the place of the name in `names`, and the value.
    package mutating func change(
        _ names: [String],
        _ change: (_ name: Int, _ value: String) -> String
    ) {
        for index in entries.indices {
            let entry = entries[index]
            guard let name = names.firstIndex(where: { has(entry, $0) }) else { continue }
            let old = latin1(entry.value)
            let new = change(name, old)
            guard new != old else { continue }
            let start = storage.count
            for scalar in new.unicodeScalars {
                if let byte = UInt8(exactly: scalar.value) {
                    storage.append(byte)
                } else {
                    storage.append(contentsOf: scalar.utf8)
                }
            }
            entries[index] = Entry(name: entry.name, value: start..<storage.count, in: storage.span)
        }
    }

    private func latin1(_ range: Range<Int>) -> String {
        guard storage[range].contains(where: { $0 >= 0x80 }) else { return string(range) }
        return String(String.UnicodeScalarView(storage[range].lazy.map { Unicode.Scalar($0) }))
    }

    func string(_ range: Range<Int>) -> String {
        storage.withUnsafeBufferPointer {
            String(decoding: UnsafeBufferPointer(rebasing: $0[range]), as: UTF8.self)
        }
    }

    private func has(_ entry: Entry, _ name: String) -> Bool {
        var name: String = name
        return name.withUTF8 { wanted in
            guard entry.name.count == wanted.count else { return false }
            let own: Span<UInt8> = storage.span.extracting(entry.name)
            for index in own.indices
            where own[index] != wanted[index]
                && ASCII.lowercased(own[index]) != ASCII.lowercased(wanted[index])
            {
                return false
            }
            return true
        }
    }
}

extension HeaderFields: Sequence {
    package func makeIterator() -> some IteratorProtocol<(name: String, value: String)> {
        entries.lazy.map { (name: string($0.name), value: string($0.value)) }.makeIterator()
    }
}

extension HeaderFields: Equatable {
    /// Compares the fields in their order, and names without case.
    package static func == (a: Self, b: Self) -> Bool {
        guard a.entries.count == b.entries.count else { return false }
        return zip(a.entries, b.entries).allSatisfy { one, other in
            a.storage[one.value] == b.storage[other.value]
                && b.has(other, a.string(one.name))
        }
    }
}

extension HeaderFields: ExpressibleByDictionaryLiteral {
    package init(dictionaryLiteral elements: (String, String)...) {
        self.init()
        entries.reserveCapacity(elements.count + 1)
        storage.reserveCapacity(elements.reduce(32) { $0 + 4 + $1.0.utf8.count + $1.1.utf8.count })
        for (name, value) in elements { append(name, value) }
    }
}
