// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl queues dead`: GET /queues/{name}/dead.
struct DeadJobsCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "dead",
        abstract: "Shows a queue's dead letters: jobs that will not be retried automatically.",
        discussion: """
            REASON is attempts or ttl if the job reached that limit, or worker if a worker ruled \
            out a retry. ERROR is the first line of the latest error; pingctl queues show prints \
            all of it. A dead letter is kept until you requeue it with pingctl queues retry, or \
            delete it with queues discard.

            EXAMPLES
              pingctl queues dead orders
              pingctl queues dead orders --limit 10 -o ndjson
            """
    )

    @Argument(
        help: ArgumentHelp("Name of the queue.", valueName: "name"),
        completion: QueueNames.completion
    )
    var name: String

    @Option(help: ArgumentHelp("Only dead letters with a higher id.", valueName: "id"))
    var after: String?

    @Option(help: ArgumentHelp("Show at most this many. (default: all)", valueName: "number"))
    var limit: Int?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        try QueueNames.check(name)
        guard limit ?? 1 > 0 else { throw ValidationError("--limit must be at least 1") }
    }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        var table = Table(
            header: ["ID", "REASON", "ATTEMPTS", "DIED", "BYTES", "PAYLOAD", "ERROR"],
            for: session.console,
            dispensable: [4, 2, 3, 5],
            tailColumns: 24
        )
        var place = after
        var left = limit ?? .max
        var isFirst = true
        while left > 0 {
            let query = QueryText([
                "after": place, "limit": "\(min(left, QueuesCommand.pageLimit))",
            ])
            let target: String = QueueNames.path(name) + "/dead" + query.text
            let answer = try queues.ask(target, for: DeadJobsBody.self)
            let jobs: [DeadJobsBody.Job] = answer.body.jobs
            if isFirst || !jobs.isEmpty {
                session.show(answer.bytes, listing: "jobs") {
                    guard !jobs.isEmpty || queues.isComplete else { return "" }
                    let rows: [[Table.Cell]] = jobs.map { Self.row($0, for: session.console) }
                    return isFirst ? table.rendered(rows) : table.continued(rows)
                }
            }
            guard let last = jobs.last else { break }
            left -= min(left, jobs.count)
            place = last.id
            isFirst = false
        }
        return .done
    }

    private static func row(_ job: DeadJobsBody.Job, for console: Console) -> [Table.Cell] {
        let payload = JobCells.payload(text: job.text, base64: job.base64).inner(for: console)
        let cause: String = job.givenUp == true ? "worker" : job.reason
        let reason = Table.Cell(job.damaged == true ? "damaged" : cause)
        return [
            "\(job.id)", reason, "\(job.attempts)", Table.Cell(time: job.diedAt),
            "\(job.bytes)", job.damaged == true ? Table.Cell("(damaged)", colour: .red) : payload,
            JobCells.error(of: job.failures),
        ]
    }
}

/// `pingctl queues retry`: POST /queues/{name}/retry.
struct RetryJobsCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "retry",
        abstract: "Requeues dead letters, and resets their attempts and ttl.",
        discussion: """
            \(DeadJobChoice.help)

            EXAMPLES
              pingctl queues retry orders --all
              pingctl queues retry orders 1f0c9a5e3b7d42a80000000001c4e1d2
            """
    )

    @OptionGroup
    var choice: DeadJobChoice

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try choice.perform(.retry, queues, session)
    }
}

/// `pingctl queues discard`: POST /queues/{name}/discard.
struct DiscardJobsCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "discard",
        abstract: "Deletes some or all of a queue's dead letters.",
        discussion: """
            \(DeadJobChoice.help)

            With --all, pingctl prompts for confirmation if you run it directly from an \
            interactive shell. It does not prompt when run by a script or another program.

            EXAMPLES
              pingctl queues discard orders 1f0c9a5e3b7d42a80000000001c4e1d2
              pingctl queues discard orders --all --dry-run
            """
    )

    @OptionGroup
    var choice: DeadJobChoice

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        try choice.perform(.discard, queues, session)
    }
}

/// Which dead letters of a queue are retried or discarded.
struct DeadJobChoice: ParsableArguments {
    /// The last part of the route's path.
    enum Action: String {
        case retry, discard
    }

