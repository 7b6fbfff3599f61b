// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// The options of `pingctl consume` that make it a worker of a queue.
struct WorkerOptions: ParsableArguments {
    /// Each command takes three of the usual 1,024 descriptors, and a place in the watchdog.
    private static let parallelLimit: Int = 128
    /// An idle worker has a connection for each queue, and needs others for its reports.
    private static let queueLimit: Int = 8

    @Option(
        help: ArgumentHelp(
            "Take jobs from this queue; see pingctl queues. Repeat it for up to \(queueLimit) "
                + "queues, highest priority first.",
            valueName: "name"
        ),
        completion: QueueNames.completion
    )
    var queue: [String] = []

    @Option(
        help: ArgumentHelp(
            "Number of commands to run concurrently, for jobs or messages, 1 to \(parallelLimit). "
                + "(default: 1)",
            valueName: "number"
        )
    )
    var parallel: Int?

    @Option(
        help: ArgumentHelp(
            "Kill a command after this time, and count the attempt as failed. (default: never)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var killAfter: Duration?

    @Option(
        help: ArgumentHelp(
            "Exit codes that immediately make the job a dead letter, such as 65,78; repeatable.",
            valueName: "codes"
        )
    )
    var noRetryExit: [String] = []

    /// The queues in their order, each once.
    var queues: [String] { queue.reduce(into: []) { if !$0.contains($1) { $0.append($1) } } }

    /// The codes of `--no-retry-exit`; 0 stands for a word that is no number.
    var finalCodes: [Int32] {
        noRetryExit.flatMap { $0.parts(separatedBy: ",") }.map { Int32($0) ?? 0 }
    }

    /// Whether an option is given that only the command of a job has a use for.
    var needsJobCommand: Bool { killAfter != nil || !noRetryExit.isEmpty }

    func validate() throws {
        for name in queue { try QueueNames.check(name) }
        guard queues.count <= Self.queueLimit else {
            throw ValidationError("--queue may name at most \(Self.queueLimit) queues")
        }
        guard !queue.isEmpty || !needsJobCommand else {
            throw ValidationError(
                "--kill-after and --no-retry-exit work only for jobs; use --queue NAME"
            )
        }
        guard 1...Self.parallelLimit ~= parallel ?? 1 else {
            throw ValidationError("--parallel must be 1 to \(Self.parallelLimit)")
        }
        guard finalCodes.allSatisfy({ 1...255 ~= $0 }) else {
            throw ValidationError("--no-retry-exit must be exit codes from 1 to 255, such as 65,78")
        }
    }
}

/// The jobs of `pingctl consume --queue NAME -- COMMAND`, whose leases it extends while they run.
final class JobSource: WorkSource {
    typealias Item = (job: LeasedJobsBody.Job, leases: JobLeases)

    /// How long the holder is told of the last jobs after a second signal.
    private static let lastWait: Duration = .seconds(2)
    private static let attributePrefix: String = "PINGCTL_JOB_ATTRIBUTE_"

    private let options: ConsumeCommand
    private let client: NodeClient
    private let session: CommandContext
    private var feed: JobFeed
    /// The jobs whose command has ended.
    private var ended: Int = 0

    init(_ options: ConsumeCommand, _ client: NodeClient, _ session: CommandContext) {
        self.options = options
        self.client = client
        self.session = session
        feed = JobFeed(options, client, session.console)
    }

    var pool: TransferPool { client.pool }
    var reporting: Int { feed.leases.reduce(0) { $0 + $1.endedCount } }
    var isOver: Bool {
        (feed.hasStopped || feed.isDrained(done: reported)) && feed.leases.allSatisfy(\.isEmpty)
    }

    /// The jobs whose end the holder knows.
    private var reported: Int { ended - reporting }

    /// The exit status of a worker whose commands have ended with `status`.
    func exitStatus(after status: ExitStatus) -> ExitStatus {
        // Failed attempts are normal in a service, whose stop must not look like a crash.
        guard options.isFinite else { return .done }
        return feed.isDrained(done: reported) ? feed.endDrain(with: status) : status
    }

    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant? {
        (feed.leases.map(\.nextDeadline) + [feed.nextDeadline(hasRoom: hasRoom)]).earliest
    }

    func take(room: Int) throws(PingctlError) -> [Work<Item>] {
        guard let page = try feed.advance(room: room, done: reported) else { return [] }
        var all: [Work<Item>] = []
        let jobs: [LeasedJobsBody.Job] = page.reply.body.jobs
        page.leases.giveBack(jobs.dropFirst(room))
        for job in jobs.prefix(room) {
            let input: [UInt8] = try client.payload(inBase64: job.base64)
            let variables = variables(of: job, in: page.leases.queue)
            all.append(Work(item: (job, page.leases), variables: variables, input: input))
        }
        for work in all { page.leases.hold(work.item.job) }
        return all
    }

    func end(_ item: Item, with outcome: CommandOutcome) -> WorkResult {
        let job: LeasedJobsBody.Job = item.job
        ended += 1
        guard var failure = outcome.failure else {
            item.leases.end(job, with: .acknowledge)
            return .finished
        }
        var ending: String = outcome.ending?.words ?? failure
        if outcome.isLate, let limit = options.worker.killAfter {
            ending = "killed after \(limit.text) (--kill-after)"
            failure = "\(options.command[0]) was \(ending)"
        }
        let isFinal: Bool =
            !outcome.isLate && options.worker.finalCodes.contains { outcome.ending == .exited($0) }
        let error: String = JobErrorText.make(ending, errors: outcome.errors)
        item.leases.end(job, with: .release, JobLeases.Failure(error: error, isFinal: isFinal))
        let isDead: Bool = isFinal || job.attempt >= job.attempts
        session.console.complain(
            "job \(job.id) (attempt \(job.attempt) of \(job.attempts)): \(failure)"
                + (isFinal ? "; no retry (--no-retry-exit)" : "")
                + (isDead ? "; see pingctl queues dead \(item.leases.queue)" : "")
        )
        return .failed
    }

    func advanceReports() throws(PingctlError) {
        for leases in feed.leases { leases.advance() }
        if let failure = feed.leases.compactMap(\.failure).first { throw failure }
    }

    func stop() { feed.stop() }

    func noteSignal() {
        Signals.watchAgain()
        let count: Int = feed.leases.reduce(0) { $0 + $1.count }
        guard count > 0 else { return }
        session.console.complain(
            "finishing \(quantity(count, "job")); a second signal stops immediately"
        )
    }

    func abandon(_ items: [Item]) throws(PingctlError) {
        for item in items { item.leases.end(item.job, with: .giveBack) }
        // A holder that is away must not keep the other queues from their requests.
        for leases in feed.leases { leases.advance() }
        let end: ContinuousClock.Instant = .now + Self.lastWait
        for leases in feed.leases { try leases.finish(until: end) }
    }

    private func variables(of job: LeasedJobsBody.Job, in queue: String) -> [String: String] {
        // A worker that a job has started must not pass on the attributes of that job.
        var variables = session.environment.filter { !$0.key.hasPrefix(Self.attributePrefix) }
        variables["PINGCTL_QUEUE"] = queue
        variables["PINGCTL_JOB_ID"] = job.id
        variables["PINGCTL_JOB_ATTEMPT"] = "\(job.attempt)"
        variables["PINGCTL_JOB_ATTEMPTS"] = "\(job.attempts)"
        variables["PINGCTL_JOB_ADDED_AT"] = job.addedAt
        var members: [String] = []
        for (name, text) in (job.attributes ?? [:]).sorted(by: { $0.key < $1.key }) {
            let letters: [UInt8] = name.utf8.map { $0.isLetterOrDigit ? $0 : UInt8(ascii: "_") }
            let suffix = String(decoding: letters, as: UTF8.self).uppercased()
            variables[Self.attributePrefix + suffix] = text
            members.append(Payload.quoted(name) + ":" + Payload.quoted(text))
        }
        variables["PINGCTL_JOB_ATTRIBUTES"] = "{\(members.joined(separator: ","))}"
        return variables
    }
}

/// The error that a failed attempt keeps: how the command has ended, and its last words.
enum JobErrorText {
    /// What a node keeps of an error.
    static let limitBytes: Int = 1_024
    /// How much of the last line is repeated above a longer text.
    private static let headlineBytes: Int = 200

    /// Returns `ending` and the last line of `errors`; if there are more lines, their end follows.
    ///
    /// Lists and findings show only the first line, and most programs name the cause last. An
    /// indented line only continues a message, as in psql's errors and in stack traces.
    static func make(_ ending: String, errors: [UInt8]) -> String {
        let text = String(decoding: errors, as: UTF8.self).trimmed
        let lines: [Substring] = text.split(whereSeparator: \.isNewline)
        guard let last = lines.last(where: { $0.first?.isWhitespace == false }) ?? lines.last else {
            return start(of: ending, bytes: limitBytes)
        }
        var head: String = ending + ": "
        if lines.count > 1 { head += start(of: last.trimmed, bytes: headlineBytes) + "\n" }
        let tail = text.utf8.suffix(max(0, limitBytes - head.utf8.count)).drop(while: isInner)
        return head + String(decoding: tail, as: UTF8.self)
    }

    /// The first line of an error.
    static func headline(of error: String) -> String { String(error.prefix { !$0.isNewline }) }

    private static func start(of text: String, bytes limit: Int) -> String {
        let bytes = Array(text.utf8)
        guard bytes.count > limit else { return text }
        let end: Int = bytes[...limit].lastIndex { !isInner($0) } ?? 0
        return String(decoding: bytes[..<end], as: UTF8.self)
    }

    /// Whether the byte continues a character of UTF-8.
    private static func isInner(_ byte: UInt8) -> Bool { byte & 0xC0 == 0x80 }
}

extension ChildProcess.Ending {
    fileprivate var words: String {
        switch self {
        case .exited(let code): "exit code \(code)"
        case .signalled(let signal): "signal \(signal)"
        }
    }
}
