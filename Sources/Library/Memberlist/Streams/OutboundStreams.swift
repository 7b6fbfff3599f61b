// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import Logging
import MemberAddresses
import Membership
import Reactor
import Wire

/// Opens the streams that the participant asks for, and hands it their answers.
final class OutboundStreams {
    /// A stream that has ended.
    private struct EndedStream {
        let id: StreamID
        let peer: SocketAddress?
        let bytesRead: Int
        /// Whether the peer's system had accepted the connection.
        let isConnected: Bool
    }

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
        guard purpose == .pushPull(join: true), node.nameGuard.looksBeforeJoining else {
            return dial(id, to: endpoint, purpose)
        }
        let peer: SocketAddress? = node.zones.socketAddress(of: endpoint)
        node.nameGuard.look(at: peer) { [weak self] in
            self?.dial(id, to: endpoint, purpose)
        } orFail: { [weak self] failure, isConnected in
            self?.fail(
                EndedStream(id: id, peer: peer, bytesRead: 0, isConnected: isConnected),
                failure
            )
        }
    }

    private func dial(_ id: StreamID, to endpoint: Endpoint, _ purpose: StreamPurpose) {
        let request: [UInt8]
        let timeout: Duration
        switch purpose {
        case .pushPull(let join):
            request = node.pushPull.localState(isJoin: join) {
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
        let ended = EndedStream(
            id: id,
            peer: peer,
            bytesRead: stream?.bytesRead ?? 0,
            isConnected: stream.map { $0.bytesWritten > 0 } ?? false
        )
        if let peer {
            let result = ConnectionResult(result, isConnected: ended.isConnected)
            node.links.streamEnded(purpose, to: Endpoint(peer), result)
        }
        switch (result, purpose) {
        case (.failure(let failure), _): fail(ended, failure)
        case (.success(.error(let message)), _): fail(ended, .refused(message))
        case (.success(.pushPull(var remote)), .pushPull(let join)):
            // Whether this is a join is this node's decision, not the peer's.
            remote.join = join
            node.distributions.record(MonotonicClock.now - dialledAt, in: .pushPull)
            receive(remote, ended)
        case (.success(.ack(let ack)), .ping):
            node.run(node.participant.receive(streamAck: ack, for: id, at: node.loop.now))
        case (.success, _): fail(ended, .unexpectedAnswer)
        }
        node.scheduleFlush()
    }

    /// Merges the answer to a push/pull; that to a join waits for its confirmation.
    ///
    /// After a merge, a refused node would list the members, probe them and gossip to them.
    private func receive(_ remote: PushPull, _ ended: EndedStream) {
        guard !node.nameGuard.yields(after: remote) else { return }
        guard remote.join, let peer = ended.peer, node.confirmations.isNeeded(after: remote)
        else { return merge(remote, ended) }
        node.confirmations.confirm(ended.id, at: peer, after: remote) { [weak self] outcome in
            switch outcome {
            case .accepted, .notKnown: self?.merge(remote, ended)
            case .refused: self?.fail(ended, .notAccepted)
            case .stopped: self?.fail(ended, .stopped)
            }
            self?.node.scheduleFlush()
        }
    }

    private func merge(_ remote: PushPull, _ ended: EndedStream) {
        let id = ended.id
        let size = ended.bytesRead
        do throws(MergeRefusal) {
            try node.pushPull.merge(remote, size: size, from: ended.peer, answering: id)
        } catch {
            let advice = JoinAdvice.forVersions(in: remote, speaksSerf: node.settings.speaksSerf)
            return fail(ended, .mergeRefused("\(error)"), advice: advice)
        }
        if node.pushPull.isOwn(remote) {
            node.joins.noteOwnAnswer(on: id)
        } else if remote.join {
            node.acceptance.check(remote, from: ended.peer)
            node.joins.markJoined()
            node.serf.announceJoin()
        }
        node.joins.streamEnded(id, .success(()))
    }

    private func fail(_ ended: EndedStream, _ failure: StreamFailure, advice: String? = nil) {
        node.counters[.streamsFailed] += 1
        node.counters.drop("stream-\(failure.reason)")
        node.logger.debug("stream failed", metadata: ["reason": "\(failure.sentence)"])
        if let peer = ended.peer { node.mismatches.note(failure, from: peer) }
        let fault = failure.fault(isConnected: ended.isConnected)
        node.run(node.participant.streamFailed(ended.id, fault, at: node.loop.now))
        node.joins.streamEnded(
            ended.id,
            .failure(failure),
            advice: advice ?? JoinAdvice.forFailure(failure, isConnected: ended.isConnected)
        )
    }

    func countMessages(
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
