// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Journal
import Memberlist
import Reactor

/// `POST /send` sends a message to one, several or all other members; `GET /send/{id}` reports what
/// became of it.
final class SendRoute: Sendable {
    let access: NodeAccess
    let receipts: DeliveryTracker
    let keys: Idempotency
    /// `nil` without a journal.
    let outbox: Outbox?

    init(access: NodeAccess, receipts: DeliveryTracker, keys: Idempotency, outbox: Outbox?) {
        self.access = access
        self.receipts = receipts
        self.keys = keys
        self.outbox = outbox
    }

    func add(to router: inout Router) {
        router.on(.post, "/send", for: .send, handle: send)
        router.on(.get, "/send/{id}", for: .read, handle: report)
    }

    private func report(_ request: Request) throws(Problem) -> Handling {
        try request.query.allow()
        let id = request.parameters["id"] ?? ""
        if let message = receipts[id] { return .now(message.report(outbox)) }
        // The journal also knows the durable messages that were sent before a restart.
        guard let outbox else { throw .noSuchMessage(id) }
        return .task(.journal()) { () async throws(Problem) in
            let copies = try await outbox.journal.answer(to: .copies(of: id))
            guard !copies.isEmpty else {
                let line = try await outbox.journal.answer(to: .anyMessage(beginningWith: id + "."))
                throw line.map { .isBatch(id, withMessage: $0) } ?? .noSuchMessage(id)
            }
            return SentMessage(
                id: id,
                confirm: .delivered,
                copies: copies.map { SentCopy($0) }
            ).report(outbox)
        }
    }

    private func send(_ request: Request) throws(Problem) -> Handling {
        let message = try SendRequest(request)
        let outgoing = try message.messageRequest(by: access)
        if message.durable { return try store(message, outgoing, request) }
        try access.requireMembership()
        let posting = Posting(outgoing, by: self)
        return try keys.once(request, within: posting.time) { posting.handling }
    }
}

/// One message of `POST /send` that is not durable, until its copies have their last status.
///
/// Closures that keep only this object need no memory of their own.
private final class Posting: Sendable {
    private let id: String = MessageID.now()
    private let claim = RequestClaim()
    private let outgoing: MessageRequest
    private let route: SendRoute

    init(_ outgoing: consuming MessageRequest, by route: SendRoute) {
        (self.outgoing, self.route) = (outgoing, route)
    }

    var time: Duration { outgoing.timeout + Deadline.nodeTimeout }

    var handling: Handling {
        .callback(Deadline(time) { [claim] in Problem.late(claim).response }) { self.begin($0) }
    }

    private func begin(_ responder: Responder) {
        var outgoing: MessageRequest = outgoing
        outgoing.claim = claim
        outgoing.progress = { self.route.receipts.update(self.id, $0, .direct($1)) }
        route.access.node.send(outgoing) { self.end(with: $0, responder) }
    }

    private func end(with result: Result<[Delivery], SendError>, _ responder: Responder) {
        switch result {
        case .failure(let error):
            responder.complete { self.route.access.roster.problem(of: error).response }
        case .success(let deliveries):
            let message = SentMessage(
                id: id,
                confirm: outgoing.confirm,
                copies: deliveries.map { .direct($0) }
            )
            route.receipts.add(message)
            responder.complete { message.answer() }
        }
    }
}

/// `POST /broadcast`: sends a small message to the other members, and waits for none of them.
struct BroadcastRoute: Sendable {
    let access: NodeAccess
    let keys: Idempotency

    func add(to router: inout Router) {
        router.on(.post, "/broadcast", for: .send, handle: broadcast)
    }

    private func broadcast(_ request: Request) throws(Problem) -> Handling {
        let payload = try Self.payload(request)
        return try keys.once(request, within: Deadline.nodeTimeout) { () throws(Problem) in
            _ = try access.roster.complete()
            try access.requireMembership()
            let claim = RequestClaim()
            let deadline = Deadline(Deadline.nodeTimeout) { Problem.late(claim).response }
            return .task(deadline) {
                let result = await access.node.broadcastToAll(payload, claim: claim)
                return Self.response(to: result, bytes: payload.count)
            }
        }
    }

