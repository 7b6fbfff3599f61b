// SPDX-License-Identifier: Apache-2.0

/// Collects the fields of one head while their lines arrive, and enforces their limits.
struct FieldSection: Equatable, Sendable {
    private(set) var entries: [HeaderFields.Entry] = []
    /// What `HeaderFields` has under the same names.
    private(set) var tokens: UInt64 = 0
    private(set) var roles: FieldRoles = .none
    /// A response has only their `framing`.
    private(set) var facts = RequestFacts()
    private var byteCount: Int = 0

    /// Reads the lines that have arrived; returns whether the empty one was among them.
    mutating func read(
        _ bytes: borrowing Span<UInt8>,
        with scanner: inout LineScanner,
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Bool {
        while true {
            let room: Int = max(0, limits.fieldBytes &- byteCount)
            switch scanner.next(in: bytes, limit: room, isLenient: limits.isOfResponse) {
            case .more: return false
            case .flaw(let flaw): throw .badRequest(flaw)
            case .tooLong: throw .fieldsTooLarge(limit: limits.fieldBytes)
            case .line(let line):
                guard !line.isEmpty else { return true }
                let colon: Int = bytes.first(
                    ASCII.colon,
                    from: line.lowerBound,
                    to: line.upperBound
                )
                try add(line, colon: colon, bytes, limits)
            }
        }
    }

    /// Parses a line whose name is known to have no colon.
    mutating func add(
        _ line: Range<Int>,
        nameLength: Int,
        in storage: borrowing [UInt8],
        _ limits: HeadLimits
    ) throws(HTTPFault) {
        try add(line, colon: line.lowerBound + nameLength, storage.span, limits)
    }

    /// Parses a line that follows a line feed; see `FieldLine`.
    @inline(__always)
    private mutating func add(
        _ line: Range<Int>,
        colon: Int,
        _ bytes: borrowing Span<UInt8>,
        _ limits: HeadLimits
    ) throws(HTTPFault) {
        guard entries.count < limits.fields else { throw .tooManyFields(limit: limits.fields) }
        byteCount &+= line.upperBound &- line.lowerBound &+ 2
        guard byteCount <= limits.fieldBytes else {
            throw .fieldsTooLarge(limit: limits.fieldBytes)
        }
        let field = try FieldLine(bytes, line, colon: colon)
        let isLine: Bool =
            field.value.lowerBound == colon &+ 2 && bytes[colon &+ 1] == ASCII.space
            && bytes[line.lowerBound &- 2] == ASCII.carriageReturn
        let entry = HeaderFields.Entry(
            field,
            isClean: true,
            isLine: isLine,
            value: bytes.extracting(field.value)
        )
        // Room for the fields of most heads.
        if entries.isEmpty { entries.reserveCapacity(20) }
        entries.append(entry)
        tokens |= entry.token.bit
        roles |= entry.roles
        if entry.roles.meets(.framing | .host | .answered) { try note(field, bytes, limits) }
    }

    private mutating func note(
        _ field: FieldLine,
        _ bytes: borrowing Span<UInt8>,
        _ limits: HeadLimits
    )
        throws(HTTPFault)
    {
        guard limits.isOfResponse else { return try facts.add(field, bytes) }
        try facts.framing.add(field, bytes, isLenient: true)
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
    /// Parses `range`, which must not be empty, nor have control characters other than the tab.
    ///
    /// `colon` is the place of its first colon, or else its end.
    @inline(__always)
    init(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>, colon: Int) throws(HTTPFault) {
        name = range.lowerBound..<colon
        // A listed name needs no check of its characters.
        if colon < range.upperBound, let listed = FieldName(listed: bytes.extracting(name)) {
            meaning = listed
        } else {
            meaning = try Self.unlistedName(startOf: bytes.extracting(range))
        }
        value = bytes.trimmed(colon &+ 1..<range.upperBound)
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
