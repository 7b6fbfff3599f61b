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
    /// Copies that may wait for a stream; beyond, a single message is refused.
    static let waitingLimit = 16_384
    /// Copies that may wait for one peer; beyond, a copy fails.
    static let waitingLimitPerPeer = 2_048
    /// How long a peer may take to read an ordered message, before the next one is sent.
    private static let readingTime: Duration = .seconds(1)

    /// The queue knows the message; the member may get another address meanwhile.
    private typealias Copy = (queue: BatchQueue, peer: Endpoint)

    private unowned let node: LaneLoop
    private var waiting = DialQueue<Copy>(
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

    func hasRoom(for copies: Int) -> Bool {
        copies == 0 || waiting.count + copies <= Self.waitingLimit
    }

    func hasRoom(at peer: Endpoint) -> Bool {
        waiting.count(for: peer) < Self.waitingLimitPerPeer && hasRoom(for: 1)
    }

    /// Sends the queue's `messageAlone` over a stream of its own, as soon as one may be open.
    func queue(_ queue: BatchQueue) {
        let peer: Endpoint = queue.member.endpoint
        guard hasRoom(at: peer) else {
            node.counters.drop("message-overloaded")
            return queue.endAlone(.overloaded)
        }
        waiting.append((queue, peer), to: peer)
        dialWaiting()
    }

    /// Opens streams for the copies that wait, as many as may be open.
    private func dialWaiting() {
        guard !isDialling else { return }
        isDialling = true
        while let copy = waiting.next() { dial(copy) }
        isDialling = false
    }

    private func dial(_ copy: Copy) {
        guard let message = copy.queue.messageAlone, let batch = copy.queue.batch,
            let address = node.zones.socketAddress(of: copy.peer)
        else {
            waiting.streamEnded(copy.peer)
            // Changes nothing if the copy failed while it waited.
            return copy.queue.endAlone(.unusableAddress)
        }
        node.counters[.streamsDialled] += 1
        lastDial += 1
        let number = lastDial
        let request = batch.streamRequest(of: message, by: node.framing.streamEncoder)
        var ending = OutboundStream.Ending.taken(afterPeer: !address.isLoopback)
        if batch.isOrdered {
            ending = .read(
                within: min(Self.readingTime, (batch.deadline - node.loop.now) / 2)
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
            stream.start(deadline: batch.deadline)
        } catch {
            sendEnded(number, copy, 0, .failure(.dial(error)))
        }
    }

    private func sendEnded(
        _ number: UInt64,
        _ copy: Copy,
        _ bytes: Int,
        _ result: Result<StreamFrame?, StreamFailure>
    ) {
        active[number] = nil
        waiting.streamEnded(copy.peer)
        switch result {
        case .success:
            node.counters[.streamBytesSent] += UInt64(bytes)
            node.counters.messages.add(.sent, .stream, .user)
            copy.queue.endAlone(nil)
        case .failure(let failure):
            node.counters.drop("message-\(failure.reason)")
            copy.queue.endAlone(failure.delivery)
        }
        dialWaiting()
    }

    /// Drops the oldest copies for a peer that have failed while they waited.
    func dropFailedCopies(for peer: Endpoint) {
        waiting.dropFirst(for: peer) { $0.queue.messageAlone == nil }
    }

    /// Ends the streams, whose copies have failed already, because the node shuts down.
    func shutDown() {
        _ = waiting.removeAll()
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
