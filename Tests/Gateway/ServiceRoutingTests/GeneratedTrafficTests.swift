// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import TestSupport
import Testing

/// A minute of requests to drawn applications, through the real balancer, checks and retries.
private struct GeneratedTraffic {
    enum Trouble: CaseIterable {
        case rollingRestart, fastErrors, slowRequest, killingRequest, frozenInstance
    }

    struct Request {
        let number: Int
        let method: AttemptHistory.Method
        var history: AttemptHistory
        let ticks: Int
        var sentAt = 0
        var done = 0
    }

    struct Application {
        let key: InstanceKey
        let workers: Int
        /// The time to stop and to start again.
        let restartTicks: Int
        var upAt = 0
        var since: Int64 = 0
        var stuckTicks = 0
        var isDraining = false
        var isFrozen = false
        var status = 200
        var health = CheckedHealth()
        var queue: [Request] = []
    }

    static let second = 50
    /// The tick at which the trouble begins, and the number of the request that causes it.
    static let culprit = 5 * second

    let trouble: Trouble
    private var random: SplitMix64
    private var applications: [Application] = []
    private var (balancer, quick, budget) = (
        Balancer(seed: 0), QuickTargets(), RetryBudget(at: .origin)
    )
    /// What gossip has told, which is up to half a second old.
    private var known = Candidates([])
    private var (tick, restarted) = (0, 0)
    private(set) var failed: [Request] = []
    /// How many applications have got each request, and the writes that have left a living one.
    private(set) var (deliveries, movedWrites) = ([Int: Int](), 0)
    /// The requests that still wait at the end.
    var waiting: [Request] { applications.flatMap(\.queue) }
    private var now: Instant { .origin + .seconds(100) + .milliseconds(20) * tick }

    init(_ trouble: Trouble, seed: UInt64) {
        (self.trouble, random) = (trouble, SplitMix64(seed: seed))
        balancer = Balancer(seed: random.next())
        for index in 0..<(trouble == .killingRequest ? 3 : 2) + random.index(below: 3) {
            let workers = [1, 1, 8][random.index(below: 3)]
            let time = random.index(below: 20 * Self.second)
            applications.append(
                Application(key: InstanceKey("\(index)"), workers: workers, restartTicks: time)
            )
        }
        for _ in 0..<62 * Self.second { step() }
    }

    private mutating func step() {
        defer { tick += 1 }
        if tick >= Self.culprit { disturb() }
        for index in applications.indices {
            work(at: index)
            if tick % Self.second == 0 { check(index) }
        }
        if tick % (Self.second / 2) == 0 { gossip() }
        guard tick % 5 == 0, tick < 60 * Self.second else { return }
        let method =
            tick == Self.culprit ? .safe : AttemptHistory.Method.allCases[random.index(below: 3)]
        let isSlow = tick == Self.culprit && trouble == .slowRequest
        let ticks =
            isSlow ? (8 + random.index(below: 40)) * Self.second : 1 + random.index(below: 3)
        budget.earn()
        send(
            Request(
                number: tick,
                method: method,
                history: AttemptHistory(method, targetHash: UInt64(tick) + 1),
                ticks: ticks
            ),
            among: known
        )
    }

    private mutating func disturb() {
        applications[0].status = trouble == .fastErrors ? 500 : 200
        applications[0].isFrozen = trouble == .frozenInstance
        guard trouble == .rollingRestart, restarted < applications.count else { return }
        if applications[restarted].isDraining, applications[restarted].queue.isEmpty {
            restart(restarted)
            (applications[restarted].isDraining, applications[restarted].health) = (false, .init())
            restarted += 1
        } else if known.all.count == applications.count,
            applications.allSatisfy({ $0.health.state == .healthy })
        {
            applications[restarted].isDraining = true
        }
    }

    private mutating func restart(_ index: Int) {
        applications[index].upAt = tick + 1 + applications[index].restartTicks
        applications[index].since += 1
        for request in exchange(&applications[index].queue, with: []) {
            fail(request, .broken, at: index)
        }
    }

