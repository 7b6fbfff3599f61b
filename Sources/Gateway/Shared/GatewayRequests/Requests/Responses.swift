// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
package import HTTP1
package import HTTPServer
package import JSONText
import TextForms

/// Makes the responses that all routes have in common.
extension Response {
    private static let fieldsOfJSON: HeaderFields = [
        "Content-Type": "application/json", "Cache-Control": "no-store",
    ]

    /// Makes a response that no cache may keep: the JSON and a line feed for terminals.
    package init(_ status: HTTPStatus = .ok, json: consuming JSONWriter) {
        json.endLine()
        self.init(status, fields: Self.fieldsOfJSON, body: json.bytes)
    }

    /// Makes the same response from a body of the API; `capacity` is its size, about.
    package init(_ status: HTTPStatus = .ok, json body: some APIBody, capacity: Int = 256) {
        var json = JSONWriter(capacity: capacity)
        body.write(to: &json)
        self.init(status, json: consume json)
    }
}

extension JSONWriter {
    package mutating func write(_ body: some APIBody) { body.write(to: &self) }
}

/// Strong validators of responses (RFC 9110 §8.8.3).
package enum EntityTag {
    /// Whether an `If-None-Match` names the current tag, so that the client's copy is still good
    /// (RFC 9110 §13.1.2; the comparison is weak).
    package static func isFresh(_ fields: HeaderFields, tag: @autoclosure () -> String) -> Bool {
        guard fields.contains("If-None-Match") else { return false }
        let current = tag()
        for field in fields.values(of: "If-None-Match") {
            for candidate in field.parts(separatedBy: ",") {
                let tag = candidate.withoutOuterSpace
                if tag == "*" || tag == current || tag == "W/" + current { return true }
            }
        }
        return false
    }
}

extension [UInt8] {
    /// Reads one member of a response of the API, if these bytes are a JSON object that has it.
    package func member<Value>(_ name: String, _ read: (inout JSONReader) -> Value?) -> Value? {
        var reader = JSONReader(self)
        guard (try? reader.enterObject()) != nil else { return nil }
        while let key = try? reader.nextKey() {
            if key == name { return read(&reader) }
            guard (try? reader.skip()) != nil else { break }
        }
        return nil
    }
}

extension HeaderFields {
    /// Names the member that this node has chosen for a request.
    package mutating func nameMember(_ member: String) {
        set("Pingd-Member", ViaName.token(of: member))
    }

    /// Names the third member in a response that has taken a detour.
    package mutating func nameDetour(through relay: String?) {
        if let relay { set("Pingd-Detour", ViaName.token(of: relay)) }
    }
}
