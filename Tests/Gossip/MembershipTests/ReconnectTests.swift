// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// Finding again who was lost.
@Suite(.scoped) struct ReconnectTests {
    private var persistent: MembershipSettings {
        var settings = MembershipSettings.still
        settings.reconnectInterval = .seconds(30)
        settings.reconnectTimeout = .seconds(600)
        return settings
    }

    /// A question whether a lost member lives.
    private struct Question {
        let at: Instant
        let name: MemberName
        let request: StreamRequest
    }

    /// The questions until `end`, each answered by `answer`, and the members that were given up.
    ///
    /// The living answer every probe.
    private func search(
        _ participant: inout Participant,
        until end: Instant,
        _ answer: (inout Participant, Question) -> Void = { $0.fail($1.request.id, at: $1.at) }
    ) -> (questions: [Question], abandoned: [MemberName]) {
        var questions: [Question] = []
        var abandoned: [MemberName] = []
        while let next = participant.nextDeadline, next <= end {
            let outputs = participant.advance(to: next)
            for request in outputs.streams {
                guard case .ping(let ping, _) = request.purpose else { continue }
                let question = Question(at: next, name: ping.node, request: request)
                questions.append(question)
                answer(&participant, question)
            }
            for ping in outputs.pings {
                let ack = Ack(sequenceNumber: ping.sequenceNumber)
                _ = participant.receive(.ack(ack), from: home(99), at: next)
            }
            for case .abandoned(let name) in outputs.changes { abandoned.append(name) }
            participant.checkInvariants()
        }
        return (questions, abandoned)
    }

    private func kill(_ participant: inout Participant, _ number: UInt8, at time: Instant = .origin)
    {
        let dead = Dead(incarnation: 1, node: MemberName("n\(number)"), from: "n9")
        _ = participant.receive(.dead(dead), from: home(99), at: time)
    }

    @Test
    func `the dead are asked in turn, long after they were forgotten, until they are given up`() {
        var settings = persistent
        settings.reconnectTimeout = .seconds(4_230)
        var participant = Participant.fixture(settings, peers: 3)
        _ = participant.start(at: .origin)
        kill(&participant, 0)
        kill(&participant, 1)
        let recent = search(&participant, until: .seconds(3_600)).questions
        let (questions, abandoned) = search(&participant, until: .seconds(5_000))
        #expect(participant["n0"] == nil)
        #expect(participant["n1"] == nil)
        #expect(abandoned.sorted() == ["n0", "n1"])
        #expect(participant.lostMembers.isEmpty && participant.nextReconnect == nil)
        // Every 30 to 45 s.
        #expect((14...22).contains(questions.count))
        for question in questions {
            #expect(question.request.to == home(question.name == "n0" ? 10 : 11))
        }
        for (earlier, later) in zip(questions, questions.dropFirst()) {
            let pause = later.at - earlier.at
            #expect(pause >= .seconds(30) && pause < .seconds(45) && earlier.name != later.name)
        }
        #expect(participant.statistics.reconnects == recent.count + questions.count)
    }

