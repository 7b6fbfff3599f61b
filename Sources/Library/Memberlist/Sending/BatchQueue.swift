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
final class BatchQueue: MemberWaiter {
    private enum Activity {
        /// Can go to any other; the queue stays here while earlier copies are on the lane.
        case idle
        /// `LaneMessages` calls `fill` when the lane has room. Can go to idle.
        case waitingForLane
        /// The message is on a stream, waits for one, or is in a packet. Can go to idle.
        case alone(message: Int, MessagePath)
        /// The next copy has no lane to wait on for the member's restart. Can go to idle.
        case waitingForMember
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
    private var share: Share
    /// The recipient and its lane, as of the last look.
    private(set) var member: Membership.Member
    private var peer: PeerLane?
    /// `nil` once the sender has its answer, so that a silent recipient holds no other's payloads.
    private(set) var batch: OutgoingBatch?
    private var isSingle: Bool = false
    private var activity: Activity = .idle
    private var isDone: Bool = false
    private var results: CopyResults
    /// The copies on the lane that the peer has not acknowledged, and the frames around them.
    private var onLane: Int = 0
    private var frames: ClosedRange<UInt64> = 0...0
    /// The messages that the node has sent to itself, and not stored yet.
    private var unstored: [Int] = []
    /// The latest result of a single message, and who hears of it after the answer.
    private var latest: Delivery?
    private var follower: (listener: any BatchListener, place: Int)?

    init(_ share: Share, on node: LaneLoop) {
        (self.node, self.share, member) = (node, share, share.member)
        results = CopyResults(
            of: share.count,
            for: share.member.name,
            confirmsLocal: node.sender.local.areConfirmed
        )
        peer = node.lanes.peers[share.member.name]
    }

    func start(in batch: OutgoingBatch, at now: Instant) {
        (self.batch, isSingle) = (batch, batch.isSingle)
        results.start(until: batch.confirm, at: now)
        guard isSingle || node.loop.now < batch.deadline else { return }
        sendNext(of: batch, isPresent: true)
    }

    // MARK: The next copy

    func nextPath(ofBytes bytes: Int) -> MessagePath {
        let node: LaneLoop = node
        if member.name == node.name { return .local }
        guard share.rest?.isReliable == true else { return .packet }
        guard bytes <= LaneLimits.messageBytes else { return .stream }
        return peer.map(node.lanes.carries) ?? node.lanes.carries(member) ? .lane : .stream
    }

    func hasRoom(for bytes: Int) -> Bool {
        switch nextPath(ofBytes: bytes) {
        case .lane: peer?.lane.hasRoom(for: bytes) ?? true
        case .stream: node.sender.streams.hasRoom(at: member.endpoint)
        case .packet, .local: true
        }
    }

    private func advance() {
        guard case .idle = activity, let batch, !batch.isEnding, share.hasRest,
            node.loop.now < batch.deadline
        else { return }
        let present: Membership.Member? = node.members[member.name]
        member = present ?? member
        if onLane == 0 { peer = node.lanes.peers[member.name] }
        let isGone: Bool = present == nil || member.state == .left && !node.isAddressable(member)
        sendNext(of: batch, isPresent: !isGone)
    }

    private func sendNext(of batch: OutgoingBatch, isPresent: Bool) {
        guard let run = share.rest else { return }
        let message: Int = run.messages.lowerBound
        var path: MessagePath = nextPath(ofBytes: batch.payloads.range(at: message).count)
        if path == .lane {
            // A forwarder in front of a member that is gone would accept streams, and lose them.
            guard isPresent else { return onLane == 0 ? end(with: .memberGone) : () }
            if peer == nil { peer = node.lanes.peer(member) }
            if let peer { return enter(peer) }
            path = .stream
        }
        guard onLane == 0 else { return }
        let sender: MessageSender = node.sender
        guard path != .local else { return deliverLocally(batch) }
        guard node.waits.awaitedUntil(member) == nil else { return waitForMember() }
        // No error would tell that the packet is lost.
        guard path != .packet || isPresent && member.isPresent else {
            return end(with: .memberGone)
        }
        guard isSingle || path == .packet || sender.streams.hasRoom(at: member.endpoint) else {
            return pause(for: Self.retryPause)
        }
        share.advance(by: 1)
        activity = .alone(message: message, path)
        guard path == .stream else {
            return sender.send(packet: batch.payloads[message], to: member, for: self)
        }
        // A stream would drop the topic, and the message would reach the wrong application.
        guard run.topic == nil || !LanePool.announcesLanes(member) else {
            return endAlone(.noLane)
        }
        sender.streams.queue(self)
    }

    private func waitForMember() {
        guard node.waits.add(self, for: member) else { return end(with: .overloaded) }
        activity = .waitingForMember
    }

    func memberHasNews() {
        guard case .waitingForMember = activity else { return }
        activity = .idle
        advance()
    }

