// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Reactor

/// The client's side of one request whose body and response pass in pieces.
///
/// A call only appends bytes, which are written at the end of the turn, and never calls back. The
/// client serves its listener until the *last call*, or until `clientLeft`. The listener must then
/// let go of it, because a connection of HTTP/1.1 is also the client of its next request.
package protocol Client: AnyObject {
    var loop: EventLoop { get }
    /// Why the client is gone, while the rest of its body is still being delivered.
    var departure: ClientEnd? { get }
    /// Whether content can go to `directSocket` whenever nothing is unsent.
    var takesDirectContent: Bool { get }
    /// The socket to which the next bytes of the response may go within the kernel.
    var directSocket: Int32? { get }

    /// Asks for this many more bytes of the body; 0 only shows that the request makes progress.
    ///
    /// The first time sends 100 Continue to a client that waits for it.
    func want(_ count: Int)
    /// Sends a complete response of this node; a last call.
    func respond(_ response: Response)
    /// Sends a complete response of an application; a last call.
    func respond(_ head: Head, content: borrowing Span<UInt8>)
    /// Sends a head, and returns whether content follows; otherwise this was the last call.
    func begin(_ head: Head) -> Bool
    /// Accepts the protocol that the request asks for, with a response of status 101.
    ///
    /// From now on both bodies carry its bytes, and each side ends its own. After `idle` without a
    /// byte, the client is overdue.
    func upgrade(_ head: Head, idle: Duration)
    func write(_ content: borrowing Span<UInt8>)
    /// Notes content that has gone to `directSocket`.
    func passed(_ count: Int)
    /// A last call.
    func end(trailers: HeaderFields)
    /// Lets the client see that the response is missing or incomplete; a last call.
    func fail()
    /// Writes now instead of at the end of the turn, and so may call back; also after a last call.
    func flush()
}

extension Client {
    package var departure: ClientEnd? { nil }
    package var takesDirectContent: Bool { false }
    package var directSocket: Int32? { nil }
}

/// Serves the request of a `Client`, on the loop of its connection; it must not block.
package protocol ClientListener: AnyObject {
    /// Whether the listener gets all that has arrived of the body before `clientLeft`, unasked.
    var outlivesClient: Bool { get }
    /// The socket to which the next bytes of the body may go within the kernel.
    var requestSocket: Int32? { get }

    /// Comes first.
    func begin(with client: any Client)
    func clientSent(_ content: [UInt8])
    /// This many bytes of the body have gone to `requestSocket`.
    func clientPassed(_ count: Int)
    /// The body is complete; also called for a request without a body.
    func clientEnded(trailers: HeaderFields)
    /// The socket has taken this many more bytes of the response's content.
    func clientTook(_ count: Int)
    /// Nothing has happened for the timeout before the response, or an upgraded connection is idle.
    func clientIsOverdue()
    /// Comes last, unless the listener has made its last call.
    func clientLeft(_ departure: ClientDeparture)
}

extension ClientListener {
    package var outlivesClient: Bool { false }
    package var requestSocket: Int32? { nil }

    package func begin(with client: any Client) {}
    package func clientSent(_ content: [UInt8]) {}
    package func clientPassed(_ count: Int) {}
    package func clientEnded(trailers: HeaderFields) {}
    package func clientTook(_ count: Int) {}
    package func clientLeft(_ departure: ClientDeparture) {}
}

/// The end of a request's client; a listener keeps this for as long as it works on.
package struct ClientDeparture {
    package let end: ClientEnd
    /// What counts the request against its limits, so that a client gains nothing by leaving.
    package var charges: [AnyObject]

    package init(_ end: ClientEnd, charges: [AnyObject] = []) {
        self.end = end
        self.charges = charges
    }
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
    /// `timeout` limits the time without progress before the response begins.
    case attach(timeout: Duration, any ClientListener)
}

/// Handles one request whose body arrives later; its `Request.body` is empty.
///
/// Runs on the loop of the connection, and must not block.
package typealias StreamedHandler = @Sendable (Request, RemoteClient) -> StreamedReply

/// Reaches the `Client` of one request from any thread.
package struct RemoteClient: Sendable {
    /// Identifies a client's connection among those of all servers of the process.
    package struct Connection: Hashable, Sendable {
        fileprivate let server: ObjectIdentifier
        fileprivate let session: SessionID
    }

    let server: ServerMailbox
    let session: SessionID
    let request: UInt64

    package var connection: Connection {
        Connection(server: ObjectIdentifier(server), session: session)
    }

    /// Runs `work` on the client's loop, unless the request has ended; it writes `bytes`.
    package func perform(moving bytes: Int = 0, _ work: @escaping @Sendable (any Client) -> Void) {
        server.remote.post(moving: bytes) { loop in
            server.server(on: loop)?.connection(session)?.client(of: request).map(work)
        }
    }
}
