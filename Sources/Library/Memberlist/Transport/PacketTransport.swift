// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Reactor
import Wire

/// Receives and sends a node's packets.
final class PacketTransport: ReadinessHandler {
    /// Datagrams read in one turn; what is left makes the socket ready again.
    private static let datagramsPerTurn = 8 * DatagramSocket.batch

    private unowned let node: NodeLoop
    private let socket: DatagramSocket
    private var hasBegun: Bool = false
    private var outbox = PacketOutbox()
    /// Whether the message that is being handled shared its packet with others.
    private(set) var isReadingCompound = false
    /// The outputs of the latest alive messages.
    ///
    /// Running them gives the table to the traffic threads, so that the next change must copy it.
    /// For a row of such messages that happens once.
    private var news: [Output] = []

    init(_ node: NodeLoop, socket: DatagramSocket) {
        self.node = node
        self.socket = socket
    }

    /// Packets that the system has dropped because its buffer was full.
    var overruns: UInt64 { UInt64(socket.overruns) }

    func begin() throws(Errno) {
        try node.loop.register(socket.number, for: .read, handler: self)
        hasBegun = true
    }

    func shutDown() { node.loop.deregister(socket.number) }

    func ready(_ readiness: Readiness) { receive() }

    func receive() {
        guard hasBegun else { return }
        var taken = 0
        while taken < Self.datagramsPerTurn {
            do throws(Errno) {
                let count = try socket.receive { bytes, source in receive(bytes, from: source) }
                taken += count
                if count < DatagramSocket.batch { break }
            } catch {
                // The ICMP answer to an earlier packet. It does not name the destination, but the
                // probe that sent the packet will time out.
                node.counters.drop("packet-socket-error")
                taken += 1
            }
        }
        runNews()
        if taken > 0 { node.scheduleFlush() }
    }

    private func runNews() { node.run(exchange(&news, with: [])) }

    private func receive(_ bytes: UnsafeRawBufferPointer, from source: SocketAddress) {
        node.counters[.packetsReceived] += 1
        node.counters[.packetBytesReceived] += UInt64(bytes.count)
        guard !bytes.isEmpty else { return }
        let endpoint = Endpoint(source)
        guard !node.quarantine.refusesPackets(from: endpoint.address) else { return }
        node.zones.met(source)
        let packet = node.framing.packetDecoder.decode(bytes)
        isReadingCompound = packet.isCompound
        if packet.isCompound { node.counters.messages.add(.received, .packet, .compound) }
        for message in packet.messages {
            node.counters.messages.add(.received, .packet, message.type)
            if case .alive = message {
                news += node.participant.receive(message, from: endpoint, at: node.loop.now)
                continue
            }
            runNews()
            if case .ack(let ack) = message, node.tester.take(ack) { continue }
            node.run(node.participant.receive(message, from: endpoint, at: node.loop.now))
            if case .ack(let ack) = message { node.links.note(ack, from: endpoint) }
            if case .ping(let ping) = message, ping.wantsLane {
                node.lanes.offer(of: ping.sourceNode) { $0.lanes.detours.dialBack(after: ping) }
            }
        }
        if node.tester.isRunning, !packet.messages.isEmpty { node.tester.hear(from: endpoint) }
        isReadingCompound = false
        node.evidence.noteContact(in: packet.messages, from: endpoint)
        guard !packet.drops.isEmpty else { return }
        if packet.messages.isEmpty { node.quarantine.noteMalformedPacket(from: source) }
        for drop in packet.drops {
            node.counters.drop("packet-\(drop.reason)")
            node.mismatches.note(drop, from: source)
            node.evidence.noteUnreadable(drop, from: endpoint)
            node.logger.debug(
                "packet dropped",
                metadata: ["from": "\(source)", "reason": "\(drop.reason)"]
            )
        }
    }

    /// Queues a framed packet, to be sent at the end of the turn.
    ///
    /// `copy` is given if the packet carries a copy of a message.
    func queue(_ bytes: [UInt8], to endpoint: Endpoint, for copy: PacketResult? = nil) {
        guard var address = node.zones.socketAddress(of: endpoint) else {
            return drop(copy, "send-unusable-address", .unusableAddress)
        }
        switch (socket.address, address) {
        case (.ipv6, .ipv4): address = address.mapped
        case (.ipv4, .ipv6):
            let failure = DeliveryFailure.unreachable(errno: Errno.familyNotSupported.code)
            return drop(copy, "send-other-address-family", failure)
        default: break
        }
        guard outbox.append((bytes, address), for: copy) else {
            return drop(copy, "send-outbox-full", .overloaded)
        }
    }

    /// Frames, counts and queues an encoded ping, without broadcasts.
    func queue(ping: [UInt8], to endpoint: Endpoint) {
        node.counters.messages.add(.sent, .packet, .ping)
        queue(node.framing.packetEncoder.encode(ping, checksum: false), to: endpoint)
    }

    private func drop(_ copy: PacketResult?, _ reason: String, _ failure: DeliveryFailure) {
        node.counters.drop(reason)
        copy?.fulfil(failure)
    }

    /// Sends the queued packets in batches.
    func flush() {
        guard !outbox.isEmpty else { return }
        let copies = outbox.depart()
        defer { outbox.clear() }
        var refused: [SocketAddress] = []
        socket.send(outbox.departing) { index, outcome in
            let (bytes, address) = outbox.departing[index]
            var failure: DeliveryFailure?
            switch outcome {
            case .sent:
                node.counters[.packetsSent] += 1
                node.counters[.packetBytesSent] += UInt64(bytes.count)
            case .dropped:
                node.counters.drop("send-buffer-full")
                failure = .overloaded
            case .failed(let error):
                node.counters.drop("send-failed")
                failure = StreamFailure.dial(error).delivery
                if error.isRemotesFault { refused.append(address) }
            }
            copies[index]?.fulfil(failure)
        }
        for address in refused {
            node.run(node.participant.packetRefused(by: Endpoint(address), at: node.loop.now))
        }
        if !outbox.isEmpty { node.scheduleFlush() }
    }
}

/// Takes why the system has not taken the packet with a copy of a message, or `nil` if it has.
typealias PacketResult = Promise<DeliveryFailure?>

/// Packets that wait for the end of the turn.
private struct PacketOutbox {
    typealias Packet = (bytes: [UInt8], to: SocketAddress)

    /// Packets that one turn may send; further ones are dropped.
    private static let limit = 4_096

    private var waiting: [Packet] = []
    /// The copies of messages among `waiting`, by their indices in it.
    private var copies: [Int: PacketResult] = [:]
    /// Packets that are being sent.
    private(set) var departing: [Packet] = []

    var isEmpty: Bool { waiting.isEmpty }

    /// Returns `false` if there is no room.
    mutating func append(_ packet: Packet, for copy: PacketResult?) -> Bool {
        guard waiting.count < Self.limit else { return false }
        if let copy { copies[waiting.count] = copy }
        waiting.append(packet)
        return true
    }

    /// Moves the waiting packets to `departing`; `clear()` follows when they are sent.
    ///
    /// - Returns: the copies of messages among them, by their indices in `departing`.
    mutating func depart() -> [Int: PacketResult] {
        // Two arrays take turns, so that no turn allocates a new one.
        swap(&waiting, &departing)
        defer { copies = [:] }
        return copies
    }

    mutating func clear() { departing.removeAll(keepingCapacity: true) }
}
