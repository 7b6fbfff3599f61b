// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI

/// The options of `pingctl consume` that make it a worker of a queue.
struct WorkerOptions: ParsableArguments {
    /// Each command takes three of the usual 1,024 descriptors, and a place in the watchdog.
    private static let parallelLimit: Int = 128

    @Option(
        help: ArgumentHelp("Take the jobs of this queue, see pingctl queues.", valueName: "name"),
        completion: QueueNames.completion
    )
    var queue: String?

    @Option(
        help: ArgumentHelp(
            "Commands that run at once, 1 to \(parallelLimit). (default: 1)",
            valueName: "number"
        )
    )
    var parallel: Int?

    @Option(
        help: ArgumentHelp(
            "Kill a command after this time; its attempt has then failed. (default: never)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var killAfter: Duration?

    func validate() throws {
        if let queue { try QueueNames.check(queue) }
        guard queue != nil || parallel == nil && killAfter == nil else {
            throw ValidationError(
                "--parallel and --kill-after work only for jobs; use --queue NAME"
            )
        }
        guard 1...Self.parallelLimit ~= parallel ?? 1 else {
            throw ValidationError("--parallel must be 1 to \(Self.parallelLimit)")
        }
    }
}

/// `pingctl consume --queue NAME -- COMMAND`: runs a command for each job, several at once.
final class JobWorker {
    private typealias Job = LeasedJobsBody.Job

    private struct RunningJob {
        let job: Job
        var run: CommandRun
    }

    /// How long the holder is told of the last jobs after a second signal.
    private static let lastWait: Duration = .seconds(2)

    private let link: QueueLink
    private let options: ConsumeCommand
    private let session: CommandContext
    private let leases: JobLeases
    private var source: JobSource
    private var running: [RunningJob] = []
    private var finished: Int = 0
    private var failed: Int = 0
    /// `reported` when the latest request for jobs was sent.
    private var reportedAtRequest: Int = 0
    /// In a drain: `reported` when the queue was found empty.
    private var reportedAtEmpty: Int?
    private var hasSeenSignal: Bool = false
    /// The error that has ended the leasing.
    private var failure: PingctlError?

    init(_ link: QueueLink, _ options: ConsumeCommand, _ session: CommandContext) {
        self.link = link
        self.options = options
        self.session = session
        leases = JobLeases(link)
        source = JobSource(link)
    }

    /// Takes jobs until there have been enough, or until a signal or an error that will not pass.
    ///
    /// The jobs that have begun are finished in each case.
    func run() throws(PingctlError) -> ExitStatus {
        let pool: TransferPool = link.client.pool
        while true {
            try obeySignals()
            advanceCommands()
            leases.advance()
            advanceSource()
            leases.advance()
            let mayAsk: Bool = source.isAsking || !source.isStopped && room > 0
            if !mayAsk, leases.count == 0 { break }
            let children: [ChildProcess] = running.map(\.run.child)
            pool.pipes = (children.flatMap(\.readable), children.flatMap(\.writable))
            pool.output = leases.isReporting ? nil : session.console
            let deadlines: [ContinuousClock.Instant?] =
                running.map(\.run.nextDeadline)
                + [leases.nextDeadline, mayAsk ? source.nextDeadline : nil]
            try pool.turn(until: deadlines.compactMap { $0 }.min())
        }
        if let error = failure ?? leases.failure { throw error }
        // Failed attempts are normal in a service, whose stop must not look like a crash.
        guard options.isFinite else { return .done }
        let status = ExitStatus(finished: finished, failed: failed)
        pool.pipes = ([], [])
        return reportedAtEmpty == reported ? link.endDrain(with: status) : status
    }

    private var ended: Int { finished + failed }
    /// The jobs whose end the holder knows.
    private var reported: Int { ended + running.count - leases.count }

    /// How many jobs could start now.
    private var room: Int {
        // A drain asks again after each job, which may have added another.
        guard reportedAtEmpty != reported else { return 0 }
        let left: Int = (options.count ?? .max) - ended - running.count
        return min(left, (options.worker.parallel ?? 1) - leases.count)
    }

    private func obeySignals() throws(PingctlError) {
        if Signals.haveInsisted {
            advanceCommands()
            let jobs: [Job] = running.map(\.job)
            // Kills the commands, and waits for their end.
            running = []
            link.client.pool.pipes = ([], [])
            for job in jobs { leases.end(job, with: .giveBack) }
            try leases.finish(until: .now + Self.lastWait)
            Signals.endAsInterrupted()
        }
        guard Signals.haveInterrupted, !hasSeenSignal else { return }
        hasSeenSignal = true
        Signals.watchAgain()
        source.stop()
        guard leases.count > 0 else { return }
        session.console.complain(
            "finishing \(quantity(leases.count, "job")); a second signal stops at once"
        )
    }

    private func advanceSource() {
        if leases.failure != nil { source.stop() }
        if !source.isAsking { reportedAtRequest = reported }
        do throws(PingctlError) {
            guard let jobs = try source.advance(room: room)?.body.jobs else { return }
            if jobs.isEmpty, link.isDraining { reportedAtEmpty = reportedAtRequest }
            for job in jobs { take(job) }
        } catch {
            failure = error
            source.stop()
        }
    }

    private func take(_ job: Job) {
        leases.hold(job)
        if source.isStopped { return leases.end(job, with: .giveBack) }
        guard let payload = Data(base64Encoded: job.base64) else {
            return end(job, failure: "its payload is not base64")
        }
        var variables: [String: String] = session.environment
        variables["PINGCTL_QUEUE"] = link.queue
        variables["PINGCTL_JOB_ID"] = job.id
        variables["PINGCTL_JOB_ATTEMPT"] = "\(job.attempt)"
        variables["PINGCTL_JOB_ATTEMPTS"] = "\(job.attempts)"
        do {
            let run = try CommandRun(
                options.command,
                variables: variables,
                input: Array(payload),
                outputLimitBytes: nil,
                timeLimit: options.worker.killAfter
            )
            running.append(RunningJob(job: job, run: run))
            // An empty input is closed here, since no descriptor would wake the loop for it.
            advanceCommand(at: running.count - 1)
        } catch {
            end(job, failure: CommandRun.sentence(of: error, options.command[0]))
        }
    }

    private func advanceCommands() {
        for index in running.indices.reversed() { advanceCommand(at: index) }
    }

    /// Passes the command's output on, and removes the command if it has ended.
    private func advanceCommand(at index: Int) {
        Console.writeError(running[index].run.advance())
        let job = running[index].job
        let run = running[index].run
        session.console.write(foreign: run.child.takeOutput())
        guard run.child.ending != nil else { return }
        running.remove(at: index)
        guard run.isLate, let limit = options.worker.killAfter else {
            return end(job, failure: run.failure)
        }
        end(job, failure: "\(options.command[0]) was killed after \(limit.text) (--kill-after)")
    }

    private func end(_ job: Job, failure: String?) {
        leases.end(job, with: failure == nil ? .acknowledge : .release)
        guard let failure else { return finished += 1 }
        failed += 1
        let rest: String =
            job.attempt < job.attempts ? "" : "; see pingctl queues dead \(link.queue)"
        session.console.complain(
            "job \(job.id) (attempt \(job.attempt) of \(job.attempts)): \(failure)\(rest)"
        )
    }
}
