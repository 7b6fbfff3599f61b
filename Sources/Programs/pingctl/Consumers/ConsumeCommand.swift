// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl consume`: works on the jobs of a queue, or on the inbox under a consumer's name.
struct ConsumeCommand: TableCommand {
    static let configuration = CommandConfiguration(
        name: "consume",
        abstract: "Processes jobs from a queue or messages from the inbox, and acknowledges them.",
        discussion: """
            If you give a command after --, pingctl runs it once for each job or message, with the \
            payload on standard input. Exit code 0 acknowledges the job or message.

            Without a command, pingctl prints each one and then acknowledges it. In a pipe, it \
            waits until the next process has read the line, and gives a slow process only a few \
            lines at a time (except with -o json). Lines in that process's read buffer are lost if \
            it crashes, so run it as the command if you cannot afford to lose any.

            JOBS
            With --queue, pingctl is a worker. Each job goes to one of the queue's workers, on any \
            node. Several queues are served in priority order: pingctl takes from a later one only \
            when the earlier ones have no job for it. It extends the lease while the command runs, \
            so --lease only sets how soon a crashed worker's job runs again. A worker waits for \
            its node indefinitely, unless you pass --reconnect or --drain. With --drain, it fails \
            immediately if the node is down at the start, and waits a minute if it goes down later.

            When a job fails, the exit code and the end of standard error are stored with it; see \
            pingctl queues show. The job is retried with exponential back-off (see pingctl send \
            --help), unless --no-retry-exit lists the exit code.

            The command's environment contains PINGCTL_QUEUE, PINGCTL_JOB_ID, PINGCTL_JOB_ATTEMPT, \
            PINGCTL_JOB_ATTEMPTS, PINGCTL_JOB_ADDED_AT and PINGCTL_JOB_ATTRIBUTES (as JSON). An \
            attribute such as trace-id is also available as PINGCTL_JOB_ATTRIBUTE_TRACE_ID.

            MESSAGES
            With a consumer name, pingctl reads the inbox of one node. The node stores each \
            consumer's position, so it needs pingd --data-dir. Every consumer receives every \
            message, and processes that use the same name share them. For work that any host can \
            do, use --queue instead.

            If a message is not acknowledged within --lease, its command is killed and it is \
            delivered again. After five attempts it becomes a dead letter; see pingctl consumers \
            dead. The command's environment contains PINGCTL_CONSUMER, PINGCTL_MESSAGE_SEQ, \
            PINGCTL_MESSAGE_FROM (if the sender is known), PINGCTL_MESSAGE_TOPIC (if there is \
            one), PINGCTL_MESSAGE_VIA, PINGCTL_MESSAGE_ATTEMPT and PINGCTL_MESSAGE_RECEIVED_AT.

            STOPPING
            On Ctrl-C or SIGTERM, pingctl waits for the running commands and exits. A second \
            signal kills the commands, and releases their jobs without counting the attempt. The \
            exit code is 2 if some commands failed, and 1 if all did. With --queue, that applies \
            only with --drain or --count. --drain also exits with 2 if it leaves jobs in a paused \
            queue, or if a member that might hold jobs is unavailable.

            EXAMPLES
              pingctl consume --queue orders -- ./ship
              pingctl consume --queue resize --parallel 4 --kill-after 10m -- ./resize
              pingctl consume --queue urgent --queue bulk --no-retry-exit 65 -- ./mail
              pingctl consume --queue orders --drain -o ndjson > orders.ndjson
              pingctl consume mailer --no-pings
              pingctl consume audit --drain -o ndjson >> audit.log
              pingctl consume index --topic pages -o ndjson | ./index
              pingctl consume mailer --no-pings --lease 2m -- ./send-mail
              pingctl consume mailer --dead -- ./send-mail
              pingctl consume cache --no-pings --start next -- sh -c 'jq .key | ./evict'
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the consumer. Omit it with --queue.", valueName: "name"),
        completion: ConsumerNames.completion
    )
    var name: String?

    @OptionGroup(title: "Taking jobs")
    var worker: WorkerOptions

    @OptionGroup(title: "Taking messages")
    var consumer: ConsumerOptions

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("A command and its arguments, after --.", valueName: "command")
    )
    var command: [String] = []

    @Option(help: ArgumentHelp("Exit after this many jobs or messages.", valueName: "number"))
    var count: Int?

    @Flag(help: "Exit when no more jobs or messages are waiting.")
    var drain = false

    @Flag(
        help: ArgumentHelp(
            "Process the consumer's dead letters instead: run the command once for each, and "
                + "delete those that succeed. --topic limits this to those topics. Requires the "
                + "operate permission. Two concurrent runs would process a dead letter twice."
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
        guard !command.isEmpty || worker.parallel == nil && !worker.needsJobCommand else {
            throw ValidationError(
                "--parallel, --kill-after and --no-retry-exit need a command after --"
            )
        }
        guard let name else { return try validateWorker() }
        guard worker.queue.isEmpty else {
            throw ValidationError(
                "use either a consumer's name or --queue; a command must come after --"
            )
        }
        try consumer.check(name)
        guard !dead || !command.isEmpty else {
            throw ValidationError("--dead needs a command after --; consumers dead only shows them")
        }
    }

    private func validateWorker() throws {
        guard let queue = worker.queue.first else {
            throw ValidationError("give the name of a consumer, or --queue NAME")
        }
        guard !dead else {
            throw ValidationError(
                "--dead cannot be used with --queue; use pingctl queues retry \(queue)"
            )
        }
        let options: KeyValuePairs<String, Bool> = [
            "--topic": !consumer.topic.isEmpty, "--start": consumer.start != .oldest,
            "--no-pings": consumer.noPings,
        ]
        if let option = options.first(where: \.value) {
            throw ValidationError(
                "\(option.key) cannot be used with --queue, because a worker takes any job; leave "
                    + "it out"
            )
        }
        guard QueueOption.lease.range ~= consumer.leaseOrDefault else {
            throw ValidationError("--lease must be \(QueueOption.lease.limits)")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        if let name = command.first {
            try CommandRun.check(name, path: session.environment["PATH"])
        }
        let client = try connection.client(environment: session.environment)
        if let name, !dead { Self.warnOfQueue(called: name, client, session.console) }
        CommandRun.prepare(client.pool, session.console)
        guard let name else { return try takeJobs(client, session) }
        return try takeMessages(
            ConsumerLink(name: name, options: self, client: client, session: session)
        )
    }

    /// A worker that lacks --queue would silently take the inbox's messages for its jobs.
    private static func warnOfQueue(called name: String, _ client: NodeClient, _ console: Console) {
        // Only for a new consumer, since the node asks all members about a queue.
        guard QueueName.isValid(name),
            let known = try? client.ask("/consumers", for: ConsumersBody.self).body.consumers,
            !known.contains(where: { $0.name == name }),
            (try? client.ask(QueueNames.path(name), for: QueueBody.self))?.body.exists == true
        else { return }
        console.complain(
            "this makes a consumer \(name), which takes the inbox's messages; for the jobs of the "
                + "queue \(name), use --queue \(name), and pingctl consumers forget \(name)"
        )
    }

    private func takeJobs(
        _ client: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        guard !command.isEmpty else {
            var printer = JobPrinter(self, client, session)
            return try printer.run()
        }
        let source = JobSource(self, client, session)
        let status = try work(on: source, timeLimit: worker.killAfter, session.console)
        return source.exitStatus(after: status)
    }

    private func takeMessages(_ link: ConsumerLink) throws(PingctlError) -> ExitStatus {
        let console: Console = link.session.console
        guard !command.isEmpty else {
            var printer = MessagePrinter(link)
            try printer.run()
            return .done
        }
        let lease: Duration = consumer.leaseOrDefault
        guard dead else { return try work(on: InboxSource(link), timeLimit: lease, console) }
        let letters = DeadLetterSource(link)
        let status = try work(on: letters, timeLimit: lease, console)
        if !letters.hasFoundLetter { console.complain("no such dead letter of \(link.name)") }
        return status
    }

    private func work(
        on source: some WorkSource,
        timeLimit: Duration?,
        _ console: Console
    ) throws(PingctlError) -> ExitStatus {
        let running = WorkerCommand(
            words: command,
            parallel: worker.parallel ?? 1,
            count: count,
            timeLimit: timeLimit
        )
        return try Worker(source, running: running, console).run()
    }
}

/// Which messages a consumer takes, and for how long.
struct ConsumerOptions: ParsableArguments {
    enum Start: String, CaseIterable, ExpressibleByArgument {
        case oldest, next
    }

    @Option(
        help: ArgumentHelp(
            "Time allowed to process a message before it is redelivered, 1s to 1h. With consume "
                + "--queue, the time until a crashed worker's job is released, "
                + "\(QueueOption.lease.limits). (default: 30s, or the queue's)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var lease: Duration?

    @Option(
        help: ArgumentHelp(
            "Where a new consumer starts: at the oldest message in the inbox, or at the next one "
                + "to arrive.",
            valueName: "oldest|next"
        )
    )
    var start = Start.oldest

    @Flag(help: "Skip ping/pong messages (pingctl ping, pingd --ping).")
    var noPings = false

    @Option(
        help: ArgumentHelp(
            "Subscribe a new consumer to this topic only; repeatable. (default: all messages)",
            valueName: "name"
        )
    )
    var topic: [String] = []

    static let usualLease: Duration = .seconds(30)
    private static let longestLease: Duration = .seconds(3_600)

    var leaseOrDefault: Duration { lease ?? Self.usualLease }

    /// Refuses what the node would refuse for a consumer of this name.
    func check(_ name: String) throws {
        try ConsumerNames.check(name)
        guard leaseOrDefault >= .seconds(1), leaseOrDefault <= Self.longestLease else {
            throw ValidationError("--lease must be 1s to 1h")
        }
    }

    /// `GET /messages` under the name.
    ///
    /// - `margin`: is added to the lease, as far as the node allows.
    func target(of name: String, limit: Int, wait: Duration?, margin: Duration = .zero) -> String {
        var query = QueryText([
            "consumer": name, "lease": min(leaseOrDefault + margin, Self.longestLease).text,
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
            sentences.append(
                "\(quantity(dead)) had too many attempts or a wrong checksum; see pingctl "
                    + "consumers dead"
            )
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

extension NodeClient {
    /// How a consumer says that it is done with messages.
    func acknowledging(_ sequences: [UInt64], by consumer: String) -> TransferRequest {
        let numbers = sequences.map { "\($0)" }.joined(separator: ",")
        let body = "{\"consumer\":\(Payload.quoted(consumer)),\"seqs\":[\(numbers)]}"
        return request("/messages/ack", uploading: .json(Array(body.utf8)))
    }
}
