// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// The lane to one member, with its connections, on a traffic thread.
///
/// The state machine `Lane` decides what happens. This class carries out its events, writes at the
/// end of each turn, and keeps the lane's one timer.
final class PeerLane: DeadlineHandler {
    /// Connections at once: the one in use, a closing one, and a round of dials by each side.
    static let socketLimit = 2 + 2 * (1 + 2 * LaneDialer.relaysPerStep)
    /// How long a call that `needsRoute` waits for a living member that cannot be reached.
    private static let routeTimeout: Duration = .seconds(10)
    /// Calls and replies that may wait for room on the lane.
    private static let stalledLimit = 4_096

    let name: MemberName
    unowned let pool: LanePool
    var lane: Lane
    private(set) var sockets: [LaneSocket] = []
    let messages = LaneMessages()
    /// The calls on the lane, those of this node and those of the peer.
    var calls: [LaneCallID: CallEndpoint] = [:]
    var shares = CallShares()
    /// The peer's open calls, but for those of `NodeDelegate.proxyMethods`.
    var plainCalls: Int = 0
    /// Calls and replies for which the lane had no room, oldest first.
    private var stalled: Deque<CallEndpoint> = []
    /// The member's announcement that it has lanes; without it, the member is not dialled.
    var capability: LaneCapability?
    var endpoint: Endpoint
    /// Whether the lane ends with its connection, because the member has left or was removed.
    var endsWithConnection = false
    /// Whether the calls end with the connection, because the member was declared dead.
    ///
    /// Messages wait: the member may come back.
    var losesCallsWithConnection = false
    /// Until when calls that are not written wait all the same, because the member may restart.
    var awaitedUntil: Instant?
    /// Whether written calls wait as long, because the member's process may still run.
    var hasFallenSilent: Bool = false
    /// Whether new calls wait, because the member has stopped; its last connection would lose them.
    var hasStopped: Bool = false
    /// Whether the member has announced its end.
    var isEnding: Bool = false
    /// Whether the member's port has refused the last dial.
    var isRefused: Bool = false { didSet { if isRefused != oldValue { reportRefusal() } } }
    /// Until when the member is expected back, while its port refuses.
    private(set) var refusedUntil: Instant?
    private(set) var isDropped = false
    /// Since when messages have waited without a confirmation; `nil` if no message waits.
    private(set) var waitingSince: Instant?
    /// The published route; `nil` if the lane is direct, or has not needed a connection.
    private(set) var route: LaneRoute?
    private var loggedRoute: LaneRoute?
    /// Bytes of complete bodies that wait for their readers; the lane counts them no more.
    var bufferedBytes: Int = 0 { didSet { updateLoan() } }
    /// Bytes that this peer has of the node's `BodyBudget`.
    private var loan: Int = 0
    private var isTouched = false
    private var armed: (timer: TimerID, at: Instant)?

    init(
        _ name: MemberName,
        at endpoint: Endpoint,
        _ capability: LaneCapability?,
        lane: consuming Lane,
        pool: LanePool
    ) {
        self.name = name
        self.endpoint = endpoint
        self.capability = capability
        self.lane = lane
        self.pool = pool
    }

    /// Whether the lane can be dropped without losing anything.
    private var isBlank: Bool {
        sockets.isEmpty && isIdle && lane.accepted == nil && !lane.isKept && route == nil
    }

    /// Whether no message and no call of this node is under way on the lane.
    var hasNoWork: Bool { messages.isEmpty && calls.isEmpty && stalled.isEmpty }

    /// Whether no message and no call of either node is under way on the lane.
    var isIdle: Bool { hasNoWork && lane.isIdle }

    /// Whether a message becomes `sent` as soon as the peer's system has it.
    ///
    /// A member that ends may read it and leave it to its next process, which may come too late.
    /// So its messages stay `queued` until it confirms them.
    var hasUnsent: Bool { messages.hasUnsent && !isEnding && !hasStopped }

    func add(_ socket: LaneSocket) { sockets.append(socket) }

