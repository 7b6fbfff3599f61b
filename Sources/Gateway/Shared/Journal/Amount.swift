// SPDX-License-Identifier: Apache-2.0

/// A number of messages and their size: what the inbox or the outbox holds, or may hold.
package struct Amount: Equatable, Sendable {
    package var messages: Int
    package var bytes: Int

    package static let zero = Amount(messages: 0, bytes: 0)

    package init(messages: Int, bytes: Int) { (self.messages, self.bytes) = (messages, bytes) }

    /// Whether the messages or the bytes are more than those of `limit`.
    package func exceeds(_ limit: Amount) -> Bool {
        messages > limit.messages || bytes > limit.bytes
    }

    package static func + (a: Amount, b: Amount) -> Amount {
        Amount(messages: a.messages + b.messages, bytes: a.bytes + b.bytes)
    }

    package static func - (a: Amount, b: Amount) -> Amount {
        Amount(messages: a.messages - b.messages, bytes: a.bytes - b.bytes)
    }

    package static func / (amount: Amount, divisor: Int) -> Amount {
        Amount(messages: amount.messages / divisor, bytes: amount.bytes / divisor)
    }

    package static func += (a: inout Amount, b: Amount) { a = a + b }

    package static func -= (a: inout Amount, b: Amount) { a = a - b }

    /// The higher number of messages, and the higher number of bytes.
    package static func max(_ a: Amount, _ b: Amount) -> Amount {
        Amount(messages: Swift.max(a.messages, b.messages), bytes: Swift.max(a.bytes, b.bytes))
    }
}
