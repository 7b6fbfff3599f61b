// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Membership

/// Applies faults; a fault that cannot happen, such as a crash of a node that is down, is skipped.
extension Cluster {
    /// How long a leave may take before the process is ended.
    private static let leaveTimeout = Duration.seconds(15)

    /// Applies a fault now, outside of the plan.
    package mutating func apply(_ fault: Fault) { apply(fault, number: counts.faults) }

    mutating func apply(_ fault: Fault, number: Int) {
        counts.faults += 1
        record(0, .isDisturbed, number)
        switch fault {
        case .conditions(let conditions): network.conditions = conditions
        case .cut(let cut, let from, let to): network.cut(cut, from: from, to: to)
        case .impair(let number, let impairment): network.impair(number, impairment)
        case .mend(let cut): network.mend(cut)
        case .resetLanes(let node, let others): resetLanes(of: node, with: others)
        case .pause(let node): if nodes[node].isUp { nodes[node].isPaused = true }
        case .resume(let node): resume(node)
        case .slow(let node, let blocked, let open): slow(node, blocked: blocked, open: open)
        case .quicken(let node): quicken(node)
        case .clockStep(let node, let step):
            nodes[node].clockAhead += step
            scheduleWake(of: node, at: nodes[node].participant.nextDeadline)
        case .crash(let node): stop(node, hasLeft: false)
        case .restart(let node): start(node)
        case .leave(let node): leave(node)
        case .updateMetadata(let node):
            updateMetadata(node, to: [0xDA, UInt8(number >> 8 & 255), UInt8(number & 255)])
        case .healAll: healAll()
        }
    }

    /// Hands the participant first what waits in its sockets, then the time, as a driver does.
    private mutating func resume(_ number: Int) {
        let node = nodes[number]
        guard node.isPaused else { return }
        node.isPaused = false
        guard node.isResponsive else {
            return scheduleWake(of: number, at: node.participant.nextDeadline)
        }
        readInbox(of: number)
        call(number) { $0.advance(to: $1) }
    }

    mutating func readInbox(of number: Int) {
        let waiting = nodes[number].inbox
        nodes[number].inbox = []
        for delivery in waiting { receive(delivery, at: number) }
    }

    private mutating func slow(_ number: Int, blocked: Duration, open: Duration) {
        guard nodes[number].isUp, nodes[number].slowness == nil else { return }
        slownesses += 1
        nodes[number].slowness = .init(blocked: blocked, open: open, number: slownesses)
        events.push(.window(number, slowness: slownesses), at: now + blocked)
    }

    private mutating func quicken(_ number: Int) {
        guard nodes[number].slowness != nil else { return }
        nodes[number].slowness = nil
        catchUp(number)
    }

    /// Opens or closes the window of a slow node.
    mutating func toggleWindow(_ number: Int, slowness id: Int) {
        guard var slowness = nodes[number].slowness, slowness.number == id else { return }
        slowness.isBlocked.toggle()
        nodes[number].slowness = slowness
        let next = slowness.isBlocked ? slowness.blocked : slowness.open
        events.push(.window(number, slowness: id), at: now + next)
        if !slowness.isBlocked { catchUp(number) }
    }

    /// Sends and receives what has waited while the node was blocked.
    private mutating func catchUp(_ number: Int) {
        guard nodes[number].isResponsive else { return }
        let waiting = nodes[number].outbox
        nodes[number].outbox = []
        for transmission in waiting { transmit(transmission, from: number) }
        readInbox(of: number)
    }

    private mutating func leave(_ number: Int) {
        guard nodes[number].isUp, !nodes[number].isPaused else { return }
        events.push(.end(number, life: nodes[number].life), at: now + Self.leaveTimeout)
        if settings.speaksSerf { return leaveSerf(number) }
        call(number) { $0.leave(at: $1) }
    }

    package mutating func updateMetadata(_ number: Int, to metadata: [UInt8]) {
        let node = nodes[number]
        guard node.isUp, !node.isPaused, !node.participant.isLeaving else { return }
        do {
            try call(number) { try $0.updateMetadata(metadata, for: 1, at: $1) }
        } catch {
            checker.fail(number, at: now, "metadata was refused: \(error)")
        }
    }

    private mutating func healAll() {
        network.mendAll()
        network.conditions = settings.conditions
        for number in nodes.indices {
            resume(number)
            quicken(number)
        }
    }
}

