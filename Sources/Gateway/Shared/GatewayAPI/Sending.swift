// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// The answer to `POST /send` and `GET /send/{id}`: the status of every copy.
package struct SendResultBody: APIBody {
    /// A ULID made for this message.
    package var id: String
    /// Copies with the status `sent` or `delivered`.
    package var sent: Int
    /// Copies with the status `delivered`; `nil` from a node that does not say.
    package var delivered: Int?
    package var failed: Int
    /// Copies whose status may still change as far as the request asked to follow them; `nil` from
    /// a node that does not say.
    package var pending: Int?
    /// In the order of the request, or by name when the message was for everybody.
    package var results: [RecipientResultBody]

    package init(
        id: String,
        sent: Int,
        delivered: Int? = nil,
        failed: Int,
        pending: Int? = nil,
        results: [RecipientResultBody]
    ) {
        self.id = id
        self.sent = sent
        self.delivered = delivered
        self.failed = failed
        self.pending = pending
        self.results = results
    }

    /// Written by hand for speed: each `POST /send` has one.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("id", id)
        json.member("sent", sent)
        json.member("delivered", delivered)
        json.member("failed", failed)
        json.member("pending", pending)
        json.member("results", results)
        json.closeObject()
    }
}

/// The answer to `POST /send/batch`; it counts copies as `SendResultBody` does.
package struct BatchResultBody: APIBody {
    /// Of a durable batch; the id of each message is this, a dot, and the number of its line.
    package var id: String?
    /// Lines that are not empty.
    package var messages: Int
    package var sent: Int = 0
    package var delivered: Int = 0
    package var failed: Int = 0
    package var pending: Int = 0
    /// The copies that have not come as far as the request asked, in the order of their lines.
    package var results: [RecipientResultBody] = []
    /// The recipients that got copies through a third member; `nil` if all were reached directly.
    package var detours: [DetourBody]?

    package init(id: String? = nil, messages: Int) {
        self.id = id
        self.messages = messages
    }

    /// Written by hand for speed: it may have a result for each of 100,000 copies.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("id", id)
        json.member("messages", messages)
        json.member("sent", sent)
        json.member("delivered", delivered)
        json.member("failed", failed)
        json.member("pending", pending)
        json.member("results", results)
        if let detours { json.member("detours", detours) }
        json.closeObject()
    }
}

/// A recipient, and the third member through which it was reached.
package struct DetourBody: APIBody {
    package var to: String
    package var detour: String

    package init(to: String, detour: String) { (self.to, self.detour) = (to, detour) }
}

/// The status of one recipient's copy of a message.
package struct RecipientResultBody: APIBody {
    /// In a batch: the number of the message's line, from 1.
    package var line: Int?
    /// The recipient's name.
    package var to: String
    /// One of `queued`, `sent`, `delivered` and `failed`.
    ///
    /// - `queued`: the copy waits at this node.
    /// - `sent`: the peer's system has taken every byte.
    /// - `delivered`: the peer's inbox holds the message.
    package var status: String
    /// `stream`, `lane`, `packet`, `local` for the node itself, or `outbox` for a copy that waits
    /// there.
    package var via: String
    /// The third member through which the copy was delivered.
    package var detour: String?
    /// Whether the recipient confirms that it holds the message; `nil` while that is not known.
    package var confirmable: Bool?
    /// Size of the payload.
    package var bytes: Int
    /// Milliseconds from the request to the result.
    package var ms: Double
    /// Why the copy failed, a sentence; otherwise `nil`.
    package var error: String?
    /// Why the copy failed, kebab-case, for programs; otherwise `nil`.
    package var code: String?
    /// Why a copy waits in the outbox: the raw value of an `OutboxReason`; otherwise `nil`.
    package var reason: String?

    package init(
        to: String,
        status: String,
        via: String,
        detour: String? = nil,
        confirmable: Bool? = nil,
        bytes: Int,
        ms: Double,
        error: String? = nil,
        code: String? = nil
    ) {
        self.to = to
        self.status = status
        self.via = via
        self.detour = detour
        self.confirmable = confirmable
        self.bytes = bytes
        self.ms = ms
        self.error = error
        self.code = code
    }

    /// Written by hand for speed: each copy of a message has one.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("line", line)
        json.member("to", to)
        json.member("status", status)
        json.member("via", via)
        json.member("detour", detour)
        json.member("confirmable", confirmable)
        json.member("bytes", bytes)
        json.member("ms", ms)
        json.member("error", error)
        json.member("code", code)
        json.member("reason", reason)
        json.closeObject()
    }
}

/// The data of a `receipt` event: a new status of one copy of a message.
package struct ReceiptBody: APIBody {
    /// When this node learnt of it, RFC 3339 with milliseconds, UTC.
    package var at: String
    /// The message's id from the answer to `POST /send`.
    package var id: String
    package var result: RecipientResultBody

    package init(at: String, id: String, result: RecipientResultBody) {
        self.at = at
        self.id = id
        self.result = result
    }

    /// Written by hand for speed: a traffic thread writes it.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("at", at)
        json.member("id", id)
        json.member("result", result)
        json.closeObject()
    }
}

/// The answer to `POST /broadcast`.
package struct BroadcastResultBody: APIBody {
    /// A ULID made for this broadcast; the gossip does not carry it.
    package var id: String
    /// Size of the payload.
    package var bytes: Int
    /// Alive and suspect members that gossip may reach; none of them confirms the broadcast.
    package var members: Int

    package init(id: String, bytes: Int, members: Int) {
        self.id = id
        self.bytes = bytes
        self.members = members
    }
}
