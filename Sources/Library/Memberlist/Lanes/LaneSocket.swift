// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import Messaging
import Reactor

/// The socket of one connection of a lane, on a traffic thread.
///
/// The state machine `LaneConnection` decides what to write, and what the bytes that arrive mean.
final class LaneSocket: ReadinessHandler {
    /// Reads in one turn; what is left makes the socket ready again.
    private static let readsPerTurn = 2
    /// Writes in one turn; what is left is written in the next.
    private static let writesPerTurn = 8

    /// Whether this node has dialled the connection.
    let isDialled: Bool
    /// Whether the socket leads to a relay, so that TCP knows nothing about the peer.
    let isRelayed: Bool
    /// The name of the cluster key that protects the connection; 0 without encryption.
    let key: UInt64
    var connection: LaneConnection
    /// Whether the lane has used the connection; until then, an inbound one may be a replay.
    private(set) var isProven = false
    /// Whether the connection has failed because no program listens at the peer's port.
    private(set) var isRefused: Bool = false

    private unowned let peer: PeerLane
    private let loop: EventLoop
    private var owned: OwnedSocket?
    private var interest: Interest
    private var hasSaidEnd = false
    private var offsets = FrameOffsets()
    private var look: TimerID?
    /// The pauses between two looks at what the peer's system has received.
    private var looks = Backoff(.milliseconds(2), atMost: .milliseconds(64))

    init(
        _ connection: consuming LaneConnection,
        of peer: PeerLane,
        key: UInt64,
        isDialled: Bool,
        isRelayed: Bool
    ) {
        self.connection = connection
        self.peer = peer
        self.key = key
        self.isDialled = isDialled
        self.isRelayed = isRelayed
        loop = peer.pool.loop
        interest = isDialled ? [.read, .write] : .read
    }

    /// Uses a socket that connects, or one over which the peer has sent its opening.
    func start(on socket: OwnedSocket) throws(Errno) {
        try loop.register(socket.socket.number, for: interest, handler: self)
        owned = socket
        peer.touch()
    }

    /// The peer's address; `nil` when the connection is closed.
    var address: SocketAddress? { owned?.socket.peer }

    func prove() { isProven = true }

    /// Bytes that this system has taken.
    private var written: UInt64 { UInt64(connection.sentBytes) }

    /// Does what is due at the connection's deadline.
    func advance(to now: Instant) {
        do throws(Errno) {
            let isDirect: Bool = connection.isOpen && !isRelayed
            let bytes: Int? = isDirect ? try owned?.socket.unacknowledgedBytes() : nil
            peer.handle(
                connection.advance(to: now, for: &peer.lane, unconfirmed: bytes),
                from: self
            )
        } catch {
            end(after: error)
        }
    }

    // MARK: Reading

    func ready(_ readiness: Readiness) {
        let peer = peer
        if readiness != .write { read(for: peer) }
        peer.touch()
    }

    private func read(for peer: PeerLane) {
        let buffer = peer.pool.buffer
        for _ in 0..<Self.readsPerTurn {
            guard let owned else { return }
            do throws(Errno) {
                guard case .bytes(let count) = try owned.socket.read(into: buffer) else { return }
                guard count > 0 else { return end(isBroken: false) }
                peer.pool.counts.bytesReceived += UInt64(count)
                let bytes = UnsafeRawBufferPointer(rebasing: buffer[..<count])
                let events = connection.receive(bytes, for: &peer.lane, at: loop.now)
                peer.handle(events, from: self)
                guard count == buffer.count else { return }
            } catch {
                return end(after: error)
            }
        }
    }

    // MARK: The end

    /// Closes the connection after its end (`isBroken` is false) or a failure of the socket.
    func end(isBroken: Bool) {
        let peer = peer
        let events = connection.receiveEnd(isBroken: isBroken, for: &peer.lane, at: loop.now)
        peer.handle(events, from: self)
        close()
    }

    private func end(after error: Errno) {
        isRefused = error == .connectionRefused
        end(isBroken: true)
    }

    /// Closes the connection because its lane ends.
    ///
    /// Tells the peer so if the socket takes the bytes at once.
    func abandon() {
        guard let owned else { return }
        _ = connection.close(.goingAway, &peer.lane, at: loop.now)
        if connection.unsentCount > 0 {
            _ = connection.withUnsent { try? owned.socket.write($0) }
        }
        close()
    }

