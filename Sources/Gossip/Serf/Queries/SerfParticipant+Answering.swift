// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Wire

/// Queries of other members, and this node's answers
/// (docs/internals/serf-protocol.md §13.3 to §15).
extension SerfParticipant {
    /// Passes a query on, acknowledges it, and hands it to the application; throws if it is not
    /// new.
    mutating func handle(
        _ query: GossipQuery,
        _ message: [UInt8],
        at now: Instant
    ) throws(DropReason) {
        guard queryClock.witness(query.time) else { throw .impossibleTime }
        try queries.insert(query.id, size: 1, at: query.time, clock: queryClock.time)
        if query.isPassedOn { outputs.append(.broadcast(message, .queries)) }
        guard try matches(query.filters, bytes: message.count, at: now) else { return }
        if query.wantsAck { respond(nil, to: query, at: now) }
        if query.name.text.utf8.starts(with: InternalQuery.prefix.utf8) {
            try answerInternal(query, at: now)
        } else {
            if wait(for: query, at: now) { outputs.append(.query(query)) }
        }
    }

    /// `bytes` is the size of the whole query.
    private mutating func matches(_ filters: [[UInt8]], bytes: Int, at now: Instant)
        throws(DropReason) -> Bool
    {
        guard !filters.isEmpty else { return true }
        guard filters.count <= SerfLimits.filters else { return false }
        let (name, tags) = (name, table[name]?.tags ?? [:])
        // A query's own units suffice for an ordinary filter. So a flood of expensive queries
        // neither occupies the node nor silences it for ordinary ones.
        let own = bytes * SerfLimits.filterWorkPerByte
        return try filterAllowance.grant(own: own, at: now) { (budget) throws(DropReason) in
            for encoded in filters {
                guard let filter = QueryFilter(encoded),
                    try CompiledFilter(filter, within: &budget).matches(name, tags, within: &budget)
                else { return false }
            }
            return true
        }
    }

    // MARK: Answers

    /// Answers a query that was handed to the application; once, and in time.
    package mutating func answer(
        _ key: QueryKey,
        _ payload: [UInt8],
        at now: Instant
    ) throws(SerfRefusal) -> [SerfOutput] {
        guard let pending = pendingAnswers[key], now < pending.deadline else { throw .notWaiting }
        let bytes = QueryResponse(to: key, from: name, payload: payload)
            .encoded(as: .response).count
        guard bytes <= settings.responseBytes else {
            throw .tooLong(bytes: bytes, limit: settings.responseBytes)
        }
        pendingAnswers[key] = nil
        respond(payload, to: pending.query, at: now)
        return drain()
    }

    /// Answers a query about keys, after `.changeKeys` has been carried out.
    ///
    /// A list that is too long is cut, and says so.
    package mutating func answerKeys(
        _ key: QueryKey,
        _ response: KeyResponse,
        at now: Instant
    ) throws(SerfRefusal) -> [SerfOutput] {
        let limit = settings.responseBytes
        let fitting = response.shortened { payload in
            QueryResponse(to: key, from: name, payload: payload).encoded(as: .response).count
                <= limit
        }
        return try answer(key, fitting.payload, at: now)
    }

    /// Remembers that a query may be answered; returns false if too many are waiting.
    private mutating func wait(for query: GossipQuery, at now: Instant) -> Bool {
        guard pendingAnswers.count < SerfLimits.pendingAnswers else {
            count(.bufferFull)
            return false
        }
        let timeout = min(.nanoseconds(max(0, query.timeout)), SerfLimits.answerTime)
        var kept = query
        kept.payload = []
        kept.filters = []
        pendingAnswers[query.key] = PendingAnswer(query: kept, deadline: now + timeout)
        return true
    }

    private mutating func answerInternal(_ query: GossipQuery, at now: Instant) throws(DropReason) {
        if let operation = KeyOperation(rawValue: query.name.text) {
            guard wait(for: query, at: now) else { return }
            let key = KeyOperation.key(in: query.payload)
            guard operation == .list || key != nil else {
                pendingAnswers[query.key] = nil
                return respond(KeyResponse(failure: "").payload, to: query, at: now)
            }
            outputs.append(.changeKeys(operation, key: key ?? [], for: query.key))
        } else if query.name == InternalQuery.conflict {
            let asked = MemberName(String(decoding: query.payload, as: UTF8.self))
            guard asked != name else { return }
            respond(conflictAnswer(about: asked), to: query, at: now)
        } else if query.name != InternalQuery.ping {
            count(.unknownInternalQuery)
        }
    }

