// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Messaging
import Reactor
import Serf
import Wire
import WireSecurity

/// The sockets and state machines of a node, all on the node's thread.
///
/// Packets, streams, timers and requests call `Participant`. Its outputs go to `run(_:)`. At the
/// end of the turn, after `scheduleFlush()`, the node sends its packets in batches, publishes a new
/// snapshot if the member table has changed, and sets one timer for the next deadline.
final class NodeLoop {
    let loop: EventLoop
    let settings: NodeSettings
    let published: Published
    let subscribers: Subscribers
    let logger: Logger
    let startedAt: Instant
    private(set) var wallClock: WallClockOffset

    let packets: DatagramSocket
    let acceptor: Acceptor
    let advertised: Endpoint
    var zones: LinkZones
    var keyring: Keyring
    var framing: Framing

    var participant: Participant
    /// The ping/pong game, if it is on.
    var conversation: PingPong?
    var counters = NodeCounters()
    var metrics: NodeMetrics

    var outbox = PacketOutbox()
    /// Whether the message in hand shared its packet with others.
    var isReadingCompound = false

    /// Streams that the participant has asked for.
    var outbound: [StreamID: OutboundStream] = [:]
    var inbound: [ObjectIdentifier: InboundStream] = [:]
    /// Bytes that all inbound streams hold together.
    var inboundBytes = 0
    /// Push/pulls of peers that are being read or answered.
    var concurrentPushPulls = 0
    /// The size of the last state that was sent in a push/pull.
    var localStateBytes = 0

    let resolver: Resolver
    var joins = PendingJoins()
    /// Whether a join in the background is under way, or waits to be tried again.
    var isJoining = false

    var streamSends = StreamSends()
    /// Created by `begin()`, because it refers to this object.
    private(set) lazy var lanes = LanePool(self)
    private(set) lazy var calls = NodeCalls(self)
    let methods: MethodTable

    private var lastRequest: UInt64 = 0
    var updates = PendingRequests<Result<Void, UpdateError>>()
    var broadcasts = PendingRequests<Result<BroadcastOutcome, BroadcastError>>()
    var pings: [RequestID: Promise<Result<Duration, PingError>>] = [:]
    var waitingForLeave: [Promise<Result<Void, LeaveError>>] = []
    var serfClock = LamportClock()
    /// What the node says as a member of a Serf cluster; `nil` if it is none.
    var serf: SerfParticipant?
    var nameVote: NameVote?
    /// Whether Serf's intent to leave is being gossiped; the leave itself follows.
    var isAnnouncingLeave = false
    /// How long that may take.
    var intentTimeout = Duration.zero

    var conflictsReportedAt: [MemberName: Instant] = [:]
    var logLimiter = LogRateLimiter()
    var quarantine = QuarantinePolicy()
    var senders = SenderIndex()
    /// Members that do not answer, and what packets say of them.
    var silence = SilentMembers()
    var unreadable = UnreadablePackets()
    var mergePeer: MergePeer?

    private var isFlushScheduled = false
    private var armedDeadline: (timer: TimerID, at: Instant)?
    private var publishedTableVersion: UInt64?
    private var versionBase: UInt64

    init(
        loop: EventLoop,
        settings: NodeSettings,
        keyring: Keyring,
        resolver: Resolver,
        sockets: NodeSockets,
        logger: Logger
    ) {
        self.loop = loop
        self.settings = settings
        self.resolver = resolver
        self.logger = logger
        self.keyring = keyring
        published = Published(localName: settings.name)
        subscribers = Subscribers(bufferLimit: settings.handoffQueueDepth)
        methods = MethodTable(settings.methods)
        metrics = NodeMetrics(settings)
        startedAt = loop.now
        wallClock = WallClockOffset(
            now: MonotonicClock.now,
            wallMicroseconds: WallClock.microseconds
        )
        versionBase = UInt64(max(0, WallClock.microseconds))
        packets = sockets.packets
        acceptor = sockets.acceptor
        advertised = sockets.advertised
        zones = LinkZones(bound: sockets.packets.address)
        var membership = settings.membershipSettings
        membership.bindPort = sockets.packets.address.port
        framing = Framing(settings, keyring, protocolVersion: membership.protocolVersion)
        membership.reportsProbes = true
        membership.reportsEvidence = settings.news != nil
        if settings.speaksSerf { membership.leastRetransmitDigits = 3 }
        membership.packetOverhead = framing.packetEncoder.overhead
        participant = Participant(
            name: MemberName(settings.name),
            endpoint: sockets.advertised,
            metadata: settings.announcedMetadata,
            settings: membership,
            seed: UInt64.random(in: .min ... .max),
            at: loop.now
        )
        participant.hooks = ParticipantHooks(settings.hooks, clock: wallClock)
        conversation = settings.pingPong.map { game in
            let settings = ConversationSettings(interval: game.interval, answers: game.answers)
            return PingPong(settings: settings, at: loop.now)
        }
        // Swift's runtime builds the type of a dictionary's memory when it is first needed. Later,
        // that would load pages of the program that an idle node does without.
        inbound.reserveCapacity(1)
    }

