// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// Disturbs a cluster with queues in rounds, and checks what docs/internals/job-queue.md promises.
///
/// `pingsim jobs` and `JobQueueTests` run it. The same seed gives the same run.
package struct QueueScenario {
    package struct Result: Equatable, Sendable {
        /// A sentence for each broken promise.
        package var violations: [String] = []
        package var jobs: Int = 0
        package var duplicates: Int = 0
        package var lostDisks: Int = 0
        package var calls: Int = 0
    }

    private static let rounds: Int = 2
    /// The seconds after a round within which every job must have two copies again.
    private static let repairTime: Int = 150

    private var cluster: QueueCluster
    private var clients = QueueClients()
    private var result = Result()
    /// Without faults there are only planned changes, and no job may be repeated.
    private let hasFaults: Bool
    private let plantsLoss: Bool
    private var backups: [MemoryTable]
    /// The jobs that had one copy when a disk was lost.
    private var excused: Set<Job.ID> = []
    /// The completed jobs that a backup has brought back with a damaged payload.
    private var restoredDamage: Set<Job.ID> = []
    /// The jobs that were seen on two disks after a round.
    private var repaired: Set<Job.ID> = []

    /// By its remainder of 3, a seed has planned changes, many faults, or a `ProgressScenario`.
    ///
    /// Each seed runs twice, with series and with single records, and clients must see the same.
    ///
    /// - `plantsLoss`: wipes all disks at once, which the check must notice.
    package static func run(seed: UInt64, plantsLoss: Bool = false) -> Result {
        let (result, history) = run(seed: seed, joinsSeries: true, plantsLoss: plantsLoss)
        let alone = run(seed: seed, joinsSeries: false, plantsLoss: plantsLoss).history
        guard history != alone else { return result }
        let time: Instant = zip(history, alone).first { $0 != $1 }?.0.time ?? .origin
        var differing: Result = result
        differing.violations.append("clients notice series, from \(time - Instant.origin) on")
        return differing
    }

    private static func run(seed: UInt64, joinsSeries: Bool, plantsLoss: Bool)
        -> (result: Result, history: [ClientLedger.Result])
    {
        var cluster = QueueCluster(nodes: seed % 3 < 2 ? 4 + Int(seed / 3 % 3) : 5, seed: seed)
        cluster.joinsSeries = joinsSeries
        cluster.mixForms()
        guard seed % 3 < 2 else { return ProgressScenario.run(on: cluster) }
        var scenario = QueueScenario(cluster, hasFaults: seed % 3 == 1, plantsLoss: plantsLoss)
        return (scenario.run(), scenario.cluster.clients.history)
    }

    private init(_ cluster: QueueCluster, hasFaults: Bool, plantsLoss: Bool) {
        self.cluster = cluster
        backups = cluster.nodes.map(\.disk)
        self.hasFaults = hasFaults
        self.plantsLoss = plantsLoss
    }

    private mutating func run() -> Result {
        for index in 0..<3 { cluster.start(index) }
        for _ in 0..<Self.rounds {
            let before = clients.added
            if hasFaults { disturb() } else { for _ in 0..<3 { changeAsPlanned() } }
            // Few jobs get done meanwhile, so that some are left for the check.
            clients.workers = 1
            let keys: [JobRecord] = cluster.serving.flatMap { cluster.nodes[$0].disk.all.values }
                .filter(\.remembersKey)
            pass(Self.repairTime)
            clients.workers = 3
            checkCopies(of: before)
            checkKeys(keys)
        }
        if plantsLoss {
            clients.workers = 0
            pass(60)
            for index in cluster.serving { replaceDisk(of: index, by: MemoryTable()) }
        }
        finish()
        result.jobs = clients.added.count
        result.duplicates = clients.duplicates
        result.calls = cluster.calls
        return result
    }

    private mutating func below(_ count: Int) -> Int { cluster.chance.index(below: count) }

    private mutating func pass(_ seconds: Int) {
        for _ in 0..<seconds {
            clients.act(in: &cluster)
            // The next action may come before the calls of the clients' requests have arrived.
            cluster.run(for: below(4) == 0 ? .milliseconds(2) : .milliseconds(1_333))
            if !hasFaults, result.violations.isEmpty { checkConfirmed() }
        }
    }

    private mutating func anyServing() -> Int { cluster.serving[below(cluster.serving.count)] }

    private var stopped: [Int] {
        cluster.nodes.indices.filter { !cluster.nodes[$0].isRunning }
    }

    // MARK: Rounds

    /// A join, a restart after SIGTERM, or a drain and a leave.
    private mutating func changeAsPlanned() {
        let index = anyServing()
        switch below(3) {
        case 0 where !stopped.isEmpty:
            cluster.start(stopped[below(stopped.count)])
            pass(below(8))
        case 1 where cluster.serving.count > 2:
            cluster.set(.draining, of: index)
            pass(6)
            let isEmpty = wait(120) { $0.nodes[index].disk.tally.primaries.isEmpty }
            if !isEmpty { result.violations.append("a drain has left jobs behind") }
            stop(index)
            cluster.nodes[index].disk = MemoryTable()
        default:
            stop(index)
            pass(below(3) == 0 ? 70 : below(10))
            cluster.start(index)
            pass(6)
        }
    }

    private mutating func stop(_ index: Int) {
        cluster.stop(index)
        if !wait(60, until: { !$0.nodes[index].isRunning }) { cluster.kill(index) }
    }

    private mutating func wait(_ seconds: Int, until holds: (QueueCluster) -> Bool) -> Bool {
        for _ in 0..<seconds where !holds(cluster) { pass(1) }
        return holds(cluster)
    }

    /// Causes overlapping faults with at most one lost disk, and then mends the cluster.
    private mutating func disturb() {
        cluster.lossPercent = [0, 3, 15][below(3)]
        var killed: [Int] = []
        let lossStep = below(7)
        for step in 0..<6 {
            let index = below(cluster.nodes.count)
            switch below(7) {
            case 0 where cluster.nodes[index].isRunning:
                cluster.kill(index)
                cluster.nodes[index].timeOfDay -= .seconds(below(2) * 3_600)
                killed.append(index)
            case 1: partition(isSeenByGossip: below(3) > 0)
            case 2: backups[index] = cluster.nodes[index].disk
            case 3 where cluster.serving.contains(index): cluster.set(.draining, of: index)
            case 4, 5:
                let fault: HostFault = HostFault.allCases[below(HostFault.allCases.count)]
                fault.begin(at: index, for: .seconds(1 + below(40)), in: &cluster)
                if below(2) == 0 { fault.reveal(at: index, in: &cluster) }
            default: if let first = stopped.first { cluster.start(first) }
            }
            if step == lossStep { loseDisk(of: below(cluster.nodes.count)) }
            pass(below(3) == 0 ? below(70) : below(6))
        }
        cluster.lossPercent = 0
        for index in killed where !cluster.nodes[index].isRunning { cluster.start(index) }
        while cluster.serving.count < 2 { cluster.start(stopped[0]) }
        for index in cluster.serving { cluster.set(.holding, of: index) }
        HostFault.endAll(in: &cluster)
    }

    private mutating func partition(isSeenByGossip: Bool) {
        for index in cluster.nodes.indices { cluster.nodes[index].sickness.side = below(2) }
        if isSeenByGossip { for index in cluster.nodes.indices { cluster.spread(index) } }
    }

    /// Wipes a disk, sets it back to a backup, destroys the host with it, or damages its payloads.
    private mutating func loseDisk(of index: Int) {
        result.lostDisks += 1
        excused.formUnion(cluster.clients.sent.subtracting(clients.confirmed).subtracting(repaired))
        let kind = below(4)
        guard kind < 3 else {
            for id in cluster.clients.sent.sorted() where below(2) == 0 {
                cluster.nodes[index].disk.damage(id)
            }
            // The node reads all payloads soon after a start, and otherwise once a day.
            return replaceDisk(of: index, by: cluster.nodes[index].disk)
        }
        replaceDisk(of: index, by: kind == 0 ? backups[index] : MemoryTable())
        if kind == 2 { cluster.kill(index) }
        let disk: MemoryTable = cluster.nodes[index].disk
        let restored = Set(disk.all.values.filter { $0.endedAt == nil }.flatMap(\.ids.ids))
        restoredDamage.formUnion(
            restored.intersection(clients.completed).filter { disk.payload($0) == nil }
        )
    }

    private mutating func replaceDisk(of index: Int, by disk: MemoryTable) {
        cluster.kill(index)
        cluster.nodes[index].disk = disk
        cluster.start(index)
    }

    // MARK: Checks

    /// A job that moves to other holders must have two copies at every moment.
    private mutating func checkConfirmed() {
        for id in clients.confirmed.subtracting(clients.finished).sorted()
        where cluster.nodes.indices.count(where: { cluster.nodes[$0].disk.payload(id) != nil }) < 2
        {
            result.violations.append("job \(id) has fewer than two copies without a fault")
        }
    }

    private mutating func checkCopies(of jobs: Set<Job.ID>) {
        for id in jobs.subtracting(clients.finished).sorted() {
            let count = cluster.serving.count { cluster.nodes[$0].disk.payload(id) != nil }
            if count >= 2 {
                repaired.insert(id)
            } else if count == 1 || !excused.contains(id) {
                result.violations.append("job \(id) has \(count) copies after the repair")
            }
        }
    }

    /// Both holders must have each key, also after one of them has got another disk.
    private mutating func checkKeys(_ keys: [JobRecord]) {
        for job in keys.map(\.job).sorted(by: { $0.id < $1.id }) {
            let holders = cluster.ranking(for: job.queue).filter(cluster.serving.contains).prefix(2)
            for index in holders where cluster.nodes[index].disk.all[job.id] == nil {
                result.violations.append("\(cluster.nodes[index].name) lacks the key of \(job.id)")
            }
        }
    }

    /// Lets the workers finish, and the tombstones expire.
    private mutating func finish() {
        clients.isSending = false
        clients.workers = 20
        _ = wait(2_000) { $0.nodes.allSatisfy { $0.disk.tally.primaries.isEmpty } }
        clients.workers = 0
        for _ in 0..<120 where !clients.isIdle { pass(1) }
        guard cluster.nodes.allSatisfy({ $0.disk.tally.primaries.isEmpty }) else {
            return result.violations.append("jobs are stored that no worker gets")
        }
        cluster.run(for: .seconds(180))
        let gone = Set(stopped.map { cluster.nodes[$0].name })
        let records = cluster.nodes.filter(\.isRunning).flatMap(\.disk.all.values)
        if records.contains(where: {
            !$0.remembersKey && gone.isDisjoint(with: $0.copies.map(\.member))
        }) {
            result.violations.append("a tombstone stays though no member is away")
        }
        cluster.run(for: .seconds(169 * 3_600))
        for id in clients.added.subtracting(clients.finished).subtracting(excused).sorted() {
            result.violations.append("job \(id) is lost")
        }
        for node in cluster.nodes where !node.disk.isEmpty {
            result.violations.append("\(node.name) ends with \(node.disk.all.count) records")
        }
        if !hasFaults, clients.duplicates > 0 {
            result.violations.append("\(clients.duplicates) jobs were repeated without a fault")
        }
        for id in clients.lost.subtracting(excused).subtracting(restoredDamage).sorted() {
            result.violations.append("job \(id) is lost to damage")
        }
        result.violations += cluster.clients.violations.sorted()
    }
}
