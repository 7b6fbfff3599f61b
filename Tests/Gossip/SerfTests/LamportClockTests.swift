// SPDX-License-Identifier: Apache-2.0

import Serf
import TestSupport
import Testing
import Wire

/// The clock of a node that only tells Serf of its leave.
@Suite(.scoped) struct LamportClockTests {
    private static let state: [UInt8] = [2, 0x81, 0xA5] + Array("LTime".utf8) + [100]

    @Test func `a leave is written as Serf reads it`() throws {
        var clock = LamportClock()
        clock.witness(userMessage: LeaveIntent(time: 299, node: "x").encoded(as: .leave))
        let expected: [UInt8] =
            [0, 0x83, 0xA5] + Array("LTime".utf8) + [0xCD, 1, 44, 0xA4] + Array("Node".utf8)
            + [0xA2] + Array("n1".utf8) + [0xA5] + Array("Prune".utf8) + [0xC2]
        #expect(clock.leaveMessage(of: "n1") == expected)
    }

    @Test func `a leave is later than every intent and state that came before`() {
        var clock = LamportClock()
        #expect(clock.time == 1)
        clock.witness(userState: Self.state)
        #expect(clock.time == 101)
        clock.witness(userMessage: LeaveIntent(time: 50, node: "x").encoded(as: .leave))
        #expect(clock.time == 101)
        clock.witness(userMessage: JoinIntent(time: 200, node: "x").encoded(as: .join))
        #expect(clock.time == 201)
        _ = clock.leaveMessage(of: "n1")
        #expect(clock.time == 202)
    }

    @Test func `one forged time does not wear the clock out`() {
        var clock = LamportClock()
        clock.witness(userMessage: LeaveIntent(time: .max, node: "x").encoded(as: .leave))
        #expect(clock.time == 1)
    }

    @Test func `other messages and broken ones change nothing`() {
        var clock = LamportClock()
        let intent = LeaveIntent(time: 50, node: "x").encoded(as: .leave)
        let messages: [[UInt8]] = [
            [], Array(intent.prefix(10)), [3] + intent.dropFirst(), Array("hi".utf8),
        ]
        for message in messages { clock.witness(userMessage: message) }
        let states: [[UInt8]] = [[], [1] + Self.state.dropFirst(), Array(Self.state.dropLast())]
        for state in states { clock.witness(userState: state) }
        #expect(clock.time == 1)
    }
}
