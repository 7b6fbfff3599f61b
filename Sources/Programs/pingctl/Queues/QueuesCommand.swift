// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl queues`: the job queues of the cluster.
struct QueuesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "queues",
        abstract: "Shows and manages the cluster's job queues and their jobs.",
        discussion: """
            Add jobs with pingctl send --queue, and run them with pingctl consume --queue, through \
            any node. A queue exists as long as it has jobs, workers or settings. It is replicated \
            on two members that have pingd --data-dir.

            EXAMPLES
              pingctl queues
              pingctl queues orders
              pingctl queues jobs orders --state delayed
              pingctl queues pause orders
              pingctl queues dead orders
              pingctl queues retry orders --all
              pingctl queues drain
            """,
        subcommands: [
            ListQueuesCommand.self, ListJobsCommand.self, ShowJobCommand.self, RunJobsCommand.self,
            FreeJobsCommand.self, CancelJobsCommand.self, PurgeQueueCommand.self,
            QueueSettingsCommand.self, PauseQueueCommand.self, UnpauseQueueCommand.self,
            DeadJobsCommand.self, RetryJobsCommand.self, DiscardJobsCommand.self,
            DrainQueuesCommand.self, ResumeQueuesCommand.self,
        ],
        defaultSubcommand: ListQueuesCommand.self
    )

    /// The most jobs or ids that a node gives or takes at once.
    static let pageLimit: Int = 1_000
}

/// `pingctl queues list`: GET /queues, or GET /queues/{name}.
struct ListQueuesCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows the jobs, workers and holders of all queues, or of one.",
        discussion: """
            WAITING counts the jobs that are ready to run, and OLDEST is how long the first of \
            them has waited. DELAYED includes jobs in back-off after a failure. DEAD counts dead \
            letters. HOLDERS are the members that store the queue; the first one serves it.

            Notes on standard error report paused queues, why jobs are failing, and jobs that are \
            damaged or on only one disk. They also list unavailable members that might hold more \
            jobs; the exit code is then 2, or 75 if there is nothing to show. You can omit the \
            word list unless the queue has the same name as a subcommand.

            EXAMPLES
              pingctl queues list
              pingctl queues list orders -o json
              pingctl queues list --columns name,waiting
            """
    )

    @Argument(
        help: ArgumentHelp("Name of a queue. (default: all)", valueName: "name"),
        completion: QueueNames.completion
    )
    var name: String?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws { if let name { try QueueNames.check(name) } }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let console: Console = session.console
        let all: QueuesBody
        if let name {
            let answer = try queues.ask(QueueNames.path(name), for: QueueBody.self)
            all = QueuesBody(queues: [answer.body], notKnown: answer.body.notKnown ?? [])
            session.show(answer.bytes) { Self.table(all, for: console) }
        } else {
            let answer = try queues.ask("/queues", for: QueuesBody.self)
            all = answer.body
            session.show(answer.bytes, listing: "queues") { Self.table(all, for: console) }
        }
        for sentence in all.queues.flatMap(Self.notes) { console.complain(sentence) }
        for queue in all.queues where name != nil || queue.dead > 0 {
            guard let target = queue.settings?.deadLetterQueue else { continue }
            console.complain("the dead letters of \(queue.name) move to the queue \(target)")
        }
        return .done
    }

    /// What the columns do not say about a queue.
    private static func notes(on queue: QueueBody) -> [String] {
        let name: String = queue.name
        var notes: [String] = []
        if queue.isPaused {
            notes.append("\(name) is paused; to continue, use pingctl queues unpause \(name)")
        }
        if queue.onOneDisk > 0 {
            let jobs: String = quantity(queue.onOneDisk, "job")
            notes.append("only one disk has \(jobs) of \(name); see pingctl status")
        }
        if let damaged = queue.damaged, damaged > 0 {
            let copies: String = damaged == 1 ? "copy of a job" : "copies of jobs"
            notes.append("\(name) has \(damaged) damaged \(copies); see pingctl status")
        }
        if queue.failing > 0 {
            let place: String =
                queue.lastError == nil ? "the log of its workers" : "pingctl queues jobs \(name)"
            let jobs: String = quantity(queue.failing, "job")
            notes.append("\(jobs) of \(name) failed three times or more; see \(place)")
        }
        if let error = queue.lastError {
            notes.append("the latest error of \(name): \(JobErrorText.headline(of: error))")
        }
        return notes
    }

    private static func table(_ all: QueuesBody, for console: Console) -> String {
        // A header without rows would claim that there is no queue.
        guard !all.queues.isEmpty || all.notKnown.isEmpty else { return "" }
        return console.table(
            ["NAME", "WAITING", "RUNNING", "DELAYED", "DEAD", "OLDEST", "WORKERS", "HOLDERS"],
            dispensable: [3, 2],
            all.queues.map(row)
        )
    }

    private static func row(_ queue: QueueBody) -> [Table.Cell] {
        let oldest: String? = queue.oldestSeconds.map(ElapsedTime.word)
        let isUnserved: Bool = queue.workers == 0 && queue.waiting > 0
        return [
            Table.Cell(queue.name, colour: queue.isPaused ? .yellow : nil), "\(queue.waiting)",
            "\(queue.running)", "\(queue.delayed)",
            Table.Cell("\(queue.dead)", colour: queue.dead > 0 ? .red : nil),
            Table.Cell(oldest ?? ""),
            Table.Cell("\(queue.workers)", colour: isUnserved ? .yellow : nil),
            Table.Cell(
                queue.holders.joined(separator: ","),
                colour: queue.onOneDisk > 0 ? .yellow : nil
            ),
        ]
    }
}

