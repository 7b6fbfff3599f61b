// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Determinism
import TestSupport
import Testing
import Wire

@testable import Membership

/// Replays the lists of algorithms.json that membership computes (protocol §9, §10, §12.1, §13.2).
@Suite(.scoped) struct AlgorithmVectorTests {
    struct Lists: Decodable {
        let awarenessMax8: [[AwarenessStep]]
        let pushPullScale: [PushPullScale]
        let remainingSuspicionTime: [Remaining]
        let retransmitLimit: [Limit]
        let suspicionTimeout: [Timeout]
    }
    struct AwarenessStep: Decodable {
        let delta: Int
        let scaled1SNs: Int64
        let score: Int
    }
    struct PushPullScale: Decodable {
        let intervalNs: Int64
        let n: Int
        let scaledNs: Int64
    }
    struct Remaining: Decodable {
        let elapsedNs: Int64
        let k: Int
        let maxNs: Int64
        let minNs: Int64
        let n: Int
        let remainingNs: Int64
    }
    struct Limit: Decodable {
        let limit: Int
        let mult: Int
        let n: Int
    }
    struct Timeout: Decodable {
        let intervalNs: Int64
        let mult: Int
        let n: Int
        let timeoutNs: Int64
    }

    let lists: Lists

    init() throws { lists = Vectors.file("algorithms", as: Lists.self) }

    @Test func `health moves and scales as in the reference`() {
        #expect(lists.awarenessMax8.count == 2)
        for walk in lists.awarenessMax8 {
            var awareness = Awareness(maximumMultiplier: 8)
            for step in walk {
                awareness.adjust(by: step.delta)
                awareness.checkInvariants()
                #expect(awareness.score == step.score)
                #expect(awareness.scaled(.seconds(1)).nanoseconds == step.scaled1SNs)
            }
        }
    }

    @Test func `push/pulls become rarer as in the reference`() {
        #expect(lists.pushPullScale.count == 54)
        for vector in lists.pushPullScale {
            let pace = PushPullPace.interval(.nanoseconds(vector.intervalNs), members: vector.n)
            #expect(pace.nanoseconds == vector.scaledNs, "\(vector)")
        }
    }

    @Test func `a suspicion has as much time left as in the reference`() {
        #expect(lists.remainingSuspicionTime.count == 50)
        for vector in lists.remainingSuspicionTime {
            let floor = Duration.nanoseconds(vector.minNs)
            let ceiling = Duration.nanoseconds(vector.maxNs)
            let timeout = Suspicion.timeout(
                confirmations: vector.n,
                of: vector.k,
                floor: floor,
                ceiling: ceiling
            )
            #expect(timeout.nanoseconds - vector.elapsedNs == vector.remainingNs, "\(vector)")
        }
    }

    @Test func `news is told as often as in the reference`() {
        #expect(lists.retransmitLimit.count == 70)
        for vector in lists.retransmitLimit {
            let limit = RetransmitLimit.of(members: vector.n, multiplier: vector.mult)
            #expect(limit == vector.limit, "\(vector)")
        }
    }

    @Test func `a suspect has at least the time it has in the reference`() {
        #expect(lists.suspicionTimeout.count == 168)
        for vector in lists.suspicionTimeout {
            let floor = Suspicion.floor(
                multiplier: vector.mult,
                members: vector.n,
                probeInterval: .nanoseconds(vector.intervalNs)
            )
            #expect(floor.nanoseconds == vector.timeoutNs, "\(vector)")
        }
    }

    @Test func `logarithms that must be whole are`() {
        for (index, power) in [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000].enumerated() {
            #expect(NaturalLogarithm.toBaseTen(of: power) == Double(index))
        }
        #expect(NaturalLogarithm.of(4) / NaturalLogarithm.of(2) == 2)
        #expect(abs(NaturalLogarithm.of(2.718281828459045) - 1) < 1e-15)
    }
}

/// Replays queue.json on the broadcast queue (protocol §12.1).
@Suite(.scoped) struct QueueVectorTests {
    struct Script: Decodable {
        let numNodes: Int
        let retransmitLimit: Int
        let retransmitMult: Int
        let referenceBug: String?
        let steps: [Step]
    }
    struct Step: Decodable {
        let op: String
        let finished: [String]
        let numQueued: Int
        let id: String?
        let kind: String?
        let len: Int?
        let name: String?
        let invalidationGroup: String?
        let limit: Int?
        let overhead: Int?
        let result: [String]?
        let maxRetain: Int?
    }

