// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Membership
package import Serf
import Wire

/// Many participants on one virtual clock and one bad network; all chance comes from one seed.
///
/// The cluster also does what the driver of a real node does: socket buffers, streams with
/// timeouts, joining, and joining again when no other member is alive. After each event the
/// ``Checker`` checks the node that has handled it.
package struct Cluster {
    package let settings: ClusterSettings
    package internal(set) var nodes: [SimulatedNode] = []
    package internal(set) var now = Instant.origin
    package internal(set) var counts = ClusterCounts()
    package internal(set) var trace: Trace
    package internal(set) var checker: Checker
    package internal(set) var network: VirtualNetwork
    /// Changes that nodes have reported, for measurements; empty unless `keepsChanges` is set.
    package internal(set) var changes: [ObservedChange] = []
    package var keepsChanges = false
    /// The nodes whose changes are kept; `nil`: all.
    package var watched: Set<Int>?
    let framing: SimulatedFraming
    var random: SplitMix64
    var events = EventSchedule<Event>()
    var slownesses = 0
    var runQueue = RunQueue()

    package init(_ settings: ClusterSettings, seed: UInt64) {
        self.settings = settings
        random = SplitMix64(seed: seed)
        network = VirtualNetwork(conditions: settings.conditions, seed: random.next())
        trace = Trace(keepsLines: settings.keepsLines)
        checker = Checker(settings)
        framing = SimulatedFraming(settings.form)
        nodes.reserveCapacity(settings.nodes)
        for number in 0..<settings.nodes {
            nodes.append(SimulatedNode(makeParticipant(number, life: 0)))
            guard settings.namesakes[number] == nil else { continue }
            let delay = number == 0 ? .zero : random.part(of: settings.startSpread)
            events.push(.start(number), at: now + delay)
        }
        if settings.startsAcquainted {
            let everyone = nodes.map(\.participant.local)
            for node in nodes { node.participant.adopt(everyone) }
        }
        if settings.speaksSerf { startSerf() }
        for (number, step) in settings.plan.steps.enumerated() {
            events.push(.fault(step.fault, number: number), at: step.at)
        }
    }

    /// Handles all events up to `end`, or until a rule is violated.
    package mutating func run(to end: Instant) {
        while checker.violations.isEmpty, let (at, event) = events.pop(by: end) {
            now = at
            counts.events += 1
            handle(event)
        }
        if checker.violations.isEmpty { now = max(now, end) }
    }

    /// A new process with the name and address of `number`, which knows no other member.
    private mutating func makeParticipant(_ number: Int, life: Int) -> Participant {
        var membership = settings.membership
        membership.packetOverhead = framing.overhead
        if settings.speaksSerf { membership.leastRetransmitDigits = 3 }
        if settings.measuresLinks {
            membership.reportsEvidence = true
            membership.reportsProbes = true
        }
        if settings.unprotected.contains(number) { membership.protectsNames = false }
        return Participant(
            name: SimulatedNode.name(settings.namesakes[number] ?? number),
            endpoint: SimulatedNode.endpoint(number),
            metadata: [UInt8(truncatingIfNeeded: life)],
            settings: membership,
            seed: random.next(),
            at: now
        )
    }

    private mutating func handle(_ event: Event) {
        switch event {
        case .start(let number): start(number)
        case .wake(let number): wake(number)
        case .delivery(let delivery, let number): arrive(delivery, at: number)
        case .rejoin(let number, let life): rejoin(number, life: life)
        case .window(let number, let slowness): toggleWindow(number, slowness: slowness)
        case .processorFree: runNextNode()
        case .fault(let fault, let number): apply(fault, number: number)
        case .end(let number, let life):
            if nodes[number].life == life, nodes[number].participant.isLeaving {
                stop(number, hasLeft: true)
            }
        }
    }

    /// Calls a participant, carries out its outputs, and checks it.
    mutating func call(
        _ number: Int,
        _ body: (inout Participant, Instant) throws -> [Output]
    ) rethrows {
        let node = nodes[number]
        let outputs = try body(&node.participant, now + node.clockAhead)
        if let processor = settings.processor { counts.processorTime += processor.call }
        for output in outputs { carryOut(output, of: number) }
        check(number)
    }

    /// Checks a node, and schedules its next call.
    mutating func check(_ number: Int) {
        checker.check(nodes[number], number, at: now)
        scheduleWake(of: number, at: nodes[number].participant.nextDeadline)
        // Swift copies the whole optional value to read from it, also when it is `nil`.
        if settings.speaksSerf { scheduleWake(of: number, at: nodes[number].serf?.nextDeadline) }
        guard settings.checksEvery > 0, counts.events.isMultiple(of: settings.checksEvery) else {
            return
        }
        nodes[number].participant.checkInvariants()
    }

    /// Schedules a call at the participant's next deadline, unless an earlier call is scheduled.
    mutating func scheduleWake(of number: Int, at deadline: Instant?) {
        let node = nodes[number]
        guard node.isUp, !node.isPaused, let deadline else { return }
        let due = max(now, deadline - node.clockAhead)
        if let wakeAt = node.wakeAt, wakeAt <= due { return }
        node.wakeAt = due
        events.push(.wake(number), at: due)
    }

    private mutating func wake(_ number: Int) {
        let node = nodes[number]
        // Skips a call that was replaced by an earlier one, or that a pause has cancelled.
        guard node.wakeAt == now else { return }
        node.wakeAt = nil
        guard node.isUp, !node.isPaused else { return }
        if settings.processor == nil { advance(number) } else { waitForProcessor(number) }
    }

    /// Fires the timers of a node that are due.
    mutating func advance(_ number: Int) {
        call(number) { $0.advance(to: $1) }
        callSerf(number) { $0.advance(to: $1) }
    }

    mutating func record(
        _ number: Int,
        _ verb: TraceEntry.Verb,
        _ other: Int,
        amount: Int = 0,
        digest: UInt64 = 0
    ) {
        trace.record(
            TraceEntry(
                at: now,
                node: number,
                verb: verb,
                other: other,
                amount: amount,
                digest: digest
            )
        )
    }
}