/// `pingctl queues drain`: POST /jobs/drain.
struct DrainQueuesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "drain",
        abstract: "Hands the jobs on this node's disk over to other members.",
        discussion: """
            Run this before you remove a disk. The node then stores no queues until you run \
            pingctl queues resume or restart it. Applications can still add and take jobs through \
            it.

            --timeout limits the handover (30s by default). If jobs remain that no other member \
            has, the exit code is 2.

            EXAMPLES
              pingctl queues drain
              pingctl queues drain --timeout 1m --url http://127.0.0.1:8947
            """
    )

    /// How long a node hands jobs over, unless `--timeout` says otherwise.
    static let usualTimeout: Duration = .seconds(30)

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let timeout: Duration = connection.givenTimeout ?? Self.usualTimeout
        let answer = try node.ask(
            "/jobs/drain" + QueryText(["timeout": timeout.text]).text,
            uploading: .nothing,
            for: HoldingBody.self,
            waiting: timeout + NodeClient.grace
        )
        let jobs = answer.body.jobs
        let onlyHere = answer.body.onlyHere
        session.show(answer.bytes) {
            guard jobs > 0 else { return "drained; no job is left on this node's disk\n" }
            let left: String = "this node's disk still has \(quantity(jobs, "job"))"
            return onlyHere > 0 ? "\(left)\n" : "drained; \(left), each also at another member\n"
        }
        guard onlyHere > 0 else { return .done }
        session.console.complain(
            "no member that holds queues has \(quantity(onlyHere, "job")); keep this disk, and "
                + "drain again when such a member runs, or undo it with pingctl queues resume"
        )
        return .partly
    }
}

/// `pingctl queues resume`: POST /jobs/resume.
struct ResumeQueuesCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "resume",
        abstract: "Lets the node hold queues again after a drain.",
        discussion: """
            The exit code is 1 if the node cannot hold queues, for example without pingd \
            --data-dir. To restart a paused queue, use pingctl queues unpause.

            EXAMPLES
              pingctl queues resume
            """
    )

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask(
            "/jobs/resume",
            uploading: .nothing,
            for: HoldingBody.self,
            waiting: NodeClient.grace
        )
        session.show(answer.bytes) {
            guard answer.body.wasHolding != true else {
                return "this node was not drained; to end a queue's pause, use pingctl queues "
                    + "unpause NAME\n"
            }
            return answer.body.holding
                ? "resumed; this node's disk has \(quantity(answer.body.jobs, "job"))\n" : ""
        }
        guard !answer.body.holding else { return .done }
        session.console.complain(
            "this node cannot hold queues; it needs pingd --data-dir, lanes and room on its disk"
        )
        return .no
    }
}
