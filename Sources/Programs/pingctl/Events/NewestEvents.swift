// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI

/// Reads the newest events of a node, for a person who begins to watch.
struct NewestEvents {
    /// How many events a person sees first.
    static let count = 10
    /// How many events are searched for those of the wanted types.
    private static let span: UInt64 = 1_000

    let client: NodeClient
    /// Empty: all types.
    let types: [String]
    /// The user events that are wanted; empty for all.
    var names: [String] = []

    /// Returns the events, the oldest first, and the number after which the next ones come.
    func read() throws(PingctlError) -> (events: [StreamEvent], place: UInt64) {
        let place = try lastNumber()
        var wanted = Set(types.flatMap { $0.split(separator: ",").map(String.init) })
        if !names.isEmpty { wanted.insert("user-event") }
        let span = wanted.isEmpty ? UInt64(Self.count) : Self.span
        let follower = follower(after: place > span ? place - span : 0)
        defer { follower.stop() }
        var events: [StreamEvent] = []
        while true {
            events += try follower.advance().filter { event in
                // Older events may be gone, which is no news here.
                event.type != "gap" && UInt64(event.id) ?? 0 <= place
                    && (wanted.isEmpty || wanted.contains(event.type)) && hasWantedName(event)
            }
            if follower.place ?? 0 >= place { return (events.suffix(Self.count), place) }
            try client.pool.turn(until: follower.nextDeadline)
        }
    }

    private func hasWantedName(_ event: StreamEvent) -> Bool {
        guard !names.isEmpty, event.type == "user-event" else { return true }
        let body = try? JSONDecoder().decode(UserEventBody.self, from: Data(event.data))
        return body.map { names.contains($0.name) } ?? false
    }

    /// The number of the last event that the node has; the node begins every stream with it.
    private func lastNumber() throws(PingctlError) -> UInt64 {
        let follower = follower(types: types)
        defer { follower.stop() }
        while true {
            _ = try follower.advance()
            if let place = follower.place { return place }
            try client.pool.turn(until: follower.nextDeadline)
        }
    }

    /// A stream that ends with an error when the connection breaks.
    private func follower(types: [String] = [], after: UInt64? = nil) -> EventFollower {
        let once = Reconnection(limit: .zero, complain: { _ in })
        return EventFollower(client, types: types, after: after, reconnection: once)
    }
}
