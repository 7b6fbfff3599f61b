// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Membership
import Messaging
import Reactor
import Wire

/// Sends the pings that lanes need, on the gossip thread.
///
/// A member that has hung up on an opening is pinged over a stream. A program without lanes answers
/// the ping; a TCP forwarder without its member hangs up again.
/// `LaneChoice` gets the results (docs/internals/lane-protocol.md §1).
final class LaneChecks {
    private static let timeout: Duration = .seconds(5)

    private unowned let node: NodeLoop
    private var streams: [MemberName: OutboundStream] = [:]

    init(_ node: NodeLoop) { self.node = node }

    /// Pings the member, unless a ping is under way.
    func check(_ name: MemberName, at endpoint: Endpoint) {
        guard streams[name] == nil, let address = node.zones.socketAddress(of: endpoint) else {
            return
        }
        let ping: Ping = node.participant.makePing(of: name)
        node.counters[.streamsDialled] += 1
        let stream: OutboundStream? = try? OutboundStream(
            on: node.loop,
            to: address,
            request: node.framing.streamEncoder.request(.ping(ping)),
            until: .answered(node.framing.streamDecoder(.dialer, limits: node.streamLimits))
        ) { [weak self] result in
            guard case .success(.ack(let ack)?) = result else {
                self?.ended(name, isAnswered: false)
                return
            }
            self?.ended(name, isAnswered: ack.sequenceNumber == ping.sequenceNumber)
        }
        streams[name] = stream
        stream?.start(deadline: node.loop.now + Self.timeout)
    }

    /// Asks a member that this node cannot dial to dial the lane itself.
    func askToDial(_ name: MemberName, at endpoint: Endpoint) {
        var ping: Ping = node.participant.makePing(of: name)
        ping.wantsLane = true
        node.packets.queue(ping: ping.encoded(), to: endpoint)
        node.scheduleFlush()
    }

    func shutDown() { for stream in Array(streams.values) { stream.abandon(.stopped) } }

    private func ended(_ name: MemberName, isAnswered: Bool) {
        streams[name] = nil
        node.lanes.tell(of: name) {
            $0.lanes.choice.checked(name, isAnswered: isAnswered, at: $0.loop.now)
        }
    }
}
