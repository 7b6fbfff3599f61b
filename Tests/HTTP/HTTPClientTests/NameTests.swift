// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import TestSupport
import Testing

@testable import HTTPClient
@testable import Reactor

private func addresses(_ hosts: [String]) -> [SocketAddress] {
    hosts.compactMap { SocketAddress(literal: $0, port: 0) }
}

@Suite(.scoped) struct AddressSlotsTests {
    private func slots(after answers: [String]..., isOneHost: Bool = false) -> AddressSlots {
        var slots = AddressSlots()
        for answer in answers { slots.assign(addresses(answer), isOneHost: isOneHost) }
        return slots
    }

    @Test func `a server keeps its slot, and a new one takes the lowest free one`() {
        let slots = slots(after: ["10.0.0.3", "10.0.0.1", "10.0.0.2"], ["10.0.0.9", "10.0.0.3"])
        #expect(slots.servers.mapValues(\.host) == [0: "10.0.0.9", 2: "10.0.0.3"])
        #expect(slots.addresses(in: 1).isEmpty)
    }

    @Test func `a server that moves keeps its slot, also if a lower one is free`() {
        let slots = slots(after: ["10.0.0.1", "10.0.0.2"], ["10.0.0.2"], ["10.0.0.9"])
        #expect(slots.servers.mapValues(\.host) == [1: "10.0.0.9"])
    }

    @Test func `a host with both families is one server, in the resolver's order`() {
        let slots = slots(after: ["fd00::1", "10.0.0.1"])
        #expect(slots.servers.count == 1)
        #expect(slots.addresses(in: 0).map(\.host) == ["fd00::1", "10.0.0.1"])
        #expect(self.slots(after: ["fd00::1", "fd00::2"]).servers.count == 2)
    }

    @Test func `localhost is one server with all its addresses`() {
        let slots = slots(after: ["::1", "127.0.0.1", "127.0.1.1"], isOneHost: true)
        #expect(slots.servers.count == 1 && slots.addresses(in: 0).count == 3)
    }

    @Test func `of too many addresses the same ones stay in use, in any order`() {
        let many = (1...80).map { "10.0.0.\($0)" }
        let first = slots(after: many)
        #expect(first.servers.count == 64 && first.hasExcess)
        #expect(slots(after: many, many.reversed()).servers == first.servers)
        #expect(!slots(after: many, Array(many.prefix(64))).hasExcess)
    }
}

@Suite(.scoped) struct AnswerRotationTests {
    private var rotation = AnswerRotation()

    private mutating func hosts(for numbers: [Int], at second: Int) -> [String] {
        rotation.steady(addresses(numbers.map { "10.0.0.\($0)" }), at: at(second * 1_000))
            .map(\.host)
    }

    @Test mutating func `a name that changes now and then is followed at once`() {
        for second in 0..<40 {
            #expect(hosts(for: [second / 2], at: second) == ["10.0.0.\(second / 2)"])
        }
    }

