// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Detects failed members: one probe at a time, each of another member (protocol §11).
extension Participant {
    /// Handles a packet that the system refused to send because `endpoint` is at fault, as with
    /// "connection refused".
    ///
    /// A probe of that endpoint does not wait for the ack (protocol §11.2).
    package mutating func packetRefused(by endpoint: Endpoint, at now: Instant) -> [Output] {
        if let probe, probe.target.endpoint == endpoint, case .awaitingAck = probe.stage {
            probeIndirectly(directRefused: true, at: now)
        }
        return drain()
    }

    /// Handles the ack to a ping over a stream (protocol §11.3).
    package mutating func receive(
        streamAck ack: Ack,
        for stream: StreamID,
        at now: Instant
    ) -> [Output] {
        strangers.answered(ack.sequenceNumber)
        if record?.number == ack.sequenceNumber { noteStream(stream, .answered) }
        if let probe, ack.sequenceNumber == probe.sequenceNumber,
            case .awaitingRelays(var awaited) = probe.stage, awaited.stream == stream
        {
            awaited.streamAnswered = true
            self.probe?.stage = .awaitingRelays(awaited)
        } else if let number = relays.endStream(stream, nil) {
            _ = passOn(Ack(sequenceNumber: number))
        } else if crashChecks.take(where: { $0.stream == stream }) == nil,
            !rejoinLostMember(answeringOn: stream)
        {
            refuseClaim(checkedBy: stream, at: now)
        }
        return drain()
    }

    /// Handles the failure of a stream that this participant asked for: no contact, no answer, or a
    /// wrong one.
    ///
    /// A probe only notes the reason: it fails at its own deadline. A join is repeated by the
    /// caller.
    package mutating func streamFailed(
        _ stream: StreamID,
        _ fault: StreamFault,
        at now: Instant
    ) -> [Output] {
        strangers.failed(stream, fault)
        noteStream(stream, .failed(fault))
        _ = relays.endStream(stream, fault)
        continueCheck(dialling: stream, fault, at: now)
        _ = incarnationChecks.end(stream)
        _ = lostMembers.endQuestion(stream, fault == .stranger ? .stranger : .nobody)
        if fault == .local {
            claims.postponeCheck(stream, by: settings.takeoverTime, at: now)
        } else {
            grantClaim(checkedBy: stream, at: now)
        }
        return drain()
    }

    /// Starts the next probe, or notes that one is due if another still runs.
    mutating func probeTick(at now: Instant) {
        guard probe == nil else {
            probeOverdue = true
            return
        }
        probeOverdue = false
        if let member = doubted.flatMap({ table[$0.name] }), member.state == .alive {
            return beginProbe(of: member, at: now)
        }
        doubted = nil
        guard let slot = nextToProbe(at: now) else { return }
        beginProbe(of: table[slot], at: now)
    }

    /// The next member in the round; after each round, removes old dead members and shuffles
    /// (protocol §11.1).
    private mutating func nextToProbe(at now: Instant) -> Int? {
        var steps = 0
        while steps < order.count {
            guard let slot = order.next() else {
                reap(at: now)
                order.shuffle(count: table.count, using: &random)
                steps += 1
                continue
            }
            let member = table[slot]
            if slot != MemberTable.localSlot && (member.state == .alive || member.state == .suspect)
            {
                return slot
            }
            steps += 1
        }
        return nil
    }

    /// Removes members that were dead or left for `gossipToTheDeadTime` (protocol §8.7).
    private mutating func reap(at now: Instant) {
        let retention = settings.gossipToTheDeadTime
        let awaited = awaited
        let gone = table.remove { member in
            (member.state == .dead || member.state == .left)
                && now - (awaited[member.name] ?? member.since) > retention
        }
        for name in gone {
            self.awaited.remove(name)
            strangers.remove(name)
            accusationsRepeated.remove(name)
            returnedAt[name] = nil
            outputs.append(.report(.reaped(name)))
        }
        statistics.reaped += gone.count
    }