    private static func payload(_ request: Request) throws(Problem) -> [UInt8] {
        try request.query.allow()
        guard try BodyType(request) == .json else { return request.body }
        var reader = try JSONBodyReader(request.body)
        var (fields, payload): (PayloadFields, [UInt8]) = (PayloadFields(), [])
        while let field = try reader.nextField(optional: PayloadFields.optionalNames) {
            guard try fields.read(field, from: &reader, into: &payload) else {
                throw .unknownField(
                    reader.name(of: field),
                    known: PayloadFields.names,
                    otherwise: "use text, json, base64, or key with value."
                )
            }
        }
        try fields.complete(&payload, of: reader)
        return payload
    }

    private static func response(
        to result: Result<Int, BroadcastError>,
        bytes: Int
    ) -> Response {
        switch result {
        case .failure(let error):
            return Problem.broadcast(error).response
        case .success(let members):
            let body = BroadcastResultBody(id: MessageID.now(), bytes: bytes, members: members)
            return Response(.accepted, json: body)
        }
    }
}

/// `POST /send` with `durable`: the message is on the disk before the answer, and is delivered to
/// each recipient when that is alive.
extension SendRoute {
    private func store(
        _ message: SendRequest,
        _ outgoing: MessageRequest,
        _ request: Request
    ) throws(Problem) -> Handling {
        guard let outbox else { throw .noJournal }
        guard outgoing.payload.count <= OutboxBatch.payloadLimit else {
            throw .payloadTooLarge(limit: OutboxBatch.payloadLimit)
        }
        let snapshot = access.roster.soFar.snapshot
        let recipients = outgoing.recipients.durableNames(in: snapshot)
        let id = MessageID.now()
        let wait = message.wait
        let timeout = outgoing.timeout
        let post = OutboxPost(
            outgoing.payload,
            topic: message.topic,
            to: recipients,
            as: id,
            ttl: message.ttl,
            following: message.followedChoice
        )
        let sent = SentMessage(
            id: id,
            confirm: wait ?? .delivered,
            copies: recipients.map {
                .durable(.waiting, recipient: $0, bytes: post.payload.count, milliseconds: 0)
            }
        )
        let unnamed = outgoing.recipients == .everyoneElse ? Set(recipients) : []
        return try keys.onceInJournal(request, within: .journal(after: timeout)) {
            [self] key async throws(Problem) in
            if let unknown = try await outbox.unknownMembers(among: recipients) {
                throw access.roster.problem(withUnknown: unknown)
            }
            var outgoing = DurableRequest(posts: [post], unnamed: unnamed, key: key) { refused in
                sent.failing(refused).answer(outbox)
            }
            outgoing.isFollowed = wait != nil
            let stored = try await self.post(outgoing, as: sent, to: outbox)
            guard outgoing.isFollowed else { return stored.response }
            _ = await outbox.statuses(of: stored, until: MonotonicClock.now + timeout)
            return await outbox.conclude(
                outgoing,
                with: receipts[id]?.answer(outbox) ?? stored.response
            )
        }
    }

    /// Puts a message into the outbox; throws if there is no room.
    private func post(
        _ outgoing: DurableRequest,
        as message: SentMessage,
        to outbox: Outbox
    ) async throws(Problem) -> Outbox.Stored {
        // Added before it is posted, so that no delivery can come before it.
        receipts.add(message)
        do throws(Problem) {
            let stored = try await outbox.post(outgoing)
            for (index, copy) in message.failing(stored.refused).copies.enumerated()
            where copy.status == .failed {
                receipts.update(message.id, index, copy)
            }
            return stored
        } catch {
            receipts.remove(message.id)
            throw error
        }
    }
}

extension SentMessage {
    /// The same durable message, with failed copies for the members that the outbox has refused.
    fileprivate func failing(_ refused: Set<String>) -> SentMessage {
        var message = self
        for (index, copy) in copies.enumerated() where refused.contains(copy.recipient) {
            let bytes = copy.body.bytes
            message.copies[index] = .durable(
                .refused,
                recipient: copy.recipient,
                bytes: bytes,
                milliseconds: 0
            )
        }
        return message
    }
}

extension Recipients {
    /// Returns the recipients of a durable message by name, each once.
    ///
    /// A named member may be dead, or unknown; the others are all members that may come back.
    func durableNames(in snapshot: MemberSnapshot) -> [String] {
        switch self {
        case .everyoneElse:
            return snapshot.members
                .filter { !$0.isGone && !snapshot.isLocal($0) }
                .map(\.name)
        case .named(let names):
            guard names.count > 1 else { return names }
            var seen: Set<String> = []
            return names.filter { seen.insert($0).inserted }
        }
    }
}
