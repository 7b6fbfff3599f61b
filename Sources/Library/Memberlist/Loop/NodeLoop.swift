// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Messaging
import Reactor
import Wire
import WireSecurity

/// The gossip thread of a node: its `Participant`, and the parts that carry out what it decides.
///
/// Packets, streams, timers and requests call `Participant`. Its outputs go to `run(_:)`. At the
/// end of the turn, after `scheduleFlush()`, the node sends its packets in batches, publishes a new
/// snapshot if the member table has changed, and sets one timer for the next deadline.
///
/// Each part keeps its own state private, and reaches the others through an unowned reference to
/// this object. The parts are lazy only because they need that reference.
final class NodeLoop {
    let loop: EventLoop
    let settings: NodeSettings
    let delegate: (any NodeDelegate)?
    let published: Published
    let subscribers: Subscribers
    let methods: MethodTable
    let logger: Logger
    let startedAt: Instant
    private let sockets: NodeSockets
    private let resolver = Resolver()
    private let threads: TrafficThreads

    var participant: Participant
    var zones: LinkZones
    var counters = NodeCounters()
    let swiftMetrics: SwiftMetricsOutput?
    var distributions: Distributions
    private(set) var wallClock: WallClockOffset
    private(set) var keyring: Keyring
    private(set) var framing: Framing

    private(set) lazy var packets = PacketTransport(self, socket: sockets.packets)
    private(set) lazy var inbound = InboundStreams(self, acceptor: sockets.acceptor)
    private(set) lazy var outbound = OutboundStreams(self)
    private(set) lazy var quarantine = SourceQuarantine(self)
    private(set) lazy var mismatches = MismatchLog(self)
    private(set) lazy var pushPull = PushPullState(self)
    private(set) lazy var joins = Joins(self, resolver: resolver)
    private(set) lazy var confirmations = JoinConfirmations(self)
    private(set) lazy var acceptance = AddressAcceptance(self)
    private(set) lazy var nameGuard = NameGuard(self)
    private(set) lazy var tables = TableReader(self)
    private(set) lazy var rebroadcaster = Rebroadcaster(self)
    private(set) lazy var notificationOrder = NotificationOrder(self)
    private(set) lazy var departure = Departure(self)
    private(set) lazy var requests = ParticipantRequests(self)
    private(set) lazy var lanes = LaneFeed(self, threads)
    private(set) lazy var checks = LaneChecks(self)
    private(set) lazy var serf = SerfDriver(self)
    private(set) lazy var evidence = EvidenceCollector(self)
    private(set) lazy var absent = AbsentMembers(self)
    private(set) lazy var restarts = EarlierRestarts(self)
    private(set) lazy var links = LinkMeter(self)
    private(set) lazy var tester = LinkTester(self)
    private(set) lazy var keyChecks = KeyChecks(self, resolver: resolver)
    private(set) lazy var keyHolders = KeyHolders(self)
    private(set) lazy var dispatcher = EventDispatcher(self)

    private var isFlushScheduled = false
    private var armedDeadline: (timer: TimerID, at: Instant)?
    private var publishedTableVersion: UInt64?
    private var listing = MemberListing()
    private var versionBase: UInt64

    init(
        of node: Node,
        on loop: EventLoop,
        settings: NodeSettings,
        delegate: (any NodeDelegate)?,
        keyring: Keyring,
        sockets: NodeSockets,
        logger: Logger
    ) {
        self.loop = loop
        self.settings = settings
        self.logger = logger
        self.keyring = keyring
        self.delegate = delegate
        self.sockets = sockets
        published = node.published
        subscribers = node.subscribers
        methods = node.methods
        threads = node.threads
        swiftMetrics = SwiftMetricsOutput(settings)
        distributions = Distributions(alsoTo: swiftMetrics)
        startedAt = loop.now
        wallClock = .present
        versionBase = UInt64(max(0, UnixTime.now.microseconds))
        zones = LinkZones(bound: sockets.packets.address)
        var membership = settings.membershipSettings
        membership.bindPort = sockets.packets.address.port
        framing = Framing(settings, keyring, protocolVersion: membership.protocolVersion)
        membership.reportsProbes = true
        // A label or a key keeps other clusters out already.
        membership.checksDeadAddresses =
            settings.label.isEmpty && (keyring.isEmpty || !settings.verifyIncoming)
        membership.reportsEvidence = delegate != nil
        membership.packetOverhead = framing.packetEncoder.overhead
        participant = Participant(
            name: MemberName(settings.name),
            endpoint: sockets.advertised,
            metadata: settings.announcedMetadata,
            settings: membership,
            seed: UInt64.random(in: .min ... .max),
            at: loop.now
        )
        participant.shareDirectory()
        participant.hooks = ParticipantHooks(settings.hooks, clock: wallClock)
        participant.hooks.hasLanes = { LanePool.announcesLanes($0) }
        participant.hooks.hasStopped = {
            LanePool.announcesLanes($0) && MemberEnding.isStop(leavingWith: $0.metadata)
        }
    }

