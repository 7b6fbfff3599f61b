// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl consumers`: the named readers of the inbox.
struct ConsumersCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "consumers",
        abstract: "Shows the consumers of the inbox, and the messages that they did not process.",
        discussion: """
            pingctl consume takes and acknowledges messages by itself. consumers next and \
            consumers ack do it step by step, for scripts. The node needs pingd --data-dir.

            EXAMPLES
              pingctl consumers
              pingctl consumers next mailer -o json
              pingctl consumers ack mailer 1795384800000000
              pingctl consumers dead --consumer mailer
              pingctl consumers discard 3
            """,
        subcommands: [
            ListConsumersCommand.self, NextMessagesCommand.self, AcknowledgeCommand.self,
            DeadLettersCommand.self, DiscardCommand.self, ForgetConsumerCommand.self,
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

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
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
struct ForgetConsumerCommand: GatewayCommand {
    static let configuration = CommandConfiguration(
        name: "forget",
        abstract: "Removes a consumer, its place in the inbox and its leases.",
        discussion: """
            The inbox no longer keeps messages for it. A later consumer with this name starts with \
            the oldest stored message. Dead letters are kept.

            EXAMPLES
              pingctl consumers forget mailer
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { try ConsumerNames.check(name) }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        try client.delete("/consumers/" + PercentEncoding.encode(name))
        return .done
    }
}

extension GatewayClient {
    func delete(_ target: String) throws(PingctlError) {
        var request = request(target)
        request.method = "DELETE"
        try order(request)
    }
}

/// `pingctl consumers dead`: GET /messages/dead.
struct DeadLettersCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "dead",
        abstract: "Shows dead letters: messages that a consumer took and never acknowledged.",
        discussion: """
            A message becomes a dead letter after five attempts (pingd --delivery-attempts). It is \
            kept until pingctl consumers discard deletes it.

            EXAMPLES
              pingctl consumers dead
              pingctl consumers dead --consumer mailer -o ndjson
            """
    )

    @Option(
        help: ArgumentHelp("Only dead letters of this consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var consumer: String?

    @Option(help: ArgumentHelp("Only dead letters with a higher number.", valueName: "number"))
    var after: UInt64?

    @Option(help: ArgumentHelp("Show at most this many. (default: all)", valueName: "number"))
    var limit: Int?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    /// The most that a node gives at once.
    private static let pageLimit = 1_000

    func validate() throws {
        if let consumer { try ConsumerNames.check(consumer) }
        guard limit ?? 1 > 0 else { throw ValidationError("--limit must be at least 1") }
    }

    func ask(_ node: GatewayClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var table = Table(
            header: ["NUMBER", "CONSUMER", "TIMES", "SEQ", "RECEIVED", "FROM", "BYTES", "MESSAGE"],
            for: session.console,
            dispensable: [6, 3, 4],
            tailColumns: 24
        )
        var (place, left, isFirst) = (after, limit ?? .max, true)
        while left > 0 {
            let query = QueryText([
                "consumer": consumer, "after": place.map { "\($0)" },
                "limit": "\(min(left, Self.pageLimit))",
            ])
            let answer = try node.ask("/messages/dead" + query.text, for: DeadLettersBody.self)
            let letters = answer.body.letters
            if isFirst || !letters.isEmpty {
                session.show(answer.bytes, listing: "letters") {
                    let rows = letters.map(Self.row)
                    return isFirst ? table.rendered(rows) : table.continued(rows)
                }
            }
            guard let last = letters.last else { break }
            left -= min(left, letters.count)
            (place, isFirst) = (last.number, false)
        }
        return .done
    }

    private static func row(_ letter: DeadLettersBody.Letter) -> [Table.Cell] {
        let message = letter.message
        return [
            "\(letter.number)", "\(letter.consumer)", "\(letter.attempts)", "\(message.seq)",
            Table.Cell(time: message.receivedAt), "\(message.from ?? "")", "\(message.bytes)",
            "\(MessageTable.summary(of: message))",
        ]
    }
}

/// `pingctl consumers discard`: DELETE /messages/dead/{number}.
struct DiscardCommand: GatewayCommand {
    static let configuration = CommandConfiguration(
        name: "discard",
        abstract: "Deletes dead letters.",
        discussion: """
            EXAMPLES
              pingctl consumers discard 3
              pingctl consumers discard 3 4 5
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Numbers of dead letters, as consumers dead shows them.",
            valueName: "number"
        )
    )
    var numbers: [UInt64]

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        for number in numbers { try client.delete("/messages/dead/\(number)") }
        return .done
    }
}
