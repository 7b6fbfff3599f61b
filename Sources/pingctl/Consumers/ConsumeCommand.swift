// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI
import Glibc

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
            dead.

            Without a command, a message is acknowledged when it has been shown. With a command \
            after --, pingctl runs it once for each message, with the message as standard input. \
            Exit code 0 acknowledges the message. A command that runs longer than --lease is \
            killed. Its environment has PINGCTL_CONSUMER, PINGCTL_MESSAGE_SEQ, \
            PINGCTL_MESSAGE_FROM (if the sender is known), PINGCTL_MESSAGE_VIA, \
            PINGCTL_MESSAGE_ATTEMPT and PINGCTL_MESSAGE_RECEIVED_AT.

            Ctrl-C or SIGTERM ends pingctl after the messages that it has taken; a second one ends \
            it at once. The exit code is 2 if the command failed for some messages, and 1 if it \
            failed for all.

            EXAMPLES
              pingctl consume mailer --no-pings
              pingctl consume audit --drain -o ndjson >> audit.log
              pingctl consume mailer --no-pings --lease 2m -- ./send-mail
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

    @OptionGroup(title: "Following")
    var staying: FollowOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    /// How long the node holds a request while no message comes.
    private static let pollTimeout = Duration.seconds(30)
    /// Messages that are shown and acknowledged at a time.
    private static let pageLimit = 1_000

    func validate() throws {
        guard count ?? 1 > 0 else { throw ValidationError("--count must be at least 1") }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        if let name = command.first {
            try CommandRun.check(name, path: session.environment["PATH"])
        }
        let client = try connection.client(environment: session.environment)
        CommandRun.prepare(client.pool, session.console)
        var polling = Polling(client, staying.reconnection(session.console))
        var table = MessageTable(session.console)
        var (left, finished, failed) = (count ?? .max, 0, 0)
        while left > 0 {
            let target = consumer.target(
                limit: command.isEmpty ? min(left, Self.pageLimit) : 1,
                wait: drain ? nil : Self.pollTimeout
            )
            let request = client.request(target, waiting: drain ? .zero : Self.pollTimeout)
            guard let page = try polling.next(request, for: LeaseBody.self) else { break }
            for sentence in page.body.missed { session.console.complain(sentence) }
            let messages = page.body.messages
            guard let first = messages.first else {
                if drain, page.body.missed.isEmpty { break }
                polling.slowDown()
                continue
            }
            left -= min(left, messages.count)
            if command.isEmpty {
                session.show(page.bytes, listing: "messages") {
                    table.rendered(messages.map(\.message), for: session.console)
                }
            } else if let reason = try run(first, client, session) {
                failed += 1
                let time = first.attempt == 1 ? "" : " (attempt \(first.attempt))"
                session.console.complain("message \(first.message.seq)\(time): \(reason)")
                continue
            }
            let sequences = messages.map(\.message.seq)
            let acknowledgement = client.acknowledging(sequences, by: consumer.name)
            // An interruption does not stop this: the messages have been dealt with.
            let result = try polling.next(
                acknowledgement,
                for: AckResultBody.self,
                isStoppable: false
            )
            for sentence in result?.body.missed(by: consumer.name) ?? [] {
                session.console.complain(sentence)
            }
            finished += 1
        }
        return failed == 0 ? .done : finished == 0 ? .no : .partly
    }

    /// Runs the command for one message, and passes its output on.
    ///
    /// - Returns: why it has failed; `nil` if it has not.
    private func run(
        _ leased: LeaseBody.Leased,
        _ client: GatewayClient,
        _ session: CommandContext
    ) throws(PingctlError) -> String? {
        let message = leased.message
        guard let base64 = message.base64, let payload = Data(base64Encoded: base64) else {
            throw .foreignAnswer(status: 200, client.server)
        }
        var variables = session.environment
        variables["PINGCTL_CONSUMER"] = consumer.name
        variables["PINGCTL_MESSAGE_SEQ"] = "\(message.seq)"
        variables["PINGCTL_MESSAGE_FROM"] = message.from
        variables["PINGCTL_MESSAGE_VIA"] = message.via
        variables["PINGCTL_MESSAGE_ATTEMPT"] = "\(leased.attempt)"
        variables["PINGCTL_MESSAGE_RECEIVED_AT"] = message.receivedAt
        var run: CommandRun
        do {
            run = try CommandRun(
                command,
                variables: variables,
                input: Array(payload),
                outputLimitBytes: nil,
                lease: consumer.lease
            )
        } catch {
            return CommandRun.sentence(of: error, command[0])
        }
        try run.finish(in: client.pool, session.console)
        return run.failure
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

    func validate() throws {
        try ConsumerNames.check(name)
        guard lease >= .seconds(1), lease <= .seconds(3_600) else {
            throw ValidationError("--lease must be 1s to 1h")
        }
    }

    /// `GET /messages` under the name.
    func target(limit: Int, wait: Duration?) -> String {
        "/messages"
            + QueryText([
                "consumer": name, "lease": lease.text, "start": start.rawValue,
                "limit": "\(limit)", "wait": wait?.text, "pings": noPings ? "false" : nil,
            ]).text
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
        func messages(_ count: UInt64) -> String { count == 1 ? "1 message" : "\(count) messages" }
        var sentences: [String] = []
        if lost > 0 {
            sentences.append(
                "the inbox dropped \(messages(lost)) before the consumer was done "
                    + "(pingd --inbox-messages, --inbox-bytes)"
            )
        }
        if dead > 0 {
            sentences.append("\(messages(dead)) had too many attempts; see pingctl consumers dead")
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
