// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// The copies of one batch for one recipient, which leave in their order.
///
/// A lane takes as many as it has room for. Any other copy goes alone, after all earlier ones have
/// arrived, because streams that are open at once overtake each other.
final class BatchQueue {
    private struct Copy {
        /// The index of its message in the batch.
        let message: Int
        var status: DeliveryStatus = .queued
        /// Whether the recipient confirms the copy, so that `sent` is not the last status.
        var isConfirmable: Bool = false
    }

    private enum Activity {
        /// Can go to any other; the queue stays here while earlier copies are on the lane.
        case idle
        /// `LaneMessages` calls `fill(_:)` when the lane has room. Can go to idle.
        case waitingForLane
        /// The copy before `next` is on a stream, or in a packet. Can go to idle.
        case sendingAlone
        /// A timer goes on. Can go to idle.
        case paused
    }

    /// Messages to the node itself in one turn.
    private static let localPerTurn: Int = 256
    /// Bytes of these messages, from which the turn takes no further one.
    private static let localBytesPerTurn: Int = 4 << 20
    /// How long to wait for room among the streams, or in the node's own inbox.
    private static let retryPause: Duration = .milliseconds(5)

    private unowned let node: LaneLoop
    private let member: Membership.Member
    /// `nil` once the sender has its answer, so that a silent recipient holds no other's payloads.
    private var batch: OutgoingBatch?
    private var copies: [Copy] = []
    /// The results of the copies that have failed, by their position.
    private var failures: [Int: Delivery] = [:]
    /// The position of the first copy that has not begun.
    private var next: Int = 0
    /// Copies that have not come as far as the sender waits for.
    private var incomplete: Int = 0
    private var isDone: Bool = false
    private var activity: Activity = .idle
    private weak var peer: PeerLane?
    /// The unacknowledged copies on the lane, which are those just before `next`.
    private var onLane: Deque<(frame: UInt64, bytes: Int)> = []
    /// How many of these the peer's system has received.
    private var sentOnLane: Int = 0

    init(for member: Membership.Member, on node: LaneLoop) {
        self.member = member
        self.node = node
    }

    var count: Int { copies.count }
    /// Copies on the lane that the peer has not acknowledged.
    var unacknowledged: Int { onLane.count }

    func append(_ messages: Range<Int>) { copies += messages.lazy.map { Copy(message: $0) } }

    func start(in batch: OutgoingBatch) {
        self.batch = batch
        incomplete = copies.count
        advance()
    }

    // MARK: The next copy

    private func advance() {
        guard case .idle = activity, let batch, !batch.isEnding, next < copies.count,
            node.loop.now < batch.deadline
        else { return }
        let message = batch.messages[copies[next].message]
        var recipient = recipient(of: message)
        if case .lane = recipient.path {
            guard let present = node.members[member.name],
                present.state != .left || node.isAddressable(present)
            else {
                return failRest()
            }
            if let peer = node.lanes.peer(present) {
                (self.peer, activity) = (peer, .waitingForLane)
                peer.messages.add(self)
                return peer.touch()
            }
            recipient = recipient.byStream
        }
        guard onLane.isEmpty else { return }
        if case .local = recipient.path { return deliverLocally(batch) }
        guard node.sender.hasRoom(for: [recipient], bytes: message.payload.count) else {
            return pause(for: Self.retryPause)
        }
        sendAlone(message, to: recipient, until: batch.deadline)
    }

    /// Returns the recipient's present address and path.
    private func recipient(of message: BatchMessage) -> OutgoingMessage.Recipient {
        node.sender.recipient(
            node.members[member.name] ?? member,
            bytes: message.payload.count,
            reliable: message.isReliable
        )
    }

    /// Fails the copies that have not begun, because a member that is gone gets no new lane.
    ///
    /// A forwarder in front of the member would accept their streams, and lose them.
    private func failRest() {
        guard onLane.isEmpty else { return }
        end(with: .memberGone)
        next = copies.count
    }

    /// Goes on in a later turn, so that a long batch does not hold up its thread.
    private func pause(for time: Duration = .zero) {
        guard case .idle = activity, next < copies.count else { return }
        activity = .paused
        node.loop.schedule(at: node.loop.now + time) { [weak self] in
            self?.activity = .idle
            self?.advance()
        }
    }

