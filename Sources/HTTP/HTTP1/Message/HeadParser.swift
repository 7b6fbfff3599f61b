// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Parses the head of a request or of a response while its bytes arrive.
///
/// At each call, `bytes` must begin with the head.
struct HeadParser: Equatable, Sendable {
    private var scanner = LineScanner()
    private var requestLine: RequestLine?
    private var statusLine: StatusLine?
    private var section = FieldSection()
    private var fields: HeaderFields
    /// Whether the method is HEAD, as far as it has been parsed.
    private(set) var isHead: Bool = false

    /// - `spare`: lends its buffer to the head.
    init(in spare: consuming HeaderFields = HeaderFields()) { fields = spare }

    /// Continues with a request; returns its head and the head's length when it is complete.
    mutating func request(in bytes: borrowing Span<UInt8>, _ limits: HeadLimits) throws(HTTPFault)
        -> (head: Head, byteCount: Int)?
    {
        // Most requests come whole, and alone.
        let room: (bytes: Int, fields: Int) = (min(bytes.count, 1_024), FieldSection.usualCount)
        let first: RequestLine? = try begin(bytes, room, limits).map { range throws(HTTPFault) in
            try RequestLine(bytes, range, limits)
        }
        guard let line = first ?? requestLine else { return nil }
        isHead = line.method.is(.head)
        guard try section.read(bytes, with: &scanner, into: &fields, limits) else {
            requestLine = line
            return nil
        }
        let length: BodyLength = try section.facts.bodyLength(line.version)
        let head = Head(
            exchange(&fields, with: HeaderFields()),
            line: line,
            facts: section.facts,
            length: length,
            sentBytes: scanner.lineStart
        )
        return (head, scanner.lineStart)
    }

    /// Continues with a response, and after a head begins anew.
    ///
    /// The head's buffer serves the next one too, unless it is still in use then.
    mutating func response(in bytes: borrowing Span<UInt8>, isToHead: Bool, _ limits: HeadLimits)
        throws(ResponseFault) -> (head: Head, framing: ResponseFraming, byteCount: Int)?
    {
        let first: Range<Int>?
        do throws(HTTPFault) { first = try begin(bytes, (480, 16), limits) } catch {
            throw ResponseFault(error)
        }
        if let first { statusLine = try StatusLine(bytes, first) }
        guard let line = statusLine else { return nil }
        do throws(HTTPFault) {
            guard try section.read(bytes, with: &scanner, into: &fields, limits) else { return nil }
            defer { (scanner, statusLine, section) = (LineScanner(), nil, FieldSection()) }
            let facts: FramingFacts = section.facts.framing
            let hasLength: Bool = line.status.allowsContent || isToHead
            let length: Int? =
                line.status == .switchingProtocols ? nil : hasLength ? facts.length : 0
            let framing = try ResponseFraming(line, facts, isToHead: isToHead)
            let head = Head(line.status, fields: exchange(&fields, with: .init()), length: length)
            // A stream would hold the buffer for long.
            if length != nil, head.fields.isWorthKeeping { fields = head.fields }
            return (head, framing, scanner.lineStart)
        } catch {
            throw ResponseFault(error)
        }
    }

    /// Returns the first line if it has just arrived, and makes `room` for the fields.
    @inline(__always)
    private mutating func begin(
        _ bytes: borrowing Span<UInt8>,
        _ room: (bytes: Int, fields: Int),
        _ limits: HeadLimits
    ) throws(HTTPFault) -> Range<Int>? {
        guard scanner.lineStart == 0 else { return nil }
        let limit: Int = max(0, limits.firstLineBytes)
        switch scanner.next(in: bytes, limit: limit, isLenient: limits.isOfResponse) {
        case .more: return nil
        case .flaw(let flaw): throw .badRequest(flaw)
        case .tooLong: throw .uriTooLong(limit: limits.firstLineBytes)
        case .line(let range):
            fields.removeAll()
            fields.reserve(room.bytes, fields: room.fields)
            return range
        }
    }
}

/// The first line of a request (RFC 9112 §3).
struct RequestLine: Equatable, Sendable {
    /// A method without a text of its own, so that a line is plain data.
    struct Method: Equatable, Sendable {
        let name: Range<Int>
        /// See `HTTPMethod.number`.
        let number: UInt8?

        init(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) {
            name = range
            let known: HTTPMethod? =
                switch range.count {
                case 3 where bytes.holds("GET", at: range): .get
                case 3 where bytes.holds("PUT", at: range): .put
                case 4 where bytes.holds("POST", at: range): .post
                case 4 where bytes.holds("HEAD", at: range): .head
                case 5 where bytes.holds("PATCH", at: range): .patch
                case 6 where bytes.holds("DELETE", at: range): .delete
                case 7 where bytes.holds("OPTIONS", at: range): .options
                default: nil
                }
            number = known?.number
        }

