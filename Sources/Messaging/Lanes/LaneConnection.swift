// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Wire

/// The state machine of one connection of a lane, without its socket (docs/lane-protocol.md §2 to
/// §6).
///
/// Every function gets the lane, and returns events for the driver, `LaneSocket` in `Memberlist`.
/// When the driver has handled them, it calls `fill(from:at:)`, writes the bytes of
/// `withUnsent(_:)` to the socket, and reports with `sent(_:at:)` how many the socket has taken.
///
/// A connection cannot be copied: two copies would encrypt different records with one nonce.
package struct LaneConnection: ~Copyable, Sendable {
    enum Phase: Equatable, Sendable {
        /// The hello of this node is on its way. Can go to open, closing, closed.
        case dialling(LaneHello)
        /// The answer of this node is on its way. Until the first valid record, the dialer may be a
        /// replay. Can go to open, closing, closed.
        case confirming(LaneHellos)
        /// Can go to closing, closed.
        case open
        /// The last bytes are on their way, and received bytes are ignored. Can go to closed.
        case closing
        case closed
    }

    /// How long a closing connection waits until the peer closes its side.
    private static let linger = Duration.seconds(1)

    package let id: LaneConnectionID
    let settings: LaneSettings
    let framing: LaneFraming
    var phase: Phase
    /// When the phase began.
    var since: Instant
    private var lastReceived: Instant
    /// When the socket last took bytes, or `output` was last empty.
    var lastWrite: Instant

    /// Decodes the answer to the hello of this node.
    private var decoder: StreamDecoder?
    /// Encrypts and decrypts records; `nil` during the handshake, and without encryption.
    var cipher: (any LaneCipher)?
    /// The first bytes of an incomplete record.
    var input: [UInt8] = []
    /// Memory for the decrypted frames of a record.
    var plaintext: [UInt8] = []
    var output = LaneOutput()

    var isPingDue = false
    /// When the last ping was sent; `nil` if bytes have arrived since.
    var pingedAt: Instant?
    /// The token of a ping that has no pong yet.
    var pongDue: UInt64?

    /// Creates a connection that this node dials.
    ///
    /// `id` must be new for the lane, and `random` 32 new bytes of the system's generator.
    package init(
        dialling lane: inout Lane,
        as id: LaneConnectionID,
        random: [UInt8],
        framing: LaneFraming,
        at now: Instant
    ) {
        precondition(random.count == LaneHello.randomBytes, "\(random.count) random bytes")
        let hello = lane.hello(as: .dialer, random: random, key: framing.primaryKey)
        self.init(id, .dialling(hello), framing, lane.settings, at: now)
        decoder = framing.answerDecoder()
        output.append(framing.request(LaneHandshake.hello(hello).encoded()))
        lane.dialling = id
        lane.isDialAsked = false
    }

    /// Creates a connection that a peer has dialled with the hello in `request`.
    ///
    /// `id` must be new for the lane, and `random` 32 new bytes of the system's generator. Throws
    /// the reason to refuse the peer, for `refusal(of:_:_:framing:)`.
    package init(
        answering request: [UInt8],
        for lane: inout Lane,
        as id: LaneConnectionID,
        random: [UInt8],
        framing: LaneFraming,
        at now: Instant
    ) throws(LaneCode) {
        precondition(random.count == LaneHello.randomBytes, "\(random.count) random bytes")
        guard case .hello(let hello) = try? LaneHandshake(request), hello.side == .dialer else {
            throw .malformed
        }
        if let code = lane.refusal(of: hello) { throw code }
        let own = lane.hello(as: .acceptor, random: random, key: hello.key, answering: hello)
        let answer = LaneHandshake.hello(own).encoded()
        let cipher = try framing.cipher(
            for: .acceptor,
            dialer: (hello, request),
            acceptor: (own, answer)
        )
        let hellos = LaneHellos(peers: hello, own: own)
        self.init(id, .confirming(hellos), framing, lane.settings, at: now)
        self.cipher = cipher
        output.append(framing.reply(answer))
    }

    private init(
        _ id: LaneConnectionID,
        _ phase: Phase,
        _ framing: LaneFraming,
        _ settings: LaneSettings,
        at now: Instant
    ) {
        self.id = id
        self.phase = phase
        self.framing = framing
        self.settings = settings
        since = now
        lastReceived = now
        lastWrite = now
    }

    /// Returns the answer that refuses the hello in `request`, with a reason for programs and a
    /// text for people.
    package static func refusal(
        of request: [UInt8],
        _ code: LaneCode,
        _ words: String,
        framing: LaneFraming
    ) -> [UInt8] {
        var echo = [UInt8](repeating: 0, count: LaneHello.randomBytes)
        if case .hello(let hello) = try? LaneHandshake(request) { echo = hello.random }
        let refusal = LaneRefusal(code: code, echo: echo, words: words)
        return framing.reply(LaneHandshake.refusal(refusal).encoded())
    }

    package var isOpen: Bool { phase == .open }

    /// Whether the driver is to close its side once everything is sent.
    package var isClosing: Bool { phase == .closing }

    /// Whether the driver is to close the socket at once.
    package var isOver: Bool { phase == .closed }

    // MARK: Receiving

    /// Handles bytes from the socket.
    package mutating func receive(
        _ bytes: UnsafeRawBufferPointer,
        for lane: inout Lane,
        at now: Instant
    ) -> [LaneEvent] {
        guard !bytes.isEmpty else { return [] }
        lastReceived = now
        isPingDue = false
        pingedAt = nil
        do throws(LaneFault) {
            switch phase {
            case .dialling(let hello): try receiveAnswer(bytes, to: hello, for: &lane, at: now)
            case .confirming, .open: try receiveRecords(bytes, for: &lane, at: now)
            case .closing, .closed: break
            }
        } catch {
            end(.fault(error), &lane, at: now)
        }
        return lane.takeEvents()
    }

    /// Handles the end of the peer's bytes, or a failure of the socket (`isBroken`).
    package mutating func receiveEnd(
        isBroken: Bool,
        for lane: inout Lane,
        at now: Instant
    ) -> [LaneEvent] {
        let isHello = if case .dialling = phase { true } else { false }
        end(isHello && !isBroken ? .notUnderstood : .lost, &lane, at: now)
        phase = .closed
        return lane.takeEvents()
    }

    private mutating func receiveAnswer(
        _ bytes: UnsafeRawBufferPointer,
        to own: LaneHello,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        // The decoder gets single bytes, to find out whether any follow the answer.
        for index in bytes.indices {
            let byte = bytes.bytes(index...index)
            let frame: StreamFrame?
            do throws(StreamError) {
                frame = try decoder?.receive(byte)
            } catch {
                throw .stream(error)
            }
            guard let frame else { continue }
            guard index == bytes.count - 1 else { throw .earlyBytes }
            decoder = nil
            switch frame {
            case .lane(let answer): return try open(with: answer, to: own, for: &lane, at: now)
            case .error: return end(.notUnderstood, &lane, at: now)
            default: throw .notAnAnswer
            }
        }
    }

    private mutating func open(
        with answer: [UInt8],
        to own: LaneHello,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        switch try LaneHandshake(answer) {
        case .refusal(let refusal):
            guard refusal.echo == own.random else { throw .notAnAnswer }
            end(.refused(refusal.code), &lane, at: now)
        case .hello(let hello):
            guard hello.side == .acceptor, hello.echo == own.random, hello.key == own.key,
                hello.versions == LaneHello.versions, hello.grants.isPossible
            else { throw .notAnAnswer }
            guard hello.name == lane.peer, hello.peer == lane.name else {
                return end(.refused(.wrongName), &lane, at: now)
            }
            // The peer may have dialled meanwhile, and the lane uses that connection.
            guard lane.dialling == id else { return end(.closed(.superseded), &lane, at: now) }
            do throws(LaneCode) {
                cipher = try framing.cipher(
                    for: .dialer,
                    dialer: (own, LaneHandshake.hello(own).encoded()),
                    acceptor: (hello, answer)
                )
            } catch {
                return end(.closed(error), &lane, at: now)
            }
            try open(LaneHellos(peers: hello, own: own), for: &lane, at: now)
        }
    }

    /// Moves the lane to this connection.
    mutating func open(
        _ hellos: LaneHellos,
        for lane: inout Lane,
        at now: Instant
    ) throws(LaneFault) {
        phase = .open
        since = now
        let isAdopted = try lane.adopt(id, hellos, at: now)
        if !isAdopted { end(.closed(.superseded), &lane, at: now) }
    }

    // MARK: Time

    /// When to call `advance(to:for:)` next.
    package func nextDeadline(with lane: borrowing Lane) -> Instant? {
        let stall = output.count > 0 ? lastWrite + settings.writeStall : .distantFuture
        switch phase {
        case .dialling, .confirming: return since + settings.openingTime
        case .open:
            var deadline = stall
            if !isPingDue {
                deadline = min(deadline, (pingedAt ?? lastReceived) + settings.keepAlive)
            }
            if lane.isIdle, !lane.isKept {
                deadline = min(deadline, lane.lastActivity + settings.idle)
            }
            if let due = lane.acknowledgementDue, lane.incoming.owesAcknowledgement {
                deadline = min(deadline, due)
            }
            return deadline
        case .closing: return min(stall, since + Self.linger)
        case .closed: return nil
        }
    }

    /// Does what is due; `fill(from:at:)` follows.
    package mutating func advance(to now: Instant, for lane: inout Lane) -> [LaneEvent] {
        switch phase {
        case .dialling, .confirming:
            if since + settings.openingTime <= now { end(.openingTimedOut, &lane, at: now) }
        case .open: advanceOpen(&lane, at: now)
        case .closing:
            if isStalled(at: now) || since + Self.linger <= now { phase = .closed }
        case .closed: break
        }
        return lane.takeEvents()
    }

    private mutating func advanceOpen(_ lane: inout Lane, at now: Instant) {
        if lane.current != id {
            end(.closed(.superseded), &lane, at: now)
        } else if isStalled(at: now) {
            end(.silent, &lane, at: now)
        } else if lane.isIdle, !lane.isKept, lane.lastActivity + settings.idle <= now {
            end(.closed(.idle), &lane, at: now)
        } else if let pingedAt {
            if pingedAt + settings.keepAlive <= now { end(.silent, &lane, at: now) }
        } else if lastReceived + settings.keepAlive <= now {
            isPingDue = true
            // A quiet connection gives its memory back.
            plaintext = []
            if input.isEmpty { input = [] }
            output.releaseMemory()
        }
    }

    /// Whether the peer takes nothing of what is written.
    private func isStalled(at now: Instant) -> Bool {
        output.count > 0 && lastWrite + settings.writeStall <= now
    }

    // MARK: Ending

    /// Closes the connection.
    ///
    /// The lane asks for another one if it has more to send.
    package mutating func close(
        _ code: LaneCode,
        _ lane: inout Lane,
        at now: Instant
    ) -> [LaneEvent] {
        end(.closed(code), &lane, at: now)
        return lane.takeEvents()
    }

    /// Ends the connection, and tells the peer why if it can still read that.
    mutating func end(_ reason: LaneEnd, _ lane: inout Lane, at now: Instant) {
        guard phase != .closing, phase != .closed else { return }
        if lane.isKept, phase == .open, now - since >= settings.redialAtMost { lane.failures = 0 }
        if phase == .open, let code = reason.code, !isStalled(at: now) {
            appendClose(code)
            phase = .closing
        } else {
            phase = .closed
        }
        since = now
        input = []
        lane.ended(id, reason, at: now)
        lane.events.append(.ended(id, reason))
    }
}

/// Identifies a connection of a lane; the driver never uses a number twice.
package struct LaneConnectionID: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// The two hellos of a connection.
struct LaneHellos: Equatable, Sendable {
    let peers: LaneHello
    /// The hello of this node, by which the peer goes, even if the lane has changed since.
    let own: LaneHello
}
