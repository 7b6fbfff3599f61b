// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTPServer
import JSONText
import Memberlist
import MessageBuffers
import Reactor
import Serf
import Wire

/// User events: each is a name and a payload that an application sends to all members.
extension Feed {
    /// Adds a user event; `sender` is `nil` for one of a Serf cluster, which does not say.
    func hear(_ event: UserEvent, from sender: String? = nil) {
        var body = UserEventBody(
            at: Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds),
            name: event.name.text,
            bytes: event.payload.count
        )
        body.from = sender
        body.time = sender == nil ? event.time : nil
        body.coalesce = event.coalesces ? true : nil
        if event.payload.count <= limits.eventPayloadBytes {
            body.text = String(validating: event.payload, as: UTF8.self)
            body.base64 = Base64.encode(event.payload)
        }
        use.noteReceived(body.name)
        append(.userEvent, body, named: body.name)
    }

    /// Tells the readers that user events may not have reached this node.
    func noteGap(from sender: String?) { append(.gap, GapBody(undeliveredFrom: sender)) }

    /// Adds the events of another member's `EventOutbox`, each once.
    func receiveEvents(_ bytes: [UInt8], _ request: CallRequest) async throws(CallError)
        -> [UInt8]
    {
        guard let batch = OutboxBatch(bytes) else {
            throw .failed("the request is not a user event")
        }
        let isTaken: Bool = await withCheckedContinuation { continuation in
            let isOpen: Bool = userEvents.receive(batch, from: request.caller) { [self] arrivals in
                show(arrivals, from: request.caller)
                continuation.resume(returning: true)
            }
            if !isOpen { continuation.resume(returning: false) }
        }
        guard isTaken else { throw .busy }
        return []
    }

    /// Takes no further events of members or clients, and returns when the others are in the log.
    package func refuseEvents(within limit: Duration) async {
        await userEvents.close(within: limit)
    }

    /// Adds the events of a Serf cluster, on the gossip thread.
    func hear(serf output: SerfOutput) {
        userEvents.receive(output) { [self] in show($0, from: nil) }
    }

    private func show(_ arrivals: [EventReceiver.Arrival], from sender: String?) {
        for arrival in arrivals {
            switch arrival {
            case .event(let event): hear(event, from: sender)
            case .gap: noteGap(from: sender)
            }
        }
    }
}

/// The names of user events and of queries.
enum EventName {
    private static let reserved: Problem = .invalidRequest(
        field: "name",
        reason: "Serf uses names that begin with _serf_; choose another one."
    )

    /// Reads what a client subscribes to.
    static func pattern(_ text: String) throws(Problem) -> EventPattern {
        guard !Question(MemberName(text)).isInternal else { throw reserved }
        guard let pattern = EventPattern(text) else {
            throw .invalidRequest(
                field: "name",
                reason: "No event can match this; write \(EventPattern.rule)."
            )
        }
        return pattern
    }

    /// Returns the name in the path of a request; refuses those that Serf keeps for itself.
    static func read(_ request: Request) throws(Problem) -> String {
        let name = request.parameters["name"] ?? ""
        guard name.utf8.count <= 255 else {
            throw .invalidRequest(field: "name", reason: "The name has more than 255 bytes.")
        }
        guard !Question(MemberName(name)).isInternal else { throw reserved }
        return name
    }
}
