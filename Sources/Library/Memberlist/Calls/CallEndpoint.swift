// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import Reactor
import Wire

/// One end of a call, on a traffic thread.
///
/// The other end is at another node, over its lane, or at this node too. The endpoint keeps what
/// the lane has no room for, and reports how much of it the lane has taken.
final class CallEndpoint: DeadlineHandler {
    private enum Route {
        /// The lane has no room for the call. Can go to lane, ended.
        case waiting(OutgoingCall)
        /// Can go to draining, ended.
        case lane(LaneCallID)
        /// The lane is done with the call; a part of the reply waits in `unread`. Can go to ended.
        case draining
        /// The other end is at this node. Can go to ended.
        case local(CallEndpoint)
        case ended
    }

    private struct OutgoingReply {
        let status: LaneStatus
        var body: [UInt8]
        var isStreamed: Bool
    }

    let id: CallID
    private let observer: CallObserver
    /// The lane to the other node; `nil` for a call within this node.
    private let peer: PeerLane?
    private unowned let calls: NodeCalls
    private var route = Route.ended
    private var timer: TimerID?
    private var deadline: Instant?
    /// The number of the frame with the call.
    private var frame: UInt64 = 0

    /// Whether the member was already dead, and perhaps restarting, when the call was made.
    private let isForDead: Bool
    /// The call until its reply, if it is made again after `CallRefusal.restarting`.
    private var repeatable: OutgoingCall?
    /// The member's incarnation when the call was made.
    private var incarnation = Incarnation(rawValue: 0)
    /// See `OutgoingCall.failsFast`.
    private(set) var failsFast: Bool = false
    /// See `OutgoingCall.needsRoute`.
    private(set) var needsRoute: Bool = false
    /// See `OutgoingCall.share`.
    private(set) var share: String?
    /// What this call has of `PeerLane.shares`.
    private var place: (share: String, isStreamed: Bool)?
    /// Whether this is one of `PeerLane.plainCalls`.
    private var isPlain: Bool = false {
        didSet { if isPlain != oldValue { peer?.plainCalls += isPlain ? 1 : -1 } }
    }
    private var isAnswered = false
    private var isReceiving = false
    private var isSending = false
    private var readsToEnd: Bool = false
    private var unread = ReceiveBuffer()
    /// This call's part of `PeerLane.bufferedBytes`.
    private var bufferedBytes: Int = 0 {
        didSet { if bufferedBytes != oldValue { peer?.bufferedBytes += bufferedBytes - oldValue } }
    }
    /// The reply, while the lane has no room for it.
    private var delayedReply: OutgoingReply?
    private var unsent = SendBuffer()

    init(_ id: CallID, _ observer: CallObserver, on peer: PeerLane?, of calls: NodeCalls) {
        self.id = id
        self.observer = observer
        self.peer = peer
        self.calls = calls
        isForDead = peer?.losesCallsWithConnection ?? false
    }

    var isEnded: Bool { if case .ended = route { true } else { false } }
    private var other: CallEndpoint? { if case .local(let other) = route { other } else { nil } }
    /// The lane to the caller; `nil` if this node has made the call.
    var callersLane: PeerLane? { if case .incoming = id { peer } else { nil } }

    // MARK: Starting

    /// Calls a method of the other node, at once or when the lane has room.
    func call(_ outgoing: OutgoingCall, of incarnation: Incarnation, at now: Instant) {
        self.incarnation = incarnation
        if outgoing.isRepeatedAfterRestart, !outgoing.isStreamed, !outgoing.failsFast {
            repeatable = outgoing
        }
        var outgoing = outgoing
        unsent.keepExcess(of: &outgoing.body, isStreamed: &outgoing.isStreamed)
        isSending = outgoing.isStreamed
        deadline = outgoing.timeout.map { now + $0 }
        failsFast = outgoing.failsFast
        needsRoute = outgoing.needsRoute
        if failsFast { peer?.lane.dialer.endPause(at: now) }
        route = .waiting(outgoing)
        if let name = outgoing.share, let peer {
            guard peer.shares.take(name, isStreamed: isSending, on: peer.lane) else {
                return end(.overloaded)
            }
            share = name
            place = (name, isSending)
        }
        guard !retry(at: now) else { return }
        guard peer?.wait(self) == true else { return end(.overloaded) }
        if let deadline { timer = calls.loop.schedule(at: deadline, for: self) }
    }

    /// Calls a method of this node, whose end is `other`.
    func call(_ outgoing: OutgoingCall, _ other: CallEndpoint, at now: Instant) {
        route = .local(other)
        other.route = .local(self)
        isSending = outgoing.isStreamed
        other.isReceiving = outgoing.isStreamed
        if let timeout = outgoing.timeout {
            timer = calls.loop.schedule(at: now + timeout, for: self)
        }
    }

