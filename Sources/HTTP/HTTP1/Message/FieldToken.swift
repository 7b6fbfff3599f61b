// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The name of a field that a proxy looks for, or that most heads have; the parser sets it.
///
/// A search for a token then tests one bit instead of all names.
package enum FieldToken: UInt8, BitwiseCopyable, CaseIterable, Sendable {
    /// Any name that has no token.
    case other
    case accept
    case acceptEncoding
    case acceptLanguage
    case acceptRanges
    case authorization
    case cacheControl
    case cdnLoop
    case connection
    case contentEncoding
    case contentLength
    case contentType
    case cookie
    case date
    case etag
    case expect
    case host
    case keepAlive
    case lastModified
    case maxForwards
    case origin
    case pingdLogin
    case pingdTimeout
    case priority
    case referer
    case secCHUA
    case secCHUAMobile
    case secCHUAPlatform
    case secFetchDest
    case secFetchMode
    case secFetchSite
    case secFetchUser
    case server
    case setCookie
    case te
    case transferEncoding
    case upgrade
    case upgradeInsecureRequests
    case userAgent
    case vary
    case via
    case forwardedFor
    case forwardedHost
    case forwardedPrefix
    case forwardedProto
    case requestID
    case realIP
    case pingdPrefix

    var name: StaticString {
        switch self {
        case .other: ""
        case .accept: "Accept"
        case .acceptEncoding: "Accept-Encoding"
        case .acceptLanguage: "Accept-Language"
        case .acceptRanges: "Accept-Ranges"
        case .authorization: "Authorization"
        case .cacheControl: "Cache-Control"
        case .cdnLoop: "CDN-Loop"
        case .connection: "Connection"
        case .contentEncoding: "Content-Encoding"
        case .contentLength: "Content-Length"
        case .contentType: "Content-Type"
        case .cookie: "Cookie"
        case .date: "Date"
        case .etag: "ETag"
        case .expect: "Expect"
        case .host: "Host"
        case .keepAlive: "Keep-Alive"
        case .lastModified: "Last-Modified"
        case .maxForwards: "Max-Forwards"
        case .origin: "Origin"
        case .pingdLogin: "Pingd-Login"
        case .pingdTimeout: "Pingd-Timeout"
        case .priority: "Priority"
        case .referer: "Referer"
        case .secCHUA: "Sec-CH-UA"
        case .secCHUAMobile: "Sec-CH-UA-Mobile"
        case .secCHUAPlatform: "Sec-CH-UA-Platform"
        case .secFetchDest: "Sec-Fetch-Dest"
        case .secFetchMode: "Sec-Fetch-Mode"
        case .secFetchSite: "Sec-Fetch-Site"
        case .secFetchUser: "Sec-Fetch-User"
        case .server: "Server"
        case .setCookie: "Set-Cookie"
        case .te: "TE"
        case .transferEncoding: "Transfer-Encoding"
        case .upgrade: "Upgrade"
        case .upgradeInsecureRequests: "Upgrade-Insecure-Requests"
        case .userAgent: "User-Agent"
        case .vary: "Vary"
        case .via: "Via"
        case .forwardedFor: "X-Forwarded-For"
        case .forwardedHost: "X-Forwarded-Host"
        case .forwardedPrefix: "X-Forwarded-Prefix"
        case .forwardedProto: "X-Forwarded-Proto"
        case .requestID: "X-Request-Id"
        case .realIP: "X-Real-IP"
        case .pingdPrefix: "Pingd-Prefix"
        }
    }

    /// The token's place in a set of tokens.
    var bit: UInt64 { 1 &<< UInt64(rawValue) }
}

/// Searches and changes fields by their token, which must not be `other`.
extension HeaderFields {
    /// The value of the first such field, in which invalid UTF-8 becomes U+FFFD.
    package subscript(_ token: FieldToken) -> String? { range(of: token).map(string) }

    package func contains(_ token: FieldToken) -> Bool { summary.tokens & token.bit != 0 }

    /// Lends the value of the first such field, if there is one.
    package func withValue(of token: FieldToken, _ body: (borrowing Span<UInt8>) -> Void) {
        if let range = range(of: token) { body(storage.span.extracting(range)) }
    }

    /// Whether the first such field has exactly this value.
    package func has(_ token: FieldToken, _ value: StaticString) -> Bool {
        range(of: token).map { storage.span.holds(value, at: $0) } ?? false
    }

    package func repeats(_ token: FieldToken) -> Bool { summary.repeatedTokens & token.bit != 0 }

    package func values(of token: FieldToken) -> [String] {
        contains(token) ? entries.lazy.filter { $0.token == token }.map { string($0.value) } : []
    }

    /// The elements of a list with commas, over all its fields, trimmed and in lower case.
    package func elements(of token: FieldToken) -> [String] {
        guard contains(token) else { return [] }
        var elements: [String] = []
        elements.reserveCapacity(4)
        let span: Span<UInt8> = storage.span
        for entry in entries where entry.token == token {
            var start: Int = entry.value.lowerBound
            while let element = span.nextListElement(from: &start, to: entry.value.upperBound) {
                guard !element.isEmpty else { continue }
                let isLower: Bool = element.allSatisfy { !(0x41...0x5A ~= span[$0]) }
                elements.append(isLower ? string(element) : string(element).lowercased())
            }
        }
        return elements
    }

    package mutating func remove(_ token: FieldToken) {
        if contains(token) { removeEntries { $1.token == token } }
    }

    /// Replaces all such fields by one at the end.
    package mutating func set(_ token: FieldToken, _ value: String) {
        remove(token)
        append(token, value)
    }

    /// The range of the value of the first such field.
    func range(of token: FieldToken) -> Range<Int>? {
        contains(token) ? entries.first { $0.token == token }?.value : nil
    }
}
