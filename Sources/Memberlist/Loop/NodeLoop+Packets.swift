// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Messaging
import Reactor
import Wire
import WireSecurity

/// Receives and sends packets.
extension NodeLoop {
    /// Datagrams read in one turn; what is left makes the socket ready again.
    private static let datagramsPerTurn = 8 * DatagramSocket.batch

    func receivePackets() {
        var taken = 0
        while taken < Self.datagramsPerTurn {
            do throws(Errno) {
                let count = try packets.receive { bytes, source in receive(bytes, from: source) }
                taken += count
                if count < DatagramSocket.batch { break }
            } catch {
                // The ICMP answer to an earlier packet. It does not name the destination, but the
                // probe that sent the packet will time out.
                counters.drop("packet-socket-error")
                taken += 1
            }
        }
        if taken > 0 { scheduleFlush() }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer, from source: SocketAddress) {
        counters[.packetsReceived] += 1
        counters[.packetBytesReceived] += UInt64(bytes.count)
        guard !bytes.isEmpty else { return }
        let endpoint = Endpoint(source)
        guard !refusesPackets(from: endpoint.address) else { return }
        zones.met(source)
        let packet = framing.packetDecoder.decode(bytes)
        isReadingCompound = packet.isCompound
        if packet.isCompound { counters.messages.add(.received, .packet, .compound) }
        for message in packet.messages {
            counters.messages.add(.received, .packet, message.type)
            run(participant.receive(message, from: endpoint, at: loop.now))
        }
        isReadingCompound = false
        if silence.isWatching { noteContact(in: packet.messages, from: endpoint) }
        guard !packet.drops.isEmpty else { return }
        if packet.messages.isEmpty { notePacketNonsense(from: source) }
        for drop in packet.drops {
            counters.drop("packet-\(drop.reason)")
            noteMismatch(of: drop, source)
            noteUnreadable(drop, from: endpoint)
            logger.debug(
                "packet dropped",
                metadata: ["from": "\(source)", "reason": "\(drop.reason)"]
            )
        }
    }

