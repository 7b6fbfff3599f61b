// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// Sends the application's messages (protocol §17: SendReliable, SendBestEffort).
///
/// Every order is a batch, and a single message is a batch of one. The thread of the first
/// recipient checks it, and sorts its copies into a `Share` for each recipient. On that recipient's
/// thread, a `BatchQueue` then sends each copy by lane, by a stream of its own, as a packet, or
/// within this node. For example, 1,000 lines for `a` and `b` are one buffer and two queues; the
/// lanes of both members write their frames from that buffer.
final class MessageSender {
    /// How long a lane keeps trying; longer than a member may be silent and still count as alive.
    private static let broadcastTimeout = Duration.seconds(60)

    private unowned let node: LaneLoop
    let streams: StreamSends
    let local: LocalMessages
    /// The batches whose senders wait for their answer.
    private var batches = Slots<OutgoingBatch>()
    /// The queues whose packets are with the gossip thread, which has the socket.
    private var packets = Slots<BatchQueue>()

    init(_ node: LaneLoop) {
        self.node = node
        streams = StreamSends(node)
        local = LocalMessages(node)
    }

    /// The largest payload of one packet: the packet's size less the type byte, the checksum, the
    /// label and the encryption.
    private var bestEffortLimit: Int {
        node.settings.udpBufferSize - 1 - Checksum.headerBytes
            - node.framing.packetEncoder.overhead
    }

    /// Checks all messages, and then sends them.
    func send(_ order: SendOrder) {
        guard order.batch.claim?.take() ?? true else { return order.refuse(.cancelled) }
        let node: LaneLoop = node
        let shares: [Share]
        do throws(BatchError) { shares = try self.shares(of: order.batch) } catch {
            return order.refuse(error)
        }
        guard order.batch.isSingle else { return sendWithinLoad(order, shares) }
        guard shares.allSatisfy({ node.owns($0.member.name) }) else {
            return SplitOrder.send(order, as: shares, from: node) {}
        }
        let queues: [BatchQueue] = shares.map { BatchQueue($0, on: node) }
        guard hasRoom(for: queues, bytes: order.batch.payloads.bytes.count) else {
            return refuseOverload(order)
        }
        start(order.batch, queues, for: order)
    }

    /// A batch waits for room, so the number of batches is limited instead.
    private func sendWithinLoad(_ order: SendOrder, _ shares: [Share]) {
        let load: BatchLoad = node.threads.batchLoad
        let copies: Int = shares.reduce(0) { $0 + $1.count }
        let bytes: Int = order.batch.payloads.bytes.count
        guard load.take(copies: copies, bytes: bytes) else { return refuseOverload(order) }
        SplitOrder.send(order, as: shares, from: node) {
            load.release(copies: copies, bytes: bytes)
        }
    }

    private func refuseOverload(_ order: SendOrder) {
        node.counters.drop("relay-overloaded")
        order.refuse(.overloaded)
    }

    /// Whether there is room for the whole of a single message.
    ///
    /// The full queue of one peer refuses only messages to that peer alone. In a message to
    /// several members, just the copy for that peer fails.
    private func hasRoom(for queues: [BatchQueue], bytes: Int) -> Bool {
        guard queues.count > 1 else { return queues.first?.hasRoom(for: bytes) ?? true }
        return streams.hasRoom(for: queues.count { $0.nextPath(ofBytes: bytes) == .stream })
    }

    /// Sends this thread's shares of a batch that was checked.
    func start(_ batch: MessageBatch, _ shares: [Share], for listener: any BatchListener) {
        start(batch, shares.map { BatchQueue($0, on: node) }, for: listener)
    }

    private func start(
        _ batch: MessageBatch,
        _ queues: [BatchQueue],
        for listener: (any BatchListener)?
    ) {
        let outgoing = OutgoingBatch(batch, queues, on: node.loop, for: listener)
        outgoing.start(at: batches.insert(outgoing), of: self)
    }

    func forget(batchAt slot: Int) { batches.remove(at: slot) }

    /// Queues a broadcast for those of the members that belong to this thread, or for none of them.
    ///
    /// Returns how many get no copy for lack of room.
    func broadcast(_ payload: [UInt8], to members: [Membership.Member]) -> Int {
        let own: [Membership.Member] = members.filter { node.owns($0.name) }
        let batch = MessageBatch(
            MessageRequest(to: .everyoneElse, payload: payload, timeout: Self.broadcastTimeout)
        )
        let queues: [BatchQueue] = own.map {
            BatchQueue(Share(batch.runs[0].run, for: $0), on: node)
        }
        guard own.allSatisfy({ node.lanes.hasRoom(payload.count, for: $0.name) }),
            hasRoom(for: queues, bytes: payload.count)
        else { return own.count }
        start(batch, queues, for: nil)
        return 0
    }

