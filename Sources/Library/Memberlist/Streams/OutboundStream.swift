// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Wire

/// A stream that this node opens: one request, and perhaps one answer (protocol §6).
///
/// `completion` is called once, with the answer if there is one.
final class OutboundStream: ReadinessHandler {
    /// When the stream is complete.
    enum Ending {
        /// When the peer's system has received every byte. Bytes of the peer are ignored.
        ///
        /// `afterPeer` gives the peer a moment to close first, as a stock peer does when it has
        /// read the message. The side that closes first loses its port for a minute (TIME_WAIT),
        /// and has only some 28,000 ports for each peer. On a loopback Linux reuses such ports.
        case taken(afterPeer: Bool)
        /// Like `taken`, but the peer has this long to close first, and so to read the message.
        case read(within: Duration)
        /// When the peer has answered.
        case answered(StreamDecoder)
    }

    /// Spreads a request over some time, so that it travels in many segments.
    struct Pace {
        let pieces: Int
        let time: Duration
    }

    private enum Phase: Equatable {
        /// Connecting or writing. Can go to pausing, lingering, closing, reading, finished.
        case writing(offset: Int)
        /// Between two pieces of a paced request. Can go to writing, finished.
        case pausing
        /// Everything is written, and the peer may close first. Can go to closing, finished.
        case lingering
        /// This side is closed, and the peer's system has not acknowledged that.
        case closing(looks: Backoff)
        case reading
        case finished
    }

    typealias Completion = (Result<StreamFrame?, StreamFailure>) -> Void

    private let loop: EventLoop
    private let socket: StreamSocket
    private let request: [UInt8]
    private let mayPeerCloseFirst: Bool
    /// How long the peer may take to close first.
    private var lingerTime: Duration = .milliseconds(50)
    private var decoder: StreamDecoder?
    private var completion: Completion?
    private var phase = Phase.writing(offset: 0)
    private var isRegistered = false
    private var timers: [TimerID] = []
    private var deadline = Instant.distantFuture
    /// Set before the start, and only for a request that is answered.
    var pace: Pace?
    private(set) var firstWrite: Instant?
    private(set) var writes: Int = 0
    private(set) var bytesWritten = 0
    private(set) var bytesRead = 0

    /// Begins to connect.
    ///
    /// Throws if the system cannot even begin: no route, or no descriptors.
    init(
        on loop: EventLoop,
        to address: SocketAddress,
        request: [UInt8],
        until ending: Ending,
        _ completion: @escaping Completion
    ) throws(Errno) {
        self.loop = loop
        self.request = request
        self.completion = completion
        switch ending {
        case .taken(let afterPeer):
            mayPeerCloseFirst = afterPeer
        case .read(let time):
            mayPeerCloseFirst = true
            lingerTime = time
        case .answered(let decoder):
            mayPeerCloseFirst = false
            self.decoder = decoder
        }
        // A close that follows the request at once sends it anyway, so TCP_NODELAY is left out.
        let closesAtOnce = decoder == nil && !mayPeerCloseFirst
        socket = try StreamSocket.connecting(to: address, sendsAtOnce: !closesAtOnce)
    }

    var isFinished: Bool { phase == .finished }
    var quality: (lostSegments: Int, roundTrip: Duration?)? { socket.quality }

    /// Goes as far as possible without waiting, on a loopback often to the end.
    ///
    /// The loop does the rest, until `deadline`.
    func start(deadline: Instant) {
        self.deadline = deadline
        proceed()
        guard !isFinished else { return }
        do throws(Errno) {
            try loop.register(socket.number, for: wantedInterest, handler: self)
            isRegistered = true
        } catch {
            return finish(.failure(.system(error)))
        }
        schedule(at: deadline) { $0.finish(.failure(.timedOut)) }
    }

    /// Fails if the deadline has passed, without waiting for the loop's timer.
    func expire(at now: Instant) {
        if deadline <= now { finish(.failure(.timedOut)) }
    }

    /// Fails with `failure`, unless the stream has finished.
    func abandon(_ failure: StreamFailure) { finish(.failure(failure)) }

    func ready(_ readiness: Readiness) {
        proceed()
        guard !isFinished, isRegistered else { return }
        do throws(Errno) {
            try loop.modify(socket.number, for: wantedInterest)
        } catch {
            finish(.failure(.system(error)))
        }
    }

    private var wantedInterest: Interest {
        switch phase {
        case .writing: .write
        case .pausing, .lingering, .closing, .reading, .finished: .read
        }
    }

