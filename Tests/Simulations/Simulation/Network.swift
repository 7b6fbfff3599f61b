// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Membership
import Wire

/// Decides which packets and streams arrive, and after which delay.
///
/// The network carries nothing itself: the cluster asks for the delay of each packet.
package struct VirtualNetwork: Sendable {
    /// Drops everything from one set of nodes to another; the way back stays open.
    private struct Cut: Sendable {
        let number: Int
        let from: Set<Int>
        let to: Set<Int>
    }

    package var conditions: NetworkConditions
    private var cuts: [Cut] = []
    private var impairments: [(number: Int, impairment: Impairment)] = []
    private var random: SplitMix64

    package init(conditions: NetworkConditions, seed: UInt64) {
        self.conditions = conditions
        random = SplitMix64(seed: seed)
    }

    /// Drops everything from `from` to `to`, until `mend(number)`.
    package mutating func cut(_ number: Int, from: Set<Int>, to: Set<Int>) {
        cuts.append(Cut(number: number, from: from, to: to))
    }

    /// Applies an impairment, until `mend(number)`.
    package mutating func impair(_ number: Int, _ impairment: Impairment) {
        impairments.append((number, impairment))
    }

    package mutating func mend(_ number: Int) {
        cuts.removeAll { $0.number == number }
        impairments.removeAll { $0.number == number }
    }

    package mutating func mendAll() { (cuts, impairments) = ([], []) }

    var isImpaired: Bool { !impairments.isEmpty }

    /// What the impairments alone do to a packet; `bytes` includes its headers.
    mutating func fate(of kind: PacketKind, bytes: Int, from: Int, to: Int) -> PacketFate {
        var delay = Duration.zero
        for (_, impairment) in impairments where impairment.applies(to: kind, from: from, to: to) {
            switch impairment.effect {
            case .drop: return .lost
            case .reject: return .rejected
            case .loss(let percent): if happens(Double(percent) / 100) { return .lost }
            case .delay(let milliseconds): delay += .milliseconds(milliseconds)
            case .size(let most): if bytes > most { return .lost }
            }
        }
        return .arrives(after: delay)
    }

    func connects(_ from: Int, to: Int) -> Bool {
        !cuts.contains { $0.from.contains(from) && $0.to.contains(to) }
    }

    /// The delay of a packet, and that of its copy if it is duplicated; `nil`: it is lost.
    mutating func packetDelays(from: Int, to: Int) -> (packet: Duration, copy: Duration?)? {
        guard connects(from, to: to), !happens(conditions.loss) else { return nil }
        let packet = packetDelay()
        return (packet, happens(conditions.duplication) ? packetDelay() : nil)
    }

    /// The delay until one side's bytes have arrived on a stream; `nil`: they never do.
    ///
    /// Lost bytes are sent again after a time that doubles from 200 ms, as with TCP.
    mutating func streamDelay(from: Int, to: Int) -> Duration? {
        guard connects(from, to: to), connects(to, to: from) else { return nil }
        var delay = conditions.delay(using: &random) + conditions.delay(using: &random)
        var repeatAfter = Duration.milliseconds(200)
        while happens(conditions.loss) {
            delay += repeatAfter
            repeatAfter *= 2
            guard delay < .seconds(60) else { return nil }
        }
        return delay
    }

    private mutating func packetDelay() -> Duration {
        var delay = conditions.delay(using: &random)
        if happens(conditions.reordering) { delay += random.part(of: conditions.reorderingDelay) }
        return delay
    }

    private mutating func happens(_ probability: Double) -> Bool {
        guard probability > 0 else { return false }
        // 53 bits are all that a Double holds.
        return Double(random.next() >> 11) < probability * 9_007_199_254_740_992
    }
}

/// How well the virtual network carries packets between nodes that it connects.
package struct NetworkConditions: Equatable, Sendable {
    /// How long a packet takes.
    package enum Delay: Equatable, Sendable {
        case uniform(from: Duration, to: Duration)
        /// At least `least`, and doubled up to ten times, each time with probability one half, as
        /// on a path whose queues fill.
        case longTailed(least: Duration)
    }

    package var delay = Delay.uniform(from: .microseconds(200), to: .microseconds(4_200))
    /// The share of packets that are lost, from 0 to 1; streams only become slower.
    package var loss = 0.0
    /// The share of packets that arrive twice.
    package var duplication = 0.0
    /// The share of packets that take up to `reorderingDelay` longer, so that others overtake them.
    package var reordering = 0.0
    package var reorderingDelay: Duration = .milliseconds(300)

    package init() {}

    /// A local network: up to some milliseconds, and no loss.
    package static let good = NetworkConditions()

    package func delay(using random: inout SplitMix64) -> Duration {
        switch delay {
        case .uniform(let from, let to): return from + random.part(of: to - from)
        case .longTailed(let least):
            var delay = least + random.part(of: least)
            for _ in 0..<10 where random.next() & 1 == 1 { delay *= 2 }
            return delay
        }
    }
}

/// Counts packets and the frames of streams; the papers call both messages.
package struct TrafficCounts: Equatable, Sendable {
    /// By `TrafficKind.rawValue`.
    private var byKind = [Int](repeating: 0, count: TrafficKind.allCases.count)
    package private(set) var messages = 0
    /// Bytes of UDP and TCP payload.
    package private(set) var bytes = 0

    package init() {}

    package subscript(kind: TrafficKind) -> Int { byKind[kind.rawValue] }

    mutating func add(_ kind: TrafficKind, bytes: Int) {
        byKind[kind.rawValue] += 1
        messages += 1
        self.bytes += bytes
    }

    package static func += (sum: inout Self, other: Self) {
        for kind in sum.byKind.indices { sum.byKind[kind] += other.byKind[kind] }
        sum.messages += other.messages
        sum.bytes += other.bytes
    }

    /// The counts since `earlier`.
    package static func - (later: Self, earlier: Self) -> Self {
        var difference = later
        for kind in difference.byKind.indices { difference.byKind[kind] -= earlier.byKind[kind] }
        difference.messages -= earlier.messages
        difference.bytes -= earlier.bytes
        return difference
    }
}

/// The purpose of a packet or stream: the type of its first message.
package enum TrafficKind: Int, Sendable, CaseIterable {
    case ping
    case ack
    case indirectPing
    case nack
    /// Only broadcasts.
    case gossip
    case user
    /// A ping over a stream, or its answer.
    case streamPing
    case pushPull

    /// - Parameter payload: a packet without framing: a message or a compound.
    init(of payload: [UInt8]) {
        switch Self.firstType(in: payload) {
        case .ping: self = .ping
        case .ack: self = .ack
        case .indirectPing: self = .indirectPing
        case .nack: self = .nack
        case .user: self = .user
        default: self = .gossip
        }
    }

    private static func firstType(in payload: [UInt8]) -> MessageType? {
        guard let first = payload.first else { return nil }
        let type = MessageType(rawValue: first)
        guard type == .compound, payload.count > 1 else { return type }
        let place = Compound.headerBytes + Compound.partOverheadBytes * Int(payload[1])
        return place < payload.count ? MessageType(rawValue: payload[place]) : nil
    }
}
