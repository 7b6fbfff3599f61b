// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import TestSupport
import Testing
import Wire

/// Who uses a lane, and who is left alone.
@Suite(.scoped) struct LaneChoiceTests {
    private let incarnation: Incarnation = 3
    private let capable = LaneCapability(metadata: Array(#"{"pingd":{"v":1}}"#.utf8))

    @Test func `a member says in its metadata that it has lanes`() {
        let metadata: [(String, UInt64?)] = [
            (#"{"pingd":{"v":1,"http":"10.0.0.1:8946"},"zone":"1a"}"#, 1),
            (#"{"zone":"1a","pingd":{"http":"x","v":7}}"#, 7),
            (#"{"pingd":{"v":0}}"#, nil),
            (#"{"pingd":{"v":-1}}"#, nil),
            (#"{"pingd":{"v":"1"}}"#, nil),
            (#"{"pingd":1}"#, nil),
            (#"{"pingd":{"v":1}"#, nil),
            (#"{"other":{"v":1}}"#, nil),
            ("", nil),
            ("pingd", nil),
        ]
        for (text, version) in metadata {
            #expect(LaneCapability(metadata: Array(text.utf8))?.version == version, "\(text)")
        }
    }

    @Test func `a member of a Serf cluster says in a tag that it has lanes`() {
        /// The metadata of a member with one tag (docs/internals/serf-protocol.md §5).
        func version(_ name: String, _ value: String) -> UInt64? {
            let (name, value) = (Array(name.utf8), Array(value.utf8))
            let map = [0xFF, 0x81, 0xA0 | UInt8(name.count)] + name
            return LaneCapability(metadata: map + [0xA0 | UInt8(value.count)] + value)?.version
        }
        #expect(version("pingd", "1@10.0.0.5:8946") == 1)
        #expect(version("pingd", "12") == 12)
        for value in ["0", "0@10.0.0.5:8946", "", "@10.0.0.5:8946", "+1", "-1", "1 ", "yes"] {
            #expect(version("pingd", value) == nil, "\(value)")
        }
        #expect(version("role", "1") == nil)
        #expect(LaneCapability(metadata: [0xFF, 0x80]) == nil)
    }

    @Test(arguments: [
        (PingdTag(lanes: 1, http: "10.0.0.5:8946"), "1@10.0.0.5:8946"),
        (PingdTag(lanes: 0, http: "[fd00::5]:80"), "0@[fd00::5]:80"),
        (PingdTag(lanes: 1, http: "db-1:443", speaksTLS: true), "1@https://db-1:443"),
        (PingdTag(lanes: 1, http: nil), "1"),
    ])
    func `the tag has nothing in it by which Serf's tools separate tags`(
        tag: PingdTag,
        value: String
    ) {
        #expect(tag.value == value)
        #expect(PingdTag(value) == tag)
        #expect(!value.contains(where: { ",= ".contains($0) }))
    }

    @Test func `only members that have lanes are asked for one, and only when they are on`() {
        let choice = LaneChoice(isOn: true)
        #expect(!choice.usesLane(to: "go", nil, incarnation, at: .origin))
        #expect(choice.usesLane(to: "b", capable, incarnation, at: .origin))
        #expect(!LaneChoice(isOn: false).usesLane(to: "b", capable, incarnation, at: .origin))
    }

    /// Has `b` end so many openings, and answer the ping after each or not.
    private func hangUps(
        _ count: Int,
        with end: LaneEnd = .notUnderstood,
        of choice: inout LaneChoice,
        answersPings: Bool,
        at now: Instant = .origin
    ) -> [LaneChoice.Step] {
        (0..<count).map { _ in
            let step = choice.ended("b", end, wasOpen: false, incarnation, at: now)
            if step == .check { choice.checked("b", isAnswered: answersPings, at: now) }
            return step
        }
    }

    @Test(arguments: [LaneEnd.notUnderstood, .fault(.notAnAnswer)])
    func `openings that fail say nothing of a member that answers no ping`(end: LaneEnd) {
        var choice = LaneChoice(isOn: true)
        let steps = [true, false, false, true, false].flatMap {
            hangUps(1, with: end, of: &choice, answersPings: $0)
        }
        #expect(!steps.contains(.useStreams))
    }

    @Test func `pings that were answered long ago do not count`() {
        var choice = LaneChoice(isOn: true)
        _ = hangUps(2, of: &choice, answersPings: true)
        let steps = hangUps(1, of: &choice, answersPings: true, at: .origin + .seconds(30))
        #expect(steps == [.check])
    }

    @Test func `a member that has had a lane keeps it until it is removed`() {
        var choice = LaneChoice(isOn: true)
        choice.opened("b")
        choice.forget("b")
        #expect(hangUps(5, of: &choice, answersPings: true).allSatisfy { $0 == .keepLane })
        choice.remove("b")
        #expect(hangUps(3, of: &choice, answersPings: true).last == .useStreams)
    }

    @Test func `a peer that does not understand is asked once in ten minutes`() {
        var choice = LaneChoice(isOn: true)
        let until = Instant.origin + .seconds(600)
        let before = Instant.origin + .seconds(599)
        let steps = hangUps(3, of: &choice, answersPings: true)
        #expect(steps == [.check, .check, .useStreams])
        #expect(!choice.usesLane(to: "b", capable, incarnation, at: before))
        #expect(choice.usesLane(to: "b", capable, incarnation, at: until))
        #expect(choice.usesLane(to: "c", capable, incarnation, at: .origin))
        choice.forget("b")
        #expect(choice.usesLane(to: "b", capable, incarnation, at: .origin))
    }

    @Test func `a member that has begun anew is asked again`() {
        var choice = LaneChoice(isOn: true)
        _ = hangUps(3, of: &choice, answersPings: true)
        #expect(choice.usesLane(to: "b", capable, 4, at: .origin))
        #expect(!choice.usesLane(to: "b", capable, incarnation, at: .origin))
    }

    @Test func `a broken connection is no refusal, and a refusal is one for its time`() {
        let ends: [(LaneEnd, Duration?)] = [
            (.lost, nil), (.silent, nil), (.openingTimedOut, nil), (.closed(.idle), nil),
            (.closedByPeer(.goingAway), nil), (.refused(.crossed), nil),
            (.refused(.wrongName), nil),
            (.refused(.busy), .seconds(60)), (.refused(.key), .seconds(60)),
            (.refused(.off), .seconds(600)), (.refused(.version), .seconds(600)),
            (.fault(.recordSeal), .seconds(60)),
        ]
        for (end, period) in ends {
            var choice = LaneChoice(isOn: true)
            let isOtherWay =
                choice.ended("b", end, wasOpen: true, incarnation, at: .origin) == .useStreams
            #expect(isOtherWay == (period != nil), "\(end)")
            let isPaused = !choice.usesLane(to: "b", capable, incarnation, at: .origin)
            #expect(isPaused == (period != nil), "\(end)")
            guard let period else { continue }
            let before = Instant.origin + period - .nanoseconds(1)
            #expect(!choice.usesLane(to: "b", capable, incarnation, at: before), "\(end)")
            let isOver = choice.usesLane(to: "b", capable, incarnation, at: .origin + period)
            #expect(isOver, "\(end)")
        }
    }

    @Test(.whenAsked) func `who is left alone is remembered for a bounded number of members`() {
        var choice = LaneChoice(isOn: true)
        for index in 0..<5_000 {
            let now = Instant(nanoseconds: Int64(index))
            _ = choice.ended(
                MemberName("m\(index)"),
                .refused(.off),
                wasOpen: false,
                incarnation,
                at: now
            )
        }
        let now = Instant(nanoseconds: 5_000)
        let asked = (0..<5_000).filter {
            choice.usesLane(to: MemberName("m\($0)"), capable, incarnation, at: now)
        }
        #expect(asked == Array(0..<904))
    }
}