    var boundAddress: SocketAddress { sockets.packets.address }
    var advertised: Endpoint { sockets.advertised }

    /// Refuses a stream with more members than the member table can hold.
    var streamLimits: StreamLimits {
        var limits = StreamLimits()
        limits.members = participant.settings.maximumMembers
        return limits
    }

    /// Announces the node, listens on its sockets, and starts to join.
    func begin() throws(Errno) {
        logEncryption()
        sockets.warnOfBridge(settings, in: logger)
        serf.begin()
        run(participant.start(at: loop.now))
        threads.remotes[0].postToLanes { $0.pingPong?.begin() }
        publishIfChanged()
        scheduleFlush()
        if delegate?.defersJoin != true { try beginJoining() }
        publishMetricsPeriodically()
        publishActivityPeriodically()
        checkQueuesPeriodically()
    }

    /// Reads the sockets, in which members that look for this node have waited, and joins.
    func beginJoining() throws(Errno) {
        try packets.begin()
        try inbound.begin()
        joins.begin()
    }

    /// Closes everything and ends the threads, without telling the peers (protocol §14).
    func shutDown() {
        outbound.shutDown()
        tester.shutDown()
        confirmations.shutDown()
        tables.shutDown()
        inbound.shutDown()
        checks.shutDown()
        keyChecks.shutDown()
        joins.shutDown()
        packets.shutDown()
        departure.end(with: .failure(.stopped))
        requests.shutDown()
        serf.shutDown()
        // The port closes first: a peer whose lane ends dials it, to find out if the node is gone.
        loop.remote.whenClosed { [threads, methods, subscribers] in
            threads.ask {
                $0.shutDown()
            } then: { _ in
                methods.close()
                subscribers.finish()
            }
        }
        loop.stop()
        // Requests that are still in the mailbox find no node, and drop their promises.
        loop.resident = nil
    }

