// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// Decides what one member of a cluster does when messages arrive and time passes: SWIM with
/// Lifeguard, as memberlist does it (protocol §7 to §14).
///
/// A value without clock, sockets or system randomness. Each entry point returns the outputs that
/// the driver (`NodeLoop`, or `Cluster` in a simulation) must carry out, in order: `receive` after
/// the network did something, `advance(to:)` after time has passed, and methods like `leave(at:)`
/// for the operator.
///
/// A process that was stopped and continued blames no other member for the silence. If
/// `advance(to:)` comes more than `pauseThreshold` after `nextDeadline`, suspicions are prolonged
/// by the delay, a running probe ends without a verdict, indirect probes for other members are
/// dropped without a nack, and each ticker fires once. The driver should hand in the packets that
/// wait before it calls `advance(to:)`: then a node that was declared dead in its sleep refutes,
/// and declares no other member dead by old messages.
package struct Participant: Sendable {
    package let name: MemberName
    package internal(set) var settings: MembershipSettings
    package internal(set) var statistics = MembershipStatistics()
    /// `leave(at:)` sets it for good.
    package internal(set) var isLeaving = false

    /// The versions that this node advertises.
    let versions: VersionVector
    var table: MemberTable
    var order = ProbeOrder()
    /// The highest incarnation that this node has used (protocol §8.5).
    package internal(set) var incarnation: Incarnation
    var awareness: Awareness
    /// Membership messages that wait to be gossiped.
    var queue = BroadcastQueue()
    /// The application's broadcasts that wait to be gossiped.
    var userQueue = BroadcastQueue()
    var fairness = BroadcastFairness()
    var suspicions = SuspicionTimers()
    /// Members whose accusation was gossiped again since their state last changed (protocol §8.6).
    var accusationsRepeated: Set<MemberName> = []
    /// When members of the table were last found alive after being suspect or dead.
    var returnedAt: [MemberName: Instant] = [:]
    /// The last refutation that was repeated; a packet full of accusations gets one answer.
    var lastRepetition: (to: MemberName, at: Instant)?
    var relays = IndirectProbes()
    var ring: WatchRing
    var crashChecks = CrashChecks()
    var awaited = AwaitedMembers()
    var pings = PingTable()
    /// The application's own decisions; set before `start(at:)`.
    package var hooks = ParticipantHooks()
    /// How many members the application has refused, by reason.
    package internal(set) var refusedMembers = ReasonCounts()
    var lostMembers = LostMembers()
    var strangers = Strangers()
    var nextReconnect: Instant?
    /// Which node the other members know under this node's name.
    var nameOwner = NameOwner.unknown
    var claims = NameClaims()
    var incarnationChecks = IncarnationChecks()
    /// The member whose own table is being merged: its incarnation there is always believed.
    var mergeSource: MemberName?
    var probe: Probe?
    /// Whether a probe was due while another ran; it starts when that one ends.
    var probeOverdue = false
    /// The latest probe without a direct answer in time, while more may become known of it; `nil`
    /// unless evidence is reported.
    var record: ProbeRecord?
    /// The last pause of this process.
    var lastPause: (endedAt: Instant, length: Duration)?
    var starvation = Starvation()
    var arrivals = Arrivals()
    /// The member that has failed the last probes of this starved node, and is probed again.
    var doubted: (name: MemberName, failures: Int)?
    var leaveFinished = false
    var probeTicker: Ticker
    var gossipTicker: Ticker
    var nextPushPull: Instant?
    var random: SplitMix64
    var outputs: [Output] = []
    private var lastSequenceNumber: SequenceNumber = 0
    private var streamsOpened: UInt64 = 0

    /// Creates a participant that knows only itself; nothing happens until `start(at:)`.
    package init(
        name: MemberName,
        endpoint: Endpoint,
        metadata: [UInt8],
        incarnation: Incarnation = 1,
        settings: MembershipSettings,
        seed: UInt64,
        at now: Instant
    ) {
        self.name = name
        self.settings = settings
        self.incarnation = incarnation
        versions = settings.versions
        let alive = Alive(
            incarnation: incarnation,
            node: name,
            endpoint: endpoint,
            metadata: metadata,
            versions: versions
        )
        let local = Member(
            Announcement(alive),
            incarnation: incarnation,
            state: .alive,
            since: now
        )
        table = MemberTable(local: local)
        ring = WatchRing(around: local)
        awareness = Awareness(maximumMultiplier: settings.awarenessMaxMultiplier)
        probeTicker = Ticker(every: settings.probeInterval)
        gossipTicker = Ticker(every: settings.gossipNodes > 0 ? settings.gossipInterval : .zero)
        random = SplitMix64(seed: seed)
    }

    /// Starts to probe and gossip, and reports that this node has joined; to be called once.
    package mutating func start(at now: Instant) -> [Output] {
        probeTicker.start(at: now + random.part(of: settings.probeInterval))
        gossipTicker.start(at: now + random.part(of: settings.gossipInterval))
        if settings.pushPullInterval > .zero {
            let delay = random.part(of: settings.pushPullInterval)
            nextPushPull = now + delay + pushPullInterval
        }
        enqueueBroadcast(local.announcement)
        outputs.append(.report(.joined(local)))
        return drain()
    }

    /// When to call `advance(to:)` next; `nil` if there is nothing to wait for.
    package var nextDeadline: Instant? {
        var earliest = Instant.distantFuture
        if let due = probeTicker.next { earliest = min(earliest, due) }
        if let due = gossipTicker.next { earliest = min(earliest, due) }
        if let due = nextPushPull { earliest = min(earliest, due) }
        if let due = nextReconnect { earliest = min(earliest, due) }
        if let due = claims.nextDeadline { earliest = min(earliest, due) }
        if let due = probe?.nextDeadline { earliest = min(earliest, due) }
        if let due = relays.nextDeadline { earliest = min(earliest, due) }
        if let due = pings.nextDeadline { earliest = min(earliest, due) }
        if let due = crashChecks.nextDeadline { earliest = min(earliest, due) }
        if let due = suspicions.nextDeadline { earliest = min(earliest, due) }
        return earliest == .distantFuture ? nil : earliest
    }

    /// Does what is due at `now`; an early call does nothing.
    package mutating func advance(to now: Instant) -> [Output] {
        forgivePause(at: now)
        if record != nil { expireRecord(at: now) }
        expireRelays(at: now)
        expirePings(at: now)
        advanceProbe(at: now)
        expireSuspicions(at: now)
        if crashChecks.nextDeadline != nil { advanceCrashChecks(at: now) }
        if probeTicker.fire(at: now) {
            probeTick(at: now)
            watchNeighbours()
            seekAwaitedMembers(at: now)
            askRecentlyLost(at: now)
            relays.allowStreams()
        }
        if gossipTicker.fire(at: now) { gossip(at: now) }
        if let due = nextPushPull, due <= now { pushPullTick(at: now) }
        reconnect(at: now)
        checkClaims(at: now)
        return drain()
    }
}

