// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// What a participant says about why a member's state has changed.
@Suite(.scoped) struct EvidenceTests {
    private static var settings: MembershipSettings {
        var settings = MembershipSettings.still
        settings.reportsEvidence = true
        return settings
    }

    /// A participant whose first probe got no direct answer in time.
    private struct Silence {
        var participant: Participant
        let ping: Ping
        let start: Instant
        /// The members that were asked to ping, in the order of the evidence.
        let helpers: [Member]
        let stream: StreamID

        var target: Member { participant[ping.node]! }

        init(peers: UInt8 = 5, prepare: (inout Participant) -> Void = { _ in }) throws {
            var participant = Participant.fixture(EvidenceTests.settings, peers: peers)
            _ = participant.start(at: .origin)
            participant.empty()
            prepare(&participant)
            start = try #require(participant.nextDeadline)
            ping = try #require(participant.advance(to: start).pings.first)
            let asked = participant.advance(to: start + .milliseconds(500))
            helpers = asked.sent.compactMap { sent in
                guard case .indirectPing = sent.message else { return nil }
                return participant.members.first { $0.endpoint == sent.to }
            }
            stream = try #require(asked.streams.first).id
            #expect(asked.evidence.map(\.fact) == [.pingMissed])
            self.participant = participant
        }

        mutating func ack(from source: Endpoint, after milliseconds: Int) -> [Output] {
            let ack = Ack(sequenceNumber: ping.sequenceNumber)
            return participant.receive(.ack(ack), from: source, at: time(milliseconds))
        }

        mutating func nack(from source: Endpoint, after milliseconds: Int) -> [Output] {
            let nack = Nack(sequenceNumber: ping.sequenceNumber)
            return participant.receive(.nack(nack), from: source, at: time(milliseconds))
        }

        func time(_ milliseconds: Int) -> Instant { start + .milliseconds(milliseconds) }

        /// The evidence of this probe, with one answer for each helper.
        func probe(
            _ answers: [ProbeEvidence.Helper.Answer],
            _ streamPing: ProbeEvidence.StreamPing,
            failed: Bool,
            after milliseconds: Int
        ) -> ProbeEvidence {
            var probe = ProbeEvidence(
                helpers: zip(helpers, answers).map { helper, answer in
                    .init(name: helper.name, endpoint: helper.endpoint, answer: answer)
                }
            )
            probe.streamPing = streamPing
            probe.isFailed = failed
            probe.duration = .milliseconds(milliseconds)
            return probe
        }
    }

    @Test func `a killed member is refused, and a helper's late word is added`() throws {
        var silence = try Silence()
        let refused = silence.participant
            .streamFailed(silence.stream, .refused, at: silence.time(501))
        #expect(refused == [])
        _ = silence.nack(from: silence.helpers[1].endpoint, after: 999)
        let verdict = silence.participant.advance(to: silence.time(1_000))
        let first = silence.probe(
            [.silent, .nack, .silent],
            .failed(.refused),
            failed: true,
            after: 1_000
        )
        #expect(verdict.evidence.map(\.fact) == [.probeMissed(first, isUpdate: false)])
        #expect(verdict.evidence.first?.name == silence.ping.node)
        #expect(verdict.evidence.first?.endpoint == silence.target.endpoint)
        #expect(verdict.isExplained)
        #expect(silence.nack(from: silence.helpers[0].endpoint, after: 1_001) == [])
        let last = silence.nack(from: silence.helpers[2].endpoint, after: 1_002)
        let all = silence.probe(
            [.nack, .nack, .nack],
            .failed(.refused),
            failed: true,
            after: 1_000
        )
        #expect(last.evidence.map(\.fact) == [.probeMissed(all, isUpdate: true)])
        #expect(silence.participant.record == nil)
    }

    @Test func `a member that only others reach by packets is alive, each time with evidence`()
        throws
    {
        var silence = try Silence()
        #expect(silence.ack(from: silence.helpers[0].endpoint, after: 502).evidence == [])
        #expect(silence.nack(from: silence.helpers[2].endpoint, after: 503) == [])
        let ack = Ack(sequenceNumber: silence.ping.sequenceNumber)
        let answered = silence.participant
            .receive(streamAck: ack, for: silence.stream, at: silence.time(504))
        #expect(answered == [])
        // The helper that says nothing is not waited for longer than it may take.
        let outputs = silence.participant.run(until: silence.time(2_000))
        let probe = silence.probe([.ack, .silent, .nack], .answered, failed: false, after: 502)
        #expect(outputs.evidence.first?.fact == .probeMissed(probe, isUpdate: false))
        #expect(silence.target.state == .alive)
    }

