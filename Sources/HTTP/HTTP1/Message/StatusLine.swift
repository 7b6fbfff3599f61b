// SPDX-License-Identifier: Apache-2.0

/// How a response and its connection end.
struct ResponseFraming {
    /// `nil` if the body ends with the connection.
    let body: BodyLength?
    /// Whether the connection can be used for another request.
    let keepsAlive: Bool

    static var untilClose: Self { Self(body: nil, keepsAlive: false) }
}

extension ResponseFraming {
    init(_ line: StatusLine, _ facts: FramingFacts, isToHead: Bool) throws(HTTPFault) {
        let stated: BodyLength? = try facts.bodyLength(line.version)
        let hasContent: Bool = line.status.allowsContent && !isToHead
        body = hasContent ? stated : BodyLength.none
        // Some servers send content where none belongs, and it would be taken for the response to
        // another client's request.
        let mayGoOn: Bool = stated.map { !hasContent && $0 != .none } ?? (hasContent || isToHead)
        keepsAlive = facts.keepsAlive(line.version) && !mayGoOn
    }
}

/// The first line of a response (RFC 9112 §4).
struct StatusLine: Equatable, Sendable {
    let version: HTTPVersion
    let status: HTTPStatus

    /// Parses the line in `range`.
    ///
    /// Some servers send no reason, and leave out the space before it.
    init(_ bytes: borrowing Span<UInt8>, _ range: Range<Int>) throws(ResponseFault) {
        let start = range.lowerBound
        guard range.count >= 12, bytes.holds("HTTP/", at: start..<start + 5),
            let major = ASCII.digit(bytes[start + 5]), bytes[start + 6] == UInt8(ascii: "."),
            let minor = ASCII.digit(bytes[start + 7]), bytes[start + 8] == ASCII.space
        else { throw .statusLine }
        switch (major, minor) {
        case (1, 1): version = .http11
        case (1, 0): version = .http10
        default: throw .version
        }
        var code = 0
        for index in start + 9..<start + 12 {
            guard let digit = ASCII.digit(bytes[index]) else { throw .statusLine }
            code = code * 10 + digit
        }
        guard HTTPStatus.codes.contains(code) else { throw .statusLine }
        guard range.count == 12 || bytes[start + 12] == ASCII.space else { throw .statusLine }
        status = HTTPStatus(UInt16(code))
    }
}

/// Why a response is refused and its connection is not used again.
package enum ResponseFault: Error, Hashable, Sendable {
    /// The first line is not a version, a status of 100 to 999 and a reason.
    case statusLine
    /// The version is neither HTTP/1.1 nor HTTP/1.0.
    case version
    /// The first line exceeds `limit` bytes.
    case statusLineTooLong(limit: Int)
    /// The server changes (101) to a protocol that the request has not asked for.
    case upgrade
    /// There are more than `limit` interim responses within a second.
    case interimResponses(limit: Int)
    /// The response breaks a rule that it shares with requests.
    case grammar(RequestFlaw)
    /// A head or a trailer section has more than `limit` fields.
    case tooManyFields(limit: Int)
    /// A head or a trailer section exceeds `limit` bytes.
    case fieldsTooLarge(limit: Int)
    /// The body has a transfer coding besides chunked.
    case unknownTransferCoding

    /// Translates a fault of the code that requests and responses share.
    init(_ fault: HTTPFault) {
        self =
            switch fault {
            case .badRequest(let flaw): .grammar(flaw)
            case .tooManyFields(let limit): .tooManyFields(limit: limit)
            case .fieldsTooLarge(let limit): .fieldsTooLarge(limit: limit)
            case .uriTooLong(let limit): .statusLineTooLong(limit: limit)
            case .unknownTransferCoding: .unknownTransferCoding
            case .versionNotSupported: .version
            // These do not occur in responses.
            case .bodyTooLarge: .grammar(.chunkSize)
            case .timeout, .expectationFailed: .grammar(.incomplete)
            }
    }

    /// The explanation for the operator.
    package var sentence: String {
        switch self {
        case .statusLine: "The first line must be a version and a status, such as HTTP/1.1 200 OK."
        case .version: RequestFlaw.version.sentence
        case .statusLineTooLong(let limit): "The first line exceeds \(limit) bytes."
        case .upgrade: "The status 101 names no protocol that the client has offered."
        case .interimResponses(let limit): "More than \(limit) interim responses came in a second."
        case .grammar(.controlCharacter): "The first line or a header has a control character."
        case .grammar(.emptyLines), .grammar(.incomplete): "The status line is missing."
        case .grammar(let flaw): flaw.sentence
        case .tooManyFields(let limit): "There are more than \(limit) headers."
        case .fieldsTooLarge(let limit): "The headers exceed \(limit) bytes."
        case .unknownTransferCoding: "Transfer-Encoding may only be chunked."
        }
    }

    /// The name in messages and tests.
    package var reason: String {
        switch self {
        case .statusLine: "statusLine"
        case .version: "version"
        case .statusLineTooLong: "statusLineTooLong"
        case .upgrade: "upgrade"
        case .interimResponses: "interimResponses"
        case .grammar(let flaw): flaw.rawValue
        case .tooManyFields: "tooManyFields"
        case .fieldsTooLarge: "fieldsTooLarge"
        case .unknownTransferCoding: "unknownTransferCoding"
        }
    }
}
