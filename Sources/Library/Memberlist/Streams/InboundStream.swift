// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Wire

/// A stream that a peer has opened: one request, and at most one answer (protocol §6).
///
/// The stream reads the request, asks the node for a `Verdict`, writes the answer, and closes.
final class InboundStream: ReadinessHandler {
    /// What the node does with a request.
    enum Verdict {
        /// Answers, and then calls the function.
        case reply([UInt8], then: () -> Void)
        /// Gives the socket to the function, because the stream becomes the connection of a lane.
        case handOver((OwnedSocket) -> Void)
        case close
    }

    private enum Phase: Equatable {
        /// Can go to writing, finished.
        case reading
        /// Can go to draining, finished.
        case writing(offset: Int)
        /// The answer is written. Bytes that the peer still sends are read and ignored: closing
        /// before would reset the connection, and the peer could lose the answer.
        case draining(bytesLeft: Int)
        case finished
    }

    private let loop: EventLoop
    private let owned: OwnedSocket
    private var decoder: StreamDecoder
    private var reply: [UInt8] = []
    private var phase = Phase.reading
    private var deadline: TimerID?
    private unowned let node: NodeLoop
    /// Whether the stream counts as a push/pull that is under way.
    private var isPushPull = false
    /// Bytes read so far: the memory that this stream may hold.
    private(set) var bytesHeld = 0

    init(_ socket: consuming StreamSocket, decoder: StreamDecoder, node: NodeLoop) {
        loop = node.loop
        owned = OwnedSocket(socket)
        self.decoder = decoder
        self.node = node
    }

    private var socket: StreamSocket { _read { yield owned.socket } }
    private var peer: SocketAddress { socket.peer }

    /// Begins to read; the stream is closed at `deadline`, whatever its phase.
    func start(deadline: Instant) throws(Errno) {
        try loop.register(socket.number, for: .read, handler: self)
        self.deadline = loop.schedule(at: deadline) { [weak self] in self?.expire() }
    }

    func ready(_ readiness: Readiness) {
        switch phase {
        case .reading: read()
        case .writing(let offset): write(from: offset)
        case .draining: drain()
        case .finished: break
        }
    }

    /// Ends the stream; the socket is closed when its last owner drops it.
    func close() {
        guard phase != .finished else { return }
        phase = .finished
        if let deadline { loop.cancel(deadline) }
        loop.deregister(socket.number)
        endPushPull()
        node.inbound.remove(self)
    }

    private func expire() {
        if phase == .reading {
            node.counters[.streamTimedOut] += 1
            node.quarantine.noteMalformedStream(from: peer)
        }
        close()
    }

    private func reset() {
        node.counters[.streamReset] += 1
        close()
    }

    // MARK: The request

    private func read() {
        withUnsafeTemporaryAllocation(byteCount: 65_536, alignment: 1) { buffer in
            // Four reads a turn; what is left makes the socket ready again.
            for _ in 0..<4 where phase == .reading {
                do throws(Errno) {
                    guard case .bytes(let count) = try socket.read(into: buffer) else { return }
                    receive(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
                } catch {
                    reset()
                }
            }
        }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) {
        do throws(StreamError) {
            if bytes.isEmpty {
                try decoder.receiveEnd()
                return close()
            }
            node.counters[.streamBytesReceived] += UInt64(bytes.count)
            guard node.inbound.reserve(bytes.count) else { return close() }
            bytesHeld += bytes.count
            guard let frame = try decoder.receive(bytes) else {
                if decoder.isReadingPushPull, !beginPushPull() { close() }
                return
            }
            if case .pushPull = frame, !beginPushPull() { return close() }
            if decoder.hasEarlyBytes {
                node.counters.drop("lane-early-bytes")
                node.quarantine.noteMalformedStream(from: peer)
                return close()
            }
            follow(node.inbound.answer(to: frame, size: bytesHeld, from: peer))
        } catch {
            follow(node.inbound.answer(to: error, isForeign: decoder.isForeign, from: peer))
        }
    }

    /// Returns `false` if too many push/pulls are under way.
    private func beginPushPull() -> Bool {
        if !isPushPull { isPushPull = node.inbound.beginPushPull(with: peer) }
        return isPushPull
    }

    private func endPushPull() {
        guard isPushPull else { return }
        isPushPull = false
        node.inbound.endPushPull()
    }

    // MARK: The answer

    private func follow(_ verdict: Verdict) {
        switch verdict {
        case .reply(let bytes, let then):
            reply = bytes
            phase = .writing(offset: 0)
            write(from: 0)
            then()
        case .handOver(let receiver):
            close()
            receiver(owned)
        case .close: close()
        }
    }

    private func write(from start: Int) {
        var offset = start
        do throws(Errno) {
            while offset < reply.count {
                guard case .bytes(let count) = try socket.write(reply, from: offset) else {
                    phase = .writing(offset: offset)
                    return watch(for: .write)
                }
                offset += count
            }
        } catch {
            return reset()
        }
        node.counters[.streamBytesSent] += UInt64(reply.count)
        reply = []
        endPushPull()
        phase = .draining(bytesLeft: 65_536)
        do throws(Errno) { try socket.shutdownWriting() } catch { return close() }
        watch(for: .read)
        drain()
    }

    private func watch(for interest: Interest) {
        guard phase != .finished else { return }
        do throws(Errno) { try loop.modify(socket.number, for: interest) } catch { close() }
    }

    private func drain() {
        guard case .draining(var left) = phase else { return }
        withUnsafeTemporaryAllocation(byteCount: 16_384, alignment: 1) { buffer in
            while left > 0 {
                guard let outcome = try? socket.read(into: buffer), outcome != .bytes(0) else {
                    return close()
                }
                guard case .bytes(let count) = outcome else {
                    phase = .draining(bytesLeft: left)
                    return
                }
                left -= count
            }
            close()
        }
    }
}

/// Accepts the streams that peers open.
final class Acceptor: ReadinessHandler {
    /// Streams accepted in one turn; what is left makes the socket ready again.
    private static let acceptsPerTurn = 64

    private let socket: ListeningSocket
    private unowned var node: NodeLoop?
    private var backoff = Backoff(.milliseconds(5), atMost: .seconds(1))

    init(_ socket: consuming ListeningSocket) { self.socket = socket }

    var address: SocketAddress { socket.address }

    func begin(for node: NodeLoop) throws(Errno) {
        self.node = node
        try node.loop.register(socket.number, for: .read, handler: self)
    }

    func close(on loop: EventLoop) { loop.deregister(socket.number) }

    func ready(_ readiness: Readiness) {
        guard let node else { return }
        for _ in 0..<Self.acceptsPerTurn {
            do throws(Errno) {
                guard let stream = try socket.accept() else { return }
                backoff.reset()
                node.inbound.accept(stream)
            } catch {
                return backOff(node)
            }
        }
    }

    /// Stops accepting for 5 ms, doubling to 1 s, when the system has no descriptors or memory left
    /// (protocol §20).
    ///
    /// Without the pause, the waiting connection would keep the loop busy.
    private func backOff(_ node: NodeLoop) {
        node.counters.drop("accept-failed")
        guard (try? node.loop.modify(socket.number, for: [])) != nil else { return }
        node.loop.schedule(at: node.loop.now + backoff.next()) { [weak self] in
            guard let self, let node = self.node else { return }
            try? node.loop.modify(socket.number, for: .read)
        }
    }
}

/// A socket that can move from one owner or thread to another, and closes with the last one.
final class OwnedSocket: Sendable {
    let socket: StreamSocket

    init(_ socket: consuming StreamSocket) { self.socket = socket }
}
