// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText

/// `pingctl queues cancel`: POST /queues/{name}/cancel.
struct CancelJobsCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "cancel",
        abstract: "Deletes jobs by id, whatever their state.",
        discussion: """
            The command of a running job is not stopped, but the job is not retried.

            \(JobChoice.help)

            EXAMPLES
              pingctl queues cancel orders 1f0c9a5e3b7d42a80000000001c4e1d2
            """
    )

    @OptionGroup
    var choice: JobChoice

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var doubt: String { "the jobs may still run" }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try choice.queue.steer(choice.ids, by: "cancel", noun: "unfinished job", queues, session) {
            "cancelled \(quantity($0, "job"))"
        }
    }
}

/// `pingctl queues run`: POST /queues/{name}/run.
struct RunJobsCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "run",
        abstract: "Makes delayed jobs due now, skipping their delay or back-off.",
        discussion: """
            The next free worker takes the job. For dead letters, use pingctl queues retry.

            \(JobChoice.help)

            EXAMPLES
              pingctl queues run orders 1f0c9a5e3b7d42a80000000001c4e1d2
            """
    )

    @OptionGroup
    var choice: JobChoice

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try choice.queue.steer(choice.ids, by: "run", noun: "delayed job", queues, session) {
            "ended the delay of \(quantity($0, "job"))"
        }
    }
}

