// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

@testable import GatewayRequests
@testable import GatewayTestSupport
@testable import Memberlist

@Suite(.scoped) struct NearestNameTests {
    private static let names = ["db-1.example.com", "db-2.example.com", "web1", "web2", "Mail"]

    @Test(arguments: [
        ("wbe1", "web1"), ("web", "web1"), ("web22", "web2"), ("mail", "Mail"), ("WEB2", "web2"),
        ("db-2", "db-2.example.com"), ("web1.example.com", "web1"),
        ("db-1.exampel.com", "db-1.example.com"),
    ])
    func `a mistyped name finds the one that was meant`(typed: String, meant: String) {
        #expect(NearestName.find(typed, among: Self.names) == meant)
    }

    @Test(arguments: ["", "x", "cache", "qqqq", String(repeating: "web1", count: 100)])
    func `a name that resembles none finds none`(typed: String) {
        #expect(NearestName.find(typed, among: Self.names) == nil)
    }

    @Test func `the refusal of an unknown member names the nearest one`() {
        let snapshot = MemberSnapshot(
            version: 1,
            localName: "web1",
            members: [Member("web1"), Member("web2")]
        )
        let near = Problem.noSuchMember("web11", in: snapshot)
        #expect(near.body.detail == #"No member is called "web11"; the nearest name is "web1"."#)
        #expect(near.body.code == "unknown-member" && near.body.members == ["web11"])
        let far = Problem.noSuchMember("cache", in: snapshot)
        #expect(far.body.detail == #"No member is called "cache"."#)
    }
}