// MARK: - State

extension Participant {
    /// All entries of the table, this node's own first.
    package var members: [Member] { table.members }
    package subscript(name: MemberName) -> Member? { table[name] }
    /// Like the subscript, but called in place: Swift copies a whole participant that is a property
    /// of a class before it calls a non-mutating method of another module.
    package mutating func member(_ name: MemberName) -> Member? { table[name] }
    /// This node's own entry.
    package var local: Member { table.local }
    package var memberCount: Int { table.count }
    /// The number of entries in `state`, this node's own included.
    package func count(of state: MemberState) -> Int { table.count(of: state) }
    /// The number of other members that are alive or suspect.
    package var activePeerCount: Int {
        count(of: .alive) + count(of: .suspect) - (isLeaving ? 0 : 1)
    }
    /// Grows with every visible change of the table.
    package var tableVersion: UInt64 { table.version }
    /// The awareness score: 0 is healthy (protocol §10).
    package var healthScore: Int { awareness.score }
    /// Membership messages that wait to be gossiped.
    package var queuedBroadcasts: Int { queue.count }
    /// The application's broadcasts that wait to be gossiped.
    package var queuedUserBroadcasts: Int { userQueue.count }
    package var runningSuspicions: Int { suspicions.count }
}

// MARK: - Shared by the extensions

extension Participant {
    /// Takes the outputs that are handed to the driver.
    mutating func drain() -> [Output] {
        var drained: [Output] = []
        swap(&drained, &outputs)
        return drained
    }

