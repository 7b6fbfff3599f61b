// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayRequests
import JSONText

/// The reply of the method `pingd.findings` (docs/internals/shared-findings.md).
extension SharedFindings {
    var json: [UInt8] {
        var json = JSONWriter(capacity: 64 + 512 * findings.count)
        json.openObject()
        json.key("findings")
        json.openArray()
        for finding in findings { json.write(finding) }
        json.closeArray()
        json.member("unchecked", unchecked)
        if let incarnation { json.member("incarnation", UInt64(incarnation)) }
        if keepsLosses { json.member("keepsLosses", true) }
        json.closeObject()
        return json.bytes
    }

    /// Reads what another member has sent, and ignores what it does not know.
    init(json bytes: [UInt8]) throws(JSONError) {
        var json = JSONReader(bytes, maximumDepth: 8)
        self.init()
        try json.enterObject()
        while let key = try json.nextKey() {
            switch key {
            case "findings":
                findings = try json.array(atMost: Self.findingLimit) { json throws(JSONError) in
                    try FindingBody(from: &json)
                }
            case "incarnation":
                incarnation = try json.number().unsigned.flatMap(UInt32.init(exactly:))
            case "keepsLosses": keepsLosses = try json.bool()
            case "unchecked": unchecked = try json.texts(atMost: Self.gapLimit, ofBytes: 512)
            default: try json.skip()
            }
        }
        try json.finish()
    }
}

extension FindingBody {
    /// Reads another member's finding; a severity of a later release counts as a warning.
    init(from json: inout JSONReader) throws(JSONError) {
        self.init(code: "", severity: Severity.note.rawValue, summary: "", advice: "")
        try json.enterObject()
        while let key = try json.nextKey() {
            switch key {
            case "code": code = try json.text(atMost: 64)
            case "severity":
                severity = (Severity(rawValue: try json.text(atMost: 16)) ?? .warning).rawValue
            case "member": member = try json.text(atMost: 512)
            case "members": members = try json.texts(atMost: 20, ofBytes: 512)
            case "subject": subject = try json.text(atMost: 512)
            case "since":
                since = Timestamp.unixMilliseconds(rfc3339: try json.text(atMost: 64))
                    .map { Timestamp.rfc3339(unixMilliseconds: $0) }
            case "summary": summary = try json.text(atMost: 1_024)
            case "advice": advice = try json.text(atMost: 1_024)
            case "evidence": evidence = try json.texts(atMost: 8, ofBytes: 512)
            default: try json.skip()
            }
        }
    }
}

extension JSONReader {
    /// Reads a string, and cuts off what is longer than `limit` bytes.
    mutating func text(atMost limit: Int) throws(JSONError) -> String {
        let text = try string()
        guard text.utf8.count > limit else { return text }
        return String(decoding: text.utf8.prefix(limit), as: UTF8.self)
    }

    mutating func texts(atMost limit: Int, ofBytes bytes: Int) throws(JSONError) -> [String] {
        try array(atMost: limit) { json throws(JSONError) in try json.text(atMost: bytes) }
    }

    /// Reads an array, and leaves out what comes after `limit` elements.
    mutating func array<Element>(
        atMost limit: Int,
        _ element: (inout JSONReader) throws(JSONError) -> Element
    ) throws(JSONError) -> [Element] {
        var elements: [Element] = []
        try enterArray()
        while try nextElement() {
            if elements.count < limit {
                elements.append(try element(&self))
            } else {
                try skip()
            }
        }
        return elements
    }
}
