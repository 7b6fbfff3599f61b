// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Logging
import Reactor
import TLS

/// A connection during its TLS handshake, after which a `Session` or an `HTTP2Session` takes over.
///
/// A client that sends plain HTTP gets a response in plain HTTP, which says what it should do.
final class Handshake: ServedConnection, DeadlineHandler {
    let socket: ClientSocket
    private let server: ServerLoop
    /// Why the connection is refused, once the client can read the reason.
    private let refusal: ServerProblem?
    /// What the socket has reported so far.
    private var reported: Readiness = .read
    private var isOver: Bool = false
    /// Whether the handshake is in the `HandshakeQueue`.
    var isQueued: Bool = false

    init(_ socket: ClientSocket, server: ServerLoop, refusal: ServerProblem?) {
        self.socket = socket
        self.server = server
        self.refusal = refusal
    }

    func begin() { socket.arm(server.loop.now + server.limits.values.headTime, for: self) }

    func ready(_ readiness: Readiness) {
        reported.formUnion(readiness)
        server.admitHandshake(of: self)
    }

    /// Carries the handshake on, as far as the socket allows.
    func shakeHands() {
        guard !isOver, let tls = socket.tls else { return }
        let step: TLSStream.Step = tls.shakeHands()
        if step == .failed || step == .lost, let host = tls.refusedHost {
            server.context.settings.whenConnectionFails?(
                .certificateRefused(host: host),
                socket.peer
            )
        }
        if step == .done || step == .failed || step == .lost, let host = tls.uncoveredHost {
            server.context.settings.whenConnectionFails?(.nameUnknown(host: host), socket.peer)
        }
        switch step {
        case .done:
            socket.certificate = tls.clientCertificate
            // The handshake may have begun under authorities that a reload has replaced since.
            guard server.trusts(socket) else { return close(.excluded) }
            guard tls.speaksHTTP2 else { return beginHTTP1 { $0.begin(refusal) } }
            guard let session = HTTP2Session(socket, server: server) else { return close(.reset) }
            handOver(to: session)
            session.ready(reported)
        case .wantsRead: wait(reads: true)
        case .wantsWrite: wait(reads: false)
        case .lost: close(.closed)
        case .plainText:
            server.counters.count { $0.faults["plainHTTP", default: 0] += 1 }
            socket.tls = nil
            beginHTTP1 { $0.begin(.tlsRequired) }
        case .failed: fail(tls.problem)
        }
    }

    private func beginHTTP1(_ begin: (Session) -> Void) {
        let session = Session(socket, server: server)
        handOver(to: session)
        begin(session)
        // The first request may have come with the end of the handshake.
        session.ready(reported)
    }

    private func handOver(to next: any ServedConnection) {
        isOver = true
        socket.disarm()
        server.loop.replaceHandler(of: socket.number, by: next)
        server.keep(next)
    }

    private func wait(reads: Bool) {
        do throws(Errno) {
            try socket.watch(reads: reads, writes: !reads)
        } catch {
            close(.reset)
        }
    }

    private func fail(_ reason: String) {
        server.counters.count { $0.handshakeFailures += 1 }
        server.context.logger.debug(
            "a TLS handshake failed",
            metadata: ["peer": "\(socket.peer.peerName)", "reason": "\(reason)"]
        )
        socket.tls = nil
        // OpenSSL has told the client the reason, which must reach it.
        beginHTTP1 { $0.connection.abandon(at: server.loop.now) }
    }

    func deadlineHasCome() {
        server.counters.count { $0.handshakeFailures += 1 }
        close(.stalled)
    }

    // MARK: ServedConnection

    var isNew: Bool { true }

    func client(of number: UInt64) -> (any Client)? { nil }
    func readmit() {}
    func closeAfterResponse() {}
    func finish(mayBegin: Bool) { if !mayBegin { close(.stopped) } }
    func endExchanges() {}

    func cutOff() {}

    func close(_ departure: ClientEnd) {
        guard !exchange(&isOver, with: true) else { return }
        socket.close(isOrderly: false)
        server.remove(socket)
    }
}

/// The handshakes of a loop that go on in a later turn.
///
/// A handshake takes as much CPU time as a hundred requests, so that many at once would keep other
/// clients waiting.
struct HandshakeQueue {
    /// Handshakes that go on in one turn.
    static let perTurn = 4

    private var turn: Instant?
    private var countOfTurn = 0
    /// The next ones, in reverse.
    private var current: [Handshake] = []
    private var following: [Handshake] = []
    var isScheduled = false

    var isEmpty: Bool { current.isEmpty && following.isEmpty }

    /// Whether one more may go on in this turn; if so, counts it.
    mutating func admit(at now: Instant) -> Bool {
        if turn != now { (turn, countOfTurn) = (now, 0) }
        guard countOfTurn < Self.perTurn else { return false }
        countOfTurn += 1
        return true
    }

    mutating func add(_ handshake: Handshake) {
        guard !handshake.isQueued else { return }
        handshake.isQueued = true
        following.append(handshake)
    }

    mutating func next() -> Handshake? {
        if current.isEmpty {
            current = following.reversed()
            following = []
        }
        let handshake = current.popLast()
        handshake?.isQueued = false
        return handshake
    }
}

extension ServerLoop {
    /// Has the handshake go on in this turn, or behind others in a later one.
    func admitHandshake(of handshake: Handshake) {
        if handshakes.isEmpty, handshakes.admit(at: loop.now) { return handshake.shakeHands() }
        handshakes.add(handshake)
        scheduleHandshakes()
    }

    private func scheduleHandshakes() {
        guard !handshakes.isScheduled else { return }
        handshakes.isScheduled = true
        loop.schedule(at: loop.now) { [weak self] in
            guard let self else { return }
            self.handshakes.isScheduled = false
            while !self.handshakes.isEmpty, self.handshakes.admit(at: self.loop.now) {
                self.handshakes.next()?.shakeHands()
            }
            if !self.handshakes.isEmpty { self.scheduleHandshakes() }
        }
    }
}
