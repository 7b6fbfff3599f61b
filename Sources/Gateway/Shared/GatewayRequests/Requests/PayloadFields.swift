// SPDX-License-Identifier: Apache-2.0

package import JSONText
import Messaging

/// The members of a JSON body that give the payload of a message, a broadcast or a job.
package struct PayloadFields {
    package static let names = ["text", "json", "base64", "key", "value"]

    private var key: String?
    private var value: UInt64?
    private var text: [UInt8]?
    private var json: [UInt8]?
    private var base64: [UInt8]?
    /// The number of these members that were read.
    private var count: Int = 0

    /// Reads the value of a member; false if it gives no payload.
    package init() {}

    package mutating func read(_ field: JSONString, from reader: inout JSONBodyReader)
        throws(Problem)
        -> Bool
    {
        switch field {
        case "text": text = try reader.utf8("text")
        case "key": key = try reader.string("key")
        case "value": value = try reader.unsigned("value")
        case "json": json = try reader.compactValue()
        case "base64":
            base64 = Base64.decode(digits: try reader.utf8("base64"))
            guard base64 != nil else {
                throw .invalidRequest(
                    field: "base64",
                    reason: "base64 must be bytes in base64 with padding (RFC 4648 §4)."
                )
            }
        default: return false
        }
        count += 1
        return true
    }

    /// The payload; the body must give exactly one.
    package var payload: [UInt8] {
        get throws(Problem) {
            // The usual case needs no list.
            if count == 1, let payload = text ?? json ?? base64 { return payload }
            if count == 2, let key, let value {
                return PingPongMessage(key: key, value: value).encoded()
            }
            let candidates = [
                ("key", try pingPong), ("text", text), ("json", json), ("base64", base64),
            ]
            var given = candidates.filter { $0.1 != nil }
            // Some generated clients write a null for what they were not given.
            if given.count > 1 { given.removeAll { $0.1 == Array("null".utf8) && $0.0 == "json" } }
            guard let payload = given.first?.1 else {
                throw .invalidRequest(
                    field: nil,
                    reason: "The message has no content; add text, json, base64, or key with value."
                )
            }
            guard given.count == 1 else {
                throw .invalidRequest(
                    field: given[1].0,
                    reason: "\(given[0].0) and \(given[1].0) cannot be combined; use one of them."
                )
            }
            return payload
        }
    }

    private var pingPong: [UInt8]? {
        get throws(Problem) {
            switch (key, value) {
            case (nil, nil): return nil
            case (let key?, let value?): return PingPongMessage(key: key, value: value).encoded()
            case (_?, nil):
                throw .invalidRequest(field: "value", reason: "key needs value, a whole number.")
            case (nil, _?):
                throw .invalidRequest(field: "key", reason: "value needs key, a string.")
            }
        }
    }
}
