// SPDX-License-Identifier: Apache-2.0

import Findings
import Foundation
import GatewayAPI
import Reactor
import TestSupport
import Testing
import Wire

@testable import Inspection

/// From views to findings, without sockets.
@Suite(.scoped) struct FindingTests {
    /// Members at `10.0.0.N` that are looked at in rounds, a second apart.
    private struct Looks {
        var survey: ClusterSurvey = ClusterSurvey()
        var earlier: ClusterSurvey?
        var transport: GossipTransport = .plain
        private var time: Int64 = Answer.now * 1_000

        init(_ transport: GossipTransport = .plain) { self.transport = transport }

        mutating func look(_ hosts: UInt32..., table: [PushNodeState], state: [UInt8] = []) throws {
            let answer = PushPull(join: false, nodes: table, userState: state)
            let view = try MemberView(answer, transport: transport, at: time)
            for host in hosts { survey.record(.success(view), from: Answer.address(host)) }
        }

        mutating func nextRound() {
            earlier = survey
            time += 1_000
        }

        mutating func twice(_ round: (inout Looks) throws -> Void) rethrows {
            try round(&self)
            nextRound()
            try round(&self)
        }

        var report: SurveyReport { SurveyReport(survey, earlier: earlier) }
        var found: [String] { report.findings.map { "\($0.code): \($0.summary)" } }
    }

    private let all: [PushNodeState] = [Answer.entry(1), Answer.entry(2), Answer.entry(3)]

    @Test func `all is well only if every living member has answered`() throws {
        var looks = Looks()
        #expect(looks.report.verdict == .unknown)
        try looks.look(1, 2, table: all + [Answer.entry(4, .left)])
        #expect(looks.report.unchecked == ["1 address was not asked."])
        looks.survey.record(.failure(.unreachable(.timedOut)), from: Answer.address(3))
        #expect(looks.report.verdict == .unknown)
        #expect(looks.report.silent.map(\.member) == ["m3 (10.0.0.3:7946)"])
        try looks.look(3, table: all)
        #expect(looks.report.verdict == .well)
        #expect(looks.survey.members.map(\.livingIn) == [3, 3, 3, 0])
    }

