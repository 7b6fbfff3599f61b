// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import Membership
import Messaging
import Reactor
import Synchronization
import Wire

/// The lanes of one traffic thread, one for each member; the limits hold for each thread.
///
/// A lane is a lasting connection on which the peer confirms messages and answers calls
/// (docs/internals/lane-protocol.md). An extension makes and accepts the connections.
final class LanePool {
    /// Lanes at once; beyond, the lane that has been idle longest is dropped.
    static let laneLimit = 4_096
    /// Connections of all lanes together.
    static let socketLimit = 2_048
    /// Inbound connections without a valid record yet: each may be a replayed handshake.
    static let unprovenLimit = 64
    /// Windows that fill a link with a round trip of 80 ms, also with small messages.
    static let settings: LaneSettings = {
        var settings = LaneSettings()
        settings.grants.bodies = 512
        settings.grants.windowBytes = 8 << 20
        settings.grants.windowFrames = 32_768
        settings.queueFrames = 32_768
        return settings
    }()
    /// pingd has a call for each stream that it relays.
    private static let gatewaySettings: LaneSettings = {
        var settings: LaneSettings = LanePool.settings
        settings.grants.calls = 65_535
        settings.grants.bodies = 65_535
        return settings
    }()
    /// Bytes that one read takes at most.
    ///
    /// A body's whole window fits with its heads, because a record that a read cuts is copied.
    private static let bufferBytes = 512 << 10

    unowned let node: LaneLoop
    let loop: EventLoop
    let isOn: Bool
    var choice: LaneChoice
    private(set) lazy var detours = LaneDetours(self)
    private(set) lazy var relay = LaneRelay(self)
    private(set) var budget = BodyBudget()
    var counts = LaneCounts()
    /// False once the node leaves arriving messages unconfirmed, for its next process.
    var takesMessages: Bool = true
    private(set) var peers: [MemberName: PeerLane] = [:]
    /// How far dropped lanes had come; a peer that was away sends its unconfirmed messages again.
    private var formerPositions: [MemberName: LanePosition] = [:]
    /// Lanes to flush at the end of this turn.
    private var touchedPeers: [PeerLane] = []
    private var lastConnection: UInt64 = 0
    private let acknowledgesManually: Bool
    /// Shared by the reads of all connections, which never overlap.
    let buffer: UnsafeMutableRawBufferPointer
    private var generator = SystemRandomNumberGenerator()

    init(_ node: LaneLoop) {
        self.node = node
        loop = node.loop
        isOn = node.settings.lanes
        choice = LaneChoice(isOn: isOn)
        acknowledgesManually = node.delegate?.acknowledgesMessages ?? false
        buffer = .allocate(byteCount: isOn ? Self.bufferBytes : 0, alignment: 16)
    }

    deinit { buffer.deallocate() }

    var now: Instant { loop.now }

    var copiesUnderWay: Int {
        peers.values.reduce(0) { $0 + $1.messages.count }
    }

    /// See `BodyBudget.change`; all traffic threads share that budget.
    func change(_ loan: inout Int, to bytes: Int) -> Int {
        let threads: TrafficThreads = node.threads
        let elsewhere: Int = threads.lentBytes.load(ordering: .relaxed) - budget.lentBytes
        if bytes != loan { threads.lentBytes.add(bytes - loan, ordering: .relaxed) }
        return budget.change(&loan, to: bytes, elsewhere: elsewhere)
    }

    // MARK: Turns

    func flushLater(_ peer: PeerLane) {
        touchedPeers.append(peer)
        node.scheduleFlush()
    }

    /// Flushes the lanes that something happened to in this turn.
    func flush() {
        while !touchedPeers.isEmpty {
            let peers = touchedPeers
            touchedPeers.removeAll(keepingCapacity: true)
            for peer in peers { peer.flush() }
        }
    }

    // MARK: Which members have a lane