    @Test func `a member that answers over a stream alone has not failed`() throws {
        var silence = try Silence(peers: 1)
        let ack = Ack(sequenceNumber: silence.ping.sequenceNumber)
        _ = silence.participant
            .receive(streamAck: ack, for: silence.stream, at: silence.time(501))
        let verdict = silence.participant.advance(to: silence.time(1_000))
        let probe = silence.probe([], .answered, failed: false, after: 1_000)
        #expect(verdict.evidence.first?.fact == .probeMissed(probe, isUpdate: false))
        #expect(verdict.changes == [])
    }

    @Test(arguments: [StreamFault.timedOut, .unanswered, .noRoute, .stranger])
    func `where nobody answers, the stream tells why`(fault: StreamFault) throws {
        var silence = try Silence()
        _ = silence.participant.streamFailed(silence.stream, fault, at: silence.time(1_000))
        let verdict = silence.participant.advance(to: silence.time(1_000))
        let probe = silence.probe(
            [.silent, .silent, .silent],
            .failed(fault),
            failed: true,
            after: 1_000
        )
        #expect(verdict.evidence.first?.fact == .probeMissed(probe, isUpdate: false))
        #expect(verdict.isExplained)
        // Nobody says any more, so it is not reported again.
        let later = silence.participant.run(until: silence.time(1_499))
        #expect(later.evidence == [])
    }

    @Test func `a stream that this machine could not open proves nothing`() throws {
        var silence = try Silence(peers: 1)
        _ = silence.participant.streamFailed(silence.stream, .local, at: silence.time(500))
        let verdict = silence.participant.advance(to: silence.time(1_000))
        let probe = silence.probe([], .notTried, failed: true, after: 1_000)
        #expect(verdict.evidence.first?.fact == .probeMissed(probe, isUpdate: false))
    }

    @Test func `a helper behind another port is recognised by its address, a stranger is not`()
        throws
    {
        var silence = try Silence()
        var source = silence.helpers[0].endpoint
        source.port += 1
        _ = silence.nack(from: source, after: 900)
        _ = silence.nack(from: home(200), after: 901)
        #expect(
            silence.participant.record?.evidence.helpers.map(\.answer) == [
                .nack, .silent, .silent,
            ]
        )
    }

    @Test func `a late answer of the member itself is no missed probe`() throws {
        var silence = try Silence()
        let outputs = silence.ack(from: silence.target.endpoint, after: 700)
        #expect(outputs.evidence.map(\.fact) == [.answeredLate])
        #expect(silence.participant.record == nil)
    }

    @Test func `who leaves during a probe owes no answer`() throws {
        var silence = try Silence()
        let goodbye = Dead(incarnation: 1, node: silence.ping.node, from: silence.ping.node)
        _ = silence.participant
            .receive(.dead(goodbye), from: silence.target.endpoint, at: silence.time(600))
        #expect(silence.participant.advance(to: silence.time(1_000)).evidence == [])
    }

    @Test func `the own state is part of the evidence`() throws {
        var silence = try Silence { participant in
            participant.awareness.adjust(by: 2)
            // A minute in which this process did not run.
            _ = participant.advance(to: participant.nextDeadline! + .seconds(60))
            participant.probe = nil
        }
        let verdict = silence.participant.run(until: silence.time(3_000))
        guard case .probeMissed(let probe, _)? = verdict.evidence.first?.fact else {
            Issue.record("\(verdict.evidence)")
            return
        }
        #expect(probe.healthScore == 2)
        #expect(probe.pause == .seconds(60))
        #expect(probe.duration == .seconds(3))
    }
}

/// What others say about a member, and what it says itself.
@Suite(.scoped) struct AccusationEvidenceTests {
    private func participant(peers: UInt8 = 9) -> Participant {
        var settings = MembershipSettings.still
        settings.reportsEvidence = true
        return .fixture(settings, peers: peers)
    }

    private func suspect(from accuser: MemberName) -> Message {
        .suspect(Suspect(incarnation: 1, node: "n0", from: accuser))
    }