    private func schedule(at instant: Instant, _ action: @escaping (OutboundStream) -> Void) {
        timers.append(
            loop.schedule(at: instant) { [weak self] in
                if let self { action(self) }
            }
        )
    }

    private func proceed() {
        if case .writing(let offset) = phase { write(from: offset) }
        switch phase {
        case .pausing, .reading: read()
        case .lingering: lookForPeersEnd()
        case .closing: lookForAcknowledgedEnd()
        case .writing, .finished: break
        }
    }

    private func write(from start: Int) {
        var offset = start
        do throws(Errno) {
            let due = pace.map { Array(request.prefix(bytesDue(at: $0))) } ?? request
            while offset < due.count {
                let outcome = try socket.write(due, from: offset)
                guard case .bytes(let count) = outcome else {
                    phase = .writing(offset: offset)
                    return
                }
                offset += count
                bytesWritten = offset
                writes += 1
                firstWrite = firstWrite ?? loop.now
            }
            if let pace, offset < request.count {
                pause(at: offset, pace)
            } else if decoder != nil {
                phase = .reading
            } else if mayPeerCloseFirst {
                linger()
            } else if try socket.everythingIsAcknowledged() {
                // Usual on a loopback. Dropping the socket closes this side.
                finish(.success(nil))
            } else {
                try closeFirst()
            }
        } catch {
            // The first write reports a connection that was refused.
            finish(.failure(offset == 0 ? .dial(error) : .lost(error)))
        }
    }

    /// Goes by the clock, so that a busy loop does not prolong the request.
    private func bytesDue(at pace: Pace) -> Int {
        let share = (loop.now - (firstWrite ?? loop.now)) / pace.time + 1 / Double(pace.pieces)
        return Int((min(share, 1) * Double(request.count)).rounded(.up))
    }

    private func pause(at offset: Int, _ pace: Pace) {
        phase = .pausing
        schedule(at: loop.now + pace.time / pace.pieces) { stream in
            guard stream.phase == .pausing else { return }
            stream.phase = .writing(offset: offset)
            stream.ready(.write)
        }
    }

    // MARK: Without an answer

    private func linger() {
        phase = .lingering
        schedule(at: loop.now + lingerTime) { stream in
            guard case .lingering = stream.phase else { return }
            stream.closeAndLook()
        }
    }

    private func closeFirst() throws(Errno) {
        try socket.shutdownWriting()
        phase = .closing(looks: Backoff(.milliseconds(1), atMost: .milliseconds(64)))
    }

    private func closeAndLook() {
        do throws(Errno) {
            try closeFirst()
            lookForAcknowledgedEnd()
        } catch {
            finish(.failure(.lost(error)))
        }
    }

    /// Ignores the peer's bytes, and finishes when the peer has closed its side.
    private func lookForPeersEnd() {
        withUnsafeTemporaryAllocation(byteCount: 4_096, alignment: 1) { buffer in
            do throws(Errno) {
                // If the peer goes on sending, the timer of `linger()` closes the stream.
                for _ in 0..<4 {
                    guard case .bytes(let count) = try socket.read(into: buffer) else { return }
                    guard count == 0 else { continue }
                    guard try socket.everythingIsAcknowledged() else { return closeAndLook() }
                    return finish(.success(nil))
                }
            } catch {
                finish(.failure(.lost(error)))
            }
        }
    }

    /// Finishes if the peer's system has acknowledged the end of the stream.
    ///
    /// Linux has no event for that, so this looks again after 1, 2, 4, … 64 ms.
    private func lookForAcknowledgedEnd() {
        guard case .closing(var looks) = phase else { return }
        do throws(Errno) {
            if try socket.endIsAcknowledged() { return finish(.success(nil)) }
        } catch {
            return finish(.failure(.lost(error)))
        }
        let pause: Duration = looks.next()
        phase = .closing(looks: looks)
        schedule(at: loop.now + pause) { $0.lookForAcknowledgedEnd() }
    }

    // MARK: With an answer

