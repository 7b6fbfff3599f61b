// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// One participant among a thousand members that go silent and come back, for an hour.
///
/// The members are numbers that answer pings while they are up. So the hour takes seconds, where
/// a thousand participants would take days.
private struct FlappingCluster {
    static let members = 1_000

    private struct Neighbour {
        var isUp = true
        var incarnation: Incarnation = 1
    }

    private(set) var participant: Participant
    private(set) var now = Instant.origin
    private(set) var missedProbes = 0
    private(set) var observations = 0
    private(set) var deaths = 0
    private var neighbours = [Neighbour](repeating: Neighbour(), count: members)
    private var random = SplitMix64(seed: 17)

    init() {
        var settings = MembershipSettings.lan
        settings.reportsEvidence = true
        settings.gossipInterval = .seconds(1)
        settings.pushPullInterval = .zero
        participant = Participant(
            name: "self",
            endpoint: home(1),
            metadata: [],
            settings: settings,
            seed: 17,
            at: .origin
        )
        for number in 0..<Self.members { tell(.alive(alive(number))) }
        handle(participant.start(at: now))
    }

    private func endpoint(_ number: Int) -> Endpoint {
        let address = AddressBytes(10, 1, UInt8(number >> 8), UInt8(number & 255))
        return Endpoint(address: address, port: 7_946)
    }

    private func number(at endpoint: Endpoint) -> Int? {
        guard endpoint.address[1] == 1 else { return nil }
        return Int(endpoint.address[2]) << 8 | Int(endpoint.address[3])
    }

    private func name(_ number: Int) -> MemberName { MemberName("n\(number)") }

    private func alive(_ number: Int) -> Alive {
        Alive(
            incarnation: neighbours[number].incarnation,
            node: name(number),
            endpoint: endpoint(number)
        )
    }

    private mutating func tell(_ message: Message) {
        handle(participant.receive(message, from: home(99), at: now))
    }

    /// Runs until `end`; each second, `flaps` members change between up and down.
    mutating func run(until end: Instant, flaps: Int) {
        while now < end {
            for _ in 0..<flaps { flap(random.index(below: Self.members)) }
            let second = now + .seconds(1)
            while let next = participant.nextDeadline, next <= second {
                now = max(now, next)
                handle(participant.advance(to: now))
            }
            now = second
        }
    }

    /// A member goes down, and two others notice it; or it comes back, and refutes.
    private mutating func flap(_ number: Int) {
        neighbours[number].isUp.toggle()
        guard neighbours[number].isUp else {
            for accuser in 1...2 {
                let suspect = Suspect(
                    incarnation: neighbours[number].incarnation,
                    node: name(number),
                    from: name((number + accuser) % Self.members)
                )
                tell(.suspect(suspect))
            }
            return
        }
        let known = participant[name(number)]?.incarnation ?? 0
        let last = max(known, neighbours[number].incarnation).rawValue
        neighbours[number].incarnation = Incarnation(rawValue: last + 1)
        tell(.alive(alive(number)))
    }

    private mutating func handle(_ outputs: [Output]) {
        #expect(outputs.isExplained)
        for output in outputs {
            switch output {
            case .sendPacket(let payload, let endpoint, _): answer(payload, at: endpoint)
            case .openStream(let stream, let endpoint, .ping(let ping, _)):
                guard let number = number(at: endpoint) else { continue }
                let ack = Ack(sequenceNumber: ping.sequenceNumber)
                handle(
                    neighbours[number].isUp
                        ? participant.receive(streamAck: ack, for: stream, at: now)
                        : participant.streamFailed(stream, .refused, at: now)
                )
            case .observed(let evidence):
                observations += 1
                if case .probeMissed = evidence.fact { missedProbes += 1 }
            case .report(let change): if change.isDeath { deaths += 1 }
            default: break
            }
        }
    }

    /// Answers a ping, direct or indirect, in the name of a member that is up.
    private mutating func answer(_ payload: [UInt8], at endpoint: Endpoint) {
        var types: [MessageType] = []
        Compound.forEachType(in: payload) { if types.count < 2 { types.append($0) } }
        guard types.contains(.ping) || types.contains(.indirectPing),
            let receiver = number(at: endpoint), neighbours[receiver].isUp
        else { return }
        switch PacketDecoder().decode(payload).messages.first {
        case .ping(let ping):
            let ack = Message.ack(Ack(sequenceNumber: ping.sequenceNumber))
            handle(participant.receive(ack, from: endpoint, at: now))
        case .indirectPing(let ping):
            guard let target = number(at: ping.target) else { return }
            let answer =
                neighbours[target].isUp
                ? Message.ack(Ack(sequenceNumber: ping.sequenceNumber))
                : Message.nack(Nack(sequenceNumber: ping.sequenceNumber))
            handle(participant.receive(answer, from: endpoint, at: now))
        default: break
        }
    }
}

@Suite(.scoped) struct FlappingTests {
    /// An hour in `scripts/test --peers`.
    private static let minutes = TestRun.isFull ? 60 : 5

    @Test(.longerWhenAsked) func `a thousand members that flap for an hour leave nothing behind`() {
        var cluster = FlappingCluster()
        for minute in 1...Self.minutes {
            cluster.run(until: .seconds(Double(minute) * 60), flaps: 4)
            var participant = cluster.participant
            participant.checkInvariants()
            #expect(participant.memberCount <= FlappingCluster.members + 1)
            #expect(participant.queuedBroadcasts <= FlappingCluster.members + 1)
            #expect(participant.runningSuspicions <= FlappingCluster.members)
            #expect(participant.accusationsRepeated.count <= FlappingCluster.members)
            #expect(participant.claims.isEmpty)
        }
        #expect(cluster.deaths > 15 * Self.minutes)
        #expect(cluster.missedProbes > Self.minutes)
        // A probe is reported twice at most; a flap has four facts: two accusers, its end, its
        // refutation.
        #expect(cluster.missedProbes <= 2 * cluster.participant.statistics.probes)
        #expect(cluster.observations - cluster.missedProbes < Self.minutes * 60 * 4 * 4)
        // Without further changes nothing stays but the table and the dead that are looked for.
        cluster.run(until: .seconds(Double(Self.minutes) * 60 + 1_200), flaps: 0)
        #expect(cluster.participant.runningSuspicions == 0)
        #expect(cluster.participant.queuedBroadcasts == 0)
        #expect(cluster.participant.lostMembers.count <= LostMembers.limit)
    }
}
