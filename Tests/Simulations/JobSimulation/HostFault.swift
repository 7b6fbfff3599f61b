// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// What makes a member sick without ending it.
enum HostFault: CaseIterable {
    case hangingDisk
    case slowDisk
    case fullDisk
    case frozenProcess
    case slowLink
    case cutLink

    /// Makes a member sick; a freeze and a hang end by themselves after `duration`.
    func begin(at index: Int, for duration: Duration, in cluster: inout QueueCluster) {
        let end: Instant = cluster.now + duration
        switch self {
        case .hangingDisk: cluster.nodes[index].sickness.hangsUntil = end
        case .slowDisk:
            let time: Duration = .milliseconds(200) + cluster.chance.part(of: .seconds(4))
            cluster.nodes[index].sickness.commitTime = time
        case .fullDisk: cluster.nodes[index].sickness.isFull = true
        case .frozenProcess: cluster.nodes[index].sickness.frozenUntil = end
        case .slowLink:
            let time: Duration = .milliseconds(200) + cluster.chance.part(of: .seconds(3))
            cluster.nodes[index].sickness.linkDelay = time
        case .cutLink: cluster.nodes[index].sickness.side = 1
        }
    }

    /// Lets gossip call the member dead, if the fault is one that gossip can see.
    func reveal(at index: Int, in cluster: inout QueueCluster) {
        guard self == .frozenProcess || self == .cutLink else { return }
        cluster.nodes[index].sickness.isCalledDead = self == .frozenProcess
        for other in cluster.nodes.indices { cluster.spread(other) }
    }

    /// Ends all faults, except a freeze or a hang whose time is not over.
    static func endAll(in cluster: inout QueueCluster) {
        for index in cluster.nodes.indices {
            let former: QueueNode.Sickness = cluster.nodes[index].sickness
            cluster.nodes[index].sickness = QueueNode.Sickness(
                hangsUntil: former.hangsUntil,
                frozenUntil: former.frozenUntil
            )
        }
        for index in cluster.nodes.indices { cluster.spread(index) }
    }
}