/// `pingctl queues free`: POST /queues/{name}/free.
struct FreeJobsCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "free",
        abstract: "Releases the leases of running jobs, for example after a worker crashed.",
        discussion: """
            The next free worker takes the job, unless that was its last attempt, in which case it \
            becomes a dead letter. If the original worker is still alive, the job runs twice.

            \(JobChoice.help)

            EXAMPLES
              pingctl queues jobs orders --state running
              pingctl queues free orders --worker web3
              pingctl queues free orders 1f0c9a5e3b7d42a80000000001c4e1d2
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @Argument(
        help: ArgumentHelp("Ids of jobs, as shown by queues jobs.", valueName: "id"),
        transform: JobCells.id
    )
    var ids: [String] = []

    @Option(
        help: ArgumentHelp(
            "Release all jobs of this worker. For an SQS worker, give the name of its node.",
            valueName: "name"
        )
    )
    var worker: String?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard ids.isEmpty == (worker != nil) else {
            throw ValidationError("give either ids of running jobs, or --worker NAME")
        }
    }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var ids: [String] = ids
        if let worker {
            try queue.readJobs(in: [.running], from: queues) { page in
                ids += page.body.jobs.filter { $0.worker == worker }.map(\.id)
            }
            guard !ids.isEmpty else {
                session.console.complain(
                    "found no running job of the worker \(worker); see pingctl queues jobs "
                        + "\(queue.name) --state running"
                )
                return queues.absence
            }
        }
        return try queue.steer(ids, by: "free", noun: "running job", queues, session) {
            "freed \(quantity($0, "job"))"
        }
    }
}

/// Which jobs of a queue are cancelled or run now.
struct JobChoice: ParsableArguments {
    static let help: String = """
        The exit code is 1 if there is no such job. It is 2 if only some were found, or if a \
        member that might hold one is unavailable.
        """

    @OptionGroup
    var queue: QueueArgument

    @Argument(
        help: ArgumentHelp("Ids of jobs, as shown by queues jobs.", valueName: "id"),
        transform: JobCells.id
    )
    var ids: [String]
}

extension QueueArgument {
    /// Sends as many requests to the route `action` as the ids take, and shows their sum.
    fileprivate func steer(
        _ ids: [String],
        by action: String,
        noun: String,
        _ queues: QueueAnswers,
        _ session: CommandContext,
        saying sentence: (Int) -> String
    ) throws(PingctlError) -> ExitStatus {
        var sum = SteeredJobsBody(queue: name, done: 0, unknown: [], notKnown: [])
        for start in stride(from: 0, to: ids.count, by: QueuesCommand.pageLimit) {
            let list: String = Payload.array(of: ids[start...].prefix(QueuesCommand.pageLimit))
            let result: SteeredJobsBody = try queues.ask(
                path + "/" + action,
                sending: "{\"ids\":\(list)}",
                for: SteeredJobsBody.self
            ).body
            // The counts are another program's, and must not trap.
            sum.done &+= result.done
            sum.unknown += result.unknown
        }
        sum.notKnown = queues.notKnown
        session.show(sum) { sentence(sum.done) + "\n" }
        guard let first = sum.unknown.first else { return .done }
        let more: String = sum.unknown.count > 1 ? " (and \(sum.unknown.count - 1) more)" : ""
        let known: String = sum.notKnown.isEmpty ? "" : "known "
        session.console.complain(
            "no \(known)\(noun) has the id \(first)\(more); see pingctl queues jobs \(name)"
        )
        return sum.done > 0 ? .partly : queues.absence
    }
}

/// `pingctl queues purge`: POST /queues/{name}/purge.
struct PurgeQueueCommand: QueueControlCommand {
    enum State: String, CaseIterable, ExpressibleByArgument {
        case waiting, delayed, running
    }

    static let configuration = CommandConfiguration(
        name: "purge",
        abstract: "Deletes the waiting, delayed and running jobs of a queue.",
        discussion: """
            pingctl first prints the number of jobs to standard error. It prompts for confirmation \
            if you run it directly from an interactive shell, but not when run by a script or \
            another program. Jobs that are added before you confirm are deleted too; later ones \
            are kept.

            Dead letters, damaged jobs and settings are kept, and the commands of running jobs are \
            not stopped. The exit code is 2 if a member that might hold more jobs is unavailable.

            EXAMPLES
              pingctl queues purge orders --dry-run
              pingctl queues purge orders --state delayed --yes
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @Option(help: ArgumentHelp("Only jobs in this state; repeatable.", valueName: "state"))
    var state: [State] = []

    @OptionGroup
    var consent: ConsequenceOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    private var states: [State] { State.allCases.filter { state.isEmpty || state.contains($0) } }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        // A node that cannot purge must say so before a person is asked.
        _ = try queues.ask(queue.path + "/jobs?state=running&limit=1", for: JobPageBody.self)
        let found: QueueBody = try queues.ask(queue.path, for: QueueBody.self).body
        if let stop = consent.stop(before: consequences(for: found), of: queue.name, in: session) {
            return stop
        }
        let list: String = Payload.array(of: states.map(\.rawValue))
        let target: String = queue.path + "/purge"
        var sum = PurgedJobsBody(queue: queue.name, cutoff: "")
        repeat {
            let deleted: Int = sum.deleted
            let cutoff: String = sum.more ? ",\"cutoff\":" + Payload.quoted(sum.cutoff) : ""
            let body: String = "{\"states\":\(list)\(cutoff)}"
            do throws(PingctlError) {
                sum = try queues.ask(target, sending: body, for: PurgedJobsBody.self).body
            } catch {
                guard deleted > 0 else { throw error }
                session.console.complain("stopped after deleting \(quantity(deleted, "job"))")
                throw error
            }
            // The counts are another program's, and must not trap.
            sum.deleted &+= deleted
        } while sum.more
        sum.notKnown = queues.notKnown
        session.show(sum) { "deleted \(quantity(sum.deleted, "job"))\n" }
        return .done
    }

    private func consequences(for found: QueueBody) -> Consequences {
        let all: [State: Int] = [
            .waiting: found.waiting, .delayed: found.delayed, .running: found.running,
        ]
        let total: Int = states.reduce(0) { $0 &+ all[$1, default: 0] }
        let parts: [String] = states.map { "\(all[$0, default: 0]) \($0.rawValue)" }
        var consequences = Consequences()
        let least: String = found.notKnown?.isEmpty == false ? "at least " : ""
        // Jobs may be added before the request, so an empty queue is worth the question too.
        consequences.warn(
            "this deletes \(least)\(quantity(total, "job")) of \(queue.name): "
                + parts.joined(separator: ", ")
        )
        if let members = found.notKnown, !members.isEmpty {
            consequences.doubt("the jobs at \(members.joined(separator: ", ")) are not known")
        }
        return consequences
    }
}

extension CommandContext {
    /// Shows a body that pingctl has put together from several responses.
    func show(_ body: some APIBody, table: () -> String) {
        var json = JSONWriter()
        body.write(to: &json)
        show(json.bytes, table: table)
    }
}
