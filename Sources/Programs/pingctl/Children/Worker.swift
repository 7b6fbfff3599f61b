// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials

/// Runs a command for each job, message, call or event of a `WorkSource`, several at once.
final class Worker<Source: WorkSource> {
    private struct RunningItem {
        let item: Source.Item
        var run: CommandRun
    }

    private let source: Source
    private let command: WorkerCommand
    private let console: Console
    private var running: [RunningItem] = []
    private var taken: Int = 0
    private var finished: Int = 0
    private var failed: Int = 0
    private var isStopped: Bool = false
    private var hasSeenSignal: Bool = false
    /// The first error of the source.
    private var failure: PingctlError?

    init(_ source: Source, running command: WorkerCommand, _ console: Console) {
        self.source = source
        self.command = command
        self.console = console
    }

    /// Takes work until there has been enough, or until a signal or an error that will not pass.
    ///
    /// The commands that have begun are finished in each case. Call `CommandRun.prepare` first.
    func run() throws(PingctlError) -> ExitStatus {
        while true {
            try obeySignals()
            advanceCommands()
            stoppingOnError { () throws(PingctlError) in try source.advanceReports() }
            // A new command may have ended already, or need its empty input closed.
            if startCommands() { continue }
            if running.isEmpty, source.reporting == 0, source.isOver { break }
            try wait()
        }
        if let failure { throw failure }
        return failed == 0 ? .done : finished == 0 ? .no : .partly
    }

    /// How many commands could start now.
    private var room: Int {
        guard !isStopped else { return 0 }
        let free: Int = command.parallel - running.count - source.reporting
        return max(0, min(free, (command.count ?? .max) - taken))
    }

    private func wait() throws(PingctlError) {
        let pool: TransferPool = source.pool
        let children: [ChildProcess] = running.map(\.run.child)
        pool.pipes = (children.flatMap(\.readable), children.flatMap(\.writable))
        defer { pool.pipes = ([], []) }
        // The end of the reader must not stop a report: its work has been done.
        pool.output = source.reporting > 0 ? nil : console
        let deadlines: [ContinuousClock.Instant?] =
            running.map(\.run.nextDeadline) + [source.nextDeadline(hasRoom: room > 0)]
        try pool.turn(until: deadlines.earliest)
    }

    private func obeySignals() throws(PingctlError) {
        if Signals.haveInsisted {
            advanceCommands()
            let items: [Source.Item] = running.map(\.item)
            // Kills the commands, and waits for their end.
            running = []
            try source.abandon(items)
            Signals.endAsInterrupted()
        }
        guard Signals.haveInterrupted, !hasSeenSignal else { return }
        hasSeenSignal = true
        stop()
        source.noteSignal()
    }

    private func stop() {
        guard !isStopped else { return }
        isStopped = true
        source.stop()
    }

    private func stoppingOnError(_ step: () throws(PingctlError) -> Void) {
        do throws(PingctlError) {
            try step()
        } catch {
            failure = failure ?? error
            stop()
        }
    }

    /// Returns whether the source had work.
    private func startCommands() -> Bool {
        var all: [Work<Source.Item>] = []
        stoppingOnError { () throws(PingctlError) in all = try source.take(room: room) }
        taken += all.count
        for work in all {
            do {
                let run = try CommandRun(
                    command.words,
                    variables: work.variables,
                    input: work.input,
                    outputLimitBytes: command.outputLimitBytes,
                    timeLimit: command.timeLimit
                )
                running.append(RunningItem(item: work.item, run: run))
            } catch {
                let reason: String = CommandRun.sentence(of: error, command.words[0])
                end(work.item, with: CommandOutcome(notStarted: reason))
            }
        }
        if taken >= command.count ?? .max { stop() }
        return !all.isEmpty
    }

    /// Passes the output of the commands on, and removes those that have ended.
    private func advanceCommands() {
        for index in running.indices {
            Console.writeError(running[index].run.advance())
            guard command.outputLimitBytes == nil else { continue }
            console.write(foreign: running[index].run.child.takeOutput())
        }
        let ended: [RunningItem] = running.filter { $0.run.child.ending != nil }
        running.removeAll { $0.run.child.ending != nil }
        for entry in ended { end(entry.item, with: CommandOutcome(of: entry.run)) }
    }

