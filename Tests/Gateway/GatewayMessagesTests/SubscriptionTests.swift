// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import MessageBuffers
import TestSupport
import Testing

@testable import GatewayMessages
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /events/{name}`, and the gaps that changes of members cause.
@Suite(.scoped) struct SubscriptionTests {
    private static let lanes = #"{"pingd":{"v":1}}"#

    private func publish(_ names: String..., by served: ServedNode) throws {
        for name in names { #expect(try served.ask("POST /events/\(name)").status == 202) }
    }

    /// The name of each event, or the reason of a gap.
    private func next(_ count: Int, of reader: EventReader) throws -> [String] {
        try (0..<count).map { _ in
            let block = try #require(try reader.nextBlock())
            let data = Data(block.data.utf8)
            guard block.type == nil else {
                return try JSONDecoder().decode(GapBody.self, from: data).reason
            }
            return try JSONDecoder().decode(UserEventBody.self, from: data).name
        }
    }

    @Test func `a subscriber gets a first gap, its events, and the missed ones on its return`()
        async throws
    {
        try await ServedNode.run { served in
            try publish("chat.old", by: served)
            let reader = try EventReader(served.address, "/events/chat.*")
            served.feed.hear("a message")
            try publish("chat", "chat.a", "other", by: served)
            #expect(try next(2, of: reader) == ["new", "chat.a"])
            try publish("chat.b", by: served)
            func resume(_ id: String) throws -> EventReader {
                try EventReader(served.address, "/events/chat.*", fields: ["Last-Event-ID: \(id)"])
            }
            #expect(try next(1, of: resume(reader.lastID)) == ["chat.b"])
            // Another node may have given out the same number.
            let moved = try resume("x" + reader.lastID)
            try publish("chat.c", by: served)
            #expect(try next(2, of: moved) == ["unknown-number", "chat.c"])
        }
    }

    @Test func `a subscriber that does not keep up gets a gap`() async throws {
        try await ServedNode.run { settings in
            // The subscriber reads nothing until all events are there, however long that takes.
            settings.limits.writeTimeout = .seconds(3_600)
        } _: { served in
            let reader = try EventReader(served.address, "/events/a")
            let event = UserEventBody(
                at: String(repeating: "x", count: 16_000),
                name: "a",
                bytes: 0
            )
            for _ in 0..<4_000 { served.feed.append(.userEvent, event, named: "a") }
            var last = ""
            while let block = try reader.nextBlock(), !last.contains("too-slow") {
                last = block.data
            }
            #expect(last.contains("too-slow"))
        }
    }

    @Test func `a pattern that cannot match is refused, and so is an event for a pattern`()
        async throws
    {
        try await ServedNode.run { served in
            for name in ["chat.*.x", "**", "_serf_*", String(repeating: "a", count: 256)] {
                #expect(try served.ask("GET /events/\(name)").status == 400)
                #expect(try served.ask("GET /events?name=\(name)").status == 400)
            }
            let published = try served.ask("POST /events/chat.*")
            #expect(published.status == 400)
        }
    }

    @Test func `subscriptions are listed while they last, and few names are counted`() async throws
    {
        try await ServedNode.run { served in
            var readers = try ["/events/a*", "/events?name=a*&name=b", "/events"].map {
                try EventReader(served.address, $0)
            }
            let listed: SubscriptionsBody = try served.ask("GET /subscriptions").decoded()
            #expect(listed.subscriptions.map { "\($0.name) \($0.subscribers)" } == ["a* 2", "b 1"])
            readers.removeAll()
            try eventually { try served.ask("GET /subscriptions").body.contains("[]") }
            for number in 0..<103 { try publish("n\(number)", by: served) }
            let lines = try served.ask("GET /metrics").body.split(separator: "\n")
            #expect(lines.count { $0.hasPrefix("pingd_user_events_published_total{") } == 101)
            #expect(lines.contains(#"pingd_user_events_received_total{name="*"} 3"#))
        }
    }

    @Test func `a node whose streams are about to end accepts no event`() async throws {
        try await ServedNode.run { served in
            await served.feed.refuseEvents(within: .waitLimit)
            let response = try served.ask("POST /events/late")
            #expect(response.status == 503)
            #expect(served.feed.userEvents.unlessClosed { 1 } == nil)
        }
    }

    @Test func `a member that dies causes a gap if it could send events`()
        async throws
    {
        try await ServedNode.run { served in
            func list(_ others: Member...) { served.node.publish(.of([Member("node1")] + others)) }
            list(Member("node2", meta: Self.lanes), Member("stock"))
            let reader = try EventReader(served.address, "/events/a")
            list(Member("node2", .suspect, meta: Self.lanes), Member("stock", .dead))
            try publish("a", by: served)
            list(Member("node2", .dead, meta: Self.lanes))
            #expect(try next(3, of: reader) == ["new", "a", "forgotten"])
        }
    }

    @Test func `only a stop that the member accounts for needs no gap`() {
        typealias Life = SenderWatch.Life
        let (told, untold) = (Life.stopped(isAccounted: true), Life.stopped(isAccounted: false))
        func loses(_ old: Life?, _ new: Life?, isOpen: Bool = false) -> Bool {
            SenderWatch.mayLoseEvents(from: old, to: new, isOpen: isOpen)
        }
        #expect(!loses(nil, .present) && !loses(.present, told) && !loses(told, .present))
        #expect(loses(.present, told, isOpen: true) && loses(untold, .present))
        #expect(loses(.present, .failed) && loses(.failed, .present) && loses(.failed, told))
        #expect(loses(.failed, nil) && loses(told, nil))
    }
}