    func remove(_ socket: LaneSocket) {
        sockets.removeAll { $0 === socket }
        touch()
    }

    // MARK: Turns

    /// Has `flush()` called at the end of this turn.
    func touch() {
        guard !isTouched, !isDropped else { return }
        isTouched = true
        pool.flushLater(self)
    }

    /// Does what is due, and writes what the lane has to send.
    func flush() {
        isTouched = false
        guard !isDropped else { return }
        guard !endsWithConnection || lane.current != nil else { return pool.drop(self) }
        let now = pool.now
        if let end = awaitedUntil, end <= now { awaitedUntil = nil }
        if losesCallsWithConnection, lane.current == nil { loseCalls() }
        messages.fill(&lane)
        waitingSince = messages.isEmpty ? nil : waitingSince ?? now
        if let due = lane.nextDeadline, due <= now { handle(lane.advance(to: now), from: nil) }
        while let first = stalled.first, first.retry(at: now) { stalled.removeFirst() }
        for socket in sockets where !isDropped {
            if let due = socket.connection.nextDeadline(with: lane), due <= now {
                socket.advance(to: now)
            }
            socket.flush(at: now)
        }
        guard !isDropped else { return }
        reportRoute()
        if lane.dialer.takeFailure() { dialsHaveFailed(at: now) }
        updateLoan()
        if isBlank { pool.drop(self) } else { arm(at: now) }
    }

    /// Publishes and logs the lane's route if it has changed.
    func reportRoute() {
        var present: LaneRoute? = lane.relay.map { .detour($0.text) }
        if lane.dialer.unreachableSince != nil { present = .unreachable }
        if isDropped { present = nil }
        if present != route { pool.node.published.routes.set(present, for: name.text) }
        route = present
        // Between two connections, the next route is not known yet.
        guard present != loggedRoute, present != nil || lane.current != nil, !isDropped else {
            return
        }
        pool.detours.log(present, of: self)
        loggedRoute = present
    }

    /// Begins the wait for the member before any verdict about it, or ends that wait.
    private func reportRefusal() {
        let node: LaneLoop = pool.node
        refusedUntil = isRefused ? pool.now + node.members.restartTime : nil
        node.published.routes.set(refusedUntil: refusedUntil, for: name.text)
        guard !isRefused else { return }
        node.loop.schedule(at: pool.now) { [weak node, name] in node?.waits.wake(name) }
        node.tellGossip { $0.delegate?.didPublish() }
    }

    /// Tells the budget what the lane has borrowed, and the lane what it may borrow.
    ///
    /// Call this before and after anything that can grow a window.
    func updateLoan() {
        let borrowed: Int = isDropped ? 0 : lane.borrowedBytes
        lane.borrowLimit = borrowed + pool.change(&loan, to: borrowed + bufferedBytes)
    }

    /// Sets the timer for the earliest deadline of the lane and its connections.
    private func arm(at now: Instant) {
        var next = min(lane.nextDeadline ?? .distantFuture, awaitedUntil ?? .distantFuture)
        for socket in sockets {
            next = min(next, socket.connection.nextDeadline(with: lane) ?? .distantFuture)
        }
        guard next < .distantFuture else { return }
        if let armed {
            // A timer that fires too early finds nothing due, and is set anew.
            if armed.at <= next, armed.at > now { return }
            pool.loop.cancel(armed.timer)
        }
        armed = (pool.loop.schedule(at: next, for: self), next)
    }

    func deadlineHasCome() {
        armed = nil
        touch()
    }

