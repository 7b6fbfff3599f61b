// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl send`: POST /send.
struct SendCommand: NodeCommand {
    /// How far a message is followed.
    enum Confirmation: String, CaseIterable, ExpressibleByArgument {
        case sent, delivered
    }

    static let configuration = CommandConfiguration(
        name: "send",
        abstract: "Sends a message to other members, or adds a job to a queue.",
        discussion: """
            pingctl waits until the message is "delivered", which means that it is in the \
            recipient's inbox. Only pingd nodes acknowledge delivery. For other memberlist nodes, \
            pingctl waits until the message is "sent": their operating system has accepted every \
            byte.

            --timeout limits that wait, and is at most 60s. If it expires, the exit code is 75 and \
            delivery continues; pingctl receipt shows the outcome.

            With --durable, the node stores the message on disk, and delivers it when the \
            recipient is back, even if either of them restarts. pingctl exits with 0 once the \
            message is stored, unless you pass --wait.

            With --lines, each non-empty line of standard input or --file is a message. pingctl \
            sends them in order and in batches, and sends a partial batch as soon as the input \
            pauses. --timeout applies to each batch. Failed lines are reported on standard error, \
            and pingctl stops if a whole batch fails. With --durable, it also lists each batch's \
            ids for pingctl receipt. If you add --idempotency-key as well, you can rerun the \
            command after an interruption or after the input has grown, and it sends only the \
            remaining lines.

            With --queue, the message is a job that any pingctl consume --queue worker can run. \
            pingctl exits once the job is on two disks, and warns if it is on only one. After a \
            failure, it retries with the same idempotency key until --timeout expires (30s by \
            default). With --lines, it stops at the first rejected batch, and reports which lines \
            were stored.

            EXAMPLES
              pingctl send --key ping --value 0
              pingctl send --to web2 hello
              pingctl send --to web2 --to web3 --text 'hello there'
              pingctl send --owner user-42 --text 'for user 42'
              pingctl send --owner job-7 --service worker --durable --follow --text go
              pingctl send --service api --text 'to each healthy instance'
              pingctl send --near 1 --meta role=cache --text 'to the nearest cache'
              pingctl send --to web2 --json '{"job":17}' --best-effort
              pingctl send --to web2 --topic mail --text welcome
              pingctl send --to web2 --text pay --idempotency-key order-17
              pingctl send --to web2 --text 'when you are back' --durable --ttl 72h
              tar c notes | pingctl send --to web2 --file -
              tail -f app.log | pingctl send --to web2 --lines
              pingctl send --queue orders --json '{"order":17}'
              pingctl send --queue mail --text remind --delay 2d --attempts 5
              pingctl send --queue mail --text welcome --attribute trace=4bf92f35
              pingctl send --queue resize --lines --file list --idempotency-key list-7
            """
    )

    static let isAlone: String =
        "nothing was sent, because no other member is alive; see pingctl members"
    static let isReplay: String =
        "not sent again: this is the result of the first request with this --idempotency-key"

    @Option(
        help: ArgumentHelp(
            "Name of a recipient; repeatable. (default: every other member)",
            valueName: "name"
        ),
        completion: MemberNames.completion
    )
    var to: [String] = []

    @Option(
        help: ArgumentHelp(
            "Send to the member that owns this key; see pingctl owner.",
            valueName: "key"
        )
    )
    var owner: String?

    @Option(
        help: ArgumentHelp(
            "Send to this many of the nearest members, by round-trip time.",
            valueName: "n"
        )
    )
    var near: Int?

    @OptionGroup
    var candidates: CandidateOptions

    @Flag(help: "Send one UDP packet instead of using a stream. It may be lost without notice.")
    var bestEffort = false

    @Option(
        help: ArgumentHelp(
            "Wait until the message is sent, or until it is delivered. (default: delivered)",
            valueName: "sent|delivered"
        )
    )
    var wait: Confirmation?

    @Option(
        help: ArgumentHelp(
            "Make retries safe: a request with the same key and message is executed only once.",
            valueName: "key"
        )
    )
    var idempotencyKey: String?

    @Flag(help: "Store the message until every recipient has it. Needs pingd --data-dir.")
    var durable = false

    @Option(
        help: ArgumentHelp(
            "With --durable, how long to keep the message, 1s to 168h. (default: until its "
                + "recipient is back) With --queue, how long the job can wait to start after its "
                + "delay, 1s to 365d. (default: the queue's, or 7d)",
            valueName: "duration"
        ),
        transform: DurationText.upToAYear
    )
    var ttl: Duration?

    @Flag(help: "With --durable and --owner, send to the next owner if this one dies or leaves.")
    var follow: Bool = false

    @Option(
        help: ArgumentHelp("Topic of the message, which readers can filter by.", valueName: "name")
    )
    var topic: String?

    @Flag(help: "Send each line of standard input, or of --file, as a message.")
    var lines: Bool = false

    @Argument(
        help: ArgumentHelp(
            "Short for --text; requires --to, --owner or --queue.",
            valueName: "text"
        )
    )
    var shortText: String?

    @OptionGroup(title: "Message (exactly one kind)")
    var message: MessageOptions

