// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Findings
import GatewayAPI
import TestSupport
import Testing

@testable import GatewayHealth
@testable import Journal
@testable import Memberlist

/// What a node finds out about itself.
@Suite(.scoped) struct NodeFindingsTests {
    /// What a self-check reads, so that the tests cover the names of the counters too.
    @dynamicMemberLookup private struct Figures {
        var facts = NodeFacts(name: "web1")
        var readiness: Node.Readiness?
        var growth = RecentCounts.Growth()
        var queues = CountsByName()
        var stored: JournalUsage?

        subscript<Value>(dynamicMember path: WritableKeyPath<NodeFacts, Value>) -> Value {
            get { facts[keyPath: path] }
            set { facts[keyPath: path] = newValue }
        }

        var findings: [FindingBody] {
            var facts = facts
            if let readiness { facts.add(readiness) }
            facts.add(growth, gauges: queues, stored)
            return facts.findings
        }
    }

    private static func codes(_ change: (inout Figures) -> Void) -> [String] {
        var statistics = Figures()
        statistics.uptime = .seconds(3_600)
        statistics.growth.period = .seconds(600)
        change(&statistics)
        let findings = statistics.findings
        for finding in findings {
            #expect(finding.member == "web1")
            #expect(finding.summary.hasSuffix("."), "\(finding.summary)")
            #expect(finding.advice.hasSuffix("."), "\(finding.advice)")
            #expect(finding.evidence.allSatisfy { $0.hasSuffix(".") }, "\(finding.evidence)")
        }
        return findings.map(\.code)
    }

    private static let troubles: [(String, @Sendable (inout Figures) -> Void)] = [
        (
            "not-joined",
            { statistics in
                statistics.readiness = .init(wantsToJoin: true, hasJoined: false, isLeaving: false)
                statistics.readiness?.joinFailures = ["10.0.0.1:7946: connection refused"]
            }
        ),
        (
            "not-joined",
            { statistics in
                statistics.readiness = .init(wantsToJoin: true, hasJoined: false, isLeaving: false)
                statistics.readiness?.isFirst = true
                statistics.readiness?.isIncompatible = true
            }
        ),
        ("self-impaired", { $0.growth.counts.values["pauses"] = 2 }),
        ("address-lost", { $0.lostAddress = "10.0.0.1" }),
        ("self-impaired", { $0.healthScore = 3 }),
        ("packets-lost", { $0.growth.counts.values["packets-overrun"] = 1 }),
        ("incompatible-versions", { $0.growth.counts.values["dropped-incompatible-versions"] = 1 }),
        ("foreign-packets", { $0.growth.counts.values["dropped-packet-no-key-fits"] = 10 }),
        ("packets-dropped", { $0.growth.counts.values["dropped-packet-malformed"] = 700 }),
        ("descriptors-low", { ($0.openDescriptors, $0.maximumDescriptors) = (900, 1_024) }),
        ("certificate-expires", { $0.certificateTime = .seconds(13 * 86_400) }),
        ("certificate-expires", { $0.certificateTime = .zero }),
        ("connections-refused", { $0.growth.counts.values["http-connections-refused"] = 1 }),
        ("messages-waiting", { $0.queues.values["messages-waiting"] = 1_001 }),
        (
            "messages-failing",
            { $0.growth.counts.values = ["copies-lane-sent": 50, "copies-lane-timed-out": 10] }
        ),
        ("journal-failing", { $0.stored = .init(trouble: "the disk is full") }),
        ("dead-letters", { $0.stored = .init(deadLetters: 1) }),
        ("consumer-behind", { $0.stored = .init(consumers: [consumer(idle: 3_600)]) }),
        (
            "consumer-behind",
            {
                $0.stored = .init(
                    consumers: [consumer()],
                    backlog: Amount(messages: 9, bytes: 900 << 20)
                )
            }
        ),
        (
            "consumer-stuck",
            { $0.stored = .init(stuck: [.init(name: "c", isAbsent: true, messages: 1)]) }
        ),
        ("messages-lost", { $0.stored = .init(consumers: [consumer(sinceLoss: 3_599)]) }),
        ("messages-unread", { $0.stored = .init(unread: unread(idle: 60), hasHadReader: false) }),
        ("messages-unread", { $0.stored = .init(unread: unread(idle: 3_600)) }),
        ("inbox-full", { ($0.stored, $0.queues.values["inbox-full"]) = (.init(), 1) }),
        (
            "messages-expired",
            { ($0.stored, $0.growth.counts.values["outbox-expired"]) = (.init(), 1) }
        ),
        ("access-log-failing", { $0.growth.counts.values["access-log-lost-lines"] = 1 }),
        ("outbox-filling", { $0.stored = .init(outbox: [(recipient(60_000), .memberAway)]) }),
        ("outbox-blocked", { $0.stored = .init(outbox: [(recipient(1), .inboxFull)]) }),
    ]

    private static func consumer(idle: Int = 0, sinceLoss: Int? = nil) -> ConsumerStatus {
        ConsumerStatus(
            name: "billing",
            next: 1,
            leased: 0,
            behind: 9,
            lost: sinceLoss == nil ? 0 : 5,
            sinceLoss: sinceLoss.map { .seconds($0) },
            idle: .seconds(idle)
        )
    }

    private static func unread(idle: Int) -> UnreadMessages {
        var unread = UnreadMessages()
        unread.topics = [.init(name: "mail", messages: 9, idle: .seconds(idle))]
        return unread
    }

    private static func recipient(_ messages: Int) -> OutboxRecipient {
        let held = Amount(messages: messages, bytes: 99)
        return OutboxRecipient(name: "web2", held: held, age: .zero, timeLeft: .seconds(60))
    }

