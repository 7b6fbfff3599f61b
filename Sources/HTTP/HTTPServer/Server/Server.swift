// SPDX-License-Identifier: Apache-2.0

package import HTTP1
package import Logging
package import Reactor
import Synchronization
package import TLS

/// A running HTTP server.
///
/// It serves on threads of its own, or on those of its settings. Any thread may use it.
///
/// The API server runs one for its API, and one for each further address.
package final class Server: Sendable {
    /// The address with the actual port: `127.0.0.1:8946`, or `unix:/path`.
    package let boundAddress: String

    private let context: ServerContext
    /// The first has the listener.
    let loops: [ServerMailbox]
    private let socketFile: UnixSocketFile?

    private init(
        boundAddress: String,
        context: ServerContext,
        loops: [ServerMailbox],
        socketFile: UnixSocketFile?
    ) {
        self.boundAddress = boundAddress
        self.context = context
        self.loops = loops
        self.socketFile = socketFile
    }

    /// Binds the address, and starts the threads.
    package static func start(
        _ settings: ServerSettings,
        router: Router,
        logger: Logger
    ) throws(ServerStartError) -> Server {
        let count = settings.loops.isEmpty ? max(1, settings.threads) : settings.loops.count
        let context = ServerContext(settings, router: router, logger: logger)
        let socket: ListeningSocket = try settings.address.bind(in: settings.store)
        let address: String = socket.address.description
        var loops: [ServerMailbox] = []
        for index in 0..<count {
            do throws(Errno) {
                let remote: LoopRemote =
                    if settings.loops.isEmpty {
                        try LoopThread.start(name: "http-\(index + 1)") { $0.gathersWakes = true }
                    } else {
                        settings.loops[index]
                    }
                let mailbox = ServerMailbox(on: remote)
                remote.post { loop in
                    HostedServers.add(
                        ServerLoop(loop, context: context, mailbox: mailbox),
                        to: loop
                    )
                }
                loops.append(mailbox)
            } catch {
                for loop in loops { loop.post { $0.finish(grace: .zero) } }
                throw .system(address: "\(settings.address)", error)
            }
        }
        loops[0].post { [handover = Handover(socket), others = Array(loops.dropFirst())] in
            if let socket = handover.take() { $0.listen(on: socket, beside: others) }
        }
        var socketFile: UnixSocketFile?
        if case .unix(let path) = settings.address { socketFile = UnixSocketFile(boundAt: path) }
        return Server(
            boundAddress: address,
            context: context,
            loops: loops,
            socketFile: socketFile
        )
    }

    /// Returns when each loop has made a turn, or has ended.
    package func turned() async {
        for loop in loops {
            await withCheckedContinuation { continuation in
                let turn = ResumeOnRelease(continuation)
                loop.remote.post { _ in withExtendedLifetime(turn) {} }
            }
        }
    }

    /// Replaces the number of connections, and the limits of new ones.
    ///
    /// With other limits, open connections close after their next response.
    /// `connectionsPerAddress` stays.
    package func update(_ limits: HTTPLimits, connections: Int) {
        for loop in loops {
            loop.post { $0.adopt(limits, connections: connections) }
        }
    }

    /// Tells this server from the others of the process; see `Request.listener`.
    package var id: ObjectIdentifier { context.id }

    package var speaksTLS: Bool { context.identity != nil }

    /// The certificate that new connections are shown; `nil` without TLS.
    package var identity: ServerIdentity? { context.identity?.value }

    /// Shows new connections another certificate; does nothing if the server speaks no TLS.
    package func replaceIdentity(with identity: ServerIdentity) {
        context.identity?.replace(with: identity)
    }

    /// Ends the connections and requests that the present identity and `Router.admission` refuse.
    ///
    /// Call this after a change of either. It is done when `turned()` returns.
    package func readmit() {
        for loop in loops {
            loop.post { server in
                for connection in server.all { connection.readmit() }
            }
        }
    }

    /// Has each connection close after its next response, while the server goes on.
    ///
    /// Clients then open a new connection for their next request, and none is lost when this server
    /// closes the idle ones.
    package func closeAfterResponses() {
        for loop in loops {
            loop.post { $0.closeAfterResponses() }
        }
    }

    /// Lets new connections wait in the socket, or accepts them again.
    package func pauseAccepting(_ isPaused: Bool) async {
        for loop in loops { loop.post { $0.listener?.hold(isPaused) } }
        await turned()
    }

    /// Waits for the responses that handlers are making now, but not for polls and endless streams.
    package func finishResponses(until end: ContinuousClock.Instant) async {
        await withCheckedContinuation { continuation in
            let waiter = ResumeOnRelease(continuation)
            for loop in loops {
                loop.post { server in
                    let busy = server.sessions.values.filter(\.isMakingResponse)
                    server.finishResponses(of: busy, until: end, holding: waiter)
                }
            }
        }
    }

    /// Refuses the GET requests that still wait for their handlers; their clients lose nothing.
    package func endReads() {
        for loop in loops { loop.post { for session in $0.sessions.values { session.endRead() } } }
    }

    /// Has the handlers of streamed requests end them, if `mayEnd` holds on their loop.
    package func endExchanges(if mayEnd: @escaping @Sendable () -> Bool) {
        for loop in loops {
            loop.post { server in
                if mayEnd() { for connection in server.all { connection.endExchanges() } }
            }
        }
    }

    /// Stops accepting connections, completes parked requests, ends streams, closes each connection
    /// after its open request or after `grace`, and removes the file of the unix socket.
    package func shutdown(grace: Duration) async {
        beginShutdown(grace: grace)
        for loop in loops { await loop.ended() }
        if !context.settings.outlivesProcess { socketFile?.remove() }
    }

    /// Lets the socket close with this server, so that its clients are refused and go elsewhere.
    package func releaseSocket() {
        context.settings.address.place.map(context.settings.store.release)
    }

    /// Begins a shutdown without waiting for its end; a later `grace` can only shorten it.
    package func beginShutdown(grace: Duration) {
        // The others end later, since the first loop may still deal connections out to them.
        let later = FinishOnRelease(Array(loops.dropFirst()), grace: grace)
        loops[0].post { server in withExtendedLifetime(later) { server.finish(grace: grace) } }
    }

    /// How long after `closeAfterResponses` a request may come on an open connection.
    package static let lastRequestTime: Duration = ServerLoop.lastRequestTime
    /// The same after `beginShutdown`, for a connection that was accepted just before.
    package static let lastArrivalTime: Duration = lastRequestTime + HTTP2Session.lastTime

    /// Whether a shutdown has closed all connections.
    package var hasEnded: Bool { loops.allSatisfy(\.hasEnded) }

    package var statistics: ServerStatistics {
        var statistics = context.counters.snapshot
        for loop in loops {
            statistics.parked += loop.waitCounts.parked
            statistics.streams += loop.waitCounts.streams
        }
        return statistics
    }

    /// Collects the numbers of all loops, one after the other, and adds those of `others`.
    ///
    /// `completion` runs once, on any thread.
    package func measure(
        with others: [Server] = [],
        completion: @escaping @Sendable (ServerMeasurements) -> Void
    ) {
        guard let next = others.first else {
            return measure(ServerMeasurements(), from: 0, completion)
        }
        next.measure(with: Array(others.dropFirst())) { self.measure($0, from: 0, completion) }
    }

    private func measure(
        _ sum: ServerMeasurements,
        from index: Int,
        _ completion: @escaping @Sendable (ServerMeasurements) -> Void
    ) {
        guard index < loops.count else { return completion(sum) }
        let isAsked = loops[index].remote.post { loop in
            var sum = sum
            if let server = self.loops[index].server(on: loop) {
                server.requestCounter.add(to: &sum, routes: server.router.routeNames)
            }
            self.measure(sum, from: index + 1, completion)
        }
        if !isAsked { measure(sum, from: index + 1, completion) }
    }
}

