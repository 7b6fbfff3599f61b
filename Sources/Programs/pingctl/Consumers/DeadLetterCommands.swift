// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl consumers dead`: GET /messages/dead.
struct DeadLettersCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "dead",
        abstract: "Shows dead letters: messages that a consumer repeatedly failed to acknowledge.",
        discussion: """
            A message becomes a dead letter after five attempts (pingd --delivery-attempts). It is \
            kept until you redeliver it with pingctl consumers retry, or delete it with consumers \
            discard.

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

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var table = Table(
            header: ["NUMBER", "CONSUMER", "TIMES", "SEQ", "RECEIVED", "FROM", "BYTES", "MESSAGE"],
            for: session.console,
            dispensable: [6, 3, 4],
            tailColumns: 24
        )
        var place = after
        var left = limit ?? .max
        var isFirst = true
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
            place = last.number
            isFirst = false
        }
        return .done
    }

    private static func row(_ letter: DeadLettersBody.Letter) -> [Table.Cell] {
        let message = letter.message
        return [
            "\(letter.number)", "\(letter.consumer)", "\(letter.attempts)", "\(message.seq)",
            Table.Cell(time: message.receivedAt), "\(message.from ?? "")", "\(message.bytes)",
            letter.damaged == true
                ? Table.Cell("(damaged)", colour: .red) : "\(MessageTable.summary(of: message))",
        ]
    }
}

/// Which dead letters of a consumer a command takes.
struct LetterRange: ParsableArguments {
    @Option(help: ArgumentHelp("Only dead letters with a higher number.", valueName: "number"))
    var after: UInt64?

    @Option(help: ArgumentHelp("Only dead letters up to this number.", valueName: "number"))
    var through: UInt64?

    /// Says that the consumer has none of these letters.
    func absence(at consumer: String) -> String {
        let place = after == nil && through == nil ? "" : " with these numbers"
        return "the consumer \(consumer) has no dead letters\(place); see pingctl consumers dead"
    }

    /// Sends one request to `path`, which may leave letters for the next.
    func ask(_ node: NodeClient, _ path: String, for consumer: String, isDry: Bool = false)
        throws(PingctlError) -> BulkResultBody
    {
        let query = QueryText([
            "consumer": consumer, "after": after.map { "\($0)" },
            "through": through.map { "\($0)" }, "dryRun": isDry ? "true" : nil,
        ])
        return try node.ask(
            path + query.text,
            uploading: .nothing,
            for: BulkResultBody.self,
            waiting: .seconds(15)
        ).body
    }

    /// Repeats the request while it makes progress; the result has the sum.
    func finish(_ node: NodeClient, _ path: String, for consumer: String)
        throws(PingctlError) -> BulkResultBody
    {
        var range = self
        var done = 0
        while true {
            var result = try range.ask(node, path, for: consumer)
            done += result.done
            range.through = result.through
            guard result.done == 0 || result.left == 0 else { continue }
            result.done = done
            return result
        }
    }
}

/// `pingctl consumers retry`: POST /messages/retry.
struct RetryCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "retry",
        abstract: "Redelivers a consumer's dead letters, and resets their attempts.",
        discussion: """
            The messages count as LEASED until a worker has processed them, and no other consumer \
            receives them. A dead letter is not retried if it is damaged, the inbox is full, or \
            the consumer has been deleted or has changed its topics. The exit code is 2 if only \
            some were retried, and 1 if none was.

            EXAMPLES
              pingctl consumers retry mailer
              pingctl consumers retry mailer --after 100 --through 200
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String

    @OptionGroup
    var range: LetterRange

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { try ConsumerNames.check(name) }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        let result = try range.finish(client, "/messages/retry", for: name)
        guard result.done + result.left > 0 else {
            session.console.complain(range.absence(at: name))
            return .no
        }
        session.console.write("retried \(quantity(result.done, "dead letter"))\n")
        guard result.left > 0 else { return .done }
        let consumers = try? client.ask("/consumers", for: ConsumersBody.self).body.consumers
        let reason =
            consumers?.contains { $0.name == name } == false
            ? "the consumer was deleted; start its worker, and try again"
            : "the inbox is full, or the consumer has other topics now, or they are damaged; "
                + "see pingctl status"
        session.console.complain("\(quantity(result.left, "dead letter")) left: \(reason)")
        return result.done > 0 ? .partly : .no
    }
}

/// `pingctl consumers discard`: DELETE /messages/dead/{number}, or POST /messages/discard.
struct DiscardCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "discard",
        abstract: "Deletes dead letters, either by number or by consumer.",
        discussion: """
            With --consumer, \(ConsequenceOptions.help)

            EXAMPLES
              pingctl consumers discard 3 4 5
              pingctl consumers discard --consumer mailer
              pingctl consumers discard --consumer mailer --through 200 --dry-run
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Numbers of dead letters, as shown by consumers dead.",
            valueName: "number"
        )
    )
    var numbers: [UInt64] = []

    @Option(
        help: ArgumentHelp("Delete the dead letters of this consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var consumer: String?

    @OptionGroup
    var range: LetterRange

    @OptionGroup
    var consent: ConsequenceOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard numbers.isEmpty != (consumer == nil) else {
            throw ValidationError("give either numbers of dead letters, or --consumer NAME")
        }
        if let consumer { return try ConsumerNames.check(consumer) }
        guard range.after == nil, range.through == nil, !consent.dryRun else {
            throw ValidationError("--after, --through and --dry-run need --consumer, not numbers")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        guard let consumer else {
            for number in numbers { try client.delete("/messages/dead/\(number)") }
            return .done
        }
        let found = try range.ask(client, "/messages/discard", for: consumer, isDry: true)
        guard found.left > 0 else {
            session.console.complain(
                range.absence(at: consumer)
            )
            return .no
        }
        var before = Consequences()
        before.warn("this deletes \(quantity(found.left, "dead letter")) of \(consumer)")
        if let status = consent.stop(before: before, of: consumer, in: session) { return status }
        // Letters that have come since the question stay.
        var counted = range
        counted.through = found.through
        let result = try counted.finish(client, "/messages/discard", for: consumer)
        session.console.write("discarded \(quantity(result.done, "dead letter"))\n")
        return result.left == 0 ? .done : .partly
    }
}
