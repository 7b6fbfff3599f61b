// SPDX-License-Identifier: Apache-2.0

import TextForms

/// How far each peer's streams of numbered messages have come, to recognise repeated messages.
///
/// `JournalOperation.receive` advances a stream with each message that it stores.
extension JournalOperation {
    /// Returns the last stored position of each peer's lane, the latest first.
    package static func lanePositions(limit: Int) -> Self where Answer == [StreamPosition] {
        .reading { journal throws(StorageFailure) in
            var positions: [StreamPosition] = []
            try journal.connection.each(
                """
                SELECT peer, stream, highest FROM stream WHERE length(stream) = 17
                ORDER BY heard DESC
                """
            ) { row throws(StorageFailure) in
                guard let stream = SenderStream(try row.bytes(1)) else {
                    throw .malformed("a stream has no kind")
                }
                positions.append(
                    StreamPosition(
                        peer: try row.name(0),
                        stream: stream,
                        sequence: try row.number(2)
                    )
                )
                return positions.count < limit
            }
            return positions
        }
    }

    /// Returns the last stored position of each outbox that a peer has had, the latest first.
    package static func outboxPositions(of peer: String) -> Self where Answer == [StreamPosition] {
        .reading { journal throws(StorageFailure) in
            var positions: [StreamPosition] = []
            let rows = try journal.connection.rows(
                """
                SELECT stream, highest FROM stream WHERE peer = ? AND length(stream) = 9
                ORDER BY heard DESC
                """,
                [.name(peer)]
            )
            for row in rows {
                guard let stream = SenderStream(try row.bytes(0)) else {
                    throw .malformed("a stream has no kind")
                }
                positions.append(
                    StreamPosition(peer: peer, stream: stream, sequence: try row.number(1))
                )
            }
            return positions
        }
    }
}

/// Advances streams for the messages of one operation.
///
/// Of consecutive messages of one stream, it stores only the first position and the last. Storing
/// each would take two more statements for each message.
struct StreamCursor {
    /// The position of the last new message.
    private var latest: StreamPosition?
    private var isSaved = true

    /// - Returns: false if this or a later message of the stream was received before.
    mutating func advance(
        to position: StreamPosition,
        in journal: inout JournalTransaction
    ) throws(StorageFailure) -> Bool {
        if let previous = latest, previous.isOfSameStream(as: position) {
            guard previous.sequence < position.sequence else { return false }
            latest = position
            isSaved = false
            return true
        }
        try save(in: &journal)
        guard try journal.advanceStream(to: position) else { return false }
        latest = position
        return true
    }

    /// Whether this or a later message of the stream was received before.
    func hasHad(_ position: StreamPosition, in journal: JournalTransaction)
        throws(StorageFailure) -> Bool
    {
        let isLatest = latest?.isOfSameStream(as: position) == true
        let highest = try isLatest ? latest?.sequence : journal.highest(in: position)
        return highest.map { $0 >= position.sequence } ?? false
    }

    /// Stores the last position; call it before the operation ends.
    mutating func save(in journal: inout JournalTransaction) throws(StorageFailure) {
        guard !isSaved, let latest else { return }
        _ = try journal.advanceStream(to: latest)
        isSaved = true
    }
}

extension JournalTransaction {
    /// The highest number that is stored of a position's stream.
    fileprivate func highest(in position: StreamPosition) throws(StorageFailure) -> UInt64? {
        try connection.row(
            "SELECT highest FROM stream WHERE peer = ? AND stream = ?",
            [.name(position.peer), .bytes(position.stream.bytes)]
        )?.number(0)
    }

