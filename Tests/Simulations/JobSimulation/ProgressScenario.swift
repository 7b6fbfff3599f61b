// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobQueue

/// Makes one member sick, often during a join or a drain, and checks that the queue goes on.
///
/// The clients ask healthy nodes. The queue has a backlog of delayed jobs that takes longer to move
/// than a pause may last.
struct ProgressScenario {
    private enum Purpose {
        case add
        case lease(isPaused: Bool)
        case acknowledge(LeaseToken)
        case reuseKey
        case prepare
        case addTimed
    }

    private static let queue: String = "orders"
    /// A queue that is paused, and has one job.
    private static let paused: String = "paused"
    private static let longestPause: Duration = .seconds(10)
    /// A holder whose round trips take just under a step is not passed over.
    ///
    /// A job needs five of them to reach its worker there, and may be due only after two seconds.
    private static let longestHandover: Duration = QueueBudget.step * 6
    private static let tick: Duration = .milliseconds(250)
    /// Two of the earlier jobs become due in every other one of these seconds.
    private static let seconds: Int = 70
    private static let keyed: Job.ID = 1 << 127 | 5 << 64

    private var cluster: QueueCluster
    private var result = QueueScenario.Result()
    private var purposes: [Requester.Ticket: Purpose] = [:]
    private var entrances: [Int] = []
    private var victim: Int = -1
    private var lastNumber: Int = 0
    /// The jobs from before the fault, and all that must run.
    private var earlier: Set<Job.ID> = []
    private var owed: Set<Job.ID> = []
    /// When a healthy member has confirmed each acknowledgement.
    private var acknowledged: [Job.ID: Instant] = [:]
    /// When a job last got two copies, and when an earlier job was last leased.
    private var lastConfirmed: Instant = .origin
    private var lastLeased: Instant = .origin
    private var hasSlowLink: Bool = false
    private var story: String = ""

    /// The cluster must have five nodes.
    static func run(on cluster: QueueCluster)
        -> (result: QueueScenario.Result, history: [ClientLedger.Result])
    {
        var scenario = ProgressScenario(cluster: cluster)
        return (scenario.run(), scenario.cluster.clients.history)
    }

    private mutating func below(_ count: Int) -> Int { cluster.chance.index(below: count) }

    private mutating func run() -> QueueScenario.Result {
        cluster.lag = .milliseconds(1_500)
        cluster.slowLatency = .milliseconds(60)
        let ranked: [Int] = cluster.ranking(for: Self.queue)
        // 0: no change; 1: the best member joins; 2: a holder is drained; 3: one is wiped.
        let change: Int = below(4)
        for index in ranked.dropFirst(change == 1 ? 1 : 0).prefix(change == 2 ? 4 : 3) {
            cluster.start(index)
        }
        cluster.run(for: .seconds(3))
        prepare(backlog: change > 0 && below(2) == 0 ? 400 : 10, at: ranked[2])
        let changed: Int = ranked[change == 1 ? 0 : below(2)]
        let fault: HostFault? =
            below(8) == 0 ? nil : HostFault.allCases[below(HostFault.allCases.count)]
        // A job that has lost one copy depends on the other, so only one of these may happen.
        victim = change == 3 || fault == nil ? changed : ranked[below(change == 0 ? 2 : 3)]
        entrances = cluster.serving.filter { $0 != victim && ($0 != changed || change != 3) }
        let place: Int = ranked.firstIndex(of: victim) ?? 0
        story = "\(fault.map { "\($0)" } ?? "no fault") at place \(place), change \(change)"
        if fault == nil, change != 3 { damage(at: ranked[1]) }
        hasSlowLink = fault == .slowLink
        // Over a slow link, calls of four jobs would carry fewer than the senders add.
        if hasSlowLink { cluster.pageSize = 40 }
        play(change, of: changed, fault)
        finish()
        result.violations += cluster.clients.violations.sorted()
        result.calls = cluster.calls
        result.jobs = lastNumber
        return result
    }

    /// Adds the backlog, the jobs that become due, a finished key, and a paused queue.
    private mutating func prepare(backlog: Int, at entrance: Int) {
        entrances = [entrance]
        var settings = QueueSettings()
        settings.isPaused = true
        var change = SettingsChange(settings, revision: 1)
        change.fields = [.paused]
        ask(.other(.settings(change)), in: Self.paused, for: .prepare)
        ask(.add([job()], minCopies: 2), in: Self.paused, for: .prepare)
        let key: NewJob = cluster.clients.job(id: Self.keyed)
        ask(.add([key], minCopies: 2), for: .prepare)
        ask(.add((0..<backlog).map { _ in job(delay: 100_000) }, minCopies: 2), for: .prepare)
        cluster.run(for: .seconds(2))
        ask(.other(.cancel([Self.keyed])), for: .prepare)
        let timed: [NewJob] = (0..<Self.seconds).map { job(delay: $0 / 2 * 2 + 3) }
        ask(.add(timed, minCopies: 2), for: .addTimed)
        cluster.run(for: .seconds(2))
        takeResults()
        // From here on a call carries few jobs, as if there were thousands for each of these.
        cluster.pageSize = 4
        lastConfirmed = cluster.now
        lastLeased = cluster.now
    }

