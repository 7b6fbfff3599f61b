// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The clients that wait for the second copy of their jobs, or of a queue's settings.
struct WaitingSenders: Sendable {
    enum Subject: Sendable {
        case jobs(isRepeated: Bool)
        case settings(QueueSettings?)
    }

    private struct Sender: Sendable {
        let ticket: Holder.Ticket
        let queue: String
        let subject: Subject
        var uncopied: [JobSeries]
        /// Moves on while copies are made, up to `latest`.
        var end: Instant
        let latest: Instant
    }

    /// How long a sender waits while no copy is made: a member that is only slow still makes one.
    private static let copyTimeout: Duration = QueueBudget.call + QueueBudget.step

    private var senders: [Sender] = []

    var nextDeadline: Instant? { senders.lazy.map(\.end).min() }
    var uncopied: [JobSeries] { senders.flatMap(\.uncopied) }

    mutating func add(
        _ ticket: Holder.Ticket,
        of subject: Subject,
        in queue: String,
        awaiting ids: [JobSeries],
        at now: Instant
    ) {
        senders.append(
            Sender(
                ticket: ticket,
                queue: queue,
                subject: subject,
                uncopied: ids,
                end: now + Self.copyTimeout,
                latest: now + QueueBudget.copyLimit
            )
        )
    }

    mutating func note(copied: [JobSeries], at now: Instant) {
        guard !copied.isEmpty, !senders.isEmpty else { return }
        let ids = Set<Job.ID>(copied.flatMap(\.ids))
        for index in senders.indices {
            senders[index].uncopied = senders[index].uncopied.flatMap {
                $0.parts { !ids.contains($0) }
            }
            senders[index].end = min(now + Self.copyTimeout, senders[index].latest)
        }
    }

    /// Replies to the senders that have their copy, or will not get one.
    mutating func serve(at now: Instant, mayGetCopy: (_ queue: String) -> Bool) -> [Holder.Output] {
        var outputs: [Holder.Output] = []
        senders.removeAll { sender in
            guard sender.uncopied.isEmpty || sender.end <= now || !mayGetCopy(sender.queue) else {
                return false
            }
            let copies: Int = sender.uncopied.isEmpty ? 2 : 1
            let reply: QueueReply =
                switch sender.subject {
                case .jobs(let isRepeated): .added(copies: copies, isRepeated: isRepeated)
                case .settings(let values): .settings(values, copies: copies)
                }
            outputs.append(.reply(reply, to: sender.ticket))
            return true
        }
        return outputs
    }
}