    mutating func nextSequenceNumber() -> SequenceNumber {
        repeat {
            lastSequenceNumber = lastSequenceNumber.next
        } while relays.contains(lastSequenceNumber) || pings.contains(lastSequenceNumber)
        return lastSequenceNumber
    }

    mutating func nextStream() -> StreamID {
        streamsOpened += 1
        return StreamID(rawValue: streamsOpened)
    }

    func announcement() -> Alive { table.local.announcement.alive }

    /// Replaces what this node says of itself: the last announcement with `change` and the present
    /// incarnation.
    mutating func updateAnnouncement(_ change: (inout Alive) -> Void = { _ in }) {
        var alive = announcement()
        change(&alive)
        alive.incarnation = incarnation
        let announcement = Announcement(alive)
        table.update(MemberTable.localSlot) { local in
            local.announcement = announcement
            local.incarnation = announcement.alive.incarnation
        }
    }

    /// The endpoint in a message, with the configured port if the message names none (protocol §4,
    /// §7).
    func resolved(_ endpoint: Endpoint) -> Endpoint {
        guard endpoint.port == 0 || settings.protocolVersion < 2 else { return endpoint }
        let port = settings.bindPort == 0 ? table.local.endpoint.port : settings.bindPort
        return Endpoint(address: endpoint.address, port: port)
    }
}

// MARK: - Pauses of this process

extension Participant {
    /// How late `advance(to:)` may come before the delay counts as a pause.
    package static let pauseThreshold: Duration = .seconds(1)

    /// Prolongs timers by a pause of this process, in which it could not receive anything.
    mutating func forgivePause(at now: Instant) {
        guard let due = nextDeadline else { return }
        starvation.noteTimer(due: due, at: now)
        let pause = now - due
        guard pause > Self.pauseThreshold else { return }
        statistics.pauses += 1
        lastPause = (now, pause)
        suspicions.postpone(by: pause, from: due)
        while relays.popExpired(at: now) != nil {}
        if let probe, probe.nextDeadline <= now {
            self.probe = nil
            probeOverdue = false
            if record?.isOver == false { record = nil }
        }
    }
}

// MARK: - Invariants

extension Participant {
    /// For simulators: adds members without reporting them; call it before `start(at:)`.
    package mutating func adopt(_ members: [Member]) {
        for member in members where table.slot(of: member.announcement) == nil {
            order.insert(table.insert(member), using: &random)
        }
    }

    /// Traps if something does not hold that must hold between any two calls.
    ///
    /// For simulators: it looks at the whole table, which is too slow for each packet of a running
    /// node.
    ///
    /// It changes nothing, and is `mutating` because Swift would copy the participant otherwise.
    package mutating func checkInvariants() {
        table.checkInvariants()
        order.checkInvariants(members: table.count)
        awareness.checkInvariants()
        queue.checkInvariants()
        userQueue.checkInvariants()
        suspicions.checkInvariants()
        relays.checkInvariants(limit: settings.maximumRelays)
        pings.checkInvariants(limit: settings.maximumPings)
        lostMembers.checkInvariants()
        claims.checkInvariants()
        incarnationChecks.checkInvariants()
        checkLocalEntry()
        checkSuspicions()
        precondition(outputs.isEmpty, "\(outputs.count) outputs were not handed out")
        precondition(table.count <= settings.maximumMembers, "\(table.count) members")
        precondition(record == nil || settings.reportsEvidence, "the settings ask for no record")
        let broadcasts = userQueue.count
        precondition(broadcasts <= settings.maximumUserBroadcasts, "\(broadcasts) broadcasts")
    }

    private func checkLocalEntry() {
        precondition(local.name == name, "\(local.name) sits in the place of \(name)")
        precondition(local.incarnation == incarnation, "\(local.incarnation) is not what we claim")
        let state: MemberState = isLeaving ? .left : .alive
        precondition(local.state == state, "we are \(local.state)")
    }

    private func checkSuspicions() {
        let suspects = table.count(of: .suspect)
        precondition(suspects == suspicions.count, "\(suspects) suspects, other timers")
        guard suspects > 0 else { return }
        for suspect in table.members where suspect.state == .suspect {
            precondition(suspicions[suspect.name] != nil, "no timer runs for \(suspect.name)")
        }
    }
}
