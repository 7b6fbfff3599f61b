// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Reactor

/// A complete and validated request, as handlers get it.
package struct Request: Sendable {
    /// Lends its fields, where `fields` makes a copy of their references.
    package let head: Head
    /// `nil` at a router with one handler for everything, which decodes no target.
    private let dispatch: RoutedRequest?
    private let source: RequestSource
    package let body: [UInt8]
    /// The client's `X-Request-Id`, if it has 1 to 128 visible ASCII characters; otherwise a
    /// generated ID.
    package let id: String

    init(
        _ head: Head,
        _ dispatch: RoutedRequest?,
        body: [UInt8],
        id: String,
        from source: RequestSource
    ) {
        self.head = head
        self.dispatch = dispatch
        self.source = source
        self.body = body
        self.id = id
    }

    init(_ dispatch: RoutedRequest, body: [UInt8], id: String, from address: SocketAddress) {
        self.init(dispatch.head, dispatch, body: body, id: id, from: RequestSource(address))
    }

    package var method: HTTPMethod { head.method }

    /// The path, percent-decoded once, after routing: `%2F` does not separate segments.
    package var path: String { dispatch?.path ?? head.path }

    /// The segments that matched the pattern's `{names}`, percent-decoded.
    package var parameters: [String: String] { dispatch?.parameters ?? [:] }

    /// The percent-encoded path.
    package var rawPath: String { head.path }

    /// The percent-encoded query, without its question mark.
    package var rawQuery: String? { head.query }

    package var length: BodyLength { head.length }

    package var version: HTTPVersion { head.version }

    /// Whether the client waits for 100 Continue before it sends the body.
    package var expectsContinue: Bool { head.expectsContinue }

    package var query: Query { dispatch?.query ?? Query() }

    package var fields: HeaderFields { head.fields }

    /// The common names of the client's certificate; empty without a certificate.
    package var clientNames: [String] { dispatch?.clientNames ?? [] }

    /// See `ServerSettings.asksForUsers`.
    package var user: LocalUser { dispatch?.user ?? .unknown }

    /// Notes that this request needs the rights of `group` beside those of its route.
    ///
    /// `Server.readmit()` ends the request if its client loses them. The need may depend only on
    /// the head, because requests with the same head share the metadata.
    package func require(_ group: RouteGroup) { dispatch?.require(group) }

    /// The client's address: `127.0.0.1:5312`, or `unix`.
    package var peer: String { source.address.peerName }

    /// The client's address; without a path for a unix socket.
    package var client: SocketAddress { source.address }

    /// The client's IP address; empty for a unix socket.
    package var clientHost: String { source.host }

    /// The scheme of the connection: `http` or `https`.
    package var scheme: String { isSecure ? "https" : "http" }

    package var isSecure: Bool { source.isSecure }
    package var isHTTP2: Bool { source.isHTTP2 }
    /// The `Server.id` of the listener; `nil` for a request from within the process.
    package var listener: ObjectIdentifier? { source.listener }
}

/// What the requests of one connection know about it.
final class RequestSource: Sendable {
    let address: SocketAddress
    let isSecure: Bool
    let isHTTP2: Bool
    let listener: ObjectIdentifier?
    private let writtenHost: String?

    /// With `isProxied`, each request needs `host`, which is then written once.
    init(
        _ address: SocketAddress,
        at listener: ObjectIdentifier? = nil,
        isSecure: Bool = false,
        isHTTP2: Bool = false,
        isProxied: Bool = false
    ) {
        self.address = address
        self.listener = listener
        self.isSecure = isSecure
        self.isHTTP2 = isHTTP2
        writtenHost = isProxied ? Self.host(of: address) : nil
    }

    var host: String { writtenHost ?? Self.host(of: address) }

    private static func host(of address: SocketAddress) -> String {
        if case .unix = address { "" } else { address.unmapped.host }
    }
}

/// The result of a handler.
package enum Reply: Sendable {
    case now(Response)
    /// The handler calls `Responder.complete` later, from any thread.
    ///
    /// After `deadline`, `onDeadline` responds instead, on the request's loop.
    ///
    /// `whenGone` runs once on that loop if the client disconnects before the response: cancel the
    /// work there. The connection then closes at once. Without `whenGone`, a half-closed connection
    /// stays open for the response for `HTTPLimits.halfClosed`.
    case later(
        deadline: Duration,
        whenGone: (@Sendable () -> Void)? = nil,
        onDeadline: @Sendable () -> Response
    )
    /// The request waits until `check` returns a response.
    ///
    /// The loop calls `check(false)` at once and each time the topic is woken, and `check(true)` at
    /// the deadline. If that returns `nil`, the response is 503. If the client disconnects, the
    /// request ends without another call.
    case parked(
        on: Topic,
        deadline: Duration,
        check: @Sendable (_ last: Bool) -> Response?
    )
    /// The head and its body are sent at once, and the content of the stream as it is produced.
    case stream(_ head: Response, ResponseStream)
}

/// Responds to one request.
///
/// Runs on the loop of the connection, and must not block.
package typealias Handler = @Sendable (Request, Responder) -> Reply

/// Completes a request whose handler returned `Reply.later`.
package struct Responder: Sendable {
    private enum Receiver {
        case client(ServerMailbox, SessionID, request: UInt64)
        case function(@Sendable (Response) -> Void)
    }

    private let receiver: Receiver

    init(server: ServerMailbox, session: SessionID, request: UInt64) {
        receiver = .client(server, session, request: request)
    }

    /// Gives the response to `receive`, on the thread that responds, instead of to a client.
    package init(_ receive: @escaping @Sendable (Response) -> Void) {
        receiver = .function(receive)
    }

    /// Responds to the request, from any thread.
    ///
    /// `response` runs on the request's loop. If the client has disconnected, or the request has
    /// had a response, only its `whenLost` counts.
    package func complete(_ response: @escaping @Sendable () -> Response) {
        switch receiver {
        case .function(let receive): receive(response())
        case .client(let server, let session, let request):
            let isPosted = server.remote.post { loop in
                let client = server.server(on: loop)?.sessions[session]
                if client?.complete(request, response) != true { response().whenLost?() }
            }
            if !isPosted { response().whenLost?() }
        }
    }

    /// Responds with a head and the content of a stream, from any thread.
    ///
    /// If the client has disconnected, or the request has had a response, the stream is dropped. A
    /// request from within the process gets the head alone.
    package func begin(_ head: Response, _ stream: ResponseStream) {
        switch receiver {
        case .function(let receive): receive(head)
        case .client(let server, let session, let request):
            server.remote.post { loop in
                let client = server.server(on: loop)?.sessions[session]
                client?.begin(stream, with: head, for: request)
            }
        }
    }
}
