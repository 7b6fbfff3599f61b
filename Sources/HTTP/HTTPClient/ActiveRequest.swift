// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// The state of one request to an upstream, until its end.
final class ActiveRequest {
    let id: UInt64
    let request: ClientRequest
    /// The end of its wait for a connection.
    let deadline: Instant
    private let upstream: UpstreamPool
    private let listener: UpstreamClient.Listener
    var purpose: RequestPurpose = .relay
    /// The connection that is used or being made for it.
    var connection: UpstreamConnection?
    /// Whether `connection` has got its head.
    var isSent = false
    /// The number of addresses that were tried.
    var attempts = 0
    var isRetried = false
    private(set) var isOver = false
    /// Whether the head of the final response was reported.
    private(set) var hasHead: Bool = false
    /// Bytes of the response's body that were delivered and not consumed.
    private(set) var unconsumed = 0
    /// Bytes of the request's body that were written and not taken.
    private var untaken = 0
    /// The body that was written before there was a connection.
    private var held: [[UInt8]] = []
    private var heldEnd: HeaderFields?
    private var events: [UpstreamEvent] = []

    init(
        _ id: UInt64,
        _ request: ClientRequest,
        upstream: UpstreamPool,
        listener: @escaping UpstreamClient.Listener
    ) {
        self.id = id
        self.request = request
        self.upstream = upstream
        self.listener = listener
        deadline = upstream.loop.now + upstream.settings.waitingTime
    }

    /// Whether sending the request again has no effect beyond that of sending it once.
    var mayRetry: Bool {
        upstream.settings.retries && !isRetried && request.method.isIdempotent
            && request.hasNoContent
    }

    // MARK: Calls through `UpstreamRequest`

    func write(_ content: [UInt8]) {
        untaken += content.count
        guard untaken <= UpstreamSettings.writeWindow else {
            return upstream.fail(self, .windowExceeded)
        }
        guard isSent, let connection else {
            held.append(content)
            return
        }
        connection.write(content)
    }

    func finish(_ trailers: HeaderFields) {
        guard isSent, let connection else {
            heldEnd = trailers
            return
        }
        connection.endRequest(trailers)
    }

    func consume(_ count: Int) {
        unconsumed -= min(max(0, count), unconsumed)
        connection?.scheduleEndOfTurn()
    }

    func cancel() {
        events = []
        upstream.remove(self)
    }

    // MARK: Events

    /// Returns the body that was written before there was a connection.
    func takeHeld() -> (content: [[UInt8]], end: HeaderFields?) {
        defer { (held, heldEnd) = ([], nil) }
        return (held, heldEnd)
    }

    /// Queues `event` until `deliver`.
    func report(_ event: UpstreamEvent) {
        guard !isOver else { return }
        switch event {
        case .head: hasHead = true
        case .body(let content): unconsumed += content.count
        case .taken(let count): untaken -= count
        default: break
        }
        events.append(event)
    }

    /// Accepts no further event.
    func end() {
        isOver = true
        connection = nil
        (held, heldEnd) = ([], nil)
    }

    /// Passes the queued events to the listener.
    func deliver() {
        guard !events.isEmpty else { return }
        let events = events
        self.events = []
        listener(events)
    }
}
