// SPDX-License-Identifier: Apache-2.0

public import Logging
import Reactor
import Synchronization

/// One member of a memberlist cluster, with its own sockets and its own threads.
///
/// A node gossips, detects failures and answers its peers until ``shutdown()``, even if the program
/// holds no reference to it any more. Any thread may use it. The node never waits for its users: a
/// sequence that is not read ends instead.
public final class Node: Sendable {
    /// The gossip thread.
    let remote: LoopRemote
    let threads: TrafficThreads
    let published: Published
    let subscribers: Subscribers
    let methods = MethodTable()
    /// The number of the last call.
    let lastCall = Atomic<UInt64>(0)
    /// Whether the node is a full member of a Serf cluster.
    package let speaksSerf: Bool
    /// See `NodeSettings.lanes`.
    package let hasLanes: Bool
    /// The address that other members use: `ip:port`.
    public let advertisedAddress: String
    /// The address that the node listens on, for packets and streams: `ip:port`.
    ///
    /// If the system chose the port, it is the chosen one.
    public let boundAddress: String

    private init(
        _ settings: NodeSettings,
        _ sockets: NodeSockets,
        on loop: EventLoop,
        beside traffic: [LoopThread]
    ) {
        remote = loop.remote
        threads = TrafficThreads(traffic.map(\.remote))
        published = Published(settings)
        subscribers = Subscribers(bufferLimit: settings.handoffQueueDepth)
        speaksSerf = settings.speaksSerf
        hasLanes = settings.lanes
        advertisedAddress = LinkZones(bound: sockets.packets.address).text(of: sockets.advertised)
        boundAddress = "\(sockets.packets.address)"
    }

    /// Starts a node: binds its sockets, announces it, and joins ``NodeSettings/join`` in the
    /// background.
    ///
    /// Returns when the node listens, which takes milliseconds. Cancelling the task does not cut
    /// that short. If the start fails, nothing is left behind.
    public static func start(
        _ settings: NodeSettings,
        logger: Logger
    ) async throws(NodeStartError) -> Node {
        try await startThread(settings, logger) { node in (nil, node) }
    }

    /// Starts a node with a delegate, which is made when the sockets are bound.
    ///
    /// `makeDelegate` runs on the gossip thread before the node reads or sends anything. So the
    /// node's snapshot is still empty, and requests to the node wait.
    package static func start<Delegate: NodeDelegate>(
        _ settings: NodeSettings,
        logger: Logger,
        delegate makeDelegate: @escaping @Sendable (Node) -> Delegate
    ) async throws(NodeStartError) -> (node: Node, delegate: Delegate) {
        try await startThread(settings, logger) { node in
            let delegate = makeDelegate(node)
            return (delegate, (node, delegate))
        }
    }

