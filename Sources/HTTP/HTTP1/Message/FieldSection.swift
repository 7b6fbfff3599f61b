// SPDX-License-Identifier: Apache-2.0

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
        let head: Range<Int> = 0..<scanner.lineStart
        fields.edit(bytes: head.count, fields: 0) { $0.write { $0.put(bytes, head) } }
        return true
    }

    /// Returns `nil` when the editor is full.
    @inline(__always)
    private mutating func read(
        _ bytes: borrowing Span<UInt8>,
        with scanner: inout LineScanner,
        by editor: inout HeaderFields.Editor,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Bool? {
        while true {
            let end: Int = try readUsualLines(bytes, from: scanner.unscannedLine, &editor, limits)
            scanner.skip(to: end)
            if end > 0, bytes.count >= end &+ 2, bytes.holds("\r\n", at: end..<end &+ 2) {
                scanner.skip(to: end &+ 2)
                return true
            }
            guard editor.hasRoomForEntry else { return nil }
            let room: Int = limits.fieldBytes &- byteCount
            switch scanner.next(in: bytes, limit: room, isLenient: limits.isOfResponse) {
            case .more: return false
            case .flaw(let flaw): throw .badRequest(flaw)
            case .tooLong: throw .fieldsTooLarge(limit: limits.fieldBytes)
            case .line(let line):
                guard !line.isEmpty else { return true }
                editor.add(try entry(line, bytes, after: editor.summary.count, limits))
            }
        }
    }

    /// Adds whole lines of the form `FieldLine.init(usual:)` within the limits; returns their end.
    ///
    /// Most lines are such, and take 250 instructions each, where `entry` needs 440.
    @inline(never)
    private mutating func readUsualLines(
        _ bytes: borrowing Span<UInt8>,
        from first: Int?,
        _ editor: inout HeaderFields.Editor,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Int {
        guard let first, first >= 2, bytes[first &- 2] == ASCII.carriageReturn else { return 0 }
        let stop: Int = min(bytes.count, first + limits.fieldBytes - byteCount)
        var start: Int = first
        while editor.hasRoomForEntry, editor.summary.count < limits.fields {
            let end: Int = bytes.firstUnprintable(from: start, to: bytes.count)
            guard end &+ 2 <= stop, bytes[end] == ASCII.carriageReturn,
                bytes[end &+ 1] == ASCII.lineFeed,
                case let colon = bytes.first(ASCII.colon, from: start, to: end),
                let field = FieldLine(usual: start, colon, end, in: bytes)
            else { break }
            editor.add(try entry(field, isLine: true, bytes, limits))
            start = end &+ 2
        }
        byteCount &+= start &- first
        return start
    }

    /// Adds a line that `editor` has written; returns false if it is not the field that was meant.
    mutating func add(
        _ line: Range<Int>,
        nameLength: Int,
        by editor: inout HeaderFields.Editor,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Bool {
        let (start, end): (Int, Int) = (line.lowerBound, line.upperBound)
        let (text, count): (HeaderFields.Bytes, Int) = (editor.text, editor.summary.count)
        if text.span.firstUnprintable(from: start, to: end) == end,
            let field = FieldLine(usual: start, start &+ nameLength, end, in: text.span)
        {
            try admit(line, after: count, limits)
            editor.add(try entry(field, isLine: true, text.span, limits))
            return true
        }
        guard Self.isLine(line, colon: start &+ nameLength, in: text.span) else { return false }
        editor.add(try entry(line, text.span, after: count, limits))
        return true
    }

    private static func isLine(_ line: Range<Int>, colon: Int, in text: borrowing Span<UInt8>)
        -> Bool
    {
        text.first(ASCII.colon, from: line.lowerBound, to: line.upperBound) == colon
            && text.isFieldValue(line)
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

    /// Parses any line that follows a line feed; see `FieldLine`.
    private mutating func entry(
        _ line: Range<Int>,
        _ bytes: borrowing Span<UInt8>,
        after count: Int,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> HeaderFields.Entry {
        try admit(line, after: count, limits)
        let field = try FieldLine(bytes, line)
        let colon: Int = field.name.upperBound
        let isLine: Bool =
            field.value.lowerBound == colon &+ 2 && bytes[colon &+ 1] == ASCII.space
            && bytes[line.lowerBound &- 2] == ASCII.carriageReturn
        return try entry(field, isLine: isLine, bytes, limits)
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
}

extension FieldLine {
    /// Takes a line of printable ASCII with a listed name, a colon, one space, and a trimmed value.
    @inline(__always)
    init?(usual start: Int, _ colon: Int, _ end: Int, in bytes: borrowing Span<UInt8>) {
        name = Range(uncheckedBounds: (start, colon))
        guard colon &+ 2 < end, bytes[colon &+ 1] == ASCII.space, bytes[colon &+ 2] != ASCII.space,
            bytes[end &- 1] != ASCII.space, let listed = FieldName(listed: name, in: bytes)
        else { return nil }
        value = Range(uncheckedBounds: (colon &+ 2, end))
        meaning = listed
    }

    /// Parses `range`, which must not be empty, nor have control characters other than the tab.
    init(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) throws(HTTPFault) {
        let colon: Int = bytes.first(ASCII.colon, from: range.lowerBound, to: range.upperBound)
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
