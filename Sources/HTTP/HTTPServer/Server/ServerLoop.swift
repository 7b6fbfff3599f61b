// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Logging
import Reactor

/// Serves the listener and the connections of one thread.
final class ServerLoop {
    let loop: EventLoop
    let context: ServerContext
    let counters: ServerCounters
    let readBuffer: UnsafeMutableRawBufferPointer
    /// The buffer into which streams write each piece.
    var content: [UInt8] = []
    // Checked in debug builds only, as `Session.connection`.
    #if !DEBUG
        @exclusivity(unchecked)
    #endif
    var buffers = ConnectionBuffers()
    let requestIDs: RequestIDGenerator
    let requestCounter: RequestCounter
    /// The limits of new connections.
    private(set) var limits: SharedLimits
    /// Most connections of all loops together.
    private var connections: Int
    private var recentHeads = RecentHeads()
    private let admissionVersion: @Sendable () -> UInt64
    private var levelSeen: Instant?
    private var isDebugging = false

    let mailbox: ServerMailbox
    var waitCounts: WaitCounts { mailbox.waitCounts }
    let actions = ActionQueue()
    /// Sessions with a parked request or a stream, by topic.
    var waiting: [TopicWaiters] = []
    var round = WakeQueue()
    var isRoundScheduled = false
    var isHeartbeatDue = false
    var isHeartbeatSet = false
    var handshakes = HandshakeQueue()
    var slowReaders = SlowReaders()
    var listener: Listener?
    private(set) var sessions: [SessionID: Session] = [:]
    /// The connections that wait for their PROXY header, by descriptor.
    var headerReaders: [Int32: ProxyHeaderReader] = [:]
    private var turnedAway = 0
    private var crowd = CrowdMemory()
    private var lastSession: UInt64 = 0
    private let clock = DateClock()
    private var quietUntil: Instant?
    /// Since when connections close after their next response; `nil` if they do not.
    var closesAfterResponsesSince: Instant?
    var isEnding = false

    /// Most bytes read from a socket in one turn.
    private static let readBytes = 64 * 1024

    init(_ loop: EventLoop, context: ServerContext, mailbox: ServerMailbox) {
        self.loop = loop
        self.context = context
        self.mailbox = mailbox
        counters = context.counters
        admissionVersion = context.router.admissionVersion
        requestCounter = RequestCounter(routes: context.router.routeNames.count)
        limits = context.limits
        connections = context.settings.connections
        var random = SystemRandomNumberGenerator()
        requestIDs = RequestIDGenerator(seed: random.next())
        readBuffer = .allocate(byteCount: Self.readBytes, alignment: 16)
    }

    deinit { readBuffer.deallocate() }

    var router: Router { context.router }

    /// Routes a head that is not among the recent ones.
    func dispatch(_ head: RequestHead) -> RoutedRequest {
        // Read first: if the rules change during admission, the head is admitted again next time.
        let version = admissionVersion()
        let dispatch = RoutedRequest(head, router: router)
        recentHeads.keep(dispatch, admissionVersion: version)
        return dispatch
    }

    /// The request whose head is at the start of `bytes`, if it is among the recent ones.
    func recentHead(of bytes: UnsafeRawBufferPointer) -> RoutedRequest? {
        recentHeads.first(of: bytes, admissionVersion: admissionVersion())
    }

    /// Whether each request is logged; the log level is read once per turn.
    var logsRequests: Bool {
        if levelSeen != loop.now {
            levelSeen = loop.now
            isDebugging = context.logger.logLevel <= .debug
        }
        return isDebugging
    }

    var date: HTTPDate { clock.date(at: loop.now) }

    func listen(on socket: consuming ListeningSocket) {
        do throws(Errno) {
            listener = try Listener(socket, loop: loop, server: self)
        } catch {
            context.logger.error("cannot accept connections", metadata: ["error": "\(error)"])
        }
    }

