// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import Logging
import Membership
import Reactor
import Wire

/// Opens the streams that the participant asks for, and hands it their answers.
final class OutboundStreams {
    private unowned let node: NodeLoop
    private var streams: [StreamID: OutboundStream] = [:]

    init(_ node: NodeLoop) { self.node = node }

    var count: Int { streams.count }

    /// Ends the streams whose deadline has come, without waiting for their timers.
    func expire(at now: Instant) {
        guard !streams.isEmpty else { return }
        for stream in Array(streams.values) { stream.expire(at: now) }
    }

    func shutDown() { for stream in Array(streams.values) { stream.abandon(.stopped) } }

    func open(_ id: StreamID, to endpoint: Endpoint, _ purpose: StreamPurpose) {
        let request: [UInt8]
        let timeout: Duration
        switch purpose {
        case .pushPull(let join):
            request = node.exchange.localState(isJoin: join) {
                node.framing.streamEncoder.request($0)
            }
            timeout = node.settings.profile.tcpTimeout
            node.counters[.pushPullsDialled] += 1
        case .ping(let ping, let limit):
            request = node.framing.streamEncoder.request(.ping(ping))
            timeout = limit
        }
        let dialledAt = MonotonicClock.now
        guard let address = node.zones.socketAddress(of: endpoint) else {
            return streamEnded(id, purpose, since: dialledAt, .failure(.unusableAddress), nil)
        }
        node.counters[.streamsDialled] += 1
        let decoder = node.framing.streamDecoder(.dialer, limits: node.streamLimits)
        do throws(Errno) {
            let stream = try OutboundStream(
                on: node.loop,
                to: address,
                request: request,
                until: .answered(decoder)
            ) { [weak self] result in
                self?.streamEnded(id, purpose, since: dialledAt, result, address)
            }
            streams[id] = stream
            stream.start(deadline: node.loop.now + timeout)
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
        let stream = streams.removeValue(forKey: id)
        if let stream { countMessages(of: stream, purpose, result) }
        var failure: StreamFailure?
        switch (result, purpose) {
        case (.failure(let reason), _): failure = reason
        case (.success(.error(let message)), _): failure = .refused(message)
        case (.success(.pushPull(var remote)), .pushPull(let join)):
            // Whether this is a join is this node's decision, not the peer's.
            remote.join = join
            do throws(MergeRefusal) {
                let size = stream?.bytesRead ?? 0
                try node.exchange.merge(remote, size: size, from: peer, answering: id)
                if join, !node.exchange.isOwn(remote) {
                    node.joins.markJoined()
                    node.serf.announceJoin()
                }
            } catch {
                failure = .mergeRefused("\(error)")
            }
            if node.exchange.isOwn(remote) { node.joins.noteOwnAnswer(on: id) }
            node.metrics.pushPullEnded(MonotonicClock.now - dialledAt)
        case (.success(.ack(let ack)), .ping):
            node.run(node.participant.receive(streamAck: ack, for: id, at: node.loop.now))
        case (.success, _): failure = .unexpectedAnswer
        }
        let isConnected = (stream?.bytesWritten ?? 0) > 0
        if let peer {
            let result = ConnectionResult(failure, isConnected: isConnected)
            node.links.streamEnded(purpose, to: Endpoint(peer), result)
        }
        if let failure {
            node.counters[.streamsFailed] += 1
            node.counters.drop("stream-\(failure.reason)")
            node.logger.debug("stream failed", metadata: ["reason": "\(failure.sentence)"])
            if let peer { node.mismatches.note(failure, from: peer) }
            let fault = failure.fault(isConnected: isConnected)
            node.run(node.participant.streamFailed(id, fault, at: node.loop.now))
        }
        node.joins.streamEnded(id, failure.map { .failure($0) } ?? .success(()))
        node.scheduleFlush()
    }

    private func countMessages(
        of stream: OutboundStream,
        _ purpose: StreamPurpose,
        _ result: Result<StreamFrame?, StreamFailure>
    ) {
        node.counters[.streamBytesSent] += UInt64(stream.bytesWritten)
        node.counters[.streamBytesReceived] += UInt64(stream.bytesRead)
        if stream.bytesWritten > 0 {
            let isPing = if case .ping = purpose { true } else { false }
            node.counters.messages.add(.sent, .stream, isPing ? .ping : .pushPull)
        }
        if case .success(let frame?) = result {
            node.counters.messages.add(.received, .stream, frame.type)
        }
    }
}
