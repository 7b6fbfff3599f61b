// SPDX-License-Identifier: Apache-2.0

package import Messaging
import Reactor
package import Serf

/// The program around a node, as the node sees it; pingd is one.
///
/// The node gets its delegate at the start, so the delegate misses nothing. No method may block.
///
/// Calls, the messages of lanes and the node's own messages come on the traffic thread of their
/// member, in order. All else comes on the gossip thread, in order.
package protocol NodeDelegate: Sendable {
    /// Members from before a restart, each with its `ip:port`.
    ///
    /// From the start on they are asked whether they live, like members that died. If the join list
    /// is empty, the node is ready without having reached one of them.
    var formerMembers: [(name: String, address: String)] { get }
    /// Whether the node neither joins nor answers members before `Node.beginJoining()`.
    var defersJoin: Bool { get }
    /// The Lamport time after the latest Serf event that an earlier run has delivered.
    var nextSerfEventTime: UInt64? { get }
    /// The settings of the ping/pong game; `nil` turns it off.
    var pingPong: PingPongSettings? { get }
    /// Whether the delegate acknowledges each message of a lane by its `ManualAcknowledgement`.
    ///
    /// Otherwise a message is acknowledged when `receive(_:)` returns.
    var acknowledgesMessages: Bool { get }
    /// Whether some hundred messages that the node sends to itself would be kept now.
    var hasRoomForMessages: Bool { get }
    /// Whether a message that the node sends to itself is `delivered` once `receive(own:_:)` has
    /// stored it; otherwise it ends as `sent`.
    var confirmsOwnMessages: Bool { get }
    /// The methods that take calls by the thousand, and limit them themselves.
    var proxyMethods: [String] { get }

    /// Returns the last position of a peer's messages that is stored, when a lane begins.
    func storedPosition(of peer: String) -> LanePosition?
    /// Returns what answers the calls of a method; `nil` for an unknown method.
    func method(named name: String) -> CallMethod?
    func receive(_ event: NodeEvent)
    /// Receives members that other members list as dead or left, and that the node's table lacks.
    ///
    /// A member that only Serf's state names has an empty address.
    func receive(absent members: [Member])
    /// A Serf cluster has forgotten a member that the node's table lacks.
    func receive(pruned name: String)
    /// Receives messages of a lane; by default as one `NodeEvent.received` each.
    func receive(together arrivals: LaneArrivals)
    /// Receives all of these messages, which the node has sent to itself, or none; by default as
    /// one `NodeEvent.received` each.
    ///
    /// After the result `pending`, any thread calls `completion` once.
    func receive(
        own messages: [ReceivedMessage],
        _ completion: @escaping @Sendable (_ isStored: Bool) -> Void
    ) -> OwnMessageStorage
    /// The node has published a new snapshot, readiness, or end of a member's refusal.
    func didPublish()
    /// The node reports what it has counted, every 10 s.
    func didMeasure(_ activity: NodeActivity)
}

extension NodeDelegate {
    package var defersJoin: Bool { false }
    package var hasRoomForMessages: Bool { true }
    package var confirmsOwnMessages: Bool { false }
    package var proxyMethods: [String] { [] }

    package func receive(absent members: [Member]) {}
    package func receive(pruned name: String) {}

    package func receive(
        own messages: [ReceivedMessage],
        _ completion: @escaping @Sendable (_ isStored: Bool) -> Void
    ) -> OwnMessageStorage {
        for message in messages { receive(.received(message, isGossip: false)) }
        return .stored
    }

    package func receive(together arrivals: LaneArrivals) {
        for index in arrivals.run.payloads.indices {
            let acknowledgement = arrivals.acknowledgement(
                through: arrivals.run.position(at: index)
            )
            let message = arrivals.message(at: index)
            receive(.received(message, isGossip: false, acknowledgement: acknowledgement))
        }
    }
}

/// Consecutive messages that have come over one lane.
package struct LaneArrivals: Sendable {
    package let run: MessageRun
    /// The payloads as the game reads them, decoded once for the game and the inbox.
    ///
    /// See `PingPongMessage.all`.
    package let games: [PingPongMessage?]
    package let sender: String
    /// `nil` if the node acknowledges the messages itself.
    private let node: LoopRemote?

    init(_ run: MessageRun, _ games: [PingPongMessage?], of sender: String, on node: LoopRemote?) {
        (self.run, self.games, self.sender, self.node) = (run, games, sender, node)
    }

    /// `nil` unless `NodeDelegate.acknowledgesMessages` is set.
    package func acknowledgement(through position: LanePosition) -> ManualAcknowledgement? {
        node.map { ManualAcknowledgement(position, of: sender, on: $0) }
    }

    func message(at index: Int) -> ReceivedMessage {
        ReceivedMessage(
            payload: run.payloads[index],
            source: nil,
            path: .lane,
            sender: sender,
            topic: run.topic.map(MessageTopic.init(checked:))
        )
    }
}

/// An event for a `NodeDelegate`.
package enum NodeEvent: Sendable {
    case changed(MemberEvent, isSelf: Bool)
    /// The member of this name has been dead for `NodeSettings.reconnectTimeout`.
    case abandoned(String)
    /// The node has learnt something about a member's health; the facts that led to a change come
    /// before it.
    case observed(MemberObservation)
    /// A member of a Serf cluster has sent something to applications, or asks for something.
    case serf(SerfOutput)
    /// A message has arrived.
    ///
    /// `isGossip` is set if the message shared its packet with others, as broadcasts do: it may
    /// then be a repetition. `acknowledgement` is set if the sender keeps the message until then
    /// (`NodeDelegate.acknowledgesMessages`).
    case received(ReceivedMessage, isGossip: Bool, acknowledgement: ManualAcknowledgement? = nil)
}

/// Acknowledges a message that came over a lane; any thread may do so, once.
///
/// The sender keeps the message until then. While no message is acknowledged, a lane delivers at
/// most one window of them, so the receiver never has to store more.
package struct ManualAcknowledgement: Sendable {
    /// Identifies the message among all messages of its sender.
    package let receipt: LanePosition
    /// The sender's name.
    package let peer: String
    private let node: LoopRemote

    init(_ receipt: LanePosition, of peer: String, on node: LoopRemote) {
        self.receipt = receipt
        self.peer = peer
        self.node = node
    }

    /// Says that the message, and each earlier one of its sender, is stored.
    package func acknowledge() {
        node.postToLanes { [receipt, peer] in $0.lanes.accept(through: receipt, from: peer) }
    }
}
