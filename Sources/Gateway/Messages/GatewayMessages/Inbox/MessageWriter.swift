// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText
import Journal
import MessageBuffers
import Messaging
import TextForms

/// Writes the messages of a page with the bytes of a `MessageBody` each, but without making one.
///
/// Messages that came together share their time, sender and carrier, which are rendered once.
struct MessageWriter {
    private var origin: (time: Int64, sender: String?, carrier: String) = (0, nil, "")
    /// The members `receivedAt`, `from` and `via` of `origin`.
    private var rendered: [UInt8] = []

    mutating func write(
        _ message: JournalMessage,
        sequence: UInt64,
        attempt: Int? = nil,
        to json: inout JSONWriter
    ) {
        if rendered.isEmpty || origin.time != message.receivedAtUnixMilliseconds
            || origin.carrier != message.carrier || !isSameSender(message.sender)
        {
            render(originOf: message)
        }
        json.openObject()
        json.member("seq", sequence)
        json.member("attempt", attempt)
        json.raw(rendered[...])
        json.member("topic", message.topic)
        json.member("bytes", message.content.count)
        if let game = PingPongMessage(content: message.content) {
            json.member("key", game.key)
            json.member("value", game.value)
        }
        json.member("text", ifUTF8: message.content)
        json.member("base64", inBase64: message.content)
        json.closeObject()
    }

    private func isSameSender(_ sender: String?) -> Bool {
        guard let ours = origin.sender, let sender else { return origin.sender == sender }
        return ours.hasSameBytes(as: sender)
    }

    private mutating func render(originOf message: JournalMessage) {
        origin = (message.receivedAtUnixMilliseconds, message.sender, message.carrier)
        var json = JSONWriter(capacity: 96)
        json.member("receivedAt", Timestamp.rfc3339(unixMilliseconds: origin.time))
        json.key("from")
        if let sender = origin.sender { json.string(sender) } else { json.null() }
        json.member("via", MessageCarrier(stored: origin.carrier).rawValue)
        rendered = json.bytes
    }
}
