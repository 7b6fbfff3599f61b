// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText
import TextForms

/// A response of a CA that speaks ACME (RFC 8555).
package struct ACMEResponse: Equatable, Sendable {
    /// Most bytes of a body; a chain of certificates has a few thousand.
    package static let bodyLimit: Int = 128 << 10

    package var status: Int
    package var location: String?
    /// The seconds of `Retry-After`.
    package var retryAfter: Int64?
    package var body: [UInt8]

    package init(_ status: Int, location: String? = nil, retryAfter: Int64? = nil, body: [UInt8]) {
        self.status = status
        self.location = location
        self.retryAfter = retryAfter
        self.body = body
    }

    package var isSuccess: Bool { (200..<300).contains(status) }
    var document: Document { Document(body) }

    /// The last part of the type of a problem, such as `badNonce` (RFC 8555 §6.7).
    package var problemType: String? { isSuccess ? nil : document.problemType }

    /// What a response with an error means for an order.
    package var failure: OrderFailure {
        var failure = OrderFailure(problem: document, status: status)
        failure.retryAfter = retryAfter
        // Boulder answers so for a paused account; its limits that end come with a time.
        if problemType == "rateLimited", retryAfter == nil { failure.remedy = .person }
        return failure
    }

    /// `nil` for a success.
    package var refusal: OrderFailure? { isSuccess ? nil : failure }
}

/// The addresses of a CA's operations (RFC 8555 §7.1.1).
package struct ACMEDirectory: Equatable, Sendable {
    package let newNonce: String
    package let newAccount: String
    package let newOrder: String
    /// `nil` if the CA gives no advice on renewals (RFC 9773 §3).
    package let renewalInfo: String?
    /// The kinds of certificates that an order may ask for.
    package let profiles: [String]

    package init(_ response: ACMEResponse) throws(OrderFailure) {
        guard response.status < 500, response.status != 429 else { throw response.failure }
        let document = response.document
        guard response.isSuccess, let newNonce = document["newNonce"].text,
            let newAccount = document["newAccount"].text, let newOrder = document["newOrder"].text
        else {
            let words = response.problemType == nil ? "" : ": " + response.failure.words
            throw OrderFailure(
                .malformed,
                "the URL gives \(response.status), and no directory" + words,
                remedy: .directory
            )
        }
        self.newNonce = newNonce
        self.newAccount = newAccount
        self.newOrder = newOrder
        renewalInfo = document["renewalInfo"].text
        profiles = document["meta"]["profiles"].keys
    }
}

/// When a CA wants a certificate renewed (RFC 9773 §4.2), in seconds since 1970.
package struct RenewalWindow: Codable, Equatable, Sendable {
    package let start: Int64
    package let end: Int64

    /// `nil` unless the response has a valid window.
    package init?(_ response: ACMEResponse) {
        let window = response.document["suggestedWindow"]
        guard response.isSuccess, let start = window["start"].time, let end = window["end"].time,
            start < end
        else { return nil }
        self.start = start
        self.end = end
    }

    /// The name of a certificate in a request for its window (RFC 9773 §4.1).
    package static func identifier(authorityKey: [UInt8], serial: [UInt8]) -> String {
        Base64.encodeForURL(authorityKey) + "." + Base64.encodeForURL(serial)
    }
}

/// A JSON value of a CA; what is missing or unreadable is `nothing`.
enum Document: Equatable {
    case object([String: Document])
    case array([Document])
    case string(String)
    case nothing

    init(_ bytes: [UInt8]) {
        var reader = JSONReader(bytes, maximumDepth: 16)
        self = (try? Document(in: &reader)) ?? .nothing
    }

    private init(in reader: inout JSONReader) throws(JSONError) {
        switch try reader.kind() {
        case .object:
            var members: [String: Document] = [:]
            try reader.enterObject()
            while let key = try reader.nextKey() { members[key] = try Document(in: &reader) }
            self = .object(members)
        case .array:
            var elements: [Document] = []
            try reader.enterArray()
            while try reader.nextElement() { elements.append(try Document(in: &reader)) }
            self = .array(elements)
        case .string: self = .string(try reader.string())
        default:
            _ = try reader.skip()
            self = .nothing
        }
    }

    subscript(key: String) -> Document {
        if case .object(let members) = self { members[key] ?? .nothing } else { .nothing }
    }

    var elements: [Document] { if case .array(let elements) = self { elements } else { [] } }
    var keys: [String] { if case .object(let members) = self { members.keys.sorted() } else { [] } }
    var text: String? { if case .string(let text) = self { text } else { nil } }
    var time: Int64? { text.flatMap(Timestamp.unixMilliseconds(rfc3339:)).map { $0 / 1_000 } }
    var problemType: String? { self["type"].text?.parts(separatedBy: ":").last }
}