/// Ends some loops of a server when the last job that holds it has run, or was dropped.
private final class FinishOnRelease: Sendable {
    private let loops: [ServerMailbox]
    private let grace: Duration

    init(_ loops: [ServerMailbox], grace: Duration) { (self.loops, self.grace) = (loops, grace) }

    deinit { for loop in loops { loop.post { [grace] in $0.finish(grace: grace) } } }
}

/// The objects that all loops of one server share.
struct ServerContext: Sendable {
    let settings: ServerSettings
    let limits: SharedLimits
    let router: Router
    let logger: Logger
    let counters = ServerCounters()
    let quota: any ConnectionQuota
    /// `nil` if the server speaks no TLS.
    let identity: CurrentIdentity?

    var id: ObjectIdentifier { ObjectIdentifier(counters) }

    init(_ settings: ServerSettings, router: Router, logger: Logger) {
        self.settings = settings
        identity = settings.identity.map { CurrentIdentity($0) }
        limits = SharedLimits(settings.limits)
        quota = settings.quota ?? AddressCounts(limit: settings.connectionsPerAddress)
        self.router = router
        self.logger = logger
    }
}

/// The certificate that new connections are shown.
final class CurrentIdentity: Sendable {
    private let identity: Mutex<ServerIdentity>

    init(_ identity: ServerIdentity) { self.identity = Mutex(identity) }

