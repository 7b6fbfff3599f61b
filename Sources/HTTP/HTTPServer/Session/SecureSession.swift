// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Logging
import Reactor
import TLS

/// A connection over TLS: first the handshake, then as any other.
///
/// A client that sends plain HTTP gets a response in plain HTTP, which says what it should do.
final class SecureSession: Session {
    /// `nil` as soon as nothing more is encrypted.
    private var tls: TLSStream?
    private var isShakingHands = true
    /// Why the connection is refused, once the client can read the reason; mostly empty.
    ///
    /// An array takes less room than an optional.
    private var refusal: [ServerProblem] = []
    /// What the socket has reported during the handshake.
    private var reported: Readiness = .read
    /// `nil` unless the client has shown a certificate.
    private var client: ClientCertificate?
    /// Whether the session is in the `HandshakeQueue`.
    var isQueued = false

    init(
        _ id: SessionID,
        _ socket: consuming StreamSocket,
        server: ServerLoop,
        isTurnedAway: Bool,
        identity: ServerIdentity
    ) throws(Errno) {
        tls = try identity.accept(on: socket.number, at: WallClock.seconds)
        try super.init(id, socket, server: server, isTurnedAway: isTurnedAway)
    }

    // MARK: The handshake

    override func begin(_ refusal: ServerProblem?) {
        if let refusal { self.refusal = [refusal] }
        arm(now + server.limits.values.headTime)
    }

    override func ready(_ readiness: Readiness) {
        guard isShakingHands else { return super.ready(readiness) }
        reported.formUnion(readiness)
        server.admitHandshake(of: self)
    }

    /// Carries the handshake on, as far as the socket allows.
    func shakeHands() {
        guard !isClosed, isShakingHands, let tls else { return }
        switch tls.shakeHands() {
        case .done:
            isShakingHands = false
            client = tls.clientCertificate
            // The handshake may have begun under authorities that a reload has replaced since.
            guard isClientTrusted else { return close() }
            proceed()
        case .wantsRead: wait(reads: true)
        case .wantsWrite: wait(reads: false)
        case .lost: close()
        case .plainText:
            server.counters.count { $0.faults["plainHTTP", default: 0] += 1 }
            endEncryption()
            refusal = [.tlsRequired]
            proceed()
        case .failed:
            fail(tls.problem)
        }
    }

    /// Begins with HTTP.
    private func proceed() {
        super.begin(refusal.first)
        refusal = []
        // The first request may have come with the end of the handshake.
        if !isClosed { super.ready(reported) }
    }

    private func wait(reads: Bool) {
        do throws(Errno) {
            try watch(reads: reads, writes: !reads)
        } catch {
            close()
        }
    }

    private func fail(_ reason: String) {
        server.counters.count { $0.handshakeFailures += 1 }
        server.context.logger.debug(
            "a TLS handshake failed",
            metadata: ["peer": "\(address.peerName)", "reason": "\(reason)"]
        )
        endEncryption()
        // OpenSSL has told the client the reason, which must reach it.
        connection.abandon(at: now)
        super.ready(reported)
    }

    private func endEncryption() {
        isShakingHands = false
        tls = nil
    }

    override func deadlineHasCome() {
        guard isShakingHands else { return super.deadlineHasCome() }
        server.counters.count { $0.handshakeFailures += 1 }
        close()
    }

    override func close() {
        // TLS's closure alert would tell the client that the response is whole (RFC 9112 §9.8).
        if !isClosed, !isShakingHands, !connection.closeWouldHideLoss { tls?.end() }
        super.close()
    }

    // MARK: The socket

    override func readSocket(
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(Errno) -> TransferResult {
        guard let tls else { return try super.readSocket(into: buffer) }
        return try tls.read(into: buffer)
    }

    override func mayHaveLeftBytes(after count: Int, of room: Int) -> Bool {
        tls?.mayHaveLeft ?? super.mayHaveLeftBytes(after: count, of: room)
    }

    override func writeSocket(
        _ first: UnsafeRawBufferPointer,
        _ second: UnsafeRawBufferPointer
    ) throws(Errno) -> TransferResult {
        guard let tls else { return try super.writeSocket(first, second) }
        return try tls.write(first, second)
    }

    override func endWriting() throws(Errno) {
        tls?.end()
        try super.endWriting()
    }

    // MARK: Requests

    override var isSecure: Bool { true }

    /// A head that was admitted for one certificate may be refused to another.
    override func recentHead(of bytes: UnsafeRawBufferPointer) -> RoutedRequest? {
        client == nil ? super.recentHead(of: bytes) : nil
    }

    override func route(_ head: RequestHead) -> RoutedRequest {
        guard let client else { return super.route(head) }
        return RoutedRequest(head, router: server.router, clientNames: client.names)
    }

    override func readmit() {
        guard !isShakingHands, tls != nil else { return }
        if isClientTrusted { super.readmit() } else { close() }
    }

    private var isClientTrusted: Bool {
        server.context.identity?.value.admits(client, at: WallClock.seconds) == true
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
    private var current: [SecureSession] = []
    private var following: [SecureSession] = []
    var isScheduled = false

    var isEmpty: Bool { current.isEmpty && following.isEmpty }

    /// Whether one more may go on in this turn; if so, counts it.
    mutating func admit(at now: Instant) -> Bool {
        if turn != now { (turn, countOfTurn) = (now, 0) }
        guard countOfTurn < Self.perTurn else { return false }
        countOfTurn += 1
        return true
    }

    mutating func add(_ session: SecureSession) {
        guard !session.isQueued else { return }
        session.isQueued = true
        following.append(session)
    }

    mutating func next() -> SecureSession? {
        if current.isEmpty {
            current = following.reversed()
            following = []
        }
        let session = current.popLast()
        session?.isQueued = false
        return session
    }
}

extension ServerLoop {
    /// Has the handshake go on in this turn, or behind others in a later one.
    func admitHandshake(of session: SecureSession) {
        if handshakes.isEmpty, handshakes.admit(at: loop.now) { return session.shakeHands() }
        handshakes.add(session)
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
