// SPDX-License-Identifier: Apache-2.0

import Memberlist
import Messaging
import OutboxProtocol
import Wire

/// The body of a `pingd.deliver` call: messages from one member's outbox to another member
/// (docs/internals/lane-protocol.md §8).
///
/// It consists of the identity of the sender's journal (8 bytes), and for each message the number
/// (8 bytes), the lengths of the topic (1 byte) and of the payload (3 bytes), the topic and the
/// payload. Numbers are big-endian, and grow from message to message.
struct OutboxBatch: Equatable, Sendable {
    struct Entry: Equatable, Sendable {
        var number: UInt64
        var payload: [UInt8]
        var topic: String?
    }

    /// The largest payload in bytes.
    static let payloadLimit = 1 << 20
    /// The most events in a batch that this program sends.
    static let entries = 256
    /// A batch of events ends with the event whose payload reaches this size.
    static let payloadBytes = 512 << 10

    /// The error for bytes that are not a batch.
    static let refusal: String = "the request is not a batch of messages"

    var identity: UInt64
    var entries: [Entry]

    init(identity: UInt64, entries: [Entry]) {
        self.identity = identity
        self.entries = entries
    }

    /// - `messages`: at least one, all of one identity.
    init(of messages: [OutboxMessage]) {
        identity = messages[0].identity
        entries = messages.map { Entry(number: $0.number, payload: $0.payload, topic: $0.topic) }
    }

    /// Reads a batch that begins at `offset`; `nil` for malformed bytes.
    init?(_ bytes: [UInt8], from offset: Int = 0) {
        var rest = bytes.dropFirst(offset)
        guard let identity = Self.take(8, from: &rest) else { return nil }
        var entries: [Entry] = []
        while !rest.isEmpty {
            guard let number = Self.take(8, from: &rest), let named = Self.take(1, from: &rest),
                let count = Self.take(3, from: &rest),
                count <= Self.payloadLimit, Int(named + count) <= rest.count,
                entries.last.map({ $0.number < number }) ?? true
            else { return nil }
            let topic = rest.prefix(Int(named)).withUnsafeBytes(TopicName.read)
            guard named == 0 || topic != nil else { return nil }
            rest = rest.dropFirst(Int(named))
            entries.append(
                Entry(number: number, payload: Array(rest.prefix(Int(count))), topic: topic)
            )
            rest = rest.dropFirst(Int(count))
        }
        guard !entries.isEmpty else { return nil }
        self.init(identity: identity, entries: entries)
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(entries.reduce(8) { $0 + 12 + $1.payload.count })
        Self.put(identity, 8, to: &bytes)
        for entry in entries {
            Self.put(entry.number, 8, to: &bytes)
            Self.put(
                UInt64(entry.topic?.utf8.count ?? 0) << 24 | UInt64(entry.payload.count),
                4,
                to: &bytes
            )
            if let topic = entry.topic { bytes += topic.utf8 }
            bytes += entry.payload
        }
        return bytes
    }

    static func take(_ count: Int, from bytes: inout ArraySlice<UInt8>) -> UInt64? {
        guard bytes.count >= count else { return nil }
        defer { bytes = bytes.dropFirst(count) }
        return bytes.prefix(count).reduce(0) { $0 << 8 | UInt64($1) }
    }

    static func put(_ number: UInt64, _ count: Int, to bytes: inout [UInt8]) {
        withUnsafeBytes(of: number.bigEndian) {
            bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0.suffix(count)))
        }
    }
}

/// What precedes the batch in a `pingd.deliver-next` call (docs/internals/lane-protocol.md §8).
struct NextBatchHeader: Equatable, Sendable {
    /// The length in bytes.
    static let length: Int = 24
    /// The error of a recipient that has stored nothing, because the batch is not the next one.
    static let refusal: String = "out-of-order"

    let previous: BatchEnd
    /// The token of this call.
    let token: UInt64

    init(previous: BatchEnd, token: UInt64) { (self.previous, self.token) = (previous, token) }

