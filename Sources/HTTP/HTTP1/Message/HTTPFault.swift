// SPDX-License-Identifier: Apache-2.0

/// Why a request is refused before a handler sees it; its connection then closes.
package enum HTTPFault: Error, Hashable, Sendable {
    case badRequest(RequestFlaw)
    /// The request line exceeds `limit` bytes.
    case uriTooLong(limit: Int)
    /// A head or a trailer section has more than `limit` fields.
    case tooManyFields(limit: Int)
    /// A head or a trailer section exceeds `limit` bytes.
    case fieldsTooLarge(limit: Int)
    /// A body exceeds `limit` bytes.
    case bodyTooLarge(limit: Int)
    /// The head or the body did not arrive in time.
    case timeout
    /// The body has a transfer coding besides chunked (RFC 9112 §6.1).
    case unknownTransferCoding
    /// The version is neither HTTP/1.1 nor HTTP/1.0.
    case versionNotSupported
    /// `Expect` asks for something other than `100-continue`.
    case expectationFailed

    package var status: HTTPStatus {
        switch self {
        case .badRequest: .badRequest
        case .uriTooLong: .uriTooLong
        case .tooManyFields, .fieldsTooLarge: .requestHeaderFieldsTooLarge
        case .bodyTooLarge: .contentTooLarge
        case .timeout: .requestTimeout
        case .unknownTransferCoding: .notImplemented
        case .versionNotSupported: .httpVersionNotSupported
        case .expectationFailed: .expectationFailed
        }
    }

    /// The name in counters.
    package var reason: String {
        switch self {
        case .badRequest(let flaw): flaw.rawValue
        case .uriTooLong: "uriTooLong"
        case .tooManyFields: "tooManyFields"
        case .fieldsTooLarge: "fieldsTooLarge"
        case .bodyTooLarge: "bodyTooLarge"
        case .timeout: "timeout"
        case .unknownTransferCoding: "unknownTransferCoding"
        case .versionNotSupported: "versionNotSupported"
        case .expectationFailed: "expectationFailed"
        }
    }
}

/// The rule of the grammar that a request has broken, which is answered with 400.
package enum RequestFlaw: String, Hashable, Sendable, CaseIterable {
    case bareCarriageReturn, bareLineFeed, controlCharacter, emptyLines
    case requestLine, method, target, authorityForm, version
    case fieldName, whitespaceBeforeColon, foldedField, fieldWithoutColon
    case hostMissing, hostRepeated, hostInvalid
    case lengthInvalid, lengthRepeated, lengthAndTransferEncoding
    case transferEncodingInvalid, transferEncodingInHTTP10
    case chunkSize, chunkEnd, chunkOverhead
    case incomplete

    /// The explanation in the response.
    package var sentence: String {
        switch self {
        case .bareCarriageReturn: "There is a carriage return without a line feed."
        case .bareLineFeed: "There is a line feed without a carriage return."
        case .controlCharacter: "The request line or a header has a control character."
        case .emptyLines: "There are too many empty lines before the request."
        case .requestLine:
            "The request line must be a method, a path and a version, such as GET / HTTP/1.1."
        case .method: "The method has an invalid character."
        case .target: "The request target must be a path, such as /members, or a whole URL."
        case .authorityForm:
            "This server does not support CONNECT, because it is not a forward proxy."
        case .version: "The version must be HTTP/1.1 or HTTP/1.0."
        case .fieldName: "The name of a header is empty or has an invalid character."
        case .whitespaceBeforeColon:
            "There is white space between the name of a header and its colon."
        case .foldedField: "A header must not continue on the next line."
        case .fieldWithoutColon: "A header has no colon."
        case .hostMissing: "A request in HTTP/1.1 needs a Host header."
        case .hostRepeated: "There is more than one Host header."
        case .hostInvalid: "The Host header must be a host with an optional port."
        case .lengthInvalid: "Content-Length must be one decimal number."
        case .lengthRepeated: "There is more than one Content-Length header."
        case .lengthAndTransferEncoding: "Content-Length and Transfer-Encoding cannot be combined."
        case .transferEncodingInvalid:
            "Transfer-Encoding must end with chunked, and have it only once."
        case .transferEncodingInHTTP10: "HTTP/1.0 does not support Transfer-Encoding."
        case .chunkSize: "The size of a chunk must be one hexadecimal number."
        case .chunkEnd: "A chunk is longer than its size says."
        case .chunkOverhead: "The lines with the sizes of chunks are too long."
        case .incomplete: "The request ended before it was complete."
        }
    }
}
