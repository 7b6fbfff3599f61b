// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership

/// Disturbs a cluster with faults of every kind, then heals it.
///
/// The ``Checker`` checks every event. At the end every node must see the truth.
///
/// `pingsim run`, `search` and `replay` run it.
package struct ChaosScenario: Equatable, Sendable {
    package var nodes = 20
    /// The length of the run, healing included.
    package var duration: Duration = .seconds(600)
    /// How long views may differ from the truth after the last fault.
    ///
    /// In a cluster of twenty a suspicion lasts up to 32 s, a round of probes 20 s, and each node
    /// has a push/pull, or dials a lost member, every 30 to 45 s.
    package var healing: Duration = .seconds(150)
    package var form = MessageForm.bytes
    package var keepsLines = false
    package var checksEvery = 8
    /// The interval of `pingd`; see `ClusterSettings.rejoinInterval`.
    package var rejoinInterval: Duration = .seconds(60)

    package init() {}

    /// Runs the scenario; the same seed gives the same result.
    package func run(seed: UInt64) -> ChaosResult {
        var settings = ClusterSettings(nodes: nodes)
        let end = Instant.origin + duration
        let healedAt = end - healing
        settings.plan = .chaos(nodes: nodes, until: healedAt, seed: seed)
        settings.form = form
        settings.membership.detectsCrashes = true
        settings.keepsLines = keepsLines
        settings.checksEvery = checksEvery
        settings.rejoinInterval = rejoinInterval
        var cluster = Cluster(settings, seed: ~seed)
        cluster.run(to: healedAt)
        var agreedAt: Instant?
        while cluster.checker.violations.isEmpty, cluster.now < end {
            cluster.run(to: cluster.now + .seconds(1))
            let disagreement = cluster.disagreement
            if disagreement != nil { agreedAt = nil } else { agreedAt = agreedAt ?? cluster.now }
        }
        if cluster.checker.violations.isEmpty, let words = cluster.disagreement {
            cluster.checker.fail(0, at: cluster.now, "\(words), \(healing) after the last fault")
        }
        return ChaosResult(
            seed: seed,
            violations: cluster.checker.violations,
            convergence: agreedAt.map { $0 - healedAt },
            counts: cluster.counts,
            trace: cluster.trace
        )
    }
}

/// The result of one seed.
package struct ChaosResult: Sendable {
    package let seed: UInt64
    package let violations: [Violation]
    /// How long after the last fault all views were correct and stayed so; `nil`: never.
    package let convergence: Duration?
    package let counts: ClusterCounts
    package let trace: Trace
}