    /// Reads the header of a body, and the identity of its batch; `nil` for malformed bytes.
    init?(_ body: [UInt8]) {
        var rest = body[...]
        guard let number = OutboxBatch.take(8, from: &rest),
            let previous = OutboxBatch.take(8, from: &rest),
            let token = OutboxBatch.take(8, from: &rest), token != 0,
            let identity = OutboxBatch.take(8, from: &rest)
        else { return nil }
        let end = BatchEnd(identity: identity, number: number, token: previous)
        self.init(previous: end, token: token)
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for field in [previous.number, previous.token, token] {
            OutboxBatch.put(field, 8, to: &bytes)
        }
        return bytes
    }
}

/// The body of a `pingd.deliver-checked` call: that of one of the other two, under a checksum.
struct CheckedBatch: Equatable, Sendable {
    /// The error of a recipient that has stored nothing; the sender tries again, as after any.
    static let refusal: String = "damaged"

    let body: [UInt8]
    /// Whether `body` is that of `pingd.deliver-next`.
    let isNext: Bool

    init(body: [UInt8], isNext: Bool) { (self.body, self.isNext) = (body, isNext) }

    /// `nil` if the bytes fail their checksum.
    init?(_ bytes: [UInt8]) {
        var sum: ArraySlice<UInt8> = bytes.suffix(4)
        let checked: ArraySlice<UInt8> = bytes.dropLast(4)
        guard let kind = checked.last,
            OutboxBatch.take(4, from: &sum) == UInt64(checked.withUnsafeBytes(Checksum.of))
        else { return nil }
        self.init(body: Array(checked.dropLast()), isNext: kind == 1)
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = body + [isNext ? 1 : 0]
        OutboxBatch.put(UInt64(Checksum.of(bytes)), 4, to: &bytes)
        return bytes
    }
}

/// A reply consists of the highest number of the batch's outbox (8 bytes), and of the identities of
/// the sender's other outboxes (8 bytes each).
extension OutboxReply {
    /// Reads a reply; `nil` for other bytes.
    init?(_ bytes: [UInt8]) {
        var rest = bytes[...]
        guard bytes.count % 8 == 0, let highest = OutboxBatch.take(8, from: &rest) else {
            return nil
        }
        var others: [UInt64] = []
        while let other = OutboxBatch.take(8, from: &rest) { others.append(other) }
        self.init(highest: highest, others: others)
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for number in [highest] + others { OutboxBatch.put(number, 8, to: &bytes) }
        return bytes
    }
}

/// The error of a recipient that lets the sender delete only a part of a batch, or no message.
struct PartlyHeld: Equatable, Sendable {
    private static let word: String = "inbox-full"
    private static let unreadWord: String = "unread"

    /// How many of the first messages the recipient has now.
    let held: Int
    /// See `OutboxReply.highest`.
    let highest: UInt64
    /// Whether the others wait for a reader in an inbox without a journal; otherwise it is full.
    var isUnread: Bool = false

    var text: String { "\(Self.word) \(held) \(highest)" + (isUnread ? " \(Self.unreadWord)" : "") }
}

extension PartlyHeld {
    /// Reads the text of the error; `nil` for any other.
    init?(_ text: String) {
        let words = text.split(separator: " ", maxSplits: 4)
        guard words.count >= 3, words[0] == Self.word, let held = UInt32(words[1]),
            let highest = UInt64(words[2])
        else { return nil }
        let isUnread: Bool = words.count > 3 && words[3] == Self.unreadWord
        self.init(held: Int(held), highest: highest, isUnread: isUnread)
    }
}

extension OutboxCallResult {
    /// Reads the error of a call with a batch; no other code compares the recipients' sentences.
    init(_ error: CallError) {
        self =
            switch error {
            case .failed(NextBatchHeader.refusal): .outOfOrder
            case .failed(let text):
                PartlyHeld(text).map {
                    .partly(held: $0.held, highest: $0.highest, $0.isUnread ? .unread : .inboxFull)
                } ?? .failed
            case .unknownMethod, .notCapable: .notServed
            case .busy: .busy
            default: .failed
            }
    }
}
