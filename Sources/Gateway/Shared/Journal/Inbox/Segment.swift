// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Consecutive messages of the inbox that came together, with one sender and one topic.
///
/// Their payloads share a row of the table `inbox`, which never changes. What changes is in a small
/// row of the table `segment`. So a batch costs a few statements, and not some for each message.
struct Segment: Equatable {
    /// Why the messages are stored.
    ///
    /// A segment goes from `owed` to `recent`, or from `durable` to `fetched`, and back if a new
    /// consumer needs it.
    enum Hold: Equatable {
        /// No reader needs them, and they are not durable; the oldest are deleted first.
        case recent
        /// No reader needs them, and they are durable. They are deleted in the order of `place`, so
        /// that a reader of old messages can ask for its last pages again.
        case fetched(place: Int64)
        /// They are not durable, and are not acknowledged or not fetched.
        case owed
        /// They are durable, and are not acknowledged or not fetched.
        case durable
    }

    /// The number of the first message that is not deleted.
    var first: UInt64
    /// The number of the last message, and the key of both rows.
    let last: UInt64
    /// The sum of `JournalMessage.size`.
    var size: Int
    let topic: String?
    let isDurable: Bool
    /// How many of the last messages wait for their first reader.
    var unread: Int
    var hold: Hold

    var count: Int { Int(last - first) + 1 }
    var amount: Amount { Amount(messages: count, bytes: size) }

    /// How many messages have this number or a higher one.
    func count(from number: UInt64) -> Int {
        Int(last + 1 - min(max(first, number), last + 1))
    }
}

extension Segment {
    static let select: String =
        "SELECT first, last, size, topic, durable, unread, hold FROM segment"

    init(_ row: CurrentRow) throws(StorageFailure) {
        first = try row.number(0)
        last = try row.number(1)
        size = try row.count(2)
        topic = try row.optionalName(3)
        isDurable = try row.integer(4) != 0
        unread = try row.count(5)
        hold = Hold(stored: try row.integer(6))
        guard first <= last, last < Int64.max, last - first < NewSegment.messageLimit,
            (0...count).contains(unread)
        else { throw .malformed("a segment of the inbox has impossible numbers") }
    }
}

extension Segment.Hold {
    init(stored: Int64) {
        self =
            switch stored {
            case -2: .durable
            case -1: .owed
            case 0: .recent
            default: .fetched(place: stored)
            }
    }

    var stored: StoredValue {
        switch self {
        case .durable: .integer(-2)
        case .owed: .integer(-1)
        case .recent: .integer(0)
        case .fetched(let place): .integer(place)
        }
    }
}

/// Collects the messages of a segment that is not stored yet.
struct NewSegment {
    static let messageLimit: Int = 256
    /// Bytes of the payloads, unless there is only one; reading a message reads all of them.
    private static let byteLimit: Int = 32 << 10

    let head: JournalMessage
    let first: UInt64
    let isDurable: Bool
    private(set) var amount: Amount
    /// Each payload after its length (2 bytes, big-endian); empty while there is only `head`.
    private var packed: [UInt8] = []
    /// Four bytes for each message, big-endian.
    private(set) var checksums: [UInt8] = []
    private let checksum: MessageChecksum

    init(_ message: JournalMessage, as number: UInt64, isDurable: Bool) {
        head = message
        first = number
        self.isDurable = isDurable
        amount = Amount(messages: 1, bytes: message.size)
        checksum = MessageChecksum(originOf: message)
        addChecksum(of: message.content, as: number)
    }

    var last: UInt64 { first + UInt64(amount.messages) - 1 }

    /// Whether the messages stay until they are read.
    ///
    /// Packets do not: no sender was told that they have arrived, and a cluster of other programs
    /// gossips them all day, with no reader here.
    var awaitsReader: Bool { isDurable || head.carrier != "packet" }

    /// The column `payload`; a single payload has no length, as in the formats before 4.
    var payloads: [UInt8] { packed.isEmpty ? head.payload : packed }

    /// Appends a message; false if it needs another segment.
    mutating func append(_ message: JournalMessage, as number: UInt64, isDurable: Bool) -> Bool {
        guard number == last + 1, isDurable == self.isDurable, amount.messages < Self.messageLimit,
            max(packed.count, head.content.count) + message.content.count <= Self.byteLimit,
            message.hasSameOrigin(as: head)
        else { return false }
        if packed.isEmpty { pack(head.content) }
        pack(message.content)
        addChecksum(of: message.content, as: number)
        amount += Amount(messages: 1, bytes: message.size)
        return true
    }

    private mutating func addChecksum(of payload: ArraySlice<UInt8>, as number: UInt64) {
        let sum: UInt32 = checksum.of(payload, seal: Seal.of(number))
        withUnsafeBytes(of: sum.bigEndian) { checksums += $0 }
    }

    private mutating func pack(_ payload: ArraySlice<UInt8>) {
        packed.append(UInt8(truncatingIfNeeded: payload.count >> 8))
        packed.append(UInt8(truncatingIfNeeded: payload.count))
        packed.append(contentsOf: payload)
    }
}

extension JournalMessage {
    /// Whether only the payloads differ; senders are compared by their bytes.
    fileprivate func hasSameOrigin(as other: JournalMessage) -> Bool {
        guard receivedAtUnixMilliseconds == other.receivedAtUnixMilliseconds,
            carrier == other.carrier, topic == other.topic
        else { return false }
        guard let sender, let theirs = other.sender else { return sender == other.sender }
        return sender.hasSameBytes(as: theirs)
    }
}

