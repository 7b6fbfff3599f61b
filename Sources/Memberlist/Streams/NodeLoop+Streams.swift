// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Reactor
import Wire

/// Answers the requests that peers send over streams (protocol §6).
extension NodeLoop {
    /// Bytes that all inbound streams may hold together; a stream that exceeds them is closed.
    private static let inboundBytesLimit = 128 * 1_024 * 1_024

    /// Refuses more members than the member table can hold.
    private var streamLimits: StreamLimits {
        var limits = StreamLimits()
        limits.members = participant.settings.maximumMembers
        return limits
    }

    /// Reads a new inbound stream, or closes it if there are too many.
    func accept(_ socket: consuming StreamSocket) {
        counters[.streamsAccepted] += 1
        guard inbound.count < Acceptor.streamLimit else {
            counters[.streamsRefused] += 1
            return
        }
        guard !refusesStreams(from: socket.peer) else { return }
        zones.met(socket.peer)
        socket.setNoDelay()
        let decoder = framing.streamDecoder(.acceptor, limits: streamLimits)
        let stream = InboundStream(socket, decoder: decoder, node: self)
        do throws(Errno) {
            try stream.start(deadline: loop.now + settings.profile.tcpTimeout)
            inbound[ObjectIdentifier(stream)] = stream
        } catch {
            counters.drop("accept-failed")
        }
    }

    /// Whether an inbound stream may hold this many more bytes.
    func reserveInbound(_ bytes: Int) -> Bool {
        guard inboundBytes + bytes <= Self.inboundBytesLimit else {
            counters.drop("stream-memory-limit")
            return false
        }
        inboundBytes += bytes
        return true
    }

    func inboundStreamEnded(_ stream: InboundStream) {
        inboundBytes -= stream.bytesHeld
        inbound[ObjectIdentifier(stream)] = nil
    }

    /// Answers a request that took `size` bytes of its stream.
    func answer(
        to frame: StreamFrame,
        size: Int,
        from peer: SocketAddress
    ) -> InboundStream.Verdict {
        defer { scheduleFlush() }
        counters.messages.add(.received, .stream, frame.type)
        switch frame {
        case .user(let payload):
            counters[.userStreamsReceived] += 1
            // memberlist does not deliver empty messages either (protocol §6.3).
            if !payload.isEmpty { deliver(payload, from: nil, by: .stream) }
            return .close
        case .ping(let ping):
            guard let ack = participant.answer(toStreamPing: ping) else {
                counters.drop("stream-ping-for-other-name")
                return .close
            }
            counters.messages.add(.sent, .stream, .ack)
            return .reply(framing.streamEncoder.reply(.ack(ack)), then: {})
        case .pushPull(let remote):
            // The answer has the member table from before the merge (protocol §6.2).
            let state = localState(isJoin: remote.join) { framing.streamEncoder.reply($0) }
            counters[.pushPullsAnswered] += 1
            counters.messages.add(.sent, .stream, .pushPull)
            return .reply(state) { [self] in mergeRequest(remote, size: size, from: peer) }
        case .lane(let opening): return lanes.answer(to: opening, from: peer)
        case .ack, .error:
            // The decoder of an acceptor refuses these frames before.
            counters.drop("stream-unexpected-type")
            return .close
        }
    }

    /// Answers a request that cannot be read; `isForeign` if it is of another protocol.
    func answer(
        to error: StreamError,
        isForeign: Bool,
        from peer: SocketAddress
    ) -> InboundStream.Verdict {
        counters.drop("stream-\(error.reason)")
        noteStreamNonsense(from: peer, isForeign ? .foreign : .malformed)
        noteMismatch(of: error, peer)
        logger.debug(
            "stream dropped",
            metadata: ["from": "\(peer)", "reason": "\(error.reason)"]
        )
        guard error.deservesReply else { return .close }
        counters.messages.add(.sent, .stream, .error)
        return .reply(framing.streamEncoder.reply(.error("\(error)")), then: {})
    }
}

