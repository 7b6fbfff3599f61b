// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Determinism
import TestSupport
import Testing
import Wire

@testable import Serf

/// User events: docs/internals/serf-protocol.md §12.
@Suite(.scoped) struct EventTests {
    @Test func `an event above the limit is refused, and one below is not`() throws {
        var serf = Sample.participant()
        // 512 bytes less the 30 that §12 names.
        let name: MemberName = "ab"
        #expect(try serf.send(event: name, payload: [UInt8](repeating: 0, count: 480)).count == 2)
        #expect(throws: SerfRefusal.tooLong(bytes: 513, limit: 512)) {
            try serf.send(event: name, payload: [UInt8](repeating: 0, count: 481))
        }
    }

    @Test(arguments: 0..<40 as Range<UInt64>)
    func `events in any order are delivered and passed on once`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var serf = Sample.participant()
        var events: [UserEvent] = []
        for number in 0..<60 {
            let time = UInt64(number / 3 + random.index(below: 4))
            events.append(UserEvent(time: time, name: "e", payload: [UInt8(number)]))
        }
        var delivered: [UserEvent] = []
        for event in (events + events + events).shuffled(using: &random) {
            let outputs = serf.receive(event.message, at: .origin)
            guard !outputs.isEmpty else { continue }
            #expect(outputs == [.event(event), .broadcast(event.message, .events)])
            delivered.append(event)
        }
        #expect(delivered.count == events.count)
        #expect(Set(delivered) == Set(events))
    }

    @Test func `a flood of events is bounded, and ends when time goes on`() throws {
        var serf = Sample.participant()
        let payload = [UInt8](repeating: 0, count: 60_000)
        var delivered = 0
        for number in 0..<200 {
            let name = MemberName("flood\(number)")
            let event = UserEvent(time: 5, name: name, payload: payload)
            if !serf.receive(event.message, at: .origin).isEmpty { delivered += 1 }
        }
        #expect(delivered == SerfLimits.eventBytes / 60_072)
        #expect(serf.events.size <= SerfLimits.eventBytes)
        #expect(serf.drops == [.bufferFull: 200 - delivered])
        // The slot of time 5 is taken over 512 times later.
        _ = serf.receive(UserEvent(time: 517, name: "x", payload: []).message, at: .origin)
        #expect(serf.events.size < 100)
    }

    /// Whatever comes, only whole messages are passed on, unchanged, and the buffers stay bounded.
    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 2, full: 20))
    func `broken messages are dropped and counted`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let originals = MessageVectorTests.cases.map(\.hex.bytes)
        var serf = Sample.participant(knowing: 5)
        for _ in 0..<2_000 {
            var message = originals[random.index(below: originals.count)]
            for _ in 0..<random.index(below: 4) where !message.isEmpty {
                let place = random.index(below: message.count)
                switch random.index(below: 3) {
                case 0: message[place] = UInt8(truncatingIfNeeded: random.next())
                case 1: message.remove(at: place)
                default: message = Array(message[..<place])
                }
            }
            let dropsBefore = serf.drops.values.reduce(0, +)
            let outputs = serf.receive(message, at: .origin)
            for case .broadcast(let bytes, _) in outputs where bytes != message {
                // A refutation is the only message of this node's own.
                #expect(bytes.first == MessageKind.join.rawValue)
            }
            if (try? SerfMessage(message)) == nil {
                #expect(outputs.isEmpty)
                #expect(serf.drops.values.reduce(0, +) == dropsBefore + 1)
            }
            _ = serf.merge(userState: message, at: .origin)
        }
        #expect(serf.drops[.malformed, default: 0] > 0)
    }
}