    @OptionGroup(title: "Jobs")
    var job: NewJobOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    mutating func validate() throws {
        try takeShortText()
        if !lines { try message.requireContent() }
        guard !lines || [message.key, message.text, message.json].allSatisfy({ $0 == nil }) else {
            throw ValidationError("--lines reads standard input or --file; leave out the content")
        }
        if let idempotencyKey {
            let limit = lines ? 255 - MessageLines.keySuffixBytes : 255
            guard (1...limit).contains(idempotencyKey.utf8.count),
                idempotencyKey.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
            else {
                throw ValidationError(
                    "--idempotency-key must be 1 to \(limit) visible ASCII characters without a "
                        + "space"
                )
            }
        }
        guard ttl ?? .seconds(1) >= .seconds(1) else {
            throw ValidationError("--ttl must be at least 1s")
        }
        guard job.queue == nil else { return try refuseOptionsOfMessages() }
        guard owner == nil || to.isEmpty else {
            throw ValidationError("use either --to or --owner, not both")
        }
        guard near == nil && candidates.isEmpty || to.isEmpty else {
            throw ValidationError("use either --to, or --near, --service and --meta")
        }
        guard near == nil || owner == nil else {
            throw ValidationError("use either --near or --owner, not both")
        }
        guard near ?? 1 > 0 else { throw ValidationError("--near must be at least 1") }
        guard !follow || durable && owner != nil else {
            throw ValidationError("--follow works only with --durable and --owner; add them")
        }
        guard !durable || !bestEffort else {
            throw ValidationError("use either --durable or --best-effort, not both")
        }
        guard durable || ttl == nil else {
            throw ValidationError("--ttl works only with --durable; add it")
        }
    }

    /// Without a recipient the word may be meant as one, and must not go to all members as a text.
    private mutating func takeShortText() throws {
        guard let text = shortText.take() else { return }
        guard !to.isEmpty || owner != nil || job.queue != nil else {
            throw ValidationError(
                "name the recipient with --to, or a queue with --queue, or send the text to all "
                    + "members with --text"
            )
        }
        guard message.text == nil else {
            throw ValidationError("a message has one text; for more recipients repeat --to")
        }
        message.text = text
        try message.validate()
    }

    private func refuseOptionsOfMessages() throws {
        let anyWorker = "any worker may take a job"
        let stored = "a job is always stored on disk"
        let options: [(name: String, isGiven: Bool, reason: String)] = [
            ("--to", !to.isEmpty, anyWorker), ("--owner", owner != nil, anyWorker),
            ("--near", near != nil, anyWorker), ("--service", candidates.service != nil, anyWorker),
            ("--meta", !candidates.meta.isEmpty, anyWorker), ("--follow", follow, anyWorker),
            ("--durable", durable, stored), ("--best-effort", bestEffort, stored),
            ("--wait", wait != nil, "pingctl waits until the job is stored"),
            ("--topic", topic != nil, "workers choose their jobs by the queue"),
        ]
        guard let option = options.first(where: \.isGiven) else { return }
        throw ValidationError(
            "\(option.name) cannot be used with --queue, because \(option.reason); leave it out"
        )
    }

    private func add(
        to queue: String,
        _ node: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        let jobs = JobSender(
            node,
            target: QueueNames.path(queue) + "/jobs" + job.query(ttl: ttl).text,
            attributes: job.attributesMember,
            key: idempotencyKey,
            timeout: connection.givenTimeout
        )
        guard lines else { return try jobs.add(message.payload(), in: session) }
        var sender = LineSender(to: JobLines(jobs, queue: queue), node.pool, session)
        return try sender.send(InputLines(message.file ?? "-"))
    }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        if let queue = job.queue { return try add(to: queue, node, session) }
        let outgoing = SendRequestText(
            to: to,
            owner: owner,
            near: near,
            service: candidates.service,
            tags: candidates.tags,
            isBestEffort: bestEffort,
            timeout: connection.timeout,
            wait: wait?.rawValue,
            isDurable: durable,
            ttl: ttl,
            follows: follow,
            topic: topic
        )
        if lines {
            let destination = MessageLines(node, outgoing, key: idempotencyKey)
            var sender = LineSender(to: destination, node.pool, session)
            return try sender.send(InputLines(message.file ?? "-"))
        }
        let (target, upload) = outgoing.request(carrying: try message.payload())
        var request: TransferRequest = node.request(
            target,
            uploading: upload,
            waiting: NodeClient.grace
        )
        request.fields = idempotencyKey.map { ["Idempotency-Key: \($0)"] } ?? []
        do throws(PingctlError) {
            let reply: HTTPReply = try node.pool.perform(request)
            if reply.isReplay { session.console.complain(Self.isReplay) }
            let answer = try node.answer(to: reply, for: SendResultBody.self)
            let results = answer.body.results
            session.show(answer.bytes, listing: "results") {
                results.isEmpty ? "" : DeliveryTable.rendered(results, for: session.console)
            }
            if results.isEmpty { session.console.complain(Self.isAlone) }
            let isKept = durable && wait == nil && answer.body.failed == 0
            guard !isKept else { return .done }
            if answer.body.exitStatus == .tryAgain {
                session.console.complain(
                    "not confirmed in time, and may still arrive; see pingctl receipt "
                        + answer.body.id
                )
            }
            return answer.body.exitStatus
        } catch {
            // In the other formats the sentence on standard error is all.
            if case .problem(let problem) = error, let results = problem.results, !results.isEmpty,
                format == .table
            {
                session.console.write(DeliveryTable.rendered(results, for: session.console))
            }
            if case .transfer = error, error.mayHaveBeenCarriedOut, idempotencyKey == nil {
                session.console.complain(
                    "the message may have been sent; --idempotency-key makes a retry safe"
                )
            }
            throw error
        }
    }
}
