// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import MemberAddresses
import Membership
import Reactor
import Wire

/// The copies of messages that go over a stream of their own (memberlist's SendReliable).
final class StreamSends {
    /// Streams that may be open at once.
    static let concurrentStreams = 512
    /// Streams that may be open to one peer at once.
    static let concurrentStreamsPerPeer = 64
    /// Copies that may wait for a stream; beyond, a whole message is refused.
    static let waitingLimit = 16_384
    /// Copies that may wait for one peer; beyond, a copy fails.
    static let waitingLimitPerPeer = 2_048
    /// How long a peer may take to read an ordered message, before the next one is sent.
    private static let readingTime: Duration = .seconds(1)

    private unowned let node: LaneLoop
    private var waiting = DialQueue<MessageCopy>(
        limit: concurrentStreams,
        limitPerPeer: concurrentStreamsPerPeer
    )
    /// Streams that are open, by the number of their dial.
    private var active: [UInt64: OutboundStream] = [:]
    private var lastDial: UInt64 = 0
    /// Whether `dialWaiting()` runs: a stream can end before its dial returns, and calls it again.
    private var isDialling = false

    init(_ node: LaneLoop) { self.node = node }

    var waitingCopies: Int { waiting.count }
    /// Peers for which a copy waits or a stream is open.
    var peers: Int { waiting.peers }
    var openStreams: Int { active.count }

    func isFull(for peer: Endpoint) -> Bool {
        waiting.count(for: peer) >= Self.waitingLimitPerPeer
    }

    /// Queues a copy for a stream of its own; `dialWaiting()` follows.
    func queue(_ copy: MessageCopy) {
        copy.useStream()
        // A stream would drop the topic, and the message would reach the wrong application.
        if copy.message.topic != nil, let member = node.members[copy.recipient.name],
            LanePool.announcesLanes(member)
        {
            return copy.failWithoutLane()
        }
        let peer = copy.recipient.endpoint
        guard !isFull(for: peer) else {
            node.counters.drop("message-overloaded")
            copy.update(.failed, .overloaded)
            return
        }
        waiting.append(copy, to: peer)
    }

    /// Opens streams for the copies that wait, as many as may be open.
    func dialWaiting() {
        guard !isDialling else { return }
        isDialling = true
        while let copy = waiting.next() { dial(copy) }
        isDialling = false
    }

    private func dial(_ copy: MessageCopy) {
        let recipient = copy.recipient
        guard recipient.status == .queued,
            let address = node.zones.socketAddress(of: recipient.endpoint)
        else {
            waiting.streamEnded(recipient.endpoint)
            // Changes nothing if the copy failed while it waited.
            copy.update(.failed, .unusableAddress)
            return
        }
        node.counters[.streamsDialled] += 1
        lastDial += 1
        let number = lastDial
        let request = copy.message.streamRequest(by: node.framing.streamEncoder)
        var ending = OutboundStream.Ending.taken(afterPeer: !address.isLoopback)
        if copy.message.isOrdered {
            ending = .read(
                within: min(Self.readingTime, (copy.message.deadline - node.loop.now) / 2)
            )
        }
        do throws(Errno) {
            let stream = try OutboundStream(
                on: node.loop,
                to: address,
                request: request,
                until: ending
            ) { [weak self] in self?.sendEnded(number, copy, request.count, $0) }
            active[number] = stream
            stream.start(deadline: copy.message.deadline)
        } catch {
            sendEnded(number, copy, 0, .failure(.dial(error)))
        }
    }

    private func sendEnded(
        _ number: UInt64,
        _ copy: MessageCopy,
        _ bytes: Int,
        _ result: Result<StreamFrame?, StreamFailure>
    ) {
        active[number] = nil
        waiting.streamEnded(copy.recipient.endpoint)
        switch result {
        case .success:
            node.counters[.streamBytesSent] += UInt64(bytes)
            node.counters.messages.add(.sent, .stream, .user)
            copy.update(.sent)
        case .failure(let failure):
            node.counters.drop("message-\(failure.reason)")
            copy.update(.failed, failure.delivery)
        }
        dialWaiting()
    }

