// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// The state machine of one connection of a lane, without its socket
/// (docs/internals/lane-protocol.md §2 to §6).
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
    /// The time between two pongs that tell the peer that a record is arriving slowly.
    private static let heartbeat: Duration = .milliseconds(200)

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
    /// Whether `detector` has asked for a ping.
    var isProbeDue: Bool = false
    var detector: StallDetector
    var meter: RoundTripMeter
    /// Bytes that the socket has taken.
    package internal(set) var sentBytes: Int = 0

    /// Creates a connection that this node dials.
    ///
    /// `id` must be new for the lane, and `random` 32 new bytes of the system's generator.
    package init(
        dialling lane: inout Lane,
        through relay: MemberName? = nil,
        as id: LaneConnectionID,
        random: [UInt8],
        framing: LaneFraming,
        at now: Instant
    ) {
        precondition(random.count == LaneHello.randomBytes, "\(random.count) random bytes")
        let hello = lane.hello(as: .dialer, random: random, key: framing.primaryKey, through: relay)
        self.init(id, .dialling(hello), framing, lane.settings, at: now)
        decoder = framing.answerDecoder()
        output.append(framing.request(LaneHandshake.hello(hello).encoded()))
        lane.dialer.began(id, isRelayed: relay != nil, at: now)
    }

    /// Creates a connection that a peer has dialled with the hello in `request`.
    ///
    /// `id` must be new for the lane, and `random` 32 new bytes of the system's generator. Throws
    /// the reason to refuse the peer, for `LaneFraming.refusal(of:_:_:)`.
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
        let own = lane.hello(
            as: .acceptor,
            random: random,
            key: hello.key,
            through: hello.relay,
            answering: hello
        )
        let answer = LaneHandshake.hello(own).encoded()
        let cipher = try framing.cipher(
            for: .acceptor,
            dialer: (hello, request),
            acceptor: (own, answer)
        )
        let hellos = LaneHellos(peers: hello, own: own, dialsBefore: lane.dialer.successes)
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
        detector = StallDetector(at: now)
        meter = RoundTripMeter(first: .zero, at: now)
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
        detector.received(at: now)
        // The first byte of the answer counts, because a whole record can take many round trips.
        if !isOpen, input.isEmpty { meter = RoundTripMeter(first: now - lastWrite, at: now) }
        meter.received(bytes: bytes.count)
        if lane.stall != nil, lane.current == id {
            lane.stall = nil
            lane.dialer.peerHasAnswered()
        }
        do throws(LaneFault) {
            switch phase {
            case .dialling(let hello): try receiveAnswer(bytes, to: hello, for: &lane, at: now)
            case .confirming, .open: try receiveRecords(bytes, for: &lane, at: now)
            case .closing, .closed: break
            }
        } catch {
            end(.fault(error), &lane, at: now)
        }
        // The peer's own ping may wait behind megabytes, so a slow link would look dead to it.
        if pongDue == nil, !input.isEmpty, lastWrite + Self.heartbeat <= now { pongDue = .max }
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
            // A peer that does not see the relay would take the detour for a link.
            guard hello.relay == own.relay else { return end(.refused(.noDetour), &lane, at: now) }
            // Another connection may have opened meanwhile.
            guard lane.dialer.isDialling(id) else {
                return end(.closed(.superseded), &lane, at: now)
            }
            do throws(LaneCode) {
                cipher = try framing.cipher(
                    for: .dialer,
                    dialer: (own, LaneHandshake.hello(own).encoded()),
                    acceptor: (hello, answer)
                )
            } catch {
                return end(.closed(error), &lane, at: now)
            }
            let hellos = LaneHellos(peers: hello, own: own, dialsBefore: lane.dialer.successes)
            try open(hellos, for: &lane, at: now)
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
        guard isAdopted else { return end(.closed(.superseded), &lane, at: now) }
        lane.roundTrip = meter.estimate
    }

    // MARK: Time

    /// When to call `advance(to:for:unconfirmed:)` next.
    package func nextDeadline(with lane: borrowing Lane) -> Instant? {
        let stall = output.count > 0 ? lastWrite + settings.writeStall : .distantFuture
        switch phase {
        case .dialling where !lane.dialer.isDialling(id): return since
        case .dialling, .confirming: return since + settings.openingTime
        case .open:
            var deadline = min(stall, detector.nextDeadline(hasWork: lane.waitsForPeer))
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
    ///
    /// `unconfirmed` is the number of sent bytes that the peer's system lacks, if that is known.
    package mutating func advance(to now: Instant, for lane: inout Lane, unconfirmed: Int? = nil)
        -> [LaneEvent]
    {
        switch phase {
        case .dialling where !lane.dialer.isDialling(id): end(.closed(.superseded), &lane, at: now)
        case .dialling, .confirming:
            if since + settings.openingTime <= now { end(.openingTimedOut, &lane, at: now) }
        case .open:
            advanceOpen(&lane, at: now)
            if isOpen { detectStall(of: &lane, unconfirmed: unconfirmed, at: now) }
        case .closing:
            if isBlocked(at: now) || since + Self.linger <= now { phase = .closed }
        case .closed: break
        }
        return lane.takeEvents()
    }

    private mutating func advanceOpen(_ lane: inout Lane, at now: Instant) {
        if lane.current != id {
            end(.closed(.superseded), &lane, at: now)
        } else if isBlocked(at: now) {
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

    private mutating func detectStall(of lane: inout Lane, unconfirmed: Int?, at now: Instant) {
        guard detector.nextDeadline(hasWork: lane.waitsForPeer) <= now else { return }
        let action: StallDetector.Action? = detector.advance(
            to: now,
            .init(queued: sentBytes + output.count, confirmed: unconfirmed.map { sentBytes - $0 }),
            roundTrip: lane.roundTrip,
            replacements: lane.replacements
        )
        if action == .ping { isProbeDue = true }
        guard case .report(let stall) = action else { return }
        lane.stall = stall
        lane.dialer.endPause(at: now)
    }

    /// Whether the peer takes nothing of what is written.
    private func isBlocked(at now: Instant) -> Bool {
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
        if lane.isKept, phase == .open, now - since >= settings.redialAtMost {
            lane.dialer.failures = 0
        }
        if phase == .open, let code = reason.code, !isBlocked(at: now) {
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
