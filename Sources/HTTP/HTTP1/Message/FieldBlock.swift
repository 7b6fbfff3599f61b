// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Names a request in a log; the parts that have not arrived are `nil`.
package struct RequestSummary: Sendable {
    package var method: String?
    package var host: String?
    /// Without the query, which may hold secrets.
    package var path: String?

    package init(method: String? = nil, host: String? = nil, path: String? = nil) {
        self.method = method
        self.host = host
        self.path = path
    }
}

/// Collects the decoded fields of a header block of HTTP/2, and makes a request's head of them.
///
/// The fields become the text of an HTTP/1.1 head, which the same parser reads. So both versions
/// have the same checks, and no field can mean one thing here and another to an application.
package struct FieldBlock {
    package typealias Bytes = UnsafeBufferPointer<UInt8>

    package enum Failure: Error, Equatable {
        /// The stream is reset (RFC 9113 §8.1.1).
        case malformed
        /// The request gets the response that it would get over HTTP/1.1.
        case refused(HTTPFault)
    }

    private var method: [UInt8] = []
    private var path: [UInt8] = []
    private var authority: [UInt8]?
    private var lines: [UInt8] = []
    private var cookies: [UInt8] = []
    private var hasLength: Bool = false
    private var count: Int = 0
    /// Bytes of all names and values.
    private var size: Int = 0
    private var failure: Failure?

    package init() {}

    /// Adds a field; returns false if the block is too far beyond the limits for a response.
    ///
    /// One byte can stand for a field of 4 KiB, so the limits must hold before the block has ended.
    package mutating func add(_ name: Bytes, _ value: Bytes, within limits: HTTPLimits) -> Bool {
        let isPseudo: Bool = name.first == UInt8(ascii: ":")
        // A browser sends each cookie by itself, where HTTP/1.1 has one line for all.
        let isCookie: Bool = name.count == 6 && name.elementsEqual("cookie".utf8)
        let continuesLine: Bool = isCookie && !cookies.isEmpty
        size += (continuesLine ? 2 : name.count) + value.count
        if !isPseudo, !continuesLine { count += 1 }
        let room: Int = limits.fieldBytes + limits.requestLineBytes
        if count > limits.fields { fail(.refused(.tooManyFields(limit: limits.fields))) }
        if size > room { fail(.refused(.fieldsTooLarge(limit: limits.fieldBytes))) }
        guard failure == nil else { return count <= 2 * limits.fields && size <= 2 * room }
        // libnghttp2 refuses these too; the text of the head must not depend on that.
        if !name.span.isFieldValue(name.indices) || !value.span.isFieldValue(value.indices)
            || name.dropFirst().contains(UInt8(ascii: ":"))
        {
            fail(.malformed)
        }
        switch name.count {
        case 5 where name.elementsEqual(":path".utf8): path = Array(value)
        case 7 where name.elementsEqual(":method".utf8): method = Array(value)
        case 7 where name.elementsEqual(":scheme".utf8): check(scheme: value)
        case 10 where name.elementsEqual(":authority".utf8): add(authority: value)
        case 4 where name.elementsEqual("host".utf8): add(authority: value)
        case _ where isCookie:
            // RFC 9113 §8.2.3
            if !cookies.isEmpty { cookies += "; ".utf8 }
            cookies += value
        case _ where isPseudo: fail(.malformed)
        default: add(line: name, value)
        }
        return true
    }

    private mutating func fail(_ cause: Failure) { failure = failure ?? cause }

    /// With another scheme, libnghttp2 lets a whole URL pass as the path.
    private mutating func check(scheme: Bytes) {
        if !scheme.elementsEqual("https".utf8), !scheme.elementsEqual("http".utf8) {
            fail(.malformed)
        }
    }

    /// A request must not be routed by one host, and reach the application with another.
    private mutating func add(authority value: Bytes) {
        if let authority, !authority.elementsEqual(value, by: { $0 | 0x20 == $1 | 0x20 }) {
            fail(.malformed)
        }
        authority = authority ?? Array(value)
    }

    private mutating func add(line name: Bytes, _ value: Bytes) {
        hasLength = hasLength || name.count == 14 && name.elementsEqual("content-length".utf8)
        if lines.isEmpty { lines.reserveCapacity(1_024) }
        ShortText.append(to: &lines, capacity: name.count + value.count + 4) { text in
            text.put(bytes: name)
            text.put(": ")
            text.put(bytes: value)
            text.put("\r\n")
        }
    }

    /// Makes the head; a request has a body unless its stream has ended with this block.
    package func head(hasBody: Bool, within limits: HTTPLimits) throws(Failure) -> RequestHead {
        if let failure { throw failure }
        guard !method.elementsEqual("CONNECT".utf8) else {
            throw .refused(.badRequest(.authorityForm))
        }
        guard let authority, path.first == UInt8(ascii: "/") || path == [UInt8(ascii: "*")] else {
            throw .malformed
        }
        var bytes: [UInt8] = []
        let capacity: Int =
            80 + method.count + path.count + authority.count + lines.count + cookies.count
        ShortText.append(to: &bytes, capacity: capacity) { text in
            func put(_ part: [UInt8], then end: StaticString) {
                part.withUnsafeBufferPointer { text.put(bytes: $0) }
                text.put(end)
            }
            put(method, then: " ")
            put(path, then: " HTTP/1.1\r\nhost: ")
            put(authority, then: "\r\n")
            put(lines, then: cookies.isEmpty ? "" : "cookie: ")
            put(cookies, then: cookies.isEmpty ? "" : "\r\n")
            text.put(hasBody && !hasLength ? "transfer-encoding: chunked\r\n\r\n" : "\r\n")
        }
        do throws(HTTPFault) {
            return try RequestHead.parse(bytes, limits)
        } catch {
            throw .refused(error)
        }
    }

    /// What the block says of its request so far, however malformed.
    package var summary: RequestSummary {
        func text(_ bytes: ArraySlice<UInt8>) -> String? {
            bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
        }
        return RequestSummary(
            method: text(method[...]),
            host: text(authority?[...] ?? []),
            path: text(path.prefix { $0 != UInt8(ascii: "?") })
        )
    }

    /// Makes trailers of the block; `nil` if they are malformed or beyond the limits.
    package func trailers(within limits: HTTPLimits) -> HeaderFields? {
        guard failure == nil else { return nil }
        // HTTP/1.0 needs no host, so the head has only these fields.
        let bytes: [UInt8] = Array("GET / HTTP/1.0\r\n".utf8) + lines + "\r\n".utf8
        return try? RequestHead.parse(bytes, limits).fields
    }
}
