// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import JSONText

/// Reads the members of the JSON object in a request's body; every refusal names the member.
package struct JSONBodyReader {
    /// The depth of nested arrays and objects in a body.
    package static let maximumDepth = 64
    /// Characters of a refused number that the refusal shows.
    private static let shownCharacters = 40
    /// Lists of recipients that a batch remembers.
    private static let rememberedLists: Int = 8

    private var reader: JSONReader
    /// The part of the body that is read: all of it, or one line.
    private var text: Range<Int> = 0..<0
    /// The latest lists of recipients in earlier lines, with their places in the body.
    ///
    /// Lines that spell a list alike share one array, which also saves comparing their names.
    private var lists: [(spelling: Range<Int>, names: [String])] = []
    /// The optional members that were skipped in the present object.
    package private(set) var nulls: [String] = []

    /// Enters the object.
    package init(_ body: [UInt8]) throws(Problem) {
        guard !body.isEmpty else {
            throw .invalidRequest(
                field: nil,
                reason: "The body is empty; send a JSON object."
            )
        }
        reader = JSONReader(body, maximumDepth: Self.maximumDepth)
        try enterObject(in: body.indices)
    }

    /// Prepares for a body with an object in each line; call `enterObject(in:)` for each.
    package init(lines body: [UInt8]) {
        reader = JSONReader(body, maximumDepth: Self.maximumDepth)
    }

    /// Enters the object in a part of the body, as if that part were the whole body.
    package mutating func enterObject(in range: Range<Int>) throws(Problem) {
        if !nulls.isEmpty { nulls = [] }
        text = range
        reader.restart(in: try BodyText.json(in: range, of: reader.bytes))
        let kind = try take { reader throws(JSONError) in try reader.kind() }
        guard kind == .object else {
            throw .invalidRequest(
                field: nil,
                reason: "The body must be a JSON object, not \(kind.phrase)."
            )
        }
        try take { reader throws(JSONError) in try reader.enterObject() }
    }

    /// Reads a body that is one JSON object with any members.
    package static func object(_ body: [UInt8], maximumDepth: Int) throws(Problem) -> JSONTree {
        var reader = JSONReader(body, maximumDepth: maximumDepth)
        reader.restart(in: try BodyText.json(in: body.indices, of: body))
        do throws(JSONError) {
            let tree = try JSONTree(in: &reader)
            try reader.finish()
            if case .object = tree { return tree }
        } catch {
            throw refusal(of: error, in: body.indices)
        }
        throw .invalidRequest(field: nil, reason: "The body must be a JSON object.")
    }

    /// The name of the next member, `nil` at the end of the body; read its value next.
    ///
    /// - `optional`: the members that are skipped if they are `null`. Clients that write every
    ///   field of a model send that for the fields without a value.
    package mutating func nextName(optional: @autoclosure () -> [String] = []) throws(Problem)
        -> String?
    {
        guard let field = try nextField(optional: optional()) else { return nil }
        return name(of: field)
    }

    package func name(of field: JSONString) -> String { reader.text(of: field) }

    /// Like `nextName(optional:)`, for members that each line of a batch may have.
    package mutating func nextField(optional: @autoclosure () -> [String]) throws(Problem)
        -> JSONString?
    {
        while let field = try take({ reader throws(JSONError) in try reader.nextCheckedKey() }) {
            guard reader.isAtNull(), optional().contains(name(of: field)) else {
                return field
            }
            nulls.append(name(of: field))
            try take { reader throws(JSONError) in try reader.null() }
        }
        try take { reader throws(JSONError) in try reader.finish() }
        return nil
    }

    package mutating func string(_ field: String) throws(Problem) -> String {
        try expect(.string, field, "a string")
        return try take { reader throws(JSONError) in try reader.string() }
    }

    /// Reads the bytes of a string.
    package mutating func utf8(_ field: String) throws(Problem) -> [UInt8] {
        try expect(.string, field, "a string")
        return try take { reader throws(JSONError) in try reader.utf8() }
    }

    /// Reads a string that stays in the reader, until the next object is entered.
    mutating func checkedString(_ field: String) throws(Problem) -> JSONString {
        try expect(.string, field, "a string")
        return try take { reader throws(JSONError) in try reader.checkedString() }
    }

    func lend(_ string: JSONString, to body: (borrowing Span<UInt8>) -> Void) {
        reader.lend(string, to: body)
    }

    package mutating func bool(_ field: String) throws(Problem) -> Bool {
        try expect(.bool, field, "true or false")
        return try take { reader throws(JSONError) in try reader.bool() }
    }

    package mutating func unsigned(_ field: String) throws(Problem) -> UInt64 {
        if let value = reader.plainUnsigned() { return value }
        let wanted: StaticString = "a whole number from 0 to 18446744073709551615"
        try expect(.number, field, wanted)
        let number = try take { reader throws(JSONError) in try reader.number() }
        guard let value = number.unsigned else {
            let shown = number.text.prefix(Self.shownCharacters)
            throw .invalidRequest(field: field, reason: "\(field) must be \(wanted), not \(shown).")
        }
        return value
    }

    /// Reads an array of whole numbers.
    package mutating func numbers(_ field: String, atMost limit: Int) throws(Problem) -> [UInt64] {
        try expect(.array, field, "an array of whole numbers")
        try take { reader throws(JSONError) in try reader.enterArray() }
        var numbers: [UInt64] = []
        while try take({ reader throws(JSONError) in try reader.nextElement() }) {
            guard numbers.count < limit else {
                throw .invalidRequest(
                    field: field,
                    reason: "\(field) has more than \(limit) numbers; send several requests."
                )
            }
            numbers.append(try unsigned(field))
        }
        return numbers
    }

    /// Returns where the first objects of an array lie, for `enterObject(in:)`.
    package mutating func objects(_ field: String, readingAtMost limit: Int) throws(Problem)
        -> [Range<Int>]
    {
        try expect(.array, field, "an array of objects")
        try take { reader throws(JSONError) in try reader.enterArray() }
        var ranges: [Range<Int>] = []
        var index: Int = 0
        while try take({ reader throws(JSONError) in try reader.nextElement() }) {
            do throws(Problem) {
                try expect(.object, "The element", "an object")
                let range = try take { reader throws(JSONError) in try reader.skip() }
                if index < limit { ranges.append(range) }
            } catch {
                throw error.with(\.field, nil).inElement(index, of: field)
            }
            index += 1
        }
        return ranges
    }

    /// Enters the next value if it is an object; `nextInnerName` then reads its members.
    package mutating func enterInnerObject() throws(Problem) -> Bool {
        guard try kind() == .object else { return false }
        try take { reader throws(JSONError) in try reader.enterObject() }
        return true
    }

    package mutating func nextInnerName(optional: [String] = []) throws(Problem) -> String? {
        while let name = try take({ reader throws(JSONError) in try reader.nextKey() }) {
            guard reader.isAtNull(), optional.contains(name) else { return name }
            try take { reader throws(JSONError) in try reader.null() }
        }
        return nil
    }

    /// Reads recipients that an earlier line has spelt alike; otherwise reads nothing.
    package mutating func knownNames() -> [String]? {
        for index in lists.indices where reader.skip(ifSpeltLike: lists[index].spelling) {
            return lists[index].names
        }
        return nil
    }

    /// Reads the name of a recipient, or a non-empty array of names.
    package mutating func names(_ field: String) throws(Problem) -> [String] {
        let start: Int = reader.offset
        let names: [String] = try strings(
            field,
            of: "a name, an array of names, or an object with owner, near, service or meta",
            ifEmpty: "leave it out to reach every other member."
        )
        guard text.upperBound < reader.bytes.count else { return names }
        if lists.count == Self.rememberedLists { lists.removeFirst() }
        lists.append((start..<reader.offset, names))
        return names
    }

    /// Reads an object whose values are strings.
    package mutating func tags(_ field: String) throws(Problem) -> [(String, String)] {
        try expect(.object, field, "an object of tags")
        try take { reader throws(JSONError) in try reader.enterObject() }
        var tags: [(String, String)] = []
        while let name = try nextInnerName() {
            tags.append((name, try string("\(field).\(name)")))
        }
        return tags
    }

    /// Reads a string or an array of strings; an empty string is refused.
    ///
    /// So is an empty array, unless `hint` is `nil`.
    package mutating func strings(
        _ field: String,
        of wanted: StaticString,
        ifEmpty hint: String?
    ) throws(Problem) -> [String] {
        guard try kind() == .array else { return [try name(field, wanted)] }
        var names: [String] = []
        try take { reader throws(JSONError) in try reader.enterArray() }
        while try take({ reader throws(JSONError) in try reader.nextElement() }) {
            names.append(try name(field, wanted))
        }
        if names.isEmpty, let hint {
            throw .invalidRequest(
                field: field,
                reason: "\(field) is an empty array; \(hint)"
            )
        }
        return names
    }

    /// Reads a value of any kind and removes its white space.
    package mutating func compactValue() throws(Problem) -> [UInt8] {
        try take { reader throws(JSONError) in try reader.compactValue() }
    }

    mutating func appendCompactValue(to output: inout [UInt8]) throws(Problem) {
        try take { reader throws(JSONError) in try reader.appendCompactValue(to: &output) }
    }

    private mutating func name(
        _ field: String,
        _ wanted: StaticString
    ) throws(Problem) -> String {
        try expect(.string, field, wanted)
        let name = try take { reader throws(JSONError) in try reader.string() }
        guard !name.isEmpty else {
            throw .invalidRequest(field: field, reason: "\(field) has an empty name.")
        }
        return name
    }

    private mutating func kind() throws(Problem) -> JSONKind {
        try take { reader throws(JSONError) in try reader.kind() }
    }

    private mutating func expect(
        _ expected: JSONKind,
        _ field: String,
        _ wanted: StaticString
    ) throws(Problem) {
        let kind = try kind()
        guard kind == expected else {
            throw .invalidRequest(
                field: field,
                reason: "\(field) must be \(wanted), not \(kind.phrase)."
            )
        }
    }

    private mutating func take<Value>(
        _ step: (inout JSONReader) throws(JSONError) -> Value
    ) throws(Problem) -> Value {
        do {
            return try step(&reader)
        } catch {
            throw Self.refusal(of: error, in: text)
        }
    }

    private static func refusal(of error: JSONError, in text: Range<Int>) -> Problem {
        let error: JSONError = error.relative(to: text.lowerBound)
        if error == .unexpectedEnd {
            let reason = "The body is not valid JSON: it ends too early, after \(text.count) bytes."
            return .invalidRequest(field: nil, reason: reason)
        }
        if case .duplicateKey(let key, _) = error {
            return .invalidRequest(field: key, reason: "The body is not valid JSON: \(error).")
        }
        return .invalidRequest(field: nil, reason: "The body is not valid JSON: \(error).")
    }
}
