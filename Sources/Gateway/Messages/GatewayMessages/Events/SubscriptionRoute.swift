// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import MessageBuffers
import TextForms

/// `GET /events/{name}`: the user events of one name or prefix, and gaps; `GET /subscriptions`.
///
/// Libraries differ in what they make of a block without data, so there is none. A stream that
/// cannot go on from an id begins with a gap, which gives its client an id to come back with.
struct SubscriptionRoute: Sendable {
    private static let types = EventTypes(.userEvent)

    private let feed: Feed
    /// What the ids of this node begin with; its numbers may be those of another node too.
    private let idPrefix: String

    init(feed: Feed, node name: String) {
        self.feed = feed
        idPrefix = FNVHash.digest(of: name.utf8) + "-"
    }

    func add(to router: inout Router) {
        router.on(.get, "/events/{name}", for: .read, handle: subscribe)
        router.on(.get, "/subscriptions", for: .read, respond: list)
    }

    private func list(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        return Response(json: feed.use.subscriptions)
    }

    private func subscribe(_ request: Request) throws(Problem) -> Handling {
        try request.query.allow()
        let pattern = try EventName.pattern(request.parameters["name"] ?? "")
        let ticket: EventUse.Ticket = feed.use.subscribe(to: [pattern])
        let (place, gap) = start(after: request.fields["Last-Event-ID"] ?? "")
        let id: [UInt8] = Array("id: \(idPrefix)".utf8)
        var opening: [UInt8] = Array("retry: 1000\n".utf8)
        if let gap { Self.append(EventFrame.gap(gap), id: id, to: &opening) }
        let stream = ResponseStream(on: feed.eventTopic, from: place) {
            [feed] place, content, occasion in
            defer { withExtendedLifetime(ticket) {} }
            guard case .room(let bytes) = occasion else {
                content += ":\n".utf8
                return .wait
            }
            let reading = feed.read(
                from: &place,
                Self.types,
                told: gap?.missing?.upperBound ?? 0,
                into: &content,
                room: bytes,
                wants: pattern.matches
            ) { Self.append($0, id: id, to: &$1) }
            guard case .lost(let gap) = reading else { return reading == .more ? .more : .wait }
            Self.append(EventFrame.gap(gap), id: id, to: &content)
            return .end
        }
        return .stream(EventFrame.head(opening), stream)
    }

    private func start(after id: String) -> (place: UInt64, gap: EventGap?) {
        if id.hasPrefix(idPrefix), let number = UInt64(id.dropFirst(idPrefix.count)) {
            return feed.start(after: number, Self.types)
        }
        let place: UInt64 = feed.start(after: nil).place
        return (place, EventGap(id.isEmpty ? .new : .unknownNumber, at: place))
    }

    /// Gives a frame of the log this node's id; a user event loses its type, for `onmessage`.
    private static func append(_ frame: [UInt8], id: [UInt8], to content: inout [UInt8]) {
        let isGap: Bool = frame["event: ".utf8.count] == UInt8(ascii: "g")
        let type: Int = (isGap ? "event: gap\n" : "event: user-event\n").utf8.count
        if isGap { content += frame[..<type] }
        content += id
        content += frame[(type + "id: ".utf8.count)...]
    }
}