    /// Whether messages to this member go by lane.
    func carries(_ member: Membership.Member) -> Bool {
        guard isOn else { return false }
        if let peer = peers[member.name] { return carries(peer) }
        guard hasLanes(member) else { return false }
        let capability = LaneCapability(metadata: member.metadata)
        return choice.usesLane(to: member.name, capability, member.incarnation, at: now)
    }

    func carries(_ peer: PeerLane) -> Bool {
        guard peer.capability != nil else { return false }
        // Looked up only without a connection: it takes a tenth of what a message costs.
        guard peer.lane.current == nil else { return true }
        let incarnation = incarnation(of: peer.name)
        return choice.usesLane(to: peer.name, peer.capability, incarnation, at: now)
    }

    func incarnation(of member: MemberName) -> Incarnation {
        node.members[member]?.incarnation ?? Incarnation(rawValue: 0)
    }

    /// Whether a member announces lanes, even if messages to it go without one at the moment.
    func hasLanes(_ member: Membership.Member) -> Bool { isOn && Self.announcesLanes(member) }

    static func announcesLanes(_ member: Membership.Member) -> Bool {
        LaneCapability(metadata: member.metadata) != nil
            && member.name.text.utf8.count <= LaneLimits.nameBytes
    }

    /// Whether a member's lane has room for a message of this size.
    func hasRoom(_ bytes: Int, for member: MemberName) -> Bool {
        peers[member]?.lane.hasRoom(for: bytes) ?? true
    }

    /// Returns the member's lane, and creates it if necessary.
    ///
    /// Returns `nil` if there are `laneLimit` lanes and all are in use.
    func peer(_ member: Membership.Member) -> PeerLane? {
        if let peer = peers[member.name] { return peer }
        guard peers.count < Self.laneLimit || dropQuietest() else { return nil }
        var lane = Lane(
            from: node.name,
            to: member.name,
            epoch: newEpoch(),
            settings: node.delegate?.proxyMethods.isEmpty == false
                ? Self.gatewaySettings : Self.settings,
            seed: generator.next(),
            journal: formerPositions[member.name]
                ?? node.delegate?.storedPosition(of: member.name.text),
            at: now
        )
        lane.dialer.allowsDetours = detours.areAllowed(with: member.name)
        lane.dialer.isPeerAlive = member.state == .alive || member.state == .suspect
        let peer = PeerLane(
            member.name,
            at: member.endpoint,
            LaneCapability(metadata: member.metadata),
            lane: lane,
            pool: self
        )
        peer.isEnding = MemberEnding(announcedIn: member.metadata) != nil
        peers[member.name] = peer
        if !peer.lane.dialer.isPeerAlive, node.isAddressable(member) { memberDied(member.name) }
        return peer
    }

    private func dropQuietest() -> Bool {
        let quiet = peers.values.filter { $0.sockets.isEmpty && $0.lane.isIdle }
        guard let peer = quiet.min(by: { $0.lane.lastActivity < $1.lane.lastActivity }) else {
            return false
        }
        drop(peer)
        return true
    }

    /// Ends a lane; copies that it has not written go over streams instead.
    ///
    /// If the member is gone, these copies fail: a forwarder would accept their streams.
    func drop(_ peer: PeerLane) {
        if peers[peer.name] === peer { peers[peer.name] = nil }
        if !acknowledgesManually, let position = peer.lane.accepted {
            if formerPositions.count >= 4 * Self.laneLimit { formerPositions = [:] }
            formerPositions[peer.name] = position
        }
        if peer.lane.isKept { node.watch.renewLater() }
        counts.repeatedFrames += peer.lane.repeatedFrames
        peer.end()
    }

    /// Ends all lanes.
    func shutDown() {
        relay.shutDown()
        for peer in Array(peers.values) { drop(peer) }
    }

    // MARK: Changes of the cluster

