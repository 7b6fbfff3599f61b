// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Reactor

/// Controls one request whose handler gets the body while it arrives, and sends the response in
/// pieces.
///
/// Any thread may use it. Actions after the end are ignored, because the client may have
/// disconnected.
package struct StreamedExchange: Sendable {
    package enum Action: Sendable {
        /// Asks for this many more bytes of the body.
        ///
        /// The first time sends 100 Continue to a client that waits for it.
        case want(Int)
        /// Sends a complete response.
        case respond(Response)
        /// Sends the head of a response, whose content follows; `length` is `nil` if unknown.
        case begin(Response, length: Int?)
        /// Sends more content; `StreamedEvent.taken` reports its progress.
        case write(ArraySlice<UInt8>)
        /// This much content has gone to `StreamedClient.directSocket`.
        case passed(Int)
        case end(trailers: HeaderFields)
        /// Accepts the protocol that the request asks for, with a response of status 101.
        ///
        /// From now on `write` and `StreamedEvent.content` carry its bytes, and each side ends its
        /// own with `end`. After `idle` without a byte, `StreamedEvent.overdue` follows.
        case upgrade(Response, idle: Duration)
        /// Closes the connection before the end of the content.
        case fail

        /// Bytes of content.
        fileprivate var size: Int {
            if case .write(let content) = self { content.count } else { 0 }
        }
    }

    /// Is the same for all requests of one connection.
    package var connection: ConnectionID {
        ConnectionID(server: ObjectIdentifier(server), session: session)
    }

    let server: ServerMailbox
    let session: SessionID
    let request: UInt64

    package func perform(_ action: Action) { perform([action]) }

    /// Performs `actions` in order, with one write to the socket.
    package func perform(_ actions: [Action]) {
        server.remote.post(moving: actions.reduce(0) { $0 + $1.size }) { loop in
            server.server(on: loop)?.connection(session)?.perform(request, actions)
        }
    }
}

/// Identifies a client's connection among those of all servers of the process.
package struct ConnectionID: Hashable, Sendable {
    let server: ObjectIdentifier
    let session: SessionID
}

/// The events of a request whose handler gets the body while it arrives.
///
/// The listener runs on the loop of the connection, and must not block.
package enum StreamedEvent: Equatable, Sendable {
    /// The next piece of the body.
    case content([UInt8])
    /// The body is complete; also sent for requests without a body.
    case end(trailers: HeaderFields)
    /// The socket has taken this many more bytes of the response's content.
    case taken(Int)
    /// The response has not begun, and the body has made no progress, for `timeout`; or an
    /// upgraded connection has been idle.
    case overdue
    /// The client is gone, for the reason in `StreamedClient.departure`; the last event.
    case left
}

/// Why a request has lost its client; the raw values are words of the access log.
package enum ClientEnd: String, CaseIterable, Sendable {
    /// The client has closed its connection.
    case closed
    /// The client has reset its connection.
    case reset
    /// The client has reset this stream of HTTP/2.
    case cancelled
    /// The client's machine no longer answers.
    case vanished
    /// The client has stopped sending its body.
    case stalled
    /// The client has stopped taking the response.
    case notReading = "not-reading"
    /// The client has broken the protocol.
    case malformed
    /// The rules of admission have changed, and refuse the request.
    case excluded
    /// The server has ended.
    case stopped
}

/// The result of a `StreamedHandler`.
package enum StreamedReply {
    case now(Response)
    /// The listener gets the events of the request.
    ///
    /// `timeout` limits the time without progress before the response begins.
    case open(timeout: Duration, _ listener: @Sendable (StreamedEvent) -> Void)
    /// The same for a listener that stays on the loop of the connection, and so needs no lock.
    case attach(timeout: Duration, any StreamedListener)
}

/// Takes the events of one request on the loop of its connection.
package protocol StreamedListener: AnyObject {
    /// Comes before the first event.
    func begin(with client: any StreamedClient)
    func receive(_ event: StreamedEvent)
    /// The socket to which the next bytes of the body may go within the kernel.
    var directSocket: Int32? { get }
    /// This many bytes have gone to `directSocket`, in place of `StreamedEvent.content`.
    func passed(_ count: Int)
    /// Whether the listener gets all of the body that has arrived before `left`, even unasked.
    var outlivesClient: Bool { get }
}

extension StreamedListener {
    package var outlivesClient: Bool { false }
}

/// Controls one request on the loop of its connection.
package protocol StreamedClient: AnyObject {
    var loop: EventLoop { get }
    /// `nil` before `StreamedEvent.left`.
    var departure: ClientEnd? { get }
    /// Queues an action until the end of the turn, so that no event comes from within this call.
    func perform(_ action: StreamedExchange.Action)
    /// Carries the queued actions out now; events may come from within this call.
    func flush()
    /// Whether content can go to `directSocket` whenever nothing is unsent.
    var takesDirectContent: Bool { get }
    /// The socket to which the next bytes of the response may go within the kernel.
    var directSocket: Int32? { get }
}

/// Handles one request whose body arrives later; its `Request.body` is empty.
///
/// Runs on the loop of the connection, and must not block.
package typealias StreamedHandler = @Sendable (Request, StreamedExchange) -> StreamedReply
