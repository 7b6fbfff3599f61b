// SPDX-License-Identifier: Apache-2.0

/// How far user events have come, so that a restart neither repeats them nor hides their loss.
///
/// The events themselves are not stored. The table `event_mark` has a row for each sender.
package struct EventMarks: Equatable, Sendable {
    /// How far the events of one run of another member have come.
    package struct Position: Equatable, Sendable {
        /// The identity of that run's outbox.
        package var outbox: UInt64
        /// The number of the last event that has come.
        package var highest: UInt64

        package init(outbox: UInt64, highest: UInt64) {
            self.outbox = outbox
            self.highest = highest
        }
    }

    /// The Lamport time after the latest Serf event that was delivered.
    package var nextSerfTime: UInt64?
    /// The identity of this node's latest outbox of events, if a member may lack some of them.
    package var unfinishedOutbox: UInt64?
    /// By the names of the senders.
    package var positions: [String: Position] = [:]

    package init() {}

    /// The names of the single marks in the table `number`.
    fileprivate enum Row {
        static let serfTime = "events of serf"
        static let outbox = "events outbox"
    }
}

/// `GatewayMessages/Events` performs these operations.
extension JournalOperation {
    private typealias Row = EventMarks.Row

    package static func eventMarks() -> Self where Answer == EventMarks {
        .reading { journal throws(StorageFailure) in
            var marks = EventMarks()
            marks.nextSerfTime = try journal.connection.number(Row.serfTime)
            marks.unfinishedOutbox = try journal.connection.number(Row.outbox)
            for row in try journal.connection.rows("SELECT sender, outbox, highest FROM event_mark")
            {
                marks.positions[try row.name(0)] = .init(
                    outbox: try row.number(1),
                    highest: try row.number(2)
                )
            }
            return marks
        }
    }

    /// Stores the time of the next Serf event, unless a later one is stored.
    package static func markSerfEvents(before time: UInt64) -> Self where Answer == Void {
        .writing(bytes: 32) { journal throws(StorageFailure) in
            guard try journal.connection.number(Row.serfTime) ?? 0 < time else { return }
            try journal.connection.setNumber(Row.serfTime, to: time)
        }
    }

    /// Stores the outbox whose events a member may lack; `nil` if all members have all.
    package static func markUnfinishedOutbox(_ identity: UInt64?) -> Self where Answer == Void {
        .writing(bytes: 32) { journal throws(StorageFailure) in
            if let identity { return try journal.connection.setNumber(Row.outbox, to: identity) }
            try journal.connection.run("DELETE FROM number WHERE name = ?", [.name(Row.outbox)])
        }
    }

    /// Stores how far the events of a member have come; `isOnly` forgets all other members.
    package static func markEvents(
        of sender: String,
        at position: EventMarks.Position,
        isOnly: Bool
    ) -> Self where Answer == Void {
        .writing(bytes: 32 + sender.utf8.count) { journal throws(StorageFailure) in
            if isOnly { try journal.connection.run("DELETE FROM event_mark") }
            try journal.connection.run(
                "INSERT OR REPLACE INTO event_mark (sender, outbox, highest) VALUES (?, ?, ?)",
                [.name(sender), .number(position.outbox), .number(position.highest)]
            )
        }
    }
}
