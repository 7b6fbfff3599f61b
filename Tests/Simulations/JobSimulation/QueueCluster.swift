// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Simulation

/// Members with a `Holder` and a disk each, on a virtual clock.
///
/// Calls take time and can be lost, and each member learns of a change at its own time.
struct QueueCluster {
    /// Who waits for an output of a holder.
    enum Waiter {
        case call(Route)
        /// A key of `clientCalls`.
        case request(Int, caller: Int)
    }

    /// A call or its reply; `run` is the caller's, and 0 if it has given up.
    struct Route {
        let from: Int
        let to: Int
        let run: UInt64
        let number: Int
    }

    enum Event {
        case wake
        case news(of: Int)
        case call(JobSyncCall, Route)
        case reply(JobSyncReply?, Route)
        /// The end of a commit, and the look at one that may hang; each with the commit's start.
        case commit(Instant)
        case watchdog(Instant)
        case client(SimulatedCall.Event, from: Int)
    }

    var nodes: [QueueNode]
    var chance: SplitMix64
    /// Of 100 calls and replies, how many are lost; as many calls arrive after their time.
    var lossPercent: Int = 0
    /// The longest time that gossip takes, and that one message in ten takes.
    var lag: Duration = .seconds(3)
    var slowLatency: Duration = .milliseconds(900)
    var pageSize: Int = JobSyncCall.entryLimit
    /// See `MemoryTable.joinsSeries`.
    var joinsSeries: Bool = true
    var clients = ClientLedger()
    var clientCalls: [Int: SimulatedCall] = [:]
    var lastClientCall: Int = 0
    private(set) var now: Instant = .origin
    private(set) var calls: Int = 0
    /// Events for a node in one of its lives; for `nil`, in any.
    private var schedule = EventSchedule<(node: Int, life: Int?, event: Event)>()
    private var waiters: [[Holder.Ticket: Waiter]]
    private var lastTicket: Holder.Ticket = 0
    private var openCalls: Set<Int> = []

    init(nodes count: Int, seed: UInt64) {
        nodes = (0..<count).map { QueueNode(name: "node\($0)") }
        waiters = Array(repeating: [:], count: count)
        chance = SplitMix64(seed: seed)
        for index in nodes.indices { nodes[index].skew = chance.part(of: .seconds(100_000)) }
    }

    /// Gives about half of the nodes the form of 0.9.0, in one cluster of three.
    mutating func mixForms() {
        guard chance.index(below: 3) == 0 else { return }
        for index in nodes.indices where chance.index(below: 2) == 0 { nodes[index].form = .third }
    }

    /// The nodes that take requests.
    var serving: [Int] { nodes.indices.filter { nodes[$0].isRunning && !nodes[$0].isStopping } }

    func index(of name: String) -> Int? { nodes.firstIndex { $0.name == name } }

    /// All nodes, the best holder of the queue first.
    func ranking(for queue: String) -> [Int] {
        QueueMembers.owners(nodes.count, of: queue, among: nodes.map(\.name)).compactMap(index)
    }

    // MARK: Processes and gossip

    mutating func start(_ index: Int) {
        nodes[index].start(at: now)
        for other in nodes.indices { learn(of: other, at: index) }
        spread(index)
        transact(index)
    }

    mutating func kill(_ index: Int) {
        if let disk = nodes[index].commit?.earlierDisk, chance.index(below: 2) == 0 {
            nodes[index].disk = disk
        }
        nodes[index].end()
        failWaiters(at: index)
        dropClients(of: index)
        spread(index)
    }

    mutating func stop(_ index: Int) {
        nodes[index].isStopping = true
        tell(.endWaits, to: index)
        post(.stop(refusesAll: true), to: index)
    }

    /// Ends a process that stops, once its clients are served and its changes are sent.
    mutating func endIfStopped(_ index: Int) {
        guard nodes[index].isStopping, nodes[index].commit == nil, nodes[index].requester.isIdle,
            nodes[index].holder?.holdings(nodes[index].disk.tally).isFlushed == true
        else { return }
        kill(index)
    }

    mutating func set(_ holderState: QueueMember.HolderState, of index: Int) {
        nodes[index].wanted = holderState
        spread(index)
    }

    /// Has every node learn the state of a node, each at a time of its own.
    mutating func spread(_ index: Int) {
        learn(of: index, at: index)
        for other in nodes.indices {
            push(.news(of: index), to: other, after: other == index ? .zero : chance.part(of: lag))
        }
    }

    private mutating func learn(of other: Int, at index: Int) {
        let name: String = nodes[other].name
        guard nodes[other].life > 0, nodes[index].isRunning else { return }
        guard other == index || !nodes[other].sickness.isCalledDead, isLinked(other, index) else {
            let run: UInt64 = nodes[index].view[name]?.run ?? nodes[other].run
            return nodes[index].view[name] = QueueMember(.away, run: run, form: nodes[other].form)
        }
        nodes[index].view[name] = QueueMember(
            nodes[other].holderState,
            run: nodes[other].run,
            form: nodes[other].form
        )
    }

    // MARK: Time

