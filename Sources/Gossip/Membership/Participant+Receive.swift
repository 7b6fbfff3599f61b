// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Passes each message from a packet or a stream to the part that handles it, and answers pings.
extension Participant {
    /// Handles one message from a packet (protocol §5.8, §8).
    package mutating func receive(
        _ message: Message,
        from source: Endpoint,
        at now: Instant
    ) -> [Output] {
        switch message {
        case .ping(let ping): answer(ping, from: source)
        case .indirectPing(let request): relay(request, from: source, at: now)
        case .ack(let ack): receive(ack, from: source, at: now)
        case .nack(let nack): receive(nack, from: source)
        case .suspect(let suspect):
            repeatRefutation(of: suspect, from: source, at: now)
            receiveSuspect(suspect, at: now)
        case .alive(let alive): receiveAlive(alive, from: source, at: now)
        case .dead(let dead): receiveDead(dead, from: source, at: now)
        case .user(let bytes): outputs.append(.deliver(bytes, from: source))
        }
        return drain()
    }

    /// The answer to a ping that came over a stream; `nil`: close without an answer (protocol
    /// §6.4).
    package func answer(toStreamPing ping: Ping) -> Ack? {
        guard isForUs(ping) else { return nil }
        return Ack(sequenceNumber: ping.sequenceNumber)
    }

    /// A ping without a name is for any node that receives it, unless names are required (protocol
    /// §15.3).
    private func isForUs(_ ping: Ping) -> Bool {
        ping.node == name || ping.node.isEmpty && !settings.requireNodeNames
    }

    private mutating func answer(_ ping: Ping, from source: Endpoint) {
        guard isForUs(ping) else {
            statistics.droppedMisdirectedPings += 1
            return
        }
        // A member that pings this node by name has that name in its table.
        if !ping.node.isEmpty { noteOwner(local.endpoint, incarnation) }
        let requester = ping.source.isUsable ? ping.source : source
        let ack = Ack(sequenceNumber: ping.sequenceNumber, payload: ackPayload())
        send(ack.encoded(), to: requester, of: ping.sourceNode)
    }

    /// Pings the target of an indirect ping; `receive(_: Ack)` passes its ack on to the requester.
    private mutating func relay(_ request: IndirectPing, from source: Endpoint, at now: Instant) {
        let target = resolved(request.target)
        let isNamed = !request.node.isEmpty || !settings.requireNodeNames
        guard target.isUsable, isNamed else {
            statistics.droppedUnusableRelays += 1
            return
        }
        guard isNameBounded(request.node), isNameBounded(request.sourceNode) else { return }
        guard relays.count < settings.maximumRelays else {
            statistics.droppedRelaysFull += 1
            return
        }
        statistics.relaysServed += 1
        let number = nextSequenceNumber()
        let relay = IndirectProbes.Relay(
            requester: request.source.isUsable ? request.source : source,
            requesterName: request.sourceNode,
            sequenceNumber: request.sequenceNumber,
            wantsNack: request.wantsNack,
            expiresAt: now + settings.probeTimeout
        )
        relays.insert(relay, as: number)
        let ping = Ping(
            sequenceNumber: number,
            node: request.node,
            source: local.endpoint,
            sourceNode: name
        )
        if table[request.node]?.endpoint == target {
            send(ping.encoded(), to: target, of: request.node)
        } else {
            // A newcomer does not list suspects, whose address may be a stranger's by now.
            outputs.append(.sendPacket(payload: ping.encoded(), to: target, checksum: false))
        }
        if request.wantsStream { testify(about: request.node, at: target, relay, as: number) }
    }

    /// Tries the port of a member that the requester takes for crashed (protocol §11.6).
    private mutating func testify(
        about target: MemberName,
        at endpoint: Endpoint,
        _ relay: IndirectProbes.Relay,
        as number: SequenceNumber
    ) {
        guard let member = table[target], member.endpoint == endpoint else { return }
        if member.state == .left {
            let leave = Dead(incarnation: member.incarnation, node: target, from: target)
            return send(leave.encoded(), to: relay.requester, of: relay.requesterName)
        }
        guard mayCheck(member) else { return }
        let stream = relays.mayOpenStream ? dial(member, number) : nil
        relays.beginStream(stream, for: number)
    }

    /// Passes an ack on to the member that has asked for the ping; `false` if no member has.
    mutating func passOn(_ ack: Ack) -> Bool {
        guard let relay = relays.remove(ack.sequenceNumber) else { return false }
        let answer = Ack(sequenceNumber: relay.sequenceNumber)
        send(answer.encoded(), to: relay.requester, of: relay.requesterName)
        return true
    }

