// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// No gossip goes to a member's address at which something else answers.
@Suite(.scoped) struct StrangerTests {
    private var participant: Participant = .fixture(peers: 1)

    /// Pings `n0` over a stream, which fails.
    private mutating func dial(_ fault: StreamFault) {
        let stream = participant.pingOverStream("n0", at: home(10))
        _ = participant.streamFailed(stream, fault, at: .origin)
    }

    /// Whether news would go to `n0`: as gossip, with a ping, or in a push/pull.
    private var getsNews: [Bool] {
        let ways: [(inout Participant) -> Void] = [
            { $0.gossip(at: .origin) }, { $0.probeTick(at: .origin) },
            { $0.pushPullTick(at: .origin) },
        ]
        return ways.map { send in
            var copy = participant
            copy.enqueueBroadcast(copy.local.announcement)
            send(&copy)
            let outputs = copy.drain()
            return outputs.sent.count > outputs.pings.count || !outputs.streams.isEmpty
        }
    }

    @Test mutating func `a stranger gets no news until its port refuses connections`() {
        for (fault, isSent) in [
            (StreamFault.timedOut, true), (.stranger, false), (.timedOut, false), (.refused, true),
        ] {
            dial(fault)
            #expect(getsNews == [isSent, isSent, isSent])
        }
    }

    @Test mutating func `a dead member at a stranger's address gets gossip when it is back`() {
        dial(.stranger)
        let dead = Dead(incarnation: 1, node: "n0", from: "n9")
        _ = participant.receive(.dead(dead), from: home(99), at: .origin)
        #expect(!getsNews.contains(true))
        participant.addMember(0, incarnation: 2)
        #expect(!getsNews.contains(false))
    }

    @Test mutating func `a member that answers a probe is no stranger`() throws {
        dial(.stranger)
        participant.probeTick(at: .origin)
        let pings = participant.drain().pings
        let ack = Ack(sequenceNumber: try #require(pings.first).sequenceNumber)
        _ = participant.receive(.ack(ack), from: home(10), at: .origin)
        #expect(getsNews[0])
    }

    @Test mutating func `a forwarder that hangs up after the member's ack changes nothing`() {
        let ping = participant.makePing(of: "n0")
        let stream = participant.openStream(for: ping, to: home(10), timeout: .seconds(1))
        let ack = Ack(sequenceNumber: ping.sequenceNumber)
        _ = participant.receive(.ack(ack), from: home(10), at: .origin)
        _ = participant.streamFailed(stream, .stranger, at: .origin)
        #expect(!getsNews.contains(false))
    }

    @Test(arguments: [StreamFault.stranger, .timedOut])
    mutating func `a death that others report leads to a check before any gossip`(
        fault: StreamFault
    ) throws {
        participant.settings.checksDeadAddresses = true
        let dead = Dead(incarnation: 1, node: "n0", from: "n9")
        _ = participant.receive(.dead(dead), from: home(99), at: .origin)
        participant.enqueueBroadcast(participant.local.announcement)
        participant.gossip(at: .origin)
        let outputs = participant.drain()
        #expect(
            outputs.sent.map(\.message) == [.dead(Dead(incarnation: 1, node: "n0", from: "self"))]
        )
        _ = participant.streamFailed(try #require(outputs.streams.first).id, fault, at: .origin)
        participant.gossip(at: .origin)
        let next = participant.drain()
        #expect(next.streams.isEmpty && next.sent.isEmpty == (fault == .stranger))
    }

    @Test mutating func `an indirect ping of an unknown member carries no gossip`() {
        participant.enqueueBroadcast(participant.local.announcement)
        let request = IndirectPing(
            sequenceNumber: 7,
            target: home(50),
            node: "gone",
            wantsNack: true,
            source: home(10),
            sourceNode: "n0"
        )
        let outputs = participant.receive(.indirectPing(request), from: home(10), at: .origin)
        #expect(outputs.sent.count == 1 && outputs.pings.count == 1)
    }

    @Test mutating func `no member is asked to ping a suspect at a stranger's address`() {
        dial(.stranger)
        let accusation = Suspect(incarnation: 1, node: "n0", from: "n9")
        _ = participant.receive(.suspect(accusation), from: home(99), at: .origin)
        participant.probeTick(at: .origin)
        participant.addMember(1)
        let outputs = participant.run(until: .seconds(1))
        #expect(outputs.streams.count == 1 && outputs.sent.isEmpty)
        #expect(participant.healthScore == 0)
    }
}