    @Test func `views that differ are a finding only after a second look at both sides`() throws {
        var looks = Looks()
        try looks.look(1, 2, table: all)
        try looks.look(3, table: Array(all[1...]))
        #expect(looks.report.needsSecondLook && looks.report.verdict == .unknown)
        looks.nextRound()
        try looks.look(1, 2, table: all)
        #expect(looks.report.needsSecondLook && looks.found == [])
        try looks.look(3, table: Array(all[1...]))
        #expect(
            looks.found == [
                "views-differ: m1 is alive for some members, but dead or unknown for m3."
            ]
        )
        try looks.look(3, table: all)
        #expect(looks.report.verdict == .well)
    }

    @Test func `a split is one finding`() throws {
        var looks = Looks()
        try looks.twice {
            try $0.look(1, 2, table: [Answer.entry(1), Answer.entry(2), Answer.entry(3, .dead)])
            try $0.look(
                3,
                table: [Answer.entry(1, .dead), Answer.entry(2, .dead), Answer.entry(3)]
            )
        }
        #expect(looks.report.findings.map(\.code) == ["split"])
        #expect(looks.report.findings.first?.evidence == ["One has m1 and m2.", "One has m3."])
        #expect(looks.survey.members.allSatisfy { $0.member.state == .alive })
    }

    @Test func `a member that takes no connection is an error once others doubt it`() throws {
        var looks = Looks()
        try looks.look(1, table: all)
        try looks.look(2, table: all.prefix(2) + [Answer.entry(3, .suspect)])
        looks.survey.record(.failure(.unreachable(.connectionRefused)), from: Answer.address(3))
        #expect(
            looks.found == [
                "unreachable: Neither this machine nor other members reach m3 at 10.0.0.3:7946."
            ]
        )
    }

    @Test func `a lasting suspicion, and a name at two addresses, are named`() throws {
        var looks = Looks()
        let twin = Answer.entry("m3", at: Answer.address(4))
        try looks.twice {
            try $0.look(1, 3, table: [Answer.entry(1), Answer.entry(2, .suspect), Answer.entry(3)])
            try $0.look(2, 4, table: all.prefix(2) + [twin])
        }
        #expect(
            looks.report.findings.map { "\($0.code) \($0.member ?? "")" } == [
                "name-claimed m3", "member-suspect m2",
            ]
        )
    }

    @Test func `a forwarded port is no wrong address`() throws {
        var looks = Looks()
        try looks.look(9, table: all)
        for host in UInt32(1)...3 {
            looks.survey.record(.failure(.unreachable(.timedOut)), from: Answer.address(host))
        }
        #expect(looks.survey.unidentified.isEmpty)
        #expect(looks.report.verdict == .unknown)
    }

    @Test func `UDP is blocked to a member only if others answer`() throws {
        var looks = Looks()
        try looks.look(1, 2, 3, table: all)
        let addresses = looks.survey.answering
        looks.survey.record(
            pings: .init(uniqueKeysWithValues: addresses.map { ($0, false) }),
            of: addresses
        )
        #expect(looks.report.verdict == .unknown)
        looks.survey.record(
            pings: [addresses[0]: true, addresses[1]: true],
            of: Array(addresses[..<2])
        )
        #expect(looks.found == ["udp-blocked: m3 answers over TCP, but not over UDP."])
    }

    @Test func `silences differ where one is missing or still silences in an old version`() throws {
        var looks = Looks()
        let (ended, kept) = (
            Answer.silence("c", updated: 9, endsIn: -5), Answer.silence("d", endsIn: -5)
        )
        try looks.twice {
            try $0.look(1, table: all, state: Answer.silences(Answer.silence("a"), ended, kept))
            try $0.look(2, table: all, state: Answer.silences(Answer.silence("c")))
            // A pingd node that has joined keeps no silences.
            try $0.look(3, table: all)
        }
        #expect(looks.found == ["silences-differ: 2 silences are missing or out of date at m2."])
        #expect(looks.report.findings.first?.evidence.first == "Their IDs are a and c.")
        #expect(!"\(looks.report)".contains("secret"))
    }

    @Test func `rings differ by their instances, not by the seconds of their heartbeats`() throws {
        var looks = Looks(.dskit)
        let (first, left) = (Answer.instance(1), Answer.instance(7, state: 4, tokens: []))
        try looks.twice {
            try $0.look(1, table: all, state: Answer.ring(first, Answer.instance(2), left))
            try $0.look(2, table: all, state: Answer.ring(first, Answer.instance(2, age: 9)))
            try $0.look(3, table: all, state: Answer.ring(first, Answer.instance(2, age: 90)))
        }
        #expect(
            looks.found == [
                "rings-differ: 1 instance is missing or out of date in the rings of m3."
            ]
        )
    }

    @Test func `an old heartbeat of a living member is only a warning`() throws {
        var looks = Looks(.dskit)
        let ring = Answer.ring(Answer.instance(1), Answer.instance(2, age: 61))
        try looks.look(1, 2, 3, table: all, state: ring)
        #expect(
            looks.report.findings.map { "\($0.code) \($0.member ?? "")" } == ["heartbeat-old m2"]
        )
        looks.survey = ClusterSurvey(heartbeatTimeout: .zero)
        try looks.look(1, 2, 3, table: all, state: ring)
        #expect(looks.report.verdict == .well)
    }

    /// Looks twice at three members of dskit that agree.
    private func agreed(_ state: [UInt8], then later: [UInt8]? = nil) throws -> Looks {
        var looks = Looks(.dskit)
        try looks.look(1, 2, 3, table: all, state: state)
        looks.nextRound()
        try looks.look(1, 2, 3, table: all, state: later ?? state)
        return looks
    }

    @Test func `an instance without a member is foreign only if it is shown to run`() throws {
        func codes(ages first: Int64, _ second: Int64) throws -> [String] {
            let ring = { Answer.ring(Answer.instance(1), Answer.instance(9, age: $0)) }
            return try agreed(ring(first), then: ring(second)).report.findings.map(\.code)
        }
        #expect(try codes(ages: 45, 45) == ["instance-without-member"])
        #expect(try codes(ages: 45, 40) == ["foreign-instances"])
        #expect(try codes(ages: 5, 5) == ["foreign-instances"])
        #expect(try codes(ages: 90, 90) == ["instance-lost"])
    }

    @Test func `instances that are not active are an error unless most take writes`() throws {
        func found(_ second: Int64, _ third: Int64) throws -> [String] {
            let ring = Answer.ring(
                Answer.instance(1),
                Answer.instance(2, state: second),
                Answer.instance(3, state: third)
            )
            return try agreed(ring).report.findings.map { "\($0.severity) \($0.code)" }
        }
        #expect(try found(0, 3) == ["warning instances-not-active"])
        #expect(try found(1, 3) == ["error instances-not-active"])
        #expect(try found(4, 5) == [])
    }

    @Test func `an active partition needs a healthy owner`() throws {
        func report(_ states: [Int64: Int64], _ owners: [String: Int64]) throws -> SurveyReport {
            let ring = Answer.ring(Answer.instance(1), Answer.instance(2))
            return try agreed(ring + Answer.partitions(states, owners: owners)).report
        }
        #expect(try report([0: 2, 1: 2, 2: 3], ["i1": 0, "i2/1": 1, "i9": 1]).verdict == .well)
        let unowned = try report([0: 2, 1: 2], ["i1": 0, "i9": 1]).findings
        #expect(unowned.map(\.evidence) == [["Partition 1 belongs to i9."]])
        #expect(try report([0: 1], ["i1": 0]).findings.map(\.code) == ["partitions-unavailable"])
        #expect(try report([0: 2], ["elsewhere": 0]).verdict == .unknown)
    }

    @Test func `partitions differ by their state, not by a deletion that some have dropped`() throws
    {
        func state(_ states: [Int64: Int64]) -> [UInt8] {
            Answer.ring(Answer.instance(1)) + Answer.partitions(states, owners: ["i1": 0])
        }
        var looks = Looks(.dskit)
        var isFirst = true
        try looks.twice {
            // The answers of the two polls come in different orders.
            if !isFirst { try $0.look(3, table: all, state: state([0: 2, 1: 2])) }
            try $0.look(1, table: all, state: state([0: 2, 1: 3, 2: 4]))
            try $0.look(2, table: all, state: state([0: 2, 1: 3]))
            if isFirst { try $0.look(3, table: all, state: state([0: 2, 1: 2])) }
            isFirst = false
        }
        #expect(
            looks.found == [
                "rings-differ: The partition rings of m3 differ from those of m1 and m2."
            ]
        )
    }

    @Test func `an instance with the port 0 belongs to the member at its address`() throws {
        let second = Answer.instance(2, more: Proto.field(1, "10.0.0.2:0"))
        #expect(try agreed(Answer.ring(Answer.instance(1), second)).report.verdict == .well)
    }

    @Test func `a read-only instance is marked, and is not a finding`() throws {
        let marked = Answer.instance(2, more: Proto.field(11, number: 1))
        let looks = try agreed(
            Answer.ring(Answer.instance(1), marked, Answer.instance(3, state: 5))
        )
        #expect(looks.survey.instances.map(\.instance.isReadOnly) == [false, true, true])
        #expect(looks.report.verdict == .well)
    }

    @Test func `a join name of dskit is accepted, or refused with its prefix as the reason`() {
        let given = GivenAddress("dns+gossip.svc:7946", defaultPort: 1)
        #expect(given?.host == "gossip.svc" && given?.port == 7_946)
        #expect(GivenAddress("dnssrv+gossip.svc", defaultPort: 1) == nil)
        #expect(GivenAddress.remark(on: "dnssrv+gossip.svc").contains("dnssrv+ "))
    }

    @Test func `a state that cannot be read is not known, and differs from no other`() throws {
        var looks = Looks(.dskit)
        try looks.twice {
            try $0.look(1, 2, table: all, state: Answer.ring(Answer.instance(1)))
            try $0.look(3, table: all, state: Answer.pair("ring", codec: "ringDesc", [9]))
        }
        #expect(looks.report.verdict == .unknown)
        #expect(
            looks.report.silent.map(\.reason) == [
                "its state \"ring\" cannot be read: it is malformed"
            ]
        )
    }

    @Test func `equal answers are kept once, and a forgotten address leaves nothing`() throws {
        var looks = Looks(.dskit)
        let ring = Answer.ring(Answer.instance(1))
        try looks.look(1, table: all, state: ring)
        let bytes = looks.survey.ringEntries.bytes + looks.survey.tables.bytes
        for host in UInt32(2)...70 { try looks.look(host, table: all, state: ring) }
        #expect(looks.survey.ringEntries.bytes + looks.survey.tables.bytes == bytes)
        #expect(looks.survey.members.map(\.livingIn) == [70, 70, 70])
        for host in UInt32(1)...70 { looks.survey.forget(Answer.address(host)) }
        #expect(looks.survey.members.isEmpty && looks.survey.ringEntries.bytes == 0)
    }

    @Test func `pairs are tested once each, only if both list each other as alive`() throws {
        var looks = Looks()
        let five = all + [Answer.entry(4), Answer.entry(5)]
        try looks.look(1, 2, 3, 4, table: five)
        try looks.look(5, table: [Answer.entry(1, .dead), Answer.entry(2, .suspect)] + five[2...])
        let addresses = looks.survey.answering
        looks.survey.record(
            pings: .init(uniqueKeysWithValues: addresses.map { ($0, true) }),
            of: addresses
        )
        var (schedule, pairs) = (LinkSchedule(looks.survey), [[Int]]())
        while let round = schedule.nextRound() {
            let numbers = round.map { ping in
                [ping.receiver, ping.target?.address].map { Int(($0?.bits ?? 0) & 0xFF) }
            }
            #expect(Set(numbers.joined()).count == 2 * round.count)
            pairs += numbers
            schedule.record(numbers.map { $0.sorted() == [2, 3] ? .nack : .ack })
        }
        #expect(pairs.count == 9 && pairs.contains([2, 3]) && pairs.contains([3, 2]))
        #expect(!pairs.contains { $0.sorted() == [1, 5] || $0.sorted() == [2, 5] })
        looks.survey.links = schedule.results
        #expect(schedule.results.all == 8 && schedule.results.tested == 8)
        #expect(looks.found == ["link-broken: m2 and m3 do not reach each other over UDP."])
    }

    @Test(arguments: [false, true])
    func `services are judged by the tags of their members`(serf: Bool) throws {
        func member(_ host: UInt32, _ tag: String, _ state: MemberState = .alive) -> PushNodeState {
            var entry = Answer.entry(host, state)
            let packed: [UInt8] = [0xFF, 0x81, 0xA9] + Array("pingd.svc".utf8) + [0xAE]
            entry.metadata =
                serf ? packed + Array(tag.utf8) : Array(#"{"a":[1],"pingd.svc":"\#(tag)"}"#.utf8)
            return entry
        }
        let (failing, healthy) = (member(1, "api:href3n1x0a"), "api:hfit3n1x0a")
        var looks = Looks()
        try looks.look(1, 2, table: [failing, member(2, healthy)])
        #expect(looks.report.findings.map(\.code) == ["instance-failing"])
        looks = Looks()
        try looks.look(1, table: [failing, member(2, healthy, .dead)])
        #expect(
            looks.report.findings.filter(\.isError).map(\.code) == [
                "member-failed", "service-down",
            ]
        )
    }

    @Test(arguments: [MemberState.suspect, .dead])
    func `a member that is not reached is an error once it is dead`(state: MemberState) throws {
        var looks = Looks()
        try looks.look(1, table: all)
        try looks.look(2, table: all[..<2] + [Answer.entry(3, state)])
        looks.survey.record(.failure(.unreachable(.timedOut)), from: Answer.address(3))
        #expect(looks.report.findings.map(\.isError) == [state == .dead])
    }
}