    private mutating func damage(at index: Int) {
        story += ", damage"
        for id in earlier.sorted() where below(3) == 0 { cluster.nodes[index].disk.damage(id) }
    }

    private mutating func play(_ change: Int, of changed: Int, _ fault: HostFault?) {
        let start: Int = 8 + below(16)
        let length: Int = 8 + below(150)
        let revealed: Int? = below(3) == 0 ? nil : start + 24
        for tick in 0..<Self.seconds * 4 {
            if tick == 8 { make(change, of: changed) }
            if tick == start { fault?.begin(at: victim, for: Self.tick * length, in: &cluster) }
            if tick == revealed, tick < start + length { fault?.reveal(at: victim, in: &cluster) }
            if tick == start + length { HostFault.endAll(in: &cluster) }
            if tick % 2 == 0 { ask(.add([job()], minCopies: 1), for: .add) }
            if tick % 8 == 0 {
                let reused: NewJob = cluster.clients.job(id: Self.keyed | 1 << 40)
                ask(.add([reused], minCopies: 1), for: .reuseKey)
            }
            work()
            if cluster.now - lastConfirmed > Self.longestPause {
                note("no job got two copies for 10 s")
            }
            let pause: Duration = hasSlowLink ? Self.longestHandover : Self.longestPause
            if cluster.now - lastLeased > pause { note("no earlier job ran for \(pause)") }
        }
    }

    private mutating func make(_ change: Int, of index: Int) {
        switch change {
        case 1: cluster.start(index)
        case 2: cluster.set(.draining, of: index)
        case 3:
            cluster.kill(index)
            cluster.nodes[index].disk = MemoryTable()
            cluster.nodes[index].timeOfDay -= .seconds(below(2) * 86_400)
            cluster.start(index)
            result.lostDisks += 1
        default: break
        }
    }

    private mutating func finish() {
        for _ in 0..<400 where !owed.isEmpty { work() }
        if !owed.isEmpty { note("\(owed.count) jobs have not run") }
    }

    // MARK: Clients

    /// Keeps two workers of the queue and one of the paused queue waiting, for one tick.
    private mutating func work() {
        for isPaused in [false, true] {
            let waiting: Int = purposes.values.count {
                if case .lease(isPaused) = $0 { true } else { false }
            }
            guard waiting < (isPaused ? 1 : 2) else { continue }
            let demand = JobDemand(
                limit: 10,
                duration: .seconds(20),
                wait: .seconds(20),
                worker: "w"
            )
            ask(
                .lease(demand),
                in: isPaused ? Self.paused : Self.queue,
                for: .lease(isPaused: isPaused)
            )
        }
        cluster.run(for: Self.tick)
        takeResults()
    }

    private mutating func takeResults() {
        for end in exchange(&cluster.clients.results, with: []) { take(end) }
    }

    private mutating func job(delay: Int = 0) -> NewJob {
        lastNumber += 1
        var choices = JobChoices()
        choices.delay = .seconds(delay)
        choices.backoff = .zero
        return cluster.clients.job(choices)
    }

    private mutating func ask(
        _ request: ClientRequest,
        in queue: String = Self.queue,
        for purpose: Purpose
    ) {
        let entrance: Int = entrances[below(entrances.count)]
        purposes[cluster.ask(request, in: queue, at: entrance)] = purpose
    }

    private mutating func take(_ end: ClientLedger.Result) {
        switch (purposes.removeValue(forKey: end.ticket), end.value) {
        case (.addTimed, .added(let ids, _, _)):
            earlier = Set(ids)
            owed = earlier
        case (.add, .added(_, 2, _)): lastConfirmed = end.time
        case (.lease(let isPaused), .leased(let jobs)):
            if isPaused, !jobs.isEmpty { note("a job of the paused queue was leased") }
            for job in jobs where !isPaused { run(job, leased: end) }
        case (.acknowledge(let token), .failed):
            ask(.change(.acknowledge([token])), for: .acknowledge(token))
        case (.acknowledge(let token), _):
            owed.remove(token.job)
            if end.member != victim {
                acknowledged[token.job] = acknowledged[token.job] ?? end.sent
            }
        case (.reuseKey, .added): note("an idempotency key was forgotten")
        default: break
        }
    }

    private mutating func run(_ job: JobRequests.Leased, leased end: ClientLedger.Result) {
        let id: Job.ID = job.token.job
        if earlier.contains(id) { lastLeased = end.time }
        // A member whose link is slow hears late, so it may repeat a job as one that is cut off.
        if let time = acknowledged[id], time + QueueBudget.step < end.sent {
            result.duplicates += 1
            if !hasSlowLink {
                note("a finished job ran again")
            }
        }
        ask(.change(.acknowledge([job.token])), for: .acknowledge(job.token))
    }

    private mutating func note(_ violation: String) {
        guard result.violations.isEmpty else { return }
        result.violations.append("\(violation) (\(story), at \(cluster.now - Instant.origin))")
    }
}