/// A fault in a simulated cluster, or its end; nodes are given by number.
package enum Fault: Equatable, Sendable {
    case conditions(NetworkConditions)
    /// Nothing arrives that the first nodes send to the others; the way back stays open.
    case cut(Int, from: Set<Int>, to: Set<Int>)
    case impair(Int, Impairment)
    /// Ends the cuts and impairments of this number.
    case mend(Int)
    /// The connections of the node's lanes with these others are reset.
    case resetLanes(of: Int, with: Set<Int>)
    /// The process is stopped, as by SIGSTOP; messages wait in its sockets.
    case pause(Int)
    case resume(Int)
    /// The process receives and sends only in windows of `open`, which are `blocked` apart; its
    /// timers run on (Lifeguard §V).
    case slow(Int, blocked: Duration, open: Duration)
    case quicken(Int)
    /// The node's clock jumps ahead, as after the machine was suspended.
    case clockStep(Int, Duration)
    /// The process ends without a leave: its connections close, and its port refuses.
    case crash(Int)
    /// A node that is down starts with its old name and address, and without any memory.
    case restart(Int)
    /// The node leaves; its process ends afterwards, or when the leave takes too long.
    case leave(Int)
    case updateMetadata(Int)
    /// Ends all faults of the network, pauses and slowness; nodes that are down stay down.
    case healAll
}

/// The faults of a run with their times.
package struct FaultPlan: Equatable, Sendable {
    package struct Step: Equatable, Sendable {
        package let at: Instant
        package let fault: Fault
    }

    /// In order of time.
    package private(set) var steps: [Step] = []

    package static let none = FaultPlan()

    package init() {}

    package mutating func add(_ fault: Fault, at: Instant) {
        let place = steps.lastIndex { $0.at <= at }.map { $0 + 1 } ?? 0
        steps.insert(Step(at: at, fault: fault), at: place)
    }
}

extension FaultPlan {
    /// Faults of every kind from one seed, overlapping, until `end`; then everything heals.
    ///
    /// The first half minute has no faults, so that the cluster can form. Node 0, which all others
    /// join, always comes back.
    package static func chaos(nodes: Int, until end: Instant, seed: UInt64) -> FaultPlan {
        precondition(nodes > 3, "chaos needs more than \(nodes) nodes")
        var generator = ChaosGenerator(nodes: nodes, end: end, random: SplitMix64(seed: seed))
        return generator.plan()
    }
}

/// Draws the faults of a chaos plan.
private struct ChaosGenerator {
    let nodes: Int
    let end: Instant
    var random: SplitMix64
    private var faults = FaultPlan()
    private var cuts = 0

    init(nodes: Int, end: Instant, random: SplitMix64) {
        self.nodes = nodes
        self.end = end
        self.random = random
    }

    mutating func plan() -> FaultPlan {
        var now = Instant.origin + .seconds(30)
        while now < end {
            draw(at: now)
            now += .seconds(1) + random.part(of: .seconds(12))
        }
        faults.add(.healAll, at: end)
        return faults
    }

    private mutating func draw(at now: Instant) {
        let node = random.index(below: nodes)
        let later = min(end, now + .milliseconds(200) + duration())
        switch random.index(below: 10) {
        case 0:
            faults.add(.conditions(badConditions()), at: now)
            faults.add(.conditions(.good), at: later)
        case 1, 2: partition(at: now, until: later)
        case 3, 4:
            faults.add(.pause(node), at: now)
            faults.add(.resume(node), at: later)
        case 5:
            let blocked = Duration.milliseconds(64 << random.index(below: 8))
            let open = Duration.milliseconds(1 << random.index(below: 10))
            faults.add(.slow(node, blocked: blocked, open: open), at: now)
            faults.add(.quicken(node), at: later)
        case 6: faults.add(.clockStep(node, .milliseconds(500) + duration()), at: now)
        case 7:
            faults.add(.crash(node), at: now)
            // One in four stays down, but never node 0.
            let returns = node == 0 || random.index(below: 4) > 0
            if returns { faults.add(.restart(node), at: later) }
        case 8:
            faults.add(.leave(node), at: now)
            faults.add(.restart(node), at: max(later, min(end, now + .seconds(20))))
        default: faults.add(.updateMetadata(node), at: now)
        }
    }

    /// From too short to be noticed, to longer than every timer of a small cluster.
    private mutating func duration() -> Duration {
        random.part(of: .milliseconds(1_000 << random.index(below: 8)))
    }

    private mutating func badConditions() -> NetworkConditions {
        var conditions = NetworkConditions()
        if random.next() & 1 == 1 { conditions.delay = .longTailed(least: .milliseconds(1)) }
        conditions.loss = Double(random.index(below: 40)) / 100
        conditions.duplication = Double(random.index(below: 30)) / 100
        conditions.reordering = Double(random.index(below: 30)) / 100
        return conditions
    }

    private mutating func partition(at now: Instant, until later: Instant) {
        let size = 1 + random.index(below: nodes / 2)
        var numbers = Array(0..<nodes)
        numbers.shuffle(using: &random)
        let few = Set(numbers.prefix(size))
        let many = Set(numbers.dropFirst(size))
        cuts += 1
        let direction = random.index(below: 4)
        if direction != 0 { faults.add(.cut(cuts, from: few, to: many), at: now) }
        if direction != 1 { faults.add(.cut(cuts, from: many, to: few), at: now) }
        faults.add(.mend(cuts), at: later)
    }
}
