// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// Passes on the connections of lanes between two other members
/// (docs/internals/lane-protocol.md §3).
///
/// The request is the dialer's hello, which names members and no address. It is the first thing
/// that the receiver gets, so a relayed connection can become nothing but a lane.
final class LaneRelay {
    /// Connections at once; each has two descriptors, and two buffers of `RelayEnd.bufferBytes`.
    static let connectionLimit: Int = 128
    /// Connections of one dialer.
    static let dialerLimit: Int = 32

    private unowned let pool: LanePool
    private var connections: [ObjectIdentifier: RelayedConnection] = [:]

    init(_ pool: LanePool) { self.pool = pool }

    var count: Int { connections.count }

    /// Answers a hello that names this node as its relay; `opening` has its bytes.
    func answer(_ hello: LaneHello, _ opening: [UInt8], on inbound: OwnedSocket) throws(LaneCode) {
        let node: LaneLoop = pool.node
        guard node.settings.relaysLanes, node.settings.detours != .never else { throw .noRelay }
        guard node.framing.laneKeys.all.contains(hello.key) else { throw .key }
        guard let dialer = node.members[hello.name], dialer.state != .left else {
            throw .wrongName
        }
        guard let target = node.members[hello.peer], pool.hasLanes(target),
            target.state == .alive || target.state == .suspect,
            let address = node.zones.socketAddress(of: target.endpoint)
        else { throw .notAMember }
        guard count < Self.connectionLimit,
            connections.values.count(where: { $0.dialer == hello.name }) < Self.dialerLimit
        else { throw .busy }
        guard let onward = try? OwnedSocket(StreamSocket.connecting(to: address)) else { return }
        let connection = RelayedConnection(of: hello.name, in: pool)
        connections[ObjectIdentifier(connection)] = connection
        connection.start(from: inbound, to: onward, with: node.framing.lanes.request(opening))
    }

    func shutDown() { for connection in Array(connections.values) { connection.close() } }

    fileprivate func remove(_ connection: RelayedConnection) {
        connections[ObjectIdentifier(connection)] = nil
    }
}

/// Copies bytes between the sockets of a dialer and an acceptor.
private final class RelayedConnection: DeadlineHandler {
    private static let openingTime: Duration = LaneSettings().openingTime
    /// The ends of a lane ping each other, so a longer silence means that one is gone.
    private static let idleTime: Duration = LaneSettings().keepAlive * 3

    let dialer: MemberName
    private unowned let pool: LanePool
    /// The dialer's end, then the acceptor's; empty when the connection is closed.
    private var ends: [RelayEnd] = []
    private var isAnswered: Bool = false
    private var deadline: Instant
    private var timer: TimerID?

    init(of dialer: MemberName, in pool: LanePool) {
        self.dialer = dialer
        self.pool = pool
        deadline = pool.now + Self.openingTime
    }

    func start(from inbound: OwnedSocket, to onward: OwnedSocket, with opening: [UInt8]) {
        ends = [RelayEnd(inbound, of: self), RelayEnd(onward, of: self, unsent: opening)]
        timer = pool.loop.schedule(at: deadline, for: self)
        do throws(Errno) { try watch() } catch { close() }
    }

    /// Reads once, so that all relayed connections together delay lanes by milliseconds at most.
    func ready(_ end: RelayEnd, _ readiness: Readiness) {
        guard let other = ends.first(where: { $0 !== end }) else { return }
        do throws(Errno) {
            try end.flush()
            if other.isDrained, readiness != .write {
                try copy(from: end, to: other)
            } else if readiness.contains(.hangUp) || !isAnswered && readiness.contains(.read) {
                close()
            }
            try watch()
        } catch {
            close()
        }
    }

    private func copy(from source: RelayEnd, to sink: RelayEnd) throws(Errno) {
        let buffer = UnsafeMutableRawBufferPointer(rebasing: pool.buffer[..<RelayEnd.bufferBytes])
        guard case .bytes(let count) = try source.owned.socket.read(into: buffer) else { return }
        // The acceptor would blame this node for bytes that come before its answer.
        guard count > 0, isAnswered || source === ends[1] else { return close() }
        isAnswered = true
        deadline = pool.now + Self.idleTime
        pool.counts.relayedBytes += UInt64(count)
        try sink.write(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
    }

    /// Reads an end only when the other has taken everything, so a slow reader slows its sender.
    private func watch() throws(Errno) {
        for (end, other) in zip(ends, ends.reversed()) {
            // Before the answer, a dialer that hangs up frees its place at once.
            try end.watch(reads: other.isDrained || !isAnswered, on: pool.loop)
        }
    }

    func deadlineHasCome() {
        timer = deadline > pool.now ? pool.loop.schedule(at: deadline, for: self) : nil
        if timer == nil { close() }
    }

    func close() {
        if let timer = timer.take() { pool.loop.cancel(timer) }
        for end in exchange(&ends, with: []) { end.stopWatching(on: pool.loop) }
        pool.relay.remove(self)
    }
}

/// One socket of a relayed connection, and the bytes that it has not taken yet.
private final class RelayEnd: ReadinessHandler {
    static let bufferBytes: Int = 64 << 10

    let owned: OwnedSocket
    private weak var connection: RelayedConnection?
    private var unsent: [UInt8]
    /// `nil` while the socket is not registered.
    private var interest: Interest?

    init(_ owned: OwnedSocket, of connection: RelayedConnection, unsent: [UInt8] = []) {
        self.owned = owned
        self.connection = connection
        self.unsent = unsent
    }

    var isDrained: Bool { unsent.isEmpty }

    func ready(_ readiness: Readiness) { connection?.ready(self, readiness) }

    /// Writes bytes to a drained end, and keeps what the socket does not take.
    func write(_ bytes: UnsafeRawBufferPointer) throws(Errno) {
        let taken: Int =
            if case .bytes(let count) = try owned.socket.write(bytes) { count } else { 0 }
        unsent = Array(bytes[taken...])
    }

    func flush() throws(Errno) {
        guard !isDrained, case .bytes(let count) = try owned.socket.write(unsent, from: 0) else {
            return
        }
        unsent = Array(unsent[count...])
    }

    func watch(reads: Bool, on loop: EventLoop) throws(Errno) {
        let wanted: Interest = [reads ? .read : [], isDrained ? [] : .write]
        if interest == nil {
            try loop.register(owned.socket.number, for: wanted, handler: self)
        } else if interest != wanted {
            try loop.modify(owned.socket.number, for: wanted)
        }
        interest = wanted
    }

    func stopWatching(on loop: EventLoop) {
        if interest.take() != nil { loop.deregister(owned.socket.number) }
    }
}