    /// Carries out the outputs of `Participant`; the only switch over `Output`.
    func run(_ outputs: [Output]) {
        guard !outputs.isEmpty else { return }
        lanes.synchronize()
        for output in outputs {
            switch output {
            case .sendPacket(let payload, let endpoint, let checksum):
                Compound.forEachType(in: payload) { counters.messages.add(.sent, .packet, $0) }
                let packet = framing.packetEncoder.encode(payload, checksum: checksum)
                packets.queue(packet, to: endpoint)
            case .openStream(let id, let endpoint, let purpose):
                outbound.open(id, to: endpoint, purpose)
            case .deliver(let payload, let source):
                counters[.userPacketsReceived] += 1
                dispatcher.deliver(payload, from: source, by: .packet)
            case .report(let change): dispatcher.report(change)
            case .finished(.leave):
                publishIfChanged()
                departure.end(with: .success(()))
            case .finished(.updateMetadata(let request)):
                publishIfChanged()
                requests.updateEnded(request)
            case .finished(.broadcast(let request)): requests.broadcastEnded(request, .sent)
            case .broadcastEnded(let request, let ending): requests.broadcastEnded(request, ending)
            case .pingEnded(let request, let answer): requests.pingEnded(request, answer)
            case .probed(let report): dispatcher.probeEnded(report)
            case .observed(let observation):
                links.observe(observation)
                evidence.observe(observation)
            case .watch(let names): lanes.tellAll { $0.watch.watch(names) }
            }
        }
        scheduleFlush()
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
            confirmations.acceptIfGossipHasArrived()
            isFlushScheduled = false
            rebroadcaster.flush()
            packets.flush()
            publishIfChanged()
            if let swiftMetrics, swiftMetrics.healthScore != inspect({ $0.healthScore }) {
                swiftMetrics.publish(self)
            }
            arm()
        }
    }

    /// The time of this turn.
    ///
    /// If the time of day was set, the members get their times anew.
    func readTime() -> NodeTime {
        if wallClock.follow(.present) { publishAnew() }
        let now: Instant = loop.now
        return NodeTime(instant: now, unixMilliseconds: wallClock.unixMilliseconds(at: now))
    }

    /// A member as users see it.
    func shown(_ member: Membership.Member) -> Member {
        Member(
            keyHolders.shown(member),
            clock: wallClock,
            address: zones.text(of: member.endpoint),
            hasLeft: serf.hasLeft(member),
            awaitedUntil: participant.awaitedUntil(member.name)
                ?? restarts.awaitedUntil(member.name),
            silenceEnd: participant.silenceEnd(of: member)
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
        lanes.synchronize()
        let tableVersion = inspect { $0.tableVersion }
        guard tableVersion != publishedTableVersion else { return }
        publishedTableVersion = tableVersion
        wallClock.follow(.present)
        let context = MemberListing.Context(
            clock: wallClock.now,
            zones: zones.version,
            keyHolders: keyHolders.version
        )
        let table: NameMap<Membership.Member> = restarts.directory.byName
        let endings: UInt64 = versionBase &+ inspect { $0.awaitedVersion }
        let members = listing.members(of: table, in: context, endings: endings, show: shown)
        published.publish(
            MemberSnapshot(
                version: versionBase &+ tableVersion,
                localName: participant.name.text,
                byName: members
            )
        )
        delegate?.didPublish()
        notificationOrder.membersChanged()
        joins.rejoinIfIsolated()
    }

    /// The published readiness; the delegate hears of each change.
    var readiness: Node.Readiness {
        get { published.readiness }
        set {
            guard newValue != published.readiness else { return }
            published.readiness = newValue
            delegate?.didPublish()
        }
    }

    /// Sets the timer for the earliest deadline of the state machines.
    private func arm() {
        let next = min(
            inspect { $0.nextDeadline } ?? .distantFuture,
            serf.nextDeadline ?? .distantFuture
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
        packets.receive()
        // A ping over a stream ends together with its probe, which wants to know how far it came.
        outbound.expire(at: now)
        let begun = MonotonicClock.now
        let rounds = participant.statistics.gossipRounds
        run(participant.advance(to: now))
        if participant.statistics.gossipRounds != rounds {
            distributions.record(MonotonicClock.now - begun, in: .gossip)
        }
        serf.advance(to: now)
        scheduleFlush()
    }

    // MARK: Keys

    /// Changes the keyring.
    ///
    /// The node frames everything that it sends from now on with the new one.
    func changeKeys(_ change: KeyChange, _ key: [UInt8]) -> Result<Void, KeyError> {
        var changed = keyring
        do throws(KeyringError) {
            switch change {
            case .add: try changed.add(key)
            case .use: try changed.use(key)
            case .remove: try changed.remove(key)
            }
        } catch {
            return .failure(KeyError(error))
        }
        let changedFraming = Framing(
            settings,
            changed,
            protocolVersion: participant.settings.protocolVersion
        )
        // Encryption takes room in every packet, so the first key may leave too little.
        let shortage = participant.packetShortage(overhead: changedFraming.packetEncoder.overhead)
        guard shortage <= 0 else {
            let bytes = settings.udpBufferSize
            let least = settings.udpBufferSize + shortage
            return .failure(.packetsTooSmall(bytes: bytes, least: least))
        }
        keyring = changed
        framing = changedFraming
        lanes.tellAll { $0.adopt(changedFraming) }
        run(participant.setPacketOverhead(framing.packetEncoder.overhead))
        quarantine.releaseAll()
        logger.info(
            "keys changed",
            metadata: ["change": "\(change)", "key": "\(KeyID.of(key))", "keys": "\(keyIDs)"]
        )
        return .success(())
    }
}
