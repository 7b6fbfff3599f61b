// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// Models the lanes by which nodes watch each other: they carry nothing, and only their end counts.
///
/// Two nodes that run have a lane if one watches the other.
extension Cluster {
    mutating func watch(_ names: [MemberName], by number: Int) {
        nodes[number].watched = names.compactMap { name in
            nodes[number].participant.member(name).flatMap { SimulatedNode.number(at: $0.endpoint) }
        }
    }

    /// The nodes that have a lane with this one.
    package func lanes(of number: Int) -> [Int] {
        guard settings.membership.detectsCrashes, nodes[number].isUp else { return [] }
        let watched = nodes[number].watched
        return nodes.indices.filter { other in
            nodes[other].isUp && (watched.contains(other) || nodes[other].watched.contains(number))
        }
    }

    /// The kernel closes the connections of a process that ends; a cut network hides that.
    mutating func closeLanes(of number: Int) {
        for other in lanes(of: number) {
            guard let delay = network.streamDelay(from: number, to: other) else { continue }
            endLane(of: other, to: number, after: delay)
        }
        nodes[number].watched = []
    }

    /// Both ends see a reset, of every lane between `number` and `others`.
    mutating func resetLanes(of number: Int, with others: Set<Int>) {
        for other in lanes(of: number) where others.contains(other) {
            endLane(of: other, to: number, after: .zero)
            endLane(of: number, to: other, after: .zero)
        }
    }

    private mutating func endLane(of number: Int, to other: Int, after delay: Duration) {
        let end = IncomingTraffic.laneEnds(other, life: nodes[number].life)
        events.push(.delivery(end, to: number), at: now + delay)
    }

    /// Counts that a node has declared the process at this address ended.
    mutating func countVerdict(on endpoint: Endpoint) {
        guard let number = SimulatedNode.number(at: endpoint) else { return }
        if nodes[number].isUp, nodes[number].life == 1 { counts.wrongCrashes += 1 }
    }
}