    /// Goes on in a later turn, so that a long batch does not hold up its thread.
    private func pause(for time: Duration = .zero) {
        guard case .idle = activity, share.hasRest else { return }
        activity = .paused
        node.loop.schedule(at: node.loop.now + time) { [weak self] in
            self?.activity = .idle
            self?.advance()
        }
    }

    /// The message that needs a stream or a packet; `nil` once its copy has failed.
    var messageAlone: Int? { if case .alone(let message, _) = activity { message } else { nil } }

    /// Takes the result of a stream or a packet.
    func endAlone(_ failure: DeliveryFailure?) {
        guard case .alone(let message, let path) = activity else { return }
        activity = .idle
        if let failure {
            fail(message, size(of: message), failure, by: path)
        } else {
            note(.sent, of: 1, bytes: size(of: message), by: path, after: .queued)
        }
        pause()
        reportIfDone()
    }

    private func deliverLocally(_ batch: OutgoingBatch) {
        guard isSingle || node.delegate?.hasRoomForMessages ?? true else {
            return pause(for: Self.retryPause)
        }
        let local: LocalMessages = node.sender.local
        var (messages, copies): ([ReceivedMessage], [(message: Int, bytes: Int)]) = ([], [])
        var bytes: Int = 0
        while let run = share.rest, messages.count < Self.localPerTurn,
            bytes < Self.localBytesPerTurn
        {
            let payload: [UInt8] = batch.payloads[run.messages.lowerBound]
            messages.append(
                local.message(payload, topic: run.topic.map(MessageTopic.init(checked:)))
            )
            copies.append((run.messages.lowerBound, payload.count))
            bytes += payload.count
            share.advance(by: 1)
        }
        func take(
            _ status: DeliveryStatus,
            _ failure: DeliveryFailure?,
            after former: DeliveryStatus
        ) {
            guard let failure else {
                return note(status, of: copies.count, bytes: bytes, by: .local, after: former)
            }
            for copy in copies {
                fail(copy.message, copy.bytes, failure, by: .local, after: former)
            }
        }
        let (status, failure) = local.deliver(messages) { [self] status, failure in
            let stored = Set<Int>(copies.map(\.message))
            unstored.removeAll(where: stored.contains)
            take(status, failure, after: .sent)
            reportIfDone()
        }
        if status == .sent, local.areConfirmed { unstored += copies.map(\.message) }
        take(status, failure, after: .queued)
        pause()
        reportIfDone()
    }

    // MARK: The lane

    /// A single message takes the room that batches leave, or fails; a batch waits for its turn.
    private func enter(_ peer: PeerLane) {
        activity = .waitingForLane
        peer.touch()
        guard isSingle else { return peer.messages.add(self) }
        guard peer.messages.fill(&peer.lane, from: self) else { return }
        node.counters.drop("message-overloaded")
        end(with: .overloaded)
    }

    /// Queues copies on a lane, and notes them; returns whether further ones wait for room.
    func fill(_ lane: inout Lane, noting copies: inout Deque<LaneCopy>) -> Bool {
        let payloads: Payloads = batch?.payloads ?? Payloads()
        // A batch leaves a part of the lane's limits to single messages and calls.
        let frameLimit: Int = isSingle ? .max : lane.settings.queueFrames / 4 * 3
        let byteLimit: Int = isSingle ? .max : lane.settings.queueBytes / 2
        let (first, before): (UInt64, Int) = (lane.lastNumber + 1, copies.count)
        var wantsMore: Bool = false
        while let run = share.rest, run.isReliable {
            var count: Int = 0
            for message in run.messages {
                let range: Range<Int> = payloads.range(at: message)
                guard range.count <= LaneLimits.messageBytes else { break }
                let held: (frames: Int, bytes: Int) = lane.held
                guard held.frames < frameLimit, held.bytes + range.count <= byteLimit,
                    let frame = try? lane.send(payloads.bytes, at: range, topic: run.topic)
                else {
                    wantsMore = true
                    break
                }
                copies.append(
                    LaneCopy(queue: self, message: message, bytes: range.count, frame: frame)
                )
                count += 1
            }
            share.advance(by: count)
            guard count == run.messages.count else { break }
        }
        if copies.count > before {
            frames = (onLane == 0 ? first : frames.lowerBound)...lane.lastNumber
            onLane += copies.count - before
            node.lanes.counts.messagesSent += UInt64(copies.count - before)
        }
        if !wantsMore { activity = .idle }
        return wantsMore
    }

    /// The peer's system has received the next copies on the lane.
    func noteSent(_ count: Int, bytes: Int) {
        note(.sent, of: count, bytes: bytes, by: .lane, after: .queued)
        reportIfDone()
    }

    /// The peer holds the first copies on the lane, which have come through `detour`.
    func noteDelivered(_ count: Int, bytes: Int, after former: DeliveryStatus, detour: String?) {
        onLane -= count
        if let detour { batch?.detours[member.name.text] = detour }
        note(.delivered, of: count, bytes: bytes, by: .lane, after: former, detour: detour)
        if onLane == 0 { pause() }
        reportIfDone()
    }