    /// Runs a node for as long as `body` does.
    ///
    /// When `body` returns, or its task is cancelled, the node leaves the cluster. When `body`
    /// throws for another reason, the node only shuts down, so that the others report it as dead.
    /// Either way its sockets are closed when this returns.
    ///
    /// ```swift
    /// try await Node.run(settings, logger: logger) { node in
    ///     for try await event in node.events { print(event) }
    /// }
    /// ```
    ///
    /// - Parameters:
    ///   - settings: as for ``start(_:logger:)``.
    ///   - logger: gets the node's log.
    ///   - leaveTimeout: the longest time for telling the other members of the leave.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work of the program.
    /// - Returns: what `body` returns.
    /// - Throws: a ``NodeStartError``, or the error of `body`.
    public static func run<Value>(
        _ settings: NodeSettings,
        logger: Logger = Logger(label: "memberlist"),
        leaveTimeout: Duration = .seconds(10),
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Node) async throws -> Value
    ) async throws -> Value {
        let node = try await start(settings, logger: logger)
        let result: Result<Value, any Error>
        do { result = .success(try await body(node)) } catch { result = .failure(error) }
        let hasFailed = if case .failure = result { !Task.isCancelled } else { false }
        // In a task of its own, because a cancelled one would not wait for the leave.
        if !hasFailed { _ = await Task { try await node.leave(timeout: leaveTimeout) }.result }
        await node.shutdown()
        return try result.get()
    }

    /// Returns a new node's delegate, and the result of its start.
    private typealias Preparation<Started> = @Sendable (Node) -> ((any NodeDelegate)?, Started)

    private static func startThread<Started: Sendable>(
        _ settings: NodeSettings,
        _ logger: Logger,
        _ prepare: @escaping Preparation<Started>
    ) async throws(NodeStartError) -> Started {
        try settings.validate()
        let result: Result<Started, NodeStartError> = await withCheckedContinuation { caller in
            do throws(Errno) {
                var threads: [LoopThread] = []
                for number in 1...settings.trafficThreads {
                    threads.append(try LoopThread(name: "traffic-\(number)"))
                }
                let traffic: [LoopThread] = threads
                _ = try LoopThread.start(name: "memberlist") { loop in
                    loop.gathersWakes = true
                    do throws(NodeStartError) {
                        let started = try begin(
                            settings,
                            logger,
                            on: loop,
                            traffic,
                            prepare
                        )
                        caller.resume(returning: .success(started))
                    } catch {
                        for thread in traffic { thread.remote.postToLanes { $0.shutDown() } }
                        loop.stop()
                        caller.resume(returning: .failure(error))
                    }
                }
            } catch {
                let failure = NodeStartError.system(operation: "start a thread", errno: error.code)
                caller.resume(returning: .failure(failure))
            }
        }
        return try result.get()
    }

    private static func begin<Started>(
        _ settings: NodeSettings,
        _ logger: Logger,
        on loop: EventLoop,
        _ traffic: [LoopThread],
        _ prepare: Preparation<Started>
    ) throws(NodeStartError) -> Started {
        let keyring = try settings.keyring()
        let sockets = try NodeSockets(settings)
        let node = Node(settings, sockets, on: loop, beside: traffic)
        let (delegate, started) = prepare(node)
        let resident = NodeLoop(
            of: node,
            on: loop,
            settings: settings,
            delegate: delegate,
            keyring: keyring,
            sockets: sockets,
            logger: logger
        )
        loop.resident = resident
        do throws(Errno) {
            try LaneLoop.start(traffic, beside: resident, of: node)
        } catch {
            throw .system(operation: "start a thread", errno: error.code)
        }
        do throws(Errno) {
            try resident.begin()
        } catch {
            throw .system(operation: "watch a socket", errno: error.code)
        }
        return started
    }

    /// Ends the node at once.
    ///
    /// The other members find it dead, unless it left before (``leave(timeout:)``).
    ///
    /// Returns when the sockets are closed, so that another program can use the port. Calls that
    /// still wait fail with `stopped`, and sequences end. A second shutdown does nothing.
    public func shutdown() async {
        post { $0.shutDown() }
        for thread in threads.remotes + [remote] {
            await withCheckedContinuation { continuation in
                thread.whenClosed { continuation.resume() }
            }
        }
    }

    /// Runs `action` when the node has shut down, also by itself; it must not block.
    package func whenStopped(_ action: @escaping @Sendable () -> Void) { remote.whenClosed(action) }

    /// Lets the cluster hear of the node; see `NodeDelegate.defersJoin`.
    package func beginJoining() async throws(NodeStartError) {
        let failure: Errno? = await answer(ifStopped: nil) { node, answer in
            do throws(Errno) {
                try node.beginJoining()
                answer.fulfil(nil)
            } catch {
                answer.fulfil(error)
            }
        }
        if let failure { throw .system(operation: "watch a socket", errno: failure.code) }
    }

    /// Runs `work` on the gossip thread, in order with the delegate's events; it must not block.
    package func perform(_ work: @escaping @Sendable () -> Void) { post { _ in work() } }

    /// Runs `work` on the gossip thread; drops it if the node has shut down.
    func post(_ work: @escaping @Sendable (NodeLoop) -> Void) { remote.postToNode(work) }
}

extension LoopRemote {
    /// Runs `work` on the thread of a node; drops it if the node has shut down.
    func postToNode(_ work: @escaping @Sendable (NodeLoop) -> Void) {
        post { loop in
            if let node = loop.resident as? NodeLoop { work(node) }
        }
    }
}

// MARK: - What a program observes

extension Node {
    /// The members as of the last change.
    ///
    /// Reading this never waits.
    public var snapshot: MemberSnapshot { published.snapshot }

    /// The version of the snapshot, which costs less to read.
    package var snapshotVersion: UInt64 { published.version }

    /// The latest probe of each member.
    package var latestProbes: LatestProbes { published.latestProbes }

    /// The members that the node does not reach directly.
    package var routes: LaneRoutes { published.routes }