    /// Handles an ack by its sequence number alone; the sender is not verified (protocol §5.8).
    private mutating func receive(_ ack: Ack, from source: Endpoint, at now: Instant) {
        if record != nil { noteAnswer(.ack, ack.sequenceNumber, from: source) }
        strangers.answered(ack.sequenceNumber)
        if passOn(ack) { return }
        if probe?.sequenceNumber == ack.sequenceNumber {
            receiveProbeAck(ack, at: now)
        } else if !receivePingAck(ack, at: now), !endCheck(answeredBy: ack) {
            statistics.droppedUnawaitedAcks += 1
        }
    }

    private mutating func receive(_ nack: Nack, from source: Endpoint) {
        if record != nil { noteAnswer(.nack, nack.sequenceNumber, from: source) }
        guard probe?.sequenceNumber == nack.sequenceNumber,
            case .awaitingRelays(var awaited)? = probe?.stage
        else {
            if !continueCheck(with: nack) { statistics.droppedUnawaitedAcks += 1 }
            return
        }
        awaited.nacksReceived += 1
        probe?.stage = .awaitingRelays(awaited)
    }

    /// Sends a nack to requesters whose target has not answered in time (Lifeguard IV.A).
    mutating func expireRelays(at now: Instant) {
        while let relay = relays.popExpired(at: now) {
            guard relay.wantsNack else { continue }
            let nack = Nack(sequenceNumber: relay.sequenceNumber, isRefused: relay.isRefused)
            send(nack.encoded(), to: relay.requester, of: relay.requesterName)
        }
    }
}

/// Indirect pings that this node has sent for other members and that wait for their ack (protocol
/// §5.8).
///
/// All wait equally long, so the order of arrival is the order of expiry.
struct IndirectProbes: Sendable {
    struct Relay: Equatable, Sendable {
        let requester: Endpoint
        let requesterName: MemberName
        /// The requester's own number, which the answer must carry.
        let sequenceNumber: SequenceNumber
        let wantsNack: Bool
        let expiresAt: Instant
        /// Whether the target's port has refused a stream; `nil` if this node is no witness.
        var isRefused: Bool?
    }

    /// Streams that other members can make this node open between two of its probes.
    private static let streamLimit: Int = 64

    private var streams: [StreamID: SequenceNumber] = [:]
    private var streamsLeft: Int = streamLimit
    private var waiting: [SequenceNumber: Relay] = [:]
    private var arrivals: [(number: SequenceNumber, expiresAt: Instant)] = []
    private var head = 0

    var count: Int { waiting.count }
    var nextDeadline: Instant? { head < arrivals.count ? arrivals[head].expiresAt : nil }

    func contains(_ number: SequenceNumber) -> Bool { waiting[number] != nil }

    mutating func insert(_ relay: Relay, as number: SequenceNumber) {
        waiting[number] = relay
        arrivals.append((number, relay.expiresAt))
    }

    var mayOpenStream: Bool { streamsLeft > 0 }

    mutating func allowStreams() { streamsLeft = Self.streamLimit }

    /// Notes the stream of an indirect ping; without one, the nack says that nothing has refused.
    mutating func beginStream(_ stream: StreamID?, for number: SequenceNumber) {
        waiting[number]?.isRefused = false
        guard let stream else { return }
        streams[stream] = number
        streamsLeft -= 1
    }

    /// Notes the end of a stream, which was answered if there is no `fault`.
    ///
    /// - Returns: the number of its indirect ping; `nil` if it was opened for something else.
    mutating func endStream(_ stream: StreamID, _ fault: StreamFault?) -> SequenceNumber? {
        guard let number = streams.removeValue(forKey: stream) else { return nil }
        waiting[number]?.isRefused = fault == .refused
        return number
    }

    /// Removes the indirect ping that an ack with this number answers.
    mutating func remove(_ number: SequenceNumber) -> Relay? {
        defer { dropAnswered() }
        return waiting.removeValue(forKey: number)
    }

    /// Removes the oldest indirect ping if it has timed out.
    mutating func popExpired(at now: Instant) -> Relay? {
        guard let next = nextDeadline, next <= now else { return nil }
        let number = arrivals[head].number
        return remove(number)
    }

    /// Skips arrivals that are answered, and frees their memory once they are more than half.
    private mutating func dropAnswered() {
        while head < arrivals.count, waiting[arrivals[head].number] == nil { head += 1 }
        if head > 32, head * 2 > arrivals.count {
            arrivals.removeFirst(head)
            head = 0
        }
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants(limit: Int) {
        precondition(count <= limit, "\(count) relays of at most \(limit)")
        let earliest = waiting.values.map(\.expiresAt).min()
        precondition(nextDeadline == earliest, "the next relay ends at another time")
    }
}
