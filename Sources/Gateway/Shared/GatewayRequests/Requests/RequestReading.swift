// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import HTTP1
package import HTTPServer
import TextForms

/// How to read a request's body.
package enum BodyType: Equatable {
    case json
    case bytes

    /// The media types of JSON lines.
    package static let ofLines: [String] = [
        "application/x-ndjson", "application/ndjson", "application/jsonl",
    ]

    private static let names = ["application/json", "application/octet-stream"]

    /// Refuses a body with a content coding; a refusal names the `accepted` types.
    ///
    /// A body without a type counts as JSON, and so does the type that `curl -d` sends by itself.
    package init(_ request: Request, accepted: [String] = Self.names) throws(Problem) {
        try request.requireNoCoding()
        // The usual spelling needs no parsing.
        guard !request.head.fields.has(.contentType, "application/json"),
            let field = request.head.fields[.contentType]
        else {
            self = .json
            return
        }
        let type = field.part(before: ";").withoutOuterSpace.lowercased()
        switch type {
        case "application/json", "application/x-www-form-urlencoded", "": self = .json
        case "application/octet-stream": self = .bytes
        default:
            guard type.hasPrefix("application/"), type.hasSuffix("+json") else {
                throw .unsupportedMediaType(type, accepted: accepted)
            }
            self = .json
        }
    }
}

extension Request {
    /// Refuses a body that is compressed.
    package func requireNoCoding() throws(Problem) {
        if let coding = head.fields[.contentEncoding], coding.lowercased() != "identity" {
            throw .unsupportedContentCoding(coding)
        }
    }

    /// Refuses a body that is not read as JSON.
    package func requireJSON() throws(Problem) {
        let accepted = ["application/json"]
        guard try BodyType(self, accepted: accepted) == .json else {
            throw .unsupportedMediaType("application/octet-stream", accepted: accepted)
        }
    }

    /// Refuses a body that says anything; `what` needs none.
    package func requireNoMembers(of what: String) throws(Problem) {
        guard !body.isEmpty else { return }
        try requireJSON()
        var reader = try JSONBodyReader(body)
        guard let name = try reader.nextName() else { return }
        throw .invalidRequest(
            field: name,
            reason: ReleasedWords.unknownField + " \"\(name)\"; send \(what) without a body."
        )
    }
}

/// The text of a JSON body, as editors, shells and forms leave it.
package enum BodyText {
    private static let mark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// Returns where the JSON in this part of a body is.
    ///
    /// Skips a byte-order mark, which RFC 8259 §8.1 allows readers to ignore. Refuses UTF-16 and
    /// forms with a sentence that names them: JSON's own error would only name a byte.
    package static func json(in range: Range<Int>, of body: [UInt8]) throws(Problem) -> Range<Int> {
        let start: Int = range.lowerBound
        if range.count >= 2, body[start] == UInt8(ascii: "{"), body[start + 1] != 0 { return range }
        if isWide(body[range]) {
            throw .invalidRequest(
                field: nil,
                reason: "The body is in UTF-16 or UTF-32; send JSON in UTF-8."
            )
        }
        if isForm(body[range]) {
            throw .invalidRequest(
                field: nil,
                reason: "The body is a form; send JSON instead, such as {\"name\":\"value\"}."
            )
        }
        return body[range].starts(with: mark) ? range.dropFirst(mark.count) : range
    }

    /// Whether the text begins with the mark of UTF-16, or with a character that has a zero byte,
    /// as JSON's first one has in UTF-16 and UTF-32 (RFC 4627 §3).
    private static func isWide(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard bytes.count >= 2 else { return false }
        let start = (bytes[bytes.startIndex], bytes[bytes.startIndex + 1])
        return start == (0xFF, 0xFE) || start == (0xFE, 0xFF) || start.0 == 0 || start.1 == 0
    }

    /// Whether the text begins with a name and an equals sign, as `curl -d name=value` sends it.
    private static func isForm(_ bytes: ArraySlice<UInt8>) -> Bool {
        let name = bytes.prefix { byte in
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "a")...UInt8(ascii: "z"):
                true
            default: "-._~+%*[]".utf8.contains(byte)
            }
        }
        return !name.isEmpty && bytes[name.endIndex...].first == UInt8(ascii: "=")
    }
}

/// Parameters that several routes have.
extension Query {
    /// Refuses all parameters but these: a misspelt one must not silently mean something else.
    package func allow(_ names: String...) throws(Problem) {
        for pair in pairs where !names.contains(pair.name) {
            throw .unknownParameter(pair.name, known: names)
        }
    }

    /// The value of a parameter that may be given once; `nil` without it.
    package func single(_ name: String) throws(Problem) -> String? {
        let values = all(name)
        guard values.count <= 1 else {
            throw .invalidRequest(field: name, reason: "\(name) is given twice; use it once.")
        }
        return values.first
    }

