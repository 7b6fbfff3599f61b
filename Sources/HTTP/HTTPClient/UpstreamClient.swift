// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Reactor
import Synchronization
package import TLS

/// An HTTP/1.1 client for one upstream, made by an `UpstreamThread`.
///
/// A node's proxy uses it for requests to the application beside the node. Each loop has its
/// own connections, and uses them again.
package final class UpstreamClient: Sendable {
    private static let lastRequest = Atomic<UInt64>(0)

    package let thread: UpstreamThread
    private let shared: SharedUpstream
    private let remote: LoopRemote

    init(_ shared: SharedUpstream, on thread: UpstreamThread, _ remote: LoopRemote) {
        self.shared = shared
        self.thread = thread
        self.remote = remote
    }

    package var address: UpstreamAddress { shared.settings.address }

    /// Sends a request from the calling loop, over that loop's connections.
    ///
    /// The request must have a `Host`. The listener is not called from within this call.
    package func begin(
        _ request: Head,
        on loop: EventLoop,
        for listener: any UpstreamListener
    )
        throws(UpstreamError) -> any Transport
    {
        guard let pool = shared.pool(on: loop) else { throw .stopped }
        return pool.start(request, for: .proxy, listener)
    }

    /// Sends a request from any thread, with the upstream's `Host` if it has none.
    @discardableResult
    package func request(
        _ request: Head,
        for listener: any RemoteListener
    ) -> UpstreamRequest {
        start(.proxy, listener, request)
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
        let listener = CheckListener(onlyConnects: path == nil, report: completion)
        var request = Head(.get, path ?? "/", fields: ["User-Agent": "pingd-check"])
        if let host { request.add(.host, host) }
        return start(path == nil ? .connectionCheck : .check, listener, request)
    }

    /// Connects to a server of any protocol; the request's `write` and `finish` go to the socket.
    ///
    /// With `isHidden`, only the server's system takes part, and `connected` is the only event.
    package func tcpCheck(isHidden: Bool, _ listener: @escaping @Sendable (TCPCheckEvent) -> Void)
        -> UpstreamRequest
    {
        let listener = TCPCheckListener(isHidden: isHidden, report: listener)
        return start(
            isHidden ? .hiddenTCPCheck : .tcpCheck,
            listener,
            Head(.get, "/", fields: [:])
        )
    }

    private func start(
        _ purpose: RequestPurpose,
        _ listener: any RemoteListener,
        _ head: Head
    ) -> UpstreamRequest {
        let id: UInt64 = Self.lastRequest.add(1, ordering: .relaxed).newValue
        let accepted = remote.post { [shared] loop in
            guard let pool = shared.pool(on: loop) else { return listener.upstreamFailed(.stopped) }
            var request: Head = head
            if !request.fields.contains(.host) {
                request.add(.host, shared.settings.address.authority)
            }
            let pools: UpstreamPools = UpstreamPools.of(loop)
            let running = RemoteRequest(listener) { pools.remoteRequests[id] = nil }
            pools.remoteRequests[id] = running
            running.moved(to: pool.start(request, for: purpose, running))
        }
        if !accepted { listener.upstreamFailed(.stopped) }
        return UpstreamRequest(id: id, remote: remote)
    }

    package var addresses: UpstreamAddresses { shared.addresses }

    deinit { stop() }

    package var statistics: UpstreamStatistics { shared.statistics }

    /// Fails all requests and closes all connections, in the background.
    package func stop() { shared.stop() }
}

/// Why a request is made.
enum RequestPurpose: Sendable {
    case proxy
    /// A check has a connection of its own: an old one says nothing about the listener.
    case check
    /// The request is complete once its connection is made, and is never sent.
    case connectionCheck
    /// Bytes pass without HTTP; the request is complete when the server closes the connection.
    case tcpCheck
    /// The connection is reset before the server can accept it.
    case hiddenTCPCheck
    /// Like `connectionCheck`, for `AddressTrust`; it waits for no lookup.
    case probe
}

/// The result of checking an upstream.
package enum UpstreamCheck: Equatable, Sendable {
    case connected
    case responded(HTTPStatus)
    case failed(UpstreamError)
}

/// Reports the first word of an upstream to a check, and a failure.
private struct CheckListener: RemoteListener {
    let onlyConnects: Bool
    let report: @Sendable (UpstreamCheck) -> Void

    func upstreamSent(_ head: Head, body: BodyLength?) { report(.responded(head.status)) }
    func upstreamEnded(trailers: HeaderFields) { if onlyConnects { report(.connected) } }
    func upstreamFailed(_ error: UpstreamError) { report(.failed(error)) }
}

/// The settings of an `UpstreamClient`.
package struct UpstreamSettings: Sendable, Equatable {
    package var address: UpstreamAddress
    /// Where connections go in place of `address`, which still names the upstream.
    package var destination: SocketAddress?
    /// Which of the `AddressSlots` of a host name is meant; `nil` for the first that accepts.
    package var slot: Int?
    /// Whether an idempotent request without a body is sent again if the upstream closes a used
    /// connection before the first byte of the response (RFC 9112 §9.3.1).
    package var retries: Bool = true
    /// Who vouches for an upstream that speaks TLS.
    package var trust: ServerTrust?
    /// Most open connections, of all loops together.
    package var connections = 1_024
    /// Most requests of one loop that wait for a connection; further ones fail with `.overloaded`.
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
    /// Whether a `ReadAhead` narrows the window of long responses, which must then be consumed.
    package var followsPace: Bool = false

    /// Most bytes of a piece of a response's body; at least 16 KiB.
    ///
    /// The best size is that of the pieces in which the listener sends the body on.
    package var largestPiece = 128 * 1024

    package init(_ address: UpstreamAddress) { self.address = address }

    /// Most bytes of a request's body that are written and not taken; above that the request fails.
    package static let writeWindow = 512 * 1024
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
