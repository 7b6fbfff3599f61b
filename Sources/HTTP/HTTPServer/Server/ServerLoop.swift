// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTP2
import Logging
import Reactor
import TLS

/// Serves the connections of one thread, and on the first thread also the listener.
final class ServerLoop {
    let loop: EventLoop
    let context: ServerContext
    let counters: ServerCounters
    let readBuffer: UnsafeMutableRawBufferPointer
    /// The buffer into which streams write each piece.
    var content: [UInt8] = []
    var buffers = ConnectionBuffers()
    let requestIDs: RequestIDGenerator
    let requestCounter: RequestCounter
    /// The limits of new connections.
    private(set) var limits: SharedLimits
    /// Most connections of all loops together.
    private var connections: Int
    private var recentHeads = RecentHeads()
    private let users: UserLookup?
    private let admissionVersion: @Sendable () -> UInt64
    private var levelEnd: Instant = .origin
    private var isDebugging = false

    let mailbox: ServerMailbox
    var waitCounts: WaitCounts { mailbox.waitCounts }
    /// `nil` if requests are routed.
    let sole: SoleHandler?
    let spareContent = SpareContent()
    /// For the heads that arrive at a listener with one handler.
    let spareFields = SpareFields()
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
    /// The connections in their TLS handshake, and those with HTTP/2.
    private var others: [SessionID: any ServedConnection] = [:]
    /// The pipelined requests that wait for the next turn.
    private var postponed: [(session: Session, effect: ServerEffect)] = []
    /// The connections that wait for their PROXY header, by descriptor.
    var headerReaders: [Int32: ProxyHeaderReader] = [:]
    private var turnedAway = 0
    private var crowd = CrowdMemory()
    private(set) var lastSession: UInt64 = 0
    private let clock = DateClock()
    private var quietUntil: Instant?
    /// Since when connections close after their next response; `nil` if they do not.
    var closesAfterResponsesSince: Instant?
    /// The number of the newest connection at that time.
    var lastSessionBeforeEnd: UInt64 = 0
    var isEnding = false

    /// Most bytes read from a socket in one turn.
    private static let readBytes = 64 * 1024

