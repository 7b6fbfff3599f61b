// SPDX-License-Identifier: Apache-2.0

package import HTTP1

/// Carries one attempt of a request to an application, on the loop that has begun it.
///
/// A call only appends bytes, and never calls back. After `cancel`, and after the end or failure
/// of the response, the caller must let go: a connection is also the transport of its next request.
package protocol Transport: AnyObject {
    /// Bytes of the request's body that were written and have not left this node.
    var held: Int { get }
    /// Whether all that was written reaches the application even if the attempt is cancelled now.
    var hasDelivered: Bool { get }
    /// The socket to which the next bytes of the request's body may go within the kernel.
    var requestSocket: Int32? { get }

    func write(_ content: [UInt8])
    /// This many bytes have gone to `requestSocket`.
    func passed(_ count: Int)
    func finish(trailers: HeaderFields)
    /// Notes that this many bytes of the response's content have left, so that more may come.
    func consume(_ count: Int)
    /// Ends the attempt; its listener hears no more of it.
    func cancel()
    /// Gives up a peer that does not answer, if that can be done without a loss or `evenIfSent`.
    func withdraw(evenIfSent: Bool)
}

extension Transport {
    package func withdraw(evenIfSent: Bool) {}
}

/// Takes the response of an upstream, on the loop that has sent the request.
package protocol UpstreamListener: AnyObject {
    /// Whether content can go to `responseSocket` once all that was delivered is consumed.
    var takesDirectContent: Bool { get }
    /// The socket to which the next bytes of the body may go within the kernel.
    var responseSocket: Int32? { get }

    /// The request has got a connection, or waits for another.
    func moved(to transport: any Transport)
    /// The socket has taken this many more bytes of the request's body, or the upstream wants none.
    func upstreamTook(_ count: Int)
    /// Takes an interim response, such as 100 or 103.
    func upstreamSent(interim head: Head)
    /// Takes the final head; `body` is `nil` if the body ends with the connection.
    ///
    /// After 101, which only a request with `Upgrade` gets, the bodies of both sides are the bytes
    /// of another protocol.
    func upstreamSent(_ head: Head, body: BodyLength?)
    /// Takes the next piece of the body, which `Transport.consume` makes room for again.
    func upstreamSent(_ content: borrowing Span<UInt8>)
    /// This many bytes of the body have gone to `responseSocket`.
    func upstreamPassed(_ count: Int)
    /// The response is complete, and the rest of the request's body is dropped; a last call.
    func upstreamEnded(trailers: HeaderFields)
    /// A last call; `isInHead` if a part of a head has come.
    func upstreamFailed(_ error: UpstreamError, isInHead: Bool)
    /// Passes the head on, so that it leaves together with the next piece.
    func releaseHead()
    /// Follows the calls that have come together, unless one was the last.
    func flush()
}