    @Test mutating func `a sample stays until it refuses, or is not named any more`() {
        for second in 0..<10 { _ = hosts(for: [second % 3], at: second) }
        let kept = hosts(for: [1], at: 10)
        for second in 11..<100 { #expect(hosts(for: [second % 3], at: second) == kept) }
        rotation.distrust(addresses(kept))
        #expect(hosts(for: [7], at: 100) == ["10.0.0.7"])
        for second in 101..<130 { #expect(hosts(for: [second % 3], at: second) == ["10.0.0.7"]) }
        #expect(hosts(for: [8], at: 130) == ["10.0.0.8"])
    }
}

/// When a new connection may go to the addresses of a name; times are in milliseconds.
@Suite(.scoped) struct AddressTrustTests {
    private struct Name {
        var lookups = NameLookups(of: "shop")
        var trust = AddressTrust()

        init() { lookUp(from: 0, to: 1) }

        mutating func lookUp(
            from start: Int,
            to end: Int,
            failing code: Int32? = nil,
            isGone: Bool = false
        ) {
            lookups.begin(at: at(start))
            let failure = code.map { HostLookup.Failure(code: $0, cause: Errno(code: 0)) }
            lookups.end(
                with: failure.map { .failure($0) } ?? .success(addresses(["10.0.0.1"])),
                isGone: isGone,
                at: at(end)
            )
        }

        func verdict(_ time: Int, isCheck: Bool = false) -> AddressTrust.Verdict {
            trust.judge(
                lookups,
                hasAddresses: !lookups.slots.servers.isEmpty,
                isCheck: isCheck,
                askedAt: at(time),
                at: at(time)
            )
        }

        func isDenied(_ time: Int) -> Bool {
            if case .denied = verdict(time) { true } else { false }
        }
    }

    @Test func `a visitor needs a new lookup as far as the rate allows, and a check does not`() {
        var name = Name()
        #expect(name.verdict(1) == .granted && name.verdict(2) == .needsLookup)
        #expect(name.verdict(900, isCheck: true) == .granted)
        for time in 2...5 { name.lookUp(from: time, to: time) }
        #expect(name.verdict(199) == .granted && name.verdict(200) == .needsLookup)
    }

    @Test(arguments: [false, true])
    func `only a lookup that began after a refusal or a close counts`(isRefusal: Bool) {
        var name = Name()
        if isRefusal {
            name.trust.noteRefusal(at: at(10))
        } else {
            name.trust.noteClose(at: at(10))
        }
        name.lookUp(from: 9, to: 11)
        #expect(name.verdict(11) == .needsLookup && name.verdict(11, isCheck: true) == .needsLookup)
        name.lookUp(from: 12, to: 13)
        #expect(name.verdict(13) == .granted)
    }

    @Test func `a silent resolver keeps an address until that refuses`() {
        var name = Name()
        name.lookups.begin(at: at(1_000))
        #expect(name.verdict(1_400) == .needsLookup && name.verdict(1_500) == .provisional)
        #expect(!name.lookups.facts(at: at(5_999)).isUnconfirmed)
        name.lookUp(from: 1_000, to: 11_000, failing: EAI_AGAIN)
        #expect(name.lookups.facts(at: at(11_000)).isUnconfirmed)
        name.trust.noteClose(at: at(12_000))
        #expect(name.verdict(12_001) == .needsLookup && name.trust.needsProbe(name.lookups))
        name.trust.noteConnection()
        #expect(name.verdict(12_030) == .provisional)
        name.trust.noteRefusal(at: at(13_000))
        name.lookUp(from: 13_001, to: 13_002, failing: EAI_AGAIN)
        #expect(name.isDenied(13_002) && name.lookups.slots.servers.count == 1)
    }

    @Test func `a name that is gone has no address`() {
        var name = Name()
        name.lookUp(from: 1_000, to: 1_001, failing: EAI_NONAME, isGone: true)
        #expect(name.isDenied(1_001) && name.lookups.facts(at: at(9_000)) == NameFacts())
    }

    @Test func `a code of the resolver alone takes no address away`() {
        var name = Name()
        name.lookUp(from: 1_000, to: 1_001, failing: EAI_NONAME)
        #expect(name.verdict(1_001) == .provisional)
        #expect(name.lookups.facts(at: at(9_000)).isUnconfirmed)
    }

    @Test func `no visitor waits for a resolver that is always slow`() {
        var name = Name()
        for second in 1...3 {
            #expect(name.verdict(second * 1_000) == .needsLookup)
            name.lookUp(from: second * 1_000, to: second * 1_000 + 50)
        }
        #expect(name.verdict(4_000) == .provisional)
        name.lookUp(from: 4_000, to: 4_001)
        #expect(name.verdict(5_000) == .needsLookup)
    }

    @Test func `lookups come five a second after a burst`() {
        var (name, now, count) = (Name(), at(60_000), 0)
        while case let start = name.lookups.nextStart(from: now), start < at(70_000) {
            name.lookups.begin(at: start)
            (now, count) = (start, count + 1)
        }
        #expect(count == 54)
    }
}

private func at(_ milliseconds: Int) -> Instant { .origin + .milliseconds(1_000 + milliseconds) }
