// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTP2
import Reactor

/// Begins the responses of a connection with HTTP/2, and counts and reports them.
final class StreamResponder {
    private let connection: HTTP2Connection
    private let socket: ClientSocket
    private let server: ServerLoop

    init(_ connection: HTTP2Connection, _ socket: ClientSocket, _ server: ServerLoop) {
        self.connection = connection
        self.socket = socket
        self.server = server
    }

    /// Sends a complete response of this node; returns whether it has content.
    @discardableResult
    func respond(
        _ response: Response,
        to method: HTTPMethod,
        on id: Int32,
        _ metadata: RequestMetadata
    )
        -> Bool
    {
        var response: Response = response
        response.forbidCaching()
        let body: [UInt8] = response.body
        guard
            begin(
                server.response(response, metadata),
                length: body.count,
                to: method,
                on: id,
                metadata
            )
        else {
            return false
        }
        connection.write(body.span, on: id)
        connection.end(id, trailers: HeaderFields())
        return true
    }

    /// Sends the head of an application's response; returns whether content follows.
    func begin(
        _ head: Head,
        length: Int?,
        to method: HTTPMethod,
        on id: Int32,
        _ metadata: borrowing RequestMetadata
    ) -> Bool {
        begin(server.response(head, metadata), length: length, to: method, on: id, metadata)
    }

    private func begin(
        _ head: ServerResponse,
        length: Int?,
        to method: HTTPMethod,
        on id: Int32,
        _ metadata: borrowing RequestMetadata
    ) -> Bool {
        server.count(head.status, bytes: length ?? 0, metadata, to: socket)
        let hasContent: Bool = head.status.allowsContent && method != .head && length != 0
        connection.respond(on: id, head, length: length, hasContent: hasContent)
        return hasContent
    }

    // MARK: Requests that reach no handler

    func refuse(
        _ id: Int32,
        _ request: RequestSummary,
        with problem: ServerProblem,
        _ metadata: RequestMetadata
    ) {
        let method: HTTPMethod = request.method == HTTPMethod.head.name ? .head : .get
        respond(server.router.problem(problem), to: method, on: id, metadata)
        report(request, .problem(problem))
    }

    func refuse(_ id: Int32, _ head: Head, _ cause: StreamReset) {
        connection.reset(id, cause)
        report(RequestSummary(head), .reset(cause))
    }

    func report(_ request: RequestSummary, _ cause: RefusedStream.Cause) {
        server.router.whenStreamIsRefused?(RefusedStream(request, of: socket.peer, cause))
    }
}