    /// Announces the node, listens on its sockets, and starts to join.
    func begin() throws(Errno) {
        logKeys()
        warnOfBridge()
        startSerf()
        run(participant.start(at: loop.now))
        conversation?.start(at: loop.now)
        try loop.register(packets.number, for: .read, handler: PacketReader(self))
        try acceptor.begin(for: self)
        publishIfChanged()
        scheduleFlush()
        if !settings.join.isEmpty { joinInBackground(settings.join) }
        recallFormerMembers()
        scheduleRejoin()
        publishMetricsPeriodically()
        publishActivityPeriodically()
        checkQueuesPeriodically()
    }

    /// Closes everything and ends the thread, without a word to the peers (protocol §14).
    func shutDown() {
        for stream in Array(outbound.values) { stream.abandon(.stopped) }
        for stream in Array(inbound.values) { stream.close() }
        abandonStreamSends()
        calls.shutDown()
        methods.close()
        lanes.shutDown()
        for stream in Array(joins.streams.keys) { joinStreamEnded(stream, .failure(.stopped)) }
        acceptor.close(on: loop)
        loop.deregister(packets.number)
        for answer in waitingForLeave { answer.fulfil(.failure(.stopped)) }
        // A promise that is dropped says that the node has ended.
        updates = PendingRequests()
        broadcasts = PendingRequests()
        pings = [:]
        subscribers.finish()
        resolver.stop()
        loop.stop()
        // Requests that are still in the mailbox find no node, and drop their promises.
        loop.resident = nil
    }

    /// The ID of a new request to the participant.
    func nextRequest() -> RequestID {
        lastRequest += 1
        return RequestID(rawValue: lastRequest)
    }

    /// Reads the participant where it lies.
    ///
    /// To call a getter of the property would first copy the participant, with all its collections.
    func inspect<Value>(_ look: (inout Participant) -> Value) -> Value { look(&participant) }

    // MARK: The end of a turn

    /// Has the results of this turn sent and published when it ends; may be called repeatedly.
    func scheduleFlush() {
        guard !isFlushScheduled else { return }
        isFlushScheduled = true
        loop.atEndOfTurn { [self] in
            isFlushScheduled = false
            lanes.flush()
            flushPackets()
            publishIfChanged()
            metrics.healthScore(is: inspect { $0.healthScore })
            arm()
        }
    }

    /// A member as users see it.
    func shown(_ member: Membership.Member) -> Member {
        Member(
            member,
            clock: wallClock,
            address: zones.text(of: member.endpoint),
            hasLeft: hasLeft(member)
        )
    }

    /// Publishes a snapshot at the end of this turn, though the member table has not changed.
    func publishAnew() {
        versionBase &+= 1
        publishedTableVersion = nil
        scheduleFlush()
    }

    /// Publishes a snapshot if the member table has changed.
    ///
    /// Call this before a request is answered, so that the snapshot shows its effect.
    func publishIfChanged() {
        let tableVersion = inspect { $0.tableVersion }
        guard tableVersion != publishedTableVersion else { return }
        publishedTableVersion = tableVersion
        wallClock.follow(
            WallClockOffset(now: MonotonicClock.now, wallMicroseconds: WallClock.microseconds)
        )
        let members = participant.members
            .sorted { $0.name < $1.name }
            .map { shown($0) }
        published.publish(
            MemberSnapshot(
                version: versionBase &+ tableVersion,
                localName: participant.name.text,
                members: members
            )
        )
        rejoinIfIsolated()
    }

    /// Sets the timer for the earliest deadline of the state machines.
    private func arm() {
        let next = min(
            inspect { $0.nextDeadline } ?? .distantFuture,
            conversation?.nextDeadline ?? .distantFuture,
            serf?.nextDeadline ?? .distantFuture
        )
        guard next < .distantFuture else { return }
        if let armed = armedDeadline {
            // A timer that fires too early finds nothing due, and is set anew.
            if armed.at <= next, armed.at > loop.now { return }
            loop.cancel(armed.timer)
        }
        let timer = loop.schedule(at: next) { [weak self] in self?.advance() }
        armedDeadline = (timer, next)
    }

    private func advance() {
        armedDeadline = nil
        let now = loop.now
        // A process that was stopped for a while reads its packets first: the ack or the refutation
        // that a deadline waits for may be among them.
        receivePackets()
        // A ping over a stream ends together with its probe, which wants to know how far it came.
        if !outbound.isEmpty { for stream in Array(outbound.values) { stream.expire(at: now) } }
        let begun = MonotonicClock.now
        let rounds = participant.statistics.gossipRounds
        run(participant.advance(to: now))
        if participant.statistics.gossipRounds != rounds {
            metrics.gossipEnded(MonotonicClock.now - begun)
        }
        if let outputs = conversation?.advance(to: now) { converse(outputs) }
        if let outputs = serf?.advance(to: now) { run(outputs) }
        scheduleFlush()
    }
}