    @Test func `a backlog that moves, and a loss of long ago, are no finding`() {
        let codes = Self.codes {
            $0.stored = .init(
                consumers: [Self.consumer(idle: 3_599, sinceLoss: 3_600)],
                backlog: Amount(messages: 9, bytes: 500 << 20),
                unread: Self.unread(idle: 3_599),
                outbox: [(Self.recipient(40_000), .sending)]
            )
        }
        #expect(codes.isEmpty)
    }

    @Test(arguments: troubles.indices)
    func `what is full, failing or slow is one finding`(index: Int) {
        #expect(Self.codes(Self.troubles[index].1) == [Self.troubles[index].0])
    }

    @Test func `a busy node that is well has no finding`() {
        let codes = Self.codes { node in
            node.healthScore = 2
            node.queues.values = ["messages-waiting": 900, "outbox-messages": 40_000]
            node.growth.counts.values = [
                "pauses": 1, "refutations": 9, "dropped-packet-malformed": 500,
                "dropped-packet-label-mismatch": 5, "copies-lane-sent": 1_000,
                "copies-lane-timed-out": 20, "dropped-unawaited-acks": 900,
            ]
            (node.openDescriptors, node.maximumDescriptors) = (500, 1_024)
            node.stored = .init(consumers: [Self.consumer()])
        }
        #expect(codes == [])
    }

    @Test func `descriptors are an error only when they have run out`() {
        for (open, severity) in [(UInt64(900), "warning"), (1_024, "error")] {
            var node = Figures()
            (node.openDescriptors, node.maximumDescriptors) = (open, 1_024)
            #expect(node.findings.map(\.severity) == [severity])
        }
    }

    @Test func `failed messages are only a note once they have stopped failing`() {
        let recent = RecentCounts(start: .origin)
        recent.add(["copies-lane-timed-out": 20], at: .origin + .seconds(120))
        for (failed, severity) in [(UInt64(21), "warning"), (20, "note")] {
            var node = Figures()
            node.growth = recent.growth(
                to: ["copies-lane-timed-out": failed],
                at: .origin + .seconds(240)
            )
            #expect(node.findings.map(\.severity) == [severity])
        }
    }

    @Test(arguments: [(2, 239, "warning"), (2, 240, "note"), (3, 240, "warning")])
    func `pauses are a note after two minutes without one`(
        pauses: Int,
        seconds: Int,
        severity: String
    ) {
        let recent = RecentCounts(start: .origin)
        recent.add(["pauses": 2], at: .origin + .seconds(120))
        var node = Figures()
        node.growth = recent.growth(to: ["pauses": UInt64(pauses)], at: .origin + .seconds(seconds))
        #expect(node.findings.map(\.severity) == [severity])
    }

    @Test func `pauses and lost packets of a cluster's start are notes, until more come`() {
        let recent = RecentCounts(start: .origin)
        func severities(_ count: UInt64, after seconds: Int, isForming: Bool) -> [String] {
            var node = Figures()
            node.growth = recent.growth(
                to: [CountName.pauses.text: count, CountName.packetsOverrun.text: count],
                at: .origin + .seconds(seconds),
                isForming: isForming
            )
            return node.findings.map(\.severity)
        }
        #expect(severities(9, after: 60, isForming: true) == ["warning", "warning"])
        #expect(severities(9, after: 90, isForming: false) == ["note", "note"])
        #expect(severities(11, after: 120, isForming: false) == ["warning", "warning"])
    }

    @Test func `a node that has not joined says why, for each address`() {
        var statistics = Figures()
        statistics.uptime = .seconds(3)
        var readiness = Node.Readiness(wantsToJoin: true, hasJoined: false, isLeaving: false)
        readiness.joinFailures = ["a:7946: connection refused", "b:7946: no answer"]
        statistics.readiness = readiness
        let finding = statistics.findings.first
        #expect(finding?.summary.hasSuffix(" since its start. a:7946: connection refused.") == true)
        #expect(finding?.evidence == ["a:7946: connection refused.", "b:7946: no answer."])
    }

    @Test func `a node that has just started, or leaves, may still be without its cluster`() {
        let alone = Node.Readiness(wantsToJoin: true, hasJoined: false, isLeaving: false)
        #expect(Self.codes { ($0.readiness, $0.uptime) = (alone, .seconds(1)) } == [])
        let leaving = Node.Readiness(wantsToJoin: true, hasJoined: true, isLeaving: true)
        #expect(Self.codes { $0.readiness = leaving } == [])
    }

    @Test func `a poor health score is no finding while silent members explain it`() {
        #expect(Self.codes { ($0.healthScore, $0.hasSilentMembers) = (5, true) } == [])
    }

    @Test func `what a node has counted during its start is recent`() {
        let growth = RecentCounts(start: .origin).growth(to: ["outbox-expired": 40], at: .origin)
        #expect(growth.counts.values == ["outbox-expired": 40])
    }

    @Test func `counters count by what they have grown in ten minutes`() {
        let recent = RecentCounts(start: .origin)
        let start = Instant.origin
        for sample in 0..<12 {
            recent.add(
                ["pauses": UInt64(sample), "dropped-a": 7, "gossip-rounds": 99],
                at: start + .seconds(120 * sample)
            )
        }
        let growth = recent.growth(
            to: ["pauses": 28, "dropped-a": 7, "dropped-b": 3, "gossip-rounds": 500],
            at: start + .seconds(1_350)
        )
        #expect(growth.counts.values == ["pauses": 22, "dropped-b": 3, "gossip-rounds": 401])
        #expect(growth.period == .seconds(630))
        #expect(growth.counts.all(.dropped).map(\.rest) == ["b"])
    }
}
