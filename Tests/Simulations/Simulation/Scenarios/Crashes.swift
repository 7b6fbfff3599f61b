// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership

/// Measures how long it takes until all members know that the process of one has ended.
package struct CrashScenario: Equatable, Sendable {
    /// Among 10,000 members a suspicion lasts up to 96 s.
    private static let timeLimit: Duration = .seconds(110)

    package let nodes: Int
    /// How many members crash, one after the other; at most half of the nodes.
    package let samples: Int
    package let detectsCrashes: Bool

    package init(nodes: Int, samples: Int, detectsCrashes: Bool) {
        self.nodes = nodes
        self.detectsCrashes = detectsCrashes
        self.samples = min(samples, nodes / 2)
    }

    /// Returns the time for each crash that all have learnt of, and the rules that were violated.
    package func run(seed: UInt64) -> (times: [Duration], violations: [Violation]) {
        var settings = ClusterSettings.atRest(nodes: nodes)
        settings.membership.detectsCrashes = detectsCrashes
        var cluster = Cluster(settings, seed: seed)
        var random = SplitMix64(seed: ~seed)
        let crashing = Array(0..<nodes).shuffled(using: &random).prefix(samples)
        cluster.keepsChanges = true
        cluster.watched = Set(crashing)
        var times: [Duration] = []
        for node in crashing {
            cluster.run(to: cluster.now + .seconds(2) + random.part(of: .seconds(1)))
            let start = cluster.now
            cluster.apply(.crash(node))
            while cluster.now < start + Self.timeLimit, cluster.checker.violations.isEmpty,
                cluster.countUnaware(of: node) > 0
            {
                cluster.run(to: cluster.now + .milliseconds(500))
            }
            guard cluster.countUnaware(of: node) == 0,
                let last = cluster.changes.last(where: { $0.subject == node && $0.kind == .died })
            else { continue }
            times.append(last.at - start)
        }
        return (times, cluster.checker.violations)
    }
}

/// Counts the running members that are declared dead under faults that look a little like a crash.
///
/// A seed draws a cluster of 4 to 20 nodes and six faults, which may overlap.
package struct FalseDeathScenario: Equatable, Sendable {
    /// What goes wrong at one node; most of these also reset its lanes.
    package enum Disturbance: CaseIterable, Sendable {
        case cutLanes
        /// A firewall rejects everything between the node and one that it has a lane with.
        case rejectedLink
        /// The node's own firewall rejects everything that it sends.
        case refusedByAll
        case fullBacklog
        case stopped
        case slow
        /// The node crashes and starts again, so that its own deaths are not false.
        case restart
    }

    private static let faults: Int = 6

    package let detectsCrashes: Bool
    package let disturbances: [Disturbance]

    package init(detectsCrashes: Bool, disturbances: [Disturbance] = Disturbance.allCases) {
        self.detectsCrashes = detectsCrashes
        self.disturbances = disturbances
    }

    package func run(seed: UInt64) -> FalseDeaths {
        var random = SplitMix64(seed: ~seed)
        var settings = ClusterSettings.atRest(nodes: 4 + random.index(below: 17))
        settings.membership.detectsCrashes = detectsCrashes
        settings.membership.reportsEvidence = true
        settings.conditions.loss = Double(random.index(below: 4)) / 100
        var restarted: Set<Int> = []
        for number in 1...Self.faults {
            let kind = disturbances[random.index(below: disturbances.count)]
            let node = random.index(below: settings.nodes)
            let start = Instant.origin + .seconds(2) + random.part(of: .seconds(30))
            let end = start + .milliseconds(200) + random.part(of: .seconds(8))
            let (begin, mend) = Self.steps(kind, number, at: node, of: settings.nodes, &random)
            for step in begin { settings.plan.add(step, at: start) }
            if let mend { settings.plan.add(mend, at: end) }
            if kind == .restart { restarted.insert(node) }
        }
        var cluster = Cluster(settings, seed: seed)
        cluster.keepsChanges = true
        cluster.run(to: .origin + .seconds(60))
        let dead = Set(cluster.changes.filter { $0.kind == .died }.map(\.subject))
        return FalseDeaths(cluster, members: dead.subtracting(restarted).count)
    }

    private static func steps(
        _ kind: Disturbance,
        _ number: Int,
        at node: Int,
        of nodes: Int,
        _ random: inout SplitMix64
    ) -> (begin: [Fault], end: Fault?) {
        let others = Set(0..<nodes).subtracting([node])
        let reset = Fault.resetLanes(of: node, with: others)
        func impair(
            _ from: Set<Int>,
            _ to: Set<Int>,
            _ traffic: Impairment.Traffic,
            _ effect: Impairment.Effect
        ) -> Fault {
            .impair(number, Impairment(from: from, to: to, traffic: traffic, effect: effect))
        }
        switch kind {
        case .cutLanes: return ([reset], nil)
        case .rejectedLink:
            let pair: Set<Int> = [node, SimulatedNode.neighbour(of: node, among: nodes)]
            return ([impair(pair, pair, .both, .reject), reset], .mend(number))
        case .refusedByAll: return ([impair([node], others, .both, .reject), reset], .mend(number))
        case .fullBacklog:
            return ([impair(others, [node], .newConnections, .drop), reset], .mend(number))
        case .stopped: return ([.pause(node), reset], .resume(node))
        case .slow:
            let blocked = Duration.milliseconds(64 << random.index(below: 7))
            let slow = Fault.slow(node, blocked: blocked, open: .milliseconds(16))
            return ([slow, reset], .quicken(node))
        case .restart: return ([.crash(node)], .restart(node))
        }
    }
}

/// The counts of one or more runs in which members were disturbed.
package struct FalseDeaths: Equatable, Sendable {
    /// Members that ran all the time, and that another declared dead.
    package private(set) var members: Int = 0
    /// Verdicts that a member's process has ended, though it has not.
    package private(set) var wrongCrashes: Int = 0
    /// Checks for a crash, by the nodes in their last life.
    package private(set) var checks: Int = 0
    package private(set) var violations: [Violation] = []

    package init() {}

    init(_ cluster: Cluster, members: Int) {
        self.members = members
        wrongCrashes = cluster.counts.wrongCrashes
        checks = cluster.nodes.reduce(0) { $0 + $1.participant.statistics.crashChecks }
        violations = cluster.checker.violations
    }

    package static func + (sum: consuming Self, other: Self) -> Self {
        sum.members += other.members
        sum.wrongCrashes += other.wrongCrashes
        sum.checks += other.checks
        sum.violations += other.violations
        return sum
    }
}

extension ClusterSettings {
    /// A large cluster whose nodes know each other from the start, with the cheapest checks.
    package static func atRest(nodes: Int) -> ClusterSettings {
        var settings = ClusterSettings(nodes: nodes)
        settings.form = .values
        settings.checksEvery = 0
        settings.followsViews = false
        settings.startsAcquainted = true
        settings.startSpread = .zero
        // With a plan, the checker accepts suspicions.
        settings.plan.add(.healAll, at: .origin)
        return settings
    }
}

extension SimulatedNode {
    /// The node that follows this one in the ring of watchers.
    fileprivate static func neighbour(of number: Int, among nodes: Int) -> Int {
        func distance(_ other: Int) -> UInt64 {
            WatchRing.position(of: name(other)) &- WatchRing.position(of: name(number))
        }
        return (0..<nodes).filter { $0 != number }.min { distance($0) < distance($1) } ?? number
    }
}
