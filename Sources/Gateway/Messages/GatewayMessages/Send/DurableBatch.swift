// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTPServer
import Journal
import Memberlist
import Messaging
import Reactor

/// A request to `POST /send/batch` with `durable`: what the outbox stores, and the response.
struct DurableBatch: Sendable {
    private let id: String = MessageID.now()
    private let begun: Instant = MonotonicClock.now
    private let request: BatchRequest
    private let roster: Roster
    private let routes: LaneRoutes
    /// One for each line.
    private var posts: [OutboxPost] = []
    /// The recipients that only lines without `to` have.
    private var unnamed: Set<String> = []

    /// Looks up the recipients of each line.
    init(_ request: BatchRequest, by access: NodeAccess) throws(Problem) {
        self.request = request
        roster = access.roster
        routes = access.node.routes
        let snapshot = roster.soFar.snapshot
        var others: [String]? = nil
        var named: Set<String> = []
        var copies = 0
        posts.reserveCapacity(request.numbers.count)
        for (run, recipients) in zip(request.runs, try request.recipients(by: access)) {
            let isForAll = recipients == .everyoneElse
            let names = (isForAll ? others : nil) ?? recipients.durableNames(in: snapshot)
            if isForAll { others = names } else { named.formUnion(names) }
            for line in run.lines {
                let (payload, number): ([UInt8], Int) = (
                    request.payloads[line], request.numbers[line]
                )
                guard payload.count <= OutboxBatch.payloadLimit else {
                    throw .payloadTooLarge(limit: OutboxBatch.payloadLimit).inLine(number)
                }
                copies += names.count
                guard copies <= MessageBatch.copyLimit else { throw .tooManyCopies }
                posts.append(
                    OutboxPost(
                        payload,
                        topic: run.topic,
                        to: names,
                        as: MessageID.ofLine(number, inBatch: id),
                        ttl: run.ttl,
                        following: run.followedChoice
                    )
                )
            }
        }
        unnamed = Set(others ?? []).subtracting(named)
    }

    /// Stores all lines in one commit with the key; a full outbox makes the request wait.
    func store(in outbox: Outbox, key: RequestKey?) async throws(Problem) -> Response {
        var outgoing = DurableRequest(posts: posts, unnamed: unnamed, key: key) { refused in
            response(listsPending: false, outbox) { _, name in
                refused.contains(name) ? .refused : .waiting
            }
        }
        outgoing.waitsUntil = begun + request.timeout
        outgoing.isFollowed = request.wait != nil
        if let unknown = try await outbox.unknownMembers(among: outgoing.recipients) {
            let first = posts.firstIndex { $0.recipients.contains(unknown[0]) } ?? 0
            throw roster.problem(withUnknown: unknown).inLine(request.numbers[first])
        }
        let stored = try await outbox.post(outgoing)
        guard outgoing.isFollowed,
            let statuses = await outbox.statuses(of: stored, until: begun + request.timeout)
        else { return stored.response }
        let last = response(listsPending: true, outbox) { position, _ in statuses[position] }
        return await outbox.conclude(outgoing, with: last)
    }

    /// - `status`: returns the status of a copy, given its position and its recipient.
    private func response(
        listsPending: Bool,
        _ outbox: Outbox,
        _ status: (Int, String) -> OutboxStatus
    ) -> Response {
        var body = BatchResultBody(id: id, messages: posts.count)
        let milliseconds = (MonotonicClock.now - begun) / .milliseconds(1)
        var position = 0
        let relays: [String: String] = routes.relays
        var detours: [String: String] = [:]
        for (number, post) in zip(request.numbers, posts) {
            for name in post.recipients {
                let status = status(position, name)
                position += 1
                switch status {
                case .delivered:
                    (body.sent, body.delivered) = (body.sent + 1, body.delivered + 1)
                    if let relay = relays[name] { detours[name] = relay }
                case .sent: body.sent += 1
                case .waiting where !listsPending: body.pending += 1
                case .waiting, .expired, .failed, .cancelled, .refused, .damaged:
                    if status == .waiting { body.pending += 1 } else { body.failed += 1 }
                    let copy = SentCopy.durable(
                        status,
                        recipient: name,
                        bytes: post.payload.count,
                        milliseconds: milliseconds
                    )
                    body.results.append(copy.body(in: outbox).inLine(number))
                }
            }
        }
        body.name(detours: detours)
        guard body.failed == 0 || body.failed < position else {
            return Problem.batchFailed(body, hasArrivedNowhere: false).response
        }
        return body.response
    }
}

extension MessageID {
    /// The id of one message of a durable batch: the batch's id, a dot, and the number of its line.
    static func ofLine(_ line: Int, inBatch id: String) -> String {
        var id = id
        var digits = String(line)
        // One allocation; interpolation would grow the text twice.
        return String(unsafeUninitializedCapacity: id.utf8.count + 1 + digits.utf8.count) { text in
            let dot: Int = id.withUTF8 { text.initialize(fromContentsOf: $0) }
            text[dot] = UInt8(ascii: ".")
            return digits.withUTF8 { text[(dot + 1)...].initialize(fromContentsOf: $0) }
        }
    }

    static func isOfLine(_ id: String) -> Bool { id.utf8.count > length }
}