    /// Stores the position of a message that has just come.
    ///
    /// - Returns: false, and nothing is stored, if this or a later message of the stream was
    ///   received before.
    fileprivate mutating func advanceStream(
        to position: StreamPosition
    ) throws(StorageFailure) -> Bool {
        // Numbers from 2^63 on are stored as negative ones, and are higher than all others.
        let sql: String = """
            UPDATE OR FAIL stream SET highest = ?1, heard = ?2 WHERE peer = ?3 AND stream = ?4
            AND (highest < 0, highest) < (?1 < 0, ?1)
            """
        try connection.run(sql) { [now] in
            $0.add(number: position.sequence)
            $0.add(integer: now)
            $0.add(name: position.peer)
            $0.add(bytes: position.stream.bytes)
        }
        guard connection.changes == 0 else { return true }
        guard try highest(in: position) == nil else { return false }
        let key: [StoredValue] = [.name(position.peer), .bytes(position.stream.bytes)]
        if case .lane = position.stream { try deleteLane(of: position.peer) }
        try makeRoom(forStreamOf: position.peer)
        try connection.run(
            "INSERT INTO stream (peer, stream, highest, heard) VALUES (?, ?, ?, ?)",
            key + [.number(position.sequence), .integer(now)]
        )
        state.streams += 1
        return true
    }

    /// Deletes the peer's former lane: a peer that begins a new lane sends nothing more on it.
    private mutating func deleteLane(of peer: String) throws(StorageFailure) {
        try connection.run(
            "DELETE FROM stream WHERE peer = ? AND length(stream) = 17",
            [.name(peer)]
        )
        state.streams -= connection.changes
    }

    private mutating func makeRoom(forStreamOf peer: String) throws(StorageFailure) {
        let own = try connection.rows(
            "SELECT stream FROM stream WHERE peer = ? ORDER BY heard DESC, stream",
            [.name(peer)]
        )
        for row in own.dropFirst(max(0, limits.streamsPerPeer - 1)) {
            try connection.run(
                "DELETE FROM stream WHERE peer = ? AND stream = ?",
                [.name(peer), .bytes(try row.bytes(0))]
            )
            state.streams -= connection.changes
        }
        guard state.streams >= limits.streams else { return }
        try connection.run(
            """
            DELETE FROM stream WHERE (peer, stream) IN
            (SELECT peer, stream FROM stream ORDER BY heard, peer, stream LIMIT ?)
            """,
            [.count(state.streams - limits.streams + 1)]
        )
        state.streams -= connection.changes
    }
}

/// The place of a message in the stream of a peer, by which a repeated message is recognised.
package struct StreamPosition: Hashable, Sendable {
    package var peer: String
    package var stream: SenderStream
    /// Grows from message to message of the stream; it may skip numbers.
    package var sequence: UInt64

    package init(peer: String, stream: SenderStream, sequence: UInt64) {
        self.peer = peer
        self.stream = stream
        self.sequence = sequence
    }

    /// Compares the names byte by byte, as the table does.
    fileprivate func isOfSameStream(as other: StreamPosition) -> Bool {
        stream == other.stream && peer.hasSameBytes(as: other.peer)
    }
}

/// A sequence of numbered messages from one peer.
package enum SenderStream: Hashable, Sendable {
    /// A lane, named by the sender's life on it (docs/internals/lane-protocol.md §3). A peer has
    /// one lane at a time.
    case lane(high: UInt64, low: UInt64)
    /// An outbox, named by its identity (`OutboxIdentity`).
    case outbox(UInt64)
}

extension SenderStream {
    /// The stored form: a letter and the numbers, big-endian.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(17)
        switch self {
        case .lane(let high, let low):
            bytes.append(Self.laneLetter)
            withUnsafeBytes(of: (high.bigEndian, low.bigEndian)) { bytes += $0 }
        case .outbox(let identity):
            bytes.append(Self.outboxLetter)
            withUnsafeBytes(of: identity.bigEndian) { bytes += $0 }
        }
        return bytes
    }

    /// Reads the stored form; `nil` for any other bytes.
    init?(_ bytes: [UInt8]) {
        switch (bytes.first, bytes.count) {
        case (Self.laneLetter, 17):
            self = .lane(high: Self.number(bytes[1..<9]), low: Self.number(bytes[9..<17]))
        case (Self.outboxLetter, 9): self = .outbox(Self.number(bytes[1..<9]))
        default: return nil
        }
    }

    private static let laneLetter = UInt8(ascii: "L")
    private static let outboxLetter = UInt8(ascii: "O")

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}