    init(_ loop: EventLoop, context: ServerContext, mailbox: ServerMailbox) {
        self.loop = loop
        self.context = context
        self.mailbox = mailbox
        counters = context.counters
        users = context.settings.asksForUsers ? UserLookup() : nil
        sole = context.router.sole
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
    func dispatch(_ head: Head, from socket: ClientSocket) -> RoutedRequest {
        guard socket.certificate == nil else {
            let names: [String] = socket.certificate?.names ?? []
            return RoutedRequest(head, router: router, clientNames: names, user: socket.user)
        }
        // Read first: if the rules change during admission, the head is admitted again next time.
        let version = admissionVersion()
        let dispatch = RoutedRequest(head, router: router, user: socket.user)
        recentHeads.keep(dispatch, admissionVersion: version)
        return dispatch
    }

    /// The request whose head is at the start of `bytes`, if it is among the recent ones.
    func recentHead(of bytes: borrowing Span<UInt8>, from user: LocalUser) -> RoutedRequest? {
        guard sole == nil else { return nil }
        return recentHeads.first(of: bytes, from: user, admissionVersion: admissionVersion())
    }

    /// Whether each request is logged; reading the log level is slow, so it holds for 10 ms.
    var logsRequests: Bool {
        if levelEnd <= loop.now {
            levelEnd = loop.now + .milliseconds(10)
            isDebugging = context.logger.logLevel <= .debug
        }
        return isDebugging
    }

    var date: HTTPDate { clock.date(at: loop.now) }

    func listen(on socket: consuming ListeningSocket, beside others: [ServerMailbox]) {
        do throws(Errno) {
            listener = try Listener(socket, of: self, beside: others)
        } catch {
            context.logger.error("cannot accept connections", metadata: ["error": "\(error)"])
        }
    }

    func adopt(_ limits: HTTPLimits, connections: Int) {
        // An open connection keeps its limits, so its client has to open another one.
        if limits != self.limits.values {
            for connection in all { connection.closeAfterResponse() }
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
        let socket = ClientSocket(id, stream, on: loop, isTurnedAway: refusal != nil)
        if let users { socket.user = users.user(of: socket.stream) }
        do throws(Errno) {
            guard let identity = context.identity?.value else {
                let session = Session(socket, server: self)
                try add(session)
                return session.begin(refusal)
            }
            socket.tls = try identity.accept(on: socket.number, at: UnixTime.now.seconds)
            if refusal == nil, context.settings.offersHTTP2?() == true { socket.tls?.offerHTTP2() }
            let handshake = Handshake(socket, server: self, refusal: refusal)
            try add(handshake)
            handshake.begin()
        } catch {
            if refusal == nil { context.quota.release(peer) }
            acceptFailed(error)
        }
    }

    private func add(_ connection: any ServedConnection) throws(Errno) {
        try connection.socket.register(connection)
        keep(connection)
        mailbox.noteConnections(count)
        crowd.grow(to: count)
        if connection.socket.isTurnedAway {
            turnedAway += 1
        } else {
            counters.connections.increment()
        }
    }

    /// Keeps a connection until `remove`, in place of its handshake.
    func keep(_ connection: any ServedConnection) {
        let session: Session? = connection as? Session
        sessions[connection.socket.id] = session
        others[connection.socket.id] = session == nil ? connection : nil
    }

    var count: Int { sessions.count + others.count }
    var all: [any ServedConnection] { Array(sessions.values) + others.values }

    func connection(_ id: SessionID) -> (any ServedConnection)? { sessions[id] ?? others[id] }

    /// Whether the present identity admits the client of a connection with TLS.
    func trusts(_ socket: ClientSocket) -> Bool {
        context.identity?.value.admits(socket.certificate, at: UnixTime.now.seconds) == true
    }

    /// Has a session go on with a pipelined request after the other connections have had a turn.
    func postpone(_ effect: ServerEffect, of session: Session) {
        postponed.append((session, effect))
        guard postponed.count == 1 else { return }
        loop.schedule(at: loop.now) { [weak self] in
            guard let self else { return }
            for (session, effect) in exchange(&postponed, with: []) { session.resume(effect) }
        }
    }

    /// Notes what a connection holds, and ends stalled ones if all hold too much together.
    func note(held bytes: Int, for id: SessionID, lastWrite: Instant) {
        let whole: Int = bytes > 0 ? bytes + SlowReaders.connectionBytes : 0
        let evicted: [SessionID] = slowReaders.note(whole, for: id, lastWrite: lastWrite)
        for id in evicted {
            counters.count { $0.cutForMemory += 1 }
            connection(id)?.close(.notReading)
        }
        // Another thread may take their part of the budget, and cannot use this one's heap.
        if !evicted.isEmpty { CrowdMemory.giveBack() }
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

    func remove(_ socket: ClientSocket) {
        guard
            sessions.removeValue(forKey: socket.id) != nil
                || others.removeValue(forKey: socket.id) != nil
        else { return }
        if socket.isTurnedAway {
            turnedAway -= 1
        } else {
            counters.connections.decrement()
            context.quota.release(socket.peer)
        }
        slowReaders.remove(socket.id)
        mailbox.noteConnections(count)
        crowd.shrink(to: count)
        stopIfDone()
    }

    func stopIfDone() { if isEnding, count == 0, headerReaders.isEmpty { end() } }
}

/// The value of the Date field, rendered once a second.
final class DateClock {
    private var date = HTTPDate(secondsSince1970: 0)
    private var validUntil: Instant?

    func date(at now: Instant) -> HTTPDate {
        if let validUntil, now < validUntil { return date }
        let wall = UnixTime.now
        date = HTTPDate(secondsSince1970: wall.seconds)
        validUntil = now + .microseconds(1_000_000 - wall.microseconds % 1_000_000)
        return date
    }
}
