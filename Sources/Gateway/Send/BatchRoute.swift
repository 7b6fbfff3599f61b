// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import HTTP1
import HTTPServer
import Journal
import Memberlist
import Reactor

/// `POST /send/batch` sends a message for each line of its body: all lines, or none.
///
/// A batch is one job for the node's thread, or one commit of the journal. Its messages have no
/// entries in the `DeliveryTracker`.
struct BatchRoute: Sendable {
    let access: NodeAccess
    let keys: Idempotency
    /// `nil` without a journal.
    let outbox: Outbox?

    func add(to router: inout Router) {
        router.on(.post, "/send/batch", for: .send, handle: send)
    }

    private func send(_ request: Request) throws(Problem) -> Handling {
        let batch = try BatchRequest(request)
        if batch.durable {
            guard let outbox else { throw .noJournal }
            let deadline = Deadline.journal(after: batch.timeout)
            return try keys.once(request, within: deadline.time) { () throws(Problem) in
                let id = MessageID.now()
                let posts = try posts(of: batch, as: id)
                return .task(deadline) { () async throws(Problem) in
                    try await store(posts, of: batch, as: id, in: outbox)
                }
            }
        }
        let time = batch.timeout + Deadline.nodeTimeout
        return try keys.once(request, within: time) { () throws(Problem) in
            let claim = RequestClaim()
            var order = BatchOrder(
                messages: try batch.messages(by: access),
                confirm: batch.wait ?? .sent,
                timeout: batch.timeout
            )
            order.claim = claim
            let deadline = Deadline(time) { Problem.late(claim).response }
            return .task(deadline) { [order] () async throws(Problem) in
                try response(to: await access.node.send(order), batch)
            }
        }
    }

    private func response(
        to result: Result<BatchResult, BatchError>,
        _ batch: BatchRequest
    ) throws(Problem) -> Response {
        switch result {
        case .failure(.invalidMessage(let index, let error)):
            throw access.roster.problem(of: error).inLine(batch.lines[index].number)
        case .failure(.tooManyCopies): throw .tooManyCopies
        case .failure(.overloaded): throw .overloaded
        case .failure(.stopped), .failure(.cancelled): throw .nodeStopped
        case .success(let result):
            var body = BatchResultBody(messages: batch.lines.count)
            (body.sent, body.delivered) = (result.sent, result.delivered)
            (body.failed, body.pending) = (result.failed, result.pending)
            body.results = result.incomplete.map {
                SentCopy.direct($0.delivery).body(inLine: batch.lines[$0.index].number)
            }
            guard result.failed > 0, result.sent + result.pending == 0 else {
                return Self.response(body)
            }
            let isSafe = result.incomplete.allSatisfy { SentCopy.direct($0.delivery).hasNotArrived }
            throw .batchFailed(body.results, hasArrivedNowhere: isSafe)
        }
    }

    private static func response(_ body: BatchResultBody) -> Response {
        let capacity = 160 + 192 * body.results.count
        return Response(body.pending == 0 ? .ok : .accepted, json: body, capacity: capacity)
    }

    // MARK: Durable batches

    /// Returns what the outbox stores for each line.
    private func posts(of batch: BatchRequest, as id: String) throws(Problem) -> [OutboxPost] {
        let snapshot = access.roster.soFar.snapshot
        lazy var others = Recipients.everyoneElse.durableNames(in: snapshot)
        var posts: [OutboxPost] = []
        posts.reserveCapacity(batch.lines.count)
        var copies = 0
        for (line, message) in zip(batch.lines, try batch.messages(by: access)) {
            guard line.payload.count <= OutboxBatch.payloadLimit else {
                throw .payloadTooLarge(limit: OutboxBatch.payloadLimit).inLine(line.number)
            }
            let recipients = message.recipients
            let names = recipients == .everyoneElse ? others : recipients.durableNames(in: snapshot)
            copies += names.count
            guard copies <= BatchOrder.copyLimit else { throw .tooManyCopies }
            posts.append(
                OutboxPost(
                    line.payload,
                    to: names,
                    as: MessageID.ofLine(line.number, inBatch: id),
                    ttl: line.ttl ?? Outbox.lifetime,
                    following: line.followedChoice
                )
            )
        }
        return posts
    }

    private func store(
        _ posts: [OutboxPost],
        of batch: BatchRequest,
        as id: String,
        in outbox: Outbox
    ) async throws(Problem) -> Response {
        let begun = MonotonicClock.now
        let names = OutboxPost.recipients(of: posts)
        if let unknown = try await outbox.unknownMembers(among: names) {
            let first = posts.firstIndex { $0.recipients.contains(unknown[0]) } ?? 0
            throw access.roster.problem(withUnknown: unknown).inLine(batch.lines[first].number)
        }
        let statuses = try await outbox.post(
            batch: posts,
            to: names,
            until: begun + batch.timeout,
            waits: batch.wait != nil
        )
        var body = BatchResultBody(id: id, messages: posts.count)
        let milliseconds = (MonotonicClock.now - begun) / .milliseconds(1)
        var position = 0
        for (line, post) in zip(batch.lines, posts) {
            for name in post.recipients {
                let status = statuses[position]
                position += 1
                switch status {
                case .delivered: (body.sent, body.delivered) = (body.sent + 1, body.delivered + 1)
                case .sent: body.sent += 1
                case .waiting where batch.wait == nil: body.pending += 1
                case .waiting, .expired, .failed:
                    if status == .waiting { body.pending += 1 } else { body.failed += 1 }
                    let copy = SentCopy.durable(
                        status,
                        recipient: name,
                        bytes: post.payload.count,
                        milliseconds: milliseconds
                    )
                    body.results.append(copy.body(inLine: line.number))
                }
            }
        }
        guard body.failed == 0 || body.failed < position else {
            throw .batchFailed(body.results, hasArrivedNowhere: false).with(\.id, id)
        }
        return Self.response(body)
    }
}

extension SentCopy {
    fileprivate func body(inLine line: Int) -> RecipientResultBody {
        var body = body
        body.line = line
        return body
    }
}

extension MessageID {
    /// The id of one message of a durable batch: the batch's id, a dot, and the number of its line.
    static func ofLine(_ line: Int, inBatch id: String) -> String {
        var (id, digits) = (id, String(line))
        // One allocation; interpolation would grow the text twice.
        return String(unsafeUninitializedCapacity: id.utf8.count + 1 + digits.utf8.count) { text in
            let dot: Int = id.withUTF8 { text.initialize(fromContentsOf: $0) }
            text[dot] = UInt8(ascii: ".")
            return digits.withUTF8 { text[(dot + 1)...].initialize(fromContentsOf: $0) }
        }
    }

    static func isOfLine(_ id: String) -> Bool { id.utf8.count > length }
}
