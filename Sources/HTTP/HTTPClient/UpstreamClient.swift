// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Reactor
import Synchronization
package import TLS

/// An HTTP/1.1 client for one upstream, made by an `UpstreamThread`.
///
/// A node's proxy uses it for requests to the application beside the node. Connections are used
/// again.
package final class UpstreamClient: Sendable {
    /// Receives the events of one turn of the client's thread.
    ///
    /// Runs on that thread, and must not block.
    package typealias Listener = @Sendable ([UpstreamEvent]) -> Void

    package let address: UpstreamAddress
    package let thread: UpstreamThread
    private let pool: PoolHandle
    private let counters: UpstreamCounters
    private let lastRequest = Atomic<UInt64>(0)

    init(
        address: UpstreamAddress,
        on thread: UpstreamThread,
        pool: PoolHandle,
        counters: UpstreamCounters
    ) {
        (self.address, self.thread, self.pool, self.counters) = (address, thread, pool, counters)
    }

    /// Sends a request, with the upstream's `Host` if it has none.
    ///
    /// `listener` gets its events until `end` or `failed`.
    @discardableResult
    package func request(
        _ request: ClientRequest,
        listener: @escaping Listener
    ) -> UpstreamRequest {
        start(request, for: .relay, listener: listener)
    }

    /// Checks the upstream over a new connection, which is closed afterwards.
    ///
    /// - Parameters:
    ///   - path: the target of a GET request; without it the check only connects.
    ///   - host: the value of `Host`; `nil` for the upstream's address.
    ///   - completion: gets the result, and a failure again if the response then breaks off.
    /// - Returns: the request, to cancel it.
    package func check(
        path: String?,
        host: String?,
        _ completion: @escaping @Sendable (UpstreamCheck) -> Void
    ) -> UpstreamRequest {
        var request = ClientRequest(.get, path ?? "/", fields: ["User-Agent": "pingd-check"])
        if let host { request.fields.append("Host", host) }
        return check(request, for: path == nil ? .connectionCheck : .check, completion)
    }

    /// Connects to a server of any protocol; the request's `write` and `finish` go to the socket.
    ///
    /// With `isHidden`, only the server's system takes part, and `connected` is the only event.
    package func knock(isHidden: Bool, _ listener: @escaping @Sendable (KnockEvent) -> Void)
        -> UpstreamRequest
    {
        let request = ClientRequest(.get, "/", fields: [:])
        return start(request, for: isHidden ? .hiddenKnock : .knock) { events in
            for event in events {
                switch event {
                case .taken: listener(.connected)
                case .body(let bytes): listener(.received(bytes))
                case .end: listener(isHidden ? .connected : .closed)
                case .failed(let error): listener(.failed(error))
                default: break
                }
            }
        }
    }

    private func check(
        _ request: ClientRequest,
        for purpose: RequestPurpose,
        _ listener: @escaping @Sendable (UpstreamCheck) -> Void
    ) -> UpstreamRequest {
        start(request, for: purpose) { events in
            for event in events {
                switch (event, purpose) {
                case (.head(let status, _, _), .check): listener(.responded(status))
                case (.end, .connectionCheck): listener(.connected)
                case (.failed(let error), _): listener(.failed(error))
                default: break
                }
            }
        }
    }

    private func start(
        _ request: ClientRequest,
        for purpose: RequestPurpose,
        listener: @escaping Listener
    ) -> UpstreamRequest {
        let id = lastRequest.add(1, ordering: .relaxed).newValue
        let accepted = pool.remote.post { [pool] loop in
            guard let running = pool.pool(on: loop) else { return listener([.failed(.stopped)]) }
            running.start(id, request, for: purpose, listener)
        }
        if !accepted { listener([.failed(.stopped)]) }
        return UpstreamRequest(id: id, pool: pool)
    }

    /// The upstream's addresses as far as they are known; `loop` is that of the client's thread.
    package func addresses(on loop: EventLoop) -> [SocketAddress] {
        pool.pool(on: loop)?.orderedAddresses ?? []
    }

    /// Looks the upstream's name up again, in the background.
    package func resolveAgain() { pool.post { $0.lookUp() } }

    deinit { stop() }

    package var statistics: UpstreamStatistics { counters.values.withLock { $0 } }

    /// Fails all requests and closes all connections, in the background.
    package func stop() { pool.post { $0.stop() } }
}

/// Why a request is made.
enum RequestPurpose: Sendable {
    case relay
    /// A check has a connection of its own: an old one says nothing about the listener.
    case check
    /// The request is complete once its connection is made, and is never sent.
    case connectionCheck
    /// Bytes pass without HTTP; the request is complete when the server closes the connection.
    case knock
    /// The connection is reset before the server can accept it.
    case hiddenKnock
}

