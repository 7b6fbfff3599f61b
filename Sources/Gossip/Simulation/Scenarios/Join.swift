// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Wire

/// Forms a cluster whose nodes only know the first one; then one node crashes.
///
/// The run ends when all other nodes see the crashed one dead.
///
/// `pingsim converge --join` runs it.
package struct JoinScenario: Equatable, Sendable {
    package enum Stage: Equatable, Sendable {
        /// How many nodes see all nodes alive.
        case joining(Int)
        /// How many nodes do not know of the crash.
        case spreadingNews(Int)
    }

    package var nodes = 1_000
    /// The time within which the nodes start.
    package var startSpread: Duration = .seconds(30)
    /// How long to wait until all see all, and then until all know of the crash.
    package var timeLimit: Duration = .seconds(1_800)

    package init() {}

    package func run(seed: UInt64, progress: (Stage, ClusterCounts) -> Void) -> JoinResult {
        var settings = ClusterSettings(nodes: nodes)
        settings.form = .values
        // Rarely, because checking a participant takes as long as its table.
        settings.checksEvery = 100_000
        settings.followsViews = false
        settings.startSpread = startSpread
        settings.joinList = 1
        // With a plan, the checker accepts suspicions.
        settings.plan.add(.healAll, at: .origin)
        var cluster = Cluster(settings, seed: seed)
        var result = JoinResult(nodes: nodes)
        let joined = wait(&cluster) { cluster in
            let complete = cluster.count(seeing: nodes)
            progress(.joining(complete), cluster.counts)
            return complete == nodes
        }
        result.suspicionsWhileJoining = cluster.counts.suspicions
        result.deathsWhileJoining = cluster.counts.deaths
        if let joined {
            result.joined = joined - .origin
            result.crashKnown = crashOne(&cluster, progress).map { $0 - joined }
        }
        result.simulated = cluster.now - .origin
        result.counts = cluster.counts
        result.trace = cluster.trace.hash
        result.violations = cluster.checker.violations
        return result
    }

    /// Crashes one node, and returns when all others knew of that; `nil`: some never did.
    private func crashOne(
        _ cluster: inout Cluster,
        _ progress: (Stage, ClusterCounts) -> Void
    ) -> Instant? {
        let crashed = nodes / 2
        cluster.apply(.crash(crashed))
        return wait(&cluster) { cluster in
            let unaware = cluster.countUnaware(of: crashed)
            progress(.spreadingNews(unaware), cluster.counts)
            return unaware == 0
        }
    }

    /// The time at which `isReached` first holds, checked every half second of the cluster's time.
    private func wait(
        _ cluster: inout Cluster,
        until isReached: (inout Cluster) -> Bool
    ) -> Instant? {
        let end = cluster.now + timeLimit
        while cluster.now < end, cluster.checker.violations.isEmpty {
            cluster.run(to: cluster.now + .milliseconds(500))
            if isReached(&cluster) { return cluster.now }
        }
        return nil
    }
}

/// The result of a ``JoinScenario``.
package struct JoinResult: Equatable, Sendable {
    package let nodes: Int
    /// The cluster's time until all nodes saw each other alive; `nil`: they never did.
    package internal(set) var joined: Duration?
    /// The time from the crash until all other nodes saw the node dead.
    package internal(set) var crashKnown: Duration?
    package internal(set) var suspicionsWhileJoining = 0
    package internal(set) var deathsWhileJoining = 0
    /// The length of the run in the cluster's time.
    package internal(set) var simulated = Duration.zero
    package internal(set) var counts = ClusterCounts()
    /// The hash of the run's trace.
    package internal(set) var trace: UInt64 = 0
    package internal(set) var violations: [Violation] = []

    init(nodes: Int) { self.nodes = nodes }
}
