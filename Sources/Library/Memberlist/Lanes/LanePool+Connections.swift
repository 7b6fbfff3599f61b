// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Messaging
import Reactor
import Wire

/// How connections of lanes begin and end (docs/internals/lane-protocol.md §1 to §3).
extension LanePool {
    private var sockets: Int { peers.values.reduce(0) { $0 + $1.sockets.count } }
    private var unproven: Int {
        peers.values.reduce(0) { $0 + $1.sockets.count { !$0.isDialled && !$0.isProven } }
    }
    /// Lanes that have an open connection.
    var openLanes: Int { peers.values.count { $0.lane.current != nil } }

    /// Dials the peer directly, or the relay that is to pass the connection on.
    func dial(_ peer: PeerLane, through relay: Membership.Member? = nil) {
        guard let stream = connect(peer, through: relay) else {
            if relay == nil { peer.lane.dialFailed(at: now) }
            return
        }
        counts.dialled += 1
        let connection = LaneConnection(
            dialling: &peer.lane,
            through: relay?.name,
            as: nextConnection(),
            random: randomBytes(32),
            framing: node.framing.lanes,
            at: now
        )
        let key = node.framing.laneKeys.primary
        let socket = LaneSocket(
            connection,
            of: peer,
            key: key,
            isDialled: true,
            isRelayed: relay != nil
        )
        start(socket, of: peer, on: stream)
    }

    private func connect(_ peer: PeerLane, through relay: Membership.Member?) -> OwnedSocket? {
        guard carries(peer), peer.sockets.count < PeerLane.socketLimit, sockets < Self.socketLimit,
            let address = node.zones.socketAddress(of: relay?.endpoint ?? peer.endpoint)
        else { return nil }
        do throws(Errno) {
            return OwnedSocket(try StreamSocket.connecting(to: address))
        } catch {
            if relay == nil { peer.isRefused = error == .connectionRefused }
            return nil
        }
    }

    private func start(_ socket: LaneSocket, of peer: PeerLane, on stream: OwnedSocket) {
        peer.add(socket)
        do throws(Errno) {
            try socket.start(on: stream)
        } catch {
            peer.remove(socket)
            let events = socket.connection.receiveEnd(isBroken: true, for: &peer.lane, at: now)
            peer.handle(events, from: socket)
        }
    }

    /// Answers the opening of a lane, with which a peer's stream has begun.
    func answer(to opening: [UInt8], on stream: OwnedSocket) {
        do throws(LaneCode) {
            guard isOn else { throw .off }
            guard case .hello(let hello)? = try? LaneHandshake(opening) else { throw .malformed }
            if try hello.asksToRelay(at: node.name) {
                return try relay.answer(hello, opening, on: stream)
            }
            let (peer, socket) = try accept(hello, opening)
            counts.answered += 1
            start(socket, of: peer, on: stream)
        } catch {
            counts.refuse(error)
            node.logger.debug(
                "lane refused",
                metadata: ["peer": "\(stream.socket.peer)", "reason": "\(error.reason)"]
            )
            let message = "this node refuses the lane: \(error.reason)"
            let refusal: [UInt8] = node.framing.lanes.refusal(of: opening, error, message)
            // A new socket has room for it, and the dialer sends nothing before the answer.
            guard case .bytes(let count)? = try? stream.socket.write(refusal, from: 0) else {
                return
            }
            node.counters[.streamBytesSent] += UInt64(count)
        }
    }

    private func accept(_ hello: LaneHello, _ opening: [UInt8]) throws(LaneCode) -> (
        PeerLane, LaneSocket
    ) {
        guard hello.peer == node.name, let member = node.members[hello.name],
            member.state != .left, hello.relay.map({ node.members[$0] != nil }) ?? true
        else { throw .wrongName }
        guard sockets < Self.socketLimit, unproven < Self.unprovenLimit, let peer = peer(member),
            peer.sockets.count < PeerLane.socketLimit
        else { throw .busy }
        // If the connection comes to nothing, the flush at the end of the turn drops a new lane.
        peer.touch()
        let connection = try LaneConnection(
            answering: opening,
            for: &peer.lane,
            as: nextConnection(),
            random: randomBytes(32),
            framing: node.framing.lanes,
            at: now
        )
        let socket = LaneSocket(
            connection,
            of: peer,
            key: hello.key,
            isDialled: false,
            isRelayed: hello.relay != nil
        )
        return (peer, socket)
    }

    // MARK: Events of connections

    func opened(_ peer: PeerLane, _ socket: LaneSocket?) {
        let name: MemberName = peer.name
        counts.opened += 1
        socket?.prove()
        peer.isRefused = false
        node.tellGossip { $0.keyHolders.laneOpened(with: name) }
        if socket?.isRelayed == true {
            counts.detours += 1
        } else {
            detours.directLaneOpened(with: peer)
            if socket?.isDialled == true { node.tellGossip { $0.links.laneOpened(to: name) } }
        }
        peer.reportRoute()
        choice.opened(peer.name)
        for other in peer.sockets where other !== socket && other.connection.isOpen {
            peer.handle(other.connection.advance(to: now, for: &peer.lane), from: other)
        }
        node.logger.debug("lane open", metadata: ["to": "\(peer.name)"])
    }

    func ended(_ socket: LaneSocket?, _ end: LaneEnd, of peer: PeerLane) {
        let name: MemberName = peer.name
        counts.end(end)
        node.logger.debug(
            "lane connection ended",
            metadata: ["to": "\(peer.name)", "reason": "\(end.reason)"]
        )
        // The relay may have caused the end, so it is no evidence about the peer or the link.
        guard let socket, !socket.isRelayed else { return }
        if socket.isProven {
            node.watch.connectionEnded(end, of: peer)
        } else if socket.isDialled {
            peer.isRefused = socket.isRefused && peer.lane.relay == nil
            if !peer.lane.isKept || !peer.hasNoWork {
                node.tellGossip { $0.links.laneFailed(to: name, end) }
            }
        }
        if case .fault(let fault) = end {
            node.counters.drop("lane-\(fault.reason)")
            if let address = socket.address {
                node.tellGossip { $0.quarantine.noteMalformedStream(from: address) }
            }
        }
        // An inbound connection without a valid record may be a replay: it says nothing of the
        // member, so a recording cannot take the member's lane away.
        guard socket.isDialled || socket.isProven else { return }
        // A dial beside an open connection must not take the lane away either.
        guard socket.isProven || peer.lane.current == nil else { return }
        let incarnation: Incarnation = incarnation(of: peer.name)
        switch choice.ended(peer.name, end, wasOpen: socket.isProven, incarnation, at: now) {
        case .keepLane: break
        case .check:
            node.tellGossip { [endpoint = peer.endpoint] in $0.checks.check(name, at: endpoint) }
        case .useStreams:
            node.logger.info(
                "messages are sent without a lane for a while",
                metadata: ["to": "\(peer.name)", "reason": "\(end.reason)"]
            )
            drop(peer)
        }
    }
}
