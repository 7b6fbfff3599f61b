// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Reactor
import Wire

/// Answers the requests that peers send over streams (protocol §6).
final class InboundStreams {
    /// Streams that may be open at once; further ones are closed unread.
    private static let streamLimit = 1_024
    /// Bytes that all streams may hold together; a stream that exceeds them is closed.
    private static let byteLimit = 128 * 1_024 * 1_024

    private unowned let node: NodeLoop
    private let acceptor: Acceptor
    private var streams: [ObjectIdentifier: InboundStream] = [:]
    /// Bytes that all streams hold together.
    private(set) var bytesHeld = 0
    /// Push/pulls that are being read or answered.
    private(set) var pushPulls = 0
    private var logLimiter = LogRateLimiter()

    init(_ node: NodeLoop, acceptor: Acceptor) {
        self.node = node
        self.acceptor = acceptor
    }

    var count: Int { streams.count }

    func begin() throws(Errno) { try acceptor.begin(for: node) }

    func shutDown() {
        for stream in Array(streams.values) { stream.close() }
        acceptor.close(on: node.loop)
    }

    /// Reads a new inbound stream, or closes it if there are too many.
    func accept(_ socket: consuming StreamSocket) {
        node.counters[.streamsAccepted] += 1
        guard streams.count < Self.streamLimit else {
            node.counters[.streamsRefused] += 1
            return
        }
        guard !node.quarantine.refusesStreams(from: socket.peer) else { return }
        node.zones.met(socket.peer)
        socket.setNoDelay()
        let decoder = node.framing.streamDecoder(.acceptor, limits: node.streamLimits)
        let stream = InboundStream(socket, decoder: decoder, node: node)
        do throws(Errno) {
            try stream.start(deadline: node.loop.now + node.settings.profile.tcpTimeout)
            streams[ObjectIdentifier(stream)] = stream
        } catch {
            node.counters.drop("accept-failed")
        }
    }

    /// Whether an inbound stream may hold this many more bytes.
    func reserve(_ bytes: Int) -> Bool {
        guard bytesHeld + bytes <= Self.byteLimit else {
            node.counters.drop("stream-memory-limit")
            return false
        }
        bytesHeld += bytes
        return true
    }

    func remove(_ stream: InboundStream) {
        bytesHeld -= stream.bytesHeld
        streams[ObjectIdentifier(stream)] = nil
    }

    /// Answers a request that took `size` bytes of its stream.
    func answer(
        to frame: StreamFrame,
        size: Int,
        from peer: SocketAddress
    ) -> InboundStream.Verdict {
        defer { node.scheduleFlush() }
        node.counters.messages.add(.received, .stream, frame.type)
        switch frame {
        case .user(let payload):
            node.counters[.userStreamsReceived] += 1
            // memberlist does not deliver empty messages either (protocol §6.3).
            if !payload.isEmpty { node.dispatcher.deliver(payload, from: nil, by: .stream) }
            return .close
        case .ping(let ping):
            guard let ack = node.participant.answer(toStreamPing: ping) else {
                node.counters.drop("stream-ping-for-other-name")
                return .close
            }
            node.counters.messages.add(.sent, .stream, .ack)
            return .reply(node.framing.streamEncoder.reply(.ack(ack)), then: {})
        case .pushPull(let remote):
            // The answer has the member table from before the merge (protocol §6.2).
            let state = node.pushPull.localState(isJoin: remote.join) {
                node.framing.streamEncoder.reply($0)
            }
            node.counters[.pushPullsAnswered] += 1
            node.counters.messages.add(.sent, .stream, .pushPull)
            return .reply(state) { [node] in
                node.pushPull.mergeRequest(remote, size: size, from: peer)
            }
        case .lane(let opening): return node.lanes.answer(to: opening)
        case .ack, .error:
            // The decoder of an acceptor refuses these frames before.
            node.counters.drop("stream-unexpected-type")
            return .close
        }
    }

    /// Answers a request that cannot be read; `isForeign` if it is of another protocol.
    func answer(
        to error: StreamError,
        isForeign: Bool,
        from peer: SocketAddress
    ) -> InboundStream.Verdict {
        node.counters.drop("stream-\(error.reason)")
        node.quarantine.noteMalformedStream(from: peer, isForeign ? .foreign : .malformed)
        node.mismatches.note(error, from: peer)
        node.logger.debug(
            "stream dropped",
            metadata: ["from": "\(peer)", "reason": "\(error.reason)"]
        )
        guard error.deservesReply else { return .close }
        node.counters.messages.add(.sent, .stream, .error)
        return .reply(node.framing.streamEncoder.reply(.error("\(error)")), then: {})
    }

    // MARK: The limit of push/pulls

    /// Whether one more push/pull may be read.
    ///
    /// If so, `endPushPull()` follows when it is answered.
    ///
    /// The last of `WireLimits.concurrentPushPulls` is closed without an answer (protocol §6.2).
    func beginPushPull(with peer: SocketAddress) -> Bool {
        guard pushPulls + 1 < WireLimits.concurrentPushPulls else {
            node.counters.drop("push-pull-limit")
            if let suppressed = logLimiter.allows(.pushPullLimit, at: node.loop.now) {
                node.logger.warning(
                    "too many push/pulls at once; some are refused",
                    metadata: [
                        "peer": "\(peer)", "limit": "\(WireLimits.concurrentPushPulls - 1)",
                        "repeated": "\(suppressed)",
                    ]
                )
            }
            return false
        }
        pushPulls += 1
        return true
    }

    func endPushPull() { pushPulls -= 1 }
}