/// The result of checking an upstream.
package enum UpstreamCheck: Equatable, Sendable {
    case connected
    case responded(HTTPStatus)
    case failed(UpstreamError)
}

/// The settings of an `UpstreamClient`.
package struct UpstreamSettings: Sendable, Equatable {
    package var address: UpstreamAddress
    /// Where connections go in place of `address`, which still names the upstream.
    package var destination: SocketAddress?
    /// Whether an idempotent request without a body is sent again if the upstream closes a used
    /// connection before the first byte of the response (RFC 9112 §9.3.1).
    package var retries: Bool = true
    /// Who vouches for an upstream that speaks TLS.
    package var trust: ServerTrust?
    /// Most open connections.
    package var connections = 1_024
    /// Most requests that wait for a connection; further ones fail with `.overloaded`.
    package var waiting = 1_024
    /// The longest wait for a connection; after that the request fails with `.overloaded`.
    package var waitingTime: Duration = .seconds(10)
    /// The longest time to connect to each address of a name.
    package var connectTime: Duration = .seconds(5)
    package var limits = ClientLimits()
    /// Most bytes of a response's body that are delivered and not consumed; at least 64 KiB.
    ///
    /// When it is full, the client stops reading, which makes the upstream wait.
    package var window = 512 * 1024

    /// Most bytes of a piece of a response's body; at least 16 KiB.
    ///
    /// The best size is that of the pieces in which the listener sends the body on.
    package var largestPiece = 128 * 1024

    package init(_ address: UpstreamAddress) { self.address = address }

    /// Most bytes of a request's body that are written and not taken; above that the request fails.
    package static let writeWindow = 512 * 1024
}

/// The events of a request to an upstream; the last one is `end` or `failed`.
package enum UpstreamEvent: Equatable, Sendable {
    /// Bytes of a response have arrived, but no final head will: `failed` follows.
    case unfinishedHead
    /// An interim response, such as 100 or 103.
    case interim(HTTPStatus, HeaderFields)
    /// The head of the final response; `length` is `nil` if the body ends with the connection.
    ///
    /// After 101, which only a request with `Upgrade` gets, the bodies of both sides are the bytes
    /// of another protocol.
    case head(HTTPStatus, HeaderFields, length: BodyLength?)
    /// The next piece of the body; call `UpstreamRequest.consume(_:)` when it is processed.
    case body([UInt8])
    /// The socket has taken this many more bytes of the request's body, or the upstream does not
    /// want them.
    case taken(Int)
    /// The response is complete; the rest of the request's body is dropped.
    case end(trailers: HeaderFields)
    case failed(UpstreamError)
}

/// Controls a request to an upstream, from any thread.
///
/// Calls after the end of the request are ignored.
package struct UpstreamRequest: Sendable {
    let id: UInt64
    let pool: PoolHandle

    /// Sends more of the request's body, within `UpstreamSettings.writeWindow`.
    package func write(_ content: [UInt8]) {
        guard !content.isEmpty else { return }
        perform { $0.write(content) }
    }

    /// Ends the request's body.
    package func finish(trailers: HeaderFields = HeaderFields()) {
        perform { $0.finish(trailers) }
    }

    /// Makes room for `count` more bytes of the response's body.
    package func consume(_ count: Int) { perform { $0.consume(count) } }

    /// Cancels the request and closes its connection; events that are on their way still arrive.
    package func cancel() { perform { $0.cancel() } }

    private func perform(_ action: @escaping @Sendable (ActiveRequest) -> Void) {
        pool.remote.post { loop in pool.pool(on: loop)?.perform(id, action) }
    }
}

/// The numbers of an `UpstreamClient`.
package struct UpstreamStatistics: Equatable, Sendable {
    package var requests = 0
    /// Requests that got a complete response.
    package var completed = 0
    package var failed = 0
    /// Requests that failed with `.overloaded`, which `failed` includes.
    package var overloaded = 0
    /// Requests that were sent again after the upstream had closed a used connection.
    package var retried = 0
    /// Attempts to connect.
    package var connects = 0
    /// Attempts to connect that failed.
    package var connectFailures = 0
    /// Connections that are open or connecting.
    package var open = 0
    /// Connections that wait for a request.
    package var idle = 0
    /// Requests that wait for a connection.
    package var waiting = 0
}

/// The numbers that a client's thread changes and other threads read.
final class UpstreamCounters: Sendable {
    let values = Mutex(UpstreamStatistics())
}
