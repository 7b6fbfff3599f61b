// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// Two nodes with one name, one of them started by mistake.
@Suite(.scoped) struct NameOwnerTests {
    private let goodbye = Message.dead(Dead(incarnation: 1, node: "n0", from: "n0"))

    /// A table that knows another node, alive, by the name of the fixture.
    private func table(of state: Int = 0, at endpoint: Endpoint, _ incarnation: Incarnation = 1)
        -> PushPull
    {
        let node = PushNodeState(
            name: "self",
            endpoint: endpoint,
            metadata: [],
            incarnation: incarnation,
            state: state,
            versions: MembershipSettings.lan.versions
        )
        return PushPull(join: false, nodes: [node])
    }

    @Test func `a goodbye is sent once to the address that is known for the member`() {
        var participant = Participant.fixture(peers: 2)
        let sent = participant.receive(goodbye, from: home(99), at: .origin).sent
        #expect(sent.map(\.message) == [goodbye])
        #expect(sent.map(\.to) == [home(10)])
        #expect(participant.receive(goodbye, from: home(11), at: .origin).isEmpty)
    }

    @Test func `when the owner of a name has left, a node that has claimed it is asked`() {
        var participant = Participant.fixture(peers: 2)
        let claim = Alive(incarnation: 1, node: "n0", endpoint: home(50))
        _ = participant.receive(.alive(claim), from: home(50), at: .origin)
        #expect(participant.receive(goodbye, from: home(10), at: .seconds(9)).sent.isEmpty)
        #expect(participant.run(until: .seconds(13)).streams.isEmpty)
        let requests = participant.run(until: .seconds(60)).streams
        #expect(requests.map(\.to) == [home(50)])
        #expect(requests.map(\.purpose) == [.pushPull(join: false)])
        #expect(participant.claims.isEmpty)
        let outputs = participant.receive(.alive(claim), from: home(50), at: .seconds(60))
        #expect(outputs.changes == [.joined(participant["n0"]!)])
    }

    @Test func `a goodbye from a table is sent there too`() throws {
        var participant = Participant.fixture(peers: 2)
        let left = PushNodeState(
            name: "n0",
            endpoint: home(10),
            metadata: [],
            incarnation: 1,
            state: 3,
            versions: MembershipSettings.lan.versions
        )
        let table = PushPull(join: false, nodes: [left])
        #expect(try participant.receive(table, at: .origin).sent.map(\.to) == [home(10)])
    }

    @Test func `a goodbye from the member's own address is not sent back, mapped or not`() {
        for source in [
            home(10),
            Endpoint(address: AddressBytes(ipv6High: 0, low: 0xFFFF_0A00_000A), port: 7_946),
        ] {
            var participant = Participant.fixture(peers: 2)
            let outputs = participant.receive(goodbye, from: source, at: .origin)
            #expect(outputs == [.report(.left(participant["n0"]!))])
        }
    }

    @Test func `one who leaves, and one at whose own address the member was, send no goodbye back`()
    {
        var leaver = Participant.fixture(peers: 2)
        _ = leaver.leave(at: .origin)
        #expect(leaver.receive(goodbye, from: home(99), at: .origin).sent.isEmpty)
        var heir = Participant.fixture(peers: 1)
        let former = Alive(incarnation: 1, node: "former", endpoint: home(1))
        _ = heir.receive(.alive(former), from: home(99), at: .origin)
        let last = Message.dead(Dead(incarnation: 1, node: "former", from: "former"))
        #expect(heir.receive(last, from: home(99), at: .origin).sent.isEmpty)
    }

    @Test(arguments: [0, 1, 2])
    func `a node whose name belongs to another leaves without a word`(state: Int) throws {
        var participant = Participant.fixture(peers: 1)
        _ = try participant.receive(table(of: state, at: home(50)), at: .origin)
        #expect(participant.namesake == home(50))
        participant.empty()
        let outputs = participant.leave(at: .seconds(1))
        #expect(outputs == [.report(.left(participant.local)), .finished(.leave)])
        #expect(participant.queued.isEmpty)
        #expect(participant.pushPull(join: false).nodes.map(\.name) == ["n0"])
        #expect(participant.leave(at: .seconds(2)) == [.finished(.leave)])
        participant.checkInvariants()
    }

    @Test func `a member that is known by its name says goodbye, whoever else claims the name`()
        throws
    {
        var participant = Participant.fixture(peers: 1)
        _ = try participant.receive(table(at: home(1)), at: .origin)
        _ = try participant.receive(table(at: home(50)), at: .origin)
        #expect(participant.namesake == nil)
        participant.empty()
        _ = participant.leave(at: .origin)
        #expect(participant.queued == [.dead(Dead(incarnation: 1, node: "self", from: "self"))])
        #expect(participant.pushPull(join: false).nodes.count == 2)
    }

    @Test func `one that is pinged by its name says goodbye, under whatever address it is known`()
        throws
    {
        var participant = Participant.fixture(peers: 1)
        _ = try participant.receive(table(at: home(50)), at: .origin)
        let unnamed = Ping(sequenceNumber: 1, node: "")
        _ = participant.receive(.ping(unnamed), from: home(10), at: .origin)
        #expect(participant.namesake == home(50))
        let named = Ping(sequenceNumber: 2, node: "self")
        _ = participant.receive(.ping(named), from: home(10), at: .origin)
        #expect(participant.namesake == nil)
        // Its own address in the other form is its own.
        let mapped = AddressBytes(ipv6High: 0, low: 0xFFFF_0A00_0001)
        let own = Endpoint(address: mapped, port: home(1).port)
        _ = try participant.receive(table(at: own, 9), at: .origin)
        #expect(participant.namesake == nil)
    }

    @Test func `the name goes to the one with the higher incarnation, and may come back`() throws {
        var participant = Participant.fixture(peers: 1)
        _ = try participant.receive(table(at: home(1)), at: .origin)
        _ = try participant.receive(table(at: home(50), 2), at: .origin)
        #expect(participant.namesake == home(50))
        _ = try participant.receive(table(at: home(1)), at: .origin)
        #expect(participant.namesake == nil)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `one that moved says goodbye once the members know its new address`(seed: UInt64) {
        var cluster = VirtualCluster(5, seed: seed)
        cluster.run(for: .seconds(10))
        cluster.crash(2)
        cluster.boot(5, as: "node2")
        cluster.run(for: .seconds(2))
        #expect(cluster.nodes[5].participant.namesake == VirtualCluster.home(2))
        cluster.run(for: .seconds(45))
        #expect(cluster.nodes[5].participant.namesake == nil, "seed \(seed)")
        cluster.act(5) { $0.leave(at: $1) }
        cluster.run(for: .seconds(5))
        for number in [0, 1, 3, 4] { #expect(cluster.view(number, of: 2) == .left) }
    }
}
