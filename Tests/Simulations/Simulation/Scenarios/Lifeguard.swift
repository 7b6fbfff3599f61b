// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// Counts healthy members that are declared dead because others are slow: the interval experiment
/// of the Lifeguard paper (§V.D).
///
/// The slow nodes receive and send only in short windows, all at the same times. Between two
/// windows up to `SimulatedNode.maximumWaiting` messages wait in each direction, and the timers run
/// on.
package struct LifeguardScenario: Equatable, Sendable {
    package var nodes = 128
    /// The number of slow nodes; these are the first ones.
    package var anomalies = 8
    /// The time between two windows.
    package var blocked: Duration = .milliseconds(8_192)
    /// The length of a window.
    package var open: Duration = .milliseconds(64)
    /// How long the nodes are slow; before that, the cluster has the time `formation`.
    package var duration: Duration = .seconds(120)
    package var parts = LifeguardParts.all
    /// Whether nodes check for crashes; the lanes of the slow ones are then reset every 15 s.
    package var detectsCrashes: Bool = false

    package init() {}

    package static let formation = Duration.seconds(15)

    /// A cluster that has formed, with the paper's parameters: α 5, β 6, and so K 3.
    static func cluster(
        nodes: Int,
        parts: LifeguardParts,
        detectsCrashes: Bool = false,
        seed: UInt64
    ) -> Cluster {
        var settings = ClusterSettings(nodes: nodes)
        settings.membership.detectsCrashes = detectsCrashes
        settings.membership.reportsEvidence = detectsCrashes
        settings.membership.suspicionMult = 5
        settings.membership.suspicionMaxTimeoutMult = 6
        parts.apply(to: &settings.membership)
        settings.form = .values
        settings.checksEvery = 0
        settings.followsViews = false
        // With a plan, the checker accepts suspicions.
        settings.plan.add(.healAll, at: .origin)
        var cluster = Cluster(settings, seed: seed)
        cluster.keepsChanges = true
        cluster.run(to: .origin + formation)
        return cluster
    }

    package func run(seed: UInt64) -> LifeguardCounts {
        var cluster = Self.cluster(
            nodes: nodes,
            parts: parts,
            detectsCrashes: detectsCrashes,
            seed: seed
        )
        let start = cluster.now
        let before = cluster.counts.traffic
        for node in 0..<anomalies {
            cluster.apply(.slow(node, blocked: blocked, open: open))
        }
        while detectsCrashes, cluster.now < start + duration, cluster.checker.violations.isEmpty {
            for node in 0..<anomalies { cluster.apply(.resetLanes(of: node, with: Set(0..<nodes))) }
            cluster.run(to: min(cluster.now + .seconds(15), start + duration))
        }
        cluster.run(to: start + duration)
        var counts = LifeguardCounts()
        let verdicts = cluster.changes.filter { change in
            change.kind == .died && change.at > start && change.subject >= anomalies
        }
        counts.falsePositives = verdicts.count
        counts.falsePositivesAtHealthy = verdicts.count { $0.node >= anomalies }
        counts.wrongCrashes = cluster.counts.wrongCrashes
        counts.traffic = cluster.counts.traffic - before
        return counts
    }
}

/// The counts of one or more runs of a ``LifeguardScenario``.
package struct LifeguardCounts: Equatable, Sendable {
    /// How often a member declared a healthy one dead.
    package var falsePositives = 0
    /// How often a healthy member declared another healthy one dead.
    package var falsePositivesAtHealthy = 0
    /// Verdicts that the process of a member has ended.
    package var wrongCrashes: Int = 0
    package var traffic = TrafficCounts()

    package init() {}

    package static func += (sum: inout Self, other: Self) {
        sum.falsePositives += other.falsePositives
        sum.falsePositivesAtHealthy += other.falsePositivesAtHealthy
        sum.wrongCrashes += other.wrongCrashes
        sum.traffic += other.traffic
    }
}

/// Measures how long a cluster without slow members takes to detect a crash.
package struct LifeguardDetection: Equatable, Sendable {
    package struct Times: Equatable, Sendable {
        /// The time until the first member declares the node dead.
        package let first: Duration
        /// The time until all other members have declared the node dead.
        package let everywhere: Duration
    }

    package var nodes = 128
    package var parts = LifeguardParts.all
    private static let timeLimit = Duration.seconds(120)

    package init() {}

    /// Returns `nil` if a member has not declared the node dead after two minutes.
    package func run(seed: UInt64) -> Times? {
        var cluster = LifeguardScenario.cluster(nodes: nodes, parts: parts, seed: seed)
        // At a random time within a probe interval.
        let crash = cluster.now + .milliseconds(Int(seed % 1_000))
        cluster.run(to: crash)
        let victim = nodes - 1
        cluster.apply(.crash(victim))
        while cluster.now < crash + Self.timeLimit {
            cluster.run(to: cluster.now + .seconds(1))
            let verdicts = cluster.changes.filter { change in
                change.kind == .died && change.subject == victim && change.at >= crash
            }
            guard Set(verdicts.map(\.node)).count == nodes - 1,
                let first = verdicts.first, let last = verdicts.last
            else { continue }
            return Times(first: first.at - crash, everywhere: last.at - crash)
        }
        return nil
    }
}

/// The parts of Lifeguard that a cluster uses; without any, it is SWIM.
package struct LifeguardParts: OptionSet, Hashable, Sendable {
    package let rawValue: Int
    package init(rawValue: Int) { self.rawValue = rawValue }

    /// A member whose own health is bad probes more slowly (LHA-Probe).
    package static let awareness = LifeguardParts(rawValue: 1)
    /// A suspicion lasts long unless other members confirm it (LHA-Suspicion).
    package static let dynamicSuspicion = LifeguardParts(rawValue: 2)
    /// A ping to a suspect carries the accusation (the buddy system).
    package static let buddy = LifeguardParts(rawValue: 4)
    package static let all: LifeguardParts = [.awareness, .dynamicSuspicion, .buddy]

    func apply(to settings: inout MembershipSettings) {
        if !contains(.awareness) {
            settings.awarenessMaxMultiplier = 1
            settings.requestsNacks = false
        }
        settings.confirmsSuspicions = contains(.dynamicSuspicion)
        settings.accusesInPings = contains(.buddy)
        // These would hide false positives that the paper counts.
        settings.doubtsStaleVerdicts = false
        settings.repeatsRefutations = false
        settings.formingSuspicionMult = 1
    }
}
