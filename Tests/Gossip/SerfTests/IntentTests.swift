// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Serf

/// Joining and leaving: docs/internals/serf-protocol.md §7 to §11.
@Suite(.scoped) struct IntentTests {
    @Test func `a member that says so has left, and one that does not has failed`() {
        var serf = Sample.participant(knowing: 3)
        let intent = LeaveIntent(time: 4, node: "n1").message
        #expect(serf.receive(intent, at: .origin) == [.broadcast(intent, .intents)])
        #expect(serf["n1"]?.status == .leaving)
        #expect(serf.receive(intent, at: .origin) == [])
        _ = serf.memberGone("n1", at: .origin)
        _ = serf.memberGone("n2", at: .origin)
        #expect(serf["n1"]?.status == .left)
        #expect(serf["n2"]?.status == .failed)
    }

    @Test func `a node leaves with an intent, unless nobody is there to hear it`() throws {
        var alone = Sample.participant()
        #expect(alone.leave(at: .origin) == [])
        var serf = Sample.participant(knowing: 2)
        let outputs = serf.leave(at: .origin)
        #expect(outputs == [.announceLeave(LeaveIntent(time: 1, node: "n0").message)])
        #expect(serf.leave(at: .origin) == [])
        // It does not refute what it has said itself.
        let echo = LeaveIntent(time: 9, node: "n0").message
        #expect(serf.receive(echo, at: .origin) == [.broadcast(echo, .intents)])
    }

    @Test func `a living node refutes that it leaves, with a later time`() {
        var serf = Sample.participant(knowing: 2)
        let rumour = LeaveIntent(time: 70, node: "n0")
        let answer = JoinIntent(time: 71, node: "n0").message
        #expect(serf.receive(rumour.message, at: .origin) == [.broadcast(answer, .intents)])
        var other = SerfParticipant(
            Sample.announcement(1),
            settings: SerfSettings(),
            seed: 2,
            at: .origin
        )
        _ = other.memberJoined(Sample.announcement(0), at: .origin)
        _ = other.receive(rumour.message, at: .origin)
        #expect(other["n0"]?.status == .leaving)
        _ = other.receive(answer, at: .origin)
        #expect(other["n0"]?.status == .alive)
    }

    @Test func `a living member that refutes is not pruned, and one that goes is`() {
        for refutes in [true, false] {
            var serf = Sample.participant(knowing: 3)
            _ = serf.forceLeave("n1", prune: true, at: .origin)
            #expect(serf["n1"]?.status == .leaving)
            if refutes { _ = serf.receive(JoinIntent(time: 9, node: "n1").message, at: .origin) }
            _ = serf.memberGone("n1", at: .origin)
            #expect((serf["n1"]?.status == .failed) == refutes)
            #expect((serf["n1"] == nil) == !refutes)
        }
    }

    @Test func `a member that only the others have known is remembered until it is pruned`() {
        var serf = Sample.participant(knowing: 3)
        _ = serf.memberGone("n1", at: .origin)
        _ = serf.receive(JoinIntent(time: 3, node: "stranger").message, at: .origin)
        #expect(serf.remembers("n1") && serf.remembers("stranger"))
        #expect(!serf.remembers("n2") && !serf.remembers("nobody"))
        let outputs = serf.forceLeave("n1", prune: true, at: .origin)
        let intent = LeaveIntent(time: 4, node: "n1", prune: true)
        #expect(outputs.contains(.broadcast(intent.message, .intents)))
        #expect(!serf.remembers("n1"))
    }