    /// Queues a framed packet, to be sent at the end of the turn.
    ///
    /// `copy` is the copy of a message that the packet carries; it is told whether the system has
    /// taken the packet.
    func queue(_ bytes: [UInt8], to endpoint: Endpoint, for copy: MessageCopy? = nil) {
        guard var address = zones.socketAddress(of: endpoint) else {
            return drop(copy, "send-unusable-address", .unusableAddress)
        }
        switch (packets.address, address) {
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

    private func drop(_ copy: MessageCopy?, _ reason: String, _ failure: DeliveryFailure) {
        counters.drop(reason)
        copy?.update(.failed, failure)
    }

    /// Sends the queued packets in batches.
    func flushPackets() {
        guard !outbox.isEmpty else { return }
        let copies = outbox.depart()
        defer { outbox.clear() }
        var refused: [SocketAddress] = []
        var outcomes: [(copy: MessageCopy, failure: DeliveryFailure?)] = []
        packets.send(outbox.departing) { index, outcome in
            let (bytes, address) = outbox.departing[index]
            var failure: DeliveryFailure?
            switch outcome {
            case .sent:
                counters[.packetsSent] += 1
                counters[.packetBytesSent] += UInt64(bytes.count)
            case .dropped:
                counters.drop("send-buffer-full")
                failure = .overloaded
            case .failed(let error):
                counters.drop("send-failed")
                failure = StreamFailure.dial(error).delivery
                if error.isRemotesFault { refused.append(address) }
            }
            if let copy = copies[index] { outcomes.append((copy, failure)) }
        }
        for address in refused {
            run(participant.packetRefused(by: Endpoint(address), at: loop.now))
        }
        // Only now: a message that is complete may have its sender send the next one.
        for (copy, failure) in outcomes { copy.update(failure == nil ? .sent : .failed, failure) }
        if !outbox.isEmpty { scheduleFlush() }
    }
}

/// Packets that wait for the end of the turn.
struct PacketOutbox {
    typealias Packet = (bytes: [UInt8], to: SocketAddress)

    /// Packets that one turn may send; further ones are dropped.
    private static let limit = 4_096

    private var waiting: [Packet] = []
    /// The copies of messages among `waiting`, by their places in it.
    private var copies: [Int: MessageCopy] = [:]
    /// Packets that are being sent.
    private(set) var departing: [Packet] = []

    var isEmpty: Bool { waiting.isEmpty }

    /// Returns `false` if there is no room.
    mutating func append(_ packet: Packet, for copy: MessageCopy?) -> Bool {
        guard waiting.count < Self.limit else { return false }
        if let copy { copies[waiting.count] = copy }
        waiting.append(packet)
        return true
    }

    /// Moves the waiting packets to `departing`; `clear()` follows when they are sent.
    ///
    /// - Returns: the copies of messages among them, by their places in `departing`.
    mutating func depart() -> [Int: MessageCopy] {
        // Two arrays take turns, so that no turn allocates a new one.
        swap(&waiting, &departing)
        defer { copies = [:] }
        return copies
    }

    mutating func clear() { departing.removeAll(keepingCapacity: true) }
}

/// Calls `receivePackets()` when the packet socket has datagrams.
final class PacketReader: ReadinessHandler {
    private unowned let node: NodeLoop

    init(_ node: NodeLoop) { self.node = node }

    func ready(_ readiness: Readiness) { node.receivePackets() }
}

/// The layers around every message of a node: label, encryption, checksum and compression.
///
/// A change of the keys makes a new value. Open streams keep the one that they began with.
struct Framing: Sendable {
    let packetDecoder: PacketDecoder
    let packetEncoder: PacketEncoder
    let streamEncoder: StreamEncoder
    let lanes: LaneFraming
    let laneKeys: LaneKeyNames
    private let label: [UInt8]
    private let skipsInboundLabelCheck: Bool
    private let encryption: Encryption?

    /// - Parameters:
    ///   - settings: label, compression, and the two switches of encryption.
    ///   - keyring: an empty ring turns encryption off.
    ///   - protocolVersion: version 1 pads what it encrypts (protocol §5.2).
    init(_ settings: NodeSettings, _ keyring: Keyring, protocolVersion: UInt8) {
        let cipher = KeyringCipher(keyring, version: protocolVersion == 1 ? .padded : .bare)
        encryption = cipher.map {
            Encryption(
                $0,
                verifyIncoming: settings.verifyIncoming,
                verifyOutgoing: settings.verifyOutgoing
            )
        }
        label = settings.label
        skipsInboundLabelCheck = settings.skipInboundLabelCheck
        packetDecoder = PacketDecoder(
            label: label,
            encryption: encryption,
            skipInboundLabelCheck: skipsInboundLabelCheck
        )
        packetEncoder = PacketEncoder(
            label: label,
            compression: settings.compression,
            encryption: encryption
        )
        streamEncoder = StreamEncoder(
            label: label,
            compression: settings.compression,
            encryption: encryption
        )
        let laneCipher = KeyringLaneKeys(keyring)
        lanes = LaneFraming(
            label: label,
            cipher: cipher.flatMap { cipher in laneCipher.map { (cipher, $0) } },
            skipInboundLabelCheck: skipsInboundLabelCheck
        )
        laneKeys = LaneKeyNames(laneCipher)
    }

    func streamDecoder(_ side: StreamDecoder.Side, limits: StreamLimits) -> StreamDecoder {
        StreamDecoder(
            side: side,
            label: label,
            encryption: encryption,
            skipInboundLabelCheck: skipsInboundLabelCheck,
            limits: limits
        )
    }
}

/// The names by which lanes refer to the keys of a ring; 0 stands for no encryption.
struct LaneKeyNames: Sendable {
    let primary: UInt64
    let all: Set<UInt64>

    /// - Parameter keys: `nil` for an empty ring.
    init(_ keys: KeyringLaneKeys?) {
        primary = keys?.primary ?? 0
        all = keys?.names ?? [0]
    }
}

/// Decides whose packets and streams are dropped unread, because they sent only nonsense.
///
/// The source of a packet is easily forged. So packets from the address of a member, in any state,
/// are always read: otherwise a forger could silence that member. The source of a stream is proven
/// by the TCP handshake, so nonsense in packets does not count against an address's streams, over
/// which a stranger becomes a member. Streams from members' addresses are always read too, because
/// other nodes may share the address.
struct QuarantinePolicy {
    /// The shortest time between two rebuilds of `memberAddresses`.
    private static let refresh = Duration.seconds(1)

    var packets = Quarantine()
    var streams = Quarantine()
    /// The addresses of all members when the member table had `version`.
    private var memberAddresses: Set<AddressBytes> = []
    private var version: UInt64?
    private var refreshedAt = Instant.origin

    mutating func refusesPackets(
        from source: AddressBytes,
        _ participant: borrowing Participant,
        at now: Instant
    ) -> Bool {
        packets.holds(source, at: now) && !isMember(source, participant, at: now)
    }

    mutating func refusesStreams(
        from source: AddressBytes,
        _ participant: borrowing Participant,
        at now: Instant
    ) -> Bool {
        streams.holds(source, at: now) && !isMember(source, participant, at: now)
    }

    /// Ends every quarantine: after a change of the keys, former nonsense may be readable.
    mutating func releaseAll() {
        packets.releaseAll()
        streams.releaseAll()
    }

    /// Whether a member has this address.
    ///
    /// This runs for each packet of a source in quarantine, so it reads a set instead of the table.
    private mutating func isMember(
        _ source: AddressBytes,
        _ participant: borrowing Participant,
        at now: Instant
    ) -> Bool {
        let isOutdated = version != participant.tableVersion
        if isOutdated, version == nil || now - refreshedAt >= Self.refresh {
            memberAddresses = Set(participant.members.lazy.map(\.endpoint.address.unmapped))
            version = participant.tableVersion
            refreshedAt = now
        }
        return memberAddresses.contains(source.unmapped)
    }
}

extension NodeLoop {
    /// Whether to drop a packet unread.
    func refusesPackets(from source: AddressBytes) -> Bool {
        guard !quarantine.packets.isEmpty,
            quarantine.refusesPackets(from: source, participant, at: loop.now)
        else { return false }
        counters.drop("packet-quarantined")
        return true
    }

    /// Whether to close a stream unread.
    func refusesStreams(from peer: SocketAddress) -> Bool {
        guard !quarantine.streams.isEmpty,
            quarantine.refusesStreams(from: Endpoint(peer).address, participant, at: loop.now)
        else { return false }
        counters.drop("stream-quarantined")
        return true
    }

    /// Counts a packet in which no message could be read.
    func notePacketNonsense(from peer: SocketAddress) {
        let isTooMuch = quarantine.packets.note(Endpoint(peer).address, at: loop.now)
        if isTooMuch { logQuarantine(of: peer, "packets") }
    }

    /// Counts a stream in which no request could be read, or not in time.
    func noteStreamNonsense(
        from peer: SocketAddress,
        _ weight: Quarantine.Weight = .malformed
    ) {
        let isTooMuch = quarantine.streams.note(Endpoint(peer).address, weight, at: loop.now)
        if isTooMuch { logQuarantine(of: peer, "streams") }
    }

    private func logQuarantine(of peer: SocketAddress, _ what: String) {
        counters[.quarantines] += 1
        guard let suppressed = logLimiter.allows(.quarantine, at: loop.now) else { return }
        logger.notice(
            "a peer sends malformed packets, and is ignored for 30 s unless it is a member",
            metadata: [
                "peer": "\(peer)", "by": "\(what)", "for": "\(Quarantine.term)",
                "repeated": "\(suppressed)",
            ]
        )
    }
}