    /// A member has joined, has come back, or has changed its address or metadata.
    func memberChanged(_ member: Membership.Member) {
        guard isOn else { return }
        choice.forget(member.name)
        guard let peer = peers[member.name] else { return }
        peer.endsWithConnection = false
        peer.lane.dialer.isPeerAlive = true
        if peer.losesCallsWithConnection || peer.route == .unreachable {
            peer.lane.dialer.forgetFailures(at: now)
            peer.touch()
        }
        peer.losesCallsWithConnection = false
        peer.awaitedUntil = nil
        peer.isRefused = false
        if exchange(&peer.hasStopped, with: false) { peer.lane.dialer.forgetUnreachability() }
        peer.capability = LaneCapability(metadata: member.metadata)
        peer.isEnding = MemberEnding(announcedIn: member.metadata) != nil
        if peer.endpoint != member.endpoint {
            // The connections to the old address are dead.
            peer.endpoint = member.endpoint
            for socket in peer.sockets { socket.end(isBroken: true) }
        }
        if peer.capability == nil, !peer.hasNoWork { drop(peer) }
    }

    /// A member was declared dead, or has stopped; its lane waits for its restart.
    func memberDied(_ name: MemberName) {
        guard let peer = peers[name] else { return }
        peer.losesCallsWithConnection = true
        peer.lane.dialer.isPeerAlive = false
        peer.awaitedUntil = node.members.awaitedUntil(name)
        peer.hasFallenSilent = node.members.isSilent(name)
        peer.hasStopped = node.members[name]?.state == .left
        peer.touch()
    }

    /// A member has left, and finishes what is under way before it ends.
    ///
    /// Unless the member has only stopped, its lane goes on until the connection ends, or the table
    /// forgets the member.
    func memberLeft(_ name: MemberName) {
        guard node.members[name].map(node.isAddressable) != true else { return memberDied(name) }
        guard let peer = peers[name], peer.lane.current != nil, !peer.isIdle else {
            return memberRemoved(name)
        }
        choice.forget(name)
        peer.endsWithConnection = true
    }

    /// A member is in the table no more.
    func memberRemoved(_ name: MemberName) {
        choice.remove(name)
        guard let peer = peers[name] else { return }
        peer.endsWithConnection = true
        drop(peer)
    }

    /// The keyring has changed: closes the connections whose key is not the primary one any more,
    /// or not in the ring.
    ///
    /// Their lanes go on over new connections.
    func keysChanged(from old: LaneKeyNames) {
        let new = node.framing.laneKeys
        for peer in Array(peers.values) {
            for socket in peer.sockets {
                let isObsolete = socket.key != new.primary && old.primary != new.primary
                guard isObsolete || !new.all.contains(socket.key) else { continue }
                let events = socket.connection.close(.keyChanged, &peer.lane, at: now)
                peer.handle(events, from: socket)
            }
            peer.touch()
        }
    }

    // MARK: Received messages

    func deliver(_ run: MessageRun, from peer: PeerLane) {
        guard takesMessages else { return }
        node.counters[.laneMessagesReceived] += UInt64(run.payloads.count)
        let remote = acknowledgesManually ? loop.remote : nil
        // A node without a delegate has neither the game nor an inbox.
        let games: [PingPongMessage?] =
            node.delegate == nil ? [] : PingPongMessage.all(in: run.payloads)
        node.deliver(LaneArrivals(run, games, of: peer.name.text, on: remote))
        if remote == nil { peer.lane.accept(through: run.last) }
    }

    /// Accepts the messages of a member up to this one, because the application has stored them.
    func accept(through position: LanePosition, from name: String) {
        guard let peer = peers[MemberName(name)] else { return }
        peer.lane.accept(through: position)
        peer.touch()
    }

    // MARK: Random numbers and names

    func nextConnection() -> LaneConnectionID {
        lastConnection += 1
        return LaneConnectionID(rawValue: lastConnection)
    }

    /// Bytes of the system's generator.
    func randomBytes(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
    }

    private func newEpoch() -> LaneEpoch {
        while true {
            if let epoch = LaneEpoch(randomBytes(LaneEpoch.byteCount)) { return epoch }
        }
    }
}

extension DeliveryFailure {
    /// The member has left or was removed before its lane had written the copy.
    static let memberGone: DeliveryFailure = .unreachable(errno: EHOSTDOWN)
}