// MARK: - Starting, stopping and joining

extension Cluster {
    mutating func start(_ number: Int) {
        let node = nodes[number]
        guard !node.isUp else { return }
        if node.life > 0 {
            node.participant = makeParticipant(number, life: node.life)
            if settings.speaksSerf { startSerf(number) }
        }
        node.links = settings.measuresLinks ? SimulatedLinks() : nil
        node.life += 1
        node.isUp = true
        node.hasLeft = false
        node.wakeAt = nil
        record(number, .starts, node.life)
        checker.start(number)
        call(number) { $0.start(at: $1) }
        rejoin(number, life: node.life)
    }

    mutating func stop(_ number: Int, hasLeft: Bool) {
        let node = nodes[number]
        guard node.isUp else { return }
        closeLanes(of: number)
        node.isUp = false
        node.hasLeft = hasLeft
        node.isPaused = false
        node.slowness = nil
        node.wakeAt = nil
        node.inbox = []
        node.outbox = []
        node.openStreams = []
    }

    /// Dials the join list, as a driver does: all of it while the node sees no other member alive,
    /// and every `rejoinInterval` the nodes of the list that it does not see alive.
    private mutating func rejoin(_ number: Int, life: Int) {
        let node = nodes[number]
        guard node.isUp, node.life == life, !node.participant.isLeaving else { return }
        let pause = Duration.seconds(2)
        events.push(.rejoin(number, life: life), at: now + pause + random.part(of: pause))
        let interval = settings.rejoinInterval
        let isDue = interval > .zero && now - node.joinedAt > interval
        guard isDue || node.participant.activePeerCount == 0, !node.isPaused else { return }
        node.joinedAt = now
        for other in 0..<min(settings.joinList, nodes.count) where other != number {
            guard view(number, of: other) != .alive else { continue }
            record(number, .joins, other)
            call(number) { $0.join(SimulatedNode.endpoint(other), at: $1) }
        }
    }
}

