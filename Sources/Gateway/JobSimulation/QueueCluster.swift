// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Simulation

/// Members with a `JobExchange` and a disk each, on a virtual clock.
///
/// Calls take time and can be lost, and each member learns of a change at its own time.
struct QueueCluster {
    struct Node {
        let name: String
        var disk = MemoryTable()
        /// `nil` while the process does not run.
        var exchange: JobExchange?
        var run: UInt64 = 0
        var standing: QueueMember.Standing = .away
        /// Whether the node refuses clients, and ends once its changes are sent.
        var isStopping: Bool = false
        /// Nodes on different sides cannot reach each other.
        var side: Int = 0
        /// How far the node's clock is ahead.
        var skew: Duration = .zero
        fileprivate var view: [String: QueueMember] = [:]
        fileprivate var alarm: Instant?
    }

    /// A call or its reply, between two runs of nodes.
    private struct Route {
        let from: Int
        let to: Int
        let run: UInt64
    }

    private enum Event {
        case wake(Int)
        case news(of: Int, at: Int)
        case call(JobSyncCall, Route)
        case reply(JobSyncReply?, Route)
    }

    /// The longest time that gossip takes.
    static let lag: Duration = .seconds(3)

    var nodes: [Node]
    var chance: SplitMix64
    /// Of 100 calls and replies, how many are lost; as many calls arrive after their time.
    var lossPercent: Int = 0
    /// The jobs that a member has confirmed to a node, since the reader has last emptied this.
    var copied: [(node: Int, job: Job.ID)] = []
    private(set) var now: Instant = .origin
    private(set) var calls: Int = 0
    private var schedule = EventSchedule<Event>()

    init(nodes count: Int, seed: UInt64) {
        nodes = (0..<count).map { Node(name: "node\($0)") }
        chance = SplitMix64(seed: seed)
    }

    /// The nodes that take requests.
    var serving: [Int] {
        nodes.indices.filter { nodes[$0].exchange != nil && !nodes[$0].isStopping }
    }

    func index(of name: String) -> Int? { nodes.firstIndex { $0.name == name } }

    func reaches(_ from: Int, _ to: Int) -> Bool {
        nodes[to].exchange != nil && nodes[from].side == nodes[to].side
    }

    // MARK: Processes and gossip

    mutating func start(_ index: Int) {
        nodes[index].run += 1
        nodes[index].standing = .holding
        nodes[index].isStopping = false
        nodes[index].view = [:]
        for other in nodes.indices { learn(of: other, at: index) }
        let node = nodes[index]
        nodes[index].exchange = JobExchange(
            name: node.name,
            run: node.run,
            members: node.view,
            at: now + node.skew
        )
        advance(index)
        spread(index)
    }

    mutating func kill(_ index: Int) {
        nodes[index].exchange = nil
        set(.away, of: index)
    }

    mutating func stop(_ index: Int) {
        nodes[index].isStopping = true
        advance(index)
    }

    mutating func set(_ standing: QueueMember.Standing, of index: Int) {
        nodes[index].standing = standing
        spread(index)
    }

    /// Has every node learn the state of a node, each at a time of its own.
    mutating func spread(_ index: Int) {
        for other in nodes.indices {
            let delay = other == index ? .zero : chance.part(of: Self.lag)
            schedule.push(.news(of: index, at: other), at: now + delay)
        }
    }

    private mutating func learn(of other: Int, at index: Int) {
        let node = nodes[other]
        guard node.run > 0 else { return }
        let isCutOff = node.side != nodes[index].side
        let run = isCutOff ? nodes[index].view[node.name]?.run ?? node.run : node.run
        nodes[index].view[node.name] = QueueMember(isCutOff ? .away : node.standing, run: run)
    }

    // MARK: Time

    /// Carries out a request of a client at a node, as one transaction.
    mutating func perform<Answer>(
        at index: Int,
        _ body: (JobRequests, inout MemoryTable, Instant) -> Answer
    ) -> Answer? {
        guard let requests = nodes[index].exchange?.requests, !nodes[index].isStopping else {
            return nil
        }
        let time = now + nodes[index].skew
        let answer = body(requests, &nodes[index].disk, time)
        advance(index)
        return answer
    }

    mutating func run(for duration: Duration) {
        let end = now + duration
        while let (time, event) = schedule.pop(by: end) {
            now = time
            handle(event)
        }
        now = end
    }

    private mutating func handle(_ event: Event) {
        switch event {
        case .wake(let index):
            guard nodes[index].alarm == now else { return }
            nodes[index].alarm = nil
            advance(index)
        case .news(let other, let index):
            learn(of: other, at: index)
            change(index) { $0.setMembers($1.view, at: $2) }
        case .call(let call, let route):
            let caller = nodes[route.from].name
            var reply: JobSyncReply?
            if reaches(route.from, route.to) {
                change(route.to) { reply = $0.answer(call, from: caller, in: &$1.disk, at: $2) }
            }
            if route.run > 0 { send(reply, along: route) }
        case .reply(let reply, let route):
            guard nodes[route.from].run == route.run else { return }
            let callee = nodes[route.to].name
            var ids: [Job.ID] = []
            change(route.from) { ids = $0.receive(reply, from: callee, in: &$1.disk, at: $2) }
            copied += ids.map { (route.from, $0) }
        }
    }

    private mutating func change(
        _ index: Int,
        _ body: (inout JobExchange, inout Node, Instant) -> Void
    ) {
        guard var exchange = nodes[index].exchange.take() else { return }
        let time = now + nodes[index].skew
        body(&exchange, &nodes[index], time)
        nodes[index].exchange = exchange
        advance(index)
    }

    private mutating func advance(_ index: Int) {
        guard var exchange = nodes[index].exchange.take() else { return }
        let skew = nodes[index].skew
        for (member, call) in exchange.advance(to: now + skew, in: &nodes[index].disk) {
            guard let other = self.index(of: member) else { continue }
            send(call, along: Route(from: index, to: other, run: nodes[index].run))
        }
        if nodes[index].isStopping, exchange.isFlushed(nodes[index].disk.tally) {
            return kill(index)
        }
        nodes[index].exchange = exchange
        guard let deadline = exchange.nextDeadline.map({ max(now, $0 - skew) }),
            deadline < nodes[index].alarm ?? .distantFuture
        else { return }
        nodes[index].alarm = deadline
        schedule.push(.wake(index), at: deadline)
    }

    // MARK: The network

    private mutating func send(_ call: JobSyncCall, along route: Route) {
        calls += 1
        let draw = chance.index(below: 100)
        guard draw < 2 * lossPercent else {
            return schedule.push(.call(call, route), at: now + latency())
        }
        schedule.push(.reply(nil, route), at: now + JobExchange.callTimeout)
        guard draw < lossPercent else { return }
        // The caller has given up, so later calls overtake this one, and no reply counts.
        let late = now + JobExchange.callTimeout + chance.part(of: .seconds(20))
        schedule.push(.call(call, Route(from: route.from, to: route.to, run: 0)), at: late)
    }

    private mutating func send(_ reply: JobSyncReply?, along route: Route) {
        let isLost = chance.index(below: 100) < lossPercent
        let delay = isLost ? chance.part(of: JobExchange.callTimeout) : latency()
        schedule.push(.reply(isLost ? nil : reply, route), at: now + delay)
    }

    private mutating func latency() -> Duration {
        .milliseconds(1) + chance.part(of: .milliseconds(chance.index(below: 10) == 0 ? 900 : 20))
    }
}
