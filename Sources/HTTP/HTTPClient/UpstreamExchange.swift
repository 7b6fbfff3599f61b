// SPDX-License-Identifier: Apache-2.0

import Determinism
package import HTTP1
import Reactor

/// Takes the events of a request to an upstream, on the loop that has made it.
package protocol UpstreamListener: AnyObject {
    func receive(_ event: UpstreamEvent)
    /// Follows the events that have come together.
    func flush()
    /// Whether content can go to `directSocket` once all that was delivered is consumed.
    var takesDirectContent: Bool { get }
    /// The socket to which the next bytes of the body may go within the kernel.
    var directSocket: Int32? { get }
}

/// One request to an upstream, on its loop; calls after its end are ignored.
package final class UpstreamExchange {
    let request: ClientRequest
    let purpose: RequestPurpose
    let start: Instant
    /// Since when it wants a connection to the address that is next.
    var dialsSince: Instant
    private let upstream: UpstreamPool
    /// `nil` after the last event.
    private(set) var listener: (any UpstreamListener)?
    var dial: Dial?
    var connection: UpstreamConnection?
    /// Whether `connection` has got its head.
    var isSent: Bool = false
    /// The addresses that have not accepted a connection for it.
    var tried: [SocketAddress] = []
    var isRetried: Bool = false
    private(set) var isOver: Bool = false
    /// Whether the head of the final response was reported.
    private(set) var hasHead: Bool = false
    /// Bytes of the response's body that were delivered and not consumed.
    private var unconsumed: Int = 0
    /// Bytes of the request's body that were written and not taken.
    package private(set) var untaken: Int = 0
    /// The body that was written before there was a connection.
    private var held: [[UInt8]] = []
    private var heldEnd: HeaderFields?
    private var owesFlush: Bool = false

    init(
        _ request: consuming ClientRequest,
        for purpose: RequestPurpose,
        upstream: UpstreamPool,
        listener: any UpstreamListener
    ) {
        self.request = request
        self.purpose = purpose
        self.upstream = upstream
        self.listener = listener
        start = upstream.loop.now
        dialsSince = start
    }

    /// Whether sending the request again has no effect beyond that of sending it once.
    var mayRetry: Bool {
        upstream.shared.settings.retries && !isRetried && request.method.isIdempotent
            && request.hasNoContent
    }

    /// Whether the connection must read no further, because the listener is behind.
    var isHeldBack: Bool {
        unconsumed > 0
            && (unconsumed >= upstream.shared.settings.window
                || listener?.takesDirectContent == true)
    }

    // MARK: Calls of the listener

    /// Sends more of the request's body, within `UpstreamSettings.writeWindow`.
    package func write(_ content: [UInt8]) {
        guard !isOver else { return }
        untaken += content.count
        guard untaken <= UpstreamSettings.writeWindow else {
            return upstream.fail(self, .windowExceeded)
        }
        guard isSent, let connection else { return held.append(content) }
        connection.write(content)
    }

    /// Ends the request's body.
    package func finish(_ trailers: HeaderFields) {
        guard isSent, let connection else { return heldEnd = trailers }
        connection.endRequest(trailers)
    }

    /// Makes room for `count` more bytes of the response's body.
    package func consume(_ count: Int) {
        unconsumed -= min(max(0, count), unconsumed)
        connection?.scheduleEndOfTurn()
    }

    /// Closes the request's connection; no event follows.
    package func cancel() {
        listener = nil
        upstream.remove(self)
    }

    /// The socket to which the next bytes of the request's body may go within the kernel.
    package var directSocket: Int32? { isSent ? connection?.directSocket : nil }

    /// Whether the socket has taken the head, and all of the body that was written.
    package var isFlushed: Bool { isSent && connection?.isFlushed != false }

    /// This many bytes have gone to `directSocket`.
    package func passed(_ count: Int) { connection?.passedOn(count) }

    // MARK: Events

    /// Returns the body that was written before there was a connection.
    func takeHeld() -> (content: [[UInt8]], end: HeaderFields?) {
        (exchange(&held, with: []), heldEnd.take())
    }

    /// Passes an event on; `flush` follows.
    func report(_ event: UpstreamEvent) {
        guard !isOver else { return }
        switch event {
        case .head: hasHead = true
        case .body(let content): unconsumed += content.count
        case .taken(let count): untaken -= count
        default: break
        }
        owesFlush = true
        listener?.receive(event)
    }

    func flush() { if exchange(&owesFlush, with: false), !isOver { listener?.flush() } }

    /// Accepts no further event but the last.
    func end() {
        isOver = true
        dial = nil
        connection = nil
        _ = takeHeld()
    }

    func report(last event: UpstreamEvent) {
        guard let listener = listener.take() else { return }
        listener.receive(event)
        listener.flush()
    }
}
