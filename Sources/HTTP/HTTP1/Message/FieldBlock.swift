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

/// Writes the decoded fields of a header block of HTTP/2 straight into a request's head.
///
/// Each becomes a line that passes the checks of HTTP/1.1. So no field can mean one thing here and
/// another to an application.
package struct FieldBlock {
    package typealias Bytes = UnsafeBufferPointer<UInt8>

    package enum Failure: Error, Equatable {
        /// The stream is reset (RFC 9113 §8.1.1).
        case malformed
        /// The request gets the response that it would get over HTTP/1.1.
        case refused(HTTPFault)
    }

    private let limits: HeadLimits
    private var storage: [UInt8] = []
    private var section = FieldSection()
    // Ranges of `storage`.
    private var method: Range<Int> = 0..<0
    private var path: Range<Int> = 0..<0
    private var authority: Range<Int>?
    /// A browser sends each cookie by itself, where HTTP/1.1 has one line for all.
    private var cookies: [Range<Int>] = []
    private var count: Int = 0
    /// Bytes of all names and values.
    private var size: Int = 0
    private var failure: Failure?
    /// What HTTP/1.1 finds wrong with a field; it would first look at the request line.
    private var fault: HTTPFault?

    package init(within limits: HeadLimits) { self.limits = limits }

    /// Adds a field; returns false if the block is too far beyond the limits for a response.
    ///
    /// One byte can stand for a field of 4 KiB, so the limits must hold before the block has ended.
    package mutating func add(_ name: Bytes, _ value: Bytes)
        -> Bool
    {
        @inline(__always)
        func isCalled(_ text: StaticString) -> Bool { name.span.holds(text, at: name.indices) }
        let isPseudo: Bool = name.first == UInt8(ascii: ":")
        let isCookie: Bool = isCalled("cookie")
        let continuesLine: Bool = isCookie && !cookies.isEmpty
        size += (continuesLine ? 2 : name.count) + value.count
        if !isPseudo, !continuesLine { count += 1 }
        let room: Int = limits.fieldBytes + limits.firstLineBytes
        if count > limits.fields { fail(.refused(.tooManyFields(limit: limits.fields))) }
        if size > room { fail(.refused(.fieldsTooLarge(limit: limits.fieldBytes))) }
        guard case .none = failure else { return count <= 2 * limits.fields && size <= 2 * room }
        if storage.isEmpty { storage.reserveCapacity(960) }
        if isCookie {
            if !value.isEmpty { cookies.append(store(value)) }
        } else if isCalled(":authority") || isCalled("host") {
            add(authority: value)
        } else if !isPseudo {
            add(line: name, value)
        } else if isCalled(":path") {
            path = store(value)
        } else if isCalled(":method") {
            method = store(value)
        } else if !isCalled(":scheme") || !Self.isWebScheme(value.span) {
            fail(.malformed)
        }
        return true
    }

    private mutating func fail(_ cause: Failure) { failure = failure ?? cause }

    /// With another scheme, libnghttp2 lets a whole URL pass as the path.
    private static func isWebScheme(_ scheme: borrowing Span<UInt8>) -> Bool {
        scheme.holds("https", at: scheme.indices) || scheme.holds("http", at: scheme.indices)
    }

    private mutating func store(_ value: Bytes) -> Range<Int> {
        // libnghttp2 refuses these too; the text of the head must not depend on that.
        if !value.span.isFieldValue(value.indices) { fail(.malformed) }
        storage.append(contentsOf: value)
        return storage.count - value.count..<storage.count
    }

    /// A request must not be routed by one host, and reach the application with another.
    private mutating func add(authority value: Bytes) {
        if let authority {
            let isSame: Bool = storage[authority].elementsEqual(value) {
                ASCII.lowercased($0) == ASCII.lowercased($1)
            }
            return isSame ? () : fail(.malformed)
        }
        ("host" as StaticString).withUTF8Buffer { add(line: $0, value) }
        authority = storage.count - value.count..<storage.count
    }

    private mutating func add(line name: Bytes, _ value: Bytes) {
        let start: Int = storage.count + 2
        storage.append(line: name, value)
        let line: Range<Int> = start..<storage.count
        guard storage.span.isFieldValue(line),
            name.span.first(ASCII.colon, from: 0, to: name.count) == name.count
        else { return fail(.malformed) }
        parse(line, nameLength: name.count)
    }

    /// Checks a line of `storage` as HTTP/1.1 does.
    private mutating func parse(_ line: Range<Int>, nameLength: Int) {
        guard case .none = fault else { return }
        do throws(HTTPFault) {
            try section.add(line, nameLength: nameLength, in: storage, limits)
        } catch {
            fault = error
        }
    }

    /// Makes the head, once; a request has a body unless its stream has ended with this block.
    package mutating func head(hasBody: Bool) throws(Failure)
        -> RequestHead
    {
        if let failure { throw failure }
        guard !storage.span.holds("CONNECT", at: method) else {
            throw .refused(.badRequest(.authorityForm))
        }
        let isPath: Bool = !path.isEmpty && storage[path.lowerBound] == UInt8(ascii: "/")
        guard authority != nil, isPath || storage.span.holds("*", at: path) else {
            throw .malformed
        }
        // RFC 9113 §8.2.3
        if !cookies.isEmpty { parse(join("cookie: ", cookies, by: "; "), nameLength: 6) }
        if hasBody, section.facts.framing.length == nil {
            parse(join("transfer-encoding: chunked", []), nameLength: 17)
        }
        let line: Range<Int> = join("", [method, path], by: " ", " HTTP/1.1")
        do throws(HTTPFault) {
            guard line.count <= limits.firstLineBytes else {
                throw .uriTooLong(limit: limits.firstLineBytes)
            }
            let parsed = try RequestLine(storage.span, line, limits)
            if let fault { throw fault }
            return try RequestHead(
                HeaderFields(section, in: storage),
                line: parsed,
                facts: section.facts
            )
        } catch {
            throw .refused(error)
        }
    }

    /// Adds a line that is made of earlier parts of `storage`, and returns its range.
    private mutating func join(
        _ start: StaticString,
        _ parts: [Range<Int>],
        by joint: StaticString = "",
        _ end: StaticString = ""
    ) -> Range<Int> {
        let first: Int = storage.count + 2
        let capacity: Int = parts.reduce(48) { $0 + $1.count + 2 }
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: capacity) { buffer in
            var text = ShortText(buffer: buffer)
            text.put("\r\n")
            text.put(start)
            for index in parts.indices {
                if index > 0 { text.put(joint) }
                text.put(storage.span, parts[index])
            }
            text.put(end)
            storage.append(contentsOf: text.written)
        }
        return first..<storage.count
    }

    /// What the block says of its request so far, however malformed.
    package var summary: RequestSummary {
        func text(_ bytes: ArraySlice<UInt8>) -> String? {
            bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
        }
        return RequestSummary(
            method: text(storage[method]),
            host: text(storage[authority ?? 0..<0]),
            path: text(storage[path].prefix { $0 != UInt8(ascii: "?") })
        )
    }

    /// Makes trailers of the block; `nil` if they are malformed or beyond the limits.
    package var trailers: HeaderFields? {
        // HTTP/1.0 needs no host, and allows no transfer coding.
        guard failure == nil, fault == nil, (try? section.facts.bodyLength(.http10)) != nil else {
            return nil
        }
        return HeaderFields(section, in: storage)
    }
}