    private func close() {
        guard let owned else { return }
        if let look { loop.cancel(look) }
        look = nil
        loop.deregister(owned.socket.number)
        self.owned = nil
        peer.remove(self)
    }

    // MARK: Writing

    /// Writes what the lane has to send, as far as the socket takes it.
    func flush(at now: Instant) {
        guard let owned else { return }
        guard !connection.isOver else { return close() }
        let peer = peer
        do throws(Errno) {
            let hasMore = try write(to: owned, for: peer, at: now)
            if connection.isClosing, connection.unsentCount == 0, !hasSaidEnd {
                hasSaidEnd = true
                try owned.socket.shutdownWriting()
            }
            let interest: Interest = hasMore ? [.read, .write] : .read
            if interest != self.interest {
                try loop.modify(owned.socket.number, for: interest)
                self.interest = interest
            }
            if look == nil { try lookForReceived(of: owned, for: peer) }
        } catch {
            end(after: error)
        }
    }

    /// Returns whether more is to be written than the socket takes now, or one turn allows.
    private func write(
        to owned: OwnedSocket,
        for peer: PeerLane,
        at now: Instant
    ) throws(Errno) -> Bool {
        for _ in 0..<Self.writesPerTurn {
            connection.fill(from: &peer.lane, at: now)
            if peer.lane.current == connection.id, !isRelayed {
                let end = written + UInt64(connection.unsentCount)
                offsets.add(frame: peer.lane.writtenThrough, end: end)
            }
            guard connection.unsentCount > 0 else { return false }
            let outcome = try connection.withUnsent { (bytes) throws(Errno) in
                try owned.socket.write(bytes)
            }
            guard case .bytes(let count) = outcome else { return true }
            if !isProven { peer.lane.dialer.connected(connection.id) }
            peer.pool.counts.bytesSent += UInt64(count)
            connection.sent(count, at: now)
            guard connection.unsentCount == 0 else { return true }
        }
        return true
    }

    // MARK: Which frames the peer's system has

    /// Finds out which frames the peer's system has received, if a message waits to be `sent`.
    ///
    /// Linux has no event for that, so this looks again after 2, 4, … 64 ms. Often the peer's
    /// acknowledgement of the message comes sooner.
    private func lookForReceived(of owned: OwnedSocket, for peer: PeerLane) throws(Errno) {
        guard !offsets.isEmpty, peer.hasUnsent else { return }
        let outstanding = UInt64(try owned.socket.unacknowledgedBytes())
        if let frame = offsets.removeFrames(endingBy: written - min(written, outstanding)) {
            looks.reset()
            peer.sent(through: frame)
        }
        guard !offsets.isEmpty, peer.hasUnsent else { return }
        look = loop.schedule(at: loop.now + looks.next()) { [weak self] in self?.lookAgain() }
    }

    private func lookAgain() {
        look = nil
        guard let owned else { return }
        do throws(Errno) {
            try lookForReceived(of: owned, for: peer)
        } catch {
            end(after: error)
        }
    }
}

/// Where the frames of a lane end in the bytes of a connection.
///
/// The system tells how many bytes the peer has received. This tells which frames those are.
struct FrameOffsets {
    /// Offsets that are kept; beyond, some frames have none and count with the next that has.
    private static let limit = 4_096

    private var offsets: Deque<(frame: UInt64, end: UInt64)> = []

    var isEmpty: Bool { offsets.isEmpty }

    /// Notes that the frames up to this number end before byte `end` of the connection.
    mutating func add(frame: UInt64, end: UInt64) {
        if let last = offsets.last {
            guard frame > last.frame else { return }
            if offsets.count >= Self.limit { offsets.removeLast() }
        }
        offsets.append((frame, end))
    }

    /// Removes the frames that lie within the first `bytes` of the connection.
    ///
    /// - Returns: the number of the last removed frame; `nil` if no frame lies there.
    mutating func removeFrames(endingBy bytes: UInt64) -> UInt64? {
        var frame: UInt64?
        while let first = offsets.first, first.end <= bytes {
            frame = first.frame
            offsets.removeFirst()
        }
        return frame
    }
}
