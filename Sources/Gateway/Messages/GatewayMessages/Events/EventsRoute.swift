// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
import Journal
import MessageBuffers
import Synchronization
import TextForms

/// `GET /events`: events about members and messages, as server-sent events.
package struct EventsRoute: Sendable {
    /// The events without a payload, which need no more than the list of members does.
    private static let statusTypes: EventTypes = [
        EventType.memberJoin, .memberUpdate, .memberSuspect, .memberAlive, .memberDead,
        .memberLeave, .serviceUpdate, .gap,
    ].reduce([]) { $0.union(EventTypes($1)) }

    let feed: Feed
    private let admission: AccessControl

    package init(feed: Feed, admission: AccessControl) {
        self.feed = feed
        self.admission = admission
    }

    package func add(to router: inout Router) {
        router.on(.get, "/events", for: .status, handle: stream)
    }

    private func stream(_ request: Request) throws(Problem) -> Handling {
        let query = try EventsQuery(request.query, request.fields)
        if !query.types.isSubset(of: Self.statusTypes),
            let refusal = admission.refusal(of: .read, to: request)
        {
            throw refusal
        }
        let (place, gap) = feed.start(after: query.after, query.types)
        let head: Response = EventFrame.head(
            feed.continuation(gap, query.types) + EventFrame.opening(at: place, gap)
        )
        let ticket: EventUse.Ticket? = query.subscribes.map(feed.use.subscribe)
        let feed = feed
        let isPeeking = query.isPeeking || request.method == .head
        return .stream(
            head,
            ResponseStream(on: feed.eventTopic, from: place) { place, content, occasion in
                defer { withExtendedLifetime(ticket) {} }
                guard case .room(let bytes) = occasion else {
                    content += EventFrame.heartbeat(at: place)
                    return .wait
                }
                let lastRun: UInt64? = feed.endingRun(for: query.types)
                let reading = feed.read(
                    from: &place,
                    query.types,
                    told: gap?.missing?.upperBound ?? 0,
                    into: &content,
                    room: bytes,
                    isPeeking: isPeeking,
                    wants: { name in
                        query.names.isEmpty || query.names.contains { $0.matches(name) }
                    }
                )
                switch reading {
                case .caughtUp:
                    guard let lastRun else { return .wait }
                    content += EventFrame.end(of: lastRun, at: place)
                    return .end
                case .more: return .more
                case .lost(let gap):
                    content += EventFrame.gap(gap)
                    return .end
                }
            }
        )
    }
}

/// Lets a reader find out that a restart has cost it no event.
///
/// The numbers of events cannot show that, because they jump at each start. So a stream that has
/// had all events ends with the comment `end of run 4`, and the next process begins with
/// `follows run 4` if it still has all of its own. Only a journal counts the runs.
extension Feed {
    /// Ends each stream when it has had all events; call it once the node takes no more input.
    package func endStreams() { areStreamsEnding.store(true, ordering: .releasing) }

    /// The number of this run, if it takes no further events of these types.
    fileprivate func endingRun(for types: EventTypes) -> UInt64? {
        guard areStreamsEnding.load(ordering: .acquiring),
            !takesMessages || !types.contains(EventTypes(.message))
        else { return nil }
        return journal?.run
    }

    /// The comment before a gap that has none of this run's events; otherwise nothing.
    fileprivate func continuation(_ gap: EventGap?, _ types: EventTypes) -> [UInt8] {
        guard gap?.reason == .restarted, let journal, start(after: 0, types).gap == nil else {
            return []
        }
        return Array(": \(RunComment.follows)\(journal.run - 1)\n".utf8)
    }
}

/// The parameters of `GET /events`.
struct EventsQuery: Equatable, Sendable {
    /// The number of the last event that the client has seen.
    var after: UInt64?
    var types = EventTypes.all
    /// The user events that the client wants; empty for all.
    var names: Set<EventPattern> = []
    /// Whether the client only looks, so that durable messages go on waiting for their reader.
    var isPeeking: Bool = false