    /// Accepts a call by the other node.
    func accept(_ call: LaneCall, isPlain: Bool) {
        self.isPlain = isPlain
        route = .lane(.theirs(call.number))
        isReceiving = call.isStreamed
    }

    /// Tries again to send the call or reply for which the lane had no room.
    ///
    /// - Returns: `false` if the lane still has no room.
    func retry(at now: Instant) -> Bool {
        guard let peer else { return true }
        if let reply = delayedReply { return send(reply, on: peer) }
        guard case .waiting(let outgoing) = route else { return true }
        guard !peer.hasStopped else { return false }
        do throws(LaneSendError) {
            let call = try peer.lane.call(
                outgoing.method,
                body: outgoing.body,
                isStreamed: outgoing.isStreamed,
                deadline: deadline,
                at: now
            )
            route = .lane(call)
            frame = peer.lane.lastNumber
            peer.calls[call] = self
            cancelTimer()
            pump()
        } catch {
            if error == .full { return false }
            end(.overloaded)
        }
        return true
    }

    private func cancelTimer() { timer.take().map(calls.loop.cancel) }

    /// The call has waited too long for its lane, or for a reply within this node.
    func deadlineHasCome() {
        timer = nil
        guard let other else { return end(peer?.lane.current == nil ? unsentFailure : .overloaded) }
        end(.deadline)
        other.end(.deadline)
    }

    // MARK: Actions of this end

    func perform(_ action: CallHandle.Action) {
        guard !isEnded else { return }
        switch action {
        case .reply(let status, let body, let isStreamed):
            reply(OutgoingReply(status: status, body: body, isStreamed: isStreamed))
        case .write(let bytes, let isLast): write(bytes, isLast: isLast)
        case .consume(let bytes): if let other { other.taken(bytes) } else { consume(bytes) }
        case .stop(let status):
            unread = ReceiveBuffer()
            bufferedBytes = 0
            guard isReceiving else { return closeIfComplete() }
            isReceiving = false
            if let other { other.stopped(status) } else { onLane { $0.stop($1, status) } }
            closeIfComplete()
        case .share(let name): share = name
        case .readToEnd: readsToEnd = true
        case .cancel(let status): cancel(status)
        case .withdraw(let evenIfSent): if peer != nil, evenIfSent || !wasSent { lost() }
        }
    }

    private func consume(_ bytes: Int) {
        peer?.updateLoan()
        onLane { $0.consume(bytes, of: $1, at: calls.loop.now) }
        peer?.updateLoan()
        unread.consume(bytes)
        if !unread.isEmpty { passOnUnread() }
    }

    private func onLane(_ body: (inout Lane, LaneCallID) -> Void) {
        guard case .lane(let call) = route, let peer else { return }
        body(&peer.lane, call)
        peer.touch()
    }

    private func cancel(_ status: LaneStatus) {
        if let other { other.end(.cancelled) } else { onLane { $0.cancel($1, status) } }
        close()
    }

    private func reply(_ reply: OutgoingReply) {
        guard case .incoming = id, !isAnswered else { return }
        isAnswered = true
        if let other {
            isSending = reply.isStreamed
            other.received(reply.status, reply.body, isStreamed: reply.isStreamed)
            return closeIfComplete()
        }
        guard let peer else { return }
        var reply = reply
        unsent.keepExcess(of: &reply.body, isStreamed: &reply.isStreamed)
        isSending = reply.isStreamed
        guard !send(reply, on: peer) else { return }
        delayedReply = reply
        if !peer.wait(self) { cancel(.busy) }
    }

    /// Returns `false` if the lane has no room.
    private func send(_ reply: OutgoingReply, on peer: PeerLane) -> Bool {
        guard case .lane(.theirs(let number)) = route else { return true }
        do throws(LaneSendError) {
            try peer.lane.reply(
                to: number,
                reply.status,
                body: reply.body,
                isStreamed: reply.isStreamed
            )
            delayedReply = nil
            pump()
        } catch {
            if error == .full { return false }
            cancel(.failed)
        }
        return true
    }

    private func write(_ bytes: [UInt8], isLast: Bool) {
        guard isSending, !unsent.hasLast, isLast || !bytes.isEmpty else { return }
        guard unsent.admit(bytes.count, isLast: isLast) else {
            if let other { other.end(.cancelled) } else { onLane { $0.cancel($1, .failed) } }
            return end(.cancelled)
        }
        if let other {
            if isLast { isSending = false }
            other.received(bytes, isLast: isLast)
            return closeIfComplete()
        }
        unsent.append(bytes)
        pump()
    }

