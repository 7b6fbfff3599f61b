// SPDX-License-Identifier: Apache-2.0

package import HTTP1

/// A complete response.
///
/// The server adds `Content-Length`, `Date`, `Connection` and `X-Request-Id`, and without another
/// `Cache-Control` also `no-store`. It leaves out the body for HEAD, and closes the connection
/// after `Connection: close`.
package struct Response: Sendable {
    private enum Content {
        case parts(HTTPStatus, HeaderFields, body: [UInt8])
        case prepared(PreparedResponse)
    }

    private var content: Content
    /// Runs once if the client had left before it got the response: take back what the response
    /// hands out, such as a lease.
    ///
    /// Runs on the request's loop, or on the thread that responds after the loop has ended.
    package var whenLost: (@Sendable () -> Void)?

    package init(
        _ status: HTTPStatus = .ok,
        fields: HeaderFields = HeaderFields(),
        body: [UInt8] = []
    ) {
        content = .parts(status, fields, body: body)
    }

    package var status: HTTPStatus {
        switch content {
        case .parts(let status, _, _): status
        case .prepared(let response): response.status
        }
    }

    package var fields: HeaderFields {
        get {
            switch content {
            case .parts(_, let fields, _): fields
            case .prepared(let response): response.fields
            }
        }
        set { content = .parts(status, newValue, body: body) }
    }

    package var body: [UInt8] {
        switch content {
        case .parts(_, _, let body): body
        case .prepared(let response): response.body
        }
    }

    /// Forbids caches to store the response, unless it has a `Cache-Control`.
    ///
    /// Otherwise caches may repeat a 204, 404 or 405 for as long as they see fit (RFC 9110 §15.1).
    mutating func forbidCaching() {
        if !fields.contains(.cacheControl) { fields.append(.cacheControl, "no-store") }
    }

    /// The serialized response, after `prepare()`.
    var prepared: PreparedResponse? {
        if case .prepared(let response) = content { response } else { nil }
    }

    /// Serializes the response once, for one that is sent many times.
    package mutating func prepare() {
        forbidCaching()
        guard case .parts(let status, let fields, let body) = content else { return }
        content = .prepared(PreparedResponse(status, fields: fields, body: body))
    }
}

extension Response: Equatable {
    package static func == (a: Self, b: Self) -> Bool {
        a.status == b.status && a.fields == b.fields && a.body == b.body
    }
}

/// Whether the same request may succeed later.
package enum Retry: Sendable {
    case useless
    case possible
    /// The response asks the client to wait for a second (`Retry-After`).
    case afterOneSecond
}

/// An error that the server itself responds with, instead of a handler.
package struct ServerProblem: Equatable, Sendable {
    package let status: HTTPStatus
    /// A stable name for programs, in kebab-case.
    package let code: String
    /// The explanation for people.
    package let sentence: String
    /// The limit that the request exceeds, in bytes.
    package let limit: Int?
    package let retry: Retry

    private init(
        _ status: HTTPStatus,
        _ code: String,
        _ sentence: String,
        limit: Int? = nil,
        retry: Retry = .useless
    ) {
        self.status = status
        self.code = code
        self.sentence = sentence
        self.limit = limit
        self.retry = retry
    }

    /// The request is malformed.
    package static func badRequest(_ sentence: String) -> ServerProblem {
        ServerProblem(.badRequest, "bad-request", sentence)
    }

    /// No route matches the percent-decoded `path`.
    package static func notFound(path: String) -> ServerProblem {
        ServerProblem(.notFound, "not-found", "There is nothing at \(path).")
    }

    /// The path has other methods, which the server also lists in `Allow`.
    package static func methodNotAllowed(_ method: HTTPMethod, allow: [HTTPMethod]) -> Self {
        let others = allow.map(\.name).joined(separator: ", ")
        let sentence = "\(method.name) is not supported here; use \(others)."
        return ServerProblem(.methodNotAllowed, "method-not-allowed", sentence)
    }

    /// The client speaks plain HTTP to a server that expects TLS.
    package static let tlsRequired = ServerProblem(
        .badRequest,
        "tls-required",
        "This port uses TLS; write https:// instead of http://."
    )

    /// There are too many connections, or a parked request had no response at its deadline.
    package static let overloaded = busy("The server is too busy; try again later.")

    /// The client's address has too many connections.
    package static func tooManyConnections(limit: Int) -> ServerProblem {
        busy("Your address already has \(limit) connections, which is the limit; close some first.")
    }

    private static func busy(_ sentence: String) -> ServerProblem {
        ServerProblem(.serviceUnavailable, "server-busy", sentence, retry: .afterOneSecond)
    }

    /// The server is ending, and would cut off what the request begins.
    package static let shuttingDown = ServerProblem(
        .serviceUnavailable,
        "shutting-down",
        "The server is shutting down; nothing was done.",
        retry: .afterOneSecond
    )

    package init(_ fault: HTTPFault) {
        let (code, sentence, limit): (String, String, Int?) =
            switch fault {
            case .badRequest(let flaw): ("bad-request", flaw.sentence, nil)
            case .uriTooLong(let bytes):
                ("uri-too-long", "The request line is longer than \(bytes) bytes.", bytes)
            case .tooManyFields(let count):
                ("head-too-large", "The request has more than \(count) headers.", nil)
            case .fieldsTooLarge(let bytes):
                ("head-too-large", "The headers are larger than \(bytes) bytes.", nil)
            case .bodyTooLarge(let bytes):
                ("body-too-large", "The body is larger than \(bytes) bytes.", bytes)
            case .timeout: ("request-timeout", "The request did not arrive in time.", nil)
            case .unknownTransferCoding:
                ("not-implemented", "The only supported transfer coding is chunked.", nil)
            case .versionNotSupported:
                ("version-not-supported", "Only HTTP/1.1 and HTTP/1.0 are supported.", nil)
            case .expectationFailed:
                ("expectation-failed", "The only supported expectation is 100-continue.", nil)
            }
        let retry = fault == .timeout ? Retry.possible : .useless
        self.init(fault.status, code, sentence, limit: limit, retry: retry)
    }
}

/// A response whose content is produced while it is sent, such as events.
///
/// The server keeps only a position in the content, which all readers of a source can share. A
/// reader gets no more until it has taken the last piece, and is disconnected after a write stall.
package struct ResponseStream: Sendable {
    package enum Occasion: Equatable, Sendable {
        /// About `bytes` more may be appended; 0 if the last piece is unsent, so that only the end
        /// of the stream counts.
        case room(bytes: Int)
        /// An idle stream may append a sign of life.
        case heartbeat
    }

    /// What to do after the appended content.
    package enum Step: Equatable, Sendable {
        /// Wait until the topic is woken.
        case wait
        /// Call the source again when there is room.
        case more
        /// Close the connection after the content.
        case end
    }

    /// Appends content and moves `place`.
    ///
    /// Runs on the loop of the connection, and must not block.
    package typealias Source =
        @Sendable (_ place: inout UInt64, _ content: inout [UInt8], Occasion) -> Step

    /// The topic that wakes the stream.
    package let topic: Topic
    /// Whether the content becomes complete, so that a server that stops must not make up its end.
    let hasEnd: Bool
    private let source: Source
    private var place: UInt64

    package init(
        on topic: Topic,
        from place: UInt64,
        hasEnd: Bool = false,
        _ source: @escaping Source
    ) {
        self.hasEnd = hasEnd
        self.topic = topic
        self.place = place
        self.source = source
    }

    mutating func next(_ content: inout [UInt8], _ occasion: Occasion) -> Step {
        source(&place, &content, occasion)
    }
}
