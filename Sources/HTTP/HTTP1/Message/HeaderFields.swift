// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Searches and changes fields by their name.
extension HeaderFields {
    package var count: Int { summary.count }
    package var isEmpty: Bool { count == 0 }
    var roles: FieldCategories { summary.roles }

    /// The value of the first field called `name`, in which invalid UTF-8 becomes U+FFFD.
    package subscript(_ name: String) -> String? {
        index(of: name).map { string(entries[$0].value) }
    }

    package func values(of name: String) -> [String] {
        guard let first = index(of: name) else { return [] }
        return entries[first...].lazy.filter { has($0, name) }.map { string($0.value) }
    }

    package func contains(_ name: String) -> Bool { index(of: name) != nil }

    private func index(of name: String) -> Int? { entries.firstIndex { has($0, name) } }

    package mutating func append(_ token: FieldToken, _ value: String) {
        value.withBytes { append(token, bytes: $0) }
    }

    /// Appends the value of the first field `source` of `other`, if it has one, as `token`.
    package mutating func append(_ token: FieldToken, like source: FieldToken, of other: Self) {
        other.withValue(of: source) { append(token, bytes: $0) }
    }

    @inline(__always)
    private mutating func append(_ token: FieldToken, bytes value: borrowing Span<UInt8>) {
        token.name.withBytes { append(FieldName(token), $0, value) }
    }

    package mutating func append(_ name: String, _ value: String) {
        name.withBytes { name in value.withBytes { append(name: name, value: $0) } }
    }

    package mutating func append(_ name: PreparedName, _ value: borrowing Span<UInt8>) {
        name.text.withBytes { append(name.meaning, $0, value) }
    }

    package mutating func append(name: borrowing Span<UInt8>, value: borrowing Span<UInt8>) {
        append(FieldName(name), name, value)
    }

    @inline(__always)
    private mutating func append(
        _ meaning: FieldName,
        _ name: borrowing Span<UInt8>,
        _ value: borrowing Span<UInt8>
    ) {
        edit(bytes: name.count &+ value.count &+ 4, fields: 1) { editor in
            let line: Range<Int> = editor.write(line: name, value)
            let colon: Int = line.lowerBound &+ name.count
            let field = FieldLine(
                name: line.lowerBound..<colon,
                value: colon &+ 2..<line.upperBound,
                meaning: meaning
            )
            let entry: Entry = editor.text.withBytes { text in
                Entry(field, isClean: text.isFieldValue(field.value), isLine: true, in: text)
            }
            editor.add(entry)
        }
    }

    /// Replaces the first field called `name`, and removes the others.
    package mutating func set(_ name: String, _ value: String) {
        let first: Int? = index(of: name)
        append(name, value)
        guard let first, let new = entries.last else { return }
        replaceEntries(
            with: entries[..<first] + [new] + entries[first...].filter { !has($0, name) }
        )
    }

    /// `kept` must not be more than there are.
    private mutating func replaceEntries(with kept: [Entry]) {
        edit(bytes: 0, fields: 0) { editor in
            editor.removeEntries()
            for entry in kept { editor.add(entry) }
        }
    }

    /// Removes all fields called `name`.
    package mutating func remove(_ name: String) {
        removeEntries { $0.has($1, name) }
    }

    /// The fields that have none of the roles.
    package func without(_ unwanted: FieldCategories) -> HeaderFields {
        var kept: HeaderFields = self
        kept.drop(unwanted)
        return kept
    }

    /// Removes the fields that have one of the roles; without such a field, nothing is copied.
    package mutating func drop(_ unwanted: FieldCategories) {
        if roles.meets(unwanted) { edit(bytes: 0, fields: 0) { $0.removeEntries(with: unwanted) } }
    }

    /// Appends text that belongs to no field, and returns its range.
    mutating func store(_ text: borrowing Span<UInt8>) -> Range<Int> {
        edit(bytes: text.count, fields: 0) { $0.write(text) }
    }

    mutating func store(_ text: String) -> Range<Int> { text.withBytes { store($0) } }

    /// Removes the entries that meet the condition; without such an entry, nothing is copied.
    mutating func removeEntries(where isUnwanted: (Self, Entry) -> Bool) {
        guard entries.contains(where: { isUnwanted(self, $0) }) else { return }
        replaceEntries(with: entries.filter { !isUnwanted(self, $0) })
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
        var changed: [Entry] = []
        for index in 0..<count {
            let entry: Entry = entries[index]
            guard let name = names.firstIndex(where: { has(entry, $0) }) else { continue }
            let old = latin1(entry.value)
            let new = change(name, old)
            guard new != old else { continue }
            let bytes: [UInt8] = Self.bytes(ofLatin1: new)
            let value: Range<Int> = store(bytes.span)
            if changed.isEmpty { changed = Array(entries) }
            changed[index] = Entry(name: entry.name, value: value, in: storage.span)
        }
        if !changed.isEmpty { replaceEntries(with: changed) }
    }

    private func latin1(_ range: Range<Int>) -> String {
        guard storage[range].contains(where: { $0 >= 0x80 }) else { return string(range) }
        return String(String.UnicodeScalarView(storage[range].lazy.map { Unicode.Scalar($0) }))
    }

    /// Takes UTF-8 for the letters that Latin-1 lacks.
    private static func bytes(ofLatin1 text: String) -> [UInt8] {
        text.unicodeScalars.reduce(into: []) { bytes, scalar in
            if let byte = UInt8(exactly: scalar.value) {
                bytes.append(byte)
            } else {
                bytes += scalar.utf8
            }
        }
    }

    func string(_ range: Range<Int>) -> String { storage.span.string(range) }

    /// Compares lengths first, because most searches find nothing.
    @inline(__always)
    func has(_ entry: Entry, _ name: String) -> Bool {
        entry.nameLength == name.utf8.count
            && name.withBytes { storage.span.extracting(entry.name).equalsIgnoringCase($0) }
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
        let count: Int = elements.reduce(32) { $0 + 4 + $1.0.utf8.count + $1.1.utf8.count }
        reserve(count, fields: elements.count + 1)
        for (name, value) in elements { append(name, value) }
    }
}
