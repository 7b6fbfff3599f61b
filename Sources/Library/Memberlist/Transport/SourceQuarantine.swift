// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Reactor
import Wire

/// Ignores the sources of malformed packets and streams for a while, and reports that.
final class SourceQuarantine {
    private unowned let node: NodeLoop
    private var policy = QuarantinePolicy()
    private var logLimiter = LogRateLimiter()

    init(_ node: NodeLoop) { self.node = node }

    /// Sources whose packets are ignored at the moment.
    var packetSources: Int { policy.packets.quarantined(at: node.loop.now) }
    /// Sources whose streams are ignored at the moment.
    var streamSources: Int { policy.streams.quarantined(at: node.loop.now) }

    func releaseAll() { policy.releaseAll() }

    /// Whether to drop a packet unread.
    func refusesPackets(from source: AddressBytes) -> Bool {
        guard !policy.packets.isEmpty,
            policy.refusesPackets(from: source, node.participant, at: node.loop.now)
        else { return false }
        node.counters.drop("packet-quarantined")
        return true
    }

    /// Whether to close a stream unread.
    func refusesStreams(from peer: SocketAddress) -> Bool {
        guard !policy.streams.isEmpty,
            policy.refusesStreams(from: Endpoint(peer).address, node.participant, at: node.loop.now)
        else { return false }
        node.counters.drop("stream-quarantined")
        return true
    }

    /// Counts a packet in which no message could be read.
    func noteMalformedPacket(from peer: SocketAddress) {
        let isTooMuch = policy.packets.note(Endpoint(peer).address, at: node.loop.now)
        if isTooMuch { logQuarantine(of: peer, "packets") }
    }

    /// Counts a stream in which no request could be read, or not in time.
    func noteMalformedStream(
        from peer: SocketAddress,
        _ weight: Quarantine.Weight = .malformed
    ) {
        let isTooMuch = policy.streams.note(Endpoint(peer).address, weight, at: node.loop.now)
        if isTooMuch { logQuarantine(of: peer, "streams") }
    }

    private func logQuarantine(of peer: SocketAddress, _ what: String) {
        node.counters[.quarantines] += 1
        guard let suppressed = logLimiter.allows(.quarantine, at: node.loop.now) else { return }
        node.logger.notice(
            "a peer sends malformed packets, and is ignored for 30 s unless it is a member",
            metadata: [
                "peer": "\(peer)", "by": "\(what)", "for": "\(Quarantine.term)",
                "repeated": "\(suppressed)",
            ]
        )
    }
}

/// Decides whose packets and streams are dropped unread, because they sent only malformed ones.
///
/// The source of a packet is easily forged. So packets from the address of a member, in any state,
/// are always read: otherwise a forger could silence that member. The source of a stream is proven
/// by the TCP handshake, so malformed packets do not count against an address's streams, over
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

    /// Ends every quarantine: after a change of the keys, a malformed packet may be readable.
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
