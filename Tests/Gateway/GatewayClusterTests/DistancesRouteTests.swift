// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import HTTPServer
import MessageBuffers
import Messaging
import Synchronization
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /coordinates`, `GET /rtt`, and members that are chosen by nearness.
@Suite(.scoped) struct DistancesRouteTests {
    private static let cache = #"{"role":"cache"}"#

    /// node1 is asked; node2 is near and a cache, node3 far and a cache, node4 the nearest.
    private func run(
        _ answers: [String: CallEvent] = [:],
        _ body: (ServedNode) async throws -> Void
    ) async throws {
        try await ServedNode.run { served in
            served.node.publish(
                .of([
                    Member("node1", meta: Self.cache), Member("node2", meta: Self.cache),
                    Member("node3", meta: Self.cache), Member("node4"),
                    Member("node5", .dead, meta: Self.cache), Member("node6", meta: Self.cache),
                ])
            )
            let roundTrips: [String: Duration] = [
                "node2": .milliseconds(2), "node3": .milliseconds(30),
                "node4": .microseconds(500), "node5": .microseconds(100),
            ]
            for (name, time) in roundTrips { served.node.probe(name, in: time) }
            served.node.script.withLock { script in
                script.call = { order, listener in
                    listener(answers[order.member] ?? .ended(.notCapable))
                    return CallHandle { _ in }
                }
            }
            try await body(served)
        }
    }

    @Test func `outside a Serf cluster distances are what the node has measured`() async throws {
        try await run { served in
            let list: CoordinatesBody = try served.ask("GET /coordinates").decoded()
            #expect(list.localName == "node1" && !list.estimated)
            #expect(list.members.map(\.name) == ["node2", "node3", "node4", "node5"])
            #expect(list.members.map(\.rttMs) == [2, 30, 0.5, 0.1])
            for query in ["to=node3", "from=node1&to=node3", "from=node3&to=node1"] {
                let trip: RoundTripBody = try served.ask("GET /rtt?\(query)").decoded()
                #expect(trip.rttMs == 30 && !trip.estimated, "\(query)")
            }
        }
    }

    @Test func `of two others the one that is a pingd tells what it has measured`() async throws {
        let trip = RoundTripBody(from: "node3", to: "node2", rttMs: 7, estimated: false, at: "t")
        let answer = RemoteAnswer(Response(json: trip)).bytes
        let answers = ["node3": CallEvent.reply(.ok, body: answer, isStreamed: false)]
        try await run(answers) { served in
            let found: RoundTripBody = try served.ask("GET /rtt?from=node2&to=node3").decoded()
            #expect(found.from == "node2" && found.to == "node3" && found.rttMs == 7)
            let unknown = try served.ask("GET /rtt?from=node2&to=node4")
            #expect(unknown.status == 404)
            #expect(try unknown.decoded(ProblemBody.self).code == "no-round-trip")
        }
    }

    @Test(arguments: [
        ("", 400), ("to=node1", 400), ("from=node2&to=node2", 400), ("to=nobody", 404),
        ("to=node6", 404), ("to=node2&x=1", 400),
    ])
    func `pairs that cannot be meant or known are refused`(
        query: String,
        status: Int
    ) async throws {
        try await run { served in
            let answer = try served.ask("GET /rtt?\(query)")
            #expect(answer.status == status)
        }
    }

    @Test(arguments: [
        (#"{"near":1,"meta":{"role":"cache"}}"#, "near=1&meta.role=cache", ["node2"]),
        (
            #"{"near":9,"meta":{"role":"cache"}}"#, "near=9&meta.role=cache",
            ["node2", "node3", "node6"]
        ),
        (#"{"near":2}"#, "near=2", ["node4", "node2"]),
        (#"{"meta":{"role":"cache"}}"#, "meta.role=cache", ["node2", "node3", "node6"]),
    ])
    func `a message goes to the nearest members that have the tags`(
        to: String,
        query: String,
        names: [String]
    ) async throws {
        try await run { served in
            _ = try served.post(#"{"text":"x","to":\#(to)}"#)
            #expect(served.node.lastOrder?.recipients == .named(names))
            _ = try served.post("x", type: "application/octet-stream", to: "/send?\(query)")
            #expect(served.node.lastOrder?.recipients == .named(names))
            #expect(served.node.script.withLock { $0.orders.count } == 2)
        }
    }

    @Test(arguments: [
        (#"{"near":0}"#, 400), (#"{"near":"1"}"#, 400), (#"{"near":1,"owner":"a"}"#, 400),
        (#"{"meta":{"role":1}}"#, 400), (#"{"meta":"cache"}"#, 400), (#"{"far":1}"#, 400),
        (#"{"near":1,"meta":{"role":"queue"}}"#, 404),
    ])
    func `a choice that cannot be meant, or that nobody fits, sends nothing`(
        to: String,
        status: Int
    ) async throws {
        try await run { served in
            let answer = try served.post(#"{"text":"x","to":\#(to)}"#)
            #expect(answer.status == status, "\(answer.body)")
            #expect(served.node.lastOrder == nil)
        }
    }

    @Test func `the nearest member that has the tags is called`() async throws {
        let answers = ["node2": CallEvent.reply(.ok, body: [7], isStreamed: false)]
        try await run(answers) { served in
            let found = try served.post("", to: "/rpc/*/get?near=1&meta.role=cache")
            #expect(found.status == 200 && found.body == "\u{7}")
            for path in ["/rpc/node2/get?near=1", "/rpc/*/get?near=2", "/rpc/*/get?far=1"] {
                #expect(try served.post("", to: path).status == 400, "\(path)")
            }
        }
    }

    @Test func `members of a Serf cluster know how far any two are from each other`()
        async throws
    {
        let first = try await Station.start("node1", serf: true)
        _ = [
            try await Station.start("node2", join: [first.node.boundAddress], serf: true),
            try await Station.start("node3", join: [first.node.boundAddress], serf: true),
        ]
        for name in ["node2", "node3"] { try first.sees(name, as: .alive) }
        // Each is probed within two probe intervals.
        try eventually {
            try first.served.ask("GET /coordinates").decoded(CoordinatesBody.self).members.count
                >= 3
        }
        let list: CoordinatesBody = try first.served.ask("GET /coordinates").decoded()
        #expect(list.estimated && list.members.map(\.name) == ["node1", "node2", "node3"])
        #expect(list.members.allSatisfy { $0.coordinate?.vector.count == 8 })
        #expect(list.members.map { $0.rttMs == nil } == [true, false, false])
        let trip: RoundTripBody = try first.served.ask("GET /rtt?from=node2&to=node3").decoded()
        #expect(trip.estimated && trip.rttMs > 0)
    }
}
