// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Memberlist

/// The bounded memory of members that do not answer.
@Suite(.scoped) struct SilentMembersTests {
    private func home(_ number: Int) -> Endpoint {
        let address = AddressBytes(10, 0, UInt8(number >> 8), UInt8(number & 255))
        return Endpoint(address: address, port: 7_946)
    }

    private func name(_ number: Int) -> MemberName { MemberName("n\(number)") }

    private var failed: MissedProbe { MissedProbe(duration: .seconds(1), isFailed: true) }

    private func time(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    @Test func `a thousand members that flap for an hour take no more room than a few`() {
        var silence = SilentMembers()
        var random = SplitMix64(seed: 5)
        for second in 0..<3_600 {
            let number = random.index(below: 1_000)
            silence.miss(name(number), at: home(number), now: time(second))
            _ = silence.report(failed, of: name(number))
            _ = silence.hear(.heard, of: name(random.index(below: 1_000)), at: time(second))
            silence.remove(name(random.index(below: 1_000)))
            #expect(silence.count <= SilentMembers.limit)
        }
        #expect(silence.count > 0)
        for number in 0..<1_000 { silence.remove(name(number)) }
        #expect(silence.count == 0)
        #expect(!silence.isWatching)
    }

    @Test func `what was heard before the ping before the last no longer counts`() {
        var silence = SilentMembers()
        silence.miss("n", at: home(1), now: time(1))
        #expect(silence.hear(.heard, of: "n", at: time(2)) == nil)
        #expect(silence.report(failed, of: "n").contact == .heard)
        silence.miss("n", at: home(1), now: time(5))
        #expect(silence.report(failed, of: "n").contact == .heard)
        silence.miss("n", at: home(1), now: time(9))
        #expect(silence.report(failed, of: "n").contact == .none)
    }

    @Test func `a reported probe is updated when packets say something else, a few times`() {
        var silence = SilentMembers()
        silence.miss("n", at: home(1), now: time(1))
        _ = silence.report(failed, of: "n")
        var expected = failed
        expected.contact = .otherKey
        expected.isUpdate = true
        #expect(silence.hear(.otherKey, of: "n", at: time(2)) == expected)
        #expect(silence.hear(.otherKey, of: "n", at: time(2)) == nil)
        var updates = 1
        for round in 0..<1_000
        where silence.hear([.heard, .otherLabel][round % 2], of: "n", at: time(3)) != nil {
            updates += 1
        }
        #expect(updates == SilentMembers.updates)
        silence.refute("n")
        #expect(silence.hear(.otherKey, of: "n", at: time(4)) == nil)
    }

    @Test func `an address without its port names a member only if it is the only one there`() {
        var silence = SilentMembers()
        silence.miss("n", at: home(1), now: time(1))
        #expect(silence.name(atAddress: home(1).address) == "n")
        silence.miss("m", at: Endpoint(address: home(1).address, port: 1), now: time(1))
        #expect(silence.name(atAddress: home(1).address) == nil)
        #expect(silence.name(atAddress: home(2).address) == nil)
    }

    @Test func `packets from an address that another member has say nothing`() {
        var silence = SilentMembers()
        silence.miss("n", at: home(1), now: time(1))
        silence.share("n")
        _ = silence.hear(.heard, of: "n", at: time(2))
        #expect(silence.report(failed, of: "n").contact == .none)
    }

    @Test func `a flood of unreadable packets leaves only the latest`() {
        var packets = UnreadablePackets()
        #expect(packets.contact(from: home(1), at: time(1)) == nil)
        for number in 2..<10_000 { packets.note(.otherLabel, from: home(number), at: time(1)) }
        packets.note(.otherKey, from: home(1), at: time(1))
        #expect(packets.contact(from: home(1), at: time(5)) == .otherKey)
        #expect(packets.contact(from: home(1), at: time(60)) == nil)
    }
}