    /// The value of a parameter that is true or false; `nil` without it.
    package func flag(_ name: String) throws(Problem) -> Bool? {
        guard let text = try single(name) else { return nil }
        guard let value = Bool(text) else {
            throw .invalidRequest(field: name, reason: "\(name) must be true or false.")
        }
        return value
    }

    /// The number of a message or event in a parameter that may be given once.
    package func sequenceNumber(_ name: String) throws(Problem) -> UInt64? {
        guard let text = try single(name) else { return nil }
        return try SequenceText.read(text, field: name)
    }

    /// The parameter `since`, a duration back from `now` or a point in time; both in milliseconds
    /// since 1970.
    package func since(now: Int64) throws(Problem) -> Int64? {
        guard let text = try single("since") else { return nil }
        if let duration = Duration(unlimited: text) {
            return now - Int64(duration / .milliseconds(1))
        }
        guard let time = Timestamp.unixMilliseconds(rfc3339: text) else {
            throw .invalidRequest(
                field: "since",
                reason: "since must be a duration, such as 1h for the last hour, or a time, such "
                    + "as \(Timestamp.rfc3339(unixMilliseconds: now - 3_600_000))."
            )
        }
        guard time <= now else {
            throw .invalidRequest(
                field: "since",
                reason: "since must be in the past; the node's time is "
                    + "\(Timestamp.rfc3339(unixMilliseconds: now))."
            )
        }
        return time
    }

    /// The parameter `limit`: the most entries of a list.
    package func limit(atMost greatest: Int) throws(Problem) -> Int? {
        guard let text = try single("limit") else { return nil }
        guard let limit = Int(digits: text), (1...greatest).contains(limit) else {
            throw .invalidRequest(
                field: "limit",
                reason: "limit must be a whole number from 1 to \(greatest)."
            )
        }
        return limit
    }

    /// The parameter `wait`: how long the request may wait for news.
    package func wait() throws(Problem) -> Duration? {
        guard let text = try single("wait") else { return nil }
        guard let wait = Duration(text: text), wait <= GatewaySettings.longestWait else {
            throw .invalidRequest(
                field: "wait",
                reason: "wait must be a duration such as 500ms, 30s or 2m, at most "
                    + "\(GatewaySettings.longestWait.text)."
            )
        }
        return wait
    }

    /// The only parameter `timeout`, from `1ms` to `60s`.
    package func timeout(standard: Duration) throws(Problem) -> Duration {
        try allow("timeout")
        guard let text = try single("timeout") else { return standard }
        return try Duration.timeout(text)
    }
}

extension Duration {
    private static let timeouts = Duration.milliseconds(1) ... .seconds(60)

    /// Reads the `timeout` of a request.
    package static func timeout(_ text: String) throws(Problem) -> Duration {
        guard let timeout = Duration(text: text), timeouts.contains(timeout) else {
            throw .invalidRequest(
                field: "timeout",
                reason: "timeout must be a duration such as 500ms or 10s, from "
                    + "\(timeouts.lowerBound.text) to \(timeouts.upperBound.text)."
            )
        }
        return timeout
    }

    /// Reads a duration within a range; a refusal shows `example`.
    package static func read(
        _ text: String,
        field: String,
        in range: ClosedRange<Duration>,
        example: String
    ) throws(Problem) -> Duration {
        guard let duration = Duration(unlimited: text), range.contains(duration) else {
            throw .invalidRequest(
                field: field,
                reason: "\(field) must be a duration from \(range.lowerBound.text) to "
                    + "\(range.upperBound.text), such as \(example)."
            )
        }
        return duration
    }
}

/// Numbers of messages and events, as clients give them back.
package enum SequenceText {
    package static func read(_ text: String, field: String) throws(Problem) -> UInt64 {
        guard let number = UInt64(digits: text) else {
            throw .invalidRequest(
                field: field,
                reason: "\(field) must be the number of a message or event: a whole number from 0 "
                    + "to 18446744073709551615."
            )
        }
        return number
    }
}

extension FixedWidthInteger {
    /// Reads digits only, without a sign.
    package init?(digits text: String) {
        guard text.utf8.first != UInt8(ascii: "+"), text.utf8.first != UInt8(ascii: "-") else {
            return nil
        }
        self.init(text)
    }
}

extension HeaderFields {
    /// Whether `Accept` names `text/html`, as that of browsers does (RFC 9110 §12.5.1).
    package var acceptsHTML: Bool {
        values(of: "Accept").contains { field in
            field.parts(separatedBy: ",").contains { range in
                let parts = range.parts(separatedBy: ";").map { part in
                    String(part.filter { $0 != " " && $0 != "\t" }).lowercased()
                }
                let isRefused = parts.dropFirst().contains { part in
                    part.hasPrefix("q=0") && part.dropFirst(3).allSatisfy { $0 == "0" || $0 == "." }
                }
                return parts.first == "text/html" && !isRefused
            }
        }
    }
}
