// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl outbox`: the durable messages that wait at a node.
struct OutboxCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "outbox",
        abstract: "Shows or cancels durable messages that are waiting for delivery.",
        discussion: """
            The node needs pingd --data-dir.

            EXAMPLES
              pingctl outbox
              pingctl outbox cancel web3
            """,
        subcommands: [ListOutboxCommand.self, CancelOutboxCommand.self],
        defaultSubcommand: ListOutboxCommand.self
    )
}

/// `pingctl outbox list`: GET /outbox.
struct ListOutboxCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows how many durable messages are waiting for each member, and why.",
        discussion: """
            AGE is the age of the oldest message, and EXPIRES is when its --ttl runs out. REASON \
            is sending, member-away, inbox-full (the member's readers are behind), unread (the \
            member has no data directory, so it acknowledges a message only once it is read) or \
            not-confirmed (the member is alive, but is unreachable or cannot store the message).

            EXAMPLES
              pingctl outbox list
              pingctl outbox list --node web2 -o ndjson
            """
    )
    static let acceptsNodeOption: Bool = true

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask("/outbox", for: OutboxBody.self)
        session.show(answer.bytes, listing: "recipients") {
            session.console.table(
                ["TO", "MESSAGES", "BYTES", "AGE", "EXPIRES", "REASON"],
                dispensable: [4, 2],
                answer.body.recipients.map { recipient in
                    let isSending = recipient.reason == OutboxReason.sending.rawValue
                    return [
                        "\(recipient.name)", "\(recipient.messages)", "\(recipient.bytes)",
                        Table.Cell(ElapsedTime.text(seconds: Double(recipient.ageSeconds))),
                        recipient.expiresAt == OutboxBody.never
                            ? "never" : Table.Cell(time: recipient.expiresAt),
                        Table.Cell(recipient.reason, colour: isSending ? .green : .yellow),
                    ]
                }
            )
        }
        return .done
    }
}

/// `pingctl outbox cancel`: DELETE /outbox/{name}.
struct CancelOutboxCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "cancel",
        abstract: "Deletes this node's undelivered durable messages for a member.",
        discussion: """
            Delivery to that member fails with the code given-up. Messages that were in flight may \
            have arrived, or may still arrive. To cancel a dead member's messages on all nodes, \
            use pingctl forget.

            EXAMPLES
              pingctl outbox cancel web3
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the recipient.", valueName: "name"),
        completion: MemberNames.completion
    )
    var name: String

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard !name.isEmpty else {
            throw ValidationError("the name is empty; give that of a member")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask(
            "/outbox/" + PercentEncoding.encode(name),
            method: "DELETE",
            for: CancelledBody.self,
            waiting: .seconds(30)
        )
        session.show(answer.bytes) {
            let freed = answer.body
            return session.console.table(
                ["TO", "CANCELLED", "BYTES"],
                [["\(name)", "\(freed.messages)", "\(freed.bytes)"]]
            )
        }
        return .done
    }
}
