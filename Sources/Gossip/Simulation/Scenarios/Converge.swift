// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Membership

/// Measures how fast a cluster at rest learns of a change of one member, and of a crash.
///
/// All nodes know each other from the start. Then, every three to four seconds and in turn, one
/// member changes its metadata and another one crashes.
///
/// `pingsim converge` runs it.
package struct ConvergeScenario: Equatable, Sendable {
    package var nodes = 100
    /// How many members change, and how many crash: between one and a tenth of the nodes.
    package var samples = 10

    private static let rest = Duration.seconds(5)
    private static let pace = Duration.seconds(3)
    /// How long to wait after the last crash; among 10,000 members a suspicion lasts up to 96 s.
    private static let timeLimit = Duration.seconds(110)

    package init() {}

    package func run(seed: UInt64) -> ConvergeResult {
        let settings = ClusterSettings.atRest(nodes: nodes)
        var cluster = Cluster(settings, seed: seed)
        var random = SplitMix64(seed: ~seed)
        var numbers = Array(0..<nodes)
        numbers.shuffle(using: &random)
        let count = max(1, min(samples, nodes / 10))
        let crashing = Array(numbers.prefix(count))
        let changing = Array(numbers.dropFirst(count).prefix(count))
        cluster.keepsChanges = true
        cluster.watched = Set(crashing + changing)
        cluster.run(to: .origin + Self.rest)
        var updates: [Instant] = []
        var crashes: [Instant] = []
        for (changed, crashed) in zip(changing, crashing) {
            // At random moments between the nodes' ticks.
            cluster.run(to: cluster.now + Self.pace + random.part(of: .seconds(1)))
            cluster.apply(.updateMetadata(changed))
            updates.append(cluster.now)
            cluster.run(to: cluster.now + Self.pace + random.part(of: .seconds(1)))
            cluster.apply(.crash(crashed))
            crashes.append(cluster.now)
        }
        let end = cluster.now + Self.timeLimit
        while cluster.now < end, cluster.checker.violations.isEmpty,
            crashing.contains(where: { cluster.countUnaware(of: $0) > 0 })
        {
            cluster.run(to: cluster.now + .seconds(1))
        }
        var result = ConvergeResult(nodes: nodes)
        result.events = cluster.counts.events
        result.violations = cluster.checker.violations
        for (crashed, (node, at)) in zip(changing, updates).enumerated() {
            result.addNews(of: node, at: at, among: nodes - crashed, cluster)
        }
        let interval = settings.membership.probeInterval
        for (node, at) in zip(crashing, crashes) {
            result.addCrash(of: node, at: at, probing: interval, cluster)
        }
        return result
    }
}

/// The results of one or more runs of a ``ConvergeScenario``.
package struct ConvergeResult: Equatable, Sendable {
    package let nodes: Int
    /// The times from a change of one member until 99 of 100 members knew it.
    package private(set) var news: [Duration] = []
    /// The number of probe intervals from a crash to the start of the first probe that found it,
    /// both ends included as in SWIM §3.1.
    package private(set) var detections: [Int] = []
    /// The times from a crash until the first member suspected the node.
    package private(set) var suspicions: [Duration] = []
    /// The times from a crash until all members that were still up had declared the node dead.
    package private(set) var deaths: [Duration] = []
    /// Changes that did not reach 99 of 100 members, and crashes that did not reach all.
    package private(set) var missed = 0
    package internal(set) var events = 0
    package internal(set) var violations: [Violation] = []

    package init(nodes: Int) { self.nodes = nodes }

    /// The time at which the logistic curve `1 / (1 + (n + 1)e^(-rt))` reaches 99 of 100, where `r`
    /// is half the fanout for each round of gossip.
    package static func logisticSeconds(nodes: Int, settings: MembershipSettings = .lan) -> Double {
        let round = Double(settings.gossipInterval.nanoseconds) / 1e9
        let rate = 0.5 * Double(settings.gossipNodes) / round
        return NaturalLogarithm.of(99 * Double(nodes + 1)) / rate
    }

    package static func += (sum: inout Self, other: Self) {
        sum.news += other.news
        sum.detections += other.detections
        sum.suspicions += other.suspicions
        sum.deaths += other.deaths
        sum.missed += other.missed
        sum.events += other.events
        sum.violations += other.violations
    }

    /// `living` is the number of nodes that ran at that time, the changed one included.
    mutating func addNews(
        of node: Int,
        at start: Instant,
        among living: Int,
        _ cluster: Cluster
    ) {
        let heard = cluster.changes
            .filter { $0.subject == node && $0.kind == .updated && $0.at >= start }
            .map { $0.at - start }
            .sorted()
        // The changed node itself has reported the change too, at once.
        let wanted = (living * 99 + 99) / 100
        if heard.count >= wanted { news.append(heard[wanted - 1]) } else { missed += 1 }
    }

    mutating func addCrash(
        of node: Int,
        at start: Instant,
        probing interval: Duration,
        _ cluster: Cluster
    ) {
        let changes = cluster.changes.filter { $0.subject == node && $0.at >= start }
        guard let first = changes.first(where: { $0.kind == .suspected }) else {
            missed += 1
            return
        }
        let suspected = first.at - start
        suspicions.append(suspected)
        // A failed probe ends one interval after its start.
        let begun = (suspected - interval).nanoseconds
        detections.append(max(1, Int((begun + interval.nanoseconds - 1) / interval.nanoseconds)))
        let verdicts = changes.filter { $0.kind == .died && cluster.isMember($0.node) }
        let living = cluster.nodes.indices.count { cluster.isMember($0) }
        guard Set(verdicts.map(\.node)).count == living, let last = verdicts.last else {
            missed += 1
            return
        }
        deaths.append(last.at - start)
    }
}