        func `is`(_ known: HTTPMethod) -> Bool { number == known.number }
    }

    let method: Method
    let version: HTTPVersion
    let target: RequestTarget

    /// Parses the line in `range`, whose parts must be separated by one space.
    init(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>, _ limits: HeadLimits)
        throws(HTTPFault)
    {
        let end = range.upperBound
        var methodEnd = range.lowerBound
        while methodEnd < end, bytes[methodEnd] != ASCII.space {
            guard ASCII.isToken(bytes[methodEnd]) else { throw .badRequest(.method) }
            methodEnd += 1
        }
        guard methodEnd > range.lowerBound, methodEnd < end else {
            throw .badRequest(.requestLine)
        }
        let targetStart = methodEnd + 1
        let targetEnd: Int = bytes.first(ASCII.space, from: targetStart, to: end)
        guard targetEnd > targetStart, targetEnd < end else { throw .badRequest(.requestLine) }

        method = Method(bytes, range.lowerBound..<methodEnd)
        // Before the target: the preface of HTTP/2 has an invalid target, and should get the error
        // for its version.
        version = try Self.version(bytes, targetEnd + 1..<end)
        target = try RequestTarget(bytes, targetStart..<targetEnd, method: method)
        guard limits.allowsLooseTargets || !target.isLoose else { throw .badRequest(.target) }
    }

    /// Checks the method and the target of a request of HTTP/2, as if they stood in a line.
    init(
        _ bytes: borrowing Span<UInt8>,
        method name: Range<Int>,
        _ range: Range<Int>,
        _ limits: HeadLimits
    ) throws(HTTPFault) {
        guard name.count + range.count + "  HTTP/1.1".utf8.count <= limits.firstLineBytes else {
            throw .uriTooLong(limit: limits.firstLineBytes)
        }
        guard !name.isEmpty, !range.isEmpty else { throw .badRequest(.requestLine) }
        guard
            bytes.first(notIn: ASCII.tokens, from: name.lowerBound, to: name.upperBound)
                == name.upperBound
        else { throw .badRequest(.method) }
        (method, version) = (Method(bytes, name), .http11)
        target = try RequestTarget(bytes, range, method: method)
        guard limits.allowsLooseTargets || !target.isLoose else { throw .badRequest(.target) }
    }

    private static func version(
        _ bytes: borrowing Span<UInt8>,
        _ range: Range<Int>
    ) throws(HTTPFault) -> HTTPVersion {
        let start = range.lowerBound
        guard range.count == 8, bytes.holds("HTTP/", at: start..<start + 5),
            let major = ASCII.digit(bytes[start + 5]), bytes[start + 6] == UInt8(ascii: "."),
            let minor = ASCII.digit(bytes[start + 7])
        else { throw .badRequest(.version) }
        switch (major, minor) {
        case (1, 1): return .http11
        case (1, 0): return .http10
        default: throw .versionNotSupported
        }
    }
}

/// The target of a request (RFC 9112 §3.2), as ranges in the bytes of the head.
struct RequestTarget: Equatable, Sendable {
    /// If empty, the path is `/`, or `*` if `isWholeServer`.
    let path: Range<Int>
    let query: Range<Int>?
    /// The host and port of the absolute form, which override the Host field.
    let authority: Range<Int>?
    /// Whether the target has the asterisk form.
    let isWholeServer: Bool
    /// Whether the path or the query breaks the rules of RFC 3986.
    private(set) var isLoose: Bool = false

    init(
        _ bytes: borrowing Span<UInt8>,
        _ range: Range<Int>,
        method: RequestLine.Method
    ) throws(HTTPFault) {
        if bytes.holds("CONNECT", at: method.name) { throw .badRequest(.authorityForm) }
        var pathStart = range.lowerBound
        var authority: Range<Int>?
        if bytes[pathStart] != UInt8(ascii: "/") {
            if method.is(.options), bytes.holds("*", at: range) {
                self.init(path: pathStart..<pathStart, query: nil, authority: nil, whole: true)
                return
            }
            let found = try Self.authority(bytes, range)
            authority = found
            pathStart = found.upperBound
        }
        let pathEnd: Int = bytes.first(UInt8(ascii: "?"), from: pathStart, to: range.upperBound)
        let path = pathStart..<pathEnd
        var isLoose: Bool = try Self.isLoose(bytes, path, ASCII.path)
        var query: Range<Int>?
        if pathEnd < range.upperBound {
            query = pathEnd + 1..<range.upperBound
            isLoose =
                try Self.isLoose(bytes, pathEnd + 1..<range.upperBound, ASCII.query) || isLoose
        }
        // For OPTIONS, the absolute form without path and query means the asterisk (§3.2.4).
        let isWhole = path.isEmpty && query == nil && method.is(.options)
        self.init(path: path, query: query, authority: authority, whole: isWhole)
        self.isLoose = isLoose
    }

