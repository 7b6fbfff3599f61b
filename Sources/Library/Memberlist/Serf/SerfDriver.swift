// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Reactor
import Serf
import Wire
import WireSecurity

/// Carries out what a node does in a Serf cluster (docs/internals/serf-protocol.md §21).
///
/// With `NodeSettings.speaksSerf` it drives a `SerfParticipant`. With `announcesLeaveToSerf` alone
/// it only follows the cluster's Lamport time, which the intent to leave needs.
final class SerfDriver {
    private unowned let node: NodeLoop
    /// `nil` unless the node is a full member.
    private(set) var participant: SerfParticipant?
    /// The cluster's time as a node without a participant hears it.
    private var clock = LamportClock()
    /// The readers of this node's queries that are under way.
    private var askers: [QueryKey: AsyncStream<SerfReply>.Continuation] = [:]
    private var nameVote: NameVote?
    /// The callers of `askForNameHolder` that wait.
    private var holderLookups: [QueryKey: (MemberRecord?) -> Void] = [:]
    /// The living members that are not pingd.
    private var agents: Set<MemberName> = []

    init(_ node: NodeLoop) { self.node = node }

    var nextDeadline: Instant? { participant?.nextDeadline }
    /// Serf's state for a push/pull.
    var userState: [UInt8]? { participant?.userState }
    private var now: Instant { node.loop.now }

    func begin() {
        guard node.settings.speaksSerf else { return }
        var settings = SerfSettings()
        settings.gossipInterval = node.participant.settings.gossipInterval
        participant = SerfParticipant(
            node.participant.local.announcement.alive,
            settings: settings,
            seed: UInt64.random(in: .min ... .max),
            at: now
        )
        participant?.continueEvents(from: node.delegate?.nextSerfEventTime, at: now)
        publishCoordinate()
        adaptRetransmission()
    }

    func shutDown() {
        for asker in askers.values { asker.finish() }
        askers = [:]
        holderLookups = [:]
    }

    func advance(to now: Instant) { carryOut(participant?.advance(to: now) ?? []) }

    // MARK: Outputs

    func carryOut(_ outputs: [SerfOutput]) {
        for output in outputs {
            switch output {
            case .broadcast(let message, _):
                if case .failure = node.requests.queueBroadcast(message) {
                    node.counters.drop("serf-broadcast")
                }
            case .send(let message, let endpoint):
                let payload = Message.user(message).encoded()
                let packet = node.framing.packetEncoder.encode(payload, checksum: false)
                node.packets.queue(packet, to: endpoint)
            case .report(let change): follow(change)
            case .answered(let query, let member, let payload):
                if nameVote?.query == query { countVote(payload) }
                holderLookups.removeValue(forKey: query)?(MemberRecord(answer: payload))
                askers[query]?.yield(.answered(by: member.text, payload))
            case .queryEnded(let query, let silent):
                if nameVote?.query == query { nameVote.take()?.conclude(at: node) }
                holderLookups.removeValue(forKey: query)?(nil)
                askers[query]?.yield(.ended(silent: silent.map(\.text)))
                askers.removeValue(forKey: query)?.finish()
            case .event, .eventsBegin, .eventsMissed, .query, .changeKeys: deliver(output)
            // `leave()` returns the intent, and no query of this node asks for acknowledgements.
            case .announceLeave, .acknowledged: break
            }
        }
        if !outputs.isEmpty { node.scheduleFlush() }
    }

    /// Hands an output to the delegate if there is one, otherwise to the subscribers.
    private func deliver(_ output: SerfOutput) {
        if case .changeKeys(let operation, let key, let query) = output,
            !node.settings.requiresEncryption
        {
            // Anyone may have asked, or may read the answer: a list has the keys themselves.
            var none: [[UInt8]] = []
            let response: KeyResponse = operation.apply(key, to: &none)
            return carryOut((try? participant?.answerKeys(query, response, at: now)) ?? [])
        }
        if let delegate = node.delegate { return delegate.receive(.serf(output)) }
        switch output {
        case .event(let event):
            node.counters[.eventsLost] += node.subscribers.userEvents.publish(SerfEvent(event))
        case .query(let query):
            let query = SerfQuery(query, at: node.loop.remote)
            node.counters[.eventsLost] += node.subscribers.queries.publish(query)
        case .changeKeys(let operation, let key, let query):
            let response = changeKeys(operation, key)
            carryOut((try? participant?.answerKeys(query, response, at: now)) ?? [])
        default: break
        }
    }

