// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MemberAddresses
import Reactor
import TestNodes
import TestSupport
import Testing
import Wire

@testable import GatewayTestSupport
@testable import Memberlist

/// The signs of nodes that are not among the living members.
@Suite(.scoped) struct OutsiderTests {
    private let otherKeys: [[UInt8]] = [[UInt8](repeating: 7, count: 16)]

    @Test func `a join address that never answers is named, but not one without a listener`()
        async throws
    {
        let seed = try await Station.start("seed")
        let apart = try await Node.forTest("apart") { $0.keys = otherKeys }
        let vacant = "127.0.0.1:\(TestPort.next())"
        let station = try await Station.start(
            "one",
            join: [seed.node.boundAddress, apart.boundAddress, vacant]
        )
        try await eventually { () async in
            station.node.readiness.hasJoined && !station.node.readiness.isDialling
        }
        let status: StatusBody = try station.served.ask("GET /status").decoded()
        let said = status.unchecked.joined()
        #expect(!status.ok && said.contains(apart.boundAddress) && !said.contains(vacant))
    }

    @Test func `an address is not missed once it has answered, or its name has dropped it`() {
        let (first, second) = (
            Endpoint(.ipv4(address: 1, port: 1)), Endpoint(.ipv4(address: 2, port: 1))
        )
        var record = JoinListRecord(["seeds"])
        record.note(.answered, at: first, of: "seeds")
        for endpoint in [first, second] {
            record.note(.unanswered("timed out"), at: endpoint, of: "seeds")
        }
        record.dialled(first, of: "not in the list")
        #expect(record.unanswered == [second: "timed out"])
        var joinedByItself = record
        joinedByItself.noteMember(at: second)
        #expect(joinedByItself.unanswered.isEmpty)
        record.keep([first], of: "seeds")
        #expect(record.unanswered.isEmpty)
    }

    @Test func `the doctor hears from a seed that a member tries to return with another key`()
        async throws
    {
        let seed = try await Station.start("seed")
        let asker = try await Station.start("asker", join: [seed.node.boundAddress])
        let leaver = try await Node.forTest("leaver")
        _ = await leaver.join([seed.node.boundAddress, asker.node.boundAddress])
        for station in [seed, asker] {
            for name in ["seed", "asker", "leaver"] { try station.sees(name) }
        }
        try await leaver.leave()
        for station in [seed, asker] { try station.sees("leaver", as: .left) }
        await leaver.shutdown()
        _ = try await Node.forTest("leaver") {
            ($0.keys, $0.join) = (otherKeys, [seed.node.boundAddress])
        }
        try await eventually { () async in await seed.node.report()?.mismatchedHosts.count == 1 }
        let doctor = try asker.doctor()
        #expect(!doctor.ok && doctor.unchecked.contains { $0.contains("leaver left") } == true)
    }

    @Test func `a refusal shows that no node is there only on the node's own machine`() {
        let own: Set<SocketAddress> = [.ipv4(address: 0x0A00_0001, port: 0)]
        for (host, isVacant) in [(UInt32(0x0A00_0001), true), (0x0A00_0002, false)] {
            let contact = JoinListRecord.Contact(
                .dial(.connectionRefused),
                at: Endpoint(.ipv4(address: host, port: 7_946)),
                ownAddresses: own
            )
            #expect((contact == .vacant) == isVacant)
        }
    }
}
