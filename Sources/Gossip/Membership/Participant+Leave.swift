// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Wire

/// Leaves the cluster, and changes this node's metadata (protocol §14).
extension Participant {
    /// Leaves the cluster.
    ///
    /// `.finished(.leave)` follows when the leave message was sent as often as it will be, or at
    /// once if no other member is alive or suspect. The node keeps answering and gossiping until
    /// its driver stops. If the other members know a `namesake`, they are told nothing, and
    /// `.finished(.leave)` follows at once.
    ///
    /// A second call returns `.finished(.leave)` if the first has finished, and nothing if it has
    /// not.
    package mutating func leave(at now: Instant) -> [Output] {
        guard !isLeaving else {
            if leaveFinished { complete(.leave) }
            return drain()
        }
        isLeaving = true
        guard namesake == nil else {
            setState(of: MemberTable.localSlot, to: .left, incarnation, at: now)
            outputs.append(.report(.left(local)))
            complete(.leave)
            return drain()
        }
        let hasActivePeers = table.hasActivePeers
        let message = Dead(incarnation: local.incarnation, node: name, from: name)
        declareDead(message, at: now, for: hasActivePeers ? .leave : nil)
        if !hasActivePeers { complete(.leave) }
        return drain()
    }

    /// Sends the leave message to a few different members at once; call this after `leave(at:)`.
    ///
    /// Gossip counts each copy, also one that is lost. All copies could go to one member that has
    /// just crashed, and the others would then find this node dead.
    package mutating func sendLeaveDirectly() -> [Output] {
        guard isLeaving, !leaveFinished else { return [] }
        let message = Dead(incarnation: local.incarnation, node: name, from: name).encoded()
        let picked = pickMembers(settings.gossipNodes) { $0.state($1) == .alive }
        // The watchers would take the end of this process for a crash.
        let watchers = ring.watched.compactMap(table.slot).filter { !picked.contains($0) }
        for slot in picked + watchers { sendPlain(message, to: table[slot]) }
        return drain()
    }

    /// The longest metadata that fits into one packet with the rest of the announcement.
    private func metadataLimit(for metadata: [UInt8]) -> Int {
        let most = MembershipSettings.maximumMetadata
        guard metadata.count <= most else { return most }
        var alive = announcement()
        alive.metadata = metadata
        let excess = leastPacketSpace(for: alive) - longestBroadcast
        return excess > 0 ? max(0, metadata.count - excess) : most
    }

    /// Bytes of the alive message with the longest incarnation.
    private func leastPacketSpace(for alive: Alive) -> Int {
        var alive = alive
        alive.incarnation = .unbeatable
        return Message.alive(alive).encoded().count
    }

    /// How many bytes too long this node's announcement would be for a packet if framing added
    /// `overhead` bytes; zero or less if it fits.
    package func packetShortage(overhead: Int) -> Int {
        leastPacketSpace(for: announcement()) - longestBroadcast
            + (overhead - settings.packetOverhead)
    }

    /// Gossips the same metadata under a higher incarnation, which is news to every member.
    package mutating func repeatAnnouncement() {
        guard !isLeaving else { return }
        raiseIncarnation(above: incarnation)
        updateAnnouncement()
        enqueueBroadcast(local.announcement, for: queue[about: name]?.operation)
    }

    /// Changes this node's metadata, and gossips it.
    ///
    /// `.finished(.updateMetadata)` follows with `request` as for `leave(at:)`, also if a newer
    /// update or a leave replaces this one.
    package mutating func updateMetadata(
        _ metadata: [UInt8],
        for request: RequestID,
        at now: Instant
    ) throws(UpdateRefusal) -> [Output] {
        guard !isLeaving else { throw .leaving }
        let limit = metadataLimit(for: metadata)
        guard metadata.count <= limit else {
            throw .metadataTooLong(bytes: metadata.count, limit: limit)
        }
        let changed = metadata != local.metadata
        raiseIncarnation(above: incarnation)
        updateAnnouncement { $0.metadata = metadata }
        let hasActivePeers = table.hasActivePeers
        let operation = Operation.updateMetadata(request)
        enqueueBroadcast(local.announcement, for: hasActivePeers ? operation : nil)
        if changed { outputs.append(.report(.updated(local))) }
        if !hasActivePeers { complete(operation) }
        return drain()
    }
}

package enum UpdateRefusal: Error, Equatable, Sendable {
    /// More bytes than `MembershipSettings.maximumMetadata`, or than fit into one packet with the
    /// rest of the announcement.
    case metadataTooLong(bytes: Int, limit: Int)
    case leaving
}