    /// Changes the keyring in memory, as a Serf agent without a keyring file does.
    private func changeKeys(_ operation: KeyOperation, _ key: [UInt8]) -> KeyResponse {
        var keys = node.keyring.keys
        let response = operation.apply(key, to: &keys)
        guard keys != node.keyring.keys, let change = KeyChange(operation),
            case .failure(let error) = node.changeKeys(change, key)
        else { return response }
        return KeyResponse(failure: "\(error)")
    }

    /// Applies a late leave or reap to a dead member.
    private func follow(_ change: SerfChange) {
        switch change {
        case .left(let member): node.dispatcher.reportLate(member)
        case .reaped(let member):
            node.participant.stopLooking(for: member.name)
            node.delegate?.receive(.serf(.report(change)))
        // The node's participant has reported these.
        case .joined, .updated, .failed: break
        }
    }

    // MARK: Requests

    /// Has the participant do something, and carries out its outputs; `nil` without a participant.
    func perform<Value>(
        _ work: (inout SerfParticipant, Instant) throws(SerfRefusal) -> (Value, [SerfOutput])
    ) -> Result<Value, SerfRefusal>? {
        // Taken out for the time, so that it is not copied.
        guard var serf = participant.take() else { return nil }
        serf.queuedBroadcasts = node.inspect { $0.queuedUserBroadcasts }
        do throws(SerfRefusal) {
            let (value, outputs) = try work(&serf, now)
            participant = serf
            carryOut(outputs)
            return .success(value)
        } catch {
            participant = serf
            return .failure(error)
        }
    }

    /// Sends a query, and returns its replies; `nil` without a participant.
    func ask(_ question: Question) -> Result<AsyncStream<SerfReply>, SerfRefusal>? {
        perform { serf, now throws(SerfRefusal) in
            let (query, outputs) = try serf.ask(question, at: now)
            let (replies, asker) = AsyncStream<SerfReply>.makeStream()
            askers[query] = asker
            return (replies, outputs)
        }
    }

    /// Asks the members which of two nodes has this node's name; one vote runs at a time.
    func voteOnName(against claimant: Membership.Member) {
        let question = Question(aboutConflictOver: node.participant.name)
        guard nameVote == nil, let asked = try? participant?.ask(question, at: now) else { return }
        let votes = ConflictVote(for: node.participant.local.endpoint)
        nameVote = NameVote(query: asked.query, claimant: claimant, votes: votes)
        carryOut(asked.outputs)
    }

    /// Ends the vote as soon as it is lost: until then this node would answer for the name.
    private func countVote(_ payload: [UInt8]) {
        nameVote?.votes.count(payload)
        guard let votes = nameVote?.votes,
            2 * (votes.votes - votes.forUs) > node.participant.count(of: .alive)
        else { return }
        nameVote.take()?.conclude(at: node)
    }

    /// Asks one member whom it knows by this node's name; `nil` if no answer comes in time.
    func askForNameHolder(
        at member: Endpoint,
        after state: ExchangedState,
        _ completion: @escaping (MemberRecord?) -> Void
    ) {
        let timeout = node.participant.settings.probeTimeout
        let asked = participant?
            .askForNameHolder(at: member, after: state, timeout: timeout, at: now)
        guard let asked else { return completion(nil) }
        holderLookups[asked.query] = completion
        carryOut(asked.outputs)
    }

    /// Tells the others that the node is back after a join; they may remember that it left
    /// (docs/internals/serf-protocol.md §9.1).
    func announceJoin() { carryOut(participant?.announceJoin(at: now) ?? []) }

