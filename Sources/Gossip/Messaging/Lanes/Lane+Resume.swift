// SPDX-License-Identifier: Apache-2.0

import Determinism
import Wire

/// Moves a lane to a new connection (docs/internals/lane-protocol.md §3).
extension Lane {
    /// Returns the hello of this node: a dialer's, or the answer to `peer`.
    func hello(
        as side: LaneSide,
        random: [UInt8],
        key: UInt64,
        through relay: MemberName? = nil,
        answering peer: LaneHello? = nil
    ) -> LaneHello {
        // After a restart of the peer, what this node has received before is of no use.
        let isKnown = peer.map { $0.epoch == incoming.epoch } ?? true
        return LaneHello(
            side: side,
            versions: LaneHello.versions,
            capabilities: 0,
            random: random,
            echo: peer?.random ?? [UInt8](repeating: 0, count: LaneHello.randomBytes),
            key: key,
            epoch: epoch,
            peerEpoch: isKnown ? incoming.epoch : .none,
            received: isKnown ? incoming.received : 0,
            accepted: isKnown ? incoming.accepted : 0,
            first: outgoing.first,
            grants: settings.grants,
            name: name,
            peer: self.peer,
            relay: relay
        )
    }

    /// Returns why to refuse a dialer; `nil` to accept it.
    func refusal(of hello: LaneHello) -> LaneCode? {
        guard hello.versions.overlaps(LaneHello.versions) else { return .version }
        guard hello.name == peer, hello.peer == name, name != peer else { return .wrongName }
        guard hello.grants.isPossible else { return .grants }
        guard hello.relay == nil else { return dialer.allowsDetours ? nil : .noDetour }
        // If both nodes dial, the connection of the one whose name comes first counts.
        guard !dialer.isConnected || peer < name else { return .crossed }
        return nil
    }

    /// Uses a connection from now on.
    ///
    /// - Returns: `false` if the lane has acknowledged too many frames since its hello, or if
    ///   its own dial has opened since and has priority.
    mutating func adopt(
        _ connection: LaneConnectionID,
        _ hellos: LaneHellos,
        at now: Instant
    ) throws(LaneFault) -> Bool {
        let hello = hellos.peers
        let own = hellos.own
        let isCrossed: Bool = hellos.dialsBefore != dialer.successes && current != nil
        guard !isCrossed || peer < name else { return false }
        let isNewEpoch = incoming.epoch != hello.epoch
        // A peer that has restarted knows its last message, and not the calls that it had since.
        let received = hello.peerEpoch == epoch ? hello.received : own.first - 1
        let isRewindable = outgoing.first <= received + LaneLimits.rewoundFrames
        guard own.epoch == epoch, isRewindable || hello.peerEpoch == epoch else { return false }
        let hasRestarted = isNewEpoch && incoming.epoch != .none
        if hasRestarted { forgetCalls(before: hello) }
        // The peer continues from the number that this node's hello has named, and leaves out what
        // this node has acknowledged.
        let last = max(own.peerEpoch == hello.epoch ? own.received : 0, hello.first - 1)
        if isNewEpoch || last > incoming.received {
            incoming = IncomingFrames(after: LanePosition(epoch: hello.epoch, number: last))
        }
        if stall != nil { replacements += 1 }
        current = connection
        relay = own.relay
        stall = nil
        dialer.opened(connection, through: relay, at: now)
        lastActivity = now
        peerGrants = hello.grants
        incoming.resume()
        acknowledgementDue = now
        events.append(.opened(anew: hasRestarted))
        if isNewEpoch || hello.peerEpoch != epoch {
            if isRewindable { outgoing.rewind(to: received + 1) } else { skipping = connection }
        }
        try outgoing.resume(after: received)
        if hello.peerEpoch == epoch { try receive(acknowledgement: hello.accepted, at: now) }
        renewCredits()
        offerRoom()
        return true
    }

    /// Ends the calls that the peer has forgotten in its restart.
    ///
    /// Calls that were never sent remain, if the peer's new window allows them.
    private mutating func forgetCalls(before hello: LaneHello) {
        let canRemain = hello.grants.coversCalls(of: peerGrants)
        for call in calls {
            switch call {
            case .ours(let number):
                if canRemain, ours[number].map({ !wasWritten($0.frame) }) ?? false { continue }
                events.append(.forgotten(call))
            case .theirs: events.append(.cancelled(call, .cancelled))
            }
            forget(call)
        }
        lastTheirs = 0
        let remaining = Set(calls.map(\.word))
        outgoing.void { $0.type.belongsToCall && !remaining.contains($0.exchange) }
    }

    /// Repeats the credits of open bodies, because the former connection may have lost them.
    private mutating func renewCredits() {
        let window = UInt64(settings.grants.bodyWindowBytes)
        for call in calls {
            guard var state = self[call] else { continue }
            state.sending.limit = max(state.sending.limit, UInt64(peerGrants.bodyWindowBytes))
            endWaitForCredit(of: call, &state)
            if state.receiving.isOpen, state.receiving.granted > window {
                scheduleCredit(for: call, &state)
            }
            self[call] = state
        }
    }

    /// Notes that a connection has ended, and why.
    mutating func ended(_ connection: LaneConnectionID, _ reason: LaneEnd, at now: Instant) {
        if connection == skipping, reason == .closedByPeer(.gap) {
            // The peer waits for frames that are gone; of a new epoch it takes any first number.
            epoch = epoch.next
        }
        guard connection == current else {
            return dialer.ended(connection, reason, for: need, at: now)
        }
        current = nil
        relay = nil
        stall = nil
        dialer.beginPause(at: now)
    }
}