    static let help: String = """
        With --all, pingctl first prints the number of dead letters to standard error. The exit \
        code is 1 if there is no such dead letter. It is 2 if only some were found, or if a member \
        that might hold more is unavailable.
        """

    @Argument(
        help: ArgumentHelp("Name of the queue.", valueName: "name"),
        completion: QueueNames.completion
    )
    var name: String

    @Argument(
        help: ArgumentHelp("Ids of jobs, as shown by queues dead.", valueName: "id"),
        transform: JobCells.id
    )
    var ids: [String] = []

    @Flag(help: "All dead letters of the queue.")
    var all: Bool = false

    @OptionGroup
    var consent: ConsequenceOptions

    func validate() throws {
        try QueueNames.check(name)
        guard ids.isEmpty == all else {
            throw ValidationError("give either ids of dead letters, or --all")
        }
        guard all || !consent.dryRun else {
            throw ValidationError("--dry-run needs --all, not ids")
        }
    }

    func perform(
        _ action: Action,
        _ queues: QueueAnswers,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus {
        if all {
            let queue: QueueBody = try look(queues)
            guard queue.dead > 0 else {
                let verb: String = queues.isComplete ? "has no" : "has no known"
                session.console.complain("the queue \(name) \(verb) dead letters")
                return queues.absence
            }
            if let stop = try confirm(action, of: queue.dead, queues, session) { return stop }
        }
        let result: DeadJobsResultBody = try finish(action, queues)
        let verb: String = action == .retry ? "retried" : "discarded"
        session.show(result) { "\(verb) \(quantity(result.done, "dead letter"))\n" }
        if all, result.left > 0 {
            session.console.complain(
                "\(name) now has \(quantity(result.left, "dead letter")); see pingctl queues dead "
                    + name
            )
        }
        guard let first = result.unknown.first else { return .done }
        let more: String = result.unknown.count > 1 ? " (and \(result.unknown.count - 1) more)" : ""
        let known: String = queues.isComplete ? "" : "known "
        session.console.complain(
            "no \(known)dead letter has the id \(first)\(more); see pingctl queues dead \(name)"
        )
        return result.done > 0 ? .partly : queues.absence
    }

    private func look(_ queues: QueueAnswers) throws(PingctlError) -> QueueBody {
        try queues.ask(QueueNames.path(name), for: QueueBody.self).body
    }

    /// Says what will be done, and returns the exit status if the command must not go on.
    private func confirm(
        _ action: Action,
        of count: Int,
        _ queues: QueueAnswers,
        _ session: CommandContext
    ) throws(PingctlError) -> ExitStatus? {
        var count: Int = count
        while true {
            var before = Consequences()
            let letters: String = "\(quantity(count, "dead letter")) of \(name)"
            switch action {
            case .retry: before.note("this retries \(letters)")
            case .discard: before.warn("this deletes \(letters)")
            }
            if let status = consent.stop(before: before, of: name, in: session) { return status }
            guard consent.asks(before: before) else { return nil }
            // The person has not agreed to delete jobs that have died since the question.
            let present: Int = try look(queues).dead
            guard present > count else { return nil }
            count = present
        }
    }

    /// Sends as many requests as it takes; the result has their sum.
    private func finish(
        _ action: Action,
        _ queues: QueueAnswers
    ) throws(PingctlError) -> DeadJobsResultBody {
        var sum = DeadJobsResultBody(queue: name, done: 0, unknown: [], left: 0, after: nil)
        var rest: ArraySlice<String> = ids[...]
        repeat {
            let list: String = Payload.array(of: rest.prefix(QueuesCommand.pageLimit))
            rest = rest.dropFirst(QueuesCommand.pageLimit)
            let place: String = sum.after.map { ",\"after\":" + Payload.quoted($0) } ?? ""
            let body: String = all ? "{\"all\":true\(place)}" : "{\"ids\":\(list)}"
            let result: DeadJobsResultBody = try queues.ask(
                QueueNames.path(name) + "/" + action.rawValue,
                sending: body,
                for: DeadJobsResultBody.self
            ).body
            // The counts are another program's, and must not trap.
            sum.done &+= result.done
            sum.unknown += result.unknown
            sum.left = result.left
            sum.after = result.after
        } while all ? sum.after != nil : !rest.isEmpty
        sum.notKnown = queues.notKnown
        return sum
    }
}
