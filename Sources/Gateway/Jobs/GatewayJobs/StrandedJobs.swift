// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue
import Synchronization

/// Decides when workers ask the members that hand their jobs over.
///
/// While the holders have no room, such a member keeps its jobs, and no holder knows of them.
final class StrandedJobs: Sendable {
    private enum Search {
        case found(at: String)
        case fruitless(until: Instant)
    }

    /// Members that one search asks.
    private static let memberLimit: Int = 4
    private static let pause: Duration = .seconds(1)
    /// Queues that are remembered; above it all are forgotten.
    private static let queueLimit: Int = 10_000

    private let searches = Mutex<[String: Search]>([:])

    /// The member that had jobs at the last search, and is asked before the holders.
    func source(of queue: String) -> String? {
        if case .found(let member) = searches.withLock({ $0[queue] }) { member } else { nil }
    }

    /// Returns the members to ask; none if a search has just begun.
    func beginSearch(in queue: String, among members: QueueMembers, at now: Instant) -> [String] {
        let draining: [String] = members.holding.isEmpty ? [] : members.draining
        guard !draining.isEmpty else { return [] }
        return searches.withLock { searches in
            if case .fruitless(let end) = searches[queue], now < end { return [] }
            if searches.count >= Self.queueLimit { searches = [:] }
            searches[queue] = .fruitless(until: now + Self.pause)
            return QueueMembers.owners(Self.memberLimit, of: queue, among: draining)
        }
    }

    /// `member` is `nil` if the source has no more jobs.
    func note(source member: String?, of queue: String) {
        searches.withLock { $0[queue] = member.map(Search.found) }
    }
}
