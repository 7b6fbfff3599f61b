// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl consumers next`: GET /messages with a consumer's name.
struct NextMessagesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "next",
        abstract: "Fetches messages for a consumer, and shows them.",
        discussion: """
            Acknowledge the messages with pingctl consumers ack before --lease expires, or they \
            are delivered again. If no message arrives within --wait, the exit code is 1.

            EXAMPLES
              pingctl consumers next mailer
              pingctl consumers next mailer --limit 1 --wait 30s --lease 5m -o json
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String

    @OptionGroup(title: "Taking messages")
    var consumer: ConsumerOptions

    @Option(help: ArgumentHelp("Fetch at most this many messages, 1 to 1000.", valueName: "number"))
    var limit = 100

    @Option(
        help: ArgumentHelp(
            "How long to wait for a message, at most 5m. (default: do not wait)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var wait: Duration?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        try consumer.check(name)
        guard 1...1_000 ~= limit else { throw ValidationError("--limit must be 1 to 1000") }
        guard wait ?? .zero <= .seconds(300) else {
            throw ValidationError("--wait must be at most 5m")
        }
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        node.pool.output = session.console
        let target = consumer.target(of: name, limit: limit, wait: wait)
        let answer = try node.ask(target, for: LeaseBody.self, waiting: wait ?? .zero)
        let messages = answer.body.messages.map(\.message)
        session.show(answer.bytes, listing: "messages") {
            var table = MessageTable(session.console)
            return messages.isEmpty ? "" : table.rendered(messages, for: session.console)
        }
        let missed = answer.body.missed
        for sentence in missed { session.console.complain(sentence) }
        guard messages.isEmpty else { return .done }
        // The node reports missed messages at once, and does not wait for more.
        let time = missed.isEmpty ? wait.map { " within \($0.text)" } ?? "" : ""
        session.console.complain("no message for \(name)\(time)")
        return .no
    }
}

/// `pingctl consumers ack`: POST /messages/ack.
struct AcknowledgeCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "ack",
        abstract: "Acknowledges messages, so that they are not redelivered to the consumer.",
        discussion: """
            The exit code is 2 if the consumer held only some of the messages, and 1 if it held \
            none.

            EXAMPLES
              pingctl consumers ack mailer 1795384800000000 1795384800000001
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String

    @Argument(
        help: ArgumentHelp("Numbers of the messages (SEQ), at most 10000.", valueName: "seq")
    )
    var sequences: [UInt64]

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { try ConsumerNames.check(name) }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let reply = try node.pool.perform(node.acknowledging(sequences, by: name))
        let answer = try node.answer(to: reply, for: AckResultBody.self)
        session.show(answer.bytes) {
            "acknowledged \(answer.body.acknowledged) of \(sequences.count)\n"
        }
        for sentence in answer.body.missed(by: name) { session.console.complain(sentence) }
        guard !answer.body.unknown.isEmpty else { return .done }
        return answer.body.acknowledged == 0 ? .no : .partly
    }
}
