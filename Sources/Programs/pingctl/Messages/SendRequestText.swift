// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A message and its recipients, as POST /send wants them.
struct SendRequestText {
    /// Empty: every other member.
    var to: [String]
    /// Instead of names: the member that owns this key.
    var owner: String?
    /// Instead of names: the number of nearest members that get the message.
    var near: Int?
    /// Instead of names: the members that have a healthy instance of this service.
    var service: String?
    /// Instead of names: the members that have these tags.
    var tags: [(key: String, value: String)] = []
    var isBestEffort: Bool
    var timeout: Duration
    /// `sent` or `delivered`; `nil`: the node's default.
    var wait: String?
    /// Whether the node keeps it on its disk until the recipients have it.
    var isDurable = false
    /// How long the node keeps it, at most; `nil`: the node's default.
    var ttl: Duration?
    /// Whether it goes to the next owner of its key, if the owner dies or leaves.
    var follows: Bool = false
    var topic: String?

    /// The request's target and body.
    func request(carrying payload: Payload) -> (target: String, upload: Upload) {
        guard let content = payload.members else {
            return ("/send" + query.text, payload.upload)
        }
        var members = [content, "\"reliable\":\(!isBestEffort)", "\"timeout\":\"\(timeout.text)\""]
        if let wait { members.append("\"wait\":\"\(wait)\"") }
        if isDurable { members.append("\"durable\":true") }
        if let ttl { members.append("\"ttl\":\"\(ttl.text)\"") }
        if follows { members.append("\"follow\":true") }
        if let topic { members.append("\"topic\":" + Payload.quoted(topic)) }
        let body = "{" + (members + recipients).joined(separator: ",") + "}"
        return ("/send", .json(Array(body.utf8)))
    }

    /// The member `to` of a JSON body; empty for every other member.
    var recipients: [String] {
        var members: [String] = []
        if !to.isEmpty {
            members.append("\"to\":[\(to.map(Payload.quoted).joined(separator: ","))]")
        }
        if let choice { members.append("\"to\":" + choice) }
        return members
    }

    /// The value of `to` that chooses members without their names; `nil` if there is no choice.
    private var choice: String? {
        let meta = tags.map { "\(Payload.quoted($0.key)):\(Payload.quoted($0.value))" }
        let parts: [String?] = [
            owner.map { "\"owner\":\(Payload.quoted($0))" }, near.map { "\"near\":\($0)" },
            service.map { "\"service\":\(Payload.quoted($0))" },
            tags.isEmpty ? nil : "\"meta\":{\(meta.joined(separator: ","))}",
        ]
        let given = parts.compactMap { $0 }
        return given.isEmpty ? nil : "{\(given.joined(separator: ","))}"
    }

    private var query: QueryText {
        var query = QueryText()
        for name in to { query.append("to", name) }
        if let owner { query.append("owner", owner) }
        if let near { query.append("near", "\(near)") }
        if let service { query.append("service", service) }
        for tag in tags { query.append("meta." + tag.key, tag.value) }
        query.append("reliable", "\(!isBestEffort)")
        query.append("timeout", timeout.text)
        if let wait { query.append("wait", wait) }
        if isDurable { query.append("durable", "true") }
        if let ttl { query.append("ttl", ttl.text) }
        if follows { query.append("follow", "true") }
        if let topic { query.append("topic", topic) }
        return query
    }
}
