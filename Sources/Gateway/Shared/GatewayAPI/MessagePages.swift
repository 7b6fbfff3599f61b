// SPDX-License-Identifier: Apache-2.0

import JSONText

/// A body with many messages, which pingctl reads without `JSONDecoder`.
///
/// With that decoder, `pingctl consume` is several times slower than the node that it reads from.
package protocol MessagePage {
    /// Returns `nil` for any other text; ignores unknown fields, which a later node may add.
    init?(json: [UInt8])
}

extension LeaseBody: MessagePage {
    package init?(json: [UInt8]) {
        var (consumer, until): (String?, String?)
        var (behind, lost, dead): (UInt64?, UInt64?, UInt64?)
        var messages: [Leased]?
        let isRead: Bool = PageReader.read(json) { name, page in
            switch name {
            case "consumer": consumer = try page.string()
            case "leaseUntil": until = try page.string()
            case "behind": behind = try page.number()
            case "lost": lost = try page.number()
            case "dead": dead = try page.number()
            case "messages":
                messages = try page.messages { message, attempt in
                    attempt.map { Leased(message, attempt: $0) }
                }
            default: try page.skip()
            }
        }
        guard isRead, let consumer, let messages, let behind, let lost, let dead else { return nil }
        self.init(
            consumer: consumer,
            messages: messages,
            leaseUntil: until,
            behind: behind,
            lost: lost,
            dead: dead
        )
    }
}

extension MessagesBody: MessagePage {
    package init?(json: [UInt8]) {
        var (next, oldest, gap): (UInt64?, UInt64?, Bool?)
        var messages: [MessageBody]?
        let isRead: Bool = PageReader.read(json) { name, page in
            switch name {
            case "next": next = try page.number()
            case "oldest": oldest = try page.number()
            case "gap": gap = try page.bool()
            case "messages": messages = try page.messages { message, _ in message }
            default: try page.skip()
            }
        }
        guard isRead, let messages, let next, let oldest, let gap else { return nil }
        self.init(messages: messages, next: next, oldest: oldest, gap: gap)
    }
}

/// Reads the values of a page; `null` is `nil`, and a value of another kind is an error.
private struct PageReader {
    private struct Malformed: Error {}

    private var json: JSONReader

    /// Has `field` read the value of each field of the page; false if the text is malformed.
    static func read(_ bytes: [UInt8], _ field: (String, inout Self) throws -> Void) -> Bool {
        var page = Self(json: JSONReader(bytes, dialect: .lenient))
        do {
            try page.json.enterObject()
            while let name = try page.json.nextKey() { try field(name, &page) }
            try page.json.finish()
            return true
        } catch {
            return false
        }
    }

    mutating func skip() throws { try json.skip() }
    mutating func bool() throws -> Bool { try json.bool() }

    mutating func string() throws -> String? {
        if try json.kind() != .null { return try json.string() }
        try json.null()
        return nil
    }

    mutating func number() throws -> UInt64? {
        if let number = json.plainUnsigned() { return number }
        try json.null()
        return nil
    }

    /// Reads an array of messages; `element` gets each with its attempt, and may refuse it.
    mutating func messages<Element>(_ element: (MessageBody, Int?) -> Element?) throws -> [Element]
    {
        var elements: [Element] = []
        try json.enterArray()
        while try json.nextElement() {
            let (message, attempt) = try message()
            guard let next = element(message, attempt) else { throw Malformed() }
            elements.append(next)
        }
        return elements
    }

    private mutating func message() throws -> (MessageBody, attempt: Int?) {
        var (seq, bytes, attempt, value): (UInt64?, UInt64?, UInt64?, UInt64?)
        var (time, from, via, topic): (String?, String?, String?, String?)
        var (key, text, base64): (String?, String?, String?)
        try json.enterObject()
        while let name = try json.nextKey() {
            switch name {
            case "seq": seq = try number()
            case "attempt": attempt = try number()
            case "receivedAt": time = try string()
            case "from": from = try string()
            case "via": via = try string()
            case "topic": topic = try string()
            case "bytes": bytes = try number()
            case "text": text = try string()
            case "base64": base64 = try string()
            case "key": key = try string()
            case "value": value = try number()
            default: try skip()
            }
        }
        guard let seq, let time, let via, let size = bytes.flatMap({ Int(exactly: $0) }) else {
            throw Malformed()
        }
        var message = MessageBody(seq: seq, receivedAt: time, from: from, via: via, bytes: size)
        message.key = key
        message.value = value
        message.text = text
        message.base64 = base64
        message.topic = topic
        return (message, attempt.flatMap { Int(exactly: $0) })
    }
}
