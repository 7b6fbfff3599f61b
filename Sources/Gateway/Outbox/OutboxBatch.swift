// SPDX-License-Identifier: Apache-2.0

import Journal
import Memberlist

/// The body of a `pingd.deliver` call: messages from one member's outbox to another member
/// (docs/lane-protocol.md §8).
///
/// It consists of the identity of the sender's journal (8 bytes), and for each message the number
/// (8 bytes), the length of the payload (4 bytes) and the payload. Numbers are big-endian, and grow
/// from message to message.
struct OutboxBatch: Equatable, Sendable {
    struct Entry: Equatable, Sendable {
        var number: UInt64
        var payload: [UInt8]
    }

    /// The largest payload in bytes.
    static let payloadLimit = 1 << 20
    /// The most events in a batch that this program sends.
    static let entries = 256
    /// A batch that this program sends ends with the message whose payload reaches this size.
    static let payloadBytes = 512 << 10
    /// The largest batch in bytes that this program accepts.
    static let byteLimit = 2 << 20

    var identity: UInt64
    var entries: [Entry]

    init(identity: UInt64, entries: [Entry]) {
        self.identity = identity
        self.entries = entries
    }

    /// Reads a batch; `nil` for malformed bytes.
    init?(_ bytes: [UInt8]) {
        var rest = bytes[...]
        guard let identity = Self.take(8, from: &rest) else { return nil }
        var entries: [Entry] = []
        while !rest.isEmpty {
            guard let number = Self.take(8, from: &rest), let count = Self.take(4, from: &rest),
                count <= Self.payloadLimit, Int(count) <= rest.count,
                entries.last.map({ $0.number < number }) ?? true
            else { return nil }
            entries.append(Entry(number: number, payload: Array(rest.prefix(Int(count)))))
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
            Self.put(UInt64(entry.payload.count), 4, to: &bytes)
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

/// The reply to a batch: what the recipient had before of the sender's outboxes
/// (docs/lane-protocol.md §8).
///
/// It consists of the highest number of the batch's outbox (8 bytes), and of the identities of the
/// sender's other outboxes (8 bytes each). Nodes of the first release reply with no bytes.
struct OutboxReply: Equatable, Sendable {
    /// The highest number that came before the batch under its identity; 0 for none.
    var highest: UInt64 = 0
    /// The identities of other outboxes from which messages have come.
    var others: [UInt64] = []

    /// - `known`: the outboxes of the sender, before the batch.
    init(to identity: UInt64, _ known: [OutboxDuplicateFilter.Outbox]) {
        highest = known.first { $0.identity == identity }?.highest ?? 0
        others = known.map(\.identity).filter { $0 != identity }
    }

    /// Reads a reply; `nil` for other bytes.
    init?(_ bytes: [UInt8]) {
        var rest = bytes[...]
        guard bytes.count % 8 == 0, let highest = OutboxBatch.take(8, from: &rest) else {
            return nil
        }
        self.highest = highest
        while let other = OutboxBatch.take(8, from: &rest) { others.append(other) }
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for number in [highest] + others { OutboxBatch.put(number, 8, to: &bytes) }
        return bytes
    }
}

extension Feed {
    /// Stores a batch of another member's outbox; the sender keeps it until this returns.
    func receiveBatch(_ bytes: [UInt8], _ request: CallRequest) async throws(CallError) -> [UInt8] {
        guard let batch = OutboxBatch(bytes) else {
            throw .failed("the request is not a batch of messages")
        }
        let known = await outboxes(of: request.caller)
        let isStored: Bool? = await withCheckedContinuation { continuation in
            let isTaken = take(batch, of: request.caller) { continuation.resume(returning: $0) }
            if !isTaken { continuation.resume(returning: nil) }
        }
        guard let isStored else { throw .busy }
        guard isStored else { throw .failed("") }
        return OutboxReply(to: batch.identity, known).bytes
    }
}

/// The highest number that has come of each outbox, by which repeated messages are recognised.
struct OutboxDuplicateFilter: Sendable {
    /// The number of members; above it all are forgotten, and on a node without a journal a message
    /// that is sent again may appear twice.
    static let limit = 4_096
    /// The number of outboxes of one member; above it the one silent longest is forgotten.
    static let outboxesPerMember = 4

    struct Outbox: Equatable, Sendable {
        let identity: UInt64
        var highest: UInt64
    }

    /// By member; the outbox that was heard last comes last.
    private var outboxes: [String: [Outbox]] = [:]

    /// The outboxes of a member; `nil` if nothing has come from it.
    subscript(member: String) -> [Outbox]? { outboxes[member] }

    /// Notes a message; true if this message or a later one of its outbox has come before.
    mutating func isRepeat(_ position: StreamPosition) -> Bool {
        guard case .outbox(let identity) = position.stream else { return false }
        var known = outboxes[position.peer] ?? []
        if known.last?.identity != identity {
            let index = known.firstIndex { $0.identity == identity }
            known.append(
                index.map { known.remove(at: $0) } ?? Outbox(identity: identity, highest: 0)
            )
            if known.count > Self.outboxesPerMember { known.removeFirst() }
        }
        let last = known.count - 1
        let isRepeat = known[last].highest >= position.sequence
        known[last].highest = max(known[last].highest, position.sequence)
        if outboxes.count >= Self.limit, outboxes[position.peer] == nil { outboxes = [:] }
        outboxes[position.peer] = known
        return isRepeat
    }
}