    private func sendAlone(
        _ message: BatchMessage,
        to recipient: OutgoingMessage.Recipient,
        until deadline: Instant
    ) {
        let position = next
        next += 1
        activity = .sendingAlone
        var outgoing = MessageRequest(to: message.recipients, payload: message.payload)
        outgoing.timeout = deadline - node.loop.now
        outgoing.topic = message.topic?.name
        outgoing.isOrdered = true
        node.sender.start(outgoing, to: [recipient]) { [self] deliveries in
            activity = .idle
            if let failure = deliveries[0].failure {
                failures[position] = delivery(position, .failed, failure, by: recipient.path)
                failures[position]?.lacksLane = deliveries[0].lacksLane
            }
            copies[position].status = deliveries[0].status
            incomplete -= 1
            pause()
            reportIfDone()
        }
    }

    private func deliverLocally(_ batch: OutgoingBatch) {
        guard node.delegate?.hasRoomForMessages ?? true else { return pause(for: Self.retryPause) }
        let (local, start): (LocalMessages, Int) = (node.sender.local, next)
        var (messages, bytes): ([ReceivedMessage], Int) = ([], 0)
        while next < min(copies.count, start + Self.localPerTurn), bytes < Self.localBytesPerTurn {
            let message: BatchMessage = batch.messages[copies[next].message]
            messages.append(local.message(message.payload, topic: message.topic))
            bytes += message.payload.count
            next += 1
        }
        let positions: Range<Int> = start..<next
        let (status, failure) = local.deliver(messages) { [self] status, failure in
            noteLocal(status, failure, at: positions, after: .sent)
        }
        if failure == nil { node.sender.count(sent: messages.count, bytes: bytes, by: .local) }
        pause()
        noteLocal(status, failure, at: positions, after: .queued)
    }

    /// Sets the status of copies for the node itself.
    private func noteLocal(
        _ status: DeliveryStatus,
        _ failure: DeliveryFailure?,
        at positions: Range<Int>,
        after former: DeliveryStatus
    ) {
        if let failure {
            for position in positions { fail(position, failure, by: .local, after: former) }
        }
        guard let confirm = batch?.confirm else { return }
        let isConfirmable: Bool = node.sender.local.areConfirmed
        for position in positions {
            (copies[position].status, copies[position].isConfirmable) = (status, isConfirmable)
        }
        if status.satisfies(confirm, isConfirmable: isConfirmable),
            !former.satisfies(confirm, isConfirmable: isConfirmable)
        {
            incomplete -= positions.count
        }
        reportIfDone()
    }

    // MARK: The lane

    /// Queues copies on a lane, and leaves a part of its limits to single messages and calls.
    ///
    /// - Returns: the frames of these copies, and whether further ones wait for room.
    func fill(_ lane: inout Lane) -> (frames: ClosedRange<UInt64>?, wantsMore: Bool) {
        let messages = batch?.messages ?? []
        let (first, start) = (lane.lastNumber + 1, next)
        let frameLimit: Int = lane.settings.queueFrames / 4 * 3
        let byteLimit: Int = lane.settings.queueBytes / 2
        var (position, wantsMore) = (start, false)
        // Swift checks each access to a property of a class, which would double the cost of a copy.
        let copies: [Copy] = copies
        var onLane: Deque<(frame: UInt64, bytes: Int)> = exchange(&self.onLane, with: [])
        defer { self.onLane = onLane }
        while position < copies.count {
            let index: Int = copies[position].message
            let bytes: Int = messages[index].payload.count
            guard messages[index].isReliable, bytes <= LaneLimits.messageBytes else { break }
            let held = lane.held
            guard held.frames < frameLimit, held.bytes + bytes <= byteLimit,
                let frame = try? lane.send(
                    messages[index].payload,
                    topic: messages[index].topic?.name
                )
            else {
                wantsMore = true
                break
            }
            onLane.append((frame, bytes))
            position += 1
        }
        next = position
        node.lanes.counts.messagesSent += UInt64(position - start)
        if !wantsMore { activity = .idle }
        return (position > start ? first...lane.lastNumber : nil, wantsMore)
    }

    /// Notes that the peer's system has received every frame up to this one.
    func sent(through frame: UInt64) {
        noteSent(through: frame)
        reportIfDone()
    }

    private func noteSent(through frame: UInt64) {
        var (end, bytes) = (sentOnLane, 0)
        for copy in onLane[end...] {
            guard copy.frame <= frame else { break }
            bytes += copy.bytes
            end += 1
        }
        note(.sent, for: sentOnLane..<end, completes: .sent)
        node.sender.count(sent: end - sentOnLane, bytes: bytes, by: .lane)
        sentOnLane = end
    }

    /// Notes that the peer holds the messages of every frame up to this one.
    func acknowledged(through frame: UInt64) {
        noteSent(through: frame)
        let count = onLane.firstIndex { $0.frame > frame } ?? onLane.count
        note(.delivered, for: 0..<count, completes: .delivered)
        node.lanes.counts.messagesAcknowledged += UInt64(count)
        if let relay = peer?.lane.relay { batch?.detours[member.name.text] = relay.text }
        onLane.removeFirst(count)
        sentOnLane -= count
        if onLane.isEmpty { pause() }
        reportIfDone()
    }