    private func read() {
        withUnsafeTemporaryAllocation(byteCount: 16_384, alignment: 1) { buffer in
            for _ in 0..<16 {
                do throws(Errno) {
                    guard case .bytes(let count) = try socket.read(into: buffer) else { return }
                    receive(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
                } catch {
                    finish(.failure(.lost(error)))
                }
                if isFinished { return }
            }
        }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) {
        bytesRead += bytes.count
        do throws(StreamError) {
            if bytes.isEmpty {
                try decoder?.receiveEnd()
                finish(.failure(.closedBeforeReply))
            } else if let frame = try decoder?.receive(bytes) {
                finish(.success(frame))
            }
        } catch {
            finish(.failure(.malformed(error)))
        }
    }

    private func finish(_ result: Result<StreamFrame?, StreamFailure>) {
        guard let completion else { return }
        self.completion = nil
        phase = .finished
        for timer in timers { loop.cancel(timer) }
        if isRegistered { loop.deregister(socket.number) }
        completion(result)
    }
}

/// Why a stream that this node opened has failed.
enum StreamFailure: Error, Equatable {
    /// No connection was made.
    case dial(Errno)
    /// The connection broke.
    case lost(Errno)
    case timedOut
    /// The peer closed without an answer. Often its label or key differs.
    case closedBeforeReply
    /// The peer answered with an error frame.
    case refused(String)
    case malformed(StreamError)
    /// The answer belongs to another kind of request.
    case unexpectedAnswer
    /// This node refused to merge the members in the answer.
    case mergeRefused(String)
    /// The peer has answered a join, but does not list this node afterwards.
    case notAccepted
    case unusableAddress
    /// This machine has no descriptors or no memory left.
    case system(Errno)
    case stopped

    /// What the failure says about the peer.
    ///
    /// `isConnected` says that the peer's system had accepted the connection.
    func fault(isConnected: Bool) -> StreamFault {
        switch self {
        case .system, .stopped: .local
        case .dial(let error) where error.isLocalFault: .local
        case .dial(.connectionRefused): .refused
        case .dial(.connectionReset): .unanswered
        case .dial(.timedOut): .timedOut
        case .dial, .unusableAddress: .noRoute
        case .timedOut: isConnected ? .unanswered : .timedOut
        case .lost, .mergeRefused, .notAccepted: .unanswered
        case .closedBeforeReply, .refused, .malformed, .unexpectedAnswer: .stranger
        }
    }

    /// A stable name in kebab-case, for counters.
    var reason: String {
        switch self {
        case .dial: "dial-failed"
        case .lost: "connection-lost"
        case .timedOut: "timed-out"
        case .closedBeforeReply: "closed-before-reply"
        case .refused: "refused-by-peer"
        case .malformed(let error): "malformed-\(error.reason)"
        case .unexpectedAnswer: "unexpected-answer"
        case .mergeRefused: "merge-refused"
        case .notAccepted: "join-not-accepted"
        case .unusableAddress: "unusable-address"
        case .system: "system"
        case .stopped: "stopped"
        }
    }

    /// A sentence for the operator, without a full stop.
    var sentence: String {
        switch self {
        case .dial(let error): "cannot connect: \(error)"
        case .lost(let error): "the connection broke: \(error)"
        case .timedOut: "no answer in time"
        case .closedBeforeReply:
            "the peer closed the connection without an answer; compare label and key"
        case .refused(let message): "the peer answered: \(message)"
        // The H of an HTTP response.
        case .malformed(.unknownType(72)):
            "this is the port of an HTTP API; use the gossip port (7946 by default)"
        case .malformed(.encryption(.noKeyFits)): "the cluster has another key"
        case .malformed(.encrypted): "the cluster has a key, and this node has none"
        case .malformed(.unencrypted): "the cluster does not encrypt its gossip"
        case .malformed(let error): "the answer is malformed: \(error)"
        case .unexpectedAnswer: "the answer is of an unexpected type"
        case .mergeRefused(let message): "its members cannot be merged: \(message)"
        case .notAccepted: "it answers, but refuses this node as a member; its log may say why"
        case .unusableAddress: "it has no usable address"
        case .system(let error): "this machine reports an error: \(error)"
        case .stopped: "the node is shutting down"
        }
    }

    /// The failure of a message that the stream carried.
    var delivery: DeliveryFailure {
        switch self {
        case .dial(.connectionRefused): .connectionRefused
        case .dial(let error): .unreachable(errno: error.code)
        // The system fails a stream that has begun, so that some of the message may have arrived.
        case .lost(let error), .system(let error): .connectionLost(errno: error.code)
        case .timedOut: .timedOut
        case .unusableAddress: .unusableAddress
        case .stopped: .stopped
        case .closedBeforeReply, .refused, .malformed, .unexpectedAnswer, .mergeRefused,
            .notAccepted:
            .connectionLost(errno: 0)
        }
    }
}
