// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl consume`: GET /messages and POST /messages/ack under a consumer's name.
struct ConsumeCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "consume",
        abstract: "Takes each message of the inbox once per consumer, and acknowledges it.",
        discussion: """
            The node remembers how far each consumer has come, also after a restart. It needs \
            pingd --data-dir. Every consumer gets every message; processes that use the same \
            consumer name share them. A message that is not acknowledged within --lease is \
            delivered again. After five attempts it becomes a dead letter, see pingctl consumers \
            dead. Once the cause is mended, consumers retry gives those back to the workers, \
            or --dead runs the command for them.

            Without a command, a message is acknowledged when it has been shown. In a pipe, that \
            is when the program behind it has read the line; a slow one gets few messages at a \
            time, so that several share the work (not with -o json). Lines in that program's \
            read buffer are lost if it dies; give it as a command if none may be lost.

            With a command after --, pingctl runs it once for each message, with the message as \
            standard input. Exit code 0 acknowledges the message. A command that runs longer than \
            --lease is killed. Its environment has PINGCTL_CONSUMER, PINGCTL_MESSAGE_SEQ, \
            PINGCTL_MESSAGE_FROM (if the sender is known), PINGCTL_MESSAGE_TOPIC (if it has one), \
            PINGCTL_MESSAGE_VIA, PINGCTL_MESSAGE_ATTEMPT and PINGCTL_MESSAGE_RECEIVED_AT.

            Ctrl-C or SIGTERM ends pingctl after the messages that it has taken; a second one ends \
            it at once. The exit code is 2 if the command failed for some messages, and 1 if it \
            failed for all.

            EXAMPLES
              pingctl consume mailer --no-pings
              pingctl consume audit --drain -o ndjson >> audit.log
              pingctl consume jobs --topic resize -o ndjson | ./worker
              pingctl consume mailer --no-pings --lease 2m -- ./send-mail
              pingctl consume mailer --dead -- ./send-mail
              pingctl consume jobs --no-pings --start next -- sh -c 'jq .job | xargs ./run'
            """
    )

    @OptionGroup(title: "Taking messages")
    var consumer: ConsumerOptions

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("A command and its arguments, after --.", valueName: "command")
    )
    var command: [String] = []

    @Option(help: ArgumentHelp("Stop after this many messages.", valueName: "number"))
    var count: Int?

    @Flag(help: "Stop when the inbox has no more messages.")
    var drain = false

    @Flag(
        help: ArgumentHelp(
            "Run the command once for each dead letter of the consumer instead, and delete those "
                + "that succeed; with --topic, only for those topics. Needs the permission "
                + "operate. Two such runs at once would process a letter twice."
        )
    )
    var dead: Bool = false

    @OptionGroup(title: "Following")
    var staying: FollowOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    /// Whether the run ends by itself.
    var isFinite: Bool { drain || count != nil }

    func validate() throws {
        guard count ?? 1 > 0 else { throw ValidationError("--count must be at least 1") }
        guard !dead || !command.isEmpty else {
            throw ValidationError("--dead needs a command after --; consumers dead only shows them")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        if let name = command.first {
            try CommandRun.check(name, path: session.environment["PATH"])
        }
        let client = try connection.client(environment: session.environment)
        CommandRun.prepare(client.pool, session.console)
        var loop: ConsumeLoop = ConsumeLoop(self, client, session)
        return try dead ? loop.runDeadLetters() : loop.run()
    }
}

/// Under what name messages are taken, and for how long.
struct ConsumerOptions: ParsableArguments {
    enum Start: String, CaseIterable, ExpressibleByArgument {
        case oldest, next
    }

    @Argument(
        help: ArgumentHelp("Name of the consumer.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String

    @Option(
        help: ArgumentHelp(
            "Time to process a message, 1s to 1h; then it is delivered again. (default: 30s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var lease = Duration.seconds(30)

    @Option(
        help: ArgumentHelp(
            "Where a new consumer begins: with the oldest message in the inbox, or with the next "
                + "new one.",
            valueName: "oldest|next"
        )
    )
    var start = Start.oldest

    @Flag(help: "Skip ping/pong messages (pingctl ping, pingd --ping).")
    var noPings = false

    @Option(
        help: ArgumentHelp(
            "A new consumer takes only this topic; repeatable. (default: all messages)",
            valueName: "name"
        )
    )
    var topic: [String] = []

    private static let longestLease: Duration = .seconds(3_600)

    func validate() throws {
        try ConsumerNames.check(name)
        guard lease >= .seconds(1), lease <= Self.longestLease else {
            throw ValidationError("--lease must be 1s to 1h")
        }
    }

    /// `GET /messages` under the name.
    ///
    /// - `margin`: is added to the lease, as far as the node allows.
    func target(limit: Int, wait: Duration?, margin: Duration = .zero) -> String {
        var query: QueryText = QueryText([
            "consumer": name, "lease": min(lease + margin, Self.longestLease).text,
            "start": start.rawValue, "limit": "\(limit)", "wait": wait?.text,
            "pings": noPings ? "false" : nil,
        ])
        for name in topic { query.append("topic", name) }
        return "/messages" + query.text
    }
}

/// Names of consumers of a node's inbox.
enum ConsumerNames {
    static var completion: CompletionKind {
        .custom { words, _, _ in
            NodeCompletion.ask("/consumers", for: ConsumersBody.self, on: words)?
                .consumers.map(\.name).filter(NodeCompletion.isPlain) ?? []
        }
    }

    /// Refuses a name that the node would refuse too.
    static func check(_ name: String) throws {
        let isPlain = name.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7F }
        guard 1...255 ~= name.utf8.count, isPlain else {
            throw ValidationError(
                "a consumer's name must be 1 to 255 bytes without control characters"
            )
        }
    }
}

extension LeaseBody {
    /// What will not be handed out any more, in sentences.
    var missed: [String] {
        var sentences: [String] = []
        if lost > 0 {
            sentences.append(
                "the inbox dropped \(quantity(lost)) before the consumer was done "
                    + "(pingd --inbox-messages, --inbox-bytes, --reader-timeout)"
            )
        }
        if dead > 0 {
            sentences.append("\(quantity(dead)) had too many attempts; see pingctl consumers dead")
        }
        return sentences
    }
}

extension AckResultBody {
    /// Sentences about messages that had gone to another consumer of the name, or were let go.
    func missed(by consumer: String) -> [String] {
        unknown.map { "message \($0) no longer belongs to \(consumer)" }
    }
}

extension GatewayClient {
    /// How a consumer says that it is done with messages.
    func acknowledging(_ sequences: [UInt64], by consumer: String) -> TransferRequest {
        let numbers = sequences.map { "\($0)" }.joined(separator: ",")
        let body = "{\"consumer\":\(Payload.quoted(consumer)),\"seqs\":[\(numbers)]}"
        return request("/messages/ack", uploading: .json(Array(body.utf8)))
    }
}