    @Test func `the queue behaves as in the reference, its bug left out`() throws {
        let scripts = Vectors.cases("queue", as: Script.self).filter { $0.referenceBug == nil }
        #expect(scripts.count == 25)
        for script in scripts {
            let limit = RetransmitLimit.of(
                members: script.numNodes,
                multiplier: script.retransmitMult
            )
            #expect(limit == script.retransmitLimit)
            replay(script)
        }
    }

    private func replay(_ script: Script) {
        var queue = BroadcastQueue()
        for (index, step) in script.steps.enumerated() {
            var finished: [Broadcast] = []
            switch step.op {
            case "queue":
                if let replaced = queue.submit(broadcast(step)) { finished = [replaced] }
            case "get":
                let taken = queue.take(
                    budget: step.limit!,
                    overhead: step.overhead!,
                    atMost: .max,
                    transmitLimit: script.retransmitLimit
                )
                finished = taken.finished
                #expect(taken.messages.map(Self.id) == step.result ?? [], "step \(index)")
            case "prune":
                finished = queue.prune(to: step.maxRetain!)
            default:
                Issue.record("no such operation: \(step.op)")
            }
            queue.checkInvariants()
            #expect(finished.map { Self.id($0.bytes) } == step.finished, "step \(index)")
            #expect(queue.count == step.numQueued, "step \(index)")
        }
    }

    /// A plain broadcast that invalidates its group acts like one of that name, in a space of
    /// names of its own.
    private func broadcast(_ step: Step) -> Broadcast {
        let number = UInt8(step.id!.dropFirst())!
        let subject =
            switch step.kind! {
            case "named": MemberName(step.name!)
            case "plain": MemberName("group/" + step.invalidationGroup!)
            default: MemberName?.none
            }
        let rest = [UInt8](repeating: 0, count: step.len! - 1)
        return Broadcast(bytes: [number] + rest, subject: subject, operation: nil)
    }

    private static func id(_ bytes: [UInt8]) -> String { "b\(bytes[0])" }
}

/// Replays ingest.json without keys and labels: what a node delivers and answers (protocol §5.8).
@Suite(.scoped) struct IngestVectorTests {
    struct Case: Decodable {
        let description: String
        let keyHex: String
        let label: String
        let packetHex: Hex
        let sent: [Reply]
        let panic: Bool?
        let deliveredUserHexAnyOrder: [Hex]
    }
    struct Reply: Decodable {
        let packetHex: Hex
        let to: String
    }

    @Test func `packets are delivered and answered as in the reference`() throws {
        let all = Vectors.cases("ingest", as: Case.self)
        #expect(all.count == 67)
        // Where the reference crashes it delivers less.
        let cases = all.filter { $0.keyHex.isEmpty && $0.label.isEmpty && $0.panic != true }
        #expect(cases.count == 40)
        for vector in cases { replay(vector) }
    }

    private func replay(_ vector: Case) {
        var participant = Participant.fixture()
        let source = Endpoint(address: AddressBytes(10, 0, 0, 77), port: 5_555)
        var delivered: [[UInt8]] = []
        var sent: [String] = []
        for message in PacketDecoder().decode(vector.packetHex.bytes).messages {
            for output in participant.receive(message, from: source, at: .origin) {
                switch output {
                case .deliver(let bytes, source): delivered.append(bytes)
                case .sendPacket(let payload, let to, false):
                    sent.append("\(payload.hex) to \(to.text)")
                default: Issue.record("\(vector.description): \(output)")
                }
            }
        }
        let expected = vector.deliveredUserHexAnyOrder.map(\.bytes.hex).sorted()
        #expect(delivered.map(\.hex).sorted() == expected, "\(vector.description)")
        #expect(
            sent == vector.sent.map { "\($0.packetHex.bytes.hex) to \($0.to)" },
            "\(vector.description)"
        )
    }
}

extension Endpoint {
    fileprivate var text: String {
        address.bytes.map(String.init).joined(separator: ".") + ":\(port)"
    }
}
