// SPDX-License-Identifier: Apache-2.0

package import JSONText
import Messaging
import TextForms

/// The members of a JSON body that give the payload of a message, a broadcast or a job.
///
/// They append the payload to the caller's bytes, which may hold those of earlier lines.
package struct PayloadFields {
    package static let names = ["text", "json", "base64", "key", "value"]
    /// Those for which `null` counts as absent; `"json":null` alone is a payload.
    package static let optionalNames: [String] = names.filter { $0 != "json" }

    private var key: JSONString?
    private var value: UInt64?
    // Ranges of the caller's bytes.
    private var text: Range<Int>?
    private var json: Range<Int>?
    private var base64: Range<Int>?
    /// The number of these members that were read.
    private var count: Int = 0

    package init() {}

    /// Reads the value of a member; false if it gives no payload.
    package mutating func read(
        _ field: JSONString,
        from reader: inout JSONBodyReader,
        into bytes: inout [UInt8]
    ) throws(Problem) -> Bool {
        let start: Int = bytes.count
        switch field {
        case "text":
            let string: JSONString = try reader.checkedString("text")
            reader.lend(string) { bytes.append(contentsOf: $0) }
            text = start..<bytes.count
        case "key": key = try reader.checkedString("key")
        case "value": value = try reader.unsigned("value")
        case "json":
            try reader.appendCompactValue(to: &bytes)
            json = start..<bytes.count
        case "base64":
            guard let decoded = Base64.decode(digits: try reader.utf8("base64")) else {
                throw .invalidRequest(
                    field: "base64",
                    reason: "base64 must be bytes in base64 with padding (RFC 4648 §4)."
                )
            }
            if bytes.capacity == 0 { bytes = decoded } else { bytes += decoded }
            base64 = start..<bytes.count
        default: return false
        }
        count += 1
        return true
    }

    /// Leaves only the payload behind the earlier bytes; the body must give exactly one.
    package func complete(_ bytes: inout [UInt8], of reader: JSONBodyReader) throws(Problem) {
        switch (key, value) {
        case (nil, nil):
            // Beside other payloads that are null, `"json":null` is a forgotten one too.
            let isForgotten: Bool =
                !reader.nulls.isEmpty && null(in: bytes) != nil
                && reader.nulls.contains(where: Self.names.contains)
            if count != 1 || isForgotten { try choose(in: &bytes, pingPong: nil) }
        case (let key?, let value?):
            let start: Int = bytes.count
            reader.lend(key) { PingPongMessage.encode(key: $0, value: value, to: &bytes) }
            if count != 2 { try choose(in: &bytes, pingPong: start..<bytes.count) }
        case (_?, nil):
            throw .invalidRequest(field: "value", reason: "key needs value, a whole number.")
        case (nil, _?): throw .invalidRequest(field: "key", reason: "value needs key, a string.")
        }
    }

    /// The place of `json` if that is `null`.
    private func null(in bytes: [UInt8]) -> Range<Int>? {
        json.flatMap { bytes[$0].elementsEqual("null".utf8) ? $0 : nil }
    }

    private func choose(in bytes: inout [UInt8], pingPong: Range<Int>?) throws(Problem) {
        let candidates = [("key", pingPong), ("text", text), ("json", json), ("base64", base64)]
        var given: [(name: String, range: Range<Int>)] = candidates.compactMap { name, range in
            range.map { (name, $0) }
        }
        // Some generated clients write a null for what they were not given.
        let null: Range<Int>? = self.null(in: bytes)
        if null != nil { given.removeAll { $0.name == "json" } }
        guard !given.isEmpty else {
            throw .invalidRequest(
                field: nil,
                reason: "The message has no content; add text, json, base64, or key with value."
            )
        }
        guard given.count == 1, let null else {
            throw .invalidRequest(
                field: given[1].name,
                reason: "\(given[0].name) and \(given[1].name) cannot be combined; use one of them."
            )
        }
        bytes.removeSubrange(null)
    }
}