    /// Drops the oldest copies for a peer that have failed while they waited.
    func dropFailedCopies(for peer: Endpoint) {
        waiting.dropFirst(for: peer) { $0.recipient.status != .queued }
    }

    /// Fails the copies that wait for a stream or are on one, because the node shuts down.
    func shutDown() {
        for copy in waiting.removeAll() { copy.message.abandon() }
        for stream in Array(active.values) { stream.abandon(.stopped) }
    }
}

/// Copies that wait for a stream, by peer.
///
/// Peers take turns, and each has at most `limitPerPeer` open streams. So a peer that does not
/// answer delays only the messages to itself.
struct DialQueue<Copy> {
    private struct PeerQueue {
        var waiting = Deque<Copy>()
        var active = 0
        /// Whether the peer is in `turns`.
        var hasTurn = false
    }

    /// Streams that may be open to all peers together.
    let limit: Int
    let limitPerPeer: Int
    /// Copies that wait.
    private(set) var count = 0
    /// Open streams.
    private(set) var active = 0
    /// Peers for which a copy waits or a stream is open.
    private var queues: [Endpoint: PeerQueue] = [:]
    /// Peers that may be dialled next, each once; their copies may have been dropped meanwhile.
    private var turns = Deque<Endpoint>()

    init(limit: Int, limitPerPeer: Int) {
        self.limit = limit
        self.limitPerPeer = limitPerPeer
    }

    var peers: Int { queues.count }

    func count(for peer: Endpoint) -> Int { queues[peer]?.waiting.count ?? 0 }

    mutating func append(_ copy: Copy, to peer: Endpoint) {
        count += 1
        change(peer) { $0.waiting.append(copy) }
    }

    /// Takes out the copy whose turn it is, if one more stream may be open.
    ///
    /// Call `streamEnded(_:)` when the copy's stream has ended.
    mutating func next() -> Copy? {
        while active < limit, let peer = turns.popFirst() {
            let copy = change(peer) { queue in
                queue.hasTurn = false
                let copy = queue.waiting.popFirst()
                if copy != nil { queue.active += 1 }
                return copy
            }
            guard let copy else { continue }
            count -= 1
            active += 1
            return copy
        }
        return nil
    }

    mutating func streamEnded(_ peer: Endpoint) {
        guard let queue = queues[peer], queue.active > 0 else { return }
        active -= 1
        change(peer) { $0.active -= 1 }
    }

    /// Drops the oldest copies that wait for `peer`, as long as `isOver` holds for them.
    mutating func dropFirst(for peer: Endpoint, while isOver: (Copy) -> Bool) {
        guard let first = queues[peer]?.waiting.first, isOver(first) else { return }
        let dropped = change(peer) { queue in
            let before = queue.waiting.count
            while let first = queue.waiting.first, isOver(first) { queue.waiting.removeFirst() }
            return before - queue.waiting.count
        }
        count -= dropped
    }

    /// Takes out all copies that wait.
    mutating func removeAll() -> [Copy] {
        let copies = queues.values.flatMap(\.waiting)
        for peer in Array(queues.keys) { change(peer) { $0.waiting.removeAll() } }
        count = 0
        return copies
    }

    /// Changes a peer's queue, gives the peer a turn if it may have one, and forgets it if nothing
    /// is left of it.
    @discardableResult
    private mutating func change<Value>(
        _ peer: Endpoint,
        _ body: (inout PeerQueue) -> Value
    ) -> Value {
        var queue = queues.removeValue(forKey: peer) ?? PeerQueue()
        let value = body(&queue)
        if !queue.hasTurn, !queue.waiting.isEmpty, queue.active < limitPerPeer {
            queue.hasTurn = true
            turns.append(peer)
        }
        if queue.hasTurn || queue.active > 0 || !queue.waiting.isEmpty { queues[peer] = queue }
        return value
    }
}
