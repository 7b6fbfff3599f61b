// SPDX-License-Identifier: Apache-2.0

/// A JSON value of metadata or a merge patch: objects by their members, other values as spelt.
package enum JSONTree: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        package let key: String
        package var value: JSONTree

        package init(key: String, value: JSONTree) {
            self.key = key
            self.value = value
        }

        /// Compares the bytes of keys; `==` would also equate other spellings of a character.
        package func isCalled(_ name: String) -> Bool { key.utf8.elementsEqual(name.utf8) }
    }

    case object([Member])
    /// The bytes of any other value, without white space.
    case other([UInt8])

    /// Reads the next value; the reader limits the depth.
    package init(in reader: inout JSONReader) throws(JSONError) {
        guard try reader.kind() == .object else {
            self = .other(try reader.compactValue())
            return
        }
        var members: [Member] = []
        try reader.enterObject()
        while let key = try reader.nextKey() {
            members.append(Member(key: key, value: try JSONTree(in: &reader)))
        }
        self = .object(members)
    }

    /// The value of an object's member.
    package subscript(key: String) -> JSONTree? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.isCalled(key) }?.value
    }

    private static let null = JSONTree.other(Array("null".utf8))
    package static let `true` = JSONTree.other(Array("true".utf8))

    package static func string(_ text: String) -> JSONTree {
        var json = JSONWriter(capacity: text.utf8.count + 2)
        json.string(text)
        return .other(json.bytes)
    }

    /// The characters of a string; `nil` for any other value.
    package var string: String? {
        guard case .other(let bytes) = self else { return nil }
        var reader = JSONReader(bytes)
        return try? reader.string()
    }

    /// The elements of an array; `nil` for any other value.
    package var elements: [JSONTree]? {
        guard case .other(let bytes) = self else { return nil }
        var reader = JSONReader(bytes)
        var elements: [JSONTree] = []
        do throws(JSONError) {
            try reader.enterArray()
            while try reader.nextElement() { elements.append(try JSONTree(in: &reader)) }
            return elements
        } catch {
            return nil
        }
    }

    /// The value as the text of a tag: a string's characters, or a number or Boolean as spelt.
    package var text: String? {
        guard case .other(let bytes) = self, bytes.first != UInt8(ascii: "["), !isNull else {
            return nil
        }
        return string ?? String(decoding: bytes, as: UTF8.self)
    }

    private var isNull: Bool { self == Self.null }

    /// Applies a merge patch to this value (RFC 7396 §2), in time proportional to both.
    package func merged(with patch: JSONTree) -> JSONTree {
        guard case .object(let changes) = patch else { return patch }
        var present: [Member] = []
        if case .object(let members) = self { present = members }
        // `nil` in place of a removed member: to close the gap each time would move all the others.
        var members: [Member?] = present
        // Looked up instead of searched: a patch of 1 MiB has 100,000 keys.
        let indices = Dictionary(
            present.enumerated().map { (Array($1.key.utf8), $0) },
            uniquingKeysWith: { first, _ in first }
        )
        for change in changes {
            let index = indices.isEmpty ? nil : indices[Array(change.key.utf8)]
            if let index {
                members[index] =
                    change.value.isNull
                    ? nil
                    : Member(
                        key: present[index].key,
                        value: present[index].value.merged(with: change.value)
                    )
            } else if !change.value.isNull {
                // Nulls within a new member are dropped as well.
                let value = JSONTree.object([]).merged(with: change.value)
                members.append(Member(key: change.key, value: value))
            }
        }
        return .object(members.compactMap { $0 })
    }

    /// The JSON text, without white space.
    package var bytes: [UInt8] {
        var json = JSONWriter(capacity: 512)
        write(to: &json)
        return json.bytes
    }

    package func write(to json: inout JSONWriter) {
        switch self {
        case .other(let bytes): json.raw(bytes[...])
        case .object(let members):
            json.openObject()
            for member in members {
                json.key(member.key)
                member.value.write(to: &json)
            }
            json.closeObject()
        }
    }
}

/// For the bodies that pingctl decodes. A `Decoder` hides the order of keys and the spelling of
/// numbers, so the keys are sorted. Integers are exact from −2^63 to 2^64−1.
extension JSONTree: Decodable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        func spelling<Value: Decodable & CustomStringConvertible>(_: Value.Type) -> String? {
            (try? container.decode(Value.self))?.description
        }
        if container.decodeNil() {
            self = .null
        } else if let text = try? container.decode(String.self) {
            self = .string(text)
        } else if let word = spelling(Bool.self) ?? spelling(UInt64.self) ?? spelling(Int64.self)
            ?? spelling(Double.self)
        {
            self = .other(Array(word.utf8))
        } else if let elements = try? container.decode([JSONTree].self) {
            var json = JSONWriter()
            json.openArray()
            for element in elements { element.write(to: &json) }
            json.closeArray()
            self = .other(json.bytes)
        } else {
            let members = try container.decode([String: JSONTree].self)
            self = .object(members.sorted { $0.key < $1.key }.map { Member(key: $0, value: $1) })
        }
    }
}