    /// Has the gossip thread send a copy, and tells the queue the result.
    func send(packet payload: [UInt8], to member: Membership.Member, for queue: BatchQueue) {
        let bytes: [UInt8] = node.framing.packetEncoder.encode(
            Message.user(payload).encoded(),
            // Protocol §5.3
            checksum: member.versions.protocolMax >= 5
        )
        node.counters.messages.add(.sent, .packet, .user)
        let slot: Int = packets.insert(queue)
        let result = PacketResult(ifNodeEnds: .stopped) { [remote = node.loop.remote] failure in
            remote.postToLanes { $0.sender.packets.remove(at: slot)?.endAlone(failure) }
        }
        node.tellGossip { node in
            node.packets.queue(bytes, to: member.endpoint, for: result)
            node.scheduleFlush()
        }
    }

    /// Fails what is not sent, because the node shuts down.
    func shutDown() {
        local.shutDown()
        for batch in batches.all { batch.end(with: .stopped) }
        streams.shutDown()
    }

    // MARK: Counting

    /// Counts a copy that has failed, and had come as far as `former`.
    func count(failed delivery: Delivery, after former: DeliveryStatus) {
        node.counters.outcomes.add(delivery)
        if former == .queued { node.counters[.messagesFailed] += 1 }
    }

    /// Counts copies that were queued and are sent now, with the bytes of all.
    func count(sent copies: Int, bytes: Int, by path: MessagePath) {
        let node: LaneLoop = node
        node.counters.outcomes.add(sent: copies, by: path)
        node.counters[.messagesSent] += UInt64(copies)
        node.counters[.messageBytesSent] += UInt64(bytes)
    }

    // MARK: Recipients

    /// Checks every message, and sorts the copies by recipient.
    private func shares(of batch: MessageBatch) throws(BatchError) -> [Share] {
        var shares: [Share] = []
        var places: [MemberName: Int] = [:]
        // Looked up once: it sorts the whole table.
        var others: [Membership.Member]?
        var copies: Int = 0
        for (run, recipients) in batch.runs {
            let former: Int = copies
            func add(_ member: Membership.Member) {
                copies += 1
                // The recipients of one run differ.
                guard batch.runs.count > 1 else { return shares.append(Share(run, for: member)) }
                if let place = places[member.name] { return shares[place].add(run) }
                places[member.name] = shares.count
                shares.append(Share(run, for: member))
            }
            try checkSizes(of: run.messages.prefix(1), in: run, batch.payloads)
            if case .named(let names) = recipients {
                do throws(SendError) { try forEachMember(named: names, add) } catch {
                    throw .invalidMessage(index: run.messages.lowerBound, error)
                }
            } else {
                others = others ?? node.members.others
                others?.forEach(add)
            }
            try checkSizes(of: run.messages.dropFirst(), in: run, batch.payloads)
            copies = former + (copies - former) * run.messages.count
            guard copies <= MessageBatch.copyLimit || batch.isSingle else {
                throw .tooManyCopies(limit: MessageBatch.copyLimit)
            }
        }
        return shares
    }

    private func checkSizes(of messages: Range<Int>, in run: MessageBatch.Run, _ payloads: Payloads)
        throws(BatchError)
    {
        let limit: Int =
            !run.isReliable
            ? bestEffortLimit
            : run.topic == nil ? WireLimits.userMessageBytes : LaneLimits.messageBytes
        guard payloads.bytes.count > limit,
            let index = messages.first(where: { payloads.range(at: $0).count > limit })
        else { return }
        throw .invalidMessage(index: index, .payloadTooLarge(limit: limit))
    }

    /// Visits each named member once; throws unless all take messages.
    private func forEachMember(named names: [String], _ visit: (Membership.Member) -> Void)
        throws(SendError)
    {
        let node: LaneLoop = node
        var unknown: [String] = []
        var away: [String] = []
        var seen: Set<MemberName> = []
        for name in names where names.count == 1 || seen.insert(MemberName(name)).inserted {
            guard let member = node.members[MemberName(name)] else {
                unknown.append(name)
                continue
            }
            if node.isAddressable(member) { visit(member) } else { away.append(name) }
        }
        guard unknown.isEmpty else { throw .unknownMembers(unknown) }
        guard away.isEmpty else { throw .membersNotAlive(away) }
    }
}
