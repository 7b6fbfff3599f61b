// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// Keeps a lane open to each member that the participant watches, and tells it when a lane ends.
final class LaneWatch {
    /// The pause before a watched member that has no lane is tried again.
    private static let renewalPause: Duration = .seconds(5)

    private unowned let node: LaneLoop
    private var watched: [MemberName] = []
    private var renewal: TimerID?

    init(_ node: LaneLoop) { self.node = node }

    /// Watches these members in place of the former ones.
    func watch(_ names: [MemberName]) {
        for name in watched where !names.contains(name) { node.lanes.peers[name]?.release() }
        watched = names.filter(node.owns)
        renew()
    }

    private func renew() {
        for name in watched {
            guard let member = node.members[name],
                member.state == .alive || member.state == .suspect, node.lanes.carries(member),
                let peer = node.lanes.peer(member)
            else {
                renewLater()
                continue
            }
            peer.lane.isKept = true
            peer.touch()
        }
    }

    /// Opens the lanes again after a pause, because one was dropped or cannot be made now.
    func renewLater() {
        guard renewal == nil else { return }
        renewal = node.loop.schedule(at: node.loop.now + Self.renewalPause) { [weak self] in
            self?.renewal = nil
            self?.renew()
        }
    }

    /// Has the member checked if the connection that carried its lane has ended as by a crash.
    func connectionEnded(_ end: LaneEnd, of peer: PeerLane) {
        guard end == .lost || end == .closedByPeer(.goingAway), peer.lane.current == nil else {
            return
        }
        node.tellGossip { [name = peer.name] node in
            node.run(node.participant.laneEnded(with: name, at: node.loop.now))
        }
    }
}
