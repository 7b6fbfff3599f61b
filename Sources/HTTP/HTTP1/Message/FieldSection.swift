// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Reads the fields of one head while their lines arrive, and enforces their limits.
struct FieldSection: Equatable, Sendable {
    /// Room for the fields of most heads.
    static var usualCount: Int { 20 }

    /// A response has only their `framing`.
    private(set) var facts = RequestFacts()
    private var byteCount: Int = 0

    /// Adds the lines that have arrived to `fields`; returns whether the empty one was among them.
    ///
    /// The fields must have no text before; they then have a copy of the head's bytes.
    mutating func read(
        _ bytes: borrowing Span<UInt8>,
        with scanner: inout LineScanner,
        into fields: inout HeaderFields,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Bool {
        var isComplete: Bool?
        while isComplete == nil {
            isComplete = try fields.edit(bytes: 0, fields: 1) { editor throws(HTTPFault) in
                try read(bytes, with: &scanner, by: &editor, limits)
            }
        }
        guard isComplete == true else { return false }
        _ = fields.store(bytes.extracting(first: scanner.lineStart))
        return true
    }

    /// Returns `nil` when the editor is full.
    @inline(never)
    private mutating func read(
        _ bytes: borrowing Span<UInt8>,
        with scanner: inout LineScanner,
        by editor: inout HeaderFields.Editor,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Bool? {
        while editor.hasRoomForEntry {
            let room: Int = limits.fieldBytes &- byteCount
            switch scanner.next(in: bytes, limit: room, isLenient: limits.isOfResponse) {
            case .more: return false
            case .flaw(let flaw): throw .badRequest(flaw)
            case .tooLong: throw .fieldsTooLarge(limit: limits.fieldBytes)
            case .line(let line):
                guard !line.isEmpty else { return true }
                try admit(line, after: editor.summary.count, limits)
                let field = try FieldLine(bytes, line, colon: bytes.colon(in: line))
                editor.add(try entry(field, isLine: field.isPlain(in: bytes), bytes, limits))
            }
        }
        return nil
    }

    /// Adds a field of HTTP/2; returns false if HTTP/1.1 would read its line as another field.
    mutating func add(
        _ name: borrowing Span<UInt8>,
        _ value: borrowing Span<UInt8>,
        to fields: inout HeaderFields,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Bool {
        try fields.edit(bytes: name.count &+ value.count &+ 4, fields: 1) {
            editor throws(HTTPFault) in
            let line: Range<Int> = editor.write(line: name, value)
            let (colon, count): (Int, Int) = (line.lowerBound &+ name.count, editor.summary.count)
            let entry: HeaderFields.Entry? = try editor.text.withBytes { text throws(HTTPFault) in
                guard text.isFieldValue(line) else { return nil }
                let field = try FieldLine(text, line, colon: colon)
                guard field.token != .other || text.colon(in: line) == colon else { return nil }
                try admit(line, after: count, limits)
                let isLine: Bool = field.value.lowerBound == colon &+ 2
                return try self.entry(field, isLine: isLine, text, limits)
            }
            if let entry { editor.add(entry) }
            return entry != nil
        }
    }

    /// Counts a line that follows `count` others against the limits.
    @inline(__always)
    private mutating func admit(_ line: Range<Int>, after count: Int, _ limits: HeadLimits)
        throws(HTTPFault)
    {
        guard count < limits.fields else { throw .tooManyFields(limit: limits.fields) }
        byteCount &+= line.upperBound &- line.lowerBound &+ 2
        guard byteCount <= limits.fieldBytes else {
            throw .fieldsTooLarge(limit: limits.fieldBytes)
        }
    }

    @inline(__always)
    private mutating func entry(
        _ field: FieldLine,
        isLine: Bool,
        _ bytes: borrowing Span<UInt8>,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> HeaderFields.Entry {
        if field.meaning.roles.meets(.framing | .host | .answered) {
            try note(field.token, field.value, bytes, isOfResponse: limits.isOfResponse)
        }
        return HeaderFields.Entry(field, isClean: true, isLine: isLine, in: bytes)
    }

    @inline(never)
    private mutating func note(
        _ token: FieldToken,
        _ value: Range<Int>,
        _ bytes: borrowing Span<UInt8>,
        isOfResponse: Bool
    ) throws(HTTPFault) {
        guard isOfResponse else { return try facts.add(token, value, bytes) }
        try facts.framing.add(token, value, bytes, isLenient: true)
    }
}

/// One line of a field section (RFC 9112 §5).
struct FieldLine: Equatable {
    let name: Range<Int>
    /// The value without white space around it.
    let value: Range<Int>
    let meaning: FieldName

    var token: FieldToken { meaning.token }

    /// Whether the line, which follows a line feed, stands there as this program would write it.
    @inline(__always)
    fileprivate func isPlain(in bytes: borrowing Span<UInt8>) -> Bool {
        value.lowerBound == name.upperBound &+ 2 && bytes[name.upperBound &+ 1] == ASCII.space
            && bytes[name.lowerBound &- 2] == ASCII.carriageReturn
    }
}

extension FieldLine {
    /// Parses `range`, which must not be empty, nor have control characters other than the tab.
    @inline(__always)
    init(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>, colon: Int) throws(HTTPFault) {
        name = Range(uncheckedBounds: (range.lowerBound, colon))
        // A listed name needs no check of its characters.
        if colon < range.upperBound, let listed = FieldName(listed: name, in: bytes) {
            meaning = listed
        } else {
            meaning = try Self.unlistedName(startOf: bytes.extracting(range))
        }
        value = bytes.trimmed(Range(uncheckedBounds: (colon &+ 1, range.upperBound)))
    }

    /// Throws unless the line begins with a token and a colon.
    @inline(never)
    private static func unlistedName(startOf line: borrowing Span<UInt8>) throws(HTTPFault)
        -> FieldName
    {
        guard !ASCII.isBlank(line[0]) else { throw .badRequest(.foldedField) }
        let (length, isAlias): (Int, Bool) = FieldName.token(startOf: line)
        guard length < line.count else { throw .badRequest(.fieldWithoutColon) }
        guard line[length] == UInt8(ascii: ":") else {
            throw .badRequest(ASCII.isBlank(line[length]) ? .whitespaceBeforeColon : .fieldName)
        }
        guard length > 0 else { throw .badRequest(.fieldName) }
        return FieldName(unlisted: line.extracting(first: length), isAlias)
    }
}
