// SPDX-License-Identifier: Apache-2.0

import Determinism
import OutboxProtocol

/// The outbox of a simulated journal, as a value that can be copied and put back.
///
/// It follows the operations in `Journal/Outbox`. A message's payload is its serial number.
struct SenderDisk {
    struct Row {
        var message: OutboxMessage
        var due: Instant
    }

    /// The waiting messages, by rising number.
    private(set) var rows: [Row] = []
    private(set) var identity: UInt64 = 0
    private let journal: UInt64
    private var run: UInt64 = 0
    private var next: UInt64 = 1

    /// - `journal`: differs from that of every other disk.
    init(journal: UInt64) { self.journal = journal }

    /// Opens the journal for a new process.
    mutating func open(random: UInt64) {
        run += 1
        renewIdentity(from: next, random: random)
    }

    mutating func post(_ serial: Int, to recipient: String, topic: String?, at now: Instant) {
        let message = OutboxMessage(
            identity: identity,
            number: next,
            recipient: recipient,
            message: "",
            attempts: 0,
            topic: topic,
            payload: [UInt8(serial >> 8), UInt8(serial & 0xFF)]
        )
        rows.append(Row(message: message, due: now))
        next += 1
    }

    /// Carries out a request, other than `sendAlone`.
    mutating func answer(_ request: DeliveryTask, for name: String, at now: Instant)
        -> DeliveryTask.Answer
    {
        switch request {
        case .read(let previous, let limit, var room):
            var messages: [OutboxMessage] = []
            for row in rows where row.message.number > previous && row.message.recipient == name {
                guard messages.count < limit, room > 0, row.due <= now,
                    row.message.identity == (messages.first ?? row.message).identity
                else { break }
                messages.append(row.message)
                room -= row.message.payload.count + (row.message.topic?.utf8.count ?? 0)
            }
            return .messages(messages)
        case .findNextAttempt:
            let oldest = rows.first { $0.message.recipient == name }
            return .nextAttempt(in: oldest.map { max(.zero, $0.due - now) })
        case .complete(let messages, _):
            let numbers = messages.map(\.number)
            rows.removeAll { numbers.contains($0.message.number) }
        case .postpone(let number, let time):
            guard let index = rows.firstIndex(where: { $0.message.number == number }) else { break }
            rows[index].message.attempts += 1
            rows[index].due = now + time
        case .renewIdentity(let number, let random): renewIdentity(from: number, random: random)
        case .sendAlone: return .failed
        }
        return .stored
    }

    private mutating func renewIdentity(from number: UInt64, random: UInt64) {
        identity = OutboxIdentity.make(journal: journal, run: run, random: random)
        for index in rows.indices where rows[index].message.number >= number {
            rows[index].message.identity = identity
        }
    }
}

extension OutboxMessage {
    /// The place of a simulated message among all that were posted, on any disk.
    var serial: Int { Int(payload[0]) << 8 | Int(payload[1]) }
}