    private mutating func beginProbe(of target: Member, at now: Instant) {
        statistics.probes += 1
        if awareness.score > 0 { statistics.degradedProbes += 1 }
        let number = nextSequenceNumber()
        probe = Probe(
            sequenceNumber: number,
            target: target,
            startedAt: now,
            expiresAt: now + awareness.scaled(settings.probeInterval),
            stage: .awaitingAck(until: now + settings.probeTimeout)
        )
        let ping = Ping(
            sequenceNumber: number,
            node: target.name,
            source: local.endpoint,
            sourceNode: name
        )
        guard target.state == .suspect, settings.accusesInPings else {
            send(ping.encoded(), to: target)
            return
        }
        // Sends the accusation along with the ping, so that the suspect can refute at once.
        let accusation = Suspect(incarnation: target.incarnation, node: target.name, from: name)
        sendPlain(Compound.encode([ping.encoded(), accusation.encoded()]), to: target)
    }

    /// Moves a probe on whose deadline has passed: to indirect pings, or to the verdict.
    mutating func advanceProbe(at now: Instant) {
        if let probe, case .awaitingAck = probe.stage, probe.nextDeadline <= now {
            probeIndirectly(directRefused: false, at: now)
        }
        if let probe, case .awaitingRelays(let awaited) = probe.stage, probe.expiresAt <= now {
            judge(probe, awaited, at: now)
        }
    }

    /// Asks other members to ping the target, and pings it over a stream (protocol §11.3).
    private mutating func probeIndirectly(directRefused: Bool, at now: Instant) {
        guard let probe else { return }
        let target = probe.target
        var awaited = Probe.AwaitedRelays()
        awaited.directRefused = directRefused
        let targetSlot = table.slot(of: target.name)
        // Helpers would add their own gossip to the pings.
        let isStranger: Bool =
            strangers.contains(target.name) && table[target.name]?.state != .alive
        let helpers = pickMembers(isStranger ? 0 : settings.indirectChecks) { table, slot in
            table.state(slot) == .alive && slot != targetSlot
        }
        for slot in helpers {
            let helper = table[slot]
            let sendsNacks = settings.requestsNacks && helper.versions.protocolMax >= 4
            if sendsNacks { awaited.nacksExpected += 1 }
            let request = IndirectPing(
                sequenceNumber: probe.sequenceNumber,
                target: target.endpoint,
                node: target.name,
                wantsNack: sendsNacks,
                source: local.endpoint,
                sourceNode: name
            )
            send(request.encoded(), to: helper)
        }
        if !settings.disableTcpPings, !settings.disableTcpPingsForNode.contains(target.name),
            target.versions.protocolMax >= 3, probe.expiresAt > now
        {
            let ping = Ping(
                sequenceNumber: probe.sequenceNumber,
                node: target.name,
                source: local.endpoint,
                sourceNode: name
            )
            awaited.stream = openStream(
                for: ping,
                to: target.endpoint,
                timeout: probe.expiresAt - now
            )
        }
        self.probe?.stage = .awaitingRelays(awaited)
        openRecord(of: probe, helpers: helpers, stream: awaited.stream, at: now)
    }

    /// Handles the target's ack, direct or passed on by another member; a late one counts too
    /// (protocol §11.3).
    mutating func receiveProbeAck(_ ack: Ack, at now: Instant) {
        guard let probe else { return }
        strangers.remove(probe.target.name)
        var credit = -1
        var answer: PingAnswer?
        switch probe.stage {
        case .awaitingAck(let until):
            guard now <= until else {
                statistics.lateAcks += 1
                break
            }
            let roundTrip = max(.zero, now - probe.startedAt)
            statistics.directAcks += 1
            statistics.roundTripNanoseconds += roundTrip.nanoseconds
            answer = PingAnswer(roundTrip: roundTrip, payload: ack.payload)
        case .awaitingRelays(let awaited):
            noteVerdict(isFailed: false, at: now)
            statistics.lateAcks += 1
            if awaited.directRefused { credit = 0 }
        }
        awareness.adjust(by: credit)
        doubted = nil
        endProbe(answer, at: now)
    }

    /// Ends a probe without an ack: suspects the target unless it has answered on the stream.
    private mutating func judge(
        _ probe: Probe,
        _ awaited: Probe.AwaitedRelays,
        at now: Instant
    ) {
        noteVerdict(isFailed: !awaited.streamAnswered, at: now)
        let failures = (doubted.take()?.failures ?? 0) + 1
        if awaited.streamAnswered {
            statistics.probesSavedByStream += 1
            awareness.adjust(by: awaited.directRefused ? 0 : -1)
        } else {
            statistics.failedProbes += 1
            let target = probe.target
            // A stranger's answer shows that this node is not the one that is cut off.
            if !strangers.contains(target.name) { awareness.adjust(by: awaited.healthPenalty) }
            let suspicion = Suspect(
                incarnation: target.incarnation,
                node: target.name,
                from: name
            )
            if starvation.holds(at: now), failures < settings.probesWhenStarved {
                doubted = (target.name, failures)
            } else {
                applySuspect(suspicion, isOwn: true, at: now)
            }
        }
        endProbe(nil, at: now)
    }