    private init(path: Range<Int>, query: Range<Int>?, authority: Range<Int>?, whole: Bool) {
        self.path = path
        self.query = query
        self.authority = authority
        isWholeServer = whole
    }

    /// Finds the authority of a target in absolute form.
    private static func authority(
        _ bytes: borrowing Span<UInt8>,
        _ range: Range<Int>
    ) throws(HTTPFault) -> Range<Int> {
        var start = range.lowerBound
        for scheme in ["http://", "https://"] as [StaticString] {
            let end = range.lowerBound + scheme.utf8CodeUnitCount
            guard end <= range.upperBound,
                bytes.holdsIgnoringCase(scheme, at: range.lowerBound..<end)
            else { continue }
            start = end
        }
        guard start > range.lowerBound else { throw .badRequest(.target) }
        var end = start
        while end < range.upperBound, bytes[end] != UInt8(ascii: "/"),
            bytes[end] != UInt8(ascii: "?")
        {
            end += 1
        }
        guard HostSyntax.isValid(bytes, start..<end) else { throw .badRequest(.target) }
        return start..<end
    }

    /// Whether a byte is not allowed, or a percent sign lacks its two hexadecimal digits.
    ///
    /// Throws for a fragment, a space and a control character.
    private static func isLoose(
        _ bytes: borrowing Span<UInt8>,
        _ range: Range<Int>,
        _ allowed: CharacterTable
    ) throws(HTTPFault) -> Bool {
        var isLoose: Bool = false
        let bytes: Span<UInt8> = bytes.extracting(range)
        for index in bytes.first(
            notIn: allowed.withoutPercent,
            from: 0,
            to: bytes.count
        )..<bytes.count {
            let byte = bytes[index]
            if !allowed.contains(byte) {
                guard byte > ASCII.space, byte != ASCII.delete, byte != UInt8(ascii: "#") else {
                    throw .badRequest(.target)
                }
                isLoose = true
            } else if byte == UInt8(ascii: "%"), !isLoose {
                isLoose =
                    index + 2 >= bytes.count || bytes[index + 1].hexDigit == nil
                    || bytes[index + 2].hexDigit == nil
            }
        }
        return isLoose
    }
}

/// The syntax of a host with an optional port (RFC 9110 §7.2, RFC 3986 §3.2).
///
/// Names may have letters, digits and `-._~`; RFC 3986 allows more, but no machine is named so.
enum HostSyntax {
    static func isValid(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) -> Bool {
        guard let first = range.first else { return false }
        var index = first
        if bytes[first] == UInt8(ascii: "[") {
            guard let close = literalEnd(bytes, range) else { return false }
            index = close
        } else {
            index = bytes.first(notIn: ASCII.hostName, from: first, to: range.upperBound)
            guard index > first else { return false }
        }
        guard index < range.upperBound else { return true }
        return bytes[index] == UInt8(ascii: ":") && isPort(bytes, index + 1..<range.upperBound)
    }

    /// The index behind an IPv6 literal in brackets; `nil` if it is malformed.
    private static func literalEnd(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) -> Int? {
        var index = range.lowerBound + 1
        while index < range.upperBound {
            if bytes[index] == UInt8(ascii: "]") {
                return index > range.lowerBound + 2 ? index + 1 : nil
            }
            guard ASCII.hostAddress.contains(bytes[index]) else { return nil }
            index += 1
        }
        return nil
    }

    /// Accepts 0 to 65535, and an empty port (RFC 3986 §3.2.3).
    private static func isPort(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) -> Bool {
        guard range.count <= 5 else { return false }
        var port = 0
        for index in range {
            guard let digit = ASCII.digit(bytes[index]) else { return false }
            port = port * 10 + digit
        }
        return port <= 65_535
    }
}

extension Head {
    /// Makes the head of a GET that has not come over a connection; `target` is a percent-encoded
    /// path, and perhaps a query.
    package static func get(_ target: String) throws(HTTPFault) -> Head {
        try parse(Array("GET \(target) HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8), HTTPLimits())
    }

    /// Parses exactly one head.
    package static func parse(_ bytes: [UInt8], _ limits: HTTPLimits) throws(HTTPFault)
        -> Head
    {
        var parser = HeadParser()
        // A target with a line end would make two requests.
        guard case (let head, bytes.count)? = try parser.request(in: bytes.span, HeadLimits(limits))
        else { throw .badRequest(.requestLine) }
        return head
    }
}
