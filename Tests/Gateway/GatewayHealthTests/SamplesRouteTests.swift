// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Reactor
import ServiceRouting
import TestSupport
import Testing

@testable import GatewayHealth
@testable import GatewayTestSupport
@testable import Memberlist

/// `GET /samples`, and the samples behind it.
@Suite(.scoped) struct SamplesRouteTests {
    private static let now = UnixTime.now.milliseconds

    /// What a node says that was started `uptime` ago.
    private static func activity(
        after uptime: Duration,
        sent: UInt64 = 0,
        losses: UInt64 = 0,
        roundTrips: [Duration] = []
    ) -> NodeActivity {
        NodeActivity(
            atUnixMilliseconds: now - 600_000 + Int64(uptime / .milliseconds(1)),
            uptime: uptime,
            messagesSent: sent,
            losses: losses,
            roundTrips: roundTrips
        )
    }

    @Test func `a sample tells what has changed since the one before`() async throws {
        try await ServedNode.run { served in
            let node = served.node
            node.publish(
                MemberSnapshot(
                    version: 18,
                    localName: "node1",
                    members: [Member("node1"), Member("node2", .dead), Member("node3", .left)]
                )
            )
            node.measure(
                Self.activity(
                    after: .seconds(10),
                    sent: 25,
                    losses: 1,
                    roundTrips: [.microseconds(900), .microseconds(400), .microseconds(500)]
                )
            )
            node.measure(Self.activity(after: .seconds(30), sent: 35, losses: 4))
            let body: SamplesBody = try served.ask("GET /samples").decoded()
            #expect(body.from == Timestamp.rfc3339(unixMilliseconds: Self.now - 590_000))
            #expect(body.seconds == [0, 20])
            #expect(body.alive == [1, 1] && body.suspect == [0, 0] && body.dead == [1, 1])
            #expect(body.sentPerSecond == [2.5, 0.5])
            #expect(body.receivedPerSecond == [0, 0])
            #expect(body.dropped == [1, 3])
            #expect(body.rttMedianMs == [0.5, nil] && body.rttSlowestMs == [0.9, nil])
            #expect(body.cpuPercent.count == 2 && body.cpuPercent.allSatisfy { $0 >= 0 })
            #expect(body.residentBytes.allSatisfy { $0 > 1_000_000 })
            #expect(body.servedPerSecond == [nil, nil] && body.backlogs == [])
        }
    }

    @Test func `visitors are rates, and a queue that was not counted has no value`() throws {
        let empty = MemberSnapshot(version: 1, localName: "node1", members: [])
        let (step, asked) = (Counted(), Counted())
        let sampler = Sampler(
            members: { empty },
            received: { 0 },
            visitors: {
                var totals = VisitorTotals()
                let count = UInt64(step.value * step.value * 10)
                (totals.served, totals.refused) = (count, 2 * count)
                (totals.failed, totals.gone) = (3 * count, 4 * count)
                return totals
            },
            queues: {
                defer { asked.add(1) }
                return step.value == 2 ? nil : [Self.queue("orders", step.value)]
            }
        )
        for number in 1...3 {
            step.add(1)
            sampler.add(Self.activity(after: .seconds(10 * number)))
            try eventually {
                asked.value == number
                    && (number == 2
                        || sampler.body(since: 0).backlogs.first?.waiting.last == number)
            }
        }
        let body = sampler.body(since: 0)
        #expect(body.servedPerSecond == [1, 3, 5] && body.refusedPerSecond == [2, 6, 10])
        #expect(body.failedPerSecond == [3, 9, 15] && body.gonePerSecond == [4, 12, 20])
        #expect(body.backlogs == [.init(queue: "orders", waiting: [1, nil, 3])])
        #expect(sampler.body(since: Self.now - 585_000).backlogs.first?.waiting == [nil, 3])
    }

    private static func queue(_ name: String, _ waiting: Int, at holder: String = "node1")
        -> QueueBody
    {
        var queue = QueueBody(name: name)
        queue.waiting = waiting
        queue.holders = [holder]
        return queue
    }

    @Test func `an emptied queue has no backlog, and that of another member is not known`() {
        var history = BacklogHistory()
        let counts: [[QueueBody]] = [
            [], [Self.queue("a", 7), Self.queue("b", 0, at: "node2")], [],
            [Self.queue("a", 0, at: "node2")],
        ]
        for (sample, queues) in counts.enumerated() {
            history.add(queues, at: "node1", sample: UInt32(sample))
        }
        #expect(history.columns(0..<4) == [.init(queue: "a", waiting: [nil, 7, 0, nil])])
        history.remove(before: 2)
        #expect(history.columns(2..<4) == [])
    }

    @Test func `of any number of queues, those with the highest peaks are kept`() {
        var history = BacklogHistory()
        history.add([Self.queue("first", 500)], at: "node1", sample: 0)
        for sample in UInt32(1)...20 {
            let queues = (0..<200).map { Self.queue("q\(sample)-\($0)", $0) }
            history.add(queues, at: "node1", sample: sample)
        }
        history.add([Self.queue("last", 300)], at: "node1", sample: 21)
        let names = history.columns(0..<22).map(\.queue)
        #expect(names.count == BacklogHistory.limit && names.starts(with: ["first", "last"]))
    }

    @Test func `before the first sample every column is empty`() async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /samples?since=3h")
            #expect(answer.status == 200)
            #expect(answer.body.hasPrefix(#"{"seconds":[],"alive":[],"#))
            #expect(try answer.decoded(SamplesBody.self) == SamplesBody())
        }
    }

    @Test func `only the newest samples are shown to whoever asks for a shorter time`()
        async throws
    {
        try await ServedNode.run { served in
            let now = UnixTime.now.milliseconds
            for hour in 0..<5 {
                let time = now - Int64(5 - hour) * 3_600_000
                served.node.measure(
                    NodeActivity(atUnixMilliseconds: time, uptime: .seconds(3_600 * (hour + 1)))
                )
            }
            let body: SamplesBody = try served.ask("GET /samples?since=210m").decoded()
            #expect(body.seconds == [0, 3_600, 7_200])
        }
    }

    @Test func `samples older than six hours make room`() {
        let empty = MemberSnapshot(version: 1, localName: "node1", members: [])
        let sampler = Sampler(members: { empty }, received: { 0 })
        for number in 1...Sampler.limit + 5 {
            sampler.add(Self.activity(after: .seconds(10 * number)))
        }
        let body = sampler.body(since: 0)
        #expect(body.seconds.count == Sampler.limit)
        #expect(body.seconds.last == 10 * (Sampler.limit - 1))
        #expect(body.from == Timestamp.rfc3339(unixMilliseconds: Self.now - 600_000 + 60_000))
    }

    @Test(arguments: ["since=", "since=yesterday", "since=1h&since=2h", "after=3"])
    func `what cannot be meant is refused`(query: String) async throws {
        try await ServedNode.run { served in
            let answer = try served.ask("GET /samples?\(query)")
            #expect(answer.status == 400)
            #expect(try answer.decoded(ProblemBody.self).code == "invalid-request")
        }
    }
}
