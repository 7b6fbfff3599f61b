// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

@testable import GatewayTestSupport
@testable import Memberlist

/// What Prometheus gets from `GET /sd/prometheus`, over a real socket.
@Suite(.scoped) struct DiscoveryRouteTests {
    private struct Group: Decodable {
        let targets: [String]
        let labels: [String: String]
    }

    private static let cluster = [
        Member("db-1", .dead, meta: #"{"role":"db","weight":2.50,"spare":true,"rack":{"row":1}}"#),
        Member("node1", meta: #"{"role":"web","pingd":{"v":1}}"#, port: 1),
        Member(
            "node2",
            meta: #"{"a-b":"1","a.b":"2","é":"x\ny","pingd":{"http":"10.0.0.2:8946"}}"#,
            port: 2
        ),
        Member("web-1", .left, meta: #"{"role":"db"}"#, port: 3),
    ]

    private func run(_ body: (ServedNode) async throws -> Void) async throws {
        try await ServedNode.run { served in
            served.node.publish(
                MemberSnapshot(version: 17, localName: "node1", members: Self.cluster)
            )
            try await body(served)
        }
    }

    private func groups(_ query: String, _ served: ServedNode) throws -> [Group] {
        let answer = try served.ask("GET /sd/prometheus\(query)")
        #expect(answer.status == 200, "\(answer.body)")
        #expect(answer.fields["content-type"] == "application/json")
        return try answer.decoded([Group].self)
    }

    @Test func `each member is a target with its name, state and tags`() async throws {
        try await run { served in
            let groups = try groups("?port=9100", served)
            #expect(groups.map(\.targets) == Array(repeating: ["127.0.0.1:9100"], count: 3))
            #expect(
                groups[0].labels == [
                    "__meta_pingd_name": "db-1", "__meta_pingd_state": "dead",
                    "__meta_pingd_address": "127.0.0.1:7947", "__meta_pingd_tag_role": "db",
                    "__meta_pingd_tag_weight": "2.50", "__meta_pingd_tag_spare": "true",
                ]
            )
            #expect(groups[2].labels["__meta_pingd_tag_a_b"] == "1")
            #expect(groups[2].labels["__meta_pingd_tag__"] == "x\ny")
        }
    }

    @Test(arguments: [
        ("?port=9100&meta.role=db", ["db-1"]), ("?port=9100&meta=role=db", ["db-1"]),
        ("?port=9100&meta.role=db&state=left", ["web-1"]),
        ("?port=9100&name=node*&state=alive", ["node1", "node2"]),
        ("?port=9100&meta.unknown=1", []), ("?port=9100&name=x", []),
    ])
    func `filters are those of members`(query: String, names: [String]) async throws {
        try await run { served in
            let found = try groups(query, served).compactMap { $0.labels["__meta_pingd_name"] }
            #expect(found == names)
        }
    }

    @Test func `a dead member is no target at an address that another has taken`() async throws {
        try await run { served in
            let api = #"{"pingd":{"http":"10.0.0.2:8946"}}"#
            served.node.publish(
                .of([
                    Member("new", port: 1), Member("old", .dead, port: 1),
                    Member("other", .dead, meta: api, port: 2), Member("web", meta: api, port: 3),
                ])
            )
            for (query, names) in [
                ("?port=9100", ["new", "other", "web"]), ("?port=9100&state=dead", ["other"]),
                ("", ["web"]),
            ] {
                let found = try groups(query, served)
                #expect(found.map { $0.labels["__meta_pingd_name"] } == names)
            }
        }
    }

    @Test func `without a port the targets are the nodes' own metrics`() async throws {
        try await run { served in
            let targets = try groups("", served).flatMap(\.targets)
            #expect(targets == [served.address, "10.0.0.2:8946"])
        }
    }

    @Test(arguments: [
        ("?port=0", "port"), ("?port=65536", "port"), ("?port=x", "port"), ("?port=", "port"),
        ("?port=1&port=2", "port"), ("?prot=9100", "prot"), ("?state=up", "state"),
        ("?after=1", "after"),
    ])
    func `a parameter that cannot be meant is refused by name`(
        query: String,
        field: String
    ) async throws {
        try await run { served in
            let answer = try served.ask("GET /sd/prometheus\(query)")
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).field == field)
        }
    }
}