    private mutating func work(at index: Int) {
        let application = applications[index]
        let isStuck = application.isFrozen || application.queue.count >= application.workers
        applications[index].stuckTicks = isStuck ? application.stuckTicks + 1 : 0
        guard !application.isFrozen else { return }
        for (place, request) in application.queue.prefix(application.workers).enumerated()
            .reversed()
        {
            if request.number == Self.culprit, trouble == .killingRequest { return restart(index) }
            applications[index].queue[place].done += 1
            guard request.done + 1 >= request.ticks || application.status != 200 else { continue }
            applications[index].queue.remove(at: place)
            applications[index].stuckTicks = 0
            let time = Duration.milliseconds(20) * (tick - request.sentAt)
            balancer.responded(application.key, status: application.status, after: time, at: now)
            balancer.end(at: application.key)
            quick.note(request.history.target, answeredAfter: time)
            if application.status != 200 { failed.append(request) }
        }
    }

    private mutating func check(_ index: Int) {
        let application = applications[index]
        let isLate = application.stuckTicks > 2 * Self.second
        applications[index].health.add(tick < application.upAt ? .refused : isLate ? .busy : nil)
    }

    private mutating func gossip() {
        known = Candidates(
            offers: applications.map {
                (
                    $0.key.member,
                    ServiceOffer(
                        .upstream,
                        state: $0.isDraining ? .draining : $0.health.state,
                        sinceUnixSeconds: $0.since
                    )
                )
            }
        )
        for index in applications.indices where known.stalled.contains(applications[index].key) {
            for (place, request) in exchange(&applications[index].queue, with: []).enumerated() {
                if !move(request, .stalled(isOldest: place == 0), from: index) {
                    applications[index].queue.append(request)
                } else if request.method != .safe {
                    movedWrites += 1
                }
            }
        }
    }

    private mutating func send(_ request: Request, among candidates: Candidates) {
        guard let index = balancer.begin(among: candidates, at: now).flatMap({ Int($0.member) })
        else { return failed.append(request) }
        guard tick >= applications[index].upAt, !applications[index].isDraining else {
            return fail(request, .notReached, at: index)
        }
        var request = request
        (request.sentAt, request.done) = (tick, 0)
        deliveries[request.number, default: 0] += 1
        applications[index].queue.append(request)
    }

    private mutating func fail(_ request: Request, _ failure: AttemptFailure, at index: Int) {
        balancer.failed(applications[index].key, at: now)
        guard !move(request, failure, from: index) else { return }
        balancer.end(at: applications[index].key)
        failed.append(request)
    }

    private mutating func move(_ request: Request, _ failure: AttemptFailure, from index: Int)
        -> Bool
    {
        var (request, key) = (request, applications[index].key)
        guard let left = request.history.candidates(after: failure, at: key, among: known, quick),
            budget.pay(after: failure, at: now)
        else { return false }
        balancer.end(at: key)
        send(request, among: left)
        return true
    }
}

@Suite(.scoped) struct GeneratedTrafficTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `trouble at one instance costs few of 600 requests`(_ seed: UInt64) {
        for trouble in GeneratedTraffic.Trouble.allCases {
            let run = GeneratedTraffic(trouble, seed: seed)
            let spread = run.deliveries[GeneratedTraffic.culprit]
            #expect(run.movedWrites == 0 && (run.waiting.isEmpty || trouble == .frozenInstance))
            switch trouble {
            case .rollingRestart: #expect(run.failed.isEmpty)
            case .fastErrors: #expect(1...30 ~= run.failed.count)
            case .slowRequest: #expect(run.failed.isEmpty && spread == 1)
            case .killingRequest: #expect(run.failed.count == 1 && spread == 2)
            case .frozenInstance:
                #expect(run.failed.isEmpty && run.waiting.count { $0.method == .safe } <= 1)
            }
        }
    }
}
