// SPDX-License-Identifier: Apache-2.0

import DequeModule
import GatewayCluster
import Memberlist
import MessageBuffers

/// The user events of this run that a member still lacks, and how far each member has come.
struct EventQueue: Sendable {
    /// How many events are kept for members that are away or slow: 64 MiB of the largest.
    static let limit = 4_096

    /// Removed members that are remembered; above it all are forgotten.
    private static let removedLimit: Int = 1_000

    private struct Recipient: Sendable {
        /// The number of the last entry that the member has, or need not get.
        var confirmed: UInt64
        var isPresent: Bool
    }

    /// Tells the recipients that the numbers of another run have ended.
    let identity: UInt64
    /// The newest entries, encoded; the last of them has the number `last`.
    private var entries: Deque<[UInt8]> = []
    private(set) var last: UInt64 = 0
    private var recipients: [String: Recipient] = [:]
    /// How far the members had come that are no longer listed; one that was only frozen returns.
    private var removed: [String: UInt64] = [:]
    private var rosterVersion: UInt64?

    init(identity: UInt64) { self.identity = identity }

    /// The recipients that are alive or suspect.
    var presentCount: Int { recipients.values.count(where: \.isPresent) }
    /// Whether a member lacks entries, also one that is away.
    var isOwing: Bool { recipients.values.contains { $0.confirmed < last } }
    /// Whether a member that is alive or suspect lacks entries.
    var isSending: Bool { recipients.values.contains(where: isDue) }
    /// The members that are alive or suspect, and lack entries.
    var due: [String] { recipients.compactMap { isDue($0.value) ? $0.key : nil } }

    private func isDue(_ recipient: Recipient) -> Bool {
        recipient.isPresent && recipient.confirmed < last
    }

    /// Makes the other members with lanes the recipients, in any state; a new one gets no earlier
    /// entries.
    mutating func follow(_ roster: MemberSnapshot) {
        guard rosterVersion.map({ $0 < roster.version }) ?? true else { return }
        rosterVersion = roster.version
        let known = recipients
        recipients = [:]
        for member in roster.members where !roster.isLocal(member) && member.hasLanes {
            var recipient =
                known[member.name]
                ?? Recipient(
                    confirmed: removed.removeValue(forKey: member.name) ?? last,
                    isPresent: false
                )
            recipient.isPresent = member.isPresent
            recipients[member.name] = recipient
        }
        if removed.count > Self.removedLimit { removed = [:] }
        for (name, former) in known where recipients[name] == nil {
            removed[name] = former.confirmed
        }
    }

    /// Appends an entry, and drops those that all have, and the oldest if there is no room.
    mutating func append(_ entry: EventEntry) {
        let confirmed = recipients.values.lazy.map(\.confirmed).min() ?? last
        let kept = Int(min(last - confirmed, UInt64(Self.limit - 1)))
        entries.removeFirst(max(0, entries.count - kept))
        entries.append(entry.bytes)
        last += 1
    }

    /// The next entries for a member; `nil` if it has all, or is away.
    func nextBatch(for name: String) -> OutboxBatch? {
        guard let recipient = recipients[name], isDue(recipient) else { return nil }
        let oldest = last - UInt64(entries.count) + 1
        var batch = OutboxBatch(identity: identity, entries: [])
        if recipient.confirmed + 1 < oldest {
            batch.entries.append(.init(number: oldest - 1, payload: EventEntry.dropped.bytes))
        }
        var number = max(recipient.confirmed + 1, oldest)
        var bytes = 0
        while number <= last, batch.entries.count < OutboxBatch.entries,
            bytes < OutboxBatch.payloadBytes
        {
            let entry = entries[Int(number - oldest)]
            batch.entries.append(.init(number: number, payload: entry))
            bytes += entry.count
            number += 1
        }
        return batch
    }

    /// Notes that a member has the entries up to `number`, or need not get them.
    mutating func confirm(_ number: UInt64, of name: String) {
        guard let confirmed = recipients[name]?.confirmed else { return }
        recipients[name]?.confirmed = max(confirmed, number)
    }
}
