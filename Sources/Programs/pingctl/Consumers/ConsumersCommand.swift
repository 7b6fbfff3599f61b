// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl consumers`: the named readers of the inbox.
struct ConsumersCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "consumers",
        abstract: "Shows and manages the inbox's consumers and their dead letters.",
        discussion: """
            pingctl consume fetches and acknowledges messages automatically. Scripts can do the \
            same in separate steps with consumers next and consumers ack. The node needs pingd \
            --data-dir.

            A consumer reads the inbox of one node. For jobs that a worker on any host can run, \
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
        abstract: "Shows the inbox's consumers and their progress.",
        discussion: """
            LEASED counts the messages that a consumer has fetched but not acknowledged. BEHIND \
            counts those that it has not fetched yet, and NEXT is the first of them. LOST counts \
            the messages that were deleted from a full inbox before the consumer acknowledged them.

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
        abstract: "Removes a consumer, with its position and its leases.",
        discussion: """
            The inbox stops keeping messages for the consumer. Durable messages that no reader has \
            fetched keep waiting for one, unless the inbox is more than 80% full and no other \
            consumer wants them. Dead letters are kept.

            A new consumer with the same name starts at the oldest stored message. Stop the worker \
            first: a running worker recreates the consumer and continues from its position.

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
                "a worker still reads as \(body.name): it will recreate the consumer, and continue "
                    + "from its position"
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
            said.warn("this abandons \(discarded) that \(body.name) has not acknowledged")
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