    /// Begins to leave, and returns the intent to gossip first; `nil` if no member is alive.
    func leave() -> [UInt8]? {
        guard let outputs = participant?.leave(at: now) else {
            return clock.leaveMessage(of: node.participant.name)
        }
        carryOut(outputs)
        for case .announceLeave(let intent) in outputs { return intent }
        return nil
    }

    // MARK: What memberlist brings

    /// Takes a user message if it is Serf's; returns false if it is the application's.
    ///
    /// Serf's messages begin with a byte up to 9. Lanes carry the application's messages only.
    func take(_ payload: [UInt8], by path: MessagePath) -> Bool {
        guard node.settings.speaksSerf, path == .packet || path == .stream,
            let first = payload.first, MessageKind(rawValue: first) != nil
        else {
            if node.settings.announcesLeaveToSerf { clock.witness(userMessage: payload) }
            return false
        }
        let outputs: [SerfOutput] = participant?.receive(payload, at: now) ?? []
        // An intent that is new is relayed, and has no other output if its member is not known.
        if first == MessageKind.leave.rawValue, outputs.count == 1,
            case .leave(let intent)? = try? SerfMessage(payload), participant?[intent.node] == nil
        {
            node.absent.hear(intent)
        }
        carryOut(outputs)
        return true
    }

    /// Reads the cluster's time from the state in a push/pull, even if its merge is refused.
    func witness(userState: [UInt8]) {
        guard node.settings.announcesLeaveToSerf, !node.settings.speaksSerf else { return }
        clock.witness(userState: userState)
    }

    func merge(userState: [UInt8]) {
        carryOut(participant?.merge(userState: userState, at: now) ?? [])
    }

    /// Tells Serf what has happened to a member.
    ///
    /// - Returns: what is to be done once the change is reported, without Serf's own report of it.
    func follow(_ change: Change) -> [SerfOutput] {
        if node.settings.speaksSerf { countAgents(after: change) }
        let outputs: [SerfOutput]? =
            switch change {
            case .joined(let member) where member.name == node.participant.name: nil
            case .joined(let member): participant?.memberJoined(member.announcement.alive, at: now)
            case .updated(let member):
                participant?.memberUpdated(member.announcement.alive, at: now)
            case .died(let member), .left(let member): participant?.memberGone(member.name, at: now)
            case .suspected, .recovered, .reaped, .abandoned, .conflict: nil
            }
        return (outputs ?? []).filter { output in
            switch output {
            case .report(.reaped): true
            case .report: false
            default: true
            }
        }
    }

    private func countAgents(after change: Change) {
        switch change {
        case .joined(let member), .updated(let member):
            if member.name == node.participant.name || Member.isPingd(member.metadata) {
                agents.remove(member.name)
            } else {
                agents.insert(member.name)
            }
        case .died(let member), .left(let member): agents.remove(member.name)
        case .suspected, .recovered, .reaped, .abandoned, .conflict: return
        }
        adaptRetransmission()
    }

    /// Sends each message more often than an agent does only while all members are pingd
    /// (docs/internals/serf-protocol.md §18).
    private func adaptRetransmission() {
        node.participant.setLeastRetransmitDigits(agents.isEmpty ? 3 : 1)
    }

    /// Whether a member that memberlist found dead has left, because an intent says so.
    func hasLeft(_ member: Membership.Member) -> Bool {
        member.state == .dead && participant?[member.name]?.status == .left
    }

    /// Takes the coordinate that came with the answer to a probe.
    func follow(_ report: ProbeReport) {
        guard node.settings.speaksSerf, let answer = report.directAnswer else { return }
        participant?.probed(
            report.target.name,
            roundTrip: answer.roundTrip,
            ackPayload: answer.payload
        )
        publishCoordinate()
    }

    /// Has this node's coordinate sent with each ack.
    private func publishCoordinate() {
        guard node.settings.hooks.ackPayload == nil, let payload = participant?.ackPayload else {
            return
        }
        node.participant.hooks.ackPayload = { payload }
    }
}