    /// - `life`: the node's life for which the event counts; `nil` for any.
    mutating func push(_ event: Event, to index: Int, life: Int? = nil, after delay: Duration) {
        schedule.push((index, life, event), at: now + delay)
    }

    mutating func run(for duration: Duration) {
        let end = now + duration
        while let (time, entry) = schedule.pop(by: end) {
            now = time
            let thaw: Instant = nodes[entry.node].sickness.frozenUntil
            if thaw > now {
                // A process that goes on finds its timers and its sockets ready in any order.
                schedule.push(entry, at: thaw + chance.part(of: .milliseconds(20)))
            } else if entry.life ?? nodes[entry.node].life == nodes[entry.node].life {
                handle(entry.event, at: entry.node)
            }
        }
        now = end
    }

    private mutating func handle(_ event: Event, at index: Int) {
        switch event {
        case .wake:
            guard nodes[index].alarm ?? .distantFuture <= now else { return }
            nodes[index].alarm = nil
            transact(index)
        case .news(let other):
            let former: [String: QueueMember] = nodes[index].view
            learn(of: other, at: index)
            guard nodes[index].view != former else { return }
            tell(.membersChanged, to: index)
            transact(index)
        case .call(let call, let route):
            guard isLinked(route.from, index) else { return }
            let caller: String = nodes[route.from].name
            post(for: .call(route), to: index) { .call(call, from: caller, $0) }
        case .reply(let reply, let route):
            guard openCalls.remove(route.number) != nil, nodes[index].run == route.run else {
                return
            }
            post(.reply(reply, from: nodes[route.to].name), to: index)
        case .commit(let start):
            guard nodes[index].commit?.start == start else { return }
            let rest: Duration = nodes[index].sickness.hangsUntil - now
            if rest > .zero { push(event, to: index, after: rest) } else { complete(index) }
        case .watchdog(let start):
            guard nodes[index].commit?.start == start else { return }
            changeHealth(of: index) { $0.noteHang(otherHolders: $1, at: $2) }
            push(event, to: index, after: QueueBudget.step)
        case .client(let event, let sender): handle(event, at: index, from: sender)
        }
    }

    // MARK: Transactions

    mutating func post(_ input: Holder.Input, to index: Int) {
        guard nodes[index].isRunning, !nodes[index].health.isStopped else { return }
        nodes[index].inputs.append(input)
        transact(index)
    }

    /// Returns the ticket; a node that does not serve refuses at once.
    @discardableResult
    mutating func post(for waiter: Waiter, to index: Int, _ input: (Holder.Ticket) -> Holder.Input)
        -> Holder.Ticket
    {
        lastTicket += 1
        let ticket: Holder.Ticket = lastTicket
        guard nodes[index].isRunning, !nodes[index].health.isStopped else {
            fail(waiter, at: index, with: .later)
            return ticket
        }
        waiters[index][ticket] = waiter
        post(input(ticket), to: index)
        return ticket
    }

    func isWaiting(_ ticket: Holder.Ticket, at index: Int) -> Bool { waiters[index][ticket] != nil }

    mutating func cancel(_ ticket: Holder.Ticket, at index: Int) {
        if waiters[index].removeValue(forKey: ticket) != nil { post(.cancel(ticket), to: index) }
    }

    private mutating func transact(_ index: Int) {
        guard nodes[index].isRunning, nodes[index].commit == nil else { return }
        let sickness: QueueNode.Sickness = nodes[index].sickness
        let isSlow: Bool = sickness.commitTime > .zero || sickness.hangsUntil > now
        let disk: MemoryTable? = isSlow ? nodes[index].disk : nil
        let earlier: Int = nodes[index].disk.writes
        let outputs = nodes[index].transact(pageSize: pageSize, joinsSeries: joinsSeries, at: now)
        let writes: Bool = nodes[index].disk.writes > earlier || nodes[index].health.trouble != nil
        nodes[index].commit =
            QueueNode.Commit(start: now, outputs: outputs, writes: writes, earlierDisk: disk)
        guard writes, isSlow else { return complete(index) }
        if nodes[index].health.mayLeaseEarly(otherHolders: nodes[index].otherHolders) {
            nodes[index].commit?.outputs.removeAll { $0.leaser != nil }
            for output in outputs where output.leaser != nil { emit(output, of: index) }
        }
        push(.commit(now), to: index, after: sickness.commitTime)
        push(.watchdog(now), to: index, after: QueueBudget.step)
    }

