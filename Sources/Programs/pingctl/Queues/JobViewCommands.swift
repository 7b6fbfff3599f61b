// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText
import TextForms

/// `pingctl queues jobs`: GET /queues/{name}/jobs.
struct ListJobsCommand: QueueControlCommand {
    enum State: String, CaseIterable, ExpressibleByArgument {
        case running, waiting, delayed, damaged
    }

    static let configuration = CommandConfiguration(
        name: "jobs",
        abstract: "Shows the jobs of a queue that are running, waiting, delayed or damaged.",
        discussion: """
            ATTEMPTS shows the attempts made and allowed. AGE is the time since the job was added. \
            NOW shows a running job's worker and run time, or when a delayed job is due. ERROR is \
            the first line of the latest error; pingctl queues show prints all of it.

            A job that changes state during the listing may be missing, or listed twice. The exit \
            code is 2 if a member that might hold more jobs is unavailable.

            EXAMPLES
              pingctl queues jobs orders --limit 20
              pingctl queues jobs orders --state running
              pingctl queues jobs orders --state delayed -o ndjson
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @Option(help: ArgumentHelp("Only jobs in this state; repeatable.", valueName: "state"))
    var state: [State] = []

    @Option(help: ArgumentHelp("Show at most this many. (default: all)", valueName: "number"))
    var limit: Int?

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard limit ?? 1 > 0 else { throw ValidationError("--limit must be at least 1") }
    }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let console: Console = session.console
        let states: [State] = State.allCases.filter { state.isEmpty || state.contains($0) }
        var table = Table(
            header: ["ID", "STATE", "ATTEMPTS", "AGE", "NOW", "PAYLOAD", "ERROR"],
            for: console,
            dispensable: [5, 3, 4, 2],
            tailColumns: 24
        )
        // Rows of several states are measured together, so that a short list has even columns.
        var rows: [[Table.Cell]] = []
        var hasShown: Bool = false
        var lastPage: [UInt8] = []
        try queue.readJobs(in: states, limit: limit, from: queues) { page in
            lastPage = page.bytes
            rows += page.body.jobs.map { Self.row($0, for: console) }
            guard rows.count >= (format == .table ? QueuesCommand.pageLimit : 1) else { return }
            session.show(page.bytes, listing: "jobs") {
                hasShown ? table.continued(rows) : table.rendered(rows)
            }
            rows = []
            hasShown = true
        }
        if !hasShown || !rows.isEmpty {
            session.show(lastPage, listing: "jobs") {
                // A header without rows would claim that there is no job.
                guard !rows.isEmpty || queues.isComplete else { return "" }
                return hasShown ? table.continued(rows) : table.rendered(rows)
            }
        }
        return .done
    }

    private static func row(_ job: JobBody, for console: Console) -> [Table.Cell] {
        var now = Table.Cell(time: job.dueAt ?? "")
        if job.state == "running" {
            let time: String? = job.runningSeconds.map { ElapsedTime.word(seconds: $0) }
            now = Table.Cell([job.worker, time].compactMap { $0 }.joined(separator: ","))
        } else if job.state != "delayed" {
            now = ""
        }
        return [
            "\(job.id)", Table.Cell(job.state, colour: job.state == "damaged" ? .red : nil),
            "\(job.attempt)/\(job.attempts)",
            Table.Cell(job.ageSeconds.map { ElapsedTime.word(seconds: $0) } ?? ""), now,
            JobCells.payload(text: job.text, base64: job.base64).inner(for: console),
            JobCells.error(of: job.failures),
        ]
    }
}

extension QueueArgument {
    /// Reads the jobs of each state in turn, up to `limit` in all.
    func readJobs(
        in states: [ListJobsCommand.State],
        limit: Int? = nil,
        from queues: QueueAnswers,
        _ take: (NodeClient.DecodedReply<JobPageBody>) -> Void
    ) throws(PingctlError) {
        var left: Int = limit ?? .max
        for state in states {
            var place: String?
            while left > 0 {
                let size: Int = min(left, QueuesCommand.pageLimit)
                let query = QueryText(["state": state.rawValue, "after": place, "limit": "\(size)"])
                let page = try queues.ask(path + "/jobs" + query.text, for: JobPageBody.self)
                take(page)
                left -= min(left, page.body.jobs.count)
                guard let next = page.body.after, next != place else { break }
                place = next
            }
        }
    }
}

/// `pingctl queues show`: GET /queues/{name}/jobs/{id}.
struct ShowJobCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "show",
        abstract: "Shows one job or dead letter, with the errors of its last attempts.",
        discussion: """
            The exit code is 1 if the queue has no such job, and 75 if a member that might hold it \
            is unavailable.

            EXAMPLES
              pingctl queues show orders 1f0c9a5e3b7d42a80000000001c4e1d2
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @Argument(
        help: ArgumentHelp("Id of the job, as shown by queues jobs.", valueName: "id"),
        transform: JobCells.id
    )
    var id: String

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var doubt: String { "the job's state may be out of date" }

    func validate() throws {
        // Another word could change the path of the request.
        guard !id.isEmpty, id.utf8.allSatisfy(\.isLetterOrDigit) else {
            throw ValidationError("a job's id has 32 hexadecimal digits; see pingctl queues jobs")
        }
    }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try queues.ask(queue.path + "/jobs/" + id, for: JobBody.self)
        session.show(answer.bytes) {
            session.console.table(["", ""], Self.facts(of: answer.body))
                + Self.failures(of: answer.body)
        }
        return .done
    }

