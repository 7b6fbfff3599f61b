// SPDX-License-Identifier: Apache-2.0

import JSONText

/// The members of a JSON object in a request.
///
/// Each is removed when it is read, so `finish` finds those that would be ignored.
struct SQSParameters: Sendable {
    // Without both conformances, a plain `swift build` finds a cycle when it infers them.
    enum Value: Sendable {
        case text([UInt8])
        case number(String)
        case list([Value])
        case object(SQSParameters)
        case flag
    }

    /// Ten times the values of the largest batch.
    private static let valueLimit: Int = 5_000

    /// Without those that are `null`.
    private(set) var members: [(name: String, value: Value)] = []

    private init() {}

    init(parsing body: [UInt8]) throws(SQSError) {
        var reader = JSONReader(body, maximumDepth: 8)
        var room: Int = Self.valueLimit
        let value: Value?
        do throws(JSONError) {
            value = body.isEmpty ? .object(SQSParameters()) : try Self.value(&reader, &room)
            if room > 0 { try reader.finish() }
        } catch {
            throw SQSError(.serialization, "The body is not valid JSON: \(error).")
        }
        guard room > 0 else { throw .invalid("The body has \(Self.valueLimit) values or more.") }
        guard case .object(let parameters)? = value else {
            throw SQSError(.serialization, "The body must be a JSON object.")
        }
        self = parameters
    }

    /// Stops when there is no more `room`.
    private static func value(_ reader: inout JSONReader, _ room: inout Int) throws(JSONError)
        -> Value?
    {
        room -= 1
        switch try reader.kind() {
        case .string: return .text(try reader.utf8())
        case .number: return .number(try reader.number().text)
        case .bool:
            _ = try reader.bool()
            return .flag
        case .null:
            try reader.null()
            return nil
        case .array:
            var items: [Value] = []
            try reader.enterArray()
            while room > 0, try reader.nextElement() {
                if let item = try value(&reader, &room) { items.append(item) }
            }
            return .list(items)
        case .object:
            var object = SQSParameters()
            try reader.enterObject()
            while room > 0, let name = try reader.nextKey() {
                if let member = try value(&reader, &room) { object.members.append((name, member)) }
            }
            return .object(object)
        }
    }

    mutating func take(_ name: String) -> Value? {
        members.firstIndex { $0.name == name }.map { members.remove(at: $0).value }
    }

    private static func mistyped(_ name: String, _ kind: String) -> SQSError {
        SQSError(.serialization, "\(name.excerpt) must be \(kind).")
    }

    static func missing(_ name: String) -> SQSError {
        SQSError(.missingParameter, "The request must contain the parameter \(name).")
    }

    mutating func bytes(_ name: String) throws(SQSError) -> [UInt8]? {
        guard let value = take(name) else { return nil }
        guard case .text(let bytes) = value else { throw Self.mistyped(name, "a string") }
        return bytes
    }

    mutating func text(_ name: String) throws(SQSError) -> String? {
        try bytes(name).map { String(decoding: $0, as: UTF8.self) }
    }

    mutating func requiredText(_ name: String) throws(SQSError) -> String {
        guard let text = try text(name), !text.isEmpty else { throw Self.missing(name) }
        return text
    }

    mutating func number(_ name: String, in range: ClosedRange<Int>) throws(SQSError) -> Int? {
        guard let value = take(name) else { return nil }
        guard case .number(let text) = value else { throw Self.mistyped(name, "a number") }
        guard let number = Int(text), range.contains(number) else {
            throw .invalid(
                "\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound)."
            )
        }
        return number
    }

    mutating func seconds(_ name: String, atMost limit: Int) throws(SQSError) -> Duration? {
        try number(name, in: 0...limit).map { .seconds($0) }
    }

    mutating func texts(_ name: String) throws(SQSError) -> [String] {
        try list(name).map { item throws(SQSError) in
            guard case .text(let bytes) = item else {
                throw Self.mistyped(name, "an array of strings")
            }
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    mutating func objects(_ name: String) throws(SQSError) -> [SQSParameters] {
        try list(name).map { item throws(SQSError) in
            guard case .object(let object) = item else {
                throw Self.mistyped(name, "an array of objects")
            }
            return object
        }
    }

    /// Empty if the parameter is missing, like `object`.
    mutating func list(_ name: String) throws(SQSError) -> [Value] {
        switch take(name) {
        case nil: return []
        case .list(let items): return items
        default: throw Self.mistyped(name, "an array")
        }
    }

    mutating func object(_ name: String) throws(SQSError) -> SQSParameters {
        switch take(name) {
        case nil: return SQSParameters()
        case .object(let object): return object
        // PHP writes an empty map like this.
        case .list(let items) where items.isEmpty: return SQSParameters()
        default: throw Self.mistyped(name, "an object")
        }
    }

    func finish() throws(SQSError) {
        guard let name = members.first?.name else { return }
        throw .invalid("pingd does not know the parameter \(name.excerpt); leave it out.")
    }
}