    /// Sets the status of the copies at these indices of `onLane`.
    private func note(_ status: DeliveryStatus, for range: Range<Int>, completes: Confirmation) {
        guard let batch else { return }
        let first = next - onLane.count
        var copies: [Copy] = exchange(&self.copies, with: [])
        for position in first + range.lowerBound..<first + range.upperBound {
            (copies[position].status, copies[position].isConfirmable) = (status, true)
        }
        self.copies = copies
        if batch.confirm == completes { incomplete -= range.count }
    }

    /// Fails the copies that a lane has written before it ended; the others take another path.
    func laneEnded(_ lane: borrowing Lane) {
        if case .waitingForLane = activity { activity = .idle }
        while batch?.isEnding == false, let last = onLane.last, !lane.wasWritten(last.frame) {
            onLane.removeLast()
            next -= 1
        }
        failOnLane(from: 0)
        peer = nil
        pause()
        reportIfDone()
    }

    /// Fails the copies from this index of `onLane` on, which may have arrived.
    private func failOnLane(from start: Int) {
        let first = next - onLane.count
        for index in start..<onLane.count {
            let wasSent = index < sentOnLane
            fail(first + index, .unconfirmed, by: .lane, after: wasSent ? .sent : .queued)
            if !wasSent || batch?.confirm == .delivered { incomplete -= 1 }
        }
        (onLane, sentOnLane) = ([], 0)
    }

    // MARK: The end

    /// Fails the copies that are not written; written ones stay pending, unless the node stops.
    func end(with failure: DeliveryFailure) {
        guard let batch else { return }
        let isRefused = failure == .timedOut && peer?.isRefused == true
        if let peer {
            while let last = onLane.last, peer.lane.withdraw(last.frame) {
                onLane.removeLast()
                next -= 1
            }
            peer.messages.remove(self, keepingThrough: onLane.last?.frame ?? 0)
            peer.touch()
        }
        for position in next..<copies.count where failures[position] == nil {
            let path = recipient(of: batch.messages[copies[position].message]).path
            fail(position, isRefused ? .connectionRefused : failure, by: path, after: .queued)
        }
        if failure == .stopped { failOnLane(from: sentOnLane) }
        incomplete = 0
        // The stream needs no cancel: it has the batch's deadline, and ends when the node stops.
        if case .sendingAlone = activity { incomplete = 1 }
        reportIfDone()
    }

    private func fail(
        _ position: Int,
        _ failure: DeliveryFailure,
        by path: MessagePath,
        after former: DeliveryStatus
    ) {
        let delivery = delivery(position, .failed, failure, by: path)
        node.sender.count(delivery, after: former)
        guard batch != nil else { return }
        copies[position].status = .failed
        failures[position] = delivery
    }

    private func reportIfDone() {
        guard incomplete <= 0, !isDone else { return }
        isDone = true
        batch?.queueIsDone()
    }

    private func delivery(
        _ position: Int,
        _ status: DeliveryStatus,
        _ failure: DeliveryFailure?,
        by path: MessagePath
    ) -> Delivery {
        Delivery(
            recipient: member.name.text,
            path: path,
            bytes: batch?.messages[copies[position].message].payload.count ?? 0,
            elapsed: batch?.elapsed ?? .zero,
            status: status,
            isConfirmable: path == .lane || path == .local && node.sender.local.areConfirmed,
            failure: failure
        )
    }

    /// Reports the copies; from now on the queue only counts what becomes of those on the lane.
    func leaveBatch(addingTo result: inout BatchResult) {
        let waitsForDelivery = batch?.confirm == .delivered
        let path: MessagePath = member.name == node.name ? .local : .lane
        for (position, copy) in copies.enumerated() {
            switch copy.status {
            case .delivered:
                result.sent += 1
                result.delivered += 1
            case .failed:
                result.failed += 1
                guard let delivery = failures[position] else { continue }
                result.incomplete.append(.init(index: copy.message, delivery: delivery))
            case .sent, .queued:
                if case .sent = copy.status {
                    result.sent += 1
                    guard waitsForDelivery, copy.isConfirmable else { continue }
                }
                result.pending += 1
                let delivery = delivery(position, copy.status, nil, by: path)
                result.incomplete.append(.init(index: copy.message, delivery: delivery))
            }
        }
        (batch, copies, failures) = (nil, [], [:])
    }
}