    /// The patterns of a client that has asked for user events, and not only for all events.
    var subscribes: Set<EventPattern>? {
        guard names.isEmpty else { return names }
        guard types != .all, types.contains(EventTypes(.userEvent)) else { return nil }
        return EventPattern("*").map { [$0] }
    }

    /// A browser that reconnects repeats the first address and adds `Last-Event-ID`, which
    /// therefore has precedence over `after`.
    init(_ query: Query, _ fields: HeaderFields) throws(Problem) {
        try query.allow("after", "types", "name", "peek")
        isPeeking = try query.flag("peek") ?? false
        after = try query.sequenceNumber("after")
        // The field is empty from a client that has seen no number yet.
        for text in fields.values(of: "Last-Event-ID") where !text.isEmpty {
            after = try SequenceText.read(text, field: "Last-Event-ID")
        }
        names = Set(try query.all("name").map(EventName.pattern))
        if !names.isEmpty { types = EventTypes(.userEvent) }
        let lists = query.all("types")
        guard !lists.isEmpty else { return }
        types = []
        for name in lists.flatMap({ $0.parts(separatedBy: ",") }) {
            guard let type = EventType(rawValue: name) else {
                let known = EventType.allCases.map(\.rawValue).joined(separator: ", ")
                throw .invalidRequest(
                    field: "types",
                    reason: "Unknown type of event \"\(name)\"; use \(known)."
                )
            }
            types.insert(EventTypes(type))
        }
        if !names.isEmpty { types.insert(EventTypes(.userEvent)) }
    }
}

/// Pieces of a `text/event-stream` (HTML Living Standard, server-sent events).
enum EventFrame {
    /// The response, with the beginning of its stream.
    static func head(_ opening: [UInt8]) -> Response {
        let fields: HeaderFields = [
            // Without the charset, Python's requests reads any `text/` as Latin-1.
            "Content-Type": "text/event-stream; charset=utf-8", "Cache-Control": "no-store",
            // Some reverse proxies collect a response before they forward it; events would wait.
            "X-Accel-Buffering": "no",
        ]
        return Response(.ok, fields: fields, body: opening)
    }

    /// One event; `data` is JSON and has no line feed.
    static func event(_ type: EventType, id: UInt64, data: [UInt8]) -> [UInt8] {
        var frame: [UInt8] = []
        frame.reserveCapacity(data.count + 64)
        frame.append(contentsOf: "event: ".utf8)
        frame.append(contentsOf: type.rawValue.utf8)
        frame.append(contentsOf: "\nid: ".utf8)
        frame.append(contentsOf: String(id).utf8)
        frame.append(contentsOf: "\ndata: ".utf8)
        JSONLines.append(line: data, to: &frame)
        frame.append(contentsOf: "\n\n".utf8)
        return frame
    }

    static func event(_ type: EventType, id: UInt64, _ message: MessageBody) -> [UInt8] {
        var json = JSONWriter(capacity: 160 + 2 * (message.base64?.utf8.count ?? 0))
        message.write(to: &json)
        return event(type, id: id, data: json.bytes)
    }

    static func gap(_ gap: EventGap) -> [UInt8] {
        let body = GapBody(
            reason: gap.reason.rawValue,
            first: gap.missing?.lowerBound,
            last: gap.missing?.upperBound
        )
        var json = JSONWriter(capacity: 96)
        json.write(body)
        return event(.gap, id: gap.place, data: json.bytes)
    }

    /// The beginning of a stream: how soon to reconnect after a break, and the place to resume at.
    ///
    /// With a gap, the `gap` event has that place: a client that is cut off before the event
    /// arrives then gets the event again.
    static func opening(at place: UInt64, _ gap: EventGap?) -> [UInt8] {
        guard let gap else { return Array("retry: 1000\nid: \(place)\n\n".utf8) }
        return Array("retry: 1000\n\n".utf8) + self.gap(gap)
    }

    static func end(of run: UInt64, at place: UInt64) -> [UInt8] {
        Array(": \(RunComment.end)\(run)\nid: \(place)\n\n".utf8)
    }

    /// A comment, and the reader's place: its filter may have let no event through for long.
    static func heartbeat(at place: UInt64) -> [UInt8] { Array(":\nid: \(place)\n\n".utf8) }
}
