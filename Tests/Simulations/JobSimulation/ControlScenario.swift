// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobQueue

/// Steers a busy queue beside a sick member, often during a join or a drain.
///
/// Every node has a worker, also the sick one. After a success that names no missing member, no
/// cancelled, discarded, purged or paused job may start. Each job that came after a purge must run.
package struct ControlScenario {
    package struct Result: Equatable, Sendable {
        package var violations: [String] = []
        /// The controls that have ended without a missing member, and with one.
        package var plain: Int = 0
        package var partial: Int = 0
    }

    private enum Order {
        case cancel([Job.ID])
        case discard
        case purge(Instant)
        case pause(isPaused: Bool)
        /// With the jobs that were on a disk at its start.
        case count(Set<Job.ID>)
        /// Makes jobs run sooner, which breaks no promise.
        case other
    }

    private enum Purpose {
        case add(at: Instant)
        case lease(at: Int)
        case settings(isPaused: Bool, revision: UInt64)
    }

    private static let queue: String = "orders"
    private static let tick: Duration = .milliseconds(20)
    private static let ticksInSecond: Int = 50

    private var cluster: QueueCluster
    private var result = Result()
    private var story: String = ""
    private var purposes: [Requester.Ticket: Purpose] = [:]
    private var leasing: Set<Int> = []
    /// The node of the senders and the operator.
    private var entrance: Int = 0
    private var present: (order: Order, run: ControlRun)?
    private var revision: UInt64 = 0
    private var isChangingSettings: Bool = false
    private var mayBePaused: Bool = false
    private var pausedSince: Instant?
    /// When each job was sent, and when it was confirmed.
    private var sent: [Job.ID: Instant] = [:]
    private var confirmed: [Job.ID: Instant] = [:]
    /// The same jobs, in their order.
    private var ids: [Job.ID] = []
    private var owed: Set<Job.ID> = []
    private var started: Set<Job.ID> = []
    /// The jobs that were sent by then may have been purged.
    private var purgedBy: Instant = .origin
    /// From when a job must not start.
    private var ended: [Job.ID: Instant] = [:]

    package static func run(seed: UInt64) -> Result {
        var scenario = ControlScenario(cluster: QueueCluster(nodes: 5, seed: seed))
        scenario.cluster.mixForms()
        return scenario.run()
    }

    private mutating func below(_ count: Int) -> Int { cluster.chance.index(below: count) }

    /// Such a job becomes a dead letter at its first attempt, and so may outlast a purge.
    private static func fails(_ id: Job.ID) -> Bool { id / JobSeries.step % 7 == 0 }

    private mutating func run() -> Result {
        cluster.lag = .milliseconds(1_500)
        cluster.slowLatency = .milliseconds(60)
        let ranked: [Int] = cluster.ranking(for: Self.queue)
        // 0: no change; 1: the best member joins; 2: a holder is drained.
        let change: Int = below(3)
        for index in ranked.dropFirst(change == 1 ? 1 : 0).prefix(4) { cluster.start(index) }
        entrance = ranked[3]
        cluster.run(for: .seconds(3))
        add(300, delayedUpTo: 90)
        cluster.run(for: .seconds(2))
        let fault: HostFault? =
            below(8) == 0 ? nil : HostFault.allCases[below(HostFault.allCases.count)]
        // A call carries few jobs, as if there were thousands for each of these.
        cluster.pageSize = fault == .slowLink ? 40 : 4
        let place: Int = below(3)
        story = "\(fault.map { "\($0)" } ?? "no fault") at place \(place), change \(change)"
        let start: Int = 1 + below(10)
        let length: Int = 2 + below(35)
        let isRevealed: Bool = below(3) > 0
        for second in 0..<60 {
            if second == 1, change == 1 { cluster.start(ranked[0]) }
            if second == 1, change == 2 { cluster.set(.draining, of: ranked[below(2)]) }
            if second == start {
                fault?.begin(at: ranked[place], for: .seconds(length), in: &cluster)
            }
            if second == start + 6, length > 6, isRevealed {
                fault?.reveal(at: ranked[place], in: &cluster)
            }
            if second == start + length { HostFault.endAll(in: &cluster) }
            passSecond(isBusy: true)
        }
        finish()
        result.violations += cluster.clients.violations.sorted()
        return result
    }

    private mutating func finish() {
        for _ in 0..<300 where !owed.isEmpty || present != nil {
            if mayBePaused, present == nil, !isChangingSettings { set(isPaused: false) }
            passSecond(isBusy: false)
        }
        if !owed.isEmpty { note("\(owed.count) jobs that no control was about have not run") }
    }

    private mutating func passSecond(isBusy: Bool) {
        for tick in 0..<Self.ticksInSecond {
            if isBusy, tick % 10 == 3 { add(1, delayedUpTo: 20) }
            if isBusy, present == nil, !isChangingSettings, below(60) == 0 { beginControl() }
            for index in cluster.serving where tick % 10 == 0 && leasing.insert(index).inserted {
                let demand = JobDemand(
                    limit: 5,
                    duration: .seconds(20),
                    wait: .seconds(5),
                    worker: "w"
                )
                purposes[ask(.lease(demand), at: index)] = .lease(at: index)
            }
            cluster.run(for: Self.tick)
            for end in exchange(&cluster.clients.results, with: []) { take(end) }
            guard case (let order, var run)? = present.take() else { continue }
            if run.advance(in: &cluster) { present = (order, run) } else { conclude(order, run) }
        }
    }

    @discardableResult
    private mutating func ask(_ request: ClientRequest, at index: Int) -> Requester.Ticket {
        cluster.ask(request, in: Self.queue, at: index)
    }

    // MARK: Senders and workers

    private mutating func add(_ count: Int, delayedUpTo seconds: Int) {
        var jobs: [NewJob] = []
        var choices = JobChoices()
        choices.backoff = .zero
        for _ in 0..<count {
            // Neighbours with the same delay form a series.
            if jobs.isEmpty || below(2) == 0 { choices.delay = .seconds(below(seconds)) }
            jobs.append(cluster.clients.job(choices))
        }
        purposes[ask(.add(jobs, minCopies: 1), at: entrance)] = .add(at: cluster.now)
    }

    private mutating func take(_ end: ClientLedger.Result) {
        switch (purposes.removeValue(forKey: end.ticket), end.value) {
        case (.add(let time), .added(let added, _, _)):
            ids += added
            for id in added {
                sent[id] = time
                confirmed[id] = end.time
                if time > purgedBy, !started.contains(id) { owed.insert(id) }
            }
        case (.add, _): break
        case (.lease(let index), let reply):
            leasing.remove(index)
            guard case .leased(let jobs) = reply else { return }
            for job in jobs { start(job.token, leasedAt: end.sent, through: index) }
        case (.settings(let isPaused, let revision), let reply):
            isChangingSettings = false
            guard case .answered(let answer) = reply, case .settings(let values, _) = answer.reply
            else { return }
            let stored = StoredSettings(values, revision: revision)
            begin(.pause(isPaused: isPaused), SettingsNotice(stored, at: cluster.now))
        case (nil, _): present?.run.take(end)
        }
    }

    private mutating func start(_ token: LeaseToken, leasedAt time: Instant, through index: Int) {
        owed.remove(token.job)
        started.insert(token.job)
        if ended[token.job] ?? .distantFuture < time { note("the ended job \(token.job) started") }
        if pausedSince ?? .distantFuture < time { note("a job of the paused queue started") }
        // Some workers die with their job.
        guard below(10) > 0 else { return }
        let failure = FailureReport(isFinal: true)
        let change: QueueRequest.Action =
            Self.fails(token.job) ? .release([token], delay: nil, failure) : .acknowledge([token])
        ask(.change(change), at: index)
    }

    // MARK: The operator

    private mutating func beginControl() {
        let places: [Int] = (0..<20).map { _ in below(max(1, self.ids.count)) }
        let ids: [Job.ID] = Set(places.filter(self.ids.indices.contains).map { self.ids[$0] })
            .sorted()
        switch below(14) {
        case 0, 1, 2:
            owed.subtract(ids)
            begin(.cancel(ids), JobSteering(ids) { .cancel($0) })
        case 3: purge(addedBy: cluster.now)
        case 4, 5, 6: set(isPaused: !mayBePaused)
        case 7: begin(.discard, JobSteering(ids) { .endDead($0, isDiscarded: true) })
        case 8: begin(.other, JobSteering(ids) { .endDead($0, isDiscarded: false) })
        case 9: begin(.other, JobSteering(ids) { .run($0) })
        case 10: begin(.other, JobSteering(ids) { .free($0) })
        default: begin(.count(stored), ControlRun.Count())
        }
    }

    private mutating func begin(_ order: Order, _ control: any QueueControl) {
        let endsJobs: Bool =
            switch order {
            case .cancel, .discard, .purge: true
            case .pause, .count, .other: false
            }
        present = (order, ControlRun(control, of: Self.queue, at: entrance, endsJobs: endsJobs))
    }

    private mutating func purge(addedBy moment: Instant) {
        begin(
            .purge(moment),
            QueuePurge([.waiting, .delayed, .running], addedBy: moment, at: cluster.now)
        )
    }

    private mutating func set(isPaused: Bool) {
        var settings = QueueSettings()
        settings.isPaused = isPaused
        revision += 1
        var change = SettingsChange(settings, revision: revision)
        change.fields = [.paused]
        mayBePaused = true
        pausedSince = nil
        isChangingSettings = true
        purposes[ask(.other(.settings(change)), at: entrance)] =
            .settings(isPaused: isPaused, revision: revision)
    }

    private mutating func conclude(_ order: Order, _ run: ControlRun) {
        let isPlain: Bool = run.isPlain(in: cluster)
        if isPlain { result.plain += 1 } else { result.partial += 1 }
        var gone: [Job.ID] = []
        switch order {
        case .cancel(let ids): gone = ids
        case .discard: gone = (run.control as? JobSteering)?.changed.sorted() ?? []
        case .purge(let moment):
            purgedBy = moment + QueuePurge.tolerance
            owed = owed.filter { sent[$0] ?? .origin > purgedBy }
            guard (run.control as? QueuePurge)?.hasMore != true else {
                return purge(addedBy: moment)
            }
            gone = confirmed.filter { $1 < moment && !Self.fails($0) }.keys.sorted()
        case .pause(let isPaused):
            mayBePaused = isPaused
            if isPaused, isPlain { pausedSince = cluster.now }
        case .count(let earlier):
            check(run.answers.replies, against: earlier.union(stored).count)
            if isPlain { check(run.answers, includes: earlier.intersection(stored)) }
        case .other: break
        }
        for id in gone where isPlain && ended[id] == nil { ended[id] = cluster.now }
    }

    private var stored: Set<Job.ID> {
        cluster.nodes.reduce(into: []) {
            $0.formUnion($1.disk.all.filter { $1.endedAt == nil }.keys)
        }
    }

    /// The members do not count at one instant, so both may count a job that moves meanwhile.
    private mutating func check(_ replies: [String: QueueReply], against stored: Int) {
        let counted: Int = QueueCounts(replies).parts.reduce(0) { $0 + $1.jobs }
        if counted > stored + 40 { note("\(counted) of \(stored) jobs were counted") }
    }

    /// A count that names no member has each job that was there all the time.
    private mutating func check(_ answers: HolderAnswers, includes jobs: Set<Job.ID>) {
        let counts = QueueCounts(answers.replies)
        guard answers.moving.isEmpty, counts.outdated.isEmpty else { return }
        let least: Int = jobs.count { id in
            guard let time = sent[id], time > purgedBy, !started.contains(id) else { return false }
            return ended[id] == nil
                && !cluster.nodes.contains { $0.disk.all[id]?.job.phase == .done }
        }
        let counted: Int = counts.parts.reduce(0) { $0 + $1.jobs }
        if counted < least { note("\(counted) of at least \(least) jobs were counted") }
    }

    private mutating func note(_ violation: String) {
        guard result.violations.isEmpty else { return }
        result.violations.append("\(violation) (\(story), at \(cluster.now - Instant.origin))")
    }
}