    private static func facts(of job: JobBody) -> [[Table.Cell]] {
        let ago: (Int) -> String = { ElapsedTime.text(seconds: Double($0)) }
        let facts: KeyValuePairs<String, String?> = [
            "id": job.id, "state": job.state + (job.cancelled == true ? " (cancelled)" : ""),
            "attempts": "\(job.attempt) of \(job.attempts)",
            "added": job.addedAt, "age": job.ageSeconds.map(ago), "due": job.dueAt,
            "worker": job.worker, "running for": job.runningSeconds.map(ago),
            "lease ends": job.leaseEndsAt, "bytes": job.bytes.map { "\($0)" },
            "payload": job.text ?? job.base64.map { "base64 " + $0 },
        ]
        let attributes = (job.attributes ?? [:]).sorted { $0.key < $1.key }
        return facts.compactMap { name, value in value.map { ["\(name)", "\($0)"] } }
            + attributes.map { ["attribute \($0.key)", "\($0.value)"] }
    }

    /// Each failure below an empty line; its error is indented, so that it cannot pass for a fact.
    private static func failures(of job: JobBody) -> String {
        var lines: [String] = []
        for failure in job.failures {
            let worker: String = failure.worker.map { " in \($0)" } ?? ""
            lines += ["", "attempt \(failure.attempt) failed at \(failure.at)\(worker)"]
            lines += (failure.error ?? "").textLines.map {
                "  " + $0.parts(separatedBy: "\t").joined(separator: "    ")
            }
        }
        return lines.map { PrintableText.escaping($0) + "\n" }.joined()
    }
}

/// The cells that the tables of jobs share.
enum JobCells {
    /// The id as the node writes it, also for a `MessageId` of SQS, which has four hyphens more.
    static func id(_ text: String) -> String {
        text.utf8.count == 36 ? text.filter { $0 != "-" } : text
    }

    /// A payload for people: its text, or its bytes in base64.
    static func payload(text: String?, base64: String?) -> Table.Cell {
        Table.Cell(text ?? base64.map { "base64 " + $0 } ?? "")
    }

    /// The first line of the latest error.
    static func error(of failures: [JobFailureBody]?) -> Table.Cell {
        Table.Cell(JobErrorText.headline(of: failures?.last?.error ?? ""))
    }
}