    /// Carries out the events of the state machines; the only switch over `LaneEvent`.
    ///
    /// - Parameters:
    ///   - events: what happened, in order.
    ///   - socket: the connection that caused the events; `nil` if time did.
    func handle(_ events: [LaneEvent], from socket: LaneSocket?) {
        guard !events.isEmpty else { return }
        for event in events where !isDropped {
            switch event {
            case .dial: pool.dial(self)
            case .askToDial: pool.detours.askToDial(self)
            case .dialRelays: pool.detours.dialRelays(for: self)
            case .opened: pool.opened(self, socket)
            case .ended(_, let end): pool.ended(socket, end, of: self)
            case .messages(let run): pool.deliver(run, from: self)
            case .accepted(let frame): acknowledged(through: frame)
            case .call(let call): pool.node.calls.receive(call, from: self)
            case .reply(let reply):
                calls[.ours(reply.number)]?
                    .received(reply.status, reply.body, isStreamed: reply.isStreamed)
            case .body(let call, let bytes, let isLast):
                calls[call]?.received(bytes, isLast: isLast)
            case .cancelled(let call, let status): calls[call]?.cancelled(status)
            case .forgotten(let call): calls[call]?.end(.forgotten)
            case .stopped(let call, let status): calls[call]?.stopped(status)
            case .writable(let call): calls[call]?.pump()
            }
        }
        while !isDropped, let call = lane.nextWritable() { calls[call]?.pump() }
        touch()
    }

    // MARK: Messages

    /// The peer's system has received every frame up to this one.
    func sent(through frame: UInt64) { messages.sent(through: frame) }

    /// The peer holds the messages of every frame up to this one.
    private func acknowledged(through frame: UInt64) {
        waitingSince = nil
        let count: Int = messages.acknowledged(through: frame, detour: lane.relay?.text)
        pool.counts.messagesAcknowledged += UInt64(count)
    }

    /// Takes back the unwritten copies of a queue, so that they cannot arrive.
    ///
    /// - `evenIfWritten`: also forgets the other copies that are not sent.
    func withdraw(_ queue: BatchQueue, within frames: ClosedRange<UInt64>, evenIfWritten: Bool)
        -> [LaneCopy]
    {
        touch()
        return messages.remove(queue, within: frames) { lane.withdraw($0.frame) || evenIfWritten }
    }

    // MARK: Calls

    /// Lets a call or a reply wait until the lane has room; returns `false` if too many wait.
    func wait(_ call: CallEndpoint) -> Bool {
        // A reply, and a call with a share, were admitted when they began.
        let isAdmitted: Bool = call.share != nil || call.callersLane != nil
        let limit: Int = Self.stalledLimit + (isAdmitted ? lane.settings.grants.calls : 0)
        guard !isDropped, stalled.count < limit else { return false }
        stalled.append(call)
        touch()
        return true
    }

    /// Ends the calls that do not wait for another round of dials.
    private func dialsHaveFailed(at now: Instant) {
        let isOverdue: Bool =
            lane.dialer.unreachableSince.map { $0 + Self.routeTimeout <= now } == true
            && pool.node.members[name]?.state == .alive
        for call in stalled + calls.values {
            if isOverdue, call.needsRoute {
                call.lost()
            } else if call.failsFast, isRefused {
                // A stalled connection may still bring the reply.
                call.perform(.withdraw(evenIfSent: lane.current == nil))
            }
        }
    }

    private func loseCalls() {
        let mayWait = awaitedUntil != nil
        guard !mayWait || !hasFallenSilent || isRefused else { return }
        let calls = stalled + self.calls.values
        stalled.removeAll { !mayWait || !$0.outlastsRestart }
        for call in calls where !mayWait || !call.outlastsRestart { call.lost() }
    }

    // MARK: The end

    /// Stops keeping the lane open, and closes a connection that was dialled for that alone.
    func release() {
        lane.isKept = false
        for socket in sockets where socket.isDialled && lane.isUnused {
            handle(socket.connection.close(.idle, &lane, at: pool.now), from: socket)
        }
        touch()
    }

    /// Ends the lane with its connections and calls.
    ///
    /// The copies that were not written are sent another way. The others may have arrived, and fail
    /// as `unconfirmed`.
    func end() {
        guard !isDropped else { return }
        for socket in sockets { socket.abandon() }
        isDropped = true
        reportRoute()
        updateLoan()
        if let armed { pool.loop.cancel(armed.timer) }
        armed = nil
        let calls = stalled + self.calls.values
        stalled = []
        self.calls = [:]
        for call in calls { call.dropped() }
        messages.end(of: self)
        isRefused = false
    }
}
