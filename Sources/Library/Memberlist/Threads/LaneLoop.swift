// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import Logging
import Membership
import Messaging
import Reactor
import Wire

/// One traffic thread of a node: the lanes, messages and calls of the members that belong to it.
///
/// It knows the cluster from the copies that `LaneFeed` sends, and tells the gossip thread what the
/// lanes find out. Like those of `NodeLoop`, its parts are lazy because they refer to this object.
final class LaneLoop: TurnHandler {
    /// What all traffic threads of a node begin with.
    private struct Shared: Sendable {
        let node: Node
        let settings: NodeSettings
        let delegate: (any NodeDelegate)?
        let logger: Logger
        let framing: Framing
        let members: MemberDirectory
        let zones: LinkZones
    }

    let loop: EventLoop
    let index: Int
    let threads: TrafficThreads
    /// The node's own name.
    let name: MemberName
    let settings: NodeSettings
    let delegate: (any NodeDelegate)?
    let published: Published
    let subscribers: Subscribers
    let methods: MethodTable
    let logger: Logger
    private let gossip: LoopRemote

    var members: MemberDirectory { didSet { waits.membersChanged() } }
    var zones: LinkZones
    private(set) var framing: Framing
    /// What was counted since the last `reportStatistics()`.
    var counters = NodeCounters()

    private(set) lazy var lanes = LanePool(self)
    private(set) lazy var watch = LaneWatch(self)
    private(set) lazy var waits = MemberWaits(self)
    private(set) lazy var calls = NodeCalls(self)
    private(set) lazy var sender = MessageSender(self)
    private(set) lazy var pingPong: PingPongDriver? = delegate?.pingPong.map {
        PingPongDriver(self, $0)
    }

    private var isFlushScheduled: Bool = false

    /// Starts the traffic threads of a node, on its gossip thread.
    static func start(_ threads: [LoopThread], beside gossip: NodeLoop, of node: Node)
        throws(Errno)
    {
        let shared = Shared(
            node: node,
            settings: gossip.settings,
            delegate: gossip.delegate,
            logger: gossip.logger,
            framing: gossip.framing,
            members: gossip.participant.directory,
            zones: gossip.zones
        )
        for (index, thread) in threads.enumerated() {
            try thread.start { loop in
                loop.gathersWakes = true
                loop.resident = LaneLoop(index, on: loop, shared)
            }
        }
    }

    private init(_ index: Int, on loop: EventLoop, _ shared: Shared) {
        self.index = index
        self.loop = loop
        name = MemberName(shared.settings.name)
        settings = shared.settings
        delegate = shared.delegate
        logger = shared.logger
        framing = shared.framing
        members = shared.members
        zones = shared.zones
        threads = shared.node.threads
        gossip = shared.node.remote
        published = shared.node.published
        subscribers = shared.node.subscribers
        methods = shared.node.methods
    }

    func owns(_ member: MemberName) -> Bool { threads.index(of: member.text) == index }

    func isAddressable(_ member: Membership.Member) -> Bool {
        members.isAddressable(member, at: loop.now)
    }

    func tellGossip(_ work: @escaping @Sendable (NodeLoop) -> Void) { gossip.postToNode(work) }

    /// Has the lanes write at the end of this turn; may be called repeatedly.
    func scheduleFlush() {
        guard !isFlushScheduled else { return }
        isFlushScheduled = true
        loop.atEndOfTurn(for: self)
    }

    func turnEnds() {
        isFlushScheduled = false
        lanes.flush()
    }

    /// Frames everything from now on with other keys.
    func adopt(_ changed: Framing) {
        let former: LaneKeyNames = exchange(&framing, with: changed).laneKeys
        lanes.keysChanged(from: former)
    }

    // MARK: Received messages

    /// Hands messages of a lane to the application; Serf sends none of its own that way.
    func deliver(_ arrivals: LaneArrivals) {
        if subscribers.messages.hasReaders {
            for index in arrivals.run.payloads.indices {
                counters[.eventsLost] += subscribers.messages.publish(arrivals.message(at: index))
            }
        }
        delegate?.receive(together: arrivals)
        if arrivals.run.topic == nil { pingPong?.receive(arrivals.games) }
    }

    /// Hands a message of this node, which the delegate has taken, to the subscribers and the game.
    func announce(own message: ReceivedMessage) {
        counters[.eventsLost] += subscribers.messages.publish(message)
        if message.topic == nil { pingPong?.receive(message.payload) }
    }

    // MARK: Statistics and the end

    static let metrics: [Metric<LaneLoop>] =
        LanePool.metrics.map { $0.of { (node: LaneLoop) in node.lanes } }
        + CallCounts.metrics.map { $0.of { (node: LaneLoop) in node.calls.counts } }

    /// Sends the gossip thread the present statistics, and what was counted since the last time.
    func reportStatistics() {
        let statistics = LaneStatistics(
            readings: Readings(Self.metrics, of: self),
            calls: calls.count,
            laneCopies: lanes.copiesUnderWay,
            waitingCopies: sender.streams.waitingCopies,
            openStreams: sender.streams.openStreams,
            streamPeers: sender.streams.peers,
            waitingSince: lanes.peers.compactMapValues(\.waitingSince)
        )
        let counted: NodeCounters = exchange(&counters, with: NodeCounters())
        tellGossip { [index] node in
            node.counters.add(counted)
            node.lanes.statistics[index] = statistics
        }
    }

    /// Ends the messages, calls and lanes, and then the thread.
    func shutDown() {
        sender.shutDown()
        calls.shutDown()
        lanes.shutDown()
        loop.stop()
        // Requests that are still in the mailbox find no node, and drop their promises.
        loop.resident = nil
        // Actions at the end of this turn still refer to this object.
        loop.schedule(at: .distantFuture) { withExtendedLifetime(self) {} }
    }
}

/// The state of one traffic thread at one moment.
struct LaneStatistics: Sendable {
    let readings: Readings
    let calls: Int
    let laneCopies: Int
    let waitingCopies: Int
    let openStreams: Int
    let streamPeers: Int
    /// Since when the messages to each member have waited without a confirmation.
    let waitingSince: [MemberName: Instant]
}
