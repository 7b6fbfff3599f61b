// SPDX-License-Identifier: Apache-2.0

import Counting
import DequeModule
import GatewayAPI
import Journal
import Memberlist
import MessageBuffers
import Reactor
import Synchronization

/// Tracks how far sent messages have come, for `GET /send/{id}` and for `receipt` events.
///
/// Any thread may use it.
final class DeliveryTracker: Sendable {
    private let feed: Feed
    private let messages = Mutex(SentMessageCache())

    init(feed: Feed) { self.feed = feed }

    subscript(id: String) -> SentMessage? { messages.withLock { $0[id] } }

    func add(_ message: SentMessage) { messages.withLock { $0.add(message) } }

    /// Removes a message that was not sent after all.
    func remove(_ id: String) { messages.withLock { $0.remove(id) } }

    /// Notes the new status of one copy.
    func update(_ id: String, _ index: Int, _ copy: SentCopy) {
        if messages.withLock({ $0.update(id, index, copy) }) != nil { publish(id, copy) }
    }

    /// Notes the new status of a copy of a durable message, which may be older than this process.
    func update(_ id: String, _ copy: SentCopy) {
        guard let message = self[id] else { return publish(id, copy) }
        guard let index = message.copies.firstIndex(where: { $0.recipient == copy.recipient })
        else { return }
        update(id, index, copy)
    }

    /// Notes that the only copy of a durable message waits for another recipient.
    func readdress(_ id: String, to recipient: String) {
        messages.withLock { $0.readdress(id, to: recipient) }
    }

    private func publish(_ id: String, _ copy: SentCopy) {
        let now = Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds)
        feed.append(.receipt, ReceiptBody(at: now, id: id, result: copy.body))
    }

    private static let metrics: [Metric<SentMessageCache>] = [
        .counter("sends_forgotten", "Messages whose results were removed to make room.") {
            $0.forgotten
        },
        .gauge("sends_remembered", "Messages whose results are remembered.") { $0.count },
        .gauge("sends_remembered_bytes", "Approximate bytes of the remembered results.") {
            $0.bytes
        },
    ]

    var readings: Readings { messages.withLock { Readings(Self.metrics, of: $0) } }
}

/// The newest messages that the node has sent, by their id.
struct SentMessageCache: Sendable {
    struct Limits: Sendable {
        /// Messages; above it the oldest are removed.
        var messages = 10_000
        /// Estimated bytes of all messages; above it the oldest are removed.
        var bytes = 16 * 1024 * 1024
    }

    private let limits: Limits
    private var messages: [String: SentMessage] = [:]
    private var order: Deque<(id: String, size: Int)> = []
    private(set) var bytes = 0
    /// The number of messages that were removed for newer ones.
    private(set) var forgotten: UInt64 = 0

    init(_ limits: Limits = Limits()) { self.limits = limits }

    var count: Int { messages.count }

    subscript(id: String) -> SentMessage? { messages[id] }

    /// Adds a new message.
    mutating func add(_ message: SentMessage) {
        let size = message.size
        messages[message.id] = message
        order.append((message.id, size))
        bytes += size
        while messages.count > limits.messages || bytes > limits.bytes,
            let oldest = order.popFirst()
        {
            messages[oldest.id] = nil
            bytes -= oldest.size
            forgotten += 1
        }
    }

    /// Removes a message; its entry in `order` is skipped later.
    mutating func remove(_ id: String) { messages[id] = nil }

    mutating func readdress(_ id: String, to recipient: String) {
        guard case .durable(.waiting, _, let bytes, let time, _)? = messages[id]?.copies.first
        else {
            return
        }
        messages[id]?.copies = [
            .durable(.waiting, recipient: recipient, bytes: bytes, milliseconds: time)
        ]
    }

    /// Notes the new status of one copy.
    ///
    /// - Returns: the message; `nil` if it was removed, or if the copy has this status or a later
    ///   one.
    mutating func update(_ id: String, _ index: Int, _ copy: SentCopy) -> SentMessage? {
        guard let place = messages.index(forKey: id),
            messages.values[place].copies.indices.contains(index),
            copy.status.isLater(than: messages.values[place].copies[index].status)
        else { return nil }
        messages.values[place].copies[index] = copy
        return messages.values[place]
    }
}

/// Ids of messages: ULIDs, which are 48 bits of milliseconds and 80 random bits in Crockford's base
/// 32, so that ids sort by time.
enum MessageID {
    private static let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ".utf8)

    /// Characters of an id.
    static let length: Int = 26

    private static let random = Mutex(RandomWords())

    static func now() -> String {
        let now = UInt64(max(0, UnixTime.now.milliseconds))
        return random.withLock { make(unixMilliseconds: now, random: &$0) }
    }

    /// Returns the milliseconds since the id was made, by the time of day; 0 for another text, or a
    /// time in the future.
    static func age(of text: String) -> Double {
        guard text.utf8.count == 26, text.utf8.allSatisfy({ alphabet.contains($0) }) else {
            return 0
        }
        // The first ten digits are the time.
        let made = text.utf8.prefix(10).reduce(Int64(0)) { time, digit in
            time << 5 | Int64(alphabet.firstIndex(of: digit) ?? 0)
        }
        return Double(max(0, UnixTime.now.microseconds - made * 1_000)) / 1_000
    }

    static func make(
        unixMilliseconds: UInt64,
        random: inout some RandomNumberGenerator
    ) -> String {
        let high = UInt16.random(in: .min ... .max, using: &random)
        let low = random.next()
        // 128 bits in 26 digits of five; the first digit holds only the top three.
        var rest = UInt128(unixMilliseconds & 0xFFFF_FFFF_FFFF) << 80 | UInt128(high) << 64
        rest |= UInt128(low)
        let alphabet: [UInt8] = alphabet
        return String(unsafeUninitializedCapacity: 26) { digits in
            for place in (0..<26).reversed() {
                digits[place] = alphabet[Int(truncatingIfNeeded: rest & 31)]
                rest >>= 5
            }
            return 26
        }
    }
}