/// The settings of a simulated cluster; together with a seed they determine a run.
package struct ClusterSettings: Sendable {
    package var nodes: Int
    package var membership = MembershipSettings.lan
    package var conditions = NetworkConditions.good
    package var plan = FaultPlan.none
    package var form = MessageForm.bytes
    /// After how many events of the cluster a participant's invariants are checked; 0: never.
    package var checksEvery = 1
    /// Whether the checker follows every node's view of every other; needs memory for each pair.
    package var followsViews = true
    package var keepsLines = false
    /// The time within which the nodes start.
    package var startSpread: Duration = .seconds(1)
    /// Whether all nodes know each other from the start, without joining.
    package var startsAcquainted = false
    /// The number of nodes, from node 0, in each node's join list.
    package var joinList = 3
    /// How often a node that sees other members dials the nodes of its join list that it does not
    /// see alive; 0: never.
    package var rejoinInterval: Duration = .zero
    /// Nodes that have the name of another one by mistake; a `Fault.restart` starts them.
    package var namesakes: [Int: Int] = [:]
    /// Whether the nodes are members of a Serf cluster; packets must then be bytes.
    package var speaksSerf = false
    /// Nodes that do not protect names, like those of memberlist.
    package var unprotected: Set<Int> = []
    /// Whether nodes keep a record of each link, as pingd does.
    package var measuresLinks = false
    /// What the nodes' work costs; `nil`: it takes no time.
    package var processor: SimulatedCPU?

    package init(nodes: Int) { self.nodes = nodes }

    /// Whether plan, network and processor give no reason to suspect a member.
    var isFaultless: Bool {
        plan.steps.isEmpty && conditions.loss == 0 && conditions.reordering == 0
            && processor == nil
    }
}

/// What has happened in a simulated cluster so far.
package struct ClusterCounts: Equatable, Sendable {
    package internal(set) var events = 0
    /// Packets and streams that were handed to the network.
    package internal(set) var traffic = TrafficCounts()
    package internal(set) var packetsLost = 0
    package internal(set) var streamsFailed = 0
    package internal(set) var faults = 0
    package internal(set) var suspicions = 0
    package internal(set) var deaths = 0
    /// Pieces of evidence; see `MembershipSettings.reportsEvidence`.
    package internal(set) var observations = 0
    /// Verdicts of a crash on a process that has never ended; counted only with evidence.
    package internal(set) var wrongCrashes: Int = 0
    /// The time for which nodes have had the shared processor.
    package internal(set) var processorTime: Duration = .zero

    package init() {}

    package var messages: Int { traffic.messages }
    package var bytes: Int { traffic.bytes }
}

/// One process of a simulated cluster: its participant, and the state of the machine around it.
///
/// A class, because an array of structures of this size copies a whole one to read a flag of it.
package final class SimulatedNode {
    /// Messages that wait for a paused or slow process; further ones are lost, as in a full socket
    /// buffer.
    static let maximumWaiting = 4_096

    package internal(set) var participant: Participant
    /// What the node says beyond memberlist; `nil` unless the cluster speaks Serf.
    package internal(set) var serf: SerfParticipant?
    /// The user events that the node's application was given, over all its lives.
    package internal(set) var userEvents: [UserEvent] = []
    /// `nil` unless the cluster measures links.
    var links: SimulatedLinks?
    /// The last life in which Serf's join intent was sent.
    var announcedLife = 0
    /// Whether the process exists; it may be paused.
    package internal(set) var isUp = false
    /// Whether the process ended after a leave.
    package internal(set) var hasLeft = false
    /// How often the node has started; events of an earlier life are ignored.
    var life = 0
    var isPaused = false
    var slowness: Slowness?
    /// When the node last dialled its join list.
    var joinedAt = Instant.origin
    /// How far the node's clock is ahead of the cluster's.
    var clockAhead = Duration.zero
    /// When the participant is called next.
    var wakeAt: Instant?
    var inbox: [IncomingTraffic] = []
    var outbox: [Transmission] = []
    /// Streams that the node has dialled and that have not ended.
    var openStreams: Set<StreamID> = []
    /// The nodes to which this one keeps a lane.
    var watched: [Int] = []

    /// A process that receives and sends only in short windows (see `Fault.slow`).
    struct Slowness {
        let blocked: Duration
        let open: Duration
        /// Distinguishes the events of this slowness from those of an earlier one.
        let number: Int
        var isBlocked = true
    }

    init(_ participant: Participant) { self.participant = participant }

    /// Whether the process handles messages at once.
    var isResponsive: Bool { isUp && !isPaused && !isBlocked }

    /// Whether the process is slow and between two windows.
    var isBlocked: Bool { slowness?.isBlocked ?? false }

    static func endpoint(_ number: Int) -> Endpoint {
        let address = AddressBytes(
            10,
            UInt8(truncatingIfNeeded: number >> 16),
            UInt8(truncatingIfNeeded: number >> 8),
            UInt8(truncatingIfNeeded: number)
        )
        return Endpoint(address: address, port: 7_946)
    }

    static func number(at endpoint: Endpoint) -> Int? {
        endpoint.address.ipv4.map { Int($0 & 0xFF_FFFF) }
    }

    static func name(_ number: Int) -> MemberName { MemberName("node\(number)") }
}