    private mutating func complete(_ index: Int) {
        guard let commit = nodes[index].commit.take() else { return }
        let held: Int = nodes[index].disk.tally.bytes
        let seen = DiskHealth.Commit(
            wait: commit.writes ? now - commit.start : nil,
            room: nodes[index].diskRoom,
            held: held
        )
        var next: DiskHealth = nodes[index].health
        let isPreceded: Bool = nodes[index].isPreceded
        next.note(seen, otherHolders: nodes[index].otherHolders, isPreceded: isPreceded, at: now)
        for output in commit.outputs {
            switch output {
            // A holder that gives up with this commit tells the other holders nothing more.
            case .call where next.isStopped, .answer where next.isStopped: break
            default: emit(output, of: index)
            }
        }
        if seen.hasDelayedCalls, !next.isStopped { nodes[index].inputs.insert(.returned, at: 0) }
        changeHealth(of: index) { $0.note(seen, otherHolders: $1, isPreceded: isPreceded, at: $2) }
        endIfStopped(index)
        guard nodes[index].isRunning else { return }
        var deadline: Instant =
            nodes[index].holder?.nextDeadline.map { $0 - nodes[index].skew } ?? .distantFuture
        if nodes[index].health.trouble != nil {
            deadline = min(deadline, now + QueueBudget.probePause)
        }
        if !nodes[index].inputs.isEmpty
            || now > commit.start && !nodes[index].health.isStopped
                && nodes[index].holder?.members.members != nodes[index].view
        {
            deadline = now
        }
        guard deadline < nodes[index].alarm ?? .distantFuture else { return }
        nodes[index].alarm = deadline
        // Work takes time, so a holder that always has more to do cannot stop the clock.
        push(.wake, to: index, after: max(.milliseconds(1), deadline - now))
    }

    private mutating func changeHealth(
        of index: Int,
        _ body: (inout DiskHealth, Int, Instant) -> Void
    ) {
        let former: DiskHealth = nodes[index].health
        let others: Int = nodes[index].otherHolders
        body(&nodes[index].health, others, now)
        guard nodes[index].health.trouble != former.trouble else { return }
        if nodes[index].health.isStopped {
            nodes[index].holder = nil
            nodes[index].inputs = []
            failWaiters(at: index)
        } else if former.isStopped {
            nodes[index].beginRun(above: 0, at: now)
        }
        spread(index)
        nodes[index].alarm = now
        push(.wake, to: index, after: .zero)
    }

    private mutating func emit(_ output: Holder.Output, of index: Int) {
        switch output {
        case .reply(let reply, let ticket):
            if case .request(let id, let caller) = waiters[index].removeValue(forKey: ticket) {
                respond(reply, to: id, from: index, caller: caller)
            } else if case .leased(let jobs) = reply, !jobs.isEmpty {
                giveBack(jobs.map(\.token), at: index)
            }
        case .answer(let reply, let ticket):
            guard case .call(let route) = waiters[index].removeValue(forKey: ticket) else { return }
            send(JobSyncReply.read(reply.bytes), along: route)
        case .call(var call, let member):
            guard !nodes[index].health.isStopped, let other = self.index(of: member) else { return }
            call.form = min(call.form, nodes[index].form)
            guard let read = JobSyncCall.read(call.bytes) else { preconditionFailure("a bad call") }
            send(read, from: index, to: other)
        case .damage: break
        case .outrun(let run):
            guard !nodes[index].health.isStopped else { return }
            failWaiters(at: index)
            nodes[index].beginRun(above: run, at: now)
            spread(index)
            nodes[index].alarm = now
            push(.wake, to: index, after: .zero)
        }
    }

    private mutating func giveBack(_ tokens: [LeaseToken], at index: Int) {
        if nodes[index].health.isStopped {
            nodes[index].undelivered += tokens
        } else {
            nodes[index].inputs.append(.undelivered(tokens))
        }
    }

    private mutating func failWaiters(at index: Int) {
        for (_, waiter) in exchange(&waiters[index], with: [:]).sorted(by: { $0.key < $1.key }) {
            fail(waiter, at: index, with: .failed)
        }
    }

    private mutating func fail(_ waiter: Waiter, at index: Int, with reply: QueueReply) {
        switch waiter {
        case .call(let route): send(nil, along: route)
        case .request(let id, let caller): respond(reply, to: id, from: index, caller: caller)
        }
    }

    // MARK: The network

    func isLinked(_ one: Int, _ other: Int) -> Bool {
        nodes[one].sickness.side == nodes[other].sickness.side
    }

    private mutating func send(_ call: JobSyncCall, from: Int, to: Int) {
        calls += 1
        openCalls.insert(calls)
        let route = Route(from: from, to: to, run: nodes[from].run, number: calls)
        push(.reply(nil, route), to: from, after: QueueBudget.call)
        let draw = chance.index(below: 100)
        if draw >= 2 * lossPercent {
            push(.call(call, route), to: to, after: latency(from, to))
        } else if draw < lossPercent {
            // The caller has given up, so later calls overtake this one.
            push(
                .call(call, route),
                to: to,
                after: QueueBudget.call + chance.part(of: .seconds(20))
            )
        }
    }

    private mutating func send(_ reply: JobSyncReply?, along route: Route) {
        guard isLinked(route.from, route.to), chance.index(below: 100) >= lossPercent else {
            return
        }
        push(.reply(reply, route), to: route.from, after: latency(route.from, route.to))
    }

    mutating func latency(_ one: Int, _ other: Int) -> Duration {
        guard one != other else { return .zero }
        let most: Duration = chance.index(below: 10) == 0 ? slowLatency : .milliseconds(20)
        return .milliseconds(1) + chance.part(of: most)
            + max(nodes[one].sickness.linkDelay, nodes[other].sickness.linkDelay)
    }
}
