// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// A JSON body of the API: the API server writes it, and pingctl decodes the same type.
///
/// A body needs only its properties. They are written in the order of their declaration, without
/// those that are `nil`, with a `Double` rounded to thousandths and a dictionary sorted by key.
package protocol APIBody: Codable, Equatable, Sendable {
    /// Writes the body; implement it only for other bytes, or where `BodyEncoder` is too slow.
    func write(to json: inout JSONWriter)
}

extension APIBody {
    package func write(to json: inout JSONWriter) { BodyEncoder.write(self, to: &json) }
}

/// Bodies within a body; `nil` leaves the member out.
extension JSONWriter {
    mutating func member(_ name: StaticString, _ body: (some APIBody)?) {
        guard let body else { return }
        key(name)
        body.write(to: &self)
    }

    mutating func member(_ name: StaticString, _ bodies: [some APIBody]?) {
        guard let bodies else { return }
        key(name)
        openArray()
        for body in bodies { body.write(to: &self) }
        closeArray()
    }
}

/// Any JSON value, such as a member's metadata.
///
/// Integers are exact from −2^63 to 2^64−1. A `Decoder` hides the order of keys and the spelling
/// of numbers; the API server must keep both, and reads a `JSONTree` instead.
package enum JSONValue: Equatable, Sendable {
    case null
    case bool(Bool)
    case unsigned(UInt64)
    /// Below zero.
    case negative(Int64)
    /// With a fraction or an exponent, or too large for the integers.
    case double(Double)
    case string(String)
    case array([JSONValue])
    /// The keys are sorted.
    case object([Field])

    /// One key of an object and its value.
    package struct Field: Equatable, Sendable {
        package let key: String
        package let value: JSONValue
    }
}

extension JSONValue: Decodable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Bool.self) {
            self = .bool(value)
        } else if let value = try? container.decode(UInt64.self) {
            self = .unsigned(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .negative(value)
        } else if let value = try? container.decode(Double.self) {
            self = .double(value)
        } else if let value = try? container.decode(String.self) {
            self = .string(value)
        } else if let values = try? container.decode([JSONValue].self) {
            self = .array(values)
        } else {
            let fields = try container.decode([String: JSONValue].self)
            self = .object(fields.sorted { $0.key < $1.key }.map { Field(key: $0, value: $1) })
        }
    }
}