    /// Moves pieces of the body to the lane, as far as that has room.
    func pump() {
        guard case .lane(let call) = route, delayedReply == nil, let peer else { return }
        defer { peer.touch() }
        guard isSending else { return closeIfComplete() }
        peer.updateLoan()
        defer { peer.updateLoan() }
        let count: Int = unsent.write(to: &peer.lane, call, share: share)
        if unsent.isWritten { isSending = false }
        if count > 0 { taken(count) }
        closeIfComplete()
    }

    // MARK: Events from the other end

    func received(_ status: LaneStatus, _ body: [UInt8], isStreamed: Bool) {
        guard !isEnded else { return }
        if let outgoing = repeatable.take(), status == .busy, body == CallRefusal.restarting.body {
            if isSending { onLane { $0.cancel($1, .cancelled) } }
            release()
            return calls.hold(outgoing, as: id, observer, until: deadline, refusedIn: incarnation)
        }
        isAnswered = true
        isReceiving = isStreamed
        observer.receive(.reply(status, body: body, isStreamed: isStreamed))
        closeIfComplete()
    }

    func received(_ bytes: [UInt8], isLast: Bool) {
        guard !isEnded, isReceiving else { return }
        if isLast { isReceiving = false }
        guard peer != nil else {
            observer.receive(.body(bytes, isLast: isLast))
            return closeIfComplete()
        }
        unread.append(bytes, isLast: isLast)
        passOnUnread()
    }

    private func passOnUnread() {
        while let piece = unread.next() {
            observer.receive(.body(piece.bytes, isLast: piece.isLast))
        }
        bufferedBytes = unread.isComplete ? unread.count : 0
        closeIfComplete()
    }

    /// The other end refuses the rest of the body.
    func stopped(_ status: LaneStatus) {
        guard !isEnded, isSending else { return }
        isSending = false
        unsent = SendBuffer()
        observer.receive(.stopped(status))
        closeIfComplete()
    }

    /// The lane, or the other end at this node, has taken some of the body.
    private func taken(_ count: Int) {
        let written: Int = unsent.taken(count)
        if written > 0 { observer.receive(.taken(written)) }
    }

    /// The other node has cancelled the call, or its deadline has passed.
    func cancelled(_ status: LaneStatus) {
        guard case .outgoing = id, status == .deadline else { return end(.cancelled) }
        end(wasSent ? .deadline : unsentFailure)
    }

    /// The other node is dead; should it come back, the lane tells it that the call is over.
    func lost() {
        guard !isEnded else { return }
        // To be known before the lane forgets the call.
        let wasSent = wasSent
        onLane { $0.cancel($1, .cancelled) }
        guard case .outgoing = id else { return end(.cancelled) }
        end(wasSent ? .forgotten : unsentFailure)
    }

    /// The lane has ended.
    func dropped() {
        guard case .outgoing = id else { return end(.cancelled) }
        end(wasSent ? .forgotten : unsentFailure)
    }

    /// Whether the call can wait for a restart of the member: it is this node's, and not written.
    var outlastsRestart: Bool { if case .outgoing = id { !wasSent && !failsFast } else { false } }

    /// Why a call has ended that the other node has never had.
    private var unsentFailure: CallFailure {
        isForDead && peer?.losesCallsWithConnection == true ? .memberNotAlive : .unreachable
    }

    private var wasSent: Bool {
        frame > 0 && peer?.lane.wasWritten(frame) == true
    }

    // MARK: Ending

    /// Ends the call early.
    func end(_ failure: CallFailure) {
        guard !isEnded else { return }
        if case .outgoing = id { calls.counts.fail(failure) }
        close()
        observer.receive(.ended(failure))
    }

    private func closeIfComplete() {
        guard isAnswered, !isSending, !isReceiving, delayedReply == nil else { return }
        // A method that has completed its reply reads no more, unless it has said so.
        guard readsToEnd || callersLane == nil, !unread.isEmpty else { return close() }
        if case .lane(let call) = route { peer?.calls[call] = nil }
        route = .draining
    }

    private func leaveLane() {
        if case .lane(let call) = route { peer?.calls[call] = nil }
        guard let place = place.take() else { return }
        peer?.shares.release(place.share, isStreamed: place.isStreamed)
    }

    private func close() {
        release()
        observer.close()
    }

    private func release() {
        leaveLane()
        route = .ended
        isPlain = false
        unread = ReceiveBuffer()
        bufferedBytes = 0
        unsent.removePieces()
        delayedReply = nil
        cancelTimer()
        calls.remove(id)
    }
}
