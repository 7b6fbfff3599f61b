// SPDX-License-Identifier: Apache-2.0

package import HTTP1
import TextForms

/// The value of `Idempotency-Key`, by which a repeated request is recognised
/// (draft-ietf-httpapi-idempotency-key-header).
package struct IdempotencyKey: Equatable, Sendable {
    /// The header of a response that is sent again.
    package static let replayedField: String = "Idempotency-Replayed"
    package static let field = "Idempotency-Key"
    /// The longest key in bytes, without quotation marks; the draft sets no limit.
    static let limitBytes = 255

    package let text: String

    /// Reads the header field; `nil` if the request has none.
    ///
    /// The key is a string of RFC 8941; its quotation marks may be missing, since many users of
    /// `curl` leave them out.
    package init?(_ fields: HeaderFields) throws(Problem) {
        guard let value = fields[Self.field] else { return nil }
        guard fields.values(of: Self.field).count == 1 else {
            throw Self.refusal("is repeated")
        }
        text = try Self.unquoted(value)
    }

    private static func unquoted(_ value: String) throws(Problem) -> String {
        var bytes = Array(value.utf8)
        if bytes.first == UInt8(ascii: "\"") {
            guard bytes.count >= 2, bytes.last == UInt8(ascii: "\"") else {
                throw refusal("begins with a quotation mark, but does not end with one")
            }
            bytes = try unescaped(bytes[1..<(bytes.count - 1)])
        }
        guard !bytes.isEmpty else { throw refusal("is empty") }
        guard bytes.count <= limitBytes else {
            throw refusal("has \(bytes.count) bytes; the limit is \(limitBytes)")
        }
        guard bytes.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            throw refusal("must be visible ASCII characters without spaces")
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Removes the escapes of RFC 8941, which exist for quotation marks and backslashes only.
    private static func unescaped(_ bytes: ArraySlice<UInt8>) throws(Problem) -> [UInt8] {
        let (quotationMark, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        var plain: [UInt8] = []
        var rest = bytes.makeIterator()
        while var byte = rest.next() {
            guard byte != quotationMark else {
                throw refusal("has an unescaped quotation mark in the middle")
            }
            if byte == backslash {
                guard let escaped = rest.next() else {
                    throw refusal("ends with an incomplete escape")
                }
                guard escaped == quotationMark || escaped == backslash else {
                    throw refusal("has an invalid escape; only \\\" and \\\\ are allowed")
                }
                byte = escaped
            }
            plain.append(byte)
        }
        return plain
    }

    private static func refusal(_ reason: String) -> Problem {
        .invalidRequest(field: field, reason: "\(field) \(reason).")
    }
}