    /// Fails the copies that an ended lane has written; the others take another way.
    func laneEnded(_ ended: PeerLane, with copies: [(copy: LaneCopy, status: DeliveryStatus)]) {
        if case .waitingForLane = activity { activity = .idle }
        (peer, onLane) = (nil, 0)
        for (copy, status) in copies {
            guard ended.lane.wasWritten(copy.frame) else {
                share.rewind(to: copy.message)
                break
            }
            fail(copy.message, copy.bytes, .unconfirmed, by: .lane, after: status)
        }
        guard ended.endsWithConnection, share.hasRest else {
            advance()
            return reportIfDone()
        }
        failRest(ended.isRefused ? .connectionRefused : .memberGone, by: .lane)
        reportIfDone()
    }

    // MARK: Results

    private func size(of message: Int) -> Int { batch?.payloads.range(at: message).count ?? 0 }

    private func note(
        _ status: DeliveryStatus,
        of count: Int,
        bytes: Int,
        by path: MessagePath,
        after former: DeliveryStatus,
        detour: String? = nil
    ) {
        if former == .queued { node.sender.count(sent: count, bytes: bytes, by: path) }
        results.move(count, from: former, to: status, by: path)
        if isSingle { report(results.delivery(status, bytes: bytes, by: path, detour: detour)) }
    }

    private func fail(
        _ message: Int,
        _ bytes: Int,
        _ failure: DeliveryFailure,
        by path: MessagePath,
        after former: DeliveryStatus = .queued
    ) {
        var result: Delivery = results.delivery(.failed, bytes: bytes, by: path)
        result.failure = failure
        node.sender.count(failed: result, after: former)
        results.move(1, from: former, to: .failed, by: path)
        guard !isSingle else { return report(result) }
        if batch != nil { results.keep(result, of: message) }
    }

    /// Fails the copies that have not begun; by default each names the path that it would take.
    private func failRest(_ failure: DeliveryFailure, by path: MessagePath? = nil) {
        while let message = share.rest?.messages.lowerBound {
            let bytes: Int = size(of: message)
            fail(message, bytes, failure, by: path ?? nextPath(ofBytes: bytes))
            share.advance(by: 1)
        }
    }

    private func report(_ delivery: consuming Delivery) {
        guard let follower else { return latest = delivery }
        follower.listener.note(delivery, at: follower.place)
    }

    private func reportIfDone() {
        if results.open <= 0, !exchange(&isDone, with: true) { batch?.queueIsDone() }
    }

    // MARK: The end

    /// Fails the copies that are not written; written ones stay pending, unless the node stops.
    func end(with failure: DeliveryFailure) {
        guard let batch else { return }
        let cause: DeliveryFailure =
            failure == .timedOut && peer?.isRefused == true ? .connectionRefused : failure
        if case .waitingForLane = activity { peer?.messages.stopWaiting(self) }
        if case .waitingForMember = activity { node.waits.remove(self, for: member.name) }
        if case .alone(let message, let path) = activity {
            activity = .idle
            fail(message, size(of: message), failure, by: path)
            node.sender.streams.dropFailedCopies(for: member.endpoint)
        }
        activity = .idle
        if let peer, onLane > 0 {
            for copy in peer.withdraw(self, within: frames, evenIfWritten: failure == .stopped) {
                let isWritten: Bool = peer.lane.wasWritten(copy.frame)
                fail(copy.message, copy.bytes, isWritten ? .unconfirmed : cause, by: .lane)
                onLane -= 1
            }
        }
        failRest(cause)
        if !exchange(&isDone, with: true) { batch.queueIsDone() }
    }

    /// Returns the result of a single message; the listener hears what becomes of it later.
    func leaveBatch(reportingTo listener: (any BatchListener)?, at place: Int) -> Delivery {
        defer { (batch, follower) = (nil, listener.map { ($0, place) }) }
        return latest.take() ?? results.delivery(.queued, bytes: size(of: 0), by: .lane)
    }

    /// Reports the copies; from now on the queue only counts what becomes of those on the lane.
    func leaveBatch(addingTo result: inout BatchResult) {
        defer { batch = nil }
        let unconfirmed: [(copy: LaneCopy, status: DeliveryStatus)] =
            onLane > 0 ? peer?.messages.copies(of: self, within: frames) ?? [] : []
        results.report(
            to: &result,
            unconfirmed: unconfirmed.map { ($0.copy.message, $0.copy.bytes, $0.status, .lane) }
                + unstored.map { ($0, size(of: $0), .sent, .local) }
        )
        let own: Int = unconfirmed.reduce(0) { $0 + $1.copy.bytes }
        if onLane > 0, 2 * own < batch?.payloads.bytes.count ?? 0 { peer?.lane.unshare(frames) }
    }
}
