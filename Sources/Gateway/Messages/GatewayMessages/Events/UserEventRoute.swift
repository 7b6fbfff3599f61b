// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import MessageBuffers
import Serf
import Wire

/// `POST /events/{name}`: sends a user event to all members; the body is its payload.
struct UserEventRoute: Sendable {
    let access: NodeAccess
    let feed: Feed
    /// For clusters without Serf.
    let outbox: EventOutbox
    let gossip: SerfEventSender
    let keys: Idempotency

    func add(to router: inout Router) {
        router.on(.post, "/events/{name}", for: .send, handle: send)
    }

    private func send(_ request: Request) throws(Problem) -> Handling {
        let name = try EventName.read(request)
        guard !name.utf8.contains(UInt8(ascii: "*")) else {
            throw .invalidRequest(
                field: "name",
                reason: "Only a subscriber can write *; give the event its whole name."
            )
        }
        try request.query.allow("coalesce")
        let coalesces: Bool = try request.query.flag("coalesce") ?? false
        // A stream that has reached the end of this run would miss the event, and see no gap.
        guard !access.node.readiness.isLeaving, !feed.userEvents.isClosed else {
            throw .server(.shuttingDown)
        }
        let event = UserEvent(
            time: 0,
            name: MemberName(name),
            payload: request.body,
            coalesces: coalesces
        )
        if !access.node.speaksSerf, event.payload.count > feed.limits.eventPayloadBytes {
            throw .payloadTooLarge(limit: feed.limits.eventPayloadBytes)
        }
        let deadline: Deadline =
            access.node.speaksSerf ? .node(after: SerfEventSender.longestWait) : .journal()
        return try keys.once(request, within: deadline.time) { () throws(Problem) in
            if !access.node.speaksSerf, outbox.isPrepared { return .now(try sendOverLanes(event)) }
            return .task(deadline) { () async throws(Problem) in try await prepareAndSend(event) }
        }
    }

    private func prepareAndSend(_ event: UserEvent) async throws(Problem) -> Response {
        let others = try access.roster.complete().otherLiveMembers.count
        guard !access.node.speaksSerf else {
            return accept(event, members: others, time: try await gossip.send(event))
        }
        await outbox.prepare()
        return try sendOverLanes(event)
    }

    private func sendOverLanes(_ event: UserEvent) throws(Problem) -> Response {
        let members: Int? = try feed.userEvents.unlessClosed { () throws(Problem) in
            let members = try outbox.send(event)
            feed.hear(event, from: access.roster.localName)
            return members
        }
        guard let members else { throw .server(.shuttingDown) }
        return accept(event, members: members)
    }

    private func accept(
        _ event: UserEvent,
        members: Int,
        time: UInt64? = nil
    ) -> Response {
        feed.use.notePublished(event.name.text)
        let body = EventResultBody(
            name: event.name.text,
            bytes: event.payload.count,
            members: members,
            time: time
        )
        return Response(.accepted, json: body)
    }
}

/// Events and queries that a Serf cluster does not carry.
extension Problem {
    /// `payloadBytes` is the size of the payload that is refused.
    static func serf(_ refusal: SerfRefusal, payloadBytes: Int) -> Problem {
        switch refusal {
        case .tooLong(let bytes, let limit) where bytes - limit > payloadBytes:
            let detail =
                "Even without a payload, this is too long for a Serf cluster; use a shorter name."
            return Problem(.contentTooLarge, .payloadTooLarge, detail)
        case .tooLong(let bytes, let limit):
            return .payloadTooLarge(limit: payloadBytes - (bytes - limit))
        case .tooManyQueries(let limit): return .tooManyQueries(limit: limit)
        case .gossipBusy:
            let detail = "Gossip cannot carry events this fast; the event was not sent."
            return Problem(.tooManyRequests, .overloaded, detail, retry: .afterOneSecond)
        case .notWaiting: return .reply(.callOver, to: "query")
        }
    }

    /// Too many queries of this node are in progress.
    static func tooManyQueries(limit: Int) -> Problem {
        let detail = "\(limit) queries of this node are already in progress."
        return Problem(.tooManyRequests, .overloaded, detail, retry: .afterOneSecond)
    }
}