extension JournalTransaction {
    /// Inserts both rows of a segment.
    func insert(_ segment: Segment, with new: NewSegment) throws(StorageFailure) {
        try connection.run(
            """
            INSERT INTO inbox
            (sequence, size, received, sender, carrier, payload, count, checksums, sealed)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, 1)
            """,
            [
                .number(segment.last), .count(segment.size),
                .integer(new.head.receivedAtUnixMilliseconds), .name(new.head.sender),
                .name(new.head.carrier), .bytes(new.payloads), .count(segment.count),
                .bytes(new.checksums),
            ]
        )
        try connection.run(
            """
            INSERT INTO segment (first, last, size, topic, durable, unread, hold)
            VALUES (?, ?, ?, ?, ?, ?, ?)
            """,
            [
                .number(segment.first), .number(segment.last), .count(segment.size),
                .name(segment.topic), .count(segment.isDurable ? 1 : 0), .count(segment.unread),
                segment.hold.stored,
            ]
        )
    }

    func update(_ segment: Segment) throws(StorageFailure) {
        try connection.run(
            "UPDATE segment SET first = ?, size = ?, unread = ?, hold = ? WHERE last = ?",
            [
                .number(segment.first), .count(segment.size), .count(segment.unread),
                segment.hold.stored, .number(segment.last),
            ]
        )
    }

    func delete(_ segment: Segment) throws(StorageFailure) {
        try connection.run("DELETE FROM segment WHERE last = ?", [.number(segment.last)])
        try connection.run("DELETE FROM inbox WHERE sequence = ?", [.number(segment.last)])
    }

    /// Returns the segments that `clause` selects, up to the one for which `isEnough` is true.
    func segments(
        _ clause: String,
        _ values: [StoredValue] = [],
        until isEnough: (Segment) -> Bool
    ) throws(StorageFailure) -> [Segment] {
        var segments: [Segment] = []
        try connection.scan("\(Segment.select) \(clause)", values) { row throws(StorageFailure) in
            let segment = try Segment(row)
            segments.append(segment)
            return !isEnough(segment)
        }
        return segments
    }

    /// Returns the segments that have a message with one of these numbers, oldest first.
    func segments(with numbers: ClosedRange<UInt64>) throws(StorageFailure) -> [Segment] {
        try segments("WHERE last >= ? ORDER BY last", [.number(numbers.lowerBound)]) {
            $0.last >= numbers.upperBound
        }.filter { $0.first <= numbers.upperBound }
    }

    /// Gives `body` the messages of a segment from number `first` on, until it returns false.
    func read(
        _ segment: Segment,
        from first: UInt64,
        _ body: (JournalPage.Entry) -> Bool
    ) throws(StorageFailure) {
        var isFound = false
        try connection.scan(
            """
            SELECT received, sender, carrier, payload, count, checksums, sealed FROM inbox
            WHERE sequence = ?
            """,
            [.number(segment.last)]
        ) { row throws(StorageFailure) in
            let origin = JournalMessage(
                receivedAtUnixMilliseconds: try row.integer(0),
                sender: try row.optionalName(1),
                carrier: try row.name(2),
                topic: segment.topic,
                payload: []
            )
            isFound = true
            let first = max(first, segment.first)
            // The count follows the payloads, so one damaged page can have both.
            let stored: Int = try row.count(4)
            let isCounted: Bool =
                (segment.count...NewSegment.messageLimit).contains(stored) && stored <= segment.last
            let count: Int = isCounted ? stored : segment.count
            let isSealed: Bool = try row.integer(6) != 0
            var rest = try row.blob(3)[...]
            var sums = try row.blob(5)[...]
            let checksum: MessageChecksum? =
                sums.isEmpty && !isSealed ? nil : MessageChecksum(originOf: origin)
            for number in segment.last - UInt64(count - 1)...segment.last {
                let payload = !isCounted ? nil : count == 1 ? rest : Self.unpack(from: &rest)
                let sum: UInt32 = sums.prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
                sums = sums.dropFirst(4)
                guard number >= first else { continue }
                var message: JournalMessage = origin
                if let payload { message.payload = Array(UnsafeBufferPointer(rebasing: payload)) }
                let seal: UInt32 = isSealed ? Seal.of(number) : 0
                if payload == nil || checksum?.of(message.content, seal: seal) ?? sum != sum {
                    message.markDamaged()
                    damage?.note(.inbox(sequence: number))
                }
                guard body(JournalPage.Entry(sequence: number, message: message)) else { break }
            }
            return false
        }
        guard isFound else { throw .malformed("a segment of the inbox has no messages") }
    }

    /// `nil` if a length is damaged, also for all later payloads.
    private static func unpack(
        from bytes: inout Slice<UnsafeBufferPointer<UInt8>>
    ) -> Slice<UnsafeBufferPointer<UInt8>>? {
        let start = bytes.startIndex + 2
        guard start <= bytes.endIndex,
            case let end = start + Int(bytes[start - 2]) << 8 + Int(bytes[start - 1]),
            end <= bytes.endIndex
        else { return nil }
        defer { bytes = bytes[end...] }
        return bytes[start..<end]
    }
}