    private mutating func endProbe(_ answer: PingAnswer?, at now: Instant) {
        if settings.reportsProbes, let probe {
            let report = ProbeReport(
                number: probe.sequenceNumber,
                target: probe.target,
                duration: max(.zero, now - probe.startedAt),
                directAnswer: answer
            )
            outputs.append(.probed(report))
        }
        probe = nil
        if probeOverdue { probeTick(at: now) }
    }
}

/// One probe: a direct ping, then indirect pings and one over a stream, then a verdict (protocol
/// §11).
struct Probe: Equatable, Sendable {
    enum Stage: Equatable, Sendable {
        /// The direct ping was sent.
        ///
        /// To `awaitingRelays`.
        case awaitingAck(until: Instant)
        /// Indirect pings were sent, and a stream may be open.
        case awaitingRelays(AwaitedRelays)
    }

    struct AwaitedRelays: Equatable, Sendable {
        /// The number of members asked for an indirect ping that also send a nack.
        var nacksExpected = 0
        var nacksReceived = 0
        /// The stream of the fallback ping.
        var stream: StreamID?
        /// Whether the target has answered on the stream: then it lives, and only packets are lost.
        var streamAnswered = false
        /// Whether the system refused the direct ping; an ack then does not improve the own health.
        var directRefused = false

        /// How much a failed probe worsens the own health (Lifeguard IV.A).
        ///
        /// Members that send neither an ack nor a nack suggest that this node itself receives
        /// nothing.
        var healthPenalty: Int {
            nacksExpected > 0 ? max(0, nacksExpected - nacksReceived) : 1
        }
    }

    let sequenceNumber: SequenceNumber
    /// The member as it was when the probe started; a suspicion names this incarnation.
    let target: Member
    let startedAt: Instant
    let expiresAt: Instant
    var stage: Stage

    var nextDeadline: Instant {
        switch stage {
        case .awaitingAck(let until): min(until, expiresAt)
        case .awaitingRelays: expiresAt
        }
    }
}

/// The result of one probe.
package struct ProbeReport: Equatable, Sendable {
    /// The number of the ping, by which a late ack is recognised.
    package let number: SequenceNumber
    /// The member as it was when the probe started.
    package let target: Member
    /// From the first ping to the verdict.
    package let duration: Duration
    /// The ack, if the target sent it directly and within `probeTimeout`.
    package let directAnswer: PingAnswer?
}

/// The order of probes: all slots of the table in a shuffled round robin (SWIM §4.3, protocol
/// §11.1).
struct ProbeOrder: Equatable, Sendable {
    private var slots: [Int32] = [0]
    private var position = 0

    var count: Int { slots.count }

    /// The next slot; `nil` at the end of a round.
    mutating func next() -> Int? {
        guard position < slots.count else { return nil }
        defer { position += 1 }
        return Int(slots[position])
    }

    /// Adds a member at a random place: appends it, then swaps it with an older one.
    mutating func insert(_ slot: Int, using random: inout SplitMix64) {
        let older = slots.count
        slots.append(Int32(slot))
        slots.swapAt(older == 0 ? 0 : random.index(below: older), older)
    }

    /// Starts a round over slots `0..<count`, in a new order.
    mutating func shuffle(count: Int, using random: inout SplitMix64) {
        if slots.count != count { slots = (0..<Int32(count)).map { $0 } }
        slots.shuffle(using: &random)
        position = 0
    }

    /// Traps if something does not hold that must hold between any two calls.
    func checkInvariants(members: Int) {
        precondition(slots.count == members, "\(slots.count) to probe of \(members)")
        var isListed = [Bool](repeating: false, count: members)
        for index in slots.indices {
            let slot = Int(slots[index])
            precondition(!isListed[slot], "a member would be probed twice in a round")
            isListed[slot] = true
        }
        precondition(position >= 0 && position <= slots.count, "the round is at \(position)")
    }
}