    /// How far the node has come.
    ///
    /// Reading this never waits.
    public var readiness: Readiness { published.readiness }
    package var isLeaving: Bool { published.isLeaving }

    /// The changes of the member table from now on, complete and in order.
    ///
    /// Each reading of this property starts a sequence of its own, for one reader. If the reader
    /// falls more than ``NodeSettings/handoffQueueDepth`` events behind, the sequence ends with
    /// ``SubscriptionError/fellBehind(limit:)``.
    public var events: Subscription<MemberEvent> { subscribers.events.subscribe() }

    /// The messages that reach this node from now on.
    ///
    /// Each reading of this property starts a sequence of its own, with the limit of ``events``.
    public var messages: Subscription<ReceivedMessage> { subscribers.messages.subscribe() }

    /// The answered probes from now on, with their round-trip times (memberlist's
    /// NotifyPingComplete).
    ///
    /// Each reading of this property starts a sequence of its own, with the limit of ``events``.
    public var probes: Subscription<ProbeReply> { subscribers.probes.subscribe() }

    /// The node's addresses, versions, health, counters and queues; `nil` after a shutdown.
    public func report() async -> NodeReport? {
        await withCheckedContinuation { continuation in
            report { continuation.resume(returning: $0) }
        }
    }

    /// Makes a report.
    ///
    /// Calls `completion` once, on the gossip thread; it must not block.
    ///
    /// The node's metrics are brought up to date first, so that they agree with the report.
    package func report(completion: @escaping @Sendable (NodeReport?) -> Void) {
        let answer = Promise(ifNodeEnds: nil, completion)
        post { node in
            node.lanes.collectStatistics { node in
                node.swiftMetrics?.publish(node)
                answer.fulfil(node.report)
            }
        }
    }
}

extension Node {
    /// How far a node has come.
    public struct Readiness: Sendable, Equatable {
        /// Whether the settings name addresses to join.
        public internal(set) var wantsToJoin: Bool
        /// Whether the node has reached another member, by its own join or by the other's.
        public internal(set) var hasJoined: Bool
        /// Whether the node is leaving the cluster, or has left it.
        public internal(set) var isLeaving: Bool
        /// Whether the join list names the node itself and has led to no other one, as for the
        /// first node of a cluster.
        ///
        /// The node goes on looking for the others.
        public internal(set) var isFirst = false
        /// The address of the member that has this node's name, if the node has shut down for it.
        ///
        /// A node with ``NodeSettings/speaksSerf`` does so when it loses the vote on its name. One
        /// with ``NodeSettings/confirmsJoins`` and lanes does so when another program has the name.
        public internal(set) var nameHolder: String?
        /// Why the last attempt to join failed, for some addresses of the join list, as `ADDRESS:
        /// REASON` without a full stop.
        package internal(set) var joinFailures: [String] = []
        /// The addresses of `joinFailures`.
        package internal(set) var unreachedAddresses: [String] = []
        /// Whether a program with another key, label or protocol answered the last attempt.
        package internal(set) var isIncompatible = false
        /// Whether the node still waits for some addresses of its join list to answer.
        package internal(set) var isDialling = false
        /// Whether the tags of a new member are still hidden; see `KeyHolders`.
        package internal(set) var isCheckingKeys: Bool = false
        /// Whether a member has refused the node in the last attempt to join.
        package internal(set) var isRefused: Bool = false
        /// The other address at which members still list the name of this joining node.
        package internal(set) var listedElsewhere: String?
        /// The Alertmanagers that wait for this node before they notify, because of its name.
        package internal(set) var delayedAlertmanagers: Int = 0

        /// Whether the node is not leaving, and has joined if it was to join.
        ///
        /// The first node of a cluster is ready too, without another one to join. With
        /// ``NodeSettings/confirmsJoins``, a joining node is not ready while members list its name
        /// at another address.
        public var isReady: Bool { !isKeptOut && (hasJoined || isFirst || !wantsToJoin) }

        /// Whether the node leaves, or may not use its name.
        package var isKeptOut: Bool { isLeaving || listedElsewhere != nil || nameHolder != nil }

        /// Whether a program has answered the last attempt to join, and has not accepted the node.
        package var isRejected: Bool { isRefused || isIncompatible }
    }
}

extension Node.Readiness {
    /// The readiness of a source of members that is no node.
    package init(hasReachedCluster: Bool) {
        self.init(wantsToJoin: true, hasJoined: hasReachedCluster, isLeaving: false)
    }
}