    @Test func `no time from the network wears a clock out`() {
        var serf = Sample.participant(knowing: 2)
        for time: UInt64 in [.max, .max - 1, 1 << 40] {
            let messages = [
                LeaveIntent(time: time, node: "n1").message,
                JoinIntent(time: time, node: "n9").message,
                UserEvent(time: time, name: "x", payload: []).message,
                GossipQuery("q", from: 1, time: time).message,
            ]
            for message in messages { #expect(serf.receive(message, at: .origin) == []) }
        }
        #expect(serf.drops == [.impossibleTime: 12])
        var state = ExchangedState()
        state.memberTime = .max
        state.eventTime = .max
        state.queryTime = .max
        state.statusTimes = ["n1": .max]
        state.leftMembers = ["n1"]
        _ = serf.merge(userState: state.encoded, at: .origin)
        let clocks = [serf.memberClock, serf.eventClock, serf.queryClock]
        #expect(clocks.map(\.time) == [1, 1, 1])
        #expect(serf["n1"]?.status == .alive)
    }

    @Test func `strangers fill no more than the room for early intents`() {
        var serf = Sample.participant()
        for number in 0..<SerfLimits.earlyIntents + 10 {
            let intent = JoinIntent(time: 1, node: MemberName("stranger\(number)"))
            let isPassedOn = serf.receive(intent.message, at: .origin) != []
            #expect(isPassedOn == (number < SerfLimits.earlyIntents))
        }
        #expect(serf.drops == [.bufferFull: 10])
        _ = serf.advance(to: .seconds(400))
        #expect(serf.earlyIntents.isEmpty)
    }

    @Test func `members that are gone are forgotten after their time`() {
        var settings = SerfSettings()
        settings.failedTimeout = .seconds(1_000)
        settings.leftTimeout = .seconds(100)
        var serf = Sample.participant(knowing: 4, settings: settings)
        _ = serf.receive(LeaveIntent(time: 4, node: "n1").message, at: .origin)
        _ = serf.memberGone("n1", at: .origin)
        _ = serf.memberGone("n2", at: .origin)
        _ = serf.advance(to: .seconds(101))
        #expect(serf.members.map(\.name) == ["n0", "n2", "n3"])
        _ = serf.advance(to: .seconds(1_001))
        #expect(serf.members.map(\.name) == ["n0", "n3"])
        #expect(serf.addresses.count == 2)
    }

    @Test func `a state tells a member who comes late what has happened`() {
        var old = Sample.participant(knowing: 3)
        _ = old.receive(LeaveIntent(time: 4, node: "n1").message, at: .origin)
        _ = old.memberGone("n1", at: .origin)
        _ = old.receive(UserEvent(time: 8, name: "deploy", payload: [1]).message, at: .origin)
        var new = SerfParticipant(
            Sample.announcement(7),
            settings: SerfSettings(),
            seed: 2,
            at: .origin
        )
        let event = UserEvent(time: 8, name: "deploy", payload: [1])
        #expect(new.merge(userState: old.userState, at: .origin) == [.event(event)])
        #expect(new.merge(userState: old.userState, at: .origin) == [])
        #expect(new.receive(event.message, at: .origin) == [])
        #expect(new.eventClock == old.eventClock)
        _ = new.memberJoined(Sample.announcement(1), at: .origin)
        #expect(new["n1"]?.status == .leaving)
    }

    @Test func `a state does not hide the intent of a member that is leaving`() {
        let intent = LeaveIntent(time: 4, node: "n1").message
        var first = Sample.participant(knowing: 3)
        _ = first.receive(intent, at: .origin)
        var second = Sample.participant(knowing: 3)
        _ = second.merge(userState: first.userState, at: .origin)
        #expect(second.receive(intent, at: .origin) == [.broadcast(intent, .intents)])
        _ = second.memberGone("n1", at: .origin)
        #expect(second["n1"]?.status == .left)
    }

    /// An agent's state has the time of the leave intent, and the receiver takes it for a join's.
    @Test func `a leave that an agent's state has hidden becomes known when pingd repeats it`() {
        var settings = SerfSettings()
        settings.imitatesAgents = true
        let intent = LeaveIntent(time: 4, node: "n1").message
        var agent = Sample.participant(knowing: 3, settings: settings)
        _ = agent.receive(intent, at: .origin)
        var deceived = Sample.participant(knowing: 3)
        _ = deceived.merge(userState: agent.userState, at: .origin)
        #expect(deceived.receive(intent, at: .origin) == [])
        _ = deceived.memberGone("n1", at: .origin)
        #expect(deceived["n1"]?.status == .failed)

        var pingd = Sample.participant(knowing: 3)
        _ = pingd.receive(intent, at: .origin)
        let repeated = LeaveIntent(time: 5, node: "n1").message
        #expect(pingd.memberGone("n1", at: .origin).last == .broadcast(repeated, .intents))
        #expect(deceived.receive(repeated, at: .origin).last == .broadcast(repeated, .intents))
        #expect(deceived["n1"]?.status == .left)
        // Everybody passes it on once.
        for _ in 0..<2 {
            #expect(pingd.receive(repeated, at: .origin) == [])
            #expect(deceived.receive(repeated, at: .origin) == [])
        }
    }

    @Test func `neither a leave that others have repeated is repeated, nor a failure or a prune`() {
        var serf = Sample.participant(knowing: 5)
        for time: UInt64 in [4, 5] {
            _ = serf.receive(LeaveIntent(time: time, node: "n1").message, at: .origin)
        }
        _ = serf.receive(LeaveIntent(time: 6, node: "n2", prune: true).message, at: .origin)
        for name: MemberName in ["n1", "n2", "n3"] {
            let outputs = serf.memberGone(name, at: .origin)
            #expect(
                !outputs.contains { if case .broadcast = $0 { true } else { false } },
                "\(name)"
            )
        }
        #expect(serf["n1"]?.status == .left)
        #expect(serf["n3"]?.status == .failed)
    }

    @Test func `a node that is leaving does not say that it has joined`() {
        var serf = Sample.participant(knowing: 2)
        _ = serf.leave(at: .origin)
        #expect(serf.announceJoin(at: .origin) == [])
    }

    @Test func `a state that is not Serf's is counted and ignored`() {
        var serf = Sample.participant()
        for state in [[7, 1], [2], [2, 0x81], [2, 0x05]] as [[UInt8]] {
            #expect(serf.merge(userState: state, at: .origin) == [])
        }
        #expect(serf.drops == [.unknownType: 1, .malformed: 3])
    }
}
