// SPDX-License-Identifier: Apache-2.0

/// A message as the journal stores it.
package struct JournalMessage: Equatable, Sendable {
    /// Milliseconds since 1970-01-01T00:00:00Z, by the local clock.
    package var receivedAtUnixMilliseconds: Int64
    /// The name of the sender, if the message says it.
    package var sender: String?
    /// How the message came; the journal stores this word as it is.
    package var carrier: String
    package var topic: String?
    /// The payload, which may share the buffer of the messages that came with it.
    package var content: ArraySlice<UInt8>
    /// Whether the message is owed to no reader; a durable one is never stored as transient.
    package var isTransient: Bool
    /// Whether the message has failed its checksum; it then has no payload, and no reader gets it.
    package private(set) var isDamaged: Bool = false

    package init(
        receivedAtUnixMilliseconds: Int64,
        sender: String?,
        carrier: String,
        topic: String? = nil,
        payload: [UInt8],
        isTransient: Bool = false
    ) {
        self.receivedAtUnixMilliseconds = receivedAtUnixMilliseconds
        self.sender = sender
        self.carrier = carrier
        self.topic = topic
        content = payload[...]
        self.isTransient = isTransient
    }

    /// A copy, unless `content` has its buffer alone.
    package var payload: [UInt8] {
        get { Array(content) }
        set { content = newValue[...] }
    }

    mutating func markDamaged() {
        isDamaged = true
        content = []
    }

    /// Bytes that the message counts for: its fields and 64 for the row.
    var size: Int {
        content.count + (sender?.utf8.count ?? 0) + carrier.utf8.count + (topic?.utf8.count ?? 0)
            + 64
    }
}

extension JournalMessage {
    /// Reads the columns received, sender, carrier, payload, beginning at `column`.
    init(_ row: StoredRow, from column: Int, isTransient: Bool = false) throws(StorageFailure) {
        self.init(
            receivedAtUnixMilliseconds: try row.integer(column),
            sender: try row.optionalName(column + 1),
            carrier: try row.name(column + 2),
            payload: try row.bytes(column + 3),
            isTransient: isTransient
        )
    }

    /// The values of the columns received, sender, carrier, payload.
    var values: [StoredValue] {
        [
            .integer(receivedAtUnixMilliseconds), .name(sender), .name(carrier), .bytes(payload),
        ]
    }
}

/// Consecutive messages of the inbox.
package struct JournalPage: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package var sequence: UInt64
        package var message: JournalMessage
    }

    package var entries: [Entry] = []
    /// Where the next page begins: the number of the first message after this page.
    package var next: UInt64
    /// The number of the oldest stored message; of the next message if the inbox is empty.
    package var oldest: UInt64
    /// The number of the first message that this inbox ever had or will have.
    package var first: UInt64
    /// The highest number among the wanted messages that were deleted; below `first` if none was.
    package var deleted: UInt64
}

/// Whether a received message was stored.
package enum AppendResult: Equatable, Sendable {
    /// It is in the inbox under this number.
    case stored(sequence: UInt64)
    /// It had been received before, or a later message of its stream had.
    case repeated
    /// It is durable, and the inbox is full; its sender must keep it.
    case refused
}