    @Test func `who accuses and who confirms is told, once each`() {
        var participant = participant()
        let first = participant.receive(suspect(from: "n5"), from: home(99), at: .origin)
        #expect(first.evidence.map(\.fact) == [.accused(by: "n5")])
        #expect(first.isExplained)
        #expect(participant.receive(suspect(from: "n5"), from: home(99), at: .origin) == [])
        let second = participant.receive(suspect(from: "n6"), from: home(99), at: .origin)
        #expect(second.evidence.map(\.fact) == [.accused(by: "n6")])
    }

    @Test func `an accusation in a table has no name`() throws {
        var participant = participant()
        let state = PushNodeState(
            name: "n0",
            endpoint: home(10),
            metadata: [],
            incarnation: 1,
            state: Int(MemberState.dead.rawValue),
            versions: participant.versions
        )
        let table = PushPull(join: false, nodes: [state])
        let outputs = try participant.receive(table, at: .origin)
        #expect(outputs.evidence.map(\.fact) == [.accused(by: "")])
        #expect(outputs.isExplained)
    }

    @Test func `a suspicion that runs out says after how long, and who shared it`() {
        var participant = participant()
        _ = participant.receive(suspect(from: "n5"), from: home(99), at: .origin)
        _ = participant.receive(suspect(from: "n6"), from: home(99), at: .seconds(1))
        let outputs = participant.advance(to: .seconds(11.381))
        let expiry = HealthObservation.Fact.suspicionExpired(
            after: .milliseconds(11_381),
            confirmations: 1
        )
        #expect(outputs.evidence.map(\.fact) == [expiry])
        #expect(outputs.changes.map(\.isDeath) == [true])
        #expect(outputs.isExplained)
    }

    @Test func `who declares a member dead is told, a goodbye needs no witness`() {
        var participant = participant()
        let death = Dead(incarnation: 1, node: "n0", from: "n5")
        let outputs = participant.receive(.dead(death), from: home(99), at: .origin)
        #expect(outputs.evidence.map(\.fact) == [.declaredDead(by: "n5")])
        #expect(outputs.isExplained)
        let goodbye = Dead(incarnation: 1, node: "n1", from: "n1")
        #expect(participant.receive(.dead(goodbye), from: home(11), at: .origin).evidence == [])
    }

    @Test func `a member that contradicts its suspicion or its death is quoted, a new one is not`()
    {
        var participant = participant()
        _ = participant.receive(suspect(from: "n5"), from: home(99), at: .origin)
        let back = participant.receive(.alive(.from(0, 2)), from: home(99), at: .origin)
        #expect(back.evidence.map(\.fact) == [.refuted])
        #expect(back.isExplained)
        let death = Dead(incarnation: 2, node: "n0", from: "n5")
        _ = participant.receive(.dead(death), from: home(99), at: .origin)
        let again = participant.receive(.alive(.from(0, 3)), from: home(99), at: .origin)
        #expect(again.evidence.map(\.fact) == [.refuted])
        let newcomer = participant.receive(.alive(.from(100)), from: home(99), at: .origin)
        #expect(newcomer.changes.count == 1)
        #expect(newcomer.evidence == [])
    }

    @Test func `nothing is told unless it is asked for`() {
        var participant = Participant.fixture(peers: 9)
        _ = participant.start(at: .origin)
        var outputs = participant.receive(suspect(from: "n5"), from: home(99), at: .origin)
        outputs += participant.receive(suspect(from: "n6"), from: home(99), at: .origin)
        while participant.count(of: .dead) < 3, let next = participant.nextDeadline {
            outputs += participant.advance(to: next)
            #expect(participant.record == nil)
        }
        #expect(outputs.evidence == [])
    }
}

extension [Output] {
    var evidence: [HealthObservation] {
        compactMap { if case .observed(let evidence) = $0 { evidence } else { nil } }
    }

    /// Whether evidence about the same member comes right before each suspicion, recovery and
    /// death.
    var isExplained: Bool {
        indices.allSatisfy { index in
            guard case .report(let change) = self[index] else { return true }
            switch change {
            case .suspected(let member), .recovered(let member), .died(let member):
                guard index > 0, case .observed(let evidence) = self[index - 1] else {
                    return false
                }
                return evidence.name == member.name
            default: return true
            }
        }
    }
}
