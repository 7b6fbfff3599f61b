// SPDX-License-Identifier: Apache-2.0

/// The name of a user event, or the beginning of such names with a `*` behind it.
package struct EventPattern: Hashable, Sendable {
    package static let limitBytes: Int = 255
    /// What a pattern may be, as a part of a sentence.
    package static let rule: String =
        "a name of up to \(limitBytes) bytes, or its beginning and one last *, like chat.*"

    package let text: String
    private let stem: [UInt8]
    private let isPrefix: Bool

    /// `nil` for a text that no event can match.
    package init?(_ text: String) {
        self.text = text
        isPrefix = text.utf8.last == UInt8(ascii: "*")
        stem = Array(text.utf8.dropLast(isPrefix ? 1 : 0))
        guard !text.isEmpty, stem.count <= Self.limitBytes, !stem.contains(UInt8(ascii: "*"))
        else { return nil }
    }

    package func matches(_ name: String) -> Bool {
        isPrefix ? name.utf8.starts(with: stem) : name.utf8.elementsEqual(stem)
    }

    /// Whether this matches each name that the other does.
    package func covers(_ other: EventPattern) -> Bool {
        isPrefix ? other.stem.starts(with: stem) : !other.isPrefix && other.stem == stem
    }
}

/// The answer to `GET /subscriptions`.
package struct SubscriptionsBody: APIBody {
    package struct Subscription: Codable, Equatable, Sendable {
        /// A name, or a prefix with `*`.
        package var name: String
        /// The open streams at this node.
        package var subscribers: Int

        package init(name: String, subscribers: Int) {
            (self.name, self.subscribers) = (name, subscribers)
        }
    }

    package var subscriptions: [Subscription]

    package init(_ subscriptions: [Subscription]) { self.subscriptions = subscriptions }
}