    private func end(_ item: Source.Item, with outcome: CommandOutcome) {
        stoppingOnError { () throws(PingctlError) in
            switch try source.end(item, with: outcome) {
            case .finished: finished += 1
            case .failed: failed += 1
            case .postponed: break
            }
        }
    }
}

/// The command of a `Worker`, and its limits.
struct WorkerCommand {
    let words: [String]
    /// How many commands run at once.
    var parallel: Int = 1
    /// How many items to take; `nil`: all.
    var count: Int?
    /// `nil`: a command may take any time.
    var timeLimit: Duration?
    /// With a limit, the output is collected for the source; without one, it is passed on.
    var outputLimitBytes: Int?
}

/// Takes items of work from a node, and tells the node how their commands have ended.
///
/// After an error, the worker calls `stop`, and still reports the commands that were running.
protocol WorkSource: AnyObject {
    associatedtype Item

    /// The pool in which the worker waits.
    var pool: TransferPool { get }
    /// The items whose command has ended, and whose end the node does not know yet.
    var reporting: Int { get }
    /// Whether no further item will come.
    var isOver: Bool { get }

    /// When `advanceReports` or `take` has work again, even if no response comes.
    func nextDeadline(hasRoom: Bool) -> ContinuousClock.Instant?
    /// Asks for items if a request is due, and returns up to `room` that have come.
    func take(room: Int) throws(PingctlError) -> [Work<Item>]
    func end(_ item: Item, with outcome: CommandOutcome) throws(PingctlError) -> WorkResult
    /// Carries on the requests that `end` has begun.
    func advanceReports() throws(PingctlError)
    /// Takes no further item.
    func stop()
    /// Follows `stop` after the first SIGINT or SIGTERM.
    func noteSignal()
    /// Gets the items whose commands a second signal has killed; the process then ends.
    func abandon(_ items: [Item]) throws(PingctlError)
}

extension WorkSource {
    var reporting: Int { 0 }
    func advanceReports() throws(PingctlError) {}
    func noteSignal() {}
    func abandon(_ items: [Item]) throws(PingctlError) {}
}

/// An item, and what its command gets.
struct Work<Item> {
    let item: Item
    /// The whole environment.
    let variables: [String: String]
    let input: [UInt8]
}

/// What an item counts as in the exit code.
enum WorkResult {
    case finished, failed
    /// The command has failed, but the item has not been given up.
    case postponed
}

/// How the command of an item has ended.
struct CommandOutcome {
    /// `nil` if the command did not start.
    private(set) var ending: ChildProcess.Ending?
    /// Whether the command was killed at its time limit.
    private(set) var isLate: Bool = false
    /// See `CommandRun.failure`.
    let failure: String?
    /// See `CommandRun.badEnding`.
    let badEnding: String?
    /// Empty if the output was passed on.
    private(set) var output: [UInt8] = []
    /// The end of standard error.
    private(set) var errors: [UInt8] = []
    private(set) var time: Duration = .zero

    init(of run: CommandRun) {
        failure = run.failure
        badEnding = run.badEnding
        ending = run.child.ending
        isLate = run.isLate
        output = run.child.outputBytes
        errors = run.child.errorBytes
        time = run.time
    }

    init(notStarted reason: String) {
        failure = reason
        badEnding = reason
    }
}

extension NodeClient {
    /// Decodes the payload of a job, a message or a call.
    func payload(inBase64 text: String?) throws(PingctlError) -> [UInt8] {
        guard let text, let bytes = Data(base64Encoded: text) else {
            throw .foreignAnswer(status: 200, server)
        }
        return Array(bytes)
    }
}

extension [ContinuousClock.Instant?] {
    /// The first of these deadlines; `nil` stands for none.
    var earliest: ContinuousClock.Instant? { compactMap { $0 }.min() }
}
