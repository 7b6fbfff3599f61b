// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl consumers`: the named readers of the inbox.
struct ConsumersCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "consumers",
        abstract: "Shows the consumers of the inbox, and the messages that they did not process.",
        discussion: """
            pingctl consume takes and acknowledges messages by itself. consumers next and \
            consumers ack do it step by step, for scripts. The node needs pingd --data-dir.

            A consumer reads the inbox of one node. For jobs that a worker on any host may do, \
            see pingctl queues.

            EXAMPLES
              pingctl consumers
              pingctl consumers next mailer -o json
              pingctl consumers ack mailer 1795384800000000
              pingctl consumers dead --consumer mailer
              pingctl consumers retry mailer
              pingctl consumers discard 3
            """,
        subcommands: [
            ListConsumersCommand.self, NextMessagesCommand.self, AcknowledgeCommand.self,
            DeadLettersCommand.self, RetryCommand.self, DiscardCommand.self,
            ForgetConsumerCommand.self,
        ],
        defaultSubcommand: ListConsumersCommand.self
    )
}

/// `pingctl consumers list`: GET /consumers.
struct ListConsumersCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows the consumers of the inbox, and how far they have come.",
        discussion: """
            LEASED counts the messages that a consumer has taken and not acknowledged. BEHIND \
            counts the messages that it has not taken yet, and NEXT is the first of them. LOST \
            counts the messages that a full inbox has deleted before the consumer acknowledged them.

            EXAMPLES
              pingctl consumers list
              pingctl consumers list -o ndjson
            """
    )

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask("/consumers", for: ConsumersBody.self)
        session.show(answer.bytes, listing: "consumers") {
            session.console.table(
                ["NAME", "BEHIND", "LEASED", "NEXT", "LOST", "TOPICS"],
                answer.body.consumers.map { consumer in
                    [
                        "\(consumer.name)", "\(consumer.behind)", "\(consumer.leased)",
                        "\(consumer.next)", Self.cell(lost: consumer.lost),
                        Table.Cell(consumer.topics?.joined(separator: " ") ?? ""),
                    ]
                }
            )
        }
        return .done
    }

    /// Blank for a node that does not count losses.
    private static func cell(lost: UInt64?) -> Table.Cell {
        guard let lost else { return .blank }
        return lost == 0 ? "0" : Table.Cell("\(lost)", colour: .red)
    }
}

/// `pingctl consumers forget`: DELETE /consumers/{name}.
struct ForgetConsumerCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "forget",
        abstract: "Removes a consumer, its place in the inbox and its leases.",
        discussion: """
            The inbox no longer keeps messages for it. Durable messages that no reader has fetched \
            go on waiting for one, unless the inbox is more than four fifths full and no other \
            consumer wants them. Dead letters are kept.

            A later consumer with this name starts with the oldest stored message. A worker that \
            still runs makes the consumer anew, and goes on where it was; so stop the worker first.

            \(ConsequenceOptions.help)

            EXAMPLES
              pingctl consumers forget mailer
              pingctl consumers forget mailer --dry-run
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String

    @OptionGroup
    var consent: ConsequenceOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { try ConsumerNames.check(name) }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        let path = "/consumers/" + PercentEncoding.encode(name)
        let before = try Consequences(
            asking: client,
            path + "/preview",
            for: ConsumerPreviewBody.self,
            Self.describe
        )
        if let status = consent.stop(before: before, of: name, in: session) { return status }
        try client.delete(path)
        return .done
    }

    private static func describe(_ body: ConsumerPreviewBody, in said: inout Consequences) {
        let discarded = quantity(body.discarded)
        if body.inUse {
            said.warn(
                "a worker still reads as \(body.name): it will make the consumer anew, and go on "
                    + "where it was"
            )
            if body.leased > 0 {
                said.warn(
                    "\(quantity(body.leased)) that it has leased will not be tried again"
                )
            }
            if body.discarded > body.leased {
                said.warn(
                    "until it does, the inbox may delete \(discarded) that it has not finished"
                )
            }
            return
        }
        if body.discarded > 0 {
            said.warn("this gives up \(discarded) that \(body.name) has not acknowledged")
        }
        if body.kept > 0 {
            said.note("the inbox keeps \(quantity(body.kept, "unread message"))")
        }
        if body.repeated > 0 {
            let messages = quantity(body.repeated)
            said.warn("a later consumer of this name will get \(messages) again")
        }
    }
}

extension NodeClient {
    func delete(_ target: String) throws(PingctlError) {
        var request = request(target)
        request.method = "DELETE"
        try order(request)
    }
}
