// SPDX-License-Identifier: Apache-2.0

/// A status code (RFC 9110 §15).
package struct HTTPStatus: Hashable, Sendable {
    /// RFC 9110 §15 ends at 599, but applications use the rest, and other proxies pass it on.
    static let codes: ClosedRange<Int> = 100...999

    /// One of `codes`.
    package let code: UInt16

    /// `code` must have three digits.
    package init(_ code: UInt16) {
        precondition(Self.codes.contains(Int(code)), "there is no status \(code)")
        self.code = code
    }

    package static let switchingProtocols = HTTPStatus(101)
    package static let ok = HTTPStatus(200)
    package static let created = HTTPStatus(201)
    package static let accepted = HTTPStatus(202)
    package static let noContent = HTTPStatus(204)
    package static let notModified = HTTPStatus(304)
    package static let temporaryRedirect = HTTPStatus(307)
    package static let badRequest = HTTPStatus(400)
    package static let unauthorized = HTTPStatus(401)
    package static let forbidden = HTTPStatus(403)
    package static let notFound = HTTPStatus(404)
    package static let methodNotAllowed = HTTPStatus(405)
    package static let requestTimeout = HTTPStatus(408)
    package static let conflict = HTTPStatus(409)
    package static let contentTooLarge = HTTPStatus(413)
    package static let uriTooLong = HTTPStatus(414)
    package static let unsupportedMediaType = HTTPStatus(415)
    package static let expectationFailed = HTTPStatus(417)
    package static let misdirectedRequest = HTTPStatus(421)
    package static let unprocessableContent = HTTPStatus(422)
    package static let tooManyRequests = HTTPStatus(429)
    package static let requestHeaderFieldsTooLarge = HTTPStatus(431)
    package static let internalServerError = HTTPStatus(500)
    package static let notImplemented = HTTPStatus(501)
    package static let badGateway = HTTPStatus(502)
    package static let serviceUnavailable = HTTPStatus(503)
    package static let gatewayTimeout = HTTPStatus(504)
    package static let insufficientStorage = HTTPStatus(507)
    package static let httpVersionNotSupported = HTTPStatus(505)

    /// Whether a response with this code may have content (RFC 9110 §6.4.1).
    package var allowsContent: Bool { code >= 200 && code != 204 && code != 304 }

    /// Whether another response to the same request follows (RFC 9110 §15.2).
    package var isInterim: Bool { code < 200 && self != .switchingProtocols }

    /// The registered phrase.
    package var reason: String {
        switch code {
        case 100: "Continue"
        case 101: "Switching Protocols"
        case 200: "OK"
        case 201: "Created"
        case 202: "Accepted"
        case 204: "No Content"
        case 206: "Partial Content"
        case 301: "Moved Permanently"
        case 302: "Found"
        case 303: "See Other"
        case 304: "Not Modified"
        case 307: "Temporary Redirect"
        case 308: "Permanent Redirect"
        case 400: "Bad Request"
        case 401: "Unauthorized"
        case 403: "Forbidden"
        case 404: "Not Found"
        case 405: "Method Not Allowed"
        case 406: "Not Acceptable"
        case 408: "Request Timeout"
        case 409: "Conflict"
        case 410: "Gone"
        case 411: "Length Required"
        case 412: "Precondition Failed"
        case 413: "Content Too Large"
        case 414: "URI Too Long"
        case 415: "Unsupported Media Type"
        case 416: "Range Not Satisfiable"
        case 417: "Expectation Failed"
        case 421: "Misdirected Request"
        case 422: "Unprocessable Content"
        case 425: "Too Early"
        case 426: "Upgrade Required"
        case 428: "Precondition Required"
        case 429: "Too Many Requests"
        case 431: "Request Header Fields Too Large"
        case 500: "Internal Server Error"
        case 501: "Not Implemented"
        case 502: "Bad Gateway"
        case 503: "Service Unavailable"
        case 504: "Gateway Timeout"
        case 505: "HTTP Version Not Supported"
        case 507: "Insufficient Storage"
        case 508: "Loop Detected"
        default: "Status"
        }
    }
}

/// The method of a request (RFC 9110 §9), which is case-sensitive.
package enum HTTPMethod: Hashable, Sendable {
    case get, head, post, put, patch, delete, options
    /// Indirect, so that a method takes one word.
    indirect case other(String)

    private static let named: [HTTPMethod] = [.get, .head, .post, .put, .patch, .delete, .options]

    package init(_ name: String) {
        self = Self.named.first { $0.name == name } ?? .other(name)
    }

    init(number: UInt8) {
        self =
            switch number {
            case 0: .get
            case 1: .head
            case 2: .post
            case 3: .put
            case 4: .patch
            case 5: .delete
            default: .options
            }
    }

    /// Stands for the method in a head's buffer; `nil` for `other`.
    package var number: UInt8? {
        switch self {
        case .get: 0
        case .head: 1
        case .post: 2
        case .put: 3
        case .patch: 4
        case .delete: 5
        case .options: 6
        case .other: nil
        }
    }

    package var name: String {
        switch self {
        case .get: "GET"
        case .head: "HEAD"
        case .post: "POST"
        case .put: "PUT"
        case .patch: "PATCH"
        case .delete: "DELETE"
        case .options: "OPTIONS"
        case .other(let name): name
        }
    }
}

extension HTTPMethod: CustomStringConvertible {
    package var description: String { name }
}

/// The supported versions (RFC 9112 §2.3).
package enum HTTPVersion: BitwiseCopyable, Hashable, Sendable {
    case http10, http11
}
