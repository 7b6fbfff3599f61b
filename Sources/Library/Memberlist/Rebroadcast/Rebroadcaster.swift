// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Reactor
import Wire

/// Passes the broadcasts of another program on to that program's members (protocol §12.3).
///
/// Such a program sends a broadcast a few times, and relies on each receiver to repeat it. A node
/// that only listens uses up these transmissions. Random gossip would spend the repetitions on
/// pingd nodes too, so this type sends each new broadcast straight to the members that are not
/// pingd.
final class Rebroadcaster {
    /// Members that get a broadcast; if there are more, chance selects.
    ///
    /// memberlist sends a broadcast this often in a cluster of up to 9,999 members.
    private static let receiverLimit: Int = 16
    /// Bytes of broadcasts that are passed on in a second; further ones are counted as drops.
    private static let bytesPerSecond: Int = 256 * 1_024
    /// The least that a broadcast counts for, which limits the number of packets too.
    private static let leastBytes: Int = 256

    private unowned let node: NodeLoop
    private var seen = DuplicateFilter()
    /// The messages of this turn, by the address that they came from.
    private var pending: [Endpoint: [[UInt8]]] = [:]
    private var budget: (bytes: Int, renewedAt: Instant)
    private var audience = Audience()

    init(_ node: NodeLoop) {
        self.node = node
        budget = (Self.bytesPerSecond, node.loop.now)
    }

    /// Takes an application's message that came in a packet.
    func receive(_ payload: [UInt8], from source: Endpoint) {
        guard node.settings.relaysBroadcasts || AlertmanagerFormat.isBroadcast(payload) else {
            return
        }
        node.inspect { audience.follow($0) }
        // No node relays to a member with lanes, so a packet from there is that member's own.
        guard !audience.pingdNodes.contains(source.unmapped) else { return }
        guard payload.count <= node.inspect({ $0.broadcastLimit }) else {
            return node.counters.drop("relay-too-long")
        }
        guard !seen.isRepeat(payload, from: "", at: node.loop.now) else { return }
        guard spend(max(payload.count, Self.leastBytes)) else {
            return node.counters.drop("relay-overloaded")
        }
        node.counters[.broadcastsRelayed] += 1
        pending[source.unmapped, default: []].append(Message.user(payload).encoded())
        node.scheduleFlush()
    }

    /// Queues the packets for the messages of this turn.
    func flush() {
        guard !pending.isEmpty else { return }
        for (source, messages) in pending {
            let receivers: [Endpoint] = audience.receivers(Self.receiverLimit, except: source)
            for payload in payloads(of: messages) {
                let packet: [UInt8] = node.framing.packetEncoder.encode(payload, checksum: false)
                for receiver in receivers {
                    Compound.forEachType(in: payload) {
                        node.counters.messages.add(.sent, .packet, $0)
                    }
                    node.packets.queue(packet, to: receiver)
                }
            }
        }
        pending = [:]
    }

    private func spend(_ bytes: Int) -> Bool {
        if node.loop.now - budget.renewedAt >= .seconds(1) {
            budget = (Self.bytesPerSecond, node.loop.now)
        }
        guard bytes <= budget.bytes else { return false }
        budget.bytes -= bytes
        return true
    }

    /// Puts the messages into compounds that fit into a packet each.
    private func payloads(of messages: [[UInt8]]) -> [[UInt8]] {
        let space: Int = node.inspect { $0.broadcastLimit }
        var groups: [[[UInt8]]] = []
        var left: Int = 0
        for message in messages {
            let size: Int = message.count + Compound.partOverheadBytes
            if size > left || groups.last?.count == Compound.maximumParts {
                groups.append([])
                left = space
            }
            groups[groups.count - 1].append(message)
            left -= size
        }
        return groups.map(Compound.encode)
    }
}

/// The addresses of the other members that are alive or suspect, by their program.
private struct Audience {
    private(set) var pingdNodes: Set<Endpoint> = []
    private var others: [Endpoint] = []
    private var version: UInt64?

    /// Reads the member table again if it has changed.
    mutating func follow(_ participant: borrowing Participant) {
        guard version != participant.tableVersion else { return }
        version = participant.tableVersion
        pingdNodes = []
        others = []
        let own: MemberName = participant.name
        for member in participant.members where member.name != own {
            guard member.state == .alive || member.state == .suspect else { continue }
            if LaneCapability(metadata: member.metadata) == nil {
                others.append(member.endpoint)
            } else {
                pingdNodes.insert(member.endpoint.unmapped)
            }
        }
    }

    /// Chooses up to `limit` members that are not pingd, in time that grows with `limit` only.
    mutating func receivers(_ limit: Int, except source: Endpoint) -> [Endpoint] {
        var chosen: [Endpoint] = []
        for index in others.indices {
            guard chosen.count < limit else { break }
            others.swapAt(index, Int.random(in: index..<others.count))
            if others[index].unmapped != source { chosen.append(others[index]) }
        }
        return chosen
    }
}