    private func conflictAnswer(about asked: MemberName) -> [UInt8] {
        guard let member = table[asked] else {
            return [MessageKind.conflictResponse.rawValue, 0xC0]
        }
        return MemberRecord(member).encoded(as: .conflictResponse)
    }

    // MARK: Ways back

    /// Sends an answer, or an acknowledgement (`nil`), to where the query came from.
    private mutating func respond(_ payload: [UInt8]?, to query: GossipQuery, at now: Instant) {
        let response = QueryResponse(to: query.key, from: name, payload: payload)
        guard query.asker.unmapped != table[name]?.endpoint.unmapped else {
            do throws(DropReason) { try collect(response, at: now) } catch { count(error) }
            return
        }
        let message = response.encoded(as: .response)
        send(message, to: query.asker, at: now)
        relay(message, for: query)
    }

    /// Sends a response if a member has the address: a forged query must not aim the whole cluster
    /// at somebody.
    ///
    /// The asker may have joined a moment ago; then the response waits for the news.
    private mutating func send(_ message: [UInt8], to endpoint: Endpoint, at now: Instant) {
        if addresses[endpoint.unmapped] != nil {
            outputs.append(.send(message, to: endpoint))
        } else if responsesOnHold.count < HeldResponse.limit {
            let held = HeldResponse(
                message: message,
                endpoint: endpoint,
                deadline: now + .seconds(5)
            )
            responsesOnHold.append(held)
        } else {
            responsesOnHold.removeAll { $0.deadline <= now }
            count(.unknownAddress)
        }
    }

    mutating func sendHeldResponses(to endpoint: Endpoint, at now: Instant) {
        guard !responsesOnHold.isEmpty else { return }
        let matches = { (held: HeldResponse) in held.endpoint.unmapped == endpoint.unmapped }
        for held in responsesOnHold where matches(held) && held.deadline > now {
            outputs.append(.send(held.message, to: held.endpoint))
        }
        responsesOnHold.removeAll(where: matches)
    }

    /// Also sends a response over as many other members as the query wants
    /// (docs/internals/serf-protocol.md §13.5).
    private mutating func relay(_ message: [UInt8], for query: GossipQuery) {
        let factor = Int(query.relayFactor)
        guard factor > 0, table.count > factor else { return }
        let relay = Relay(to: query.asker, name: query.askerName, message).encoded
        guard relay.count <= settings.responseBytes else { return }
        var helpers = members.filter {
            $0.status == .alive && $0.name != name && $0.announcement.versions.protocolMax >= 5
        }
        for _ in 0..<min(factor, helpers.count) {
            let helper = helpers.remove(at: random.index(below: helpers.count))
            outputs.append(.send(relay, to: helper.endpoint))
        }
    }

    /// Hands a relayed response on, and nothing else: Serf's relay goes anywhere.
    mutating func handOn(_ relay: Relay, at now: Instant) throws(DropReason) {
        guard case .response = try SerfMessage(relay.message) else { throw .misplaced }
        let endpoint = relay.header.destination
        guard addresses[endpoint.unmapped] != nil else { throw .unknownAddress }
        guard relayAllowance.take(at: now) else { throw .relayLimit }
        outputs.append(.send(relay.message, to: endpoint))
    }
}

/// Queries of Serf itself (docs/internals/serf-protocol.md §14); those about keys are in
/// `KeyOperation`.
enum InternalQuery {
    static let prefix = "_serf_"
    static let ping: MemberName = "_serf_ping"
    static let conflict: MemberName = "_serf_conflict"
}

/// A query that this node may answer.
struct PendingAnswer: Equatable, Sendable {
    /// Without payload and filters.
    let query: GossipQuery
    let deadline: Instant
}

/// A response to an address that no member has yet.
struct HeldResponse: Equatable, Sendable {
    static let limit = 256

    let message: [UInt8]
    let endpoint: Endpoint
    let deadline: Instant
}