    var value: ServerIdentity { identity.withLock { $0 } }

    func replace(with other: ServerIdentity) { identity.withLock { $0 = other } }
}

/// Why a connection has ended before its first request, if the server may be to blame.
package enum ArrivalFailure: Sendable {
    /// The client has sent an alert about the certificate that it got for this name.
    case certificateRefused(host: String)
    /// No certificate has the name that the client has asked for; it may go on all the same.
    case nameUnknown(host: String)
    case noProxyHeader
}

/// The settings of a server.
package struct ServerSettings: Sendable {
    package var address: ListenAddress
    /// The certificate of a server that speaks TLS.
    package var identity: ServerIdentity?
    /// Whether to ask the kernel once for each connection which user has opened it.
    package var asksForUsers: Bool = false
    /// Threads that serve connections, at least 1; each has its own loop.
    package var threads = 1
    /// Loops that have other work too, in place of `threads`; they go on after the server.
    package var loops: [LoopRemote] = []
    package var limits = HTTPLimits()
    /// Most open connections; further ones get 503 and are closed.
    package var connections = 10_000
    /// Most open connections of one IP address, or 0 for no limit; further ones get 503.
    package var connectionsPerAddress = 0
    /// A limit that this server shares with others, in place of `connectionsPerAddress`.
    package var quota: (any ConnectionQuota)?
    /// Whether a peer must begin its connections with a `ProxyHeader`.
    package var sendsProxyHeader: (@Sendable (SocketAddress) -> Bool)?
    /// Hears of a peer whose connection ends before its first request; it runs on a loop.
    package var whenConnectionFails: (@Sendable (ArrivalFailure, SocketAddress) -> Void)?
    /// Whether a new client over TLS may choose HTTP/2; only for `Router.onEverything`.
    package var offersHTTP2: (@Sendable () -> Bool)?
    /// Refused connections of one thread that get a response at one time; further ones are closed.
    package var turnedAway: Int = 256
    /// The longest deadline of a later or parked reply; longer ones are cut.
    package var longestReply: Duration = .seconds(120)
    /// Time between two heartbeats of idle streams.
    package var heartbeat: Duration = .seconds(15)
    /// Bytes of a stream's next piece, about.
    package var streamPieceBytes = 16 * 1024
    /// Has the socket from a former process, and keeps it for the next.
    package var store = ListenerStore()

    package init(address: ListenAddress) { self.address = address }

    /// Whether a service manager keeps the socket open for the next process.
    var outlivesProcess: Bool {
        if case .passed = address { true } else { address.place.map(store.outlivesProcess) == true }
    }
}

/// Why a server could not start.
package enum ServerStartError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Another socket listens on this TCP address.
    case addressInUse(String)
    /// This user may not bind the address, which may have a port below 1024.
    case permissionDenied(String)
    /// No interface of this machine has the address.
    case addressNotAvailable(String)
    /// The host is not an IP literal.
    case notAnAddress(String)
    /// A server listens on the unix socket, or the path has another file.
    case unixPathOccupied(String)
    /// The path of the unix socket does not have 1 to 107 bytes.
    case unixPathInvalid(String)
    /// Another error of the system.
    case system(address: String, Errno)

    package var description: String {
        switch self {
        case .addressInUse(let address): "\(address) is in use by another program"
        case .permissionDenied(let address): "this user has no permission to listen on \(address)"
        case .addressNotAvailable(let address): "\(address) is not an address of this machine"
        case .notAnAddress(let host): "\(host) is not an IP address"
        case .unixPathOccupied(let path): "\(path) is in use by another program"
        case .unixPathInvalid(let path):
            "\(path) cannot name a unix socket: it must have 1 to 107 bytes"
        case .system(let address, let errno): "cannot listen on \(address): \(errno)"
        }
    }
}
