// SPDX-License-Identifier: Apache-2.0

import JSONText

/// Writes an `Encodable` value with a `JSONWriter`; it is behind `APIBody.write(to:)`.
///
/// Unlike Foundation's encoder, it keeps the order in which the properties are declared.
final class BodyEncoder: Encoder {
    private var json = JSONWriter(capacity: 0)
    /// The open containers, the innermost last; `Encoder` has no call that closes one.
    private var openContainers: [JSONKind] = []

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    /// Appends the properties of a body to `json`, as an object.
    static func write(_ body: some Encodable, to json: inout JSONWriter) {
        let encoder = BodyEncoder()
        swap(&encoder.json, &json)
        encoder.writeContents(of: body)
        swap(&encoder.json, &json)
    }

    private func write(_ value: some Encodable) {
        switch value {
        case let text as String: json.string(text)
        case let flag as Bool: json.bool(flag)
        case let number as Double: json.decimal(number)
        case let number as Float: json.decimal(Double(number))
        case let number as any BinaryInteger: json.raw(ArraySlice(number.description.utf8))
        case let body as any APIBody: body.write(to: &json)
        case let dictionary as [String: any Encodable]:
            json.openObject()
            for (key, value) in dictionary.sorted(by: { $0.key < $1.key }) {
                json.key(key)
                write(value)
            }
            json.closeObject()
        default: writeContents(of: value)
        }
    }

    private func writeContents(of value: some Encodable) {
        let depth = openContainers.count
        // The containers never throw, so neither does a synthesised `encode(to:)`.
        try? value.encode(to: self)
        closeContainers(downTo: depth)
    }

    private func closeContainers(downTo depth: Int) {
        while openContainers.count > depth {
            if openContainers.removeLast() == .object {
                json.closeObject()
            } else {
                json.closeArray()
            }
        }
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        json.openObject()
        openContainers.append(.object)
        return KeyedEncodingContainer(Fields<Key>(encoder: self, depth: openContainers.count))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        json.openArray()
        openContainers.append(.array)
        return Elements(encoder: self, depth: openContainers.count)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer {
        Elements(encoder: self, depth: openContainers.count)
    }

    /// The fields of an object.
    private struct Fields<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: BodyEncoder
        let depth: Int

        var codingPath: [any CodingKey] { [] }

        /// Ends the previous field, and returns the encoder for the value of the next.
        private func next(_ key: String) -> BodyEncoder {
            encoder.closeContainers(downTo: depth)
            encoder.json.key(key)
            return encoder
        }

        func encode(_ value: some Encodable, forKey key: Key) { next(key.stringValue).write(value) }
        func encodeNil(forKey key: Key) { next(key.stringValue).json.null() }
        func superEncoder() -> any Encoder { next("super") }
        func superEncoder(forKey key: Key) -> any Encoder { next(key.stringValue) }

        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type,
            forKey key: Key
        ) -> KeyedEncodingContainer<Nested> {
            next(key.stringValue).container(keyedBy: type)
        }

        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            next(key.stringValue).unkeyedContainer()
        }
    }

    /// The elements of an array, or a single value.
    private struct Elements: UnkeyedEncodingContainer, SingleValueEncodingContainer {
        let encoder: BodyEncoder
        let depth: Int
        var count = 0

        var codingPath: [any CodingKey] { [] }

        /// Ends the previous element, and returns the encoder for the next.
        private mutating func next() -> BodyEncoder {
            encoder.closeContainers(downTo: depth)
            count += 1
            return encoder
        }

        mutating func encode(_ value: some Encodable) { next().write(value) }
        mutating func encodeNil() { next().json.null() }
        mutating func superEncoder() -> any Encoder { next() }

        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) -> KeyedEncodingContainer<Nested> {
            next().container(keyedBy: type)
        }

        mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
            next().unkeyedContainer()
        }
    }
}
