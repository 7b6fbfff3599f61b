// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
package import Journal
import Reactor

/// `GET /outbox` lists the durable messages that wait; `DELETE /outbox/{name}` cancels a member's.
struct OutboxRoute: Sendable {
    /// `nil` without a journal.
    let outbox: Outbox?
    let roster: Roster

    func add(to router: inout Router) {
        router.on(.get, "/outbox", for: .status, within: .journal(), respond: list)
        // A full share takes a hundred commits.
        let limit = Deadline.journal(after: .seconds(25))
        router.on(.delete, "/outbox/{name}", for: .operate, within: limit, respond: cancel)
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow("to")
        let only = try request.query.single("to")
        guard let outbox else { throw .noJournal }
        var all: [OutboxRecipient] = []
        var following: Amount?
        if let only {
            let waiting = try await outbox.waiting(for: only)
            all = waiting.map { [$0.0] } ?? []
            following = waiting?.following ?? .zero
        } else {
            all = try await Problem.fromJournal { () async throws(JournalError) in
                try await outbox.recipients()
            }
        }
        let now = UnixTime.now.milliseconds
        let recipients = all.map { recipient in
            let end: Int64? = recipient.timeLeft.map { now + Int64($0 / .milliseconds(1)) }
            return OutboxBody.Recipient(
                name: recipient.name,
                messages: recipient.held.messages,
                bytes: recipient.held.bytes,
                ageSeconds: Int(recipient.age.components.seconds),
                expiresAt: end.map { Timestamp.rfc3339(unixMilliseconds: $0) } ?? OutboxBody.never,
                reason: outbox.reason(for: recipient.name)
            )
        }
        let total = all.reduce(Amount.zero) { $0 + $1.held }
        var body = OutboxBody(messages: total.messages, bytes: total.bytes, recipients: recipients)
        body.following = following?.messages
        body.followingBytes = following?.bytes
        return Response(json: body)
    }

    private func cancel(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        guard let outbox else { throw .noJournal }
        let name = request.parameters["name"] ?? ""
        let freed = try await outbox.cancel(for: name, sparingFollowing: false)
        if freed == .zero, try await outbox.unknownMembers(among: [name]) != nil {
            throw .noSuchMember(name, in: roster.soFar.snapshot)
        }
        return Response(json: CancelledBody(freed, at: roster.localName))
    }
}

extension CancelledBody {
    package init(_ freed: Amount, at node: String) {
        self.init(node: node, messages: freed.messages, bytes: freed.bytes)
    }
}