    func adopt(_ limits: HTTPLimits, connections: Int) {
        // An open connection keeps its limits, so its client has to open another one.
        if limits != self.limits.values {
            for session in sessions.values { session.connection.closesAfterResponse = true }
        }
        self.limits = SharedLimits(limits)
        self.connections = connections
        // These heads were parsed under the old limits.
        recentHeads = RecentHeads()
    }

    // MARK: Connections

    func accept(_ stream: consuming StreamSocket) {
        counters.accepted.increment()
        guard context.settings.sendsProxyHeader?(stream.peer) == true else { return admit(stream) }
        ProxyHeaderReader(stream, server: self).start()
    }

    /// Serves or refuses a connection whose client is known.
    func admit(_ stream: consuming StreamSocket) {
        let refusal = refusal(of: stream.peer)
        if refusal != nil {
            guard turnedAway < context.settings.turnedAway else { return }
        }
        let peer = stream.peer
        if case .unix = stream.peer {} else { stream.setNoDelay() }
        lastSession += 1
        let id = SessionID(number: lastSession)
        do throws(Errno) {
            let session = try makeSession(id, stream, isTurnedAway: refusal != nil)
            session.connection.closesAfterResponse = closesAfterResponsesSince != nil
            sessions[id] = session
            crowd.grow(to: sessions.count)
            if refusal != nil {
                turnedAway += 1
            } else {
                counters.connections.increment()
            }
            session.begin(refusal)
        } catch {
            if refusal == nil { context.quota.release(peer) }
            acceptFailed(error)
        }
    }

    private func makeSession(
        _ id: SessionID,
        _ stream: consuming StreamSocket,
        isTurnedAway: Bool
    ) throws(Errno) -> Session {
        guard let identity = context.identity?.value else {
            return try Session(id, stream, server: self, isTurnedAway: isTurnedAway)
        }
        return try SecureSession(
            id,
            stream,
            server: self,
            isTurnedAway: isTurnedAway,
            identity: identity
        )
    }

    /// The reason to refuse a new connection; otherwise counts it for its address.
    private func refusal(of peer: SocketAddress) -> ServerProblem? {
        let isFull: Bool = counters.connections.count >= connections
        guard let refusal = isFull ? .overloaded : context.quota.refusal(of: peer) else {
            return nil
        }
        if refusal == .overloaded {
            counters.count { $0.connectionsRefused += 1 }
        } else {
            counters.count { $0.connectionsRefusedForAddress += 1 }
        }
        return refusal
    }

    /// Logs at most once a minute that the system cannot accept connections, mostly for lack of
    /// descriptors.
    func acceptFailed(_ error: Errno) {
        counters.count { $0.acceptFailures += 1 }
        if let quietUntil, loop.now < quietUntil { return }
        quietUntil = loop.now + .seconds(60)
        context.logger.warning("cannot take a connection", metadata: ["error": "\(error)"])
    }

    func remove(_ session: Session) {
        guard sessions.removeValue(forKey: session.id) != nil else { return }
        if session.isTurnedAway {
            turnedAway -= 1
        } else {
            counters.connections.decrement()
            context.quota.release(session.address)
        }
        slowReaders.remove(session.id)
        crowd.shrink(to: sessions.count)
        stopIfDone()
    }

    func stopIfDone() { if isEnding, sessions.isEmpty, headerReaders.isEmpty { end() } }
}

/// The value of the Date field, rendered once a second.
final class DateClock {
    private var date = HTTPDate(secondsSince1970: 0)
    private var validUntil: Instant?

    func date(at now: Instant) -> HTTPDate {
        if let validUntil, now < validUntil { return date }
        let wall = WallClock.microseconds
        date = HTTPDate(secondsSince1970: wall / 1_000_000)
        validUntil = now + .microseconds(1_000_000 - wall % 1_000_000)
        return date
    }
}

extension WallClock {
    /// The time of day as certificates count it, in seconds since 1970.
    static var seconds: Int64 { microseconds / 1_000_000 }
}