    @Test func `a member that has just died is asked often, also behind older dead ones`() {
        var settings = persistent
        settings.reconnectTimeout = .seconds(86_400)
        var participant = Participant.fixture(settings, peers: 7)
        _ = participant.start(at: .origin)
        for number in 1...5 as ClosedRange<UInt8> { kill(&participant, number) }
        _ = search(&participant, until: .seconds(120))
        kill(&participant, 0, at: .seconds(120))
        let questions = search(&participant, until: .seconds(3_700)).questions
        let times = [.seconds(120)] + questions.filter { $0.name == "n0" }.map(\.at)
        #expect(
            zip(times, times.dropFirst() + [.seconds(3_700)]).allSatisfy { $1 - $0 <= .seconds(4) }
        )
        let (first, last) = (
            times.count { $0 < .seconds(150) }, times.count { $0 > .seconds(3_670) }
        )
        #expect(first >= 18 && last <= 12)
    }

    @Test(arguments: [(peers: 41, most: 9), (peers: 200, most: 2)] as [(UInt8, Int)])
    func `in a large cluster each member asks less often`(peers: UInt8, most: Int) {
        var participant = Participant.fixture(persistent, peers: peers)
        _ = participant.start(at: .origin)
        kill(&participant, 0)
        #expect((1...most).contains(search(&participant, until: .seconds(65)).questions.count))
    }

    @Test(arguments: [(isMember: true, count: 3), (isMember: false, count: 1)])
    func `an address that answers without a return is asked only in turn`(
        isMember: Bool,
        count: Int
    ) {
        var participant = Participant.fixture(persistent, peers: 2)
        _ = participant.start(at: .origin)
        kill(&participant, 0)
        let (questions, _) = search(&participant, until: .seconds(29)) { participant, question in
            let (stream, at) = (question.request.id, question.at)
            guard isMember else { return participant.fail(stream, isAnswered: true, at: at) }
            _ = participant.receive(streamAck: Ack(sequenceNumber: 1), for: stream, at: at)
        }
        #expect(questions.count == count)
    }

    @Test func `one who answers under its name is offered a push/pull`() throws {
        var participant = Participant.fixture(persistent, peers: 2)
        kill(&participant, 0)
        var offers: [StreamRequest] = []
        _ = search(&participant, until: .seconds(45)) { participant, question in
            let ack = Ack(sequenceNumber: 1)
            offers +=
                participant.receive(streamAck: ack, for: question.request.id, at: question.at)
                .streams
        }
        #expect(offers.map(\.to) == [home(10)])
        #expect(offers.map(\.purpose) == [.pushPull(join: true)])
    }

    @Test func `where somebody else answers three times in a row nobody is asked any more`() {
        var participant = Participant.fixture(persistent, peers: 2)
        kill(&participant, 0)
        var answers = [true, true, false, true, true, true]
        let (questions, _) = search(&participant, until: .seconds(590)) { participant, question in
            participant.fail(
                question.request.id,
                isAnswered: answers.removeFirst(),
                at: question.at
            )
        }
        #expect(questions.count == 6)
        // It is remembered all the same: it may have moved, and is given up when its time is over.
        #expect(participant.lostMembers.count == 1)
    }

    @Test func `where another member lives nobody is asked`() {
        var participant = Participant.fixture(persistent, peers: 2)
        kill(&participant, 0)
        let heir = Alive(incarnation: 1, node: "heir", endpoint: home(10))
        _ = participant.receive(.alive(heir), from: home(99), at: .origin)
        #expect(search(&participant, until: .seconds(300)).questions.isEmpty)
    }

    @Test func `who lives again or has left is not asked`() {
        var participant = Participant.fixture(persistent, peers: 2)
        kill(&participant, 0)
        kill(&participant, 1)
        participant.addMember(0, incarnation: 2)
        #expect(participant.lostMembers.count == 1)
        participant.addMember(1, incarnation: 2)
        let goodbye = Dead(incarnation: 2, node: "n1", from: "n1")
        _ = participant.receive(.dead(goodbye), from: home(11), at: .origin)
        #expect(participant.lostMembers.count == 0)
        #expect(search(&participant, until: .seconds(300)).questions.isEmpty)
    }

    @Test func `one who leaves asks nobody, and with an interval or a time of zero nobody does`() {
        var leaver = Participant.fixture(persistent, peers: 1)
        kill(&leaver, 0)
        _ = leaver.leave(at: .origin)
        #expect(search(&leaver, until: .seconds(300)).questions.isEmpty)

        var timeless = persistent
        timeless.reconnectTimeout = .zero
        for settings in [.still, timeless] {
            var quiet = Participant.fixture(settings, peers: 1)
            kill(&quiet, 0)
            #expect(quiet.lostMembers.count == 0)
            #expect(search(&quiet, until: .seconds(300)).questions.isEmpty)
        }
    }

    @Test func `members from before a restart are asked at once, then less and less often`() {
        var participant = Participant.fixture(persistent)
        let former = (0..<3 as Range<UInt8>).map {
            (name: MemberName("n\($0)"), endpoint: home(10 + $0))
        }
        let first = participant.recall(former, at: .origin).streams
        #expect(first.map(\.to) == former.map(\.endpoint))
        for request in first { participant.fail(request.id, at: .origin) }
        // This node is alone, so it asks all of them each time.
        _ = participant.start(at: .origin)
        let (later, _) = search(&participant, until: .seconds(300))
        let times = later.filter { $0.name == "n1" }.map(\.at)
        #expect(later.count == 3 * times.count)
        #expect(times.count { $0 < .seconds(30) } >= 25 && times.count { $0 > .seconds(270) } <= 12)
        #expect(participant.recall([], at: .seconds(300)).isEmpty)
    }

    @Test(.longerWhenAsked, arguments: TestRun.seeds(short: 1, full: 3))
    func `another cluster that starts at the address of a dead member stays another`(seed: UInt64) {
        var cluster = VirtualCluster(4, seed: seed)
        cluster.run(for: .seconds(10))
        cluster.crash(3)
        // The dead are pinged, and receive gossip, for a while.
        cluster.run(for: .seconds(90))
        cluster.boot(3, as: "stranger", joining: 3)
        cluster.boot(4, as: "companion", joining: 3)
        cluster.run(for: .seconds(600))
        #expect(
            cluster.nodes[0].participant.members.map(\.name).sorted() == [
                "node0", "node1", "node2",
            ]
        )
        #expect(
            cluster.nodes[3].participant.members.map(\.name).sorted() == ["companion", "stranger"]
        )
        // The same member at the same address is found again, although it joins nobody.
        cluster.crash(2)
        cluster.run(for: .seconds(90))
        cluster.boot(2, joining: 2)
        cluster.run(for: .seconds(100))
        #expect(cluster.view(0, of: 2) == .alive, "seed \(seed)")
        #expect(cluster.view(2, of: 1) == .alive, "seed \(seed)")
    }

    @Test func `only so many are kept, the newest`() {
        var lost = LostMembers()
        for number in 0..<2_000 {
            let home = home(1, port: UInt16(number))
            lost.insert(MemberName("m\(number)"), at: home, diedAt: .origin)
            lost.checkInvariants()
        }
        #expect(lost.count == LostMembers.limit)
        let next = lost.next(1).map(\.endpoint)
        #expect(next == [home(1, port: UInt16(2_000 - LostMembers.limit))])
    }
}

extension Participant {
    /// A question has failed, because nobody answered or somebody else.
    fileprivate mutating func fail(_ id: StreamID, isAnswered: Bool = false, at now: Instant) {
        #expect(streamFailed(id, isAnswered ? .stranger : .refused, at: now) == [])
    }
}
