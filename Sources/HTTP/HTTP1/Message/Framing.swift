// SPDX-License-Identifier: Apache-2.0

/// Collects from the fields of a request or a response how the message ends, and whether its
/// connection stays open.
///
/// The parsers of heads collect them.
struct FramingFacts: Equatable, Sendable {
    /// The value of `Content-Length`.
    private(set) var length: Int?
    private var codings = 0
    private var endsChunked = false
    private var chunkedCodings = 0
    private var closes = false
    private var staysOpen = false

    /// - `isLenient`: see `HTTPLimits.isLenient`.
    mutating func add(
        _ token: FieldToken,
        _ value: Range<Int>,
        _ bytes: borrowing Span<UInt8>,
        isLenient: Bool = false
    )
        throws(HTTPFault)
    {
        switch token {
        case .connection: addConnection(value, bytes)
        case .contentLength:
            guard length == nil || isLenient else { throw .badRequest(.lengthRepeated) }
            let stated: Int = try Self.length(bytes, value)
            guard length ?? stated == stated else { throw .badRequest(.lengthRepeated) }
            length = stated
        case .transferEncoding:
            try addCodings(value, bytes)
        default:
            break
        }
    }

    /// The length of the body (RFC 9112 §6.3) after all fields, or `nil` if no field states it.
    ///
    /// Throws whenever two readers could disagree about the end of the message, because that lets
    /// an attacker smuggle a second request past a proxy.
    func bodyLength(_ version: HTTPVersion) throws(HTTPFault) -> BodyLength? {
        guard codings > 0 else {
            guard let length else { return nil }
            return length > 0 ? .bytes(length) : BodyLength.none
        }
        guard length == nil else { throw .badRequest(.lengthAndTransferEncoding) }
        guard version == .http11 else { throw .badRequest(.transferEncodingInHTTP10) }
        guard endsChunked, chunkedCodings == 1 else { throw .badRequest(.transferEncodingInvalid) }
        guard codings == 1 else { throw .unknownTransferCoding }
        return .chunked
    }

    /// Whether the connection stays open (RFC 9112 §9.3); `close` overrides `keep-alive`.
    func keepsAlive(_ version: HTTPVersion) -> Bool {
        switch version {
        case .http11: !closes
        case .http10: staysOpen && !closes
        }
    }

    private mutating func addConnection(_ value: Range<Int>, _ bytes: borrowing Span<UInt8>) {
        guard !bytes.holdsIgnoringCase("keep-alive", at: value) else { return staysOpen = true }
        var start = value.lowerBound
        while let option = bytes.nextListElement(from: &start, to: value.upperBound) {
            if bytes.holdsIgnoringCase("close", at: option) { closes = true }
            if bytes.holdsIgnoringCase("keep-alive", at: option) { staysOpen = true }
        }
    }

    private mutating func addCodings(
        _ value: Range<Int>,
        _ bytes: borrowing Span<UInt8>
    ) throws(HTTPFault) {
        var start = value.lowerBound
        while let coding = bytes.nextListElement(from: &start, to: value.upperBound) {
            guard !coding.isEmpty else { throw .badRequest(.transferEncodingInvalid) }
            codings += 1
            endsChunked = bytes.holdsIgnoringCase("chunked", at: coding)
            if endsChunked { chunkedCodings += 1 }
        }
    }

    /// Parses decimal digits, and nothing else, without overflow.
    private static func length(
        _ bytes: borrowing Span<UInt8>,
        _ value: Range<Int>
    ) throws(HTTPFault) -> Int {
        guard !value.isEmpty else { throw .badRequest(.lengthInvalid) }
        var length = 0
        for index in value {
            guard let digit = ASCII.digit(bytes[index]) else { throw .badRequest(.lengthInvalid) }
            let (tens, overflow) = length.multipliedReportingOverflow(by: 10)
            let (sum, carry) = tens.addingReportingOverflow(digit)
            guard !overflow, !carry else { throw .badRequest(.lengthInvalid) }
            length = sum
        }
        return length
    }
}

/// Collects from the fields of a request what the connection must know: its framing, `Host` and
/// `Expect`.
struct RequestFacts: Equatable, Sendable {
    var framing = FramingFacts()
    private var hasHost = false
    private(set) var expectsContinue = false
    private var expectsOther = false

    mutating func add(_ token: FieldToken, _ value: Range<Int>, _ bytes: borrowing Span<UInt8>)
        throws(HTTPFault)
    {
        switch token {
        case .host:
            guard !hasHost else { throw .badRequest(.hostRepeated) }
            guard HostSyntax.isValid(bytes, value) else { throw .badRequest(.hostInvalid) }
            hasHost = true
        case .expect:
            if bytes.holdsIgnoringCase("100-continue", at: value) {
                expectsContinue = true
            } else {
                expectsOther = true
            }
        default:
            try framing.add(token, value, bytes)
        }
    }

    /// The length of the body; throws if the fields make no valid request.
    func bodyLength(_ version: HTTPVersion) throws(HTTPFault) -> BodyLength {
        guard hasHost || version == .http10 else { throw .badRequest(.hostMissing) }
        let length = try framing.bodyLength(version) ?? BodyLength.none
        // An HTTP/1.0 client cannot expect anything (RFC 9110 §10.1.1).
        guard !expectsOther || version == .http10 else { throw .expectationFailed }
        return length
    }
}