/// Opens the streams that the participant asks for, and hands it their answers.
extension NodeLoop {
    func openStream(_ id: StreamID, to endpoint: Endpoint, _ purpose: StreamPurpose) {
        let request: [UInt8]
        let timeout: Duration
        switch purpose {
        case .pushPull(let join):
            request = localState(isJoin: join) { framing.streamEncoder.request($0) }
            timeout = settings.profile.tcpTimeout
            counters[.pushPullsDialled] += 1
        case .ping(let ping, let limit):
            request = framing.streamEncoder.request(.ping(ping))
            timeout = limit
        }
        let dialledAt = MonotonicClock.now
        guard let address = zones.socketAddress(of: endpoint) else {
            return streamEnded(id, purpose, since: dialledAt, .failure(.unusableAddress), nil)
        }
        counters[.streamsDialled] += 1
        let decoder = framing.streamDecoder(.dialer, limits: streamLimits)
        do throws(Errno) {
            let stream = try OutboundStream(
                on: loop,
                to: address,
                request: request,
                until: .answered(decoder)
            ) { [weak self] result in
                self?.streamEnded(id, purpose, since: dialledAt, result, address)
            }
            outbound[id] = stream
            stream.start(deadline: loop.now + timeout)
        } catch {
            streamEnded(id, purpose, since: dialledAt, .failure(.dial(error)), address)
        }
    }

    private func streamEnded(
        _ id: StreamID,
        _ purpose: StreamPurpose,
        since dialledAt: Instant,
        _ result: Result<StreamFrame?, StreamFailure>,
        _ peer: SocketAddress?
    ) {
        let stream = outbound.removeValue(forKey: id)
        if let stream { countMessages(of: stream, purpose, result) }
        var failure: StreamFailure?
        switch (result, purpose) {
        case (.failure(let reason), _): failure = reason
        case (.success(.error(let words)), _): failure = .refused(words)
        case (.success(.pushPull(var remote)), .pushPull(let join)):
            // Whether this is a join is this node's decision, not the peer's.
            remote.join = join
            do throws(MergeRefusal) {
                try merge(remote, size: stream?.bytesRead ?? 0, from: peer, answering: id)
                if join, !isOwn(remote) {
                    markJoined()
                    announceJoinToSerf()
                }
            } catch {
                failure = .mergeRefused("\(error)")
            }
            if isOwn(remote) { joins.streams[id]?.leadsBack = true }
            metrics.pushPullEnded(MonotonicClock.now - dialledAt)
        case (.success(.ack(let ack)), .ping):
            run(participant.receive(streamAck: ack, for: id, at: loop.now))
        case (.success, _): failure = .unexpectedAnswer
        }
        if let failure {
            counters[.streamsFailed] += 1
            counters.drop("stream-\(failure.reason)")
            logger.debug("stream failed", metadata: ["reason": "\(failure.sentence)"])
            if let peer { noteMismatch(of: failure, peer) }
            let fault = failure.fault(isConnected: stream.map { $0.bytesWritten > 0 } ?? false)
            run(participant.streamFailed(id, fault, at: loop.now))
        }
        joinStreamEnded(id, failure.map { .failure($0) } ?? .success(()))
        scheduleFlush()
    }

    private func countMessages(
        of stream: OutboundStream,
        _ purpose: StreamPurpose,
        _ result: Result<StreamFrame?, StreamFailure>
    ) {
        counters[.streamBytesSent] += UInt64(stream.bytesWritten)
        counters[.streamBytesReceived] += UInt64(stream.bytesRead)
        if stream.bytesWritten > 0 {
            let isPing = if case .ping = purpose { true } else { false }
            counters.messages.add(.sent, .stream, isPing ? .ping : .pushPull)
        }
        if case .success(let frame?) = result {
            counters.messages.add(.received, .stream, frame.type)
        }
    }
}
