// SPDX-License-Identifier: Apache-2.0

import Messaging

/// A name by which applications that share a node tell their messages apart.
///
/// A name has 1 to 255 visible ASCII characters, without spaces. Write it as a string literal, or
/// check any other text with ``init(name:)``.
public struct MessageTopic: Sendable, Hashable, ExpressibleByStringLiteral {
    /// The topic as text.
    public let name: String

    /// Returns `nil` if the text is not the name of a topic.
    public init?(name: String) {
        guard TopicName.isValid(name) else { return nil }
        self.name = name
    }

    /// Traps if the literal is not the name of a topic.
    public init(stringLiteral name: StaticString) {
        precondition(TopicName.isValid("\(name)"), "a topic must be \(TopicName.rule)")
        self.name = "\(name)"
    }

    /// Takes a name that `TopicName` has accepted.
    package init(checked name: String) { self.name = name }
}

extension MessageTopic: CustomStringConvertible {
    public var description: String { name }
}
