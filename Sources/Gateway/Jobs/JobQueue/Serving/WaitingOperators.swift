// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The operators that wait until other members know of the jobs that were cancelled here.
struct WaitingOperators: Sendable {
    /// Less than a round, so that the reply can name a member that is slow.
    private static let timeout: Duration = QueueBudget.round / 2

    private var waits: [(ticket: Holder.Ticket, queue: String, start: Instant)] = []

    var nextDeadline: Instant? { waits.first.map { $0.start + Self.timeout } }

    mutating func add(_ ticket: Holder.Ticket, in queue: String, at now: Instant) {
        waits.append((ticket, queue, now))
    }

    /// Replies with the members that have not confirmed, once none of them is worth waiting for.
    mutating func serve(
        by replication: borrowing JobReplication,
        _ tally: JobTally,
        at now: Instant
    )
        -> [Holder.Output]
    {
        var outputs: [Holder.Output] = []
        for wait in exchange(&waits, with: []) {
            let members: QueueMembers = replication.members
            // Later cancellations of other operators do not count.
            let open: [String] = (tally.unconfirmedEnds[wait.queue] ?? [:]).keys.sorted().filter {
                members.members[$0]?.isRetired != true
                    && !replication.hasFlushed(to: $0, since: wait.start)
            }
            if open.contains(where: members.answers), now < wait.start + Self.timeout {
                waits.append(wait)
            } else {
                outputs.append(.reply(.outcomes(open.map { .ask($0) }), to: wait.ticket))
            }
        }
        return outputs
    }
}
